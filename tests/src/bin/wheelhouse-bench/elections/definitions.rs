//! Generated CustomResourceDefinitions in the sizes of a large operator: 38 of them are about 1 MB, the largest over 100 kB.

use serde_json::{Map, Value, json};

/// Sections in each definition's spec, repeated in this order. A section is about 1 kB.
const SECTIONS: [usize; 10] = [120, 4, 10, 6, 30, 3, 80, 10, 5, 12];

/// API groups that the definitions are spread over; each has its own OpenAPI document.
const GROUPS: usize = 6;

/// A `List` of `count` definitions, no two with the same schema.
pub fn list(count: usize) -> Value {
    json!({"apiVersion": "v1", "kind": "List", "items": (0..count).map(definition).collect::<Vec<_>>()})
}

fn definition(number: usize) -> Value {
    let group = format!("group{}.bench.example", number % GROUPS);
    let plural = format!("widget{number}s");
    let sections: Map<_, _> = (0..SECTIONS[number % SECTIONS.len()]).map(|index| (format!("section{index}"), section(number, index))).collect();
    let schema = json!({"type": "object", "properties": {"spec": {"type": "object", "properties": sections}}});
    json!({
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("{plural}.{group}")},
        "spec": {
            "group": group,
            "scope": "Namespaced",
            "names": {"plural": plural, "kind": format!("Widget{number}")},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": schema}}],
        },
    })
}

/// An object with what makes real schemas expensive: patterns, a CEL rule, a default, a map and a keyed list.
fn section(definition: usize, index: usize) -> Value {
    let quantity = json!({
        "x-kubernetes-int-or-string": true,
        "anyOf": [{"type": "integer"}, {"type": "string"}],
        "pattern": r"^[+-]?[0-9]+(\.[0-9]*)?([KMGTPE]i|[numkMGTPE])?$",
    });
    let port = json!({
        "type": "object",
        "required": ["name"],
        "properties": {"name": {"type": "string"}, "port": {"type": "integer", "format": "int32"}, "path": {"type": "string"}},
    });
    json!({
        "type": "object",
        "description": format!("Section {index} of widget {definition}."),
        "x-kubernetes-validations": [{"rule": "!has(self.max) || self.min <= self.max", "message": "min must not exceed max"}],
        "properties": {
            "name": {"type": "string", "maxLength": 63, "pattern": format!("^(s{index}-)?[a-z0-9]([-a-z0-9]*[a-z0-9])?$")},
            "min": {"type": "integer", "minimum": 0, "default": 1},
            "max": {"type": "integer", "minimum": 0},
            "policy": {"type": "string", "enum": ["Always", "IfNotPresent", "Never"]},
            "limits": {"type": "object", "additionalProperties": quantity},
            "ports": {"type": "array", "items": port, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]},
        },
    })
}
