package main

import (
	"fmt"
	"math/bits"
	"strconv"
)

// The objects of part `api`, in protobuf. Field numbers are those of Kubernetes' generated.proto files.

func objectName(number int) string { return "m-" + strconv.Itoa(number) }

func metadata(number int, annotations ...string) string {
	labels := entries(11, "app.kubernetes.io/instance", fmt.Sprintf("shop-%d", number%50), "app.kubernetes.io/managed-by", "Helm", "app.kubernetes.io/name", "web")
	return field(1, field(1, objectName(number)), labels, entries(12, annotations...))
}

// smallMap has three labels and four settings, about 350 bytes of JSON.
func smallMap(number int) string {
	token := fmt.Sprintf("%016x", scramble(uint64(number)))
	return envelope("ConfigMap", metadata(number), entries(2, "DATABASE_URL", "postgres://db.shop.svc:5432/orders", "LOG_LEVEL", "info", "REVISION", token, "WORKERS", "8"))
}

// largeMap has about 2 KiB: annotations and two configuration files, with the quotes and line breaks that JSON must escape.
func largeMap(number int) string {
	token, routes, properties := scramble(uint64(number)), "", ""
	for line := range uint64(10) {
		value := scramble(token ^ line)
		routes += fmt.Sprintf("- path: \"/api/v1/%06x\"\n  backend: service-%d.shop.svc.cluster.local:%d\n  timeout: %ds\n", value>>40, line, 8000+value%1000, value%60)
		properties += fmt.Sprintf("shop.feature.flag%d.rollout.salt=%016x\n", line, value)
	}
	meta := metadata(number, "checksum/config", fmt.Sprintf("%016x", token), "meta.helm.sh/release-name", "shop", "meta.helm.sh/release-namespace", "shop")
	return envelope("ConfigMap", meta, entries(2, "LOG_LEVEL", "info", "application.properties", properties, "routes.yaml", routes))
}

// webContainer is a typical web server: a port, variables, resources, two probes and a volume.
var webContainer = func() string {
	probe := func(number int, path string) string {
		return field(number, field(1, field(2, field(1, path), field(2, integer(1, 1), field(3, "http")))))
	}
	return field(2,
		field(1, "web"), field(2, "registry.example.com/shop/web:1.42.0"), field(4, "--listen=:8080"), field(4, "--config=/etc/web/routes.yaml"),
		field(6, field(1, "http"), integer(3, 8080)),
		field(7, field(1, "LOG_LEVEL"), field(2, "info")), field(7, field(1, "POD_NAME"), field(3, field(1, field(2, "metadata.name")))),
		field(8, entries(1, "memory", field(1, "256Mi")), entries(2, "cpu", field(1, "100m"), "memory", field(1, "128Mi"))),
		field(9, field(1, "config"), field(3, "/etc/web")), probe(10, "/livez"), probe(11, "/readyz"), field(15, integer(5, 1), integer(7, 0)))
}()

func podFor(scheduler string) func(int) string {
	volume := field(1, field(1, "config"), field(2, field(19, field(1, field(1, "web")))))
	return func(number int) string {
		return envelope("Pod", metadata(number), field(2, volume, webContainer, field(19, scheduler)))
	}
}

// scramble gives each object different content, the same in every run.
func scramble(number uint64) uint64 {
	return bits.RotateLeft64((number+1)*0x9e3779b97f4a7c15, 29)
}
