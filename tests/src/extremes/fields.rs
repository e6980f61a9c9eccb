//! Finds the fields of a schema, and builds extreme values for them. Pure.

use std::net::Ipv4Addr;

use serde_json::{Value, json};
use wheelhouse_schema::{Field, List, Name, Scalar, Schema, Struct};

/// Enough for a container's probes in a CronJob.
const MAX_DEPTH: usize = 9;

/// Ten times as many would only take longer.
const MAX_ITEMS: usize = 3000;

/// The fields of an object's own metadata that hold more than its identity.
const METADATA: [&str; 4] = ["labels", "annotations", "finalizers", "ownerReferences"];

/// A field, with the fields that lead to it. The way leads through the first item of each list.
pub struct Place {
    way: Vec<Field>,
    /// The JSON pointer.
    pub pointer: String,
}

/// Every field of a kind, in the schema's order.
pub fn places(kind: &Struct) -> Vec<Place> {
    let mut found = Vec::new();
    collect(kind, &[], "", &mut found);
    found
}

fn collect(of: &Struct, way: &[Field], parent: &str, found: &mut Vec<Place>) {
    let is_identity = |name: &str| match parent {
        "" => name == "apiVersion" || name == "kind",
        "/metadata" => !METADATA.contains(&name),
        _ => name == "managedFields",
    };
    for field in of.fields.iter().filter(|field| !is_identity(&field.name)) {
        let place = Place { way: [way, std::slice::from_ref(field)].concat(), pointer: format!("{parent}/{}", field.name) };
        let (inner, index) = field.schema.items().map_or((&field.schema, ""), |items| (items, "/0"));
        let is_recursive = |inner: &Struct| inner.definition == of.definition;
        if let Some(inner) = inner.as_struct().filter(|inner| place.way.len() < MAX_DEPTH && !is_recursive(inner)) {
            collect(inner, &place.way, &format!("{}{index}", place.pointer), found);
        }
        found.push(place);
    }
}

impl Place {
    pub fn field(&self) -> &Field {
        self.way.last().expect("a way ends at its field")
    }

    /// Whether a controller copies it into each pod.
    pub fn is_in_template(&self) -> bool {
        self.pointer.contains("/template/")
    }

    /// How far it is from what a controller reads first: 1 for a field of the spec.
    pub fn distance(&self) -> usize {
        let below_spec = self.way.iter().rev().take_while(|field| field.name != "spec").count();
        below_spec + if self.pointer.contains("/template/spec/") { 2 } else { 0 }
    }

    /// A copy of `object` with `value` here. Missing parents get their required fields.
    pub fn set(&self, object: &Value, value: Value) -> Value {
        let mut changed = object.clone();
        let mut at = &mut changed;
        for field in &self.way[..self.way.len() - 1] {
            at = &mut at[&*field.name];
            if let Some(list) = field.schema.as_list() {
                if at.get(0).is_none() {
                    *at = json!([least(&list.items, &[], 0)]);
                }
                at = &mut at[0];
            } else if at.is_null() {
                *at = least(&field.schema, &[], 0);
            }
        }
        at[&*self.field().name] = value;
        changed
    }

    /// The extremes of a number, the largest first. Empty for other fields.
    pub fn numbers(&self) -> Vec<Value> {
        let small = [json!(i32::MAX), json!(1_000_000), json!(65_535), json!(500), json!(100)];
        match self.field().schema {
            Schema::Scalar(Scalar::Int32) => small.into(),
            Schema::Scalar(Scalar::Int64) => [json!(i64::MAX)].into_iter().chain(small).collect(),
            Schema::Scalar(Scalar::IntOrString) => vec![json!("2147483647%"), json!(i32::MAX), json!(65_535), json!("100%")],
            Schema::Scalar(Scalar::Quantity) => vec![json!("1e100"), json!("8Ei"), json!("1M"), json!("1n")],
            _ => Vec::new(),
        }
    }

    /// The values of an enumeration, or `true`. They select the code that meets the extremes.
    pub fn modes(&self) -> Vec<Value> {
        match self.field().schema {
            Schema::Scalar(Scalar::Bool) => vec![json!(true)],
            Schema::Scalar(Scalar::String) => self.field().values.iter().map(|value| json!(value)).collect(),
            _ => Vec::new(),
        }
    }

    pub fn can_grow(&self) -> bool {
        match self.field().schema {
            Schema::Scalar(Scalar::String) => self.field().values.is_empty(),
            Schema::Scalar(Scalar::Bytes) | Schema::List(_) | Schema::Map(_) => true,
            _ => false,
        }
    }

    /// This field's value in `object`, with about `bytes` more. Validation is not in the schema, so there are two spellings to try.
    pub fn grown(&self, object: &Value, bytes: usize, spelling: Spelling) -> Value {
        let (field, present) = (self.field(), object.pointer(&self.pointer));
        let count = |item: &Value| (bytes / (item.to_string().len() + 8)).clamp(2, MAX_ITEMS);
        match &field.schema {
            Schema::List(list) => {
                let mut items = present.and_then(Value::as_array).cloned().unwrap_or_default();
                let model = items.first().cloned().unwrap_or_else(|| least(&list.items, &field.values, 0));
                items.extend((1..=count(&model)).map(|number| spelling.item(&model, list, field, number)));
                Value::Array(items)
            }
            Schema::Map(map) => {
                let mut entries = present.and_then(Value::as_object).cloned().unwrap_or_default();
                let model = entries.values().next().cloned().unwrap_or_else(|| least(&map.values, &field.values, 0));
                entries.extend((1..=count(&model)).map(|number| (spelling.name(number), model.clone())));
                Value::Object(entries)
            }
            // It is base64 too.
            _ => json!("aaaa".repeat(bytes.div_ceil(4))),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Spelling {
    /// Names are DNS labels, and the items of a list differ in their keys.
    Plain,
    /// Names have a domain, as those of resources and finalizers do, and a list repeats a struct.
    Other,
}

impl Spelling {
    fn name(self, number: usize) -> String {
        if self == Self::Plain { format!("a{number}") } else { format!("example.test/a{number}") }
    }

    fn item(self, model: &Value, list: &List, field: &Field, number: usize) -> Value {
        let Some(of) = list.items.as_struct() else { return self.vary(model, field, number) };
        let mut item = model.clone();
        let is_key = |field: &&Field| field.required || field.name == "name" || list.keys.contains(&field.name);
        for key in of.fields.iter().filter(is_key).filter(|_| self == Self::Plain) {
            if let Some(value) = item.get_mut(&*key.name) {
                *value = self.vary(value, key, number);
            }
        }
        // A claim template has its name further down.
        if let Some(name) = item.pointer_mut("/metadata/name") {
            *name = json!(self.name(number));
        }
        item
    }

    fn vary(self, model: &Value, field: &Field, number: usize) -> Value {
        match model {
            Value::String(text) if text.parse::<Ipv4Addr>().is_ok() => json!(address(number)),
            Value::String(_) if field.values.is_empty() => json!(self.name(number)),
            Value::Number(_) => json!(1000 + number),
            other => other.clone(),
        }
    }
}

/// An address of the range that RFC 2544 reserves for benchmarks. It is only stored.
pub fn address(number: usize) -> String {
    format!("198.18.{}.{}", number / 250, number % 250 + 1)
}

/// A small value: a struct has its required fields and its name. `values` are those of an enumeration.
fn least(schema: &Schema, values: &[Name], depth: usize) -> Value {
    match schema {
        Schema::Struct(of) => {
            let needed = of.fields.iter().filter(|field| depth < MAX_DEPTH && (field.required || field.name == "name"));
            needed.map(|field| (field.name.to_string(), least(&field.schema, &field.values, depth + 1))).collect()
        }
        Schema::List(list) => json!([least(&list.items, values, depth + 1)]),
        Schema::Scalar(Scalar::String) => json!(values.first().map_or("a", |value| value)),
        Schema::Scalar(Scalar::Bytes) => json!("aaaa"),
        Schema::Scalar(Scalar::Bool) => json!(false),
        Schema::Scalar(Scalar::Quantity) => json!("1"),
        Schema::Scalar(Scalar::Int32 | Scalar::Int64 | Scalar::Float | Scalar::IntOrString) => json!(1),
        Schema::Scalar(Scalar::Time) => json!("2026-01-01T00:00:00Z"),
        Schema::Scalar(Scalar::MicroTime) => json!("2026-01-01T00:00:00.000000Z"),
        _ => json!({}),
    }
}
