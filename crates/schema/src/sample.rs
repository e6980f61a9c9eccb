//! Seeded random values of a schema, for tests that compare two implementations.
//!
//! Scalars come from a few spellings each, so that list keys collide and zero values, empty collections and non-canonical texts are frequent.

use serde_json::{Map, Value, json};

use crate::types::{Scalar, Schema};

/// Collections below this depth are empty, which ends recursive types.
const MAX_DEPTH: usize = 9;

/// The same seed gives the same values.
pub struct Sampler {
    state: u64,
    defects: bool,
}

impl Sampler {
    pub fn new(seed: u64) -> Self {
        Self { state: seed, defects: false }
    }

    /// Now and then adds an unknown field or a value of the wrong type.
    #[must_use]
    pub fn with_defects(self) -> Self {
        Self { defects: true, ..self }
    }

    pub fn value(&mut self, schema: &Schema) -> Value {
        self.at_depth(schema, 0)
    }

    /// Replaces or removes one random part of `value`.
    pub fn mutate(&mut self, value: &mut Value, schema: &Schema) {
        let descends = self.below(6) > 0;
        match (&mut *value, schema) {
            (Value::Object(fields), Schema::Struct(_) | Schema::Map(_)) if descends && !fields.is_empty() => {
                let Some(key) = fields.keys().nth(self.below(fields.len())).cloned() else { return };
                match self.below(8) {
                    0 => drop(fields.remove(&key)),
                    _ => self.mutate(&mut fields[&key], schema.child(&key).unwrap_or(&Schema::Any)),
                }
            }
            (Value::Array(items), Schema::List(list)) if descends && !items.is_empty() => {
                let index = self.below(items.len());
                self.mutate(&mut items[index], &list.items);
            }
            _ => *value = self.at_depth(schema, MAX_DEPTH / 2),
        }
    }

    /// A number below `limit`, from the high bits of a linear congruential generator.
    pub fn below(&mut self, limit: usize) -> usize {
        self.state = self.state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.state >> 33) as usize % limit
    }

    fn at_depth(&mut self, schema: &Schema, depth: usize) -> Value {
        if self.defects && self.below(40) == 0 {
            return self.pick(json!([null, "x", 1.5, 4_294_967_296_u64, true, [null], {"unknown": null}]));
        }
        let length = if depth < MAX_DEPTH { self.below(3) } else { 0 };
        match schema {
            Schema::Struct(of) => {
                let mut fields = Map::new();
                for field in of.fields.iter().filter(|_| depth < MAX_DEPTH) {
                    if self.below(of.fields.len() + 2) < 4 {
                        let value = if self.below(12) == 0 { Value::Null } else { self.at_depth(&field.schema, depth + 1) };
                        fields.insert(field.name.to_string(), value);
                    }
                }
                Value::Object(fields)
            }
            Schema::List(list) => (0..length).map(|_| self.at_depth(&list.items, depth + 1)).collect(),
            Schema::Map(map) => (0..length).map(|_| (["a", "b", "."][self.below(3)], self.at_depth(&map.values, depth + 1))).collect(),
            Schema::Choice(_) => self.pick(json!([{}, {"type": "string", "description": ""}])),
            Schema::Any => self.pick(json!([{}, {"a": null, "b": {"c": 1}}, {"b": {}}, [1], "a"])),
            Schema::Scalar(scalar) => self.pick(spellings(*scalar)),
        }
    }

    fn pick(&mut self, mut choices: Value) -> Value {
        let index = self.below(choices.as_array().map_or(1, Vec::len));
        choices[index].take()
    }
}

fn spellings(scalar: Scalar) -> Value {
    match scalar {
        Scalar::String => json!(["", "a", "b", "c", "d", "e", "f", "g", "h", "<\"é\n"]),
        Scalar::Bool => json!([false, true]),
        Scalar::Int32 | Scalar::Int64 => json!([0, 1, 2, 80, 443, -1]),
        Scalar::Float => json!([0, 1.0, 2.5]),
        Scalar::Bytes => json!(["", "YQ==", "YWI=", "YR=="]),
        Scalar::Quantity => json!(["0", "100m", "128Mi", "1000m", "1.5Gi", "12e6", 2]),
        Scalar::IntOrString => json!([0, 80, "", "http"]),
        Scalar::Time => {
            json!(["2024-02-29T12:00:00Z", "2025-01-01T00:00:00Z", "1969-12-31T23:59:59Z", "2024-01-01T01:30:00.5+02:00", "0001-01-01T00:00:00Z"])
        }
        Scalar::MicroTime => json!(["2024-02-29T12:00:00.123456Z", "2024-01-01T01:30:00.000000+02:00", "0001-01-01T00:00:00.000000Z"]),
        Scalar::RawObject | Scalar::FieldsV1 => json!([{}, {"f:a": {}}]),
    }
}
