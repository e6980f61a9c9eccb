//! Reads and writes an annotation as a typed value. [`super::annotations`] declares the keys.
//!
//! The stored text is a format: the previous release reads it after a rollback, so an encoding never changes.

#[cfg(test)]
mod tests;

use std::fmt::Display;
use std::str::FromStr;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;

use crate::view::Key;

/// An annotation whose value is a `T`.
pub struct Annotation<T: ToOwned + ?Sized, K = &'static str> {
    pub key: K,
    decode: fn(&str) -> Option<T::Owned>,
    encode: fn(&T) -> String,
}

impl<T: ToOwned + ?Sized + 'static, K: AsRef<str>> Annotation<T, K> {
    /// `None` if the annotation is absent or malformed.
    pub fn get(&self, object: &impl Annotated) -> Option<T::Owned> {
        (self.decode)(self.text(object)?)
    }

    /// The stored text.
    pub fn text<'a>(&self, object: &'a impl Annotated) -> Option<&'a str> {
        object.read(self.key.as_ref())
    }

    /// `None` removes the annotation.
    pub fn set<'a>(&self, object: &mut impl Annotated, value: impl Into<Option<&'a T>>) {
        object.write(self.key.as_ref(), value.into().map(self.encode));
    }

    /// Like [`Self::set`], and returns the object or merge patch.
    pub fn set_in<'a>(&self, mut object: Value, value: impl Into<Option<&'a T>>) -> Value {
        self.set(&mut object, value);
        object
    }

    /// The merge patch that sets or removes only this annotation.
    pub fn patch<'a>(&self, value: impl Into<Option<&'a T>>) -> Value {
        self.set_in(json!({}), value)
    }

    /// The key and the stored text, for a map of annotations.
    pub fn entry(&self, value: &T) -> (String, String) {
        (self.key.as_ref().to_owned(), (self.encode)(value))
    }

    /// Completes a key that is declared as a prefix.
    pub fn with_suffix(&self, suffix: impl Display) -> Annotation<T, String> {
        Annotation { key: format!("{}{suffix}", self.key.as_ref()), decode: self.decode, encode: self.encode }
    }
}

impl Annotation<[String]> {
    /// The items without a copy. Empty if the annotation is absent.
    pub fn items(self, object: &impl Annotated) -> impl Iterator<Item = &str> {
        self.text(object).into_iter().flat_map(|list| list.split(','))
    }
}

impl Annotation<Value> {
    /// Supplies a type that a crate above this one defines. Only the module that defines `T` calls this.
    pub const fn of<T: Clone + Serialize + DeserializeOwned>(self) -> Annotation<T> {
        json(self.key)
    }
}

pub(super) const fn string(key: &'static str) -> Annotation<str> {
    Annotation { key, decode: |text| Some(text.to_owned()), encode: str::to_owned }
}

/// A switch or a number, as Rust prints and parses it.
pub(super) const fn plain<T: Clone + FromStr + Display>(key: &'static str) -> Annotation<T> {
    Annotation { key, decode: |text| text.parse::<T>().ok(), encode: T::to_string }
}

pub(super) const fn unix_seconds(key: &'static str) -> Annotation<Timestamp> {
    Annotation { key, decode: |text| text.parse().ok().map(Timestamp::from_secs), encode: |time| time.as_secs().to_string() }
}

/// Comma-separated items. Empty items count, so that a damaged allowlist does not read as absent.
pub(super) const fn list(key: &'static str) -> Annotation<[String]> {
    Annotation { key, decode: |text| Some(text.split(',').map(str::to_owned).collect()), encode: |items| items.join(",") }
}

/// An object of a namespaced kind, as `NAMESPACE/NAME`.
pub(super) const fn reference(key: &'static str) -> Annotation<Key> {
    Annotation { key, decode: |text| text.split_once('/').map(|(namespace, name)| Key::new(namespace, name)), encode: Key::to_string }
}

pub(super) const fn json<T: Clone + Serialize + DeserializeOwned>(key: &'static str) -> Annotation<T> {
    Annotation { key, decode: |text| serde_json::from_str::<T>(text).ok(), encode: |value| json!(value).to_string() }
}

/// What holds annotations.
pub trait Annotated {
    fn read(&self, key: &str) -> Option<&str>;
    /// `None` removes the annotation.
    fn write(&mut self, key: &str, text: Option<String>);
}

impl Annotated for ObjectMeta {
    fn read(&self, key: &str) -> Option<&str> {
        self.annotations.as_ref()?.get(key).map(String::as_str)
    }
    fn write(&mut self, key: &str, text: Option<String>) {
        if let Some(text) = text {
            self.annotations.get_or_insert_default().insert(key.to_owned(), text);
        } else if let Some(annotations) = &mut self.annotations {
            annotations.remove(key);
        }
    }
}

/// A whole object or a merge patch. A removal writes `null`, as a merge patch needs.
impl Annotated for Value {
    fn read(&self, key: &str) -> Option<&str> {
        self["metadata"]["annotations"][key].as_str()
    }
    fn write(&mut self, key: &str, text: Option<String>) {
        self["metadata"]["annotations"][key] = text.into();
    }
}
