//! Each shortcut of the API server against its general path.
//!
//! The comparisons are next to the shortcuts, whose seeded tests call them too. They panic on a difference. Most inputs are lines: the name of a kind,
//! then one or two objects of it.

use std::sync::LazyLock;

use k8s_openapi::api::core::v1::{Pod, Secret, Service};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use wheelhouse_apiserver::shortcuts;
use wheelhouse_base::Timestamp;
use wheelhouse_client::feed::Fields;
use wheelhouse_kinds::apiextensions::customresource;
use wheelhouse_kinds::core::pod::binding::{POD_FIELDS, assign};
use wheelhouse_kinds::framework::compare_overwrites;
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_meta::apply::{self, Manager};
use wheelhouse_meta::object::Object;
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::stored;
use wheelhouse_schema::sample::Sampler;
use wheelhouse_schema::scan::Scanner;
use wheelhouse_schema::{FieldValidation, Minor, decode_value, normalise};
use wheelhouse_store::Member;

use crate::Target;
use crate::requests::texts;

/// Returns whether an input took the shortcut, or `None` if it cannot be read.
pub type Comparison = fn(&[u8]) -> Option<bool>;

macro_rules! targets {
    ($($name:literal: $compare:ident, $seeds:expr;)*) => {
        /// One target for each shortcut.
        pub const TARGETS: &[Target] = &[$(Target { name: $name, seeds: || $seeds, check: |bytes| { $compare(bytes); Ok(()) } }),*];
        /// The comparisons of [`TARGETS`], in the same order.
        pub const COMPARISONS: &[Comparison] = &[$($compare),*];
    };
}

targets! {
    "scanner": scanner, awkward_objects();
    "stored-json": stored_json, awkward_objects();
    "plain-quantity": plain_quantity, texts("[1-9][0-9]{0,9}(m|k|M|G|Ki|Mi|Gi)?");
    "transcoder": transcoder, seeds(ALL, |resource, sampler| stored::encode(&stored_sample(resource, sampler)).to_vec());
    "intact": intact, seeds(ALL, |resource, sampler| lines(&[sampler.with_defects().value(&resource.stored_schema)]));
    "labels": labels, awkward_objects();
    "row": row, seeds(ALL, one_object);
    "verbatim": verbatim, any::<u64>().prop_map(|seed| lines(&[Sampler::new(seed).value(&CUSTOM.schema)])).boxed();
    "selector-literals": selector_literals, seeds(&["Pod", "Event", "Secret", "Service", "Namespace"], one_object);
    "binding": binding, seeds(&["Pod"], one_object);
    "slim-feed": slim_feed, seeds(&["Pod", "Node", "Namespace", "Service", "EndpointSlice", "NetworkPolicy"], one_object);
    "decode-in-place": decode_in_place, seeds(ALL, one_object);
    "managed-fields-in-place": managed_fields_in_place, seeds(&["Pod", "Node", "Service", "ConfigMap"], managed_update);
    "overwrite-in-place": overwrite_in_place, seeds(&["Pod", "Secret", "Service"], |resource, sampler| lines(&update(resource, sampler)));
}

/// Stands for every stored kind.
const ALL: &[&str] = &[];

static CUSTOM: LazyLock<Resource> = LazyLock::new(|| {
    let item = json!({"type": "object", "properties": {"size": {"type": "integer", "default": 1}, "note": {"type": "string", "nullable": true}}});
    let properties = json!({"items": {"type": "array", "items": item}, "raw": {}, "spec": {"type": "object", "additionalProperties": item}});
    let version = json!({"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object", "properties": properties}}});
    let definition = json!({
        "spec": {"group": "example.com", "scope": "Cluster", "versions": [version]},
        "status": {"acceptedNames": {"plural": "things", "singular": "thing", "kind": "Thing"}},
    });
    Resource::custom(Minor::UNRECORDED, 0, 0, &customresource::entries(Minor::UNRECORDED, &definition)[0])
});

fn resources() -> impl Iterator<Item = &'static Resource> {
    static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(|| Catalogue::new(Registry::of(Profile::Tenant, Minor::UNRECORDED)));
    CATALOGUE.resources().iter().map(|resource| &**resource).filter(|resource| resource.is_stored() && resource.protobuf)
}

fn resource(kind: &[u8]) -> Option<&'static Resource> {
    resources().find(|resource| resource.info().kind.as_bytes() == kind)
}

/// A line with one of `kinds`, then what `rest` returns for it.
fn seeds(kinds: &[&str], rest: fn(&Resource, Sampler) -> Vec<u8>) -> BoxedStrategy<Vec<u8>> {
    let kinds: Vec<&'static str> = resources().map(|resource| resource.info().kind).filter(|kind| kinds.is_empty() || kinds.contains(kind)).collect();
    let input = move |(kind, seed): (&str, u64)| [kind.as_bytes(), b"\n", &rest(resource(kind.as_bytes()).unwrap(), Sampler::new(seed))].concat();
    (select(kinds), any::<u64>()).prop_map(input).boxed()
}

fn lines(objects: &[Value]) -> Vec<u8> {
    objects.iter().map(Value::to_string).collect::<Vec<_>>().join("\n").into_bytes()
}

fn stored_sample(resource: &Resource, mut sampler: Sampler) -> Value {
    canonical(resource, sampler.value(&resource.stored_schema)).unwrap_or_else(|| json!({"metadata": {}}))
}

fn one_object(resource: &Resource, sampler: Sampler) -> Vec<u8> {
    lines(&[stored_sample(resource, sampler)])
}

/// An object before and after a few changes.
fn update(resource: &Resource, mut sampler: Sampler) -> [Value; 2] {
    let old = stored_sample(resource, Sampler::new(sampler.below(1 << 30) as u64));
    let mut new = old.clone();
    (0..=sampler.below(3)).for_each(|_| sampler.mutate(&mut new, &resource.stored_schema));
    [old, new]
}

/// An update of an object that has the managedFields of its creation.
fn managed_update(resource: &Resource, sampler: Sampler) -> Vec<u8> {
    let [mut old, new] = update(resource, sampler);
    old.metadata_mut().remove("managedFields");
    let (entries, _) = apply::compare_paths(&json!({"metadata": {}}), &old, &manager("a", "", &[]), &resource.stored_schema);
    old.metadata_mut().extend(entries.map(|entries| ("managedFields".to_owned(), entries)));
    lines(&[old, new])
}

fn manager(name: &'static str, subresource: &'static str, reset_fields: &'static [&'static [&'static str]]) -> Manager<'static> {
    Manager { name, api_version: "v1", subresource, reset_fields, now: Timestamp::from_secs(1) }
}

/// Objects whose strings look like structure, and that have `labels` in the wrong places too.
fn awkward_objects() -> BoxedStrategy<Vec<u8>> {
    let string = || prop_oneof![6 => "[ab]{0,2}", 1 => "labels|x{30,40}", 1 => r#"x{0,9}[a"\\{}\[\]:,é\n\x01]{1,3}"#];
    let strings = || prop::collection::btree_map(string(), string(), 0..4);
    texts((strings(), strings()).prop_map(|(labels, others)| {
        let metadata = json!({"annotations": others, "finalizers": [{"labels": others}, -1.5, null], "labels": labels});
        json!({"metadata": metadata, "spec": {"labels": others}}).to_string()
    }))
}

/// Splits an input after its first line, which names a kind.
fn of_kind(input: &[u8]) -> Option<(&'static Resource, &[u8])> {
    let end = input.iter().position(|byte| *byte == b'\n')?;
    Some((resource(&input[..end])?, &input[end + 1..]))
}

fn objects<const N: usize>(input: &[u8]) -> Option<(&'static Resource, [Value; N])> {
    let (resource, lines) = of_kind(input)?;
    let objects: Vec<Value> = lines.split(|byte| *byte == b'\n').map(parse).collect::<Option<_>>()?;
    Some((resource, objects.try_into().ok()?))
}

fn parse(json: &[u8]) -> Option<Value> {
    wheelhouse_schema::untrusted::from_slice(json).ok()
}

/// The object as the registry would hold it, which most shortcuts rely on.
fn canonical(resource: &Resource, object: Value) -> Option<Value> {
    let mut object = decode_value(object, &resource.stored_schema, FieldValidation::Ignore).ok()?.value;
    normalise(&mut object, &resource.stored_schema);
    object.as_object_mut()?.extend([("apiVersion".to_owned(), json!(resource.stored_api_version)), ("kind".to_owned(), json!(resource.info().kind))]);
    object.metadata_mut().remove("resourceVersion");
    Some(object)
}

/// No bytes make the scanner panic, and in JSON it finds the values that serde_json finds.
fn scanner(input: &[u8]) -> Option<bool> {
    let _ = (Scanner::new(input).skip_collection(), Scanner::new(input).seek(b"\"a\":"), Scanner::new(input).value());
    serde_json::from_slice::<&RawValue>(input).ok()?;
    let item = [input, b"]"].concat();
    assert_eq!(Scanner::new(&item).skip_element(), Some(input));

    let mut object = parse(input)?;
    let written = object.to_string();
    for (name, member) in object.as_object()? {
        let mut json = Scanner::new(&written.as_bytes()[1..]);
        assert_eq!(json.seek(format!("{}:", json!(name)).as_bytes()), Some(true));
        assert_eq!(json.skip_element(), Some(member.to_string().as_bytes()));
    }
    object.get_mut("metadata")?.as_object_mut()?.remove("resourceVersion");
    assert_eq!(stored::metadata_json(&stored::encode(&object), 0), object["metadata"].to_string().as_bytes());
    Some(true)
}

fn stored_json(input: &[u8]) -> Option<bool> {
    shortcuts::json(&String::from_utf8_lossy(input).into());
    shortcuts::json(&parse(input)?);
    Some(true)
}

fn plain_quantity(input: &[u8]) -> Option<bool> {
    str::from_utf8(input).ok().map(wheelhouse_schema::shortcuts::plain_quantity)
}

/// A list serves what the transcoder accepts without checking it.
fn transcoder(input: &[u8]) -> Option<bool> {
    let (resource, value) = of_kind(input)?;
    let is_accepted = wheelhouse_schema::shortcuts::transcode(value, &resource.stored_schema);
    assert!(!is_accepted || shortcuts::check(resource, value).is_ok());
    Some(is_accepted)
}

fn intact(input: &[u8]) -> Option<bool> {
    objects(input).map(|(resource, [object])| shortcuts::intact(resource, &object))
}

fn labels(input: &[u8]) -> Option<bool> {
    parse(input).map(|object| shortcuts::labels(&stored::encode(&object)))
}

fn row(input: &[u8]) -> Option<bool> {
    let (resource, [object]) = objects(input)?;
    Some(shortcuts::row(resource, &canonical(resource, object)?))
}

fn verbatim(input: &[u8]) -> Option<bool> {
    let mut object = parse(input)?;
    object.as_object_mut()?.insert("apiVersion".to_owned(), json!(CUSTOM.api_version));
    Some(shortcuts::verbatim(&CUSTOM, &object, 7).1)
}

/// Covers both searches for a string in stored bytes: that of field selectors, and that of the index of pods by node.
fn selector_literals(input: &[u8]) -> Option<bool> {
    let (resource, [object]) = objects(input)?;
    let object = canonical(resource, object)?;
    if let Some(node) = object["spec"]["nodeName"].as_str().filter(|node| Member::can_find(node)) {
        assert!(Member::new("nodeName").values(&stored::encode(&object)).any(|found| found == node.as_bytes()));
    }
    Some(shortcuts::literals(resource, &object) > 0)
}

fn binding(input: &[u8]) -> Option<bool> {
    let (resource, [pod]) = objects(input).filter(|(resource, _)| resource.info().kind == "Pod")?;
    let binding = json!({"metadata": {"annotations": {"a": "\"}"}, "labels": {"zone": "z"}}, "target": {"name": "node"}});
    Some(shortcuts::partial(&canonical(resource, pod)?, POD_FIELDS, |pod| assign(pod, &binding, Timestamp::from_secs(1)).ok()))
}

fn slim_feed(input: &[u8]) -> Option<bool> {
    let (resource, [object]) = objects(input)?;
    Some(Fields::of(resource.entry.group, resource.entry.version, resource.info().plural)?.compare(&object))
}

fn decode_in_place(input: &[u8]) -> Option<bool> {
    objects(input).map(|(resource, [object])| wheelhouse_schema::shortcuts::decode_in_place(&object, &resource.stored_schema))
}

fn managed_fields_in_place(input: &[u8]) -> Option<bool> {
    let (resource, [live, new]) = objects(input)?;
    let live = canonical(resource, live)?;
    let mut new = canonical(resource, new)?;
    new.metadata_mut().remove("managedFields");
    let managers = [manager("a", "", &[]), manager("b", "", &[&["status"]]), manager("a", "status", &[&["spec"], &["metadata", "labels"]])];
    Some(managers.map(|manager| apply::compare_paths(&live, &new, &manager, &resource.stored_schema).1).contains(&true))
}

fn overwrite_in_place(input: &[u8]) -> Option<bool> {
    let (resource, [sent, edited]) = objects(input)?;
    let compare = match resource.info().kind {
        "Pod" => compare_overwrites::<Pod>,
        "Secret" => compare_overwrites::<Secret>,
        "Service" => compare_overwrites::<Service>,
        _ => return None,
    };
    Some(compare(&sent, &edited)? > 0)
}
