//! Decodes a parsed value without building it again.
//!
//! The result of a patch is a stored object with a few changes, so decoding it nearly always only drops null fields. This module handles that
//! case, and leaves every conversion, problem and error to the visitor.

use serde_json::{Map, Value};

use super::go::fits_int32;
use super::visit::ZERO_TIME;
use super::{FieldValidation, MAX_DEPTH, MAX_VALUES, decode_value, is_run_time, rebuild};
use crate::scalar;
use crate::time::{ApiTime, Layout};
use crate::types::{Field, Presence, Scalar, Schema, Struct};
use crate::untrusted::RESERVED_KEY;

/// Returns false if the visitor must decode the value. Null fields may be gone by then, which the visitor drops too.
pub(super) fn decode(value: &mut Value, schema: &Schema) -> bool {
    Walk { values: 0 }.value(value, schema, is_run_time(schema), 0)
}

/// Panics if [`decode_value`] and the visitor alone give different results. Returns whether the value is decoded in place.
pub fn compare(value: &Value, schema: &Schema) -> bool {
    assert_eq!(decode_value(value.clone(), schema, FieldValidation::Warn), rebuild(value.clone(), schema, FieldValidation::Warn), "{value}");
    decode(&mut value.clone(), schema)
}

struct Walk {
    values: usize,
}

impl Walk {
    /// A `verbatim` value keeps its nulls, and numbers of any size.
    fn value(&mut self, value: &mut Value, schema: &Schema, verbatim: bool, depth: usize) -> bool {
        self.values += 1;
        if self.values > MAX_VALUES || depth >= MAX_DEPTH {
            return false;
        }
        match (value, schema) {
            (Value::Object(fields), Schema::Struct(of)) => self.structure(fields, of, depth),
            (Value::Object(entries), Schema::Map(map)) => entries.values_mut().all(|entry| self.value(entry, &map.values, verbatim, depth + 1)),
            (Value::Array(items), Schema::List(list)) => items.iter_mut().all(|item| self.value(item, &list.items, verbatim, depth + 1)),
            (Value::Null, _) => verbatim,
            (value, raw) if raw.is_raw() => !has_reserved_key(value),
            (Value::Number(_), _) if verbatim => true,
            (value, Schema::Scalar(of)) => is_canonical(value, *of),
            _ => false,
        }
    }

    fn structure(&mut self, fields: &mut Map<String, Value>, of: &Struct, depth: usize) -> bool {
        let is_verbatim = |field: &Field| field.presence == Presence::Verbatim && (depth > 0 || field.name != "metadata");
        let mut nulls = 0;
        for (name, value) in fields.iter_mut() {
            let is_decoded = match of.field(name) {
                Some(field) if value.is_null() && !is_verbatim(field) => {
                    nulls += 1;
                    true
                }
                Some(field) => self.value(value, &field.schema, is_verbatim(field), depth + 1),
                None => of.preserve_unknown && !of.embedded_resource && !has_reserved_key(value),
            };
            if !is_decoded {
                return false;
            }
        }
        if nulls > 0 {
            fields.retain(|name, value| !value.is_null() || of.field(name).is_none_or(is_verbatim));
        }
        self.values += nulls;
        self.values <= MAX_VALUES
    }
}

fn is_canonical(value: &Value, of: Scalar) -> bool {
    let is_time = |text: &str, layout| scalar::keeps_its_text(text, of) && !text.starts_with(ZERO_TIME) && ApiTime::parse(text, layout).is_ok();
    match (value, of) {
        (Value::String(_), Scalar::String | Scalar::IntOrString) | (Value::Bool(_), Scalar::Bool) | (Value::Number(_), Scalar::Float) => true,
        (Value::Number(number), Scalar::Int32 | Scalar::IntOrString) => fits_int32(number),
        (Value::Number(number), Scalar::Int64) => number.is_i64(),
        (Value::String(text), Scalar::Time) => is_time(text, Layout::Seconds),
        (Value::String(text), Scalar::MicroTime) => is_time(text, Layout::Micros),
        (Value::String(text), Scalar::Quantity) => scalar::keeps_its_text(text, of) || scalar::quantity(text).as_ref() == Ok(text),
        (Value::String(text), Scalar::Bytes) => scalar::bytes(text).is_ok_and(|bytes| scalar::write_bytes(&bytes) == *text),
        _ => false,
    }
}

fn has_reserved_key(value: &Value) -> bool {
    match value {
        Value::Object(entries) => entries.iter().any(|(key, entry)| key == RESERVED_KEY || has_reserved_key(entry)),
        Value::Array(items) => items.iter().any(has_reserved_key),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use crate::sample::Sampler;
    use crate::{Field, ListKind, Scalar, Schema, Struct, normalise, struct_catalog};

    fn draw_struct(random: &mut Sampler, depth: usize) -> Schema {
        let fields = ["a", "metadata", "z"].map(|name| Field::verbatim(name, draw_schema(random, depth)));
        Struct { preserve_unknown: random.below(2) == 0, embedded_resource: random.below(4) == 0, ..Struct::new(fields.into()) }.into()
    }

    fn draw_schema(random: &mut Sampler, depth: usize) -> Schema {
        match random.below(if depth == 0 { 4 } else { 7 }) {
            0 => Schema::Any,
            1 => struct_catalog().object_meta(),
            2 | 3 => Schema::Scalar([Scalar::String, Scalar::Int64, Scalar::IntOrString, Scalar::Time, Scalar::Quantity][random.below(5)]),
            4 => Schema::list(draw_schema(random, depth - 1), ListKind::Atomic, Vec::new()),
            5 => Schema::map(draw_schema(random, depth - 1), false),
            _ => draw_struct(random, depth - 1),
        }
    }

    #[test]
    fn decoding_a_custom_object_in_place_equals_the_visitor() {
        let mut in_place = 0;
        for seed in 0..4000 {
            let mut random = Sampler::new(seed).with_defects();
            let schema = draw_struct(&mut random, 2);
            in_place += usize::from(super::compare(&random.value(&schema), &schema));
        }
        assert!(in_place > 1000, "only {in_place} samples were decoded in place");
    }

    #[test]
    fn decoding_in_place_equals_the_visitor() {
        let mut in_place = 0;
        for (seed, kind) in (0..1500).zip(struct_catalog().kinds().iter().cycle()) {
            let mut sampler = if seed % 2 == 0 { Sampler::new(seed) } else { Sampler::new(seed).with_defects() };
            let sent = sampler.value(&kind.schema);
            let mut stored = sent.clone();
            normalise(&mut stored, &kind.schema);
            in_place += [sent, stored].iter().filter(|value| super::compare(value, &kind.schema)).count();
        }
        assert!(in_place > 500, "only {in_place} samples were decoded in place");
    }
}
