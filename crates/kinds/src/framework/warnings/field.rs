//! A JSON value together with its field path.

use serde_json::Value;
use wheelhouse_meta::Quantity;

/// Displays as its path. A field that is not set has the value null.
#[derive(Clone, derive_more::Display)]
#[display("{path}")]
pub struct Field<'a> {
    pub path: String,
    pub value: &'a Value,
}

impl<'a> Field<'a> {
    pub fn root(value: &'a Value) -> Self {
        Self { path: String::new(), value }
    }

    /// The field at a dotted path such as `spec.template`.
    pub fn get(&self, path: &str) -> Self {
        let separator = if self.path.is_empty() { "" } else { "." };
        Self { path: [self.path.as_str(), separator, path].concat(), value: self.value_at(path) }
    }

    fn value_at(&self, path: &str) -> &'a Value {
        path.split('.').fold(self.value, |value, name| &value[name])
    }

    /// An entry of a map.
    pub fn key(&self, key: &str) -> Self {
        Self { path: [&self.path, "[", key, "]"].concat(), value: &self.value[key] }
    }

    pub fn annotation(&self, key: &str) -> Self {
        self.get("metadata.annotations").key(key)
    }

    /// All fields that are set and match a pattern such as `subsets[].addresses[].ip`.
    pub fn select(&self, pattern: &str) -> Vec<Self> {
        if !self.is_set() {
            return Vec::new();
        }
        let Some((list, rest)) = pattern.split_once('[').map(|(list, rest)| (list, rest.trim_start_matches(']'))) else {
            return Some(self.get(pattern)).into_iter().filter(Self::is_set).collect();
        };
        if !self.value_at(list).is_array() {
            return Vec::new();
        }
        let list = self.get(list);
        let items = list.value.as_array().into_iter().flatten().enumerate().map(|(index, value)| Self { path: format!("{list}[{index}]"), value });
        match rest.strip_prefix('.') {
            Some(rest) => items.flat_map(|item| item.select(rest)).collect(),
            None => items.collect(),
        }
    }

    pub fn is_set(&self) -> bool {
        !self.value.is_null()
    }

    /// Empty if the field is not set.
    pub fn text(&self) -> &'a str {
        self.value.as_str().unwrap_or_default()
    }

    /// Zero if the field is not set.
    pub fn number(&self) -> i64 {
        self.value.as_i64().unwrap_or_default()
    }

    pub fn quantity(&self) -> Option<Quantity> {
        Quantity::parse(self.value.as_str()?).ok()
    }
}
