package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

const (
	// marker is in each object once, and in every form, so a response can be counted without decoding.
	marker = "one-object-of-the-grid"
	// A selector chooses one of this many teams.
	teams = 20
	// statusOf is where an operator applies an object's status.
	statusOf = "{name}/status?fieldManager=operator&force=true"
)

// Names and turns have a fixed length, so they can be replaced in protobuf.
var turns = regexp.MustCompile(`turn-\d{8}`)

// fill replaces the placeholders. The turn is new in each request, so that each write is a change.
func fill(template string, object, turn int) string {
	for _, pair := range [][2]string{
		{"{name}", fmt.Sprintf("app-%08d", object)},
		{"{team}", fmt.Sprintf("team-%02d", object%teams)},
		{"{hash}", fmt.Sprintf("%016x", scramble(uint64(object)))},
		{"{turn}", fmt.Sprintf("turn-%08d", turn)},
		{"{number}", strconv.Itoa(turn)},
	} {
		template = strings.ReplaceAll(template, pair[0], pair[1])
	}
	return template
}

type kind struct {
	apiVersion, kind, plural string
	// fields follow the metadata.
	fields, status  string
	isClusterScoped bool
}

const (
	appLabels  = `{"app":"{name}","team":"{team}","app.kubernetes.io/part-of":"shop","app.kubernetes.io/managed-by":"gitops"}`
	conditions = `"conditions":[{"type":"Checked","status":"True","reason":"Passed","message":"{turn}","lastTransitionTime":"2026-01-01T00:00:00Z"}]`
	resources  = `"resources":{"requests":{"cpu":"100m","memory":"128Mi"},"limits":{"memory":"256Mi"}}`
)

var (
	// No scheduler has this name, so the pods stay unbound.
	podSpec = `{"schedulerName":"{team}","volumes":[{"name":"config","configMap":{"name":"{name}"}}],
		"containers":[` + appContainer("app", 8080) + "," + appContainer("proxy", 8443) + `]}`
	podStatus = `{"phase":"Running",` + conditions + `,"containerStatuses":[` + containerStatus("app") + "," + containerStatus("proxy") + `]}`
	// A paused Deployment gets no ReplicaSet, so a cell does not measure rollouts.
	workload = `"spec":{"replicas":2,"paused":true,"selector":{"matchLabels":{"app":"{name}"}},
		"template":{"metadata":{"labels":` + appLabels + `},"spec":` + podSpec + `}}`
	releaseStatus = `{"phase":"Healthy","replicas":2,"selector":"app={name}",` + conditions + `}`
	settings      = `{"revision":"{turn}",` + numbered(16, `"route-#.yaml":"path: \"/api/#/{hash}\"\nbackend: service-#.shop.svc.cluster.local\ntimeout: #s\n"`) + `}`
	nodeImages    = `"images":[` + numbered(30, `{"names":["registry.example.com/shop/image-#@sha256:{hash}{hash}{hash}{hash}"],"sizeBytes":1#000000}`) + `]`
)

var kinds = map[string]kind{
	"configmap":      {"v1", "ConfigMap", "configmaps", `"data":` + settings, "", false},
	"secret":         {"v1", "Secret", "secrets", `"stringData":` + settings, "", false},
	"service":        {"v1", "Service", "services", `"spec":{"ports":[{"name":"http","port":80}]}`, "", false},
	"serviceaccount": {"v1", "ServiceAccount", "serviceaccounts", `"automountServiceAccountToken":true`, "", false},
	"pod":            {"v1", "Pod", "pods", `"spec":` + podSpec, podStatus, false},
	"node":           {"v1", "Node", "nodes", `"status":{` + nodeImages + `}`, `{` + conditions + `}`, true},
	"namespace":      {"v1", "Namespace", "namespaces", `"spec":{"finalizers":["example.com/{turn}"]}`, "", true},
	"deployment":     {"apps/v1", "Deployment", "deployments", workload, `{` + conditions + `}`, false},
	"lease":          {"coordination.k8s.io/v1", "Lease", "leases", `"spec":{"holderIdentity":"{turn}","leaseDurationSeconds":15}`, "", false},
	"csr":            {"certificates.k8s.io/v1", "CertificateSigningRequest", "certificatesigningrequests", signingRequest(), "", true},
	"custom":         {"example.com/v1", "Release", "releases", workload, releaseStatus, false},
	// The same objects in a version that is not the stored one.
	"converted": {"example.com/v2", "Release", "releases", workload, releaseStatus, false},
}

func (k kind) collection(namespace string) string {
	path := "/apis/" + k.apiVersion
	if k.apiVersion == "v1" {
		path = "/api/v1"
	}
	if !k.isClusterScoped {
		path += "/namespaces/" + namespace
	}
	return path + "/" + k.plural
}

func (k kind) manifest() string {
	return k.with(`,"labels":`+appLabels+`,"annotations":{"checksum/config":"{hash}","example.com/note":"`+marker+`"}`, k.fields)
}

func (k kind) statusManifest() string { return k.with("", `"status":`+k.status) }

var indentation = strings.NewReplacer("\n", "", "\t", "")

func (k kind) with(metadata, fields string) string {
	return fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"metadata":{"name":"{name}"%s},%s}`, k.apiVersion, k.kind, metadata, indentation.Replace(fields))
}

func appContainer(name string, port int) string {
	return fmt.Sprintf(`{"name":%q,"image":"registry.example.com/shop/%[1]s:{turn}","args":["--config=/etc/shop"],
		"ports":[{"containerPort":%d,"protocol":"TCP"}],"readinessProbe":{"httpGet":{"path":"/ready","port":%[2]d}},
		"volumeMounts":[{"name":"config","mountPath":"/etc/shop"}],%s,"env":[%s]}`,
		name, port, resources, numbered(12, `{"name":"SETTING_#","value":"#"}`))
}

func containerStatus(name string) string {
	return fmt.Sprintf(`{"name":%q,"image":%[1]q,"imageID":"sha256:{hash}","containerID":"containerd://{hash}","ready":true,"restartCount":0,
		"state":{"running":{"startedAt":"2026-01-01T00:00:00Z"}},%s}`, name, resources)
}

// numbered repeats an item, with its number in place of `#`.
func numbered(count int, item string) string {
	items := make([]string, count)
	for number := range items {
		items[number] = strings.ReplaceAll(item, "#", strconv.Itoa(number))
	}
	return strings.Join(items, ",")
}

func signingRequest() string {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{"shop.example.com"}}, key)
	if err != nil {
		panic(err)
	}
	encoded := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}))
	return `"spec":{"signerName":"example.com/shop","usages":["server auth"],"request":"` + encoded + `"}`
}

// releaseDefinition defines the custom kind, which has the fields of the Deployment.
func releaseDefinition() (string, error) {
	var example any
	if err := json.Unmarshal([]byte(`{`+workload+`,"status":`+releaseStatus+`}`), &example); err != nil {
		return "", err
	}
	version := `"served":true,"schema":{"openAPIV3Schema":` + schemaOf("", example) + `},
		"subresources":{"status":{},"scale":{"specReplicasPath":".spec.replicas","statusReplicasPath":".status.replicas","labelSelectorPath":".status.selector"}},
		"selectableFields":[{"jsonPath":".spec.template.spec.schedulerName"}],
		"additionalPrinterColumns":[{"name":"Desired","type":"integer","jsonPath":".spec.replicas"},
			{"name":"Checked","type":"string","jsonPath":".status.conditions[?(@.type==\"Checked\")].status"},
			{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}]`
	return `{"metadata":{"name":"releases.example.com"},"spec":{"group":"example.com","scope":"Namespaced","names":{"plural":"releases","kind":"Release"},
		"versions":[{"name":"v1","storage":true,` + version + `},{"name":"v2","storage":false,` + version + `}]}}`, nil
}

const keyedByName = `,"x-kubernetes-list-type":"map","x-kubernetes-list-map-keys":["name"]`

// constraints are added to the schemas of the fields with these names. `[]` stands for an item.
var constraints = map[string]string{
	"containers":         keyedByName,
	"containers[]":       `,"required":["name"],"x-kubernetes-validations":[{"rule":"!self.image.endsWith(':latest')"}]`,
	"env":                keyedByName,
	"env[]":              `,"required":["name"]`,
	"ports":              `,"x-kubernetes-validations":[{"rule":"self.all(port, port.containerPort > 1024)"}]`,
	"schedulerName":      `,"x-kubernetes-validations":[{"rule":"self == oldSelf"}]`,
	"name":               `,"pattern":"^[A-Za-z][-_A-Za-z0-9]*$"`,
	"protocol":           `,"enum":["TCP","UDP"],"default":"TCP"`,
	"replicas":           `,"minimum":0`,
	"lastTransitionTime": `,"format":"date-time"`,
}

// schemaOf derives a field's schema from an example of its value.
func schemaOf(name string, example any) string {
	schema := `"string","maxLength":253`
	switch value := example.(type) {
	case bool:
		schema = `"boolean"`
	case float64:
		schema = `"integer"`
	case []any:
		schema = `"array","maxItems":64,"items":` + schemaOf(name+"[]", value[0])
	case map[string]any:
		var properties []string
		for field, inner := range value {
			properties = append(properties, fmt.Sprintf("%q:%s", field, schemaOf(field, inner)))
		}
		schema = `"object","properties":{` + strings.Join(properties, ",") + `}`
		if name == "labels" || name == "matchLabels" {
			schema = `"object","additionalProperties":{"type":"string"}`
		}
	}
	return `{"type":` + schema + constraints[name] + `}`
}
