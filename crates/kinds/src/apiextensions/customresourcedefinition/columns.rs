//! The table of definitions in the minors with `CRDTableColumns`.

use crate::framework::status::has_condition;
use crate::prelude::*;

pub const COLUMNS: &[Column] = &[
    table::NAME,
    table::text("Scope", "Whether its objects belong to the cluster or to a namespace."),
    table::text("Versions", "The versions that are served."),
    table::CREATED_AT,
    table::wide("Group", "The API group of its objects."),
    table::wide("Kind", "The kind of its objects."),
    table::wide("ShortNames", "Short names of the resource."),
    Column { priority: 1, ..table::boolean("Established", "Whether the resource is served.") },
];

pub fn row(object: &Value) -> Vec<Value> {
    let (metadata, spec) = (&object["metadata"], &object["spec"]);
    let served = spec["versions"].as_array().into_iter().flatten().filter(|version| version["served"] == true);
    let label = |version: &Value| [version["name"].as_str().unwrap_or_default(), if version["storage"] == true { "(storage)" } else { "" }].concat();
    let mut versions: Vec<String> = served.map(label).collect();
    versions.sort();
    let short_names: Vec<&str> = spec["names"]["shortNames"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    vec![
        metadata["name"].clone(),
        spec["scope"].clone(),
        versions.join(",").into(),
        metadata["creationTimestamp"].clone(),
        spec["group"].clone(),
        spec["names"]["kind"].clone(),
        short_names.join(",").into(),
        has_condition(object, "Established").into(),
    ]
}
