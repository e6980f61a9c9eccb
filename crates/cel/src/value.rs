//! Values. What comes from an object is read where it is; what an expression makes is shared.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use base64::Engine as _;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Map, Number, Value as Json, json};
use wheelhouse_meta::quantity::Quantity;

use crate::authorization::Asking;
use crate::date_time::DateTime;
use crate::error::EvalError;
use crate::libraries::Network;
use crate::lists::Unordered;
use crate::names;
use crate::semver::Version;
use crate::url::Url;

pub(crate) type Outcome<'a> = Result<Value<'a>, EvalError>;

#[derive(Clone, Debug)]
pub enum Value<'a> {
    Null,
    Bool(bool),
    Int(i64),
    Uint(u64),
    Double(f64),
    String(Arc<str>),
    Text(&'a str),
    Bytes(Arc<[u8]>),
    List(Arc<Vec<Value<'a>>>),
    JsonList(&'a [Json]),
    /// A list of which a schema says that its order means nothing.
    Unordered(Arc<Unordered<'a>>),
    Map(Arc<BTreeMap<Key, Value<'a>>>),
    JsonMap(&'a Map<String, Json>),
    /// `Object{…}` and its like: a type's name and its fields.
    Object(Arc<str>, Arc<BTreeMap<Key, Value<'a>>>),
    Timestamp(Timestamp),
    Duration(SignedDuration),
    Quantity(Arc<Quantity>),
    Ip(IpAddr),
    Network(Network),
    Url(Arc<Url>),
    Version(Arc<Version>),
    /// A named format of texts.
    Format(&'static str),
    Type(&'static str),
    Optional(Option<Arc<Value<'a>>>),
    /// The authorizer, and what it is asked and answers.
    Asking(Arc<Asking<'a>>),
    /// A timestamp that has a UTC offset or is too late for [`Value::Timestamp`].
    DateTime(DateTime),
}

/// Keys of maps. Numbers of different kinds are equal if their values are.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Key {
    Bool(bool),
    Int(i64),
    Uint(u64),
    String(Arc<str>),
}

impl<'a> Value<'a> {
    pub fn json(json: &'a Json) -> Self {
        match json {
            Json::Null => Value::Null,
            Json::Bool(b) => Value::Bool(*b),
            Json::Number(number) => match (number.as_i64(), number.as_u64()) {
                (Some(int), _) => Value::Int(int),
                (None, Some(uint)) => Value::Uint(uint),
                (None, None) => Value::Double(number.as_f64().unwrap_or(f64::NAN)),
            },
            Json::String(text) => Value::Text(text),
            Json::Array(list) => Value::JsonList(list),
            Json::Object(map) => Value::JsonMap(map),
        }
    }

    pub fn text(text: impl Into<Arc<str>>) -> Self {
        Value::String(text.into())
    }

    pub fn list(items: Vec<Value<'a>>) -> Self {
        Value::List(Arc::new(items))
    }

    pub fn optional(value: Option<Value<'a>>) -> Self {
        Value::Optional(value.map(Arc::new))
    }

    pub fn as_str(&self) -> Option<&str> {
        match self {
            Value::String(text) => Some(text),
            Value::Text(text) => Some(text),
            _ => None,
        }
    }

    pub fn as_bool(&self) -> Option<bool> {
        if let Value::Bool(b) = self { Some(*b) } else { None }
    }

    pub(crate) fn str(&self) -> Result<&str, EvalError> {
        self.as_str().ok_or(EvalError::NoOverload)
    }

    pub(crate) fn int(&self) -> Result<i64, EvalError> {
        if let Value::Int(int) = self { Ok(*int) } else { Err(EvalError::NoOverload) }
    }

    /// The elements of a list.
    pub(crate) fn items(&self) -> Result<Vec<Value<'a>>, EvalError> {
        if self.is_list() { Ok(self.elements().collect()) } else { Err(EvalError::NoOverload) }
    }

    /// How many elements, entries, characters or bytes.
    pub(crate) fn size(&self) -> Option<usize> {
        match self {
            Value::String(_) | Value::Text(_) => self.as_str().map(|text| text.chars().count()),
            Value::Bytes(bytes) => Some(bytes.len()),
            Value::List(items) => Some(items.len()),
            Value::JsonList(items) => Some(items.len()),
            Value::Unordered(list) => Some(list.items().len()),
            Value::Map(map) | Value::Object(_, map) => Some(map.len()),
            Value::JsonMap(map) => Some(map.len()),
            _ => None,
        }
    }

    /// The field or entry; `None` if it is not there.
    pub(crate) fn field(&self, name: &str) -> Result<Option<Value<'a>>, EvalError> {
        match self {
            Value::JsonMap(map) => {
                let escaped = || if name.contains("__") { map.get(&names::unescape(name)) } else { None };
                Ok(map.get(name).or_else(escaped).map(Value::json))
            }
            Value::Map(map) | Value::Object(_, map) => {
                let get = |name: &str| map.get(&Key::String(name.into()));
                let escaped = || if name.contains("__") { get(&names::unescape(name)) } else { None };
                Ok(get(name).or_else(escaped).cloned())
            }
            Value::Asking(asking) => Ok(asking.field(name)),
            _ => Err(EvalError::NoOverload),
        }
    }

    pub(crate) fn key(&self) -> Result<Key, EvalError> {
        match self {
            Value::Bool(b) => Ok(Key::Bool(*b)),
            Value::Int(int) => Ok(Key::Int(*int)),
            Value::Uint(uint) => Ok(Key::Uint(*uint)),
            Value::String(text) => Ok(Key::String(text.clone())),
            Value::Text(text) => Ok(Key::String((*text).into())),
            _ => Err(EvalError::NoOverload),
        }
    }

    /// The order of two numbers, by value; `None` if one is no number.
    fn number_order(&self, other: &Self) -> Option<Option<Ordering>> {
        let wide = |value: &Self| match value {
            Value::Int(int) => Some(i128::from(*int)),
            Value::Uint(uint) => Some(i128::from(*uint)),
            _ => None,
        };
        if let (Some(a), Some(b)) = (wide(self), wide(other)) {
            return Some(Some(a.cmp(&b)));
        }
        let real = |value: &Self| match value {
            Value::Double(double) => Some(*double),
            other => wide(other).map(|int| int as f64),
        };
        Some(real(self)?.partial_cmp(&real(other)?))
    }

    pub(crate) fn compare(&self, other: &Self) -> Result<Ordering, EvalError> {
        if let Some(ordering) = self.number_order(other) {
            return ordering.ok_or_else(|| EvalError::other("NaN values cannot be ordered"));
        }
        if let (Some(a), Some(b)) = (self.as_str(), other.as_str()) {
            return Ok(a.cmp(b));
        }
        match (self, other) {
            (Value::Bool(a), Value::Bool(b)) => Ok(a.cmp(b)),
            (Value::Bytes(a), Value::Bytes(b)) => Ok(a.cmp(b)),
            (Value::Duration(a), Value::Duration(b)) => Ok(a.cmp(b)),
            (Value::Quantity(a), Value::Quantity(b)) => Ok(a.cmp(b)),
            _ => self.date_time().zip(other.date_time()).map(|(a, b)| a.unix_nanos().cmp(&b.unix_nanos())).ok_or(EvalError::NoOverload),
        }
    }

    pub(crate) fn type_name(&self) -> &'static str {
        match self {
            Value::Null => "null_type",
            Value::Bool(_) => "bool",
            Value::Int(_) => "int",
            Value::Uint(_) => "uint",
            Value::Double(_) => "double",
            Value::String(_) | Value::Text(_) => "string",
            Value::Bytes(_) => "bytes",
            Value::List(_) | Value::JsonList(_) | Value::Unordered(_) => "list",
            Value::Map(_) | Value::JsonMap(_) | Value::Object(..) => "map",
            Value::Timestamp(_) | Value::DateTime(_) => "google.protobuf.Timestamp",
            Value::Duration(_) => "google.protobuf.Duration",
            Value::Quantity(_) => "kubernetes.Quantity",
            Value::Ip(_) => "net.IP",
            Value::Network(_) => "net.CIDR",
            Value::Url(_) => "kubernetes.URL",
            Value::Version(_) => "kubernetes.Semver",
            Value::Format(_) => "kubernetes.NamedFormat",
            Value::Type(_) => "type",
            Value::Optional(_) => "optional_type",
            Value::Asking(asking) => asking.type_name(),
        }
    }

    /// As JSON, the way an object would hold it. `None` for what no object can hold.
    pub fn to_json(&self) -> Option<Json> {
        Some(match self {
            Value::Null => Json::Null,
            Value::Bool(b) => json!(b),
            Value::Int(int) => json!(int),
            Value::Uint(uint) => json!(uint),
            Value::Double(double) => Number::from_f64(*double).map_or(Json::Null, Json::Number),
            Value::String(_) | Value::Text(_) => json!(self.as_str()?),
            Value::List(items) => items.iter().map(Value::to_json).collect::<Option<Vec<_>>>()?.into(),
            Value::JsonList(items) => items.to_vec().into(),
            Value::Unordered(list) => list.items().iter().map(Value::to_json).collect::<Option<Vec<_>>>()?.into(),
            Value::JsonMap(map) => Json::Object((*map).clone()),
            Value::Map(map) | Value::Object(_, map) => {
                let entry = |(key, value): (&Key, &Value<'a>)| match key {
                    Key::String(name) => Some((name.to_string(), value.to_json()?)),
                    _ => None,
                };
                map.iter().map(entry).collect::<Option<Map<_, _>>>()?.into()
            }
            Value::Timestamp(at) => json!(at.to_string()),
            Value::Duration(duration) => json!(crate::times::print_duration(*duration)),
            Value::Quantity(quantity) => json!(quantity.to_string()),
            Value::Optional(Some(value)) => value.to_json()?,
            Value::Ip(ip) => json!(ip.to_string()),
            Value::Network(network) => json!(format!("{}/{}", network.address, network.bits)),
            Value::Url(url) => json!(url.as_str()),
            Value::DateTime(at) => json!(at.to_string()),
            Value::Bytes(bytes) => json!(base64::engine::general_purpose::STANDARD.encode(bytes)),
            Value::Type(_) | Value::Version(_) | Value::Format(_) | Value::Optional(None) | Value::Asking(_) => return None,
        })
    }
}

impl Key {
    pub(crate) fn value<'a>(&self) -> Value<'a> {
        match self {
            Key::Bool(b) => Value::Bool(*b),
            Key::Int(int) => Value::Int(*int),
            Key::Uint(uint) => Value::Uint(*uint),
            Key::String(text) => Value::String(text.clone()),
        }
    }
}
