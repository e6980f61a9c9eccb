//! Decodes only the fields of a custom object that its columns and field selectors read.
//!
//! A JSONPath never leaves the value that it has descended into, so its leading names bound what
//! it can read: `status.conditions` for `.status.conditions[?(@.type=="Ready")].status`.

use serde_json::{Map, Value};
use wheelhouse_objects::resource::Resource;
use wheelhouse_schema::scan::Scanner;

use super::verbatim::{Member, Verbatim};

/// Each member of an object is compared with each field, and a tenant chooses both numbers.
const MAX_PATHS: usize = 32;

/// Each name of a field costs another scan of the value that it descends into.
const MAX_NAMES: usize = 6;

/// The paths of the name and of the default column.
const IMPLIED_PATHS: [&str; 2] = [".metadata.name", ".metadata.creationTimestamp"];

/// The fields that `paths` read, for [`decode`]. `None` if they need the whole object.
pub fn fields(paths: &[&str]) -> Option<Vec<String>> {
    if paths.len() > MAX_PATHS {
        return None;
    }
    paths.iter().copied().chain(IMPLIED_PATHS).map(field).collect()
}

fn field(path: &str) -> Option<String> {
    let steps = std::iter::successors(plain_name(path), |&(_, rest)| plain_name(rest));
    let names: Vec<&str> = steps.map(|(name, _)| name).take(MAX_NAMES).collect();
    // A stored value lacks its kind and its resource version, and may have another version.
    let needs_whole = matches!(names[..], [] | ["kind" | "apiVersion", ..] | ["metadata"] | ["metadata", "resourceVersion", ..]);
    (!needs_whole).then(|| names.join("."))
}

/// Splits off a leading `.name` that has no escape or wildcard.
fn plain_name(path: &str) -> Option<(&str, &str)> {
    let path = path.strip_prefix('.')?;
    let (name, rest) = path.split_at(path.find(['.', '[']).unwrap_or(path.len()));
    let is_plain = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-'));
    is_plain.then_some((name, rest))
}

/// An object with the same row and selectable fields as the whole one. `None` for a built-in kind,
/// and for an object that a read would prune or default.
pub fn decode(resource: &Resource, value: &[u8]) -> Option<Value> {
    let fields: Vec<&str> = resource.inputs.as_ref()?.iter().map(String::as_str).collect();
    let Verbatim { metadata, others, .. } = Verbatim::converted(resource, value)?;
    let mut object = select(&others, &fields)?;
    object["metadata"] = select(&metadata, &below(&fields, b"metadata"))?;
    Some(object)
}

/// An object with the parts of `members` that `fields` name.
fn select(members: &[Member<'_>], fields: &[&str]) -> Option<Value> {
    let mut object = Map::new();
    for &(name, json) in members {
        let inner = below(fields, name);
        if inner.is_empty() {
            continue;
        }
        let parts = if inner.contains(&"") { None } else { split(json) };
        let value = parts.map_or_else(|| serde_json::from_slice(json).ok(), |parts| select(&parts, &inner))?;
        object.insert(str::from_utf8(name).ok()?.to_owned(), value);
    }
    Some(object.into())
}

/// The rest of each field that starts with `name`. An empty one stands for the whole member.
fn below<'a>(fields: &[&'a str], name: &[u8]) -> Vec<&'a str> {
    let rests = fields.iter().copied().filter(|field| field.as_bytes().starts_with(name)).filter_map(|field| field.get(name.len()..));
    rests.filter_map(|rest| if rest.is_empty() { Some(rest) } else { rest.strip_prefix('.') }).collect()
}

/// `None` unless the JSON is an object whose names have no escapes.
fn split(object: &[u8]) -> Option<Vec<Member<'_>>> {
    let mut json = Scanner::new(object.strip_prefix(b"{")?);
    let (mut members, mut is_first) = (Vec::new(), true);
    while json.has_next(b'}', &mut is_first)? {
        let name = json.unescaped_string()?;
        json.eat(b':').then_some(())?;
        members.push((name, json.skip_element()?));
    }
    Some(members)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use proptest::prelude::*;
    use serde_json::json;
    use wheelhouse_base::Timestamp;
    use wheelhouse_objects::stored;
    use wheelhouse_schema::sample::Sampler;

    use super::*;
    use crate::custom::CustomResources;
    use crate::encode::{Item, read};
    use crate::list::literal::Literal;
    use crate::security::derived::Derived;

    fn resource(columns: &[String], selectable: &str) -> Arc<Resource> {
        let open = |properties: Value| json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true, "properties": properties});
        let spec = open(json!({"a": {"x-kubernetes-preserve-unknown-fields": true, "default": "unset"}}));
        let schema = open(json!({"spec": spec}));
        let columns: Vec<Value> = columns.iter().map(|path| json!({"name": "C", "type": "string", "description": "C", "jsonPath": path})).collect();
        let version = json!({
            "name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": schema},
            "additionalPrinterColumns": columns, "selectableFields": [{"jsonPath": selectable}],
        });
        let names = json!({"plural": "things", "singular": "thing", "kind": "Thing"});
        let definition = json!({
            "spec": {"group": "example.com", "scope": "Cluster", "versions": [version]},
            "status": {"acceptedNames": names, "conditions": [{"type": "Established", "status": "True"}]},
        });
        let mut cluster = CustomResources::default();
        cluster.put("things.example.com", Some(definition));
        cluster.versions("example.com", "things").remove(0)
    }

    fn draw_path(random: &mut Sampler) -> String {
        let starts = [".spec", ".spec", ".spec", ".status", ".status", ".metadata", ".kind", ".apiVersion", ""];
        let steps = [".a", ".a", ".b", r".a\.b", ".*", "..a", "[0]", "['a','b']", "[?($.a)]", " .b", ".uid", ".resourceVersion"];
        let start = starts[random.below(starts.len())].to_owned();
        (0..random.below(4)).fold(start, |path, _| path + steps[random.below(steps.len())])
    }

    fn draw_value(random: &mut Sampler, depth: usize) -> Value {
        match random.below(if depth == 0 { 2 } else { 16 }) {
            0 => Value::Null,
            1 if random.below(4) == 0 => Value::from(random.below(100)),
            1 => Value::from(["x", "y", "", "\""][random.below(4)]),
            2 | 3 => Value::Array(vec![draw_value(random, depth - 1)]),
            shape => ["a", "b", "a.b"].into_iter().skip(usize::from(shape < 7)).map(|name| (name, draw_value(random, depth - 1))).collect(),
        }
    }

    #[test]
    fn a_field_selector_rules_out_only_objects_with_another_value() {
        let (mut random, mut ruled_out) = (Sampler::new(1), 0);
        for path in [".spec.a", ".spec.a.b", ".spec['a.b']", ".spec.a[0]", ".spec", ".apiVersion"] {
            let resource = resource(&[], path);
            for depth in (0..3).cycle().take(300) {
                let value = stored::encode_versioned(&json!({"apiVersion": "example.com/v1", "spec": draw_value(&mut random, depth)}));
                let whole = read(&resource, Item { revision: 7, value: &value }).unwrap();
                for (field, selected) in resource.kind().selectable_fields(&whole) {
                    assert!(!Literal::new(&resource, field, &selected).is_absent_from(&value), "{field} of {whole}");
                    ruled_out += usize::from(Literal::new(&resource, field, "other").is_absent_from(&value));
                }
            }
        }
        assert!(ruled_out > 30, "only {ruled_out} were ruled out");
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(10))]

        #[test]
        fn rows_and_selectable_fields_equal_those_of_the_whole_object(seed: u64) {
            let mut random = Sampler::new(seed);
            let now = Timestamp::from_secs(1_800_000_000);
            let metadata = json!({"name": "t", "uid": "u", "creationTimestamp": "2026-01-01T00:00:00Z"});
            let mut compared = 0;
            for _ in 0..400 {
                let columns: Vec<String> = (0..random.below(3)).map(|_| draw_path(&mut random)).collect();
                let resource = resource(&columns, &draw_path(&mut random));
                let [spec, status] = [3, 3].map(|depth| draw_value(&mut random, depth));
                let value = stored::encode_versioned(&json!({"apiVersion": "example.com/v1", "metadata": metadata, "spec": spec, "status": status}));
                let Some(part) = decode(&resource, &value) else { continue };
                let whole = read(&resource, Item { revision: 7, value: &value }).unwrap();
                let kind = resource.kind();
                prop_assert_eq!(kind.row(&part, now), kind.row(&whole, now), "{:?} of {}", columns, whole);
                prop_assert_eq!(kind.selectable_fields(&part), kind.selectable_fields(&whole), "{}", whole);
                compared += 1;
            }
            prop_assert!(compared > 30, "only {} were compared", compared);
        }
    }
}
