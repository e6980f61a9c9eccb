//! Admission: what a cluster's own rules change in a write and what they refuse.
//!
//! ```text
//! decoded, defaulted object -> mutate (every mutating plugin, in order) -> validation -> validate (every validating plugin) -> store
//! ```
//!
//! A plugin is a function of the request, the object and what [`Lookups`] finds. It keeps nothing between requests.

mod aws_role;
pub mod certificates;
mod declared_features;
mod extended_resources;
mod ingress_class;
mod limit_ranger;
mod namespace_lifecycle;
pub mod node_groups;
pub mod node_restriction;
pub mod owner_references;
mod plugin;
mod pod;
mod pod_certificates;
mod pod_resize;
mod pod_security;
mod policies;
mod priority;
pub mod quota;
pub mod resources;
mod runtime_class;
pub mod server;
mod service_account;
mod storage_class;
mod storage_objects;
mod taints;
mod topology_labels;
pub mod webhooks;

pub use plugin::Plugin;
use server::Server;
pub use service_account::awaited_account;

use std::collections::BTreeMap;

use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_meta::{GroupResource, Status};
use wheelhouse_schema::Gate;

use crate::attributes::{Attributes, Target};
use crate::lookups::{Answer, Lookups};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Create,
    Update,
    Delete,
    /// `exec`, `attach`, `portforward` and `proxy`.
    Connect,
}

impl Operation {
    /// As rules and reviews spell it.
    fn name(self) -> &'static str {
        match self {
            Self::Create => "CREATE",
            Self::Update => "UPDATE",
            Self::Delete => "DELETE",
            Self::Connect => "CONNECT",
        }
    }
}

/// What the plugins say beside their verdict.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Notes {
    /// Texts for `Warning` headers.
    pub warnings: Vec<String>,
    /// For the audit event.
    pub annotations: BTreeMap<String, String>,
}

impl Notes {
    /// The first note under a key counts, as upstream's.
    pub fn annotate(&mut self, key: impl Into<String>, value: impl Into<String>) {
        self.annotations.entry(key.into()).or_insert_with(|| value.into());
    }
}

/// A write, as the plugins see it.
#[derive(Clone, Debug)]
pub struct Request<'a> {
    pub attributes: &'a Attributes<'a>,
    pub operation: Operation,
    /// The stored object, for updates and deletes of one object.
    pub old: Option<&'a Value>,
    pub dry_run: bool,
    pub now: Timestamp,
    /// Randomness for generated names. The same request admitted again (after a conflict) should carry the same seed.
    pub seed: u64,
    pub server: &'a dyn Server,
}

impl<'a> Request<'a> {
    pub fn resource(&self) -> &'a str {
        match self.attributes.target {
            Target::Resource { resource, .. } => resource,
            Target::Path(_) => "",
        }
    }

    pub fn group(&self) -> &'a str {
        match self.attributes.target {
            Target::Resource { group, .. } => group,
            Target::Path(_) => "",
        }
    }

    pub fn subresource(&self) -> &'a str {
        match self.attributes.target {
            Target::Resource { subresource, .. } => subresource,
            Target::Path(_) => "",
        }
    }

    /// Whether the request is for `resource` of `group` itself, not for a subresource.
    pub fn is(&self, group: &str, resource: &str) -> bool {
        self.group() == group && self.resource() == resource && self.subresource().is_empty()
    }

    /// Whether the cluster's minor turns the gate on.
    pub fn has(&self, gate: Gate) -> bool {
        self.server.minor().has(gate)
    }

    /// The name in the path, or for a create the name in the object.
    fn name_of(&self, object: Option<&'a Value>) -> &'a str {
        match self.attributes.name() {
            "" => object.map_or("", |object| pod::text(&object["metadata"], "name")),
            name => name,
        }
    }

    /// A plugin's refusal: `pods "x" is forbidden: WHY`, with the name that the object will have as far as it is known.
    pub fn forbidden(&self, object: Option<&Value>, why: impl std::fmt::Display) -> Box<Status> {
        let from_object = |key: &str| object.and_then(|o| o["metadata"][key].as_str()).filter(|s| !s.is_empty());
        let name = Some(self.attributes.name()).filter(|n| !n.is_empty()).or_else(|| from_object("name")).or_else(|| from_object("generateName"));
        let resource = GroupResource::new(self.group(), self.resource());
        Box::new(Status::forbidden(&resource, name.unwrap_or("Unknown"), why))
    }
}

/// Runs the mutating plugins in upstream's order.
pub fn mutate(request: &Request<'_>, object: &mut Value, lookups: &dyn Lookups) -> Answer<()> {
    let runs = |plugin| request.server.runs(plugin);
    if runs(Plugin::NamespaceLifecycle) {
        namespace_lifecycle::check(request, Some(object), lookups)?;
    }
    if runs(Plugin::LimitRanger) {
        limit_ranger::mutate(request, object, lookups);
    }
    if runs(Plugin::ServiceAccount) {
        service_account::mutate(request, object, lookups)?;
    }
    if runs(Plugin::TaintNodesByCondition) {
        taints::taint_new_node(request, object);
    }
    if runs(Plugin::Priority) {
        priority::mutate(request, object, lookups)?;
    }
    if runs(Plugin::DefaultTolerationSeconds) {
        taints::default_tolerations(request, object);
    }
    if runs(Plugin::DefaultStorageClass) {
        storage_class::mutate(request, object, lookups);
    }
    if runs(Plugin::StorageObjectInUseProtection) {
        storage_objects::protect(request, object);
    }
    if runs(Plugin::RuntimeClass) {
        runtime_class::mutate(request, object, lookups)?;
    }
    if runs(Plugin::DefaultIngressClass) {
        ingress_class::mutate(request, object, lookups);
    }
    topology_labels::mutate(request, object, lookups);
    // Policies are still stored for a moment after a rollback.
    if request.has(Gate::MutatingAdmissionPolicy) && runs(Plugin::MutatingAdmissionPolicy) {
        policies::mutate(request, object, lookups)
    } else {
        Ok(())
    }
}

/// Whether [`mutate`] can fail after it has changed the object. Only then does a caller need a copy to try again.
pub fn may_fail_halfway(request: &Request<'_>, lookups: &dyn Lookups) -> bool {
    (request.operation == Operation::Create && request.is("", "pods")) || policies::has_mutating(lookups)
}

/// Runs the validating plugins in upstream's order. `object` is `None` for deletes. The notes hold for a refused request too.
pub fn validate(request: &Request<'_>, object: Option<&Value>, lookups: &dyn Lookups, notes: &mut Notes) -> Answer<()> {
    let runs = |plugin| request.server.runs(plugin);
    if runs(Plugin::NamespaceLifecycle) {
        namespace_lifecycle::check(request, object, lookups)?;
    }
    if let Some(object) = object {
        if runs(Plugin::LimitRanger) {
            limit_ranger::validate(request, object, lookups)?;
        }
        if runs(Plugin::ServiceAccount) {
            service_account::validate(request, object, lookups)?;
        }
        if runs(Plugin::PodSecurity) {
            pod_security::validate(request, object, lookups, notes)?;
        }
        if runs(Plugin::Priority) {
            priority::validate(request, object, lookups)?;
        }
        if runs(Plugin::PersistentVolumeClaimResize) {
            storage_objects::check_growth(request, object, lookups)?;
        }
        if runs(Plugin::RuntimeClass) {
            runtime_class::validate(request, object, lookups)?;
        }
        declared_features::validate(request, object, lookups)?;
        pod_resize::validate(request, object, lookups)?;
        node_groups::validate(request, object)?;
    } else {
        priority::check_delete(request)?;
    }
    if runs(Plugin::ValidatingAdmissionPolicy) { policies::validate(request, object, lookups, notes) } else { Ok(()) }
}

#[cfg(test)]
mod minor_tests;
#[cfg(test)]
mod tests;
