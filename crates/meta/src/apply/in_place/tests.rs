use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_schema::sample::Sampler;
use wheelhouse_schema::{Field, ListKind, Scalar, Schema, Struct, struct_catalog};

use super::{compare_paths, normalise_entries};
use crate::apply::server_side::{Operands, empty_object};
use crate::apply::{Managed, Manager, SingleVersion, update};
use crate::object::Object;

fn custom_schema() -> Schema {
    let object = |fields: Vec<(&'static str, Schema)>| Schema::from(Struct::new(fields.into_iter().map(|(n, s)| Field::verbatim(n, s)).collect()));
    let item = object(vec![("z", Schema::Scalar(Scalar::Int32)), ("a", Schema::Scalar(Scalar::String)), ("any", Schema::Any)]);
    let part = object(vec![
        ("items", Schema::list(item.clone(), ListKind::Map, vec!["z".into(), "a".into()])),
        ("set", Schema::list(Schema::Scalar(Scalar::IntOrString), ListKind::Set, Vec::new())),
        ("atomic", Schema::map(Schema::Any, true)),
        ("map", Schema::map(item, false)),
    ]);
    object(vec![("metadata", struct_catalog().object_meta()), ("spec", part.clone()), ("status", part)])
}

#[test]
fn editing_in_place_equals_the_general_path() {
    let built_in = |kind| struct_catalog().kind("", "v1", kind).unwrap().schema.clone();
    let schemas = [built_in("Pod"), built_in("Service"), built_in("ConfigMap"), built_in("Node"), custom_schema()];
    let writers: [(&str, &[&[&str]]); 3] = [("", &[]), ("", &[&["status"]]), ("status", &[&["spec"], &["metadata", "labels"]])];
    let mut in_place = 0;
    for (seed, schema) in (0..300).zip(schemas.iter().cycle()) {
        let mut sampler = Sampler::new(seed);
        let mut live = json!({"metadata": {}});
        let mut new = sampler.value(schema);
        for _ in 0..12 {
            new.metadata_mut().retain(|key, _| key != "managedFields" && key != "uid");
            let (subresource, reset_fields) = writers[sampler.below(writers.len())];
            let (name, now) = (["", "a", "b"][sampler.below(3)], Timestamp::from_secs(sampler.below(3) as i64));
            let (entries, edited) = compare_paths(&live, &new, &Manager { name, api_version: "v1", subresource, reset_fields, now }, schema);
            in_place += usize::from(edited);
            live = new.clone();
            live.metadata_mut().extend(entries.map(|entries| ("managedFields".to_owned(), entries)));
            (0..3).for_each(|_| sampler.mutate(&mut new, schema));
        }
    }
    assert!(in_place > 2000, "only {in_place} writes were edited in place");
}

#[test]
fn applying_in_place_equals_the_general_path() {
    let built_in = |kind| struct_catalog().kind("", "v1", kind).unwrap().schema.clone();
    let schemas = [built_in("Pod"), built_in("Service"), built_in("ConfigMap"), built_in("Node"), custom_schema()];
    let writers: [(&str, &[&[&str]]); 3] = [("", &[]), ("", &[&["status"]]), ("status", &[&["spec"], &["metadata", "labels"]])];
    let mut shared = 0;
    for (seed, schema) in (0..600).zip(schemas.iter().cycle()) {
        let mut sampler = Sampler::new(seed);
        let versions = &SingleVersion { api_version: "v1", schema };
        let mut applied = sampler.value(schema);
        let mut live = empty_object(&applied, schema);
        for _ in 0..12 {
            applied.metadata_mut().retain(|key, value| key != "managedFields" || value.is_null());
            let (subresource, reset_fields) = writers[sampler.below(writers.len())];
            let name = ["", "a", "b"][sampler.below(3)];
            let manager = &Manager { name, api_version: "v1", subresource, reset_fields, now: Timestamp::from_secs(sampler.below(3) as i64) };
            let force = sampler.below(2) == 0;
            let operands = Operands { live: &live, applied: &applied, manager, schema, versions };
            let general = operands.run_decoded(force);
            if let Some(edited) = super::apply(&operands, force) {
                shared += usize::from(edited.1.len() > 1);
                assert_eq!(Ok(edited), general, "{applied} over {live}");
            }
            live = match general {
                Ok((mut merged, mut entries)) => {
                    entries.reverse();
                    let expected = Managed::decode(&entries).unwrap().encode();
                    normalise_entries(&mut entries);
                    assert_eq!(entries, expected);
                    merged["metadata"]["managedFields"] = entries.into();
                    merged
                }
                Err(_) => update(&live, applied.clone(), manager, versions),
            };
            (0..sampler.below(3)).for_each(|_| sampler.mutate(&mut applied, schema));
        }
    }
    assert!(shared > 500, "only {shared} applies with several managers were edited in place");
}

#[test]
fn entries_in_another_spelling_take_the_general_path() {
    let schema = &struct_catalog().kind("", "v1", "Service").unwrap().schema;
    let manager = Manager { name: "b", api_version: "v1", subresource: "", reset_fields: &[], now: Timestamp::from_secs(0) };
    let entry = |fields: Value| json!({"manager": "a", "operation": "Apply", "apiVersion": "v1", "fieldsType": "FieldsV1", "fieldsV1": fields});
    let is_edited = |entries: Value| {
        let live = json!({"metadata": {"uid": "u", "managedFields": entries}});
        compare_paths(&live, &json!({"metadata": {"uid": "u"}, "spec": {"type": "NodePort"}}), &manager, schema).1
    };
    let port = |key: &str| json!({"f:spec": {"f:ports": {key: {}}}});
    let usual = entry(port(r#"k:{"port":80,"protocol":"TCP"}"#));
    assert!(is_edited(json!([usual])));
    assert!(!is_edited(json!([usual, usual])));
    for (key, value) in [("apiVersion", "v2"), ("subresource", ""), ("operation", "Patch"), ("unknown", "a")] {
        let mut unusual = usual.clone();
        unusual[key] = value.into();
        assert!(!is_edited(json!([unusual])), "{unusual}");
    }
    let keys = [r#"k:{"protocol":"TCP","port":80}"#, r#"k:{"port": 80}"#, r#"k:{"port":80.0}"#, r#"k:{"port":080}"#, r#"v:"<""#, "k:{}", "i:0", "x"];
    let sets = [json!({}), json!({".": {}, "f:a": {}}), json!({"f:a": {".": {}}}), json!({"f:a": 1}), json!({"f:spec": {"f:selector": {"f:a": {}}}})];
    for fields in keys.map(port).into_iter().chain(sets) {
        assert!(!is_edited(json!([entry(fields.clone())])), "{fields}");
    }
}
