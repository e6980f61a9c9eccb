//! Recognises objects that need no [`repair`](crate::repair), from the parsed value.
//!
//! A write has the stored object and the new one as values anyway, so this spares it two more parses. Whatever it does not recognise is
//! checked as text.

use serde_json::Value;
use wheelhouse_schema::{ApiTime, Layout, Scalar, Schema, canonical_quantity};

use crate::resource::Resource;

/// Well below the nesting that serde_json parses.
const MAX_DEPTH: usize = 100;

/// Only a built-in kind is stored in the form that the registry works on.
pub fn applies_to(resource: &Resource) -> bool {
    resource.protobuf && !resource.is_custom()
}

/// True only if the stored form of `object` passes [`crate::repair::check`].
pub fn is_intact(resource: &Resource, object: &Value) -> bool {
    applies_to(resource) && fits(object, &resource.stored_schema, 0)
}

fn fits(value: &Value, schema: &Schema, depth: usize) -> bool {
    let below = |value: &Value, schema: Option<&Schema>| depth < MAX_DEPTH && fits(value, schema.unwrap_or(&Schema::Any), depth + 1);
    match (value, schema) {
        (Value::Null, _) => true,
        (_, Schema::Any | Schema::Choice(_) | Schema::Scalar(Scalar::RawObject | Scalar::FieldsV1)) => parses(value, depth),
        (Value::Object(fields), Schema::Struct(_) | Schema::Map(_)) => fields.iter().all(|(name, field)| below(field, schema.child(name))),
        (Value::Array(items), Schema::List(list)) => items.iter().all(|item| below(item, Some(&list.items))),
        (Value::Number(number), Schema::Scalar(Scalar::Int32 | Scalar::IntOrString)) => number.as_i64().is_some_and(|n| i32::try_from(n).is_ok()),
        (Value::Number(number), Schema::Scalar(Scalar::Int64)) => number.is_i64(),
        (Value::String(text), Schema::Scalar(Scalar::Quantity)) => canonical_quantity(text.trim()).is_ok(),
        (Value::String(text), Schema::Scalar(Scalar::Time)) => ApiTime::parse(text, Layout::Seconds).is_ok(),
        (Value::String(text), Schema::Scalar(Scalar::MicroTime)) => ApiTime::parse(text, Layout::Micros).is_ok(),
        (Value::String(_), Schema::Scalar(of)) => matches!(of, Scalar::String | Scalar::IntOrString | Scalar::Bytes),
        (Value::Bool(_), Schema::Scalar(Scalar::Bool)) => true,
        _ => false,
    }
}

/// Whether an untyped value certainly parses again. The text of a float may be out of range.
fn parses(value: &Value, depth: usize) -> bool {
    match value {
        Value::Object(fields) => fields.is_empty() || (depth < MAX_DEPTH && fields.values().all(|field| parses(field, depth + 1))),
        Value::Array(items) => depth < MAX_DEPTH && items.iter().all(|item| parses(item, depth + 1)),
        Value::Number(number) => !number.is_f64(),
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_kinds::registry::{Profile, Registry};
    use wheelhouse_schema::sample::Sampler;

    use super::*;
    use crate::resource::Catalogue;
    use crate::{repair, stored};

    #[test]
    fn intact_objects_pass_the_check_of_their_text() {
        let catalogue = Catalogue::new(Registry::new(Profile::Tenant));
        let mut intact = 0;
        for (seed, resource) in (0..1500).zip(catalogue.resources().iter().cycle()) {
            let object = Sampler::new(seed).with_defects().value(&resource.stored_schema);
            if is_intact(resource, &object) {
                intact += 1;
                assert!(repair::check(resource, &stored::encode(&object)).is_ok(), "{object}");
            }
        }
        assert!((300..1400).contains(&intact), "{intact} samples are intact");
    }

    #[test]
    fn a_deeply_nested_object_is_not_intact() {
        let nested = (0..130).fold(json!(1), |inner, _| json!([inner]));
        assert!(!fits(&nested, &Schema::Any, 0));
    }
}
