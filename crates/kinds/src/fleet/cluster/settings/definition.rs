//! What defines a setting, and its values as JSON and as the text that users type.

use std::marker::PhantomData;

use serde_json::{Value, json};
use wheelhouse_base::release::Release;

use super::{ALL, SettingType};
use crate::fleet::Role;

/// Every replica of a cluster stores a copy of each value.
const MAX_VALUE_BYTES: usize = 4096;

/// Declares a [`Typed`] constant for each setting, and `ALL`. A `where` clause is a rule for the parsed value, whose error starts with "must".
macro_rules! declare {
    ($($constant:ident: $type:ty = { $($field:ident: $value:expr,)* } $(where $rule:expr)?;)*) => {
        /// Every setting that this build knows.
        pub const ALL: &[Setting] = &[$($constant.setting),*];

        $(pub const $constant: super::Typed<$type> = super::Typed::new(Setting {
            $($field: $value,)*
            shape: <$type as super::SettingType>::SHAPE,
            canonical: |text| super::definition::canonical::<$type>(text, &[$($rule)?]),
            ..super::definition::OMITTED
        });)*
    };
}
pub(super) use declare;

/// What a declaration gets for the fields that it omits.
pub(super) const OMITTED: Setting = Setting {
    name: "",
    description: "",
    shape: Shape::Text,
    default: "",
    example: "",
    role: None,
    is_cloned: false,
    is_undeleted: true,
    is_permanent: false,
    needs: Release::PREVIOUS,
    canonical: |text| Ok(text.into()),
};

type Rule<T> = fn(&T) -> Result<(), String>;

pub(super) fn canonical<T: SettingType>(text: &str, rules: &[Rule<T>]) -> Result<Value, String> {
    let value = T::parse(text).map_err(|expected| format!("must be {expected}"))?;
    rules.iter().try_for_each(|rule| rule(&value)).map(|()| value.to_json())
}

/// A setting whose values are of type `T`. [`ClusterSettings::read`](super::ClusterSettings::read) returns them.
pub struct Typed<T> {
    pub setting: Setting,
    of: PhantomData<fn() -> T>,
}

impl<T: SettingType> Typed<T> {
    /// `T` must parse the setting's default.
    pub const fn new(setting: Setting) -> Self {
        Self { setting, of: PhantomData }
    }

    /// The fields for a [`merge_patch`](super::merge_patch) that stores `value`.
    pub fn set_to(&self, value: &T) -> Value {
        json!({self.setting.name: value.to_json()})
    }
}

/// One setting of a cluster, for code that treats all settings alike.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    /// In camel case. Stored objects have it, so it never changes.
    pub name: &'static str,
    /// For tenants.
    pub description: &'static str,
    pub shape: Shape,
    /// As [`Setting::parse`] reads it. It is not stored, so it never changes.
    pub default: &'static str,
    /// A valid value other than the default, as [`Setting::parse`] reads it.
    pub example: &'static str,
    /// The least role that sets it by name. `None` if only other code of the service writes it.
    pub role: Option<Role>,
    /// Whether a clone inherits it.
    pub is_cloned: bool,
    /// Whether an undeleted cluster gets it back.
    pub is_undeleted: bool,
    /// Whether a value that is set must stay. For a setting with a field in the spec, the spec's validation decides instead.
    pub is_permanent: bool,
    /// The [level](crate::fleet::level) that a value other than the default needs: the release that added it.
    pub needs: Release,
    pub(super) canonical: fn(&str) -> Result<Value, String>,
}

/// The JSON type of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// A boolean.
    Switch,
    /// A string.
    Text,
    /// An array of strings. As text, commas separate them.
    List,
    /// A whole number.
    Number,
    /// An object, which is stored in a string.
    Record,
}

impl Setting {
    pub(super) fn named(name: &str) -> Option<&'static Self> {
        ALL.iter().find(|setting| setting.name == name)
    }

    /// The settings that tenants read and change by name.
    pub fn all_public() -> impl Iterator<Item = &'static Self> {
        ALL.iter().filter(|setting| setting.role.is_some())
    }

    /// Those of [`Setting::all_public`] that a Cluster stores in annotations.
    pub fn all_annotated() -> impl Iterator<Item = &'static Self> {
        Self::all_public().filter(|setting| !setting.is_in_spec())
    }

    /// One of [`Setting::all_public`]. The error lists them.
    pub fn public(name: &str) -> Result<&'static Self, String> {
        Self::all_public().find(|setting| setting.name == name).ok_or_else(|| {
            let names: Vec<&str> = Self::all_public().map(|setting| setting.name).collect();
            format!("is not one of the settings {}", names.join(", "))
        })
    }

    /// Whether the Cluster's spec has a field for it.
    pub fn is_in_spec(&self) -> bool {
        super::is_cluster_field(self.name)
    }

    /// The key under which it is stored, unless it [is in the spec](Setting::is_in_spec).
    pub fn annotation(&self) -> String {
        format!("{}{}", super::PREFIX, self.name)
    }

    /// The value of a cluster that does not set it.
    pub fn default_value(&self) -> Value {
        self.parse(self.default).unwrap_or_default()
    }

    /// Checks a value's shape, size and rule. The error does not name the setting.
    pub fn check(&self, value: &Value) -> Result<(), String> {
        self.accept(value).map(drop)
    }

    /// Like [`Setting::check`], and returns the value in its canonical spelling.
    pub fn accept(&self, value: &Value) -> Result<Value, String> {
        let is_item = |item: &Value| item.as_str().is_some_and(|text| !text.trim().is_empty() && !text.contains(','));
        let (fits, expected) = match self.shape {
            Shape::Switch => (value.is_boolean(), "true or false"),
            Shape::Number => (value.is_number(), "a number"),
            Shape::Text | Shape::Record => (value.is_string(), "a string"),
            Shape::List => (value.as_array().is_some_and(|items| items.iter().all(is_item)), "a list of non-empty strings without commas"),
        };
        if fits { self.parse(&Self::text(value)) } else { Err(format!("must be {expected}")) }
    }

    /// Reads and checks what a user has typed. Only a string or a list can be empty, so that an unset shell
    /// variable does not turn a setting off.
    pub fn parse(&self, text: &str) -> Result<Value, String> {
        let value = (self.canonical)(text.trim())?;
        if value.to_string().len() > MAX_VALUE_BYTES { Err(format!("must have at most {MAX_VALUE_BYTES} bytes")) } else { Ok(value) }
    }

    /// The reverse of [`Setting::parse`].
    pub fn text(value: &Value) -> String {
        match value {
            Value::String(text) => text.clone(),
            Value::Array(items) => items.iter().map(Self::text).collect::<Vec<_>>().join(","),
            other => other.to_string(),
        }
    }
}
