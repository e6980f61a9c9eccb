//! Against documents that upstream 1.36 served, recorded without descriptions.

use super::*;
use crate::protobuf::wire::Reader;
use crate::types::{Field, ListKind, Scalar, Struct};

fn resource(group: &str, kind: &str, plural: &str) -> Resource {
    let verbs = ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"];
    Resource {
        group: group.to_owned(),
        version: "v1".to_owned(),
        kind: kind.to_owned(),
        plural: plural.to_owned(),
        namespaced: true,
        verbs: verbs.map(str::to_owned).to_vec(),
        subresources: Vec::new(),
        schema: None,
        props: None,
    }
}

fn subresource(of: &Resource, name: &str, verbs: &[&str]) -> Subresource {
    Subresource {
        name: name.to_owned(),
        group: of.group.clone(),
        version: of.version.clone(),
        kind: of.kind.clone(),
        verbs: verbs.iter().map(|v| v.to_string()).collect(),
    }
}

fn budget() -> Resource {
    let mut budget = resource("policy", "PodDisruptionBudget", "poddisruptionbudgets");
    budget.subresources = vec![subresource(&budget, "status", &["get", "patch", "update"])];
    budget
}

fn pod() -> Resource {
    let mut pod = resource("", "Pod", "pods");
    let mut exec = subresource(&pod, "exec", &[]);
    exec.kind = "PodExecOptions".to_owned();
    let mut eviction = subresource(&pod, "eviction", &["create"]);
    (eviction.group, eviction.kind) = ("policy".to_owned(), "Eviction".to_owned());
    pod.subresources = vec![exec, subresource(&pod, "log", &["get"]), eviction];
    pod
}

fn custom() -> Resource {
    let mut spec = Struct::new(vec![
        Field::verbatim("replicas", Schema::Scalar(Scalar::Int64)),
        Field::verbatim("tags", Schema::list(Schema::Scalar(Scalar::String), ListKind::Set, Vec::new())),
    ]);
    spec.preserve_unknown = true;
    let mut fields = crate::struct_catalog().partial_object().as_struct().unwrap().fields.clone();
    fields.push(Field::verbatim("spec", spec.into()));
    let mut thing = resource("k.example.com", "Thing", "things");
    thing.schema = Some(Struct::new(fields).into());
    thing
}

fn parsed(document: &Document) -> Value {
    serde_json::from_slice(&document.json).unwrap()
}

fn without_descriptions(value: &mut Value) {
    match value {
        Value::Object(object) => {
            if object.get("description").is_some_and(Value::is_string) {
                object.remove("description");
            }
            object.values_mut().for_each(without_descriptions);
        }
        Value::Array(items) => items.iter_mut().for_each(without_descriptions),
        _ => {}
    }
}

#[test]
fn documents_equal_upstreams() {
    let documents = Documents::of(crate::Minor::UNRECORDED, vec![resource("coordination.k8s.io", "Lease", "leases"), budget()]);
    for (path, recorded) in [
        ("apis/coordination.k8s.io/v1", include_str!("../../testdata/openapi-coordination-v1.json")),
        ("apis/policy/v1", include_str!("../../testdata/openapi-policy-v1.json")),
    ] {
        let recorded: Value = serde_json::from_str(recorded).unwrap();
        let mut ours = parsed(documents.v3(path).unwrap());
        without_descriptions(&mut ours);
        for part in ["paths", "components"] {
            for (name, wanted) in recorded[part].as_object().unwrap() {
                assert_eq!(&ours[part][name], wanted, "{path} {name}");
            }
        }
        assert_eq!(ours, recorded);
    }
}

#[test]
fn the_index_names_every_document_with_its_hash() {
    let documents = Documents::of(crate::Minor::UNRECORDED, vec![pod(), budget()]);
    let index = parsed(documents.index());
    let paths: Vec<&String> = index["paths"].as_object().unwrap().keys().collect();
    assert_eq!(paths, ["api", "api/v1", "apis", "apis/policy", "apis/policy/v1"]);
    let address = index["paths"]["apis/policy/v1"]["serverRelativeURL"].as_str().unwrap();
    let hash = address.strip_prefix("/openapi/v3/apis/policy/v1?hash=").unwrap();
    assert_eq!(documents.v3("apis/policy/v1").unwrap().hash, hash);
    assert!(documents.v3("apis/nope/v1").is_none());

    let again = Documents::of(crate::Minor::UNRECORDED, vec![pod(), budget()]);
    assert_eq!(again.index().json, documents.index().json);
    let mut fewer = budget();
    fewer.verbs.pop();
    let other = Documents::of(crate::Minor::UNRECORDED, vec![pod(), fewer]);
    assert_ne!(other.v3_hash("apis/policy/v1"), Some(hash));
    assert_eq!(other.v3_hash("api/v1"), documents.v3_hash("api/v1"));
}

#[test]
fn clients_find_what_they_look_up() {
    let documents = Documents::of(crate::Minor::UNRECORDED, vec![pod()]);
    let document = parsed(documents.v3("api/v1").unwrap());
    let item = &document["paths"]["/api/v1/namespaces/{namespace}/pods/{name}"];
    let names: Vec<&str> = item["patch"]["parameters"].as_array().unwrap().iter().filter_map(|p| p["name"].as_str()).collect();
    assert_eq!(names, ["dryRun", "fieldManager", "fieldValidation", "force"]);
    assert_eq!(item["patch"]["x-kubernetes-group-version-kind"]["kind"], "Pod");
    let pod = &document["components"]["schemas"]["io.k8s.api.core.v1.Pod"];
    assert_eq!(pod["x-kubernetes-group-version-kind"][0], json!({"group": "", "kind": "Pod", "version": "v1"}));
    let spec = &document["components"]["schemas"]["io.k8s.api.core.v1.PodSpec"];
    let containers = &spec["properties"]["containers"];
    assert!(containers["description"].as_str().unwrap().starts_with("List of containers"));
    assert_eq!(containers["x-kubernetes-patch-merge-key"], "name");
    let paths = document["paths"].as_object().unwrap();
    let at = "/api/v1/namespaces/{namespace}/pods/{name}";
    assert_eq!(paths[&format!("{at}/exec")]["post"]["operationId"], "connectCoreV1PostNamespacedPodExec");
    assert_eq!(paths[&format!("{at}/eviction")]["post"]["x-kubernetes-group-version-kind"]["group"], "policy");
    assert!(paths[&format!("{at}/log")]["get"]["responses"]["200"]["content"]["text/plain"].is_object());
}

#[test]
fn every_reference_has_its_definition() {
    let documents = Documents::of(crate::Minor::UNRECORDED, vec![pod(), budget(), custom()]);
    let check = |document: &Value, prefix: &str, definitions: &Value| {
        let text = document.to_string();
        for part in text.split("\"$ref\":\"").skip(1) {
            let name = part.split('"').next().unwrap().strip_prefix(prefix).unwrap();
            assert!(definitions[name].is_object(), "{name}");
        }
    };
    for path in ["api", "apis", "api/v1", "apis/policy", "apis/policy/v1", "apis/k.example.com/v1"] {
        let document = parsed(documents.v3(path).unwrap());
        check(&document, "#/components/schemas/", &document["components"]["schemas"]);
    }
    let v2 = parsed(documents.v2());
    check(&v2, "#/definitions/", &v2["definitions"]);
    assert_eq!(v2["swagger"], "2.0");
    let names = v2["definitions"]["io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions"]["x-kubernetes-group-version-kind"].as_array().unwrap();
    assert_eq!(names.len(), 3, "the core version and each group's");
}

#[test]
fn custom_kinds_are_described_from_their_schema() {
    let documents = Documents::of(crate::Minor::UNRECORDED, vec![custom()]);
    let document = parsed(documents.v3("apis/k.example.com/v1").unwrap());
    let thing = &document["components"]["schemas"]["com.example.k.v1.Thing"];
    assert_eq!(thing["x-kubernetes-group-version-kind"], json!([{"group": "k.example.com", "kind": "Thing", "version": "v1"}]));
    let spec = &thing["properties"]["spec"];
    assert_eq!(spec["x-kubernetes-preserve-unknown-fields"], true);
    assert_eq!(spec["properties"]["tags"]["x-kubernetes-list-type"], "set");
    let list = &document["components"]["schemas"]["com.example.k.v1.ThingList"];
    assert_eq!(list["properties"]["items"]["items"]["$ref"], "#/components/schemas/com.example.k.v1.Thing");
    let patch = &document["paths"]["/apis/k.example.com/v1/namespaces/{namespace}/things/{name}"]["patch"];
    assert_eq!(patch["requestBody"]["content"].as_object().unwrap().len(), 3, "no strategic merge");
}

/// The text of field 1 of each message under `number` of `bytes`: the names in a map of gnostic's.
fn names(bytes: &[u8], number: u32) -> Vec<String> {
    let mut found = Vec::new();
    let mut reader = Reader::new(bytes);
    while let Some((at, wire)) = reader.tag().unwrap() {
        match at == number {
            true => found.push(String::from_utf8(first(reader.bytes().unwrap(), 1).to_vec()).unwrap()),
            false => reader.skip(wire).unwrap(),
        }
    }
    found
}

/// The bytes of the first field with this number.
fn first(bytes: &[u8], number: u32) -> &[u8] {
    let mut reader = Reader::new(bytes);
    while let Some((at, wire)) = reader.tag().unwrap() {
        match at == number {
            true => return reader.bytes().unwrap(),
            false => reader.skip(wire).unwrap(),
        }
    }
    panic!("no field {number}");
}

#[test]
fn the_protobuf_form_has_every_path_and_definition() {
    let documents = Documents::of(crate::Minor::UNRECORDED, vec![budget(), custom()]);
    let v2 = parsed(documents.v2());
    let bytes = &documents.v2_protobuf().json;
    assert_eq!(first(bytes, 1), b"2.0");
    let keys = |part: &str| v2[part].as_object().unwrap().keys().cloned().collect::<Vec<_>>();
    assert_eq!(names(first(bytes, 8), 2), keys("paths"));
    assert_eq!(names(first(bytes, 9), 1), keys("definitions"));
}

#[test]
fn custom_kinds_are_added_to_the_swagger_document() {
    let base = Documents::of(crate::Minor::UNRECORDED, vec![pod(), budget()]);
    let added = Documents::of(crate::Minor::UNRECORDED, vec![custom()]);
    let whole: Value = serde_json::from_slice(&base.v2_with(&[added.addition(&base)], false)).unwrap();
    let alone: Value = serde_json::from_slice(&base.v2().json).unwrap();
    let count = |document: &Value, key: &str| document[key].as_object().unwrap().len();
    assert!(count(&whole, "paths") > count(&alone, "paths") && count(&whole, "definitions") > count(&alone, "definitions"));
    let name = super::paths::definition(Minor::UNRECORDED, &custom().group, &custom().version, &custom().kind);
    assert_eq!(whole["definitions"][&name]["x-kubernetes-group-version-kind"][0]["kind"], custom().kind);
    let described = whole["definitions"][&name]["properties"]["apiVersion"]["description"].as_str();
    assert!(described.is_some_and(|text| text.starts_with("APIVersion defines the versioned schema")), "{described:?}");
    assert_eq!(whole["definitions"]["io.k8s.api.core.v1.Pod"], alone["definitions"]["io.k8s.api.core.v1.Pod"]);
    let bytes = base.v2_with(&[added.addition(&base)], true);
    assert!(bytes.starts_with(&base.v2_protobuf().json) && bytes.len() > base.v2_protobuf().json.len());
    assert_ne!(base.v2_hash_of(vec![added.addition(&base).hash()], false), base.v2().hash);
}

#[test]
fn swagger_says_nothing_where_anything_may_stand() {
    let resource = |props: Value| Resource { props: Some(props), ..custom() };
    let definition = |props: Value| -> Value {
        let document: Value = serde_json::from_slice(&Documents::of(crate::Minor::UNRECORDED, vec![resource(props)]).v2().json).unwrap();
        document["definitions"][&super::paths::definition(Minor::UNRECORDED, &custom().group, &custom().version, &custom().kind)].clone()
    };
    let open =
        definition(serde_json::json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true, "properties": {"a": {"type": "string"}}}));
    assert_eq!((&open["type"], open.get("properties")), (&serde_json::json!("object"), None));
    let nullable = definition(serde_json::json!({"type": "object", "required": ["a", "b"], "properties": {
        "a": {"type": "string", "nullable": true}, "b": {"type": "object", "x-kubernetes-preserve-unknown-fields": true, "properties": {"c": {"type": "string"}}},
        "d": {"x-kubernetes-int-or-string": true, "anyOf": [{"type": "integer"}, {"type": "string"}]},
        "e": {"type": "array", "x-kubernetes-preserve-unknown-fields": true, "items": {"type": "string"}},
        "f": {"type": "array", "items": {"type": "string", "nullable": true}}}}));
    assert_eq!(nullable["required"], serde_json::json!(["b"]));
    assert_eq!(nullable["properties"]["a"], serde_json::json!({}));
    assert_eq!(nullable["properties"]["b"], serde_json::json!({"x-kubernetes-preserve-unknown-fields": true}));
    assert_eq!(nullable["properties"]["e"], serde_json::json!({"x-kubernetes-preserve-unknown-fields": true}));
    assert_eq!(nullable["properties"]["f"], serde_json::json!({"type": "array", "items": {}}));
    assert_eq!(nullable["properties"]["d"], serde_json::json!({"x-kubernetes-int-or-string": true}));
}

#[test]
fn a_minors_documents_have_its_version_fields_and_descriptions() {
    let mut hashes = HashSet::new();
    for (number, own_field) in [(35, "workloadRef"), (36, "schedulingGroup"), (37, "evictionResponders")] {
        let documents = Documents::of(Minor::from_number(number).unwrap(), vec![pod()]);
        let document = parsed(documents.v3("api/v1").unwrap());
        assert_eq!(document["info"]["version"], format!("1.{number}"));
        let fields = &document["components"]["schemas"]["io.k8s.api.core.v1.PodSpec"]["properties"];
        assert!(fields[own_field]["description"].is_string(), "{own_field}");
        assert_eq!(document["paths"].to_string().contains("shardSelector"), number > 35);
        assert!(hashes.insert(documents.v3_hash("api/v1").unwrap().to_owned()));
    }
}

#[test]
fn documents_without_a_minor_are_those_of_1_36() {
    let (plain, of_minor) = (Documents::of(crate::Minor::UNRECORDED, vec![budget()]), Documents::of(Minor::UNRECORDED, vec![budget()]));
    assert_eq!(plain.index().json, of_minor.index().json);
    assert_eq!(plain.v2().json, of_minor.v2().json);
}

#[test]
fn a_new_kind_is_described_from_the_table_of_its_minor() {
    let documents = Documents::of(Minor::from_number(37).unwrap(), vec![resource("resource.k8s.io", "DeviceTaintRule", "devicetaintrules")]);
    let rule = &parsed(documents.v2())["definitions"]["io.k8s.api.resource.v1.DeviceTaintRule"];
    assert_eq!(rule["x-kubernetes-group-version-kind"], json!([{"group": "resource.k8s.io", "kind": "DeviceTaintRule", "version": "v1"}]));
    assert!(rule["description"].is_string());
}
