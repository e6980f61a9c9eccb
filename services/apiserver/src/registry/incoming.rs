//! The decoding step that every write shares.
//!
//! ```text
//! request body ----.
//! patch result ----+--> decode against the schema --> default --> Incoming --> create, update
//! apply result ----'
//! ```
//!
//! Decoding prunes unknown fields, turns nulls into zero values, and parses quantities, times and base64. The sources differ only in how they
//! report a failure. Create and update accept only an [`Incoming`], which only this module constructs, so a verb cannot skip the step.

use parking_lot::Mutex;
use serde_json::{Map, Value};
use wheelhouse_meta::Status;
use wheelhouse_meta::field::{BadValue, ErrorList, FieldError, Path};
use wheelhouse_meta::object::Object;
use wheelhouse_meta::patch::check_convertible;
use wheelhouse_objects::resource::Resource;
use wheelhouse_schema::{ApiTime, FieldValidation, Layout};

use super::Call;
use super::patcher::{Patcher, conversion_error};
use crate::request::decode::{self, Expected};
use crate::request::{Answer, media};

/// A decoded and defaulted object in the served version.
#[derive(Clone, derive_more::Deref, derive_more::DerefMut)]
pub struct Incoming {
    #[deref]
    #[deref_mut]
    object: Value,
    sent: AsSent,
}

impl Incoming {
    /// Decodes the body of a POST or PUT. Fails with 400.
    pub fn from_body(call: &Call<'_>, validation: FieldValidation) -> Answer<Self> {
        let decoded = decode::body(call.body, media::body_encoding(call.headers)?, call.expected(), validation)?;
        // A write to the status takes everything else from the stored object, the kind too.
        if let Some(kind) = decoded.other_kind.filter(|_| call.subresource() != "status") {
            return Err(decode::wrong_kind(&kind, &decoded.object, call.expected()).into());
        }
        call.warn(decoded.warnings);
        Self::defaulted(call, decoded.object)
    }

    /// Patches the live object and decodes the result. Fails with 422.
    pub fn from_patch(call: &Call<'_>, patcher: Patcher, live: &Value, validation: FieldValidation) -> Answer<Self> {
        Self::defaulted(call, patcher.patch(call, live, call.expected(), validation)?)
    }

    /// Decodes the result of a server-side apply. Fails with 500, as kube-apiserver does.
    pub fn from_apply(call: &Call<'_>, merged: Value) -> Answer<Self> {
        Self::defaulted(call, decode_applied(call, merged, call.expected())?)
    }

    /// The same for an existing object. The kind's large field, often hundreds of kilobytes, is not decoded again if it is unchanged.
    pub fn from_reapply(call: &Call<'_>, live: &Value, mut merged: Value) -> Answer<Self> {
        // Kubernetes does not default an unchanged object. A default that the storage version drops
        // would otherwise count as a change each time.
        if call.resource().is_custom() && super::changes::only_managers_differ(&merged, live) {
            return Self::from_live(call, merged);
        }
        let Some(field) = call.resource().strategy().large_spec_field else { return Self::from_apply(call, merged) };
        let large = merged.get_mut("spec").and_then(|spec| spec.get_mut(field));
        let unchanged = large.filter(|new| **new == live["spec"][field]).map(Value::take);
        let mut incoming = Self::from_apply(call, merged)?;
        if let Some(value) = unchanged {
            incoming.object["spec"][field] = value;
        }
        Ok(incoming)
    }

    /// Decodes a live object that a subresource has edited. The object already has its defaults.
    pub fn from_live(call: &Call<'_>, edited: Value) -> Answer<Self> {
        let decoded = decode::prune(edited, call.expected(), FieldValidation::Ignore).map_err(Status::internal_error)?;
        Ok(Self { object: decoded.object, sent: AsSent::default() })
    }

    /// Converts the object to the version that the registry works in.
    pub fn into_stored(mut self, resource: &Resource) -> (Value, AsSent) {
        resource.to_stored(&mut self.object);
        (self.object, self.sent)
    }

    fn defaulted(call: &Call<'_>, mut object: Value) -> Answer<Self> {
        call.decoded.map_or(Ok(()), |decoded| decoded.charge(&object, call.resource().is_custom()))?;
        let empty_map = call.resource().strategy().keeps_sent_empty.filter(|name| object[*name].as_object().is_some_and(Map::is_empty));
        let sent = AsSent { empty_map, ..AsSent::of(&object) };
        // An empty list clears all managers, but the canonical form would drop it.
        let clears_managers = object["metadata"]["managedFields"].as_array().is_some_and(Vec::is_empty);
        call.resource().default(&mut object);
        if clears_managers {
            object.metadata_mut().insert("managedFields".into(), Value::Array(Vec::new()));
        }
        Ok(Self { object, sent })
    }
}

/// The body for each attempt of a write. Retries are rare, so they decode it again and the first attempt needs no copy.
pub struct Replay(Mutex<Option<Incoming>>);

impl Replay {
    pub fn new(first: Incoming) -> Self {
        Self(Mutex::new(Some(first)))
    }

    /// `decode` must repeat what produced the first object. Its warnings are dropped, because the request already has them.
    pub fn take(&self, call: &Call<'_>, decode: impl FnOnce() -> Answer<Incoming>) -> Answer<Incoming> {
        if let Some(first) = self.0.lock().take() {
            return Ok(first);
        }
        let warnings = call.warnings.lock().len();
        let decoded = decode();
        call.warnings.lock().truncate(warnings);
        decoded
    }
}

/// Details of the request that defaulting erases but validation needs.
#[derive(Clone, Default)]
pub struct AsSent {
    /// The paths of empty lists and maps, each with its JSON.
    empty: Vec<(String, &'static str)>,
    pub has_labels: bool,
    /// The kind's `keeps_sent_empty`, if that map was empty.
    pub empty_map: Option<&'static str>,
}

impl AsSent {
    /// These limits bound the work for a large request. An empty value beyond them is quoted as null.
    const MAX_EMPTY: usize = 32;
    const MAX_DEPTH: usize = 8;
    const MAX_KEY_BYTES: usize = 64;

    fn of(object: &Value) -> Self {
        let mut sent = Self { has_labels: object.labels().is_some_and(|labels| !labels.is_empty()), ..Self::default() };
        sent.find_empty(&object["spec"], &Path::new("spec"), 1);
        sent
    }

    fn find_empty(&mut self, value: &Value, path: &Path<'_>, depth: usize) {
        match value {
            _ if depth > Self::MAX_DEPTH || self.empty.len() == Self::MAX_EMPTY => {}
            Value::Array(items) if items.is_empty() => self.empty.push((path.to_string(), "[]")),
            Value::Object(fields) if fields.is_empty() => self.empty.push((path.to_string(), "{}")),
            Value::Array(items) => items.iter().enumerate().for_each(|(index, item)| self.find_empty(item, &path.index(index), depth + 1)),
            Value::Object(fields) => {
                for (name, field) in fields.iter().filter(|(name, _)| name.len() <= Self::MAX_KEY_BYTES) {
                    self.find_empty(field, &path.child(name), depth + 1);
                }
            }
            _ => {}
        }
    }

    /// Makes errors quote the values as they were sent.
    pub fn restore_values(self, errors: ErrorList) -> impl Iterator<Item = FieldError> {
        errors.into_iter().map(move |mut error| {
            // An error at the spec itself quotes one of its fields.
            if let Some((_, json)) = self.empty.iter().find(|(path, _)| *path == error.field && path != "spec")
                && error.bad_value.to_string() == "null"
            {
                error.bad_value = BadValue::Text((*json).to_owned());
            }
            error
        })
    }
}

/// Decodes the result of a server-side apply to an object or to its Scale.
pub fn decode_applied(call: &Call<'_>, mut merged: Value, expected: Expected<'_>) -> Answer<Value> {
    // Kubernetes reads a malformed time of an applied custom resource as unset.
    for field in ["creationTimestamp", "deletionTimestamp"] {
        if expected.custom && ApiTime::parse(merged.meta_text(field), Layout::Seconds).is_err() {
            merged.metadata_mut().remove(field);
        }
    }

    let kind = merged.group_version_kind().unwrap_or_default();
    let decoded = decode::prune(merged, expected, FieldValidation::Ignore).map_err(|why| {
        // The live object decodes, so the fault is in the body. Parsing it again spares a valid request a copy.
        let applied = crate::yaml::parse(call.body).map(|document| document.value).unwrap_or_default();
        let name = format!("{}/{}", applied.namespace(), applied.name());
        let why = check_convertible(&applied, expected.schema).err().filter(|_| !expected.custom).unwrap_or_else(|| conversion_error(why));
        let cause = format!("unable to convert unstructured object to {kind}: {why}");
        Status::plain(format!("failed to convert new object ({name}; {kind}) to proper version: {cause}"))
    })?;
    Ok(decoded.object)
}

/// Decodes and defaults an object that a mutating webhook or policy has changed.
pub fn decode_mutated(resource: &Resource, mutated: Value) -> Result<Value, String> {
    let mut object = decode::prune(mutated, Expected::of(resource), FieldValidation::Ignore)?.object;
    resource.default(&mut object);
    decode::set_type(&mut object, &resource.api_version, resource.info().kind);
    Ok(object)
}
