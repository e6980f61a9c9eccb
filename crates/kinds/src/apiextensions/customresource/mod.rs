//! Custom resources: the kinds that a cluster defines for itself.
//!
//! ```text
//! CustomResourceDefinition --Definition::read--> one CustomResource (a Kind) for each served version --> resources of this cluster alone
//! ```
//!
//! An object says in which version it lies in the store: the definition's storage version when it was written last, which may be another one by now.
//! What a stored object lacks is filled in when it is read, by the schema of that version, so that a default which the definition gains shows at
//! once. Then it goes to the version that is asked for: by its apiVersion alone (`strategy: None`), or by the definition's webhook ([`conversion`]),
//! and loses what that version does not know.

mod columns;
pub(super) mod defaulting;
pub(super) mod extensions;
mod json_path;
mod keywords;
mod pattern_cache;
pub(super) mod patterns;
pub mod rules;
pub(super) mod scalars;
mod schema;
pub mod validate;
mod version_schema;
#[cfg(test)]
mod write_tests;

pub(crate) use columns::syntax_error as json_path_syntax_error;

use std::sync::Arc;

use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_meta::field::{BadValue, ErrorList, FieldErrorKind};
use wheelhouse_schema::{Gate, Minor, Schema, normalise, prune};

use columns::Columns;
pub use json_path::JsonPath;
pub use version_schema::{CompiledSchema, CompiledSchemas, VersionSchema};

use super::names::Allowance;
pub use crate::framework::conversion;
use crate::framework::entry::{Behaviour, Entry};
use crate::framework::gates;
pub use crate::framework::scale::ScalePaths;
use crate::framework::strategy::{self, Strategy};
use crate::kind::{Column, Kind, KindInfo, OtherVersion, Prepared, RequestContext, Scope, Subresource, Verb, Verdict};
use crate::subresource;

/// In the order in which upstream's discovery lists them.
const VERBS: &[Verb] = &[Verb::Delete, Verb::DeleteCollection, Verb::Get, Verb::List, Verb::Patch, Verb::Create, Verb::Update, Verb::Watch];

/// Faults of an object that rules must not meet.
const BLOCKING: &[FieldErrorKind] =
    &[FieldErrorKind::NotSupported, FieldErrorKind::Required, FieldErrorKind::TooLong, FieldErrorKind::TooMany, FieldErrorKind::TypeInvalid];
const UNCHECKED: &str = "some validation rules were not checked because the object was invalid; correct the existing errors to complete validation";

const NONE: &[Subresource] = &[];
const STATUS: &[Subresource] = &[subresource::STATUS];
const SCALE: &[Subresource] = &[subresource::SCALE];
const STATUS_AND_SCALE: &[Subresource] = &[subresource::STATUS, subresource::SCALE];

/// One version of a custom resource.
pub struct CustomResource {
    /// Group and version are those of storage.
    info: KindInfo,
    api_version: String,
    schema: Arc<VersionSchema>,
    versions: Arc<Versions>,
    columns: Columns,
    selectable: Vec<(&'static str, JsonPath)>,
    selectable_names: Vec<&'static str>,
    scale: Option<ScalePaths>,
    deprecation: Option<String>,
    has_status: bool,
    minor: Minor,
}

/// What objects can lie in the store as, and how they get from one version to another. All served versions share it.
struct Versions {
    all: Vec<Version>,
    /// The `apiVersion` that objects are written in.
    storage: String,
    webhook: Option<conversion::Webhook>,
}

struct Version {
    api_version: String,
    schema: Arc<VersionSchema>,
}

impl Versions {
    fn read(definition: &Value, storage: &str, schemas: &[Arc<VersionSchema>]) -> Self {
        let spec = &definition["spec"];
        let api_version = |name: &str| format!("{}/{name}", spec["group"].as_str().unwrap_or_default());
        let names = spec["versions"].as_array().into_iter().flatten().map(|version| version["name"].as_str().unwrap_or_default());
        let all = names.zip(schemas).map(|(name, schema)| Version { api_version: api_version(name), schema: Arc::clone(schema) });
        Self { all: all.collect(), storage: api_version(storage), webhook: conversion::Webhook::of(&spec["conversion"]) }
    }

    fn find(&self, api_version: &str) -> Option<&Version> {
        self.all.iter().find(|version| version.api_version == api_version)
    }
}

/// The entries of an accepted definition, one for each served version; empty for one that cannot be served. `definition` is the whole object.
pub fn entries(minor: Minor, definition: &Value) -> Vec<Entry> {
    let versions = definition["spec"]["versions"].as_array().into_iter().flatten();
    let schemas: Vec<_> = versions.map(|version| Arc::new(VersionSchema::new(&version["schema"]["openAPIV3Schema"].to_string()))).collect();
    entries_with_schemas(minor, definition, &schemas, &Allowance::default())
}

/// Like [`entries`], with one schema for each of `spec.versions`; `definition` need not contain them. Compiles nothing.
///
/// A version is left out if a built-in resource of `minor` hides it, or its names do not fit the cluster's `allowance`.
pub fn entries_with_schemas(minor: Minor, definition: &Value, schemas: &[Arc<VersionSchema>], allowance: &Allowance) -> Vec<Entry> {
    let spec = &definition["spec"];
    let versions: Vec<&Value> = spec["versions"].as_array().into_iter().flatten().collect();
    let Some(storage) = versions.iter().find(|v| v["storage"] == true).and_then(|v| v["name"].as_str()) else { return Vec::new() };
    let shared = Arc::new(Versions::read(definition, storage, schemas));
    let served = versions.iter().zip(schemas).filter(|(version, _)| version["served"] == true);
    served.filter_map(|(version, schema)| entry(minor, definition, version, schema, storage, &shared, allowance)).collect()
}

fn entry(
    minor: Minor,
    definition: &Value,
    version: &Value,
    schema: &Arc<VersionSchema>,
    storage: &str,
    shared: &Arc<Versions>,
    allowance: &Allowance,
) -> Option<Entry> {
    let keep = |name: &str| allowance.keep(name);
    let (group, name) = (keep(definition["spec"]["group"].as_str()?)?, keep(version["name"].as_str()?)?);
    let kind = Arc::new(CustomResource::read(minor, definition, version, schema, storage, shared, allowance)?);
    if super::builtin::hides(minor, group, name, kind.info.plural) {
        return None;
    }
    // It only says that another version is the stored one: objects are converted where they leave and enter the store.
    let nothing: fn(&mut Value) = |_| {};
    let other = (name != storage).then_some(OtherVersion {
        group,
        version: name,
        default: nothing,
        to_stored: nothing,
        from_stored: nothing,
        selectable: &[],
    });
    Some(Entry { group, version: name, behaviour: Behaviour::Stored { kind, other } })
}

impl CustomResource {
    fn read(
        minor: Minor,
        definition: &Value,
        version: &Value,
        schema: &Arc<VersionSchema>,
        storage: &str,
        shared: &Arc<Versions>,
        allowance: &Allowance,
    ) -> Option<Self> {
        let keep = |name: &str| allowance.keep(name);
        let spec = &definition["spec"];
        let names = &definition["status"]["acceptedNames"];
        let group = keep(spec["group"].as_str()?)?;
        let texts = |list: &Value| allowance.keep_all(list.as_array().into_iter().flatten().filter_map(Value::as_str));
        let (status, scale) = (&version["subresources"]["status"], scale_paths(&version["subresources"]["scale"]));
        let kind = names["kind"].as_str()?;
        let info = KindInfo {
            short_names: texts(&names["shortNames"])?,
            categories: texts(&names["categories"])?,
            scope: if spec["scope"] == "Namespaced" { Scope::Namespaced } else { Scope::Cluster },
            verbs: VERBS,
            subresources: match (status.is_object(), scale.is_some()) {
                (false, false) => NONE,
                (true, false) => STATUS,
                (false, true) => SCALE,
                (true, true) => STATUS_AND_SCALE,
            },
            generation: true,
            unconditional_update: false,
            ..KindInfo::namespaced(group, keep(storage)?, keep(kind)?, keep(names["plural"].as_str()?)?, keep(names["singular"].as_str()?)?)
        };
        let name = version["name"].as_str()?;
        let api_version = format!("{group}/{name}");
        let selectable: Vec<(&'static str, JsonPath)> =
            version["selectableFields"].as_array().into_iter().flatten().filter_map(|field| selectable(&field["jsonPath"], allowance)).collect();
        Some(Self {
            schema: Arc::clone(schema),
            api_version,
            versions: Arc::clone(shared),
            columns: Columns::new(&version["additionalPrinterColumns"], allowance),
            selectable_names: selectable.iter().map(|(name, _)| *name).collect(),
            selectable,
            scale,
            deprecation: deprecation(definition, version, kind),
            has_status: status.is_object(),
            minor,
            info,
        })
    }

    /// Validates a write to the object or to one of its subresources. `old` is the object that an update replaces.
    fn check(&self, object: &Value, old: Option<&Value>, subresource: &str) -> Verdict {
        let mut errors = match old {
            Some(old) if subresource == "status" => self.schema.validator().check_status(object, old),
            _ => self.schema.validator().check_write(object, old),
        };
        if let Some(scale) = &self.scale {
            errors.extend(validate::new_errors(object, old, |object| extensions::scale_fields(object, scale)));
        }
        // Rules are about objects that are what their schema says.
        let unnamed = old.is_none() && object["metadata"]["name"].is_null();
        if unnamed || errors.iter().any(|error| BLOCKING.contains(&error.kind)) {
            if !self.schema.rules().is_empty() {
                errors.push(validate::error(FieldErrorKind::Invalid, "", BadValue::Null, UNCHECKED.into()));
            }
            return ErrorList::from(errors).into();
        }
        let mut findings = self.schema.rules().check(object, old);
        errors.extend(findings.errors);
        findings.warnings.extend(extensions::finalizer_warnings(object, old));
        Verdict { errors: errors.into(), warnings: findings.warnings }
    }
}

/// `.spec.color` as the field selector's `spec.color`.
fn selectable(path: &Value, allowance: &Allowance) -> Option<(&'static str, JsonPath)> {
    let text = path.as_str()?;
    Some((allowance.keep(text.strip_prefix('.')?)?, JsonPath::parse(text)?))
}

fn scale_paths(scale: &Value) -> Option<ScalePaths> {
    let fields = |key: &str| {
        let text = scale[key].as_str().filter(|text| !text.is_empty())?;
        let path = JsonPath::parse(text);
        // Kubernetes accepts any text here and only splits it at dots.
        let names = path.as_ref().and_then(JsonPath::fields).unwrap_or_else(|| text.split('.').skip(1).collect());
        Some(names.into_iter().map(str::to_owned).collect::<Vec<_>>())
    };
    Some(ScalePaths {
        spec_text: scale["specReplicasPath"].as_str()?.to_owned(),
        spec: fields("specReplicasPath")?,
        status: fields("statusReplicasPath")?,
        selector: fields("labelSelectorPath"),
    })
}

/// What an answer in a deprecated version warns of.
fn deprecation(definition: &Value, version: &Value, kind: &str) -> Option<String> {
    if version["deprecated"] != true {
        return None;
    }
    if let Some(text) = version["deprecationWarning"].as_str() {
        return Some(text.to_owned());
    }
    let group = definition["spec"]["group"].as_str()?;
    let name = version["name"].as_str()?;
    let mut text = format!("{group}/{name} {kind} is deprecated");
    let versions = definition["spec"]["versions"].as_array().into_iter().flatten();
    let better = versions.filter(|v| v["served"] == true && v["deprecated"] != true).filter_map(|v| v["name"].as_str());
    if let Some(better) = better.max_by_key(|name| version_order(name))
        && version_order(better) > version_order(name)
    {
        text.push_str(&format!("; use {group}/{better} {kind}"));
    }
    Some(text)
}

/// Versions by preference: `v2` over `v1` over `v1beta2` over `v1alpha1` over anything else. The greatest is preferred.
pub fn version_order(name: &str) -> (u8, u64, u64, std::cmp::Reverse<String>) {
    let parse = || {
        let rest = name.strip_prefix('v')?;
        let end = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
        let major: u64 = rest[..end].parse().ok().filter(|_| !rest.starts_with('0'))?;
        let (stage, minor) = match &rest[end..] {
            "" => (3, ""),
            tail if tail.starts_with("beta") => (2, &tail[4..]),
            tail if tail.starts_with("alpha") => (1, &tail[5..]),
            _ => return None,
        };
        let minor: u64 = if minor.is_empty() && stage == 3 { 0 } else { minor.parse().ok()? };
        Some((stage, major, minor))
    };
    let (stage, major, minor) = parse().unwrap_or_default();
    (stage, major, minor, std::cmp::Reverse(name.to_owned()))
}

impl Kind for CustomResource {
    fn info(&self) -> &KindInfo {
        &self.info
    }

    fn strategy(&self) -> &Strategy {
        const METADATA_RESET: Strategy = Strategy { reset_fields: &[("status", strategy::METADATA_AND_SPEC)], ..Strategy::DEFAULT };
        if self.minor.has(Gate::StatusMetadataOwnership) { &METADATA_RESET } else { &Strategy::DEFAULT }
    }

    fn schema(&self) -> Option<Schema> {
        Some(self.schema.structure().clone())
    }

    fn default(&self, object: &mut Value) {
        defaulting::whole_numbers(object);
        self.schema.apply_defaults(object);
        normalise(object, self.schema.structure());
    }

    fn prepare_create(&self, object: &mut Value, cx: &RequestContext<'_>) -> Verdict {
        self.prepare_write(object, None, cx).verdict
    }

    fn prepare_update(&self, new: &mut Value, old: &Value, cx: &RequestContext<'_>) -> Verdict {
        self.prepare_write(new, Some(old), cx).verdict
    }

    fn prepare_write(&self, new: &mut Value, old: Option<&Value>, cx: &RequestContext<'_>) -> Prepared {
        let status_of = old.filter(|_| cx.subresource == "status");
        match status_of {
            Some(old) => {
                restore(new, old, |name| name != "metadata" && (name != "status" || !self.has_status));
                if let Some(metadata) = old.get("metadata") {
                    restore(&mut new["metadata"], metadata, |name| name != "managedFields");
                }
            }
            None if self.has_status => restore(new, old.unwrap_or(&Value::Null), |name| name == "status"),
            None => {}
        }
        // To rules, a write to the status changes no metadata, not even the managed fields.
        let stored = status_of.filter(|_| self.schema.rules().sees_metadata()).and_then(|old| old.get("metadata"));
        let own = stored.map(|stored| std::mem::replace(&mut new["metadata"], stored.clone()));
        let verdict = self.check(new, old, cx.subresource);
        if let Some(own) = own {
            new["metadata"] = own;
        }
        gates::settle(verdict, Vec::new(), scalars::gate_of, self.minor)
    }

    fn keeps_managed_fields(&self) -> bool {
        true
    }

    fn spec_changed(&self, new: &Value, old: &Value) -> bool {
        let own = |key: &str| !matches!(key, "metadata" | "apiVersion" | "kind") && (key != "status" || !self.has_status);
        let [new, old] = [new, old].map(|object| object.as_object().into_iter().flatten().filter(move |(key, _)| own(key)));
        new.ne(old)
    }

    fn columns(&self) -> &[Column] {
        self.columns.headers()
    }

    fn row(&self, object: &Value, now: Timestamp) -> Vec<Value> {
        self.columns.row(object, now)
    }

    fn selectable_fields(&self, object: &Value) -> Vec<(&'static str, String)> {
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        self.selectable.iter().map(|(name, path)| (*name, path.find(object).filter(|v| !v.is_null()).map(text).unwrap_or_default())).collect()
    }

    fn selectable_names(&self) -> &[&'static str] {
        &self.selectable_names
    }

    fn is_custom(&self) -> bool {
        true
    }

    fn complete(&self, object: &mut Value) {
        let lies_in = object["apiVersion"].as_str().unwrap_or_default();
        let Some(version) = self.versions.find(lies_in) else { return };
        prune(object, version.schema.structure());
        version.schema.apply_defaults(object);
    }

    fn to_stored(&self, object: &mut Value) {
        set_api_version(object, &self.versions.storage);
        if let Some(version) = self.versions.find(&self.versions.storage).filter(|version| version.api_version != self.api_version) {
            prune(object, version.schema.structure());
        }
    }

    fn to_served(&self, object: &mut Value) {
        if object["apiVersion"] != self.api_version.as_str() {
            set_api_version(object, &self.api_version);
            prune(object, self.schema.structure());
        }
    }

    fn is_equivalent_to(&self, api_version: &str) -> bool {
        self.versions.webhook.is_none() && self.versions.find(api_version).is_some_and(|version| Arc::ptr_eq(&version.schema, &self.schema))
    }

    fn conversion(&self) -> Option<&conversion::Webhook> {
        self.versions.webhook.as_ref()
    }

    fn scale(&self) -> Option<&ScalePaths> {
        self.scale.as_ref()
    }

    fn props(&self) -> Option<&Value> {
        Some(self.schema.props())
    }

    fn deprecation(&self) -> Option<&str> {
        self.deprecation.as_deref()
    }
}

/// Makes the selected fields of `new` those of `old`. Copies only the ones that differ.
fn restore(new: &mut Value, old: &Value, is_selected: impl Fn(&str) -> bool) {
    let Some(fields) = new.as_object_mut() else { return new.clone_from(old) };
    fields.retain(|name, _| !is_selected(name) || old.get(name).is_some());
    for (name, value) in old.as_object().into_iter().flatten() {
        if is_selected(name) && fields.get(name) != Some(value) {
            fields.insert(name.clone(), value.clone());
        }
    }
}

fn set_api_version(object: &mut Value, api_version: &str) {
    if let Some(fields) = object.as_object_mut() {
        fields.insert("apiVersion".to_owned(), api_version.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn versions_are_preferred_as_upstreams() {
        let mut names = vec!["v1alpha1", "foo10", "v1", "v11beta2", "v10", "v12alpha1", "v3beta1", "foo1", "v2"];
        names.sort_by_key(|name| std::cmp::Reverse(version_order(name)));
        assert_eq!(names, ["v10", "v2", "v1", "v11beta2", "v3beta1", "v12alpha1", "v1alpha1", "foo1", "foo10"]);
    }

    fn definition() -> Value {
        let props = |fields: Value| json!({"openAPIV3Schema": {"type": "object", "properties": fields}});
        json!({
            "spec": {"group": "k.example.com", "scope": "Namespaced", "versions": [
                {"name": "v1", "served": true, "storage": false, "deprecated": true, "schema": props(json!({"a": {"type": "string", "default": "one"}}))},
                {"name": "v2", "served": true, "storage": true,
                    "schema": props(json!({"a": {"type": "string"}, "b": {"type": "string", "default": "two"}}))},
                {"name": "v3alpha1", "served": false, "storage": false, "schema": props(json!({}))},
            ]},
            "status": {"acceptedNames": {"plural": "things", "singular": "thing", "kind": "Thing", "listKind": "ThingList"}},
        })
    }

    #[test]
    fn versions_prune_and_default_by_their_own_schema() {
        let entries = entries(Minor::UNRECORDED, &definition());
        assert_eq!(entries.iter().map(|e| (e.version, e.other_version().is_some())).collect::<Vec<_>>(), [("v1", true), ("v2", false)]);
        let (v1, v2) = (entries[0].kind().unwrap(), entries[1].kind().unwrap());
        assert_eq!(v1.deprecation(), Some("k.example.com/v1 Thing is deprecated; use k.example.com/v2 Thing"));
        let read = |kind: &dyn Kind, stored: &Value| {
            let mut object = stored.clone();
            kind.complete(&mut object);
            kind.to_served(&mut object);
            object
        };
        let thing = |version: &str, fields: Value| {
            let mut object = json!({"apiVersion": format!("k.example.com/{version}"), "kind": "Thing", "metadata": {"name": "t"}});
            object.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
            object
        };
        let mut stored = thing("v1", json!({"a": "x"}));
        v1.to_stored(&mut stored);
        assert_eq!(stored, thing("v2", json!({"a": "x"})));
        assert_eq!(read(&**v2, &stored), thing("v2", json!({"a": "x", "b": "two"})), "a default shows when the object is read");
        assert_eq!(read(&**v1, &stored), thing("v1", json!({"a": "x"})), "and is gone where it is not known");
        let older = thing("v1", json!({}));
        assert_eq!(read(&**v2, &older), thing("v2", json!({"a": "one"})), "defaults are those of the version that the object lies in");
    }
}
