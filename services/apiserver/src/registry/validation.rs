//! The validation phase. The kind resets what the request may not write and validates the rest; the registry validates the metadata.

use std::sync::Arc;

use http::HeaderMap;
use http::header::USER_AGENT;
use serde_json::{Value, json};
use wheelhouse_kinds::RequestContext;
use wheelhouse_kinds::kind::Prepared;
use wheelhouse_meta::Status;
use wheelhouse_meta::field::ErrorList;
use wheelhouse_meta::object::Object;
use wheelhouse_objects::metadata;
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::version::Sender;
use wheelhouse_schema::Gate;

use super::cluster_hooks::ClusterHooks;
use super::incoming::AsSent;
use super::{changes, meta};
use crate::request::Answer;
use crate::server::ApiServer;

pub struct Validator<'a> {
    pub resource: &'a Resource,
    pub request: RequestContext<'a>,
    pub cluster: ClusterHooks<'a>,
    pub server: &'a Arc<ApiServer>,
    pub headers: &'a HeaderMap,
}

impl Validator<'_> {
    /// Returns the kind's warnings, or fails with 422.
    pub fn validate_create(&self, object: &mut Value, sent: AsSent) -> Answer<Vec<String>> {
        let own_labels = if sent.has_labels && self.resource.strategy().keeps_sent_labels { object.labels().cloned() } else { None };
        let Prepared { verdict, refused_next } = self.prepare(object, None);
        if let Some(labels) = own_labels {
            object.metadata_mut().insert("labels".into(), Value::Object(labels));
        }
        let mut errors = metadata::check_new(self.resource, object);
        errors.extend(self.cluster.validate(object, None, &self.server.storage));
        errors.extend(sent.restore_values(verdict.errors));
        self.reject_if_any(object, &errors)?;
        self.reject_if_any(object, &meta::check_own_name(self.resource, object))?;
        self.count_refusals(object, &refused_next);
        Ok(verdict.warnings)
    }

    /// Returns the kind's warnings, or fails with 422. `forbidden` adds to the errors of an invalid
    /// object, which admission never sees.
    pub fn validate_update(&self, new: &mut Value, old: &Value, sent: AsSent, forbidden: impl FnOnce(&Value) -> ErrorList) -> Answer<Vec<String>> {
        if let Some(name) = sent.empty_map.filter(|name| new[*name].is_null()) {
            new[name] = json!({});
        }
        // Field ownership is already decided. A kind that restores the old metadata must not undo it.
        let saved = (!self.resource.kind().keeps_managed_fields()).then(|| new.metadata_mut().get("managedFields").cloned());
        let Prepared { verdict, refused_next } = self.prepare(new, Some(old));
        match saved {
            Some(Some(managed)) => new.metadata_mut().insert("managedFields".into(), managed),
            Some(None) => new.metadata_mut().remove("managedFields"),
            None => None,
        };
        let mut errors = meta::check_update(self.resource, self.request.subresource, new, old);
        errors.extend(self.cluster.validate(new, Some(old), &self.server.storage));
        if !verdict.errors.is_empty() {
            errors.extend(forbidden(new));
        }
        // An object that an older build stored may be invalid by now. That must not block its deletion.
        if self.resource.is_custom() || !changes::only_removes_finalizers(new, old) {
            errors.extend(sent.restore_values(verdict.errors));
        }
        self.reject_if_any(new, &errors)?;
        self.count_refusals(new, &refused_next);
        Ok(verdict.warnings)
    }

    /// Notes a valid write that the next minor would refuse because of `rules`, for the upgrade's check.
    fn count_refusals(&self, object: &Value, rules: &[Gate]) {
        if rules.is_empty() || self.cluster.dry_run {
            return;
        }
        let Some(next) = self.resource.minor.next() else { return };
        let separator = if object.namespace().is_empty() { "" } else { "/" };
        let object = format!("{} {}{separator}{}", self.resource.info().kind, object.namespace(), object.name());
        let agent = self.headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default();
        let user = self.request.user.map_or("", |user| user.name);
        self.server.refusals.count(Sender { user, agent, object: &object, id: self.request.seed }, next, rules);
    }

    fn prepare(&self, new: &mut Value, old: Option<&Value>) -> Prepared {
        let prepare = |new: &mut Value| self.resource.kind().prepare_write(new, old, &self.request);
        let prepared = prepare(new);
        if !prepared.verdict.errors.is_empty()
            && self.request.subresource.is_empty()
            && self.cluster.preview_allocation(new, old, &self.server.storage)
        {
            return prepare(new);
        }
        prepared
    }

    fn reject_if_any(&self, object: &Value, errors: &ErrorList) -> Answer<()> {
        if errors.is_empty() { Ok(()) } else { Err(Status::invalid(&self.resource.group_kind, object.name(), errors).into()) }
    }
}
