//! Sets every argument, at every depth, to null, unknown, empty, zero and a fraction.
//!
//! Each value must either fail `terraform validate`, or apply and leave an empty plan.

use std::collections::BTreeSet;
use std::fs;

use serde_json::{Value, json};
use wheelhouse_tests::{Service, Terraform};

use crate::terraform::{text_of, validated};

/// Replaced by a name that is unique to the case.
const UNIQUE: &str = "@unique";

/// Block, type, and a valid value for every argument. Clusters come first: the others refer to `base`, `0` and `0.5`.
fn subjects() -> [(&'static str, &'static str, Value); 9] {
    let timeouts = json!({"create": "5m", "update": "5m", "delete": "5m"});
    let network = json!({"pod_cidr": "10.32.0.0/16", "service_cidr": "10.96.0.0/16", "dns": "10.96.0.10"});
    // `from` excludes `network`.
    let cluster = json!({
        "name": UNIQUE, "replicas": 3, "version": "v1.36", "network": network, "kubeconfig_ttl": "1h", "timeouts": timeouts,
        "from": null, "held": false, "resume_jobs": false, "deletion_protection": false, "additional_pod_cidrs": ["10.40.0.0/16"], "suspended": false,
        "public_issuer": false, "allowed_addresses": ["127.0.0.0/8"], "settings": {}, "ttl": "1h",
    });
    let key = json!({"description": "d", "role": "viewer", "clusters": ["a-*"], "ttl": "1h", "max_cluster_ttl": "1h"});
    let token = json!({"cluster": "base", "ttl": "1h", "description": "d"});
    let group = json!({
        "cluster": "base", "name": UNIQUE, "machines": "ec2", "instance_types": ["m7g.large"], "subnets": ["subnet-1"], "image": "ami-1",
        "disk_gib": 30, "min": 0, "desired": 0, "max": 1, "labels": {"a": "b"}, "taints": [{"key": "k", "value": "v", "effect": "NoSchedule"}],
        "max_unavailable": 2, "spot": true, "join_deadline_seconds": 90, "drain_timeout_seconds": 5, "wait": false, "timeouts": timeouts,
        "autoscaling": false, "scale_down_delay_seconds": 60, "roll_trigger": "1",
    });
    [
        ("resource", "wheelhouse_cluster", cluster),
        ("resource", "wheelhouse_node_group", group),
        ("resource", "wheelhouse_node_token", token.clone()),
        ("resource", "wheelhouse_api_key", key),
        ("data", "wheelhouse_cluster", json!({"name": "base"})),
        ("data", "wheelhouse_cluster_backups", json!({"cluster": "base"})),
        ("data", "wheelhouse_join_script", json!({"cluster": "base", "token": "a.b", "flags": ["--always-tunnel"]})),
        ("ephemeral", "wheelhouse_node_token", token),
        ("ephemeral", "wheelhouse_kubeconfig", json!({"cluster": "base", "ttl": "1h"})),
    ]
}

#[test]
fn every_edge_value_is_rejected_early_or_applies_cleanly() {
    let service = Service::start();
    let tenant = service.tenant("edges");
    let operator = service.operator();
    let name = operator.run(&["get", "tenants", "-o", "name"]).ok();
    operator.run(&["patch", name.trim(), "--type=merge", "-p", r#"{"spec": {"quota": {"clusters": 60, "nodes": 200}}}"#]).ok();
    tenant.run(&["cluster", "create", "base", "--wait"]).ok();

    for (block, kind, arguments) in subjects() {
        let terraform = Terraform::of(&tenant);
        terraform.configure("");
        write_cases(&terraform, block, kind, &arguments);
        let rejected = remove_invalid(&terraform);
        assert!(!rejected.iter().any(|file| file.contains("unknown") || file.starts_with("image-empty")), "{kind}: {rejected:?}");
        assert_covers_schema(&terraform, block, kind, &arguments);
        if kind == "wheelhouse_node_group" {
            // This case is valid and waits for machines, but no EC2 controller runs here.
            fs::remove_file(terraform.folder().join("wait-null.tf.json")).unwrap();
        }
        terraform.apply().ok();
        terraform.settled();
    }
}

/// JSON pointers to all values below `value`.
fn pointers(value: &Value, prefix: &str) -> Vec<String> {
    let children: Vec<(String, &Value)> = match value {
        Value::Object(map) => map.iter().map(|(key, child)| (format!("{prefix}/{key}"), child)).collect(),
        Value::Array(items) => vec![(format!("{prefix}/0"), &items[0])],
        _ => Vec::new(),
    };
    children.into_iter().flat_map(|(pointer, child)| pointers(child, &pointer).into_iter().chain([pointer])).collect()
}

/// Writes one file for each argument and edge value.
fn write_cases(terraform: &Terraform, block: &str, kind: &str, arguments: &Value) {
    for pointer in pointers(arguments, "") {
        let valid = arguments.pointer(&pointer).expect("a pointer into the arguments");
        let stem = pointer[1..].replace(['/', '_'], "-");
        let empty = match valid {
            Value::Object(_) => json!({}),
            Value::Array(_) => json!([]),
            _ => json!(""),
        };
        let unknown = json!(format!("${{terraform_data.{stem}.output}}"));
        let fraction = json!(valid.as_f64().unwrap_or(0.0) + 0.5);
        for (edge, value) in [("null", Value::Null), ("unknown", unknown), ("empty", empty), ("zero", json!(0)), ("fraction", fraction)] {
            let label = format!("{stem}-{edge}");
            let mut body = arguments.clone();
            *body.pointer_mut(&pointer).expect("a pointer into the arguments") = value;
            let mut file = json!({block: {kind: {&label: body}}});
            if edge == "unknown" {
                file["resource"]["terraform_data"][&stem] = json!({"input": valid});
            }
            fs::write(terraform.folder().join(format!("{label}.tf.json")), file.to_string().replace(UNIQUE, &label)).expect("the case is written");
        }
    }
}

/// Deletes the cases that fail validation and returns their file names.
fn remove_invalid(terraform: &Terraform) -> BTreeSet<String> {
    let report = validated(terraform);
    let errors = report["diagnostics"].as_array().into_iter().flatten().filter(|diagnostic| diagnostic["severity"] == "error");
    let files: BTreeSet<String> = errors.map(|error| text_of(&error["range"]["filename"]).to_owned()).collect();
    for file in &files {
        fs::remove_file(terraform.folder().join(file)).expect("the case is removed");
    }
    files
}

fn assert_covers_schema(terraform: &Terraform, block: &str, kind: &str, arguments: &Value) {
    let category = match block {
        "data" => "data_source_schemas",
        "ephemeral" => "ephemeral_resource_schemas",
        _ => "resource_schemas",
    };
    let schemas = terraform.run(&["providers", "schema", "-json"]).json();
    let schema = &schemas["provider_schemas"]["registry.terraform.io/wheelhouse/wheelhouse"][category][kind];
    for (name, attribute) in schema["block"]["attributes"].as_object().expect("a schema") {
        let configurable = attribute["optional"] == true || attribute["required"] == true;
        assert_eq!(arguments.get(name).is_some(), configurable, "{kind}.{name}");
    }
}
