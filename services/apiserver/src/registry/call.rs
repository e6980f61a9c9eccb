//! A routed request. The verbs take from it the few inputs that each of their phases needs.

use std::sync::Arc;

use bytes::Bytes;
use http::{HeaderMap, Uri};
use parking_lot::Mutex;
use wheelhouse_access::{Attributes, User};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::{RequestContext, Requester};
use wheelhouse_mvcc::Fence;
use wheelhouse_objects::resource::{Catalogue, Resource, Route};
use wheelhouse_schema::Minor;

use super::cluster_hooks::ClusterHooks;
use super::fields::FieldManager;
use super::validation::Validator;
use super::write::ObjectRef;
use crate::encode::{Form, RowObject};
use crate::quota::Quota;
use crate::request::media::{self, Media};
use crate::request::path::RequestInfo;
use crate::request::query::Query;
use crate::request::{Answer, decode};
use crate::security::AuditTrail;
use crate::server::{ApiServer, Streaming};

/// An authenticated, authorized and routed request.
pub struct Call<'a> {
    pub server: &'a Arc<ApiServer>,
    pub user: &'a User,
    pub info: &'a RequestInfo,
    pub route: &'a Route,
    pub query: &'a Query,
    pub headers: &'a HeaderMap,
    /// As sent.
    pub uri: &'a Uri,
    pub body: &'a Bytes,
    /// Set for long-running requests.
    pub streaming: Option<&'a Streaming>,
    pub now: Timestamp,
    /// The leadership that the write is bound to.
    pub fence: Option<Fence>,
    /// Randomness of this request; a retry uses the same.
    pub seed: u64,
    /// Texts for `Warning` headers.
    pub warnings: &'a Mutex<Vec<String>>,
    /// Collects the audit event.
    pub trail: &'a AuditTrail,
    /// `None` for a restore, whose objects were stored before.
    pub decoded: Option<&'a crate::transit::decoded::Decoded<'a>>,
}

impl<'a> Call<'a> {
    pub fn resource(&self) -> &'a Arc<Resource> {
        &self.route.resource
    }

    /// The minor that the request began with.
    pub fn minor(&self) -> Minor {
        self.resource().minor
    }

    /// The built-in kinds of that minor.
    pub fn catalogue(&self) -> &'a Catalogue {
        self.server.shared.catalogue_of(self.minor())
    }

    /// Empty for cluster-scoped objects.
    pub fn namespace(&self) -> &'a str {
        self.info.object_namespace()
    }

    pub fn name(&self) -> &'a str {
        self.info.path_name()
    }

    pub fn subresource(&self) -> &'static str {
        self.route.subresource_name()
    }

    pub fn key(&self) -> Bytes {
        self.resource().key(self.namespace(), self.name())
    }

    pub fn warn(&self, texts: impl IntoIterator<Item = String>) {
        self.warnings.lock().extend(texts);
    }

    /// Negotiates the form of the response.
    pub fn form(&self) -> Answer<Form> {
        let media = match self.resource() {
            resource if resource.protobuf => media::negotiate(self.headers, true),
            resource if resource.is_custom() => media::negotiate_custom(self.headers),
            _ => media::negotiate_without_protobuf(self.headers),
        };
        self.form_in(media?)
    }

    pub fn form_in(&self, media: Media) -> Answer<Form> {
        let row_object = if matches!(media.view, media::View::Table { .. }) { RowObject::parse(self.query)? } else { RowObject::default() };
        Ok(Form { resource: Arc::clone(self.resource()), media, row_object, now: self.now, verified: Arc::clone(&self.server.storage.verified) })
    }

    /// The facts of the request that a kind's hooks receive.
    pub fn context(&self) -> RequestContext<'_> {
        let entry = &self.resource().entry;
        let User { name, uid, groups, extra } = self.user;
        let user = Some(Requester { name, uid, groups, extra: Some(extra) });
        RequestContext {
            now: self.now,
            minor: self.minor(),
            user,
            seed: self.seed,
            subresource: self.subresource(),
            group: entry.group,
            version: entry.version,
            raw: None,
        }
    }

    /// The type and schema that the body must have.
    pub fn expected(&self) -> decode::Expected<'a> {
        decode::Expected::of(self.resource())
    }

    /// The request as authorization and admission see it.
    pub fn attributes(&self) -> Attributes<'_> {
        self.info.attributes(self.user)
    }

    /// The object that the path names.
    pub fn target(&self) -> ObjectRef<'a> {
        ObjectRef { resource: self.resource(), namespace: self.namespace(), name: self.name() }
    }

    pub fn field_manager<'s>(&'s self, name: &'s str) -> FieldManager<'s> {
        FieldManager { server: self.server, resource: self.resource(), subresource: self.subresource(), name, now: self.now }
    }

    /// The metric leaves out the leader's controllers, whose requests a tenant cannot change.
    pub(crate) fn warn_deprecated(&self, warning: &str) {
        self.warn([warning.to_owned()]);
        if self.fence.is_none() {
            self.server.metrics.deprecated_api_requested(self.info);
        }
    }

    pub(super) fn validator(&self, dry_run: bool) -> Validator<'_> {
        let (request, cluster) = (self.context(), self.cluster_hooks(dry_run));
        Validator { resource: self.resource(), request, cluster, server: self.server, headers: self.headers }
    }

    pub(super) fn cluster_hooks(&self, dry_run: bool) -> ClusterHooks<'_> {
        let strategy = self.resource().strategy();
        // Only an allocator needs the node ports, so other writes do not read the settings.
        let network = if strategy.allocator.is_some() { self.server.service_network() } else { self.server.config.services.clone() };
        ClusterHooks { strategy, namespace: self.namespace(), network, now: self.now, seed: self.seed, dry_run }
    }

    pub(super) fn quota(&self) -> Quota<'_> {
        Quota { role: self.resource().strategy().quota, namespace: self.namespace(), attributes: self.attributes(), now: self.now, seed: self.seed }
    }
}
