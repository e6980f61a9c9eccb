package main

import (
	"strings"
)

const (
	jsonPatch  = "application/json-patch+json"
	applyPatch = "application/apply-patch+yaml"
	metaV1     = ";g=meta.k8s.io;v=v1"
)

// form is a representation: its Accept header, and a string that only such a response has.
type form struct{ accept, want string }

// In a list, `{List}` is "List".
var forms = map[string]form{
	"json":          {plainJSON, ""},
	"yaml":          {"application/yaml", ""},
	"protobuf":      {protobuf, magic},
	"table":         {plainJSON + ";as=Table" + metaV1, `"cells"`},
	"metadata":      {protobuf + ";as=PartialObjectMetadata{List}" + metaV1, "PartialObjectMetadata"},
	"metadata_json": {plainJSON + ";as=PartialObjectMetadata{List}" + metaV1, "PartialObjectMetadata"},
	"aggregated":    {plainJSON + ";g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList", "APIGroupDiscoveryList"},
	"gnostic":       {"application/com.github.proto-openapi.spec.v2.v1.0+protobuf", ""},
}

// target says which objects a cell's requests name.
type target int

const (
	// A kind's large collection, which no cell changes.
	collection target = iota
	// A few objects of the cell's own, again and again.
	own
	// A new name in each request.
	fresh
	// Objects that step `stock` has created, each once.
	stocked
)

// amount is the number of objects in a response.
type amount int

const (
	oneObject amount = iota
	allObjects
	oneTeam
	// The response has another type, such as Status or Scale.
	uncounted
)

// cell is a line of the table. It stands for each of its kinds in each of its forms.
//
// The request, the body and `want` can have the placeholders of grid_kinds.go. As a body,
// `{object}` is the kind's manifest, `{unchanged}` the same at turn 0, `{status}` its status, and
// `{last}` the object as the server last returned it, with the new turn.
type cell struct {
	verb, kinds, forms string
	on                 target
	// request is a method and a path. A path without a leading slash follows the collection's.
	request, patch, body string
	// A response or its warnings must contain `want`.
	want    string
	objects amount
	// watch is the query of watchers. An operation is then one event that reaches one of them.
	watch string
	// admission is a key of `admissions`.
	admission string
}

const (
	mainKinds = "configmap deployment pod custom"
	workloads = "deployment pod custom"
	encodings = "json protobuf"
	views     = encodings + " table metadata"

	newLabel = `{"metadata":{"labels":{"turn":"{turn}"}}}`
	applyTo  = "PATCH {name}?fieldManager=gitops&force=true"
	reviews  = "POST /apis/authorization.k8s.io/v1/"
)

// The cells with admission are last, because their configurations stay.
var table = []cell{
	{verb: "get", kinds: mainKinds, forms: encodings, request: "GET {name}", want: "{name}"},
	{verb: "get", kinds: "deployment custom", forms: "table metadata yaml", request: "GET {name}", want: "{name}"},
	{verb: "get_status", kinds: "deployment custom", request: "GET {name}/status", want: "{name}"},
	{verb: "get_scale", kinds: "deployment custom", request: "GET {name}/scale", want: "app={name}", objects: uncounted},

	{verb: "list", kinds: mainKinds, forms: views, request: "GET ?limit=500", objects: allObjects},
	{verb: "list", kinds: "deployment custom", forms: "metadata_json", request: "GET ?limit=500", objects: allObjects},
	{verb: "list", kinds: "converted", request: "GET ?limit=500", want: "example.com/v2", objects: allObjects},
	// The selector matches all objects, and keeps a server from reusing an earlier response.
	{verb: "list_unrepeated", kinds: workloads, forms: views, request: "GET ?labelSelector=!{turn}", objects: allObjects},
	{verb: "list_any_version", kinds: "pod custom", forms: encodings, request: "GET ?resourceVersion=0", objects: allObjects},
	{verb: "list_pages", kinds: "pod custom", forms: encodings + " table", request: "GET ?limit={page}", objects: allObjects},
	{verb: "list_label", kinds: workloads, forms: encodings + " table", request: "GET ?labelSelector=team%3D{team}", want: "{name}", objects: oneTeam},
	{verb: "list_label_set", kinds: "pod custom", request: "GET ?labelSelector=team+in+({team},none),app", want: "{name}", objects: oneTeam},
	{verb: "list_field", kinds: "pod", forms: encodings, request: "GET ?fieldSelector=spec.schedulerName%3D{team}", want: "{name}", objects: oneTeam},
	{verb: "list_field", kinds: "custom", request: "GET ?fieldSelector=spec.template.spec.schedulerName%3D{team}", want: "{name}", objects: oneTeam},
	{verb: "list_name", kinds: "pod custom", request: "GET ?fieldSelector=metadata.name%3D{name}", want: "{name}"},
	// On an old etcd, kube-apiserver refuses sendInitialEvents, and times out without a version.
	{verb: "watch_start", kinds: "pod custom", forms: encodings + " metadata", request: "GET ?watch=true&resourceVersion=0", want: "ADDED", objects: allObjects},

	{verb: "discovery", forms: "json aggregated", request: "GET /apis", want: "example.com", objects: uncounted},
	{verb: "discovery_core", request: "GET /api/v1", want: "pods/status", objects: uncounted},
	{verb: "discovery_custom", request: "GET /apis/example.com/v1", want: "releases/status", objects: uncounted},
	{verb: "openapi_v2", forms: "json gnostic", request: "GET /openapi/v2", want: "com.example.v1.Release", objects: uncounted},
	{verb: "openapi_v3", request: "GET /openapi/v3", want: "apis/example.com/v1", objects: uncounted},
	{verb: "openapi_v3_apps", request: "GET /openapi/v3/apis/apps/v1", want: "DeploymentSpec", objects: uncounted},
	{verb: "openapi_v3_custom", request: "GET /openapi/v3/apis/example.com/v1", want: "readinessProbe", objects: uncounted},
	{verb: "access_review", request: reviews + "subjectaccessreviews", want: `"allowed":false`, objects: uncounted,
		body: `{"spec":{"user":"{turn}","groups":["system:authenticated"],"resourceAttributes":{"verb":"get","resource":"pods"}}}`},
	{verb: "rules_review", request: reviews + "selfsubjectrulesreviews", body: `{"spec":{"namespace":"default"}}`, want: `"verbs"`, objects: uncounted},

	{verb: "create", kinds: mainKinds, forms: encodings, on: fresh, request: "POST", body: "{object}", want: "{name}"},
	{verb: "create", kinds: "secret service", on: fresh, request: "POST", body: "{object}", want: "{name}"},
	{verb: "update", kinds: mainKinds + " lease", forms: encodings, on: own, request: "PUT {name}", body: "{last}", want: "{turn}"},
	{verb: "merge_patch", kinds: mainKinds, on: own, request: "PATCH {name}", patch: merge, body: newLabel, want: "{turn}"},
	{verb: "json_patch", kinds: "deployment custom", on: own, request: "PATCH {name}", patch: jsonPatch, want: "{turn}",
		body: `[{"op":"replace","path":"/spec/template/spec/containers/0/image","value":"app:{turn}"}]`},
	{verb: "strategic_patch", kinds: "deployment", on: own, request: "PATCH {name}", patch: strategic, want: "{turn}",
		body: `{"spec":{"template":{"spec":{"containers":[{"name":"app","image":"app:{turn}"}]}}}}`},
	{verb: "apply_new", kinds: "configmap deployment custom", on: fresh, request: applyTo, patch: applyPatch, body: "{object}", want: "{name}"},
	{verb: "apply_changed", kinds: "configmap deployment custom lease", on: own, request: applyTo, patch: applyPatch, body: "{object}", want: "{turn}"},
	{verb: "apply_unchanged", kinds: "configmap deployment custom", on: own, request: applyTo, patch: applyPatch, body: "{unchanged}", want: "{name}"},
	{verb: "apply_dry_run", kinds: "deployment custom", on: own, request: applyTo + "&dryRun=All", patch: applyPatch, body: "{object}", want: "{turn}"},
	{verb: "delete", kinds: mainKinds, on: stocked, request: "DELETE {name}", want: "{name}", objects: uncounted},
	{verb: "delete_collection", kinds: "configmap custom", on: stocked, request: "DELETE ?labelSelector=app%3D{name}", want: "{name}"},

	{verb: "update_status", kinds: workloads, on: own, request: "PUT {name}/status", body: "{last}", want: "{turn}"},
	{verb: "merge_patch_status", kinds: "custom", on: own, request: "PATCH {name}/status", patch: merge, body: "{status}", want: "{turn}"},
	{verb: "strategic_patch_status", kinds: "pod node", forms: "protobuf", on: own, request: "PATCH {name}/status", patch: strategic, body: "{status}", want: "{turn}"},
	{verb: "apply_status", kinds: workloads, on: own, request: "PATCH " + statusOf, patch: applyPatch, body: "{status}", want: "{turn}"},
	{verb: "patch_scale", kinds: "deployment custom", on: own, request: "PATCH {name}/scale", patch: merge, want: `"replicas":{number}`, objects: uncounted,
		body: `{"spec":{"replicas":{number}}}`},
	{verb: "update_scale", kinds: "deployment custom", on: own, request: "PUT {name}/scale", want: `"replicas":{number}`, objects: uncounted,
		body: `{"apiVersion":"autoscaling/v1","kind":"Scale","metadata":{"name":"{name}"},"spec":{"replicas":{number}}}`},
	{verb: "resize", kinds: "pod", on: own, request: "PATCH {name}/resize", patch: strategic, want: `"{number}1m"`,
		body: `{"spec":{"containers":[{"name":"app","resources":{"requests":{"cpu":"{number}1m"}}}]}}`},
	{verb: "ephemeral_container", kinds: "pod", on: stocked, request: "PATCH {name}/ephemeralcontainers", patch: strategic, want: "{turn}",
		body: `{"spec":{"ephemeralContainers":[{"name":"debug","image":"debug:{turn}"}]}}`},
	{verb: "bind", kinds: "pod", on: stocked, request: "POST {name}/binding", want: "Success", objects: uncounted,
		body: `{"metadata":{"name":"{name}"},"target":{"name":"node"}}`},
	{verb: "evict", kinds: "pod", on: stocked, request: "POST {name}/eviction", want: "Success", objects: uncounted,
		body: `{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"{name}"}}`},
	{verb: "token", kinds: "serviceaccount", on: own, request: "POST {name}/token", body: `{"spec":{}}`, want: `"token":"ey`, objects: uncounted},
	{verb: "approve", kinds: "csr", on: stocked, request: "PATCH {name}/approval", patch: merge, want: "{turn}",
		body: `{"status":{"conditions":[{"type":"Approved","status":"True","message":"{turn}"}]}}`},
	{verb: "finalize", kinds: "namespace", on: own, request: "PUT {name}/finalize", body: "{last}", want: "example.com/{turn}"},

	{verb: "watch", kinds: "configmap pod custom", forms: views, on: own, request: "PATCH {name}", patch: merge, body: newLabel, want: "{turn}", watch: "?watch=true"},
	{verb: "watch_label", kinds: "pod custom", on: own, request: "PATCH {name}", patch: merge, body: newLabel, want: "{turn}",
		watch: "?watch=true&labelSelector=app%3D{name}"},
	{verb: "watch_field", kinds: "pod custom", on: own, request: "PATCH {name}", patch: merge, body: newLabel, want: "{turn}",
		watch: "?watch=true&fieldSelector=metadata.name%3D{name}"},

	{verb: "mutating_webhook", kinds: "pod custom", on: fresh, request: "POST", body: "{object}", want: mutated, admission: "mutating"},
	{verb: "validating_webhook", kinds: "pod custom", on: fresh, request: "POST", body: "{object}", want: warned, admission: "validating"},
	{verb: "policy", kinds: "deployment custom", on: fresh, request: "POST", body: "{object}", want: warned, admission: "policy"},
}

// cells expands the table into cells of one kind and one form.
func cells() (all []cell) {
	for _, line := range table {
		if line.forms == "" {
			line.forms = "json"
		}
		for kind := range strings.SplitSeq(line.kinds, " ") {
			for form := range strings.SplitSeq(line.forms, " ") {
				one := line
				one.kinds, one.forms = kind, form
				// Custom resources have no protobuf encoding.
				if kind != "custom" || form != "protobuf" {
					all = append(all, one)
				}
			}
		}
	}
	return all
}

func (c cell) name() string {
	return strings.Replace(c.verb+"/"+c.kinds+"/"+c.forms, "//", "/", 1)
}
