//! Checks that JSON fits a schema without building a value.

use std::fmt;

use serde::Deserializer;
use serde::de::{DeserializeSeed, Error, MapAccess, SeqAccess, Visitor};
use wheelhouse_schema::{ApiTime, Layout, Scalar, Schema, canonical_quantity};

/// Accepts the values that a typed client decodes under this schema. Unknown fields may hold anything.
#[derive(Clone, Copy)]
pub struct Check<'a>(pub &'a Schema);

impl Check<'_> {
    fn require<E: Error>(self, fits: bool) -> Result<(), E> {
        if fits || self.0.is_raw() || matches!(self.0, Schema::Choice(_)) { Ok(()) } else { Err(E::custom("a value does not fit its field")) }
    }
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
        self.require(matches!(self.0, Schema::Scalar(Scalar::Bool)))
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<(), E> {
        match self.0 {
            Schema::Scalar(Scalar::Int32 | Scalar::IntOrString) => self.require(i32::try_from(number).is_ok()),
            schema => self.require(matches!(schema, Schema::Scalar(Scalar::Int64 | Scalar::Float | Scalar::Quantity))),
        }
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<(), E> {
        i64::try_from(number).map_or_else(|_| self.visit_f64(number as f64), |number| self.visit_i64(number))
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<(), E> {
        self.require(matches!(self.0, Schema::Scalar(Scalar::Float | Scalar::Quantity)))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<(), E> {
        self.require(match self.0 {
            // The typed structs have always written base64 themselves.
            Schema::Scalar(Scalar::String | Scalar::IntOrString | Scalar::Bytes) => true,
            Schema::Scalar(Scalar::Quantity) => canonical_quantity(text.trim()).is_ok(),
            Schema::Scalar(Scalar::Time) => ApiTime::parse(text, Layout::Seconds).is_ok(),
            Schema::Scalar(Scalar::MicroTime) => ApiTime::parse(text, Layout::Micros).is_ok(),
            _ => false,
        })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        let item = Check(self.0.items().unwrap_or(&Schema::Any));
        while items.next_element_seed(item)?.is_some() {}
        self.require(matches!(self.0, Schema::List(_)))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        while let Some(child) = entries.next_key_seed(Key(self.0))? {
            entries.next_value_seed(child)?;
        }
        self.require(matches!(self.0, Schema::Struct(_) | Schema::Map(_)))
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
        Ok(Check(self.0.child(key).unwrap_or(&Schema::Any)))
    }
}
