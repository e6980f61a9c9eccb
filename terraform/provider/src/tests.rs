//! What must hold for everything that the provider offers: rules that somebody who adds a resource cannot forget.

use std::collections::BTreeSet;

use crate::framework::{Attribute, Kind, Presence, Schema, Value, plan, validate};
use crate::{registry, settings};

/// Attributes that hold what must never be shown.
const SECRET: [&str; 7] = ["client_secret", "token", "key", "join_command", "kubeconfig", "client_certificate", "client_key"];

fn every_schema() -> Vec<(String, Schema)> {
    let registry = registry();
    let resources = registry.resources.iter().map(|(name, entry)| (format!("resource {name}"), entry.schema.clone()));
    let data_sources = registry.data_sources.iter().map(|(name, entry)| (format!("data source {name}"), entry.schema.clone()));
    let ephemerals = registry.ephemerals.iter().map(|(name, entry)| (format!("ephemeral {name}"), entry.schema.clone()));
    resources.chain(data_sources).chain(ephemerals).chain([("provider".to_owned(), settings::schema())]).collect()
}

fn all(attributes: &[Attribute]) -> Vec<&Attribute> {
    attributes.iter().flat_map(|attribute| std::iter::once(attribute).chain(all(attribute.inner()))).collect()
}

#[test]
fn secrets_are_sensitive_everywhere() {
    let mut seen = BTreeSet::new();
    for (of, schema) in every_schema() {
        for attribute in all(&schema.attributes).into_iter().filter(|attribute| SECRET.contains(&attribute.name) || attribute.name == "api_key") {
            // The keys of taints and of users' extras are not secrets.
            if of.contains("node_group") || (of.contains("identity_provider") && attribute.name == "key") {
                continue;
            }
            assert!(attribute.sensitive, "{of}: {}", attribute.name);
            seen.insert(attribute.name);
        }
    }
    assert_eq!(seen.len(), SECRET.len() + 1, "{seen:?}");
}

#[test]
fn names_and_descriptions_are_as_terraform_wants_them() {
    for (of, schema) in every_schema() {
        assert!(!schema.description.is_empty(), "{of}");
        let mut names = BTreeSet::new();
        for attribute in &schema.attributes {
            assert!(names.insert(attribute.name), "{of}: {} twice", attribute.name);
        }
        for attribute in all(&schema.attributes) {
            let plain = attribute.name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_');
            assert!(plain && !attribute.name.is_empty() && !attribute.description.is_empty(), "{of}: {}", attribute.name);
        }
    }
}

#[test]
fn what_nobody_can_set_is_neither_checked_nor_replaced_nor_defaulted() {
    for (of, schema) in every_schema() {
        for attribute in all(&schema.attributes).into_iter().filter(|attribute| attribute.presence == Presence::Computed) {
            assert!(attribute.default.is_none() && attribute.checks.is_empty(), "{of}: {}", attribute.name);
        }
    }
}

/// A value that fits an attribute, for the general rules.
fn sample(attribute: &Attribute) -> Value {
    match &attribute.kind {
        Kind::Text => "x".into(),
        Kind::Number => 3.into(),
        Kind::Bool => Value::Bool(true),
        Kind::Texts => Value::List(vec!["x".into()]),
        Kind::TextMap => Value::map([("x", "y".into())]),
        Kind::Object(inner) => object(inner),
        Kind::Objects(inner) => Value::List(vec![object(inner)]),
    }
}

fn object(attributes: &[Attribute]) -> Value {
    Value::Map(attributes.iter().map(|attribute| (attribute.name.to_owned(), sample(attribute))).collect())
}

#[test]
fn a_second_plan_of_the_same_changes_nothing() {
    for (name, entry) in &registry().resources {
        let existing = object(&entry.schema.attributes);
        let silent = Value::Map(
            entry
                .schema
                .attributes
                .iter()
                .map(|attribute| {
                    let configured = attribute.presence != Presence::Computed;
                    (attribute.name.to_owned(), if configured { existing.get(attribute.name).clone() } else { Value::Null })
                })
                .collect(),
        );
        let mut change = plan::change(&entry.schema, existing.clone(), existing.clone(), silent);
        entry.steps.plan(&mut change);
        assert_eq!(change.planned, existing, "{name}");
        assert_eq!(change.replace, [], "{name}");
    }
}

#[test]
fn the_provider_block_accepts_null_and_unknown_and_checks_other_values() {
    for attribute in settings::schema().attributes {
        let accepts = |value| validate::config(&settings::schema(), &Value::map([(attribute.name, value)])).is_empty();
        assert!(accepts(Value::Null) && accepts(Value::Unknown), "{}", attribute.name);
        for text in ["", "0", "0.5"] {
            assert_eq!(accepts(text.into()), ["ca", "profile"].contains(&attribute.name), "{} = {text:?}", attribute.name);
        }
    }
}

#[test]
fn everything_may_be_unknown_in_a_plan() {
    for (name, entry) in &registry().resources {
        let unknown = Value::Map(
            entry
                .schema
                .attributes
                .iter()
                .map(|a| (a.name.to_owned(), if a.presence == Presence::Computed { Value::Null } else { Value::Unknown }))
                .collect(),
        );
        assert_eq!(validate::config(&entry.schema, &unknown), [], "{name}");
        assert_eq!(entry.steps.validate(&unknown), [], "{name}");
        let mut change = plan::change(&entry.schema, Value::Null, unknown.clone(), unknown);
        entry.steps.plan(&mut change);
        let Value::Map(planned) = change.planned else { panic!("{name}: a creation plans an object") };
        assert!(planned.values().all(Value::is_unknown), "{name}: {planned:?}");
    }
}
