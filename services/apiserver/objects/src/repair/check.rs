//! Decides whether clients can decode an object.
//!
//! [`Literal::fits`] has the rules for scalars, and two walks apply them. [`Check`] reads JSON without building a value. [`is_intact`] reads a value,
//! which a write has anyway, and so spares it two parses; whatever it does not recognise is checked as text.
//!
//! The transcoder accepts only what [`Check`] accepts, which a fuzz target tests. It does not call the rules, because it needs each parsed time and
//! quantity and would parse them twice.

use std::fmt;

use serde::Deserializer;
use serde::de::{DeserializeSeed, Error, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use wheelhouse_schema::{ApiTime, Layout, Minor, Scalar, Schema, canonical_quantity, catalog_of};

use crate::resource::Resource;
use crate::stored;

/// Well below the nesting that serde_json parses.
const MAX_DEPTH: usize = 100;

/// A scalar of JSON other than null, which fits every field.
#[derive(Clone, Copy)]
enum Literal<'a> {
    Bool,
    Integer(i64),
    Float,
    String(&'a str),
}

impl Literal<'_> {
    /// Whether a typed client decodes this literal in a field of that schema. Inlined, so that each caller keeps only the rules of its literal.
    #[inline(always)]
    fn fits(self, schema: &Schema) -> bool {
        let Schema::Scalar(of) = schema else { return is_untyped(schema) };
        match (self, of) {
            (Self::Bool, Scalar::Bool) => true,
            (Self::Integer(number), Scalar::Int32 | Scalar::IntOrString) => i32::try_from(number).is_ok(),
            (Self::Integer(_), Scalar::Int64) => true,
            (Self::Integer(_) | Self::Float, Scalar::Float | Scalar::Quantity) => true,
            // The typed structs have always written base64 themselves.
            (Self::String(_), Scalar::String | Scalar::IntOrString | Scalar::Bytes) => true,
            (Self::String(text), Scalar::Quantity) => canonical_quantity(text.trim()).is_ok(),
            (Self::String(text), Scalar::Time) => ApiTime::parse(text, Layout::Seconds).is_ok(),
            (Self::String(text), Scalar::MicroTime) => ApiTime::parse(text, Layout::Micros).is_ok(),
            _ => is_untyped(schema),
        }
    }
}

#[inline]
fn is_untyped(schema: &Schema) -> bool {
    matches!(schema, Schema::Any | Schema::Choice(_) | Schema::Scalar(Scalar::RawObject | Scalar::FieldsV1))
}

/// Whether clients decode all of an object into Go types.
pub fn is_typed(resource: &Resource) -> bool {
    resource.protobuf && !resource.is_custom()
}

/// Whether a field that a built-in struct lacks belongs to the same struct in another minor.
#[inline(never)]
pub fn is_of_another_minor(schema: &Schema, field: &str) -> bool {
    // That is the schema of every custom resource, whose own fields would each cost three lookups.
    let Some(owner) = schema.as_struct().filter(|owner| !owner.definition.ends_with("PartialObjectMetadata")) else { return false };
    Minor::all().any(|minor| catalog_of(minor).definition(&owner.definition).is_some_and(|same| same.field(field).is_some()))
}

/// True only if the stored form of `object` passes [`check`](super::check()).
pub fn is_intact(resource: &Resource, object: &Value) -> bool {
    is_stored_directly(resource) && fits(object, super::typed_part(resource), 0)
}

/// Whether the object that the registry works on shows all that `Check` looks at in the store.
pub fn is_stored_directly(resource: &Resource) -> bool {
    is_typed(resource) || (resource.is_custom() && !resource.has_conversion_webhook())
}

fn fits(value: &Value, schema: &Schema, depth: usize) -> bool {
    let below = |value: &Value, schema: Option<&Schema>| depth < MAX_DEPTH && fits(value, schema.unwrap_or(&Schema::Any), depth + 1);
    match (value, schema) {
        (Value::Null, _) => true,
        (Value::Bool(_), _) => Literal::Bool.fits(schema),
        (Value::String(text), _) => Literal::String(text).fits(schema),
        (Value::Object(fields), Schema::Struct(_) | Schema::Map(_)) => fields.iter().all(|(name, field)| match schema.child(name) {
            None if is_of_another_minor(schema, name) => false,
            child => below(field, child),
        }),
        (Value::Array(items), Schema::List(list)) => items.iter().all(|item| below(item, Some(&list.items))),
        _ if is_untyped(schema) => parses(value, depth),
        _ => value.as_i64().is_some_and(|number| Literal::Integer(number).fits(schema)),
    }
}

/// Whether an untyped value certainly parses again. The text of a huge float may be out of range.
fn parses(value: &Value, depth: usize) -> bool {
    match value {
        Value::Object(fields) => fields.is_empty() || (depth < MAX_DEPTH && fields.values().all(|field| parses(field, depth + 1))),
        Value::Array(items) => depth < MAX_DEPTH && items.iter().all(|item| parses(item, depth + 1)),
        Value::Number(number) => number.as_f64().is_some_and(|number| number.abs() < 1e300),
        _ => true,
    }
}

/// Panics if an intact object fails the check of its text. Returns whether it is intact.
pub fn compare(resource: &Resource, object: &Value) -> bool {
    let is_intact = is_intact(resource, object);
    assert!(!is_intact || super::check(resource, &stored::encode(object)).is_ok(), "{object}");
    is_intact
}

/// Accepts the values that a typed client decodes under this schema. Another minor's fields are refused, and other unknown fields may hold anything.
#[derive(Clone, Copy)]
pub struct Check<'a>(pub &'a Schema);

fn require<E: Error>(fits: bool) -> Result<(), E> {
    if fits { Ok(()) } else { Err(E::custom("a value does not fit its field")) }
}

impl<'de> DeserializeSeed<'de> for Check<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Check<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_bool<E: Error>(self, _: bool) -> Result<(), E> {
        require(Literal::Bool.fits(self.0))
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<(), E> {
        require(Literal::Integer(number).fits(self.0))
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<(), E> {
        require(i64::try_from(number).map_or(Literal::Float, Literal::Integer).fits(self.0))
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<(), E> {
        require(Literal::Float.fits(self.0))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<(), E> {
        require(Literal::String(text).fits(self.0))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        let item = Check(self.0.items().unwrap_or(&Schema::Any));
        while items.next_element_seed(item)?.is_some() {}
        require(matches!(self.0, Schema::List(_)) || is_untyped(self.0))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        while let Some(child) = entries.next_key_seed(Key(self.0))? {
            entries.next_value_seed(child)?;
        }
        require(matches!(self.0, Schema::Struct(_) | Schema::Map(_)) || is_untyped(self.0))
    }
}

/// Reads a key and returns the check for its value.
struct Key<'a>(&'a Schema);

impl<'de, 'a> DeserializeSeed<'de> for Key<'a> {
    type Value = Check<'a>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Check<'a>, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl<'a> Visitor<'_> for Key<'a> {
    type Value = Check<'a>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a key")
    }

    fn visit_str<E: Error>(self, key: &str) -> Result<Check<'a>, E> {
        match self.0.child(key) {
            Some(child) => Ok(Check(child)),
            None => require(!is_of_another_minor(self.0, key)).map(|()| Check(&Schema::Any)),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_kinds::registry::{Profile, Registry};
    use wheelhouse_schema::sample::Sampler;

    use super::*;
    use crate::resource::Catalogue;

    #[test]
    fn intact_objects_pass_the_check_of_their_text() {
        let catalogue = Catalogue::new(Registry::of(Profile::Tenant, Minor::UNRECORDED));
        let mut intact = 0;
        for (seed, resource) in (0..1500).zip(catalogue.resources().iter().cycle()) {
            intact += usize::from(compare(resource, &Sampler::new(seed).with_defects().value(&resource.stored_schema)));
        }
        assert!((300..1450).contains(&intact), "{intact} samples are intact");
    }

    #[test]
    fn intact_custom_objects_pass_the_check_of_their_text() {
        let catalog = wheelhouse_schema::struct_catalog();
        let mut intact = 0;
        for (seed, kind) in (0..1500).zip(catalog.kinds().iter().cycle()) {
            let object = Sampler::new(seed).with_defects().value(&kind.schema);
            if fits(&object, catalog.partial_object(), 0) {
                assert!(crate::repair::check_as(catalog.partial_object(), &stored::encode_versioned(&object)).is_ok(), "{object}");
                intact += 1;
            }
        }
        assert!((300..1500).contains(&intact), "{intact} samples are intact");
    }

    #[test]
    fn a_deeply_nested_object_is_not_intact() {
        let nested = (0..130).fold(json!(1), |inner, _| json!([inner]));
        assert!(!fits(&nested, &Schema::Any, 0));
    }
}
