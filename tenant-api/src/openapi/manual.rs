//! Generates the reference part of docs/reference/api.md from the OpenAPI document, and fails when the page is stale.

use serde_json::Value;

use super::render;
use crate::schemas::components::resolve;

/// Tests run in the crate's directory.
const PAGE: &str = "../docs/reference/api.md";
const MARKER: &str = "<!-- Generated below this line. Update with: UPDATE_DOCS=1 cargo test --release -p wheelhouse-tenant-api manual -->\n";
const FIELDS_HEADER: &str = "| Name | Type | Description | Limits |\n|---|---|---|---|\n";

/// Pairs of a schema and another whose fields it repeats. The page lists such fields once.
const EXTENDS: [(&str, &str); 10] = [
    ("ApiKey", "ApiKeyRequest"),
    ("Change", "ObjectName"),
    ("Cluster", "ClusterRequest"),
    ("NewApiKey", "ApiKey"),
    ("NewKubeconfig", "Credential"),
    ("NewNodeToken", "Credential"),
    ("NewTenant", "Tenant"),
    ("NodeGroup", "NodeGroupRequest"),
    ("NodeGroupRequest", "NodeGroupPatch"),
    ("RestoredObject", "ObjectName"),
];

/// Fields of a request that the schemas which extend it do not repeat.
const WRITE_ONLY: [(&str, &[&str]); 3] =
    [("ApiKeyRequest", &["ttlSeconds"]), ("ClusterRequest", &["from", "settings", "ttlSeconds"]), ("NodeGroupPatch", &["removeInstances"])];

fn reference(document: &Value) -> String {
    let mut page = "\n## Operations\n\n| Request | Description | Role | Parameters | Body | Response |\n|---|---|---|---|---|---|\n".to_owned();
    let schemas = &document["components"]["schemas"];
    let mut parameter_rows = Vec::new();
    for operation in crate::rest::all() {
        let described = &document["paths"][operation.path][operation.method];
        let mut names = Vec::new();
        for parameter in described["parameters"].as_array().unwrap().iter().filter(|parameter| parameter["in"] != "path") {
            let name = parameter["name"].as_str().unwrap();
            names.push(format!("`{name}`"));
            let note = format!(", in {}", parameter["in"].as_str().unwrap());
            parameter_rows.push(row(name, &parameter["schema"], &note, &parameter["description"]));
        }
        let body = |of: &Value| type_name(&of["content"]["application/json"]["schema"]);
        let response = &described["responses"][operation.status.to_string()];
        let statuses: Vec<&str> =
            described["responses"].as_object().unwrap().keys().map(String::as_str).filter(|status| *status != "default").collect();
        let status = statuses.join(" or ");
        let request = format!("`{} {}`", operation.method.to_uppercase(), operation.path);
        let cells = [
            request,
            described["summary"].as_str().unwrap().into(),
            role(&described["x-role"]),
            names.join(", "),
            body(&described["requestBody"]),
            format!("{status} {}", body(response)),
        ];
        page += &format!("| {} |\n", cells.join(" | ").trim_end());
    }
    parameter_rows.sort();
    parameter_rows.dedup();
    // An enum or a string is shown in the rows of its fields.
    let objects = schemas.as_object().unwrap().iter().filter(|(_, schema)| schema["enum"].is_null() && schema["type"] != "string");
    let sections: String = objects.map(|(name, _)| section(name, schemas)).collect();
    format!("{page}\n## Parameters\n\n{FIELDS_HEADER}{}\n## Schemas\n{sections}", parameter_rows.concat())
}

fn role(declared: &Value) -> String {
    format!("{}{}", declared["least"].as_str().unwrap_or_default(), if declared["on"] == "account" { " on `*`" } else { "" })
}

fn section(name: &str, schemas: &Value) -> String {
    let mut schema = schemas[name].clone();
    let mut summary = schema["description"].as_str().unwrap().to_owned();
    if let Some((_, base)) = EXTENDS.iter().find(|(extended, _)| *extended == name) {
        let omitted = WRITE_ONLY.iter().find(|(request, _)| request == base).map(|(_, field)| *field);
        for field in schemas[base]["properties"].as_object().unwrap().keys().filter(|field| !omitted.unwrap_or_default().contains(&field.as_str())) {
            assert!(schema["properties"].as_object_mut().unwrap().remove(field).is_some(), "{name} lacks {base}.{field}");
        }
        let except = omitted.map(|fields| format!(", except `{}`", fields.join("` and `"))).unwrap_or_default();
        summary += &format!(" It also has the fields of {}{except}.", link(base));
    }
    format!("\n### {name}\n\n{summary}\n\n{FIELDS_HEADER}{}", rows(name, &schema, schemas))
}

fn rows(of: &str, schema: &Value, schemas: &Value) -> String {
    // Where a request allows null, it means the same as an omitted field.
    let is_request = schema["additionalProperties"] == false || of.ends_with("Request");
    let mut all = String::new();
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let required = schema["required"].as_array().is_some_and(|required| required.iter().any(|other| other == name));
        let nullable = field["oneOf"].is_array() || field["type"].is_array();
        let target = resolve(field, schemas);
        let mut shown = if target["enum"].is_array() || (target["type"] == "string" && target["description"].is_null()) {
            target
        } else {
            field["oneOf"].get(0).unwrap_or(field)
        }
        .clone();
        if shown["type"].is_array() {
            shown["type"] = shown["type"][0].take();
        }
        let note = [if nullable && !is_request { " or null" } else { "" }, if required { ", required" } else { "" }].concat();
        all += &row(name, &shown, &note, &field["description"]);
    }
    all
}

fn row(name: &str, schema: &Value, note: &str, description: &Value) -> String {
    let description = description.as_str().unwrap_or_else(|| panic!("{name} has no description"));
    format!("| `{name}` | {}{note} | {description} | {} |\n", type_name(schema), limits(schema))
}

fn type_name(schema: &Value) -> String {
    match (&schema["$ref"], &schema["type"]) {
        (Value::String(target), _) => link(target.rsplit('/').next().unwrap()),
        (_, Value::String(name)) if name == "array" => format!("array of {}", type_name(&schema["items"])),
        (_, Value::String(name)) => schema["format"].as_str().filter(|_| name == "string").unwrap_or(name).to_owned(),
        _ => String::new(),
    }
}

fn limits(schema: &Value) -> String {
    let values = schema["enum"].as_array().into_iter().flatten().map(|value| format!("`{}`", value.to_string().trim_matches('"')));
    let ranges =
        [("imum", ""), ("Length", " bytes"), ("Items", " items"), ("Properties", " entries")].into_iter().filter_map(|(keyword, unit)| {
            match (schema.get(format!("min{keyword}")), schema.get(format!("max{keyword}"))) {
                (Some(min), Some(max)) => Some(format!("{min} to {max}{unit}")),
                (Some(min), None) => Some(format!("at least {min}{unit}")),
                (None, max) => max.map(|max| format!("at most {max}{unit}")),
            }
        });
    values.chain(ranges).collect::<Vec<_>>().join(", ")
}

fn link(schema: &str) -> String {
    format!("[{schema}](#{})", schema.to_lowercase())
}

#[test]
fn the_page_matches_the_openapi_document() {
    let page = std::fs::read_to_string(PAGE).unwrap();
    let (guide, generated) = page.split_once(MARKER).expect("docs/reference/api.md contains the marker");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        return std::fs::write(PAGE, format!("{guide}{MARKER}{}", reference(render()))).unwrap();
    }
    assert!(generated == reference(render()), "docs/reference/api.md is stale; run this test with UPDATE_DOCS=1");
}
