//! The CEL types of a schema, with the sizes that Kubernetes derives for cost estimates.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;
use wheelhouse_cel::check::{ObjectType, Size, Type};
use wheelhouse_cel::names;
use wheelhouse_schema::{Gate, Minor};

use super::shape::Shape;

/// The largest request, in bytes: no value can be longer.
const MAX_REQUEST: u64 = 3 * 1024 * 1024;

/// The largest request without a pair of quotes or brackets.
const MAX_CONTENT: u64 = MAX_REQUEST - 2;

/// Bytes that one character may take.
const MAX_CHARACTER: u64 = 4;

/// Characters of an object's name.
const MAX_NAME: u64 = 253;

/// A part of a schema as rules see it. It is built for the outermost part that has rules, and shared with the rules below.
pub struct Declaration<'s> {
    pub of: Type,
    /// `None` if rules can read the JSON as it is.
    pub shape: Option<Arc<Shape>>,
    pub properties: BTreeMap<&'s str, Declaration<'s>>,
    /// The items of a list or the values of a map.
    pub elements: Option<Box<Declaration<'s>>>,
    /// The fewest bytes that a value takes in a request.
    min_bytes: u64,
}

impl<'s> Declaration<'s> {
    /// `None` for a schema without a type, which rules cannot see.
    pub fn new(minor: Minor, props: &'s Value, is_root: bool) -> Option<Self> {
        if props["x-kubernetes-int-or-string"] == true {
            return Some(Self::leaf(Type::Bounded(Arc::new(Type::Dyn), Size(max_length(props).unwrap_or(MAX_CONTENT))), 1, None));
        }
        match props["type"].as_str()? {
            "array" => Self::list(minor, props),
            "object" if props["additionalProperties"].is_object() => Self::map(minor, props),
            "object" => Some(Self::object(minor, props, is_root || props["x-kubernetes-embedded-resource"] == true)),
            "string" => Some(Self::string(props)),
            "boolean" => Some(Self::leaf(Type::Bool, 4, None)),
            "number" => Some(Self::leaf(Type::Double, 1, Some(Shape::Double))),
            "integer" => Some(Self::leaf(Type::Int, 1, None)),
            _ => None,
        }
    }

    /// How often a value can occur in a request.
    pub fn occurrences(&self) -> u64 {
        MAX_REQUEST / (self.min_bytes + 1)
    }

    fn leaf(of: Type, min_bytes: u64, shape: Option<Shape>) -> Self {
        Self { of, shape: shape.map(Arc::new), properties: BTreeMap::new(), elements: None, min_bytes }
    }

    fn string(props: &Value) -> Self {
        let bounded = |of: Type, size: u64| Type::Bounded(Arc::new(of), Size(size));
        let longest_allowed = || props["enum"].as_array()?.iter().map(|allowed| allowed.as_str().map_or(0, str::len) as u64).max();
        match props["format"].as_str() {
            Some("byte") => Self::leaf(Type::Bytes(Size(limit(props, "maxLength").unwrap_or(MAX_CONTENT))), 2, Some(Shape::Bytes)),
            Some("duration") => Self::leaf(bounded(Type::Duration, 32), 3, Some(Shape::Duration)),
            Some("date") => Self::leaf(bounded(Type::Timestamp, 12), 12, Some(Shape::Date)),
            Some("date-time") => Self::leaf(bounded(Type::Timestamp, 32), 21, Some(Shape::DateTime)),
            _ => Self::leaf(Type::String(Size(max_length(props).or_else(longest_allowed).unwrap_or(MAX_CONTENT))), 2, None),
        }
    }

    fn list(minor: Minor, props: &'s Value) -> Option<Self> {
        let items = Self::new(minor, &props["items"], false)?;
        let size = limit(props, "maxItems").unwrap_or(MAX_CONTENT / (items.min_bytes + 1));
        let shape = match props["x-kubernetes-list-type"].as_str() {
            Some("set" | "map") => {
                let keys = strings(&props["x-kubernetes-list-map-keys"]).map(str::to_owned).collect();
                Some(Shape::Unordered { items: items.shape.clone(), keys })
            }
            _ => items.shape.clone().map(Shape::Elements),
        };
        let list = Self::leaf(Type::List(Arc::new(items.of.clone()), Size(size)), 2, shape);
        Some(Self { elements: Some(Box::new(items)), ..list })
    }

    fn map(minor: Minor, props: &'s Value) -> Option<Self> {
        let values = Self::new(minor, &props["additionalProperties"], false)?;
        // A key with its quotes, the colon and the comma.
        let size = limit(props, "maxProperties").unwrap_or(MAX_CONTENT / (values.min_bytes + 6));
        // A schema cannot limit the length of keys, and Kubernetes counts them as empty.
        let of = Type::Map(Arc::new(Type::String(Size(0))), Arc::new(values.of.clone()), Size(size));
        let map = Self::leaf(of, 2, values.shape.clone().map(Shape::Elements));
        Some(Self { elements: Some(Box::new(values)), ..map })
    }

    fn object(minor: Minor, props: &'s Value, is_resource: bool) -> Self {
        let declared = || props["properties"].as_object().into_iter().flatten();
        let properties: BTreeMap<_, _> = declared().filter_map(|(name, field)| Some((name.as_str(), Self::new(minor, field, false)?))).collect();
        let mut fields: BTreeMap<_, _> = properties.iter().filter_map(|(name, field)| Some((names::escape(name)?, field.of.clone()))).collect();
        if is_resource && !declares_resource_fields(&props["properties"]) {
            let text = || Type::String(Size(MAX_CONTENT));
            let name = |field: &'static str, most: u64| {
                let own = limit(&props["properties"]["metadata"]["properties"][field], "maxLength");
                let bounded = Type::String(Size(own.unwrap_or(most).min(most) * MAX_CHARACTER));
                (field, if minor.has(Gate::CRDMetadataNameCost) { bounded } else { text() })
            };
            let metadata = Type::object("object", [name("name", MAX_NAME), name("generateName", MAX_NAME - 1)]);
            fields.extend([("apiVersion".to_owned(), text()), ("kind".to_owned(), text()), ("metadata".to_owned(), metadata)]);
        }
        let required = strings(&props["required"]).filter(|name| props["properties"][*name]["default"].is_null());
        let required: BTreeMap<_, _> = required.filter_map(|name| properties.get_key_value(name)).collect();
        let min_bytes = 2 + required.iter().map(|(name, field)| name.len() as u64 + 4 + field.min_bytes).sum::<u64>();
        let shapes: Box<[_]> = properties.iter().filter_map(|(name, field)| Some((Box::from(*name), field.shape.clone()?))).collect();
        let shape = (!shapes.is_empty() || declared().any(|(_, field)| field["nullable"] == true)).then_some(Shape::Object(shapes));
        let of = Type::Object(Arc::new(ObjectType { name: "object".to_owned(), fields, open: false }));
        Self { properties, ..Self::leaf(of, min_bytes, shape) }
    }
}

/// Kubernetes uses a schema's own declarations of these fields only if it has all of them.
fn declares_resource_fields(properties: &Value) -> bool {
    let metadata = &properties["metadata"]["properties"];
    [&properties["apiVersion"], &properties["kind"], &metadata["name"], &metadata["generateName"]].iter().all(|field| field["type"] == "string")
}

fn strings(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// `maxItems`, `maxProperties` or `maxLength`. A negative limit counts as 0.
pub fn limit(props: &Value, key: &str) -> Option<u64> {
    props[key].as_i64().map(|limit| u64::try_from(limit).unwrap_or(0))
}

fn max_length(props: &Value) -> Option<u64> {
    limit(props, "maxLength").map(|length| length.saturating_mul(MAX_CHARACTER))
}
