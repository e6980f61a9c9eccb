package main

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
)

// Each webhook and policy leaves one of these in the response, which shows that it ran.
const (
	mutated = "mutated-by-admission"
	warned  = "warned-by-admission"
)

const (
	inNamespace = `"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"{admission}"}}`
	onCreate    = `[{"operations":["CREATE"],"apiGroups":["*"],"apiVersions":["*"],"resources":["pods","deployments","releases"]}]`
	webhooks    = `"webhooks":[{"name":"grid.example.com","admissionReviewVersions":["v1"],"sideEffects":"None",
		"clientConfig":{"url":"{url}/{admission}","caBundle":"{ca}"},"rules":` + onCreate + `,` + inNamespace + `}]`
)

// admissions has the fields of configurations by their resource. Each applies to the namespace
// that has its key as the name.
var admissions = map[string]map[string]string{
	"mutating":   {"mutatingwebhookconfigurations": webhooks},
	"validating": {"validatingwebhookconfigurations": webhooks},
	"policy": {
		"validatingadmissionpolicybindings": `"spec":{"policyName":"grid","validationActions":["Warn"]}`,
		"validatingadmissionpolicies": `"spec":{"matchConstraints":{"resourceRules":` + onCreate + `,` + inNamespace + `},
			"variables":[{"name":"containers","expression":"object.spec.template.spec.containers"}],
			"validations":[{"expression":"variables.containers.all(c, c.image.startsWith('registry.example.com/'))"},
				{"expression":"variables.containers.all(c, has(c.resources.limits) && c.env.all(e, e.name != 'PASSWORD'))"},
				{"expression":"'owner' in object.metadata.labels","message":"` + warned + `"}]}`,
	},
}

func (g *grid) configure(admission string) error {
	if g.webhook == nil {
		listener, err := net.Listen("tcp", g.webhookAddress)
		if err != nil {
			return err
		}
		protocols := &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
		g.webhook = &httptest.Server{Listener: listener, TLS: protocols, Config: &http.Server{Handler: http.HandlerFunc(admit)}}
		g.webhook.StartTLS()
	}
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: g.webhook.Certificate().Raw})
	values := strings.NewReplacer("{admission}", admission, "{url}", g.webhook.URL, "{ca}", base64.StdEncoding.EncodeToString(ca))
	for resource, fields := range admissions[admission] {
		if err := g.client(0).create("/apis/admissionregistration.k8s.io/v1/"+resource, `{"metadata":{"name":"grid"},%s}`, values.Replace(fields)); err != nil {
			return err
		}
	}
	return g.create(fixture{namespace: admission})
}

func admit(response http.ResponseWriter, call *http.Request) {
	var review struct{ Request struct{ UID string } }
	if err := json.NewDecoder(call.Body).Decode(&review); err != nil {
		http.Error(response, err.Error(), http.StatusBadRequest)
		return
	}
	effect := `"warnings":["` + warned + `"]`
	if call.URL.Path == "/mutating" {
		patch := `[{"op":"add","path":"/metadata/labels/mesh","value":"` + mutated + `"}]`
		effect = `"patchType":"JSONPatch","patch":"` + base64.StdEncoding.EncodeToString([]byte(patch)) + `"`
	}
	response.Header().Set("Content-Type", plainJSON)
	fmt.Fprintf(response, `{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":%q,"allowed":true,%s}}`, review.Request.UID, effect)
}
