//! Sends the writes of a restore through the registry, as its user. Each is admitted and audited like a request of its own.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use async_trait::async_trait;
use bytes::Bytes;
use http::header::{CONTENT_TYPE, USER_AGENT};
use http::{HeaderMap, HeaderValue, Method, Uri};
use parking_lot::Mutex;
use serde_json::Value;
use wheelhouse_access::User;
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_kinds::framework::deletion::Propagation;
use wheelhouse_maintenance::backup::Registry;
use wheelhouse_meta::object::Object;
use wheelhouse_objects::resource::{Resource, Route, Target};
use wheelhouse_schema::Minor;

use crate::encode::{Item, read};
use crate::registry::delete_options::DeleteOptions;
use crate::registry::write::Written;
use crate::registry::{Call, delete, restore};
use crate::request::path::RequestInfo;
use crate::request::query::Query;
use crate::request::{Answer, media};
use crate::security::{AuditTrail, Exchange};
use crate::server::ApiServer;

/// Distinct warnings that the client gets. Headers have no room for more.
const MAX_WARNINGS: usize = 32;

pub struct Writer<'a> {
    pub server: &'a Arc<ApiServer>,
    pub user: &'a User,
    pub warnings: &'a Mutex<Vec<String>>,
    pub trail: &'a AuditTrail,
    pub revision: AtomicU64,
}

#[async_trait]
impl Registry for Writer<'_> {
    async fn create(&self, resource: &Arc<Resource>, object: &Value, keeps_status: bool, dry_run: bool) -> Answer<Value> {
        let write = Write::new(self, &Method::POST, resource, object);
        let written = restore::create(&write.call(), keeps_status, dry_run).await;
        write.record(&written, 201, dry_run);
        self.read_back(resource, &written?)
    }

    async fn update(&self, resource: &Arc<Resource>, object: &Value, dry_run: bool) -> Answer<Option<Value>> {
        let write = Write::new(self, &Method::PUT, resource, object);
        let written = restore::update(&write.call(), dry_run).await;
        write.record(&written, 200, dry_run);
        written?.map(|written| self.read_back(resource, &written)).transpose()
    }

    async fn set_uid(&self, resource: &Arc<Resource>, live: &Value, uid: &str) -> Answer<Value> {
        let write = Write::new(self, &Method::PUT, resource, live);
        let written = restore::set_uid(&write.call(), live.uid(), uid).await;
        write.record(&written, 200, false);
        self.read_back(resource, &written?)
    }

    async fn replace(&self, resource: &Arc<Resource>, object: &Value, live: &Value, dry_run: bool) -> Answer<Value> {
        let write = Write::new(self, &Method::PUT, resource, object);
        let written = restore::replace(&write.call(), live.uid(), dry_run).await;
        write.record(&written, 200, dry_run);
        self.read_back(resource, &written?)
    }

    async fn delete(&self, resource: &Arc<Resource>, live: &Value, propagation: Propagation) -> Answer<()> {
        self.remove(resource, live, DeleteOptions { propagation: Some(propagation), ..Default::default() }).await
    }

    async fn force_delete(&self, resource: &Arc<Resource>, live: &Value) -> Answer<()> {
        self.remove(resource, live, DeleteOptions { grace_period_seconds: Some(0), ..Default::default() }).await
    }

    async fn admit(&self, resource: &Arc<Resource>, object: &Value) -> Answer<()> {
        restore::admit(&Write::new(self, &Method::POST, resource, object).call()).await
    }

    fn validate(&self, resource: &Arc<Resource>, object: &Value) -> Answer<()> {
        restore::validate(&Write::new(self, &Method::POST, resource, object).call())
    }

    fn revision(&self) -> Revision {
        self.revision.load(Ordering::Relaxed)
    }

    fn custom_versions(&self, minor: Minor, group: &str, plural: &str) -> Vec<Arc<Resource>> {
        self.server.custom(minor).versions(group, plural)
    }

    fn annotate(&self, name: &str, value: String) {
        self.trail.annotated([(name.to_owned(), value)].into());
    }
}

impl Writer<'_> {
    async fn remove(&self, resource: &Arc<Resource>, live: &Value, options: DeleteOptions) -> Answer<()> {
        let write = Write::new(self, &Method::DELETE, resource, live);
        let deleted = delete::remove(&write.call(), live.name(), &DeleteOptions { uid: Some(live.uid().to_owned()), ..options }).await;
        write.record(&deleted, 200, false);
        deleted.map(drop)
    }

    fn read_back(&self, resource: &Resource, written: &Written) -> Answer<Value> {
        self.revision.fetch_max(written.revision, Ordering::Relaxed);
        read(resource, Item { revision: written.revision, value: &written.value })
    }
}

/// The parts of a request for one object, which a [`Call`] borrows.
struct Write<'a> {
    writer: &'a Writer<'a>,
    info: RequestInfo,
    route: Route,
    query: Query,
    headers: HeaderMap,
    uri: Uri,
    body: Bytes,
    received: Timestamp,
    warnings: Mutex<Vec<String>>,
    trail: AuditTrail,
}

impl<'a> Write<'a> {
    fn new(writer: &'a Writer<'a>, method: &Method, resource: &Arc<Resource>, object: &Value) -> Self {
        let root = if resource.entry.group.is_empty() { "api" } else { "apis" };
        let scope = if resource.namespaced() { format!("/namespaces/{}", object.namespace()) } else { String::new() };
        let collection = format!("/{root}/{}{scope}/{}", resource.api_version, resource.info().plural);
        let (path, target) = match *method {
            Method::POST => (collection, Target::Collection),
            _ => (format!("{collection}/{}", object.name()), Target::Object),
        };
        let headers = [(CONTENT_TYPE, media::JSON), (USER_AGENT, "wheelhouse-restore")];
        let trail = writer.trail.child();
        trail.seen().is_restore = true;
        Self {
            writer,
            info: RequestInfo::parse(method, &path, &Query::default()),
            route: Route { resource: Arc::clone(resource), target },
            query: Query::default(),
            headers: headers.into_iter().map(|(name, value)| (name, HeaderValue::from_static(value))).collect(),
            uri: Uri::default(),
            body: if method == Method::DELETE { Bytes::new() } else { object.to_string().into() },
            received: writer.server.clock.now(),
            warnings: Mutex::default(),
            trail,
        }
    }

    fn call(&self) -> Call<'_> {
        Call {
            server: self.writer.server,
            user: self.writer.user,
            info: &self.info,
            route: &self.route,
            query: &self.query,
            headers: &self.headers,
            uri: &self.uri,
            body: &self.body,
            streaming: None,
            now: self.received,
            fence: None,
            seed: rand::random(),
            warnings: &self.warnings,
            trail: &self.trail,
            decoded: None,
        }
    }

    /// Passes the warnings on to the client, and writes the audit event. The event of the restore itself covers a dry run.
    fn record<T>(self, outcome: &Answer<T>, success: u16, dry_run: bool) {
        let mut all = self.writer.warnings.lock();
        for warning in self.warnings.into_inner() {
            if all.len() < MAX_WARNINGS && !all.contains(&warning) {
                all.push(warning);
            }
        }
        if dry_run {
            return;
        }
        self.writer.trail.include(&self.trail);
        let failure = outcome.as_ref().err().map(Box::as_ref);
        let code = failure.map_or(success, |status| status.code);
        let exchange = Exchange { code, failure, ..Exchange::new(&self.info, &self.info.path, &self.headers, self.received) };
        self.writer.server.security.record(&self.trail, &exchange);
    }
}
