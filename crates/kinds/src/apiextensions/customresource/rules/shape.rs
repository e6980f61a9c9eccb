//! Converts JSON to the CEL values that its schema describes.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE};
use k8s_openapi::jiff::SignedDuration;
use serde_json::Value;
use wheelhouse_cel::{Key, Unordered, Value as Cel};
use wheelhouse_meta::strfmt;

/// The parts of a schema whose CEL values differ from their JSON. This is all that compiled rules keep of the schema.
#[derive(Debug)]
pub enum Shape {
    Double,
    Bytes,
    Duration,
    Date,
    DateTime,
    /// An atomic list or a map.
    Elements(Arc<Shape>),
    /// A list of type `set` or `map`.
    Unordered {
        items: Option<Arc<Shape>>,
        keys: Box<[String]>,
    },
    /// The fields that have a shape, sorted by name. A field that is null counts as absent.
    Object(Box<[(Box<str>, Arc<Shape>)]>),
}

pub fn value<'a>(json: &'a Value, shape: Option<&Shape>) -> Cel<'a> {
    shape.and_then(|shape| shape.convert(json)).unwrap_or_else(|| Cel::json(json))
}

impl Shape {
    /// `None` if the value does not have this shape.
    fn convert<'a>(&self, json: &'a Value) -> Option<Cel<'a>> {
        match (self, json) {
            (Shape::Double, _) => json.as_f64().map(Cel::Double),
            (Shape::Bytes, Value::String(text)) => {
                STANDARD.decode(text).or_else(|_| URL_SAFE.decode(text)).ok().map(|bytes| Cel::Bytes(bytes.into()))
            }
            (Shape::Duration, Value::String(text)) => strfmt::parse_duration(text).map(|nanos| Cel::Duration(SignedDuration::from_nanos(nanos.0))),
            (Shape::Date, Value::String(text)) => Cel::timestamp(&format!("{text}T00:00:00Z")),
            // Stored objects may hold other forms of ISO 8601.
            (Shape::DateTime, Value::String(text)) => Cel::timestamp(text).or_else(|| text.parse().ok().map(Cel::Timestamp)),
            (Shape::Elements(shape), Value::Array(list)) => Some(Cel::list(list.iter().map(|item| value(item, Some(shape))).collect())),
            (Shape::Elements(shape), Value::Object(entries)) => Some(map(entries.iter().map(|(key, entry)| (key, value(entry, Some(shape)))))),
            (Shape::Unordered { items, keys }, Value::Array(list)) => {
                let items = list.iter().map(|item| value(item, items.as_deref())).collect();
                Some(Cel::Unordered(Arc::new(Unordered::new(items, keys.iter().cloned()))))
            }
            (Shape::Object(shapes), Value::Object(fields)) => {
                let shape = |name: &str| shapes.binary_search_by(|(known, _)| (**known).cmp(name)).ok().map(|at| &*shapes[at].1);
                Some(map(fields.iter().filter(|(_, field)| !field.is_null()).map(|(name, field)| (name, value(field, shape(name))))))
            }
            _ => None,
        }
    }
}

fn map<'a>(entries: impl Iterator<Item = (&'a String, Cel<'a>)>) -> Cel<'a> {
    Cel::Map(Arc::new(entries.map(|(key, value)| (Key::String(key.as_str().into()), value)).collect()))
}
