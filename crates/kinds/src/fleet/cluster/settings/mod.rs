//! A cluster's settings, which travel as one value. [`table`] defines them.
//!
//! ```text
//! Cluster ─▶ ControlPlaneReplica ─▶ the host's file ─▶ the replica ─▶ escrow ─▶ recovered Cluster
//!    ├─▶ clone
//!    └─▶ the offer to undelete ─▶ undeleted Cluster
//! ```
//!
//! An object stores a setting in its spec if that has a field of the name. Otherwise it uses the
//! annotation `settings.fleet.wheelhouse.dev/NAME`, in JSON.
//!
//! Values stay JSON on their way, so a build also carries the settings of a newer one. Code that acts on a setting
//! gets its Rust type from [`ClusterSettings::read`].

mod definition;
mod duration;
pub(super) mod effect;
mod ipv6;
mod parameters;
pub mod table;
#[cfg(test)]
mod tests;
mod types;
mod window;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_schema::Schema;

pub use self::definition::{Setting, Shape, Typed};
pub use self::duration::duration;
pub use self::ipv6::{Ipv6Cidrs, Ipv6Ranges};
pub use self::parameters::{AutoUpgrade, PodEncryption, PortRange, Scoring};
use self::table::ALL;
pub use self::types::{Choice, Record, SettingType, Size};
pub use self::window::{Occurrence, Window};
use super::Cluster;
use crate::fleet::{annotations, control_plane_replica};
use crate::kind::Verdict;

const PREFIX: &str = annotations::SETTING.key;

/// The settings that differ from their defaults, including those that this build does not know.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ClusterSettings(BTreeMap<String, Value>);

impl ClusterSettings {
    /// The value in effect. An invalid one, which an older build may have accepted, counts as the default.
    pub fn read<T: SettingType>(&self, Typed { setting, .. }: &Typed<T>) -> T {
        let stored = self.0.get(setting.name).map(Setting::text).filter(|text| setting.parse(text).is_ok());
        let value = stored.and_then(|text| T::parse(text.trim()).ok());
        value.unwrap_or_else(|| T::parse(setting.default).expect("a test parses each default"))
    }

    /// The value as JSON, for code that treats all settings alike.
    pub fn get(&self, setting: &Setting) -> Value {
        self.0.get(setting.name).cloned().unwrap_or_else(|| setting.default_value())
    }

    /// The names that this build does not know: misspelt ones, or those of a newer build.
    pub fn unknown(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str).filter(|name| Setting::named(name).is_none())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The settings in an object's annotations, in their canonical spelling. A value that is not JSON counts as a string.
    pub fn annotated(metadata: &ObjectMeta) -> Self {
        Self::from_annotations(metadata.annotations.iter().flatten().map(|(key, text)| (key.as_str(), text.as_str())))
    }

    /// [`ClusterSettings::annotated`] for one setting.
    pub(super) fn only(metadata: &ObjectMeta, setting: &Setting) -> Self {
        let stored = metadata.annotations.as_ref().and_then(|all| all.get_key_value(&setting.annotation()));
        Self::from_annotations(stored.into_iter().map(|(key, text)| (key.as_str(), text.as_str())))
    }

    /// [`ClusterSettings::annotated`] for a whole object that is not decoded.
    pub fn annotated_in(object: &Value) -> Self {
        let annotations = object["metadata"]["annotations"].as_object().into_iter().flatten();
        Self::from_annotations(annotations.filter_map(|(key, text)| Some((key.as_str(), text.as_str()?))))
    }

    fn from_annotations<'a>(annotations: impl Iterator<Item = (&'a str, &'a str)>) -> Self {
        let settings = annotations.filter_map(|(key, text)| {
            let name = key.strip_prefix(PREFIX)?;
            let written = serde_json::from_str::<Value>(text).unwrap_or_else(|_| text.into());
            let known = Setting::named(name).filter(|_| !written.is_null());
            Some((name.to_owned(), known.and_then(|setting| setting.parse(&Setting::text(&written)).ok()).unwrap_or(written)))
        });
        Self(settings.filter(|(name, value)| !is_default(name, value)).collect())
    }

    /// The reverse of [`ClusterSettings::annotated`].
    pub fn annotations(&self) -> BTreeMap<String, String> {
        self.0.iter().map(|(name, value)| (format!("{PREFIX}{name}"), value.to_string())).collect()
    }

    /// Those that a replica's spec has no field for.
    #[must_use]
    pub fn for_replicas(mut self) -> Self {
        static SCHEMA: LazyLock<Schema> = LazyLock::new(control_plane_replica::schema);
        self.0.retain(|name, _| !has_spec_field(&SCHEMA, name));
        self
    }

    /// Those that a copy of the cluster inherits. It inherits all that this build does not know.
    pub(super) fn inherited(mut self, is_inherited: fn(&Setting) -> bool) -> Self {
        self.0.retain(|name, _| Setting::named(name).is_none_or(is_inherited));
        self
    }
}

impl Cluster {
    /// All settings, wherever they are stored.
    pub fn settings(&self) -> ClusterSettings {
        let Value::Object(fields) = self.fields() else { return ClusterSettings::default() };
        let is_setting = |name: &str| Setting::named(name).is_some() || !is_cluster_field(name);
        ClusterSettings(fields.into_iter().filter(|(name, value)| is_setting(name) && !is_default(name, value)).collect())
    }

    /// Adds settings to those that it has. Skips a value that its field in the spec cannot hold.
    #[must_use]
    pub fn with_settings(mut self, settings: &ClusterSettings) -> Self {
        for (name, value) in &settings.0 {
            if is_cluster_field(name) {
                let mut spec = json!(self.spec);
                spec[name] = value.clone();
                self.spec = serde_json::from_value(spec).unwrap_or(self.spec);
            } else {
                self.set_annotation(&format!("{PREFIX}{name}"), Some(value.to_string()));
            }
        }
        self
    }

    /// The fields of the spec and the other settings, side by side in one JSON object.
    pub fn fields(&self) -> Value {
        let mut fields = json!(self.spec);
        for (name, value) in ClusterSettings::annotated(&self.metadata).0.into_iter().filter(|(name, _)| !is_cluster_field(name)) {
            fields[name] = value;
        }
        fields
    }
}

/// The merge patch of a Cluster that stores some of [`Cluster::fields`].
pub fn merge_patch(fields: &Value) -> Value {
    let mut patch = json!({"spec": {}});
    for (name, value) in fields.as_object().into_iter().flatten() {
        if is_cluster_field(name) {
            patch["spec"][name] = value.clone();
        } else {
            patch["metadata"]["annotations"][format!("{PREFIX}{name}")] = (!is_default(name, value)).then(|| value.to_string()).into();
        }
    }
    patch
}

/// One of [`Cluster::fields`] as users see it: a record is an object.
pub fn shown(name: &str, value: &Value) -> Value {
    let record = value.as_str().filter(|_| Setting::named(name).is_some_and(|setting| setting.shape == Shape::Record));
    record.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_else(|| value.clone())
}

/// Checks the annotated settings that differ from `old`. Unknown ones may be from a newer build.
pub(super) fn validate(new: &Cluster, old: Option<&Cluster>, verdict: &mut Verdict) {
    let stored = old.map(|old| ClusterSettings::annotated(&old.metadata)).unwrap_or_default();
    let annotations = Path::new("metadata.annotations");
    let settings = ClusterSettings::annotated(&new.metadata);
    for setting in ALL.iter().filter(|setting| setting.is_permanent && !setting.is_in_spec()) {
        if stored.0.get(setting.name).is_some_and(|value| setting.check(value).is_ok() && *value != settings.get(setting)) {
            verdict.errors.push(FieldError::forbidden(&annotations.key(&setting.annotation()), "cannot be changed or reset once it is set"));
        }
    }
    for (name, value) in settings.0.iter().filter(|(name, value)| stored.0.get(*name) != Some(*value)) {
        let key = format!("{PREFIX}{name}");
        if is_cluster_field(name) {
            verdict.errors.push(FieldError::forbidden(&annotations.key(&key), format!("set spec.{name} instead")));
        } else if let Some(rule) = Setting::named(name).and_then(|setting| broken_rule(setting, value)) {
            verdict.errors.push(FieldError::invalid(&annotations.key(&key), Setting::text(value).as_str(), rule));
        }
    }
}

/// An annotation is typed as text, so its rule says more than its JSON type: `60` lacks a unit, not quotes.
fn broken_rule(setting: &Setting, value: &Value) -> Option<String> {
    setting.parse(&Setting::text(value)).err().or_else(|| setting.check(value).err())
}

/// The default of an unknown setting may be `true` or a list, so only an empty string counts for it.
fn is_default(name: &str, value: &Value) -> bool {
    value.is_null() || Setting::named(name).map_or(*value == "", |setting| *value == setting.default_value())
}

fn is_cluster_field(name: &str) -> bool {
    static SCHEMA: LazyLock<Schema> = LazyLock::new(super::schema);
    has_spec_field(&SCHEMA, name)
}

fn has_spec_field(kind: &Schema, name: &str) -> bool {
    kind.field("spec").is_some_and(|spec| spec.schema.field(name).is_some())
}
