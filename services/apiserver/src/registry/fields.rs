//! Managed fields: who owns what after a write.

use std::sync::Arc;

use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_meta::apply::{self, Manager, Versions};
use wheelhouse_meta::object::Object;
use wheelhouse_objects::resource::Resource;
use wheelhouse_schema::Schema;

use crate::conversion;
use crate::request::Answer;
use crate::request::decode::{self, Expected};
use crate::server::ApiServer;

/// Tracks the fields that one manager writes. Objects are in the served version, and `live` is `None` for a create.
pub struct FieldManager<'a> {
    /// Converts objects for managers that wrote in another version.
    pub server: &'a ApiServer,
    pub resource: &'a Resource,
    pub subresource: &'a str,
    pub name: &'a str,
    pub now: Timestamp,
}

impl FieldManager<'_> {
    /// Takes ownership of the fields in which `new` differs from `live`.
    pub async fn update(&self, live: Option<&Value>, new: &mut Value) -> Answer<()> {
        let live = self.or_empty(live);
        let manager = self.manager();
        let versions = ServedVersions::of(self.server, self.resource);
        let object = std::mem::take(new);
        *new = if conversion::is_needed(self.resource) {
            Box::pin(versions.settled(|versions| apply::update(live, object.clone(), &manager, versions))).await?
        } else {
            apply::update(live, object, &manager, &versions)
        };
        Ok(())
    }

    /// Merges an applied configuration into `live`. Without `force`, fails with 409 if it changes a field of another manager.
    pub async fn apply(&self, live: Option<&Value>, applied: &Value, force: bool) -> Answer<Value> {
        let live = self.or_empty(live);
        let manager = self.manager();
        let versions = ServedVersions::of(self.server, self.resource);
        let merged = versions.settled(|versions| apply::apply(live, applied, &manager, force, versions)).await?;
        merged.map_err(|error| Box::new(error.into_status()))
    }

    /// Like [`Self::update`], for a subresource whose body has its own type.
    pub fn update_as(&self, body: Expected<'_>, live: &Value, new: Value) -> Value {
        let Expected { api_version, schema, .. } = body;
        let manager = Manager { api_version, reset_fields: &[], ..self.manager() };
        apply::update(live, new, &manager, &apply::SingleVersion { api_version, schema })
    }

    /// Like [`Self::apply`], for a subresource whose body has its own type.
    pub fn apply_as(&self, body: Expected<'_>, live: &Value, applied: &Value, force: bool) -> Answer<Value> {
        let Expected { api_version, schema, .. } = body;
        let manager = Manager { api_version, reset_fields: &[], ..self.manager() };
        let merged = apply::apply(live, applied, &manager, force, &apply::SingleVersion { api_version, schema });
        merged.map_err(|error| Box::new(error.into_status()))
    }

    fn manager(&self) -> Manager<'_> {
        let Self { resource, subresource, name, now, .. } = *self;
        let reset_fields = resource.strategy().reset_fields_of(resource.info(), subresource);
        Manager { name, api_version: &resource.api_version, subresource, reset_fields, now }
    }

    fn or_empty<'v>(&'v self, live: Option<&'v Value>) -> &'v Value {
        live.unwrap_or_else(|| self.resource.empty.get_or_init(|| empty(self.resource)))
    }
}

/// Records a change that the server itself makes to the status of a stored object.
pub fn record_status(resource: &Resource, before: &Value, after: &mut Value, now: Timestamp) {
    let api_version = &resource.stored_api_version;
    let reset_fields = resource.strategy().reset_fields_of(resource.info(), "status");
    let manager = Manager { name: "kube-apiserver", api_version, subresource: "status", reset_fields, now };
    *after = apply::update(before, std::mem::take(after), &manager, &apply::SingleVersion { api_version, schema: &resource.stored_schema });
}

/// The kind's object with nothing in it, as Go would write it.
fn empty(resource: &Resource) -> Value {
    let mut object = json!({});
    decode::set_type(&mut object, &resource.api_version, resource.info().kind);
    wheelhouse_schema::normalise(&mut object, &resource.schema);
    object.metadata_mut();
    object
}

/// The versions that one kind is served in.
struct ServedVersions<'a> {
    server: &'a ApiServer,
    resource: &'a Resource,
    /// The versions of a custom resource, which are no part of the catalogue.
    others: Vec<Arc<Resource>>,
    converted: conversion::Memo,
}

impl<'a> ServedVersions<'a> {
    fn of(server: &'a ApiServer, resource: &'a Resource) -> Self {
        let others =
            if resource.is_custom() { server.custom(resource.minor).versions(resource.info().group, resource.info().plural) } else { Vec::new() };
        Self { server, resource, others, converted: conversion::Memo::default() }
    }

    /// Runs a pure function of the versions until it has met nothing that a webhook still has to convert. It seldom runs more than once: only
    /// managers that wrote in another version make it look at one.
    async fn settled<T>(&self, run: impl Fn(&Self) -> T) -> Answer<T> {
        loop {
            let outcome = run(self);
            if !self.converted.learn(self.server, self.resource).await? {
                return Ok(outcome);
            }
        }
    }

    fn find(&self, api_version: &str) -> Option<&Resource> {
        let resource = self.resource;
        if resource.api_version == api_version {
            return Some(resource);
        }
        let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
        if let Some(other) = self.others.iter().find(|other| other.entry.group == group && other.entry.version == version) {
            return Some(other);
        }
        let found = self.server.shared.catalogue_of(resource.minor).find(group, version, resource.info().plural)?;
        (found.storage_index == resource.storage_index).then_some(found.as_ref())
    }
}

impl Versions for ServedVersions<'_> {
    fn schema(&self, api_version: &str) -> Option<&Schema> {
        self.find(api_version).map(|resource| &resource.schema)
    }

    fn convert(&self, object: &Value, api_version: &str) -> Option<Value> {
        let target = self.find(api_version)?;
        let mut object = object.clone();
        let source = self.find(object.api_version())?;
        if source.index == target.index {
            return Some(object);
        }
        if target.is_custom() {
            if conversion::is_needed(target) {
                return Some(self.converted.convert(object, api_version));
            }
            // Without a webhook only the type changes: what a version lacks is not taken out for the sake of who owns it.
            decode::set_type(&mut object, &target.api_version, target.info().kind);
            return Some(object);
        }
        source.to_stored(&mut object);
        target.to_served(&mut object);
        Some(object)
    }
}
