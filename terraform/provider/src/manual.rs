//! Generates `docs/` in the Terraform Registry's layout from the schemas and `examples/`. `make generate` rewrites the pages.

use std::fs;
use std::path::{Path, PathBuf};

use crate::framework::{Attribute, Identity, Kind, Presence, Schema};
use crate::{registry, settings};

struct Category {
    folder: &'static str,
    title: &'static str,
    example: &'static str,
}

const RESOURCE: Category = Category { folder: "resources", title: "Resource", example: "resource.tf" };
const DATA: Category = Category { folder: "data-sources", title: "Data Source", example: "data-source.tf" };
const EPHEMERAL: Category = Category { folder: "ephemeral-resources", title: "Ephemeral Resource", example: "ephemeral-resource.tf" };
const LIST: Category = Category { folder: "list-resources", title: "List Resource", example: "list-resource.tfquery.hcl" };

fn pages() -> Vec<(PathBuf, String)> {
    let mut pages = vec![("docs/index.md".into(), page("Wheelhouse Provider", "provider/provider.tf", &settings::schema(), false))];
    let mut add = |category: Category, name: &str, schema: &Schema, identity: Option<Identity>| {
        let Category { folder, title, example } = category;
        let mut text = page(&format!("{name} ({title})"), &format!("{folder}/{name}/{example}"), schema, folder == RESOURCE.folder);
        text.extend(identity.map(|identity| import(name, &identity)));
        pages.push((format!("docs/{folder}/{}.md", name.trim_start_matches("wheelhouse_")).into(), text));
    };
    let registry = registry();
    for (name, entry) in &registry.resources {
        add(RESOURCE, name, &entry.schema, Some(entry.steps.identity()).filter(|identity| !identity.is_empty()));
    }
    registry.identities().for_each(|(name, identity)| add(LIST, name, &identity.list_schema(), None));
    registry.data_sources.iter().for_each(|(name, entry)| add(DATA, name, &entry.schema, None));
    registry.ephemerals.iter().for_each(|(name, entry)| add(EPHEMERAL, name, &entry.schema, None));
    pages
}

fn page(title: &str, example: &str, schema: &Schema, managed: bool) -> String {
    let example = fs::read_to_string(Path::new("examples").join(example)).unwrap_or_else(|error| panic!("examples/{example}: {error}"));
    let description = schema.description;
    let mut text = format!("---\n# Generated from the schema by `make generate`.\npage_title: \"{title}\"\ndescription: |-\n  {description}\n---\n");
    text += &format!("\n# {title}\n\n{description}\n\n## Example Usage\n\n```terraform\n{example}```\n");
    if !schema.attributes.is_empty() {
        text += "\n## Schema\n";
    }
    for heading in ["Required", "Optional", "Read-Only"] {
        let items: String = schema.attributes.iter().filter(|one| presence(one) == heading).map(|one| item(one, 0, managed)).collect();
        if !items.is_empty() {
            text += &format!("\n### {heading}\n\n{items}");
        }
    }
    text
}

fn presence(attribute: &Attribute) -> &'static str {
    match attribute.presence {
        Presence::Required => "Required",
        Presence::Optional | Presence::OptionalComputed => "Optional",
        Presence::Computed => "Read-Only",
    }
}

fn item(attribute: &Attribute, depth: usize, managed: bool) -> String {
    let mut traits = vec![match attribute.kind {
        Kind::Text => "String",
        Kind::Number => "Number",
        Kind::Bool => "Boolean",
        Kind::Texts => "List of String",
        Kind::TextMap => "Map of String",
        Kind::Object(_) => "Object",
        Kind::Objects(_) => "List of Object",
    }];
    traits.extend((depth > 0).then(|| presence(attribute)));
    traits.extend(attribute.sensitive.then_some("Sensitive"));
    traits.extend((managed && attribute.replaces).then_some("Forces Replacement"));
    let default = attribute.default.as_ref().map(|value| format!(" Defaults to `{}`.", value.to_json())).unwrap_or_default();
    let nested: String = attribute.inner().iter().map(|inner| item(inner, depth + 1, managed)).collect();
    format!("{}- `{}` ({}) {}{default}\n{nested}", "  ".repeat(depth), attribute.name, traits.join(", "), attribute.description)
}

fn import(name: &str, identity: &Identity) -> String {
    let fields: Vec<String> = identity.attributes.iter().map(|attribute| format!("{0} = \"<{0}>\"", attribute.name)).collect();
    let command = format!("terraform import {name}.example '{}'", identity.pattern());
    let block = format!("import {{\n  to       = {name}.example\n  identity = {{ {} }}\n}}", fields.join(", "));
    format!("\n## Import\n\n```shell\n{command}\n```\n\nTerraform 1.12 and later can also import by identity:\n\n```terraform\n{block}\n```\n")
}

#[test]
fn the_registry_pages_match_the_schemas() {
    let pages = pages();
    for (path, text) in &pages {
        if std::env::var_os("UPDATE_DOCS").is_some() {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        assert_eq!(&fs::read_to_string(path).unwrap_or_default(), text, "{} is stale; run `make generate`", path.display());
    }
    for category in [RESOURCE, DATA, EPHEMERAL, LIST] {
        for file in fs::read_dir(Path::new("docs").join(category.folder)).unwrap().flatten() {
            assert!(pages.iter().any(|(path, _)| *path == file.path()), "{} has no schema; delete it", file.path().display());
        }
    }
}
