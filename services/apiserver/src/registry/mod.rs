//! One generic registry over all kinds.
//!
//! ```text
//! call -> decode, default -> managed fields -> mutating admission -> kind's preparation and validation -> validating admission
//!      -> one transaction (compare the object's revision and whatever else must hold) -> answer
//! ```
//!
//! Every write is a pure function from the current record to a [`write::Step`], run again when the record has changed meanwhile. Nothing is held
//! between reading and committing, and nothing is half done: an object and the addresses or budgets that belong to it are one transaction.

pub mod binding;
mod cluster_quota;
pub mod collection;
pub mod create;
pub mod delete;
mod device_access;
pub mod eviction;
pub mod fields;
mod finalizers;
pub mod get;
mod heartbeats;
mod incoming;
pub mod meta;
mod node_quota;
pub mod options;
pub mod patch;
mod patcher;
mod quota_status;
pub mod quotas;
pub mod scale;
pub mod scale_fields;
pub mod service_network;
pub mod service_ranges;
pub mod services;
pub mod surroundings;
pub mod turns;
pub mod update;
mod wording;
pub mod write;

use bytes::Bytes;
use http::{HeaderMap, StatusCode, Uri};
use parking_lot::Mutex;
use serde_json::Value;
use wheelhouse_access::admission::Operation;
use wheelhouse_access::{Attributes, User, admission};
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_kinds::{RequestContext, Requester};
use wheelhouse_mvcc::{Fence, Snapshot};

use surroundings::Surroundings;

use crate::conversion;
use crate::encode::{Form, Item, RowObject};
use crate::request::media::{self, Media};
use crate::request::path::RequestInfo;
use crate::request::query::Query;
use crate::request::{Answer, decode};
use crate::resource::{Resource, Route};
use crate::respond::Reply;
use crate::security::AuditTrail;
use crate::server::{ApiServer, Streaming};
use crate::webhooks::{self, Admission};

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// One request on its way through the registry.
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
    /// For requests that live as long as their client wants.
    pub streaming: Option<&'a Streaming>,
    pub now: Timestamp,
    /// The leadership that the write is bound to.
    pub fence: Option<Fence>,
    /// Randomness of this request; a retry uses the same.
    pub seed: u64,
    /// Texts for `Warning` headers.
    pub warnings: &'a Mutex<Vec<String>>,
    /// What the audit event will say.
    pub trail: &'a AuditTrail,
    /// Whether the labels of the object's template were sent as an empty map, which its canonical form does not tell from none.
    pub empty_labels: AtomicBool,
}

impl<'a> Call<'a> {
    pub fn resource(&self) -> &'a Arc<Resource> {
        &self.route.resource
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

    /// The form of this request's answer.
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

    /// What a kind may know of this request.
    pub fn context(&self) -> RequestContext<'_> {
        let entry = &self.resource().entry;
        let User { name, uid, groups, extra } = self.user;
        let user = Some(Requester { name, uid, groups, extra: Some(extra) });
        RequestContext {
            now: self.now,
            user,
            seed: self.seed,
            subresource: self.subresource(),
            group: entry.group,
            version: entry.version,
            raw: None,
        }
    }

    /// How addresses and ports are chosen for a Service in this request.
    pub fn allocation<'s>(&'s self, snapshot: &'s Snapshot, dry_run: bool) -> services::Choice<'s> {
        services::Choice { network: &self.server.config.services, snapshot, now: self.now, seed: self.seed, dry_run }
    }

    /// What a body of this resource must be.
    pub fn expected(&self) -> decode::Expected<'a> {
        decode::Expected::of(self.resource())
    }

    /// The words of authorization, for admission. `name` is the object's, which the path of a create does not have.
    pub fn attributes(&self) -> Attributes<'_> {
        self.info.attributes(self.user)
    }

    fn admission<'r>(
        &self,
        attributes: &'r Attributes<'r>,
        operation: Operation,
        old: Option<&'r Value>,
        dry_run: bool,
        surroundings: &'r Surroundings<'_>,
    ) -> admission::Request<'r> {
        admission::Request { attributes, operation, old, dry_run, now: self.now, seed: self.seed, server: surroundings }
    }

    /// Mutating admission.
    pub async fn admit_mutating(&self, operation: Operation, object: &mut Value, old: Option<&Value>, dry_run: bool) -> Answer<()> {
        let (attributes, surroundings) = (self.attributes(), Surroundings::of(self, operation));
        let request = self.admission(&attributes, operation, old, dry_run, &surroundings);
        self.admit_by_own_plugins(&request, &surroundings, object).await?;
        webhooks::mutate(Admission { call: self, request: &request, surroundings: &surroundings }, Some(object)).await
    }

    /// The part of mutating admission that asks nobody.
    pub async fn admit_by_own_plugins(&self, request: &admission::Request<'_>, surroundings: &Surroundings<'_>, object: &mut Value) -> Answer<()> {
        let original = conversion::is_needed(self.resource()).then(|| object.clone());
        loop {
            let admitted = self.server.security.admit_mutating(request, object).await;
            if !surroundings.learn().await? {
                return admitted;
            }
            if let Some(original) = &original {
                object.clone_from(original);
            }
        }
    }

    /// Validating admission; `object` is `None` for deletes, which mutating hooks may refuse as well.
    pub async fn admit_validating(&self, operation: Operation, object: Option<&Value>, old: Option<&Value>, dry_run: bool) -> Answer<()> {
        let (attributes, surroundings) = (self.attributes(), Surroundings::of(self, operation));
        let request = self.admission(&attributes, operation, old, dry_run, &surroundings);
        let admission = Admission { call: self, request: &request, surroundings: &surroundings };
        if operation == Operation::Delete {
            webhooks::mutate(admission, None).await?;
        }
        let (admitted, notes) = loop {
            let mut notes = admission::Notes::default();
            let admitted = self.server.security.admit_validating(&request, object, &mut notes).await;
            if !surroundings.learn().await? {
                break (admitted, notes);
            }
        };
        self.trail.annotated(notes.annotations);
        self.warn(notes.warnings);
        admitted?;
        webhooks::validate(admission, object).await
    }

    /// Lets the cluster's policies and webhooks look at a stream before it begins; `options` is what upstream calls its options object. What a
    /// webhook changes in it is shown to the others, and changes nothing about the stream.
    pub async fn admit_connect(&self, mut options: Value) -> Answer<()> {
        let operation = Operation::Connect;
        let (attributes, surroundings) = (self.attributes(), Surroundings::of(self, operation));
        let request = self.admission(&attributes, operation, None, false, &surroundings);
        webhooks::mutate(Admission { call: self, request: &request, surroundings: &surroundings }, Some(&mut options)).await?;
        self.admit_validating(operation, Some(&options), None, false).await
    }
}

/// An answer that is one object of the call's resource.
pub fn object_reply(form: &Form, code: StatusCode, revision: Revision, value: &[u8]) -> Answer<Reply> {
    let body = form.object(Item { revision, value })?;
    Ok(Reply::new(code, form.media.encoding.media_type(), body))
}
