//! Sends the writes of a restore through the registry, as its user. Each is admitted and audited like a request of its own.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http::header::{CONTENT_TYPE, USER_AGENT};
use http::{HeaderMap, HeaderValue, Method, Uri};
use parking_lot::Mutex;
use serde_json::Value;
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_kinds::framework::deletion::Propagation;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, Snapshot};
use wheelhouse_objects::resource::{Resource, Route, Target};

use crate::backup::Request;
use crate::backup::state::Stored;
use crate::encode::{Item, read};
use crate::registry::delete_options::DeleteOptions;
use crate::registry::write::Written;
use crate::registry::{Call, delete, restore};
use crate::request::path::RequestInfo;
use crate::request::query::Query;
use crate::request::{Answer, media};
use crate::security::{AuditTrail, Exchange};
use crate::server::ApiServer;

/// How long a restore waits for a definition to be established, or for a replaced object to go. A pod's default grace period fits.
const WAIT_TIMEOUT: Duration = Duration::from_secs(45);

/// Distinct warnings that the client gets. Headers have no room for more.
const MAX_WARNINGS: usize = 32;

pub struct Writer<'a> {
    request: &'a Request<'a>,
    dry_run: bool,
    /// The newest revision that the restore has read or written. A follower applies a write after it is acknowledged.
    revision: AtomicU64,
}

impl<'a> Writer<'a> {
    pub fn new(request: &'a Request<'a>, dry_run: bool, revision: Revision) -> Self {
        Self { request, dry_run, revision: AtomicU64::new(revision) }
    }

    pub fn server(&self) -> &ApiServer {
        self.request.server
    }

    pub fn is_dry_run(&self) -> bool {
        self.dry_run
    }

    /// A state that includes all writes so far.
    pub async fn snapshot(&self) -> Answer<Snapshot> {
        self.server().storage.at_least(self.revision.load(Ordering::Relaxed)).await
    }

    /// Returns the object as it was created.
    pub async fn create(&self, resource: &Arc<Resource>, object: &Value, keeps_status: bool) -> Answer<Value> {
        let write = Write::new(self.request, &Method::POST, resource, object);
        let written = restore::create(&write.call(), keeps_status, self.dry_run).await;
        write.record(&written, 201, self.dry_run);
        self.read_back(resource, &written?)
    }

    /// Returns the updated object, or `None` if nothing has changed.
    pub async fn update(&self, resource: &Arc<Resource>, object: &Value) -> Answer<Option<Value>> {
        let write = Write::new(self.request, &Method::PUT, resource, object);
        let written = restore::update(&write.call(), self.dry_run).await;
        write.record(&written, 200, self.dry_run);
        written?.map(|written| self.read_back(resource, &written)).transpose()
    }

    /// Returns the object with its new uid. Fails with 409 if `live` has been replaced.
    pub async fn set_uid(&self, resource: &Arc<Resource>, live: &Value, uid: &str) -> Answer<Value> {
        let write = Write::new(self.request, &Method::PUT, resource, live);
        let written = restore::set_uid(&write.call(), live.uid(), uid).await;
        write.record(&written, 200, false);
        self.read_back(resource, &written?)
    }

    pub async fn delete(&self, resource: &Arc<Resource>, live: &Value, propagation: Propagation) -> Answer<()> {
        let options = DeleteOptions { uid: Some(live.uid().to_owned()), propagation: Some(propagation), dry_run: self.dry_run, ..Default::default() };
        let write = Write::new(self.request, &Method::DELETE, resource, live);
        let deleted = delete::remove(&write.call(), live.name(), &options).await;
        write.record(&deleted, 200, self.dry_run);
        deleted.map(drop)
    }

    /// Checks that the object could be created if its name were free.
    pub async fn admit(&self, resource: &Arc<Resource>, object: &Value) -> Answer<()> {
        restore::admit(&Write::new(self.request, &Method::POST, resource, object).call()).await
    }

    /// Checks a new object by the rules of its kind alone.
    pub fn validate(&self, resource: &Arc<Resource>, object: &Value) -> Answer<()> {
        restore::validate(&Write::new(self.request, &Method::POST, resource, object).call())
    }

    /// Waits until the current object of that name, or its absence, satisfies `done`. Returns that state, or `None` after a timeout.
    pub async fn wait_until(&self, object: &Stored, done: impl Fn(Option<&Value>) -> bool) -> Answer<Option<Snapshot>> {
        let storage = &self.server().storage;
        let waiting = async {
            loop {
                let snapshot = storage.linearizable().await?;
                let live = Stored::find(&object.of, &snapshot, object.namespace(), object.name()).and_then(|live| live.decode());
                if done(live.as_ref()) {
                    self.revision.fetch_max(snapshot.revision(), Ordering::Relaxed);
                    return Ok(snapshot);
                }
                if let Ok(mut watch) = storage.store().watch(KeyRange::key(object.record.key.clone()), snapshot.revision()) {
                    // The next read shows the change, or reports the error.
                    let _ = watch.next().await;
                }
            }
        };
        tokio::time::timeout(WAIT_TIMEOUT, waiting).await.ok().transpose()
    }

    fn read_back(&self, resource: &Resource, written: &Written) -> Answer<Value> {
        self.revision.fetch_max(written.revision, Ordering::Relaxed);
        read(resource, Item { revision: written.revision, value: &written.value })
    }
}

/// The parts of a request for one object, which a [`Call`] borrows.
struct Write<'a> {
    request: &'a Request<'a>,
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
    fn new(request: &'a Request<'a>, method: &Method, resource: &Arc<Resource>, object: &Value) -> Self {
        let root = if resource.entry.group.is_empty() { "api" } else { "apis" };
        let scope = if resource.namespaced() { format!("/namespaces/{}", object.namespace()) } else { String::new() };
        let collection = format!("/{root}/{}{scope}/{}", resource.api_version, resource.info().plural);
        let (path, target) = match *method {
            Method::POST => (collection, Target::Collection),
            _ => (format!("{collection}/{}", object.name()), Target::Object),
        };
        let headers = [(CONTENT_TYPE, media::JSON), (USER_AGENT, "wheelhouse-restore")];
        let trail = request.trail.child();
        trail.seen().is_restore = true;
        Self {
            request,
            info: RequestInfo::parse(method, &path, &Query::default()),
            route: Route { resource: Arc::clone(resource), target },
            query: Query::default(),
            headers: headers.into_iter().map(|(name, value)| (name, HeaderValue::from_static(value))).collect(),
            uri: Uri::default(),
            body: if method == Method::DELETE { Bytes::new() } else { object.to_string().into() },
            received: request.server.clock.now(),
            warnings: Mutex::default(),
            trail,
        }
    }

    fn call(&self) -> Call<'_> {
        Call {
            server: self.request.server,
            user: self.request.user,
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
        }
    }

    /// Passes the warnings on to the client, and writes the audit event. The event of the restore itself covers a dry run.
    fn record<T>(self, outcome: &Answer<T>, success: u16, dry_run: bool) {
        let mut all = self.request.warnings.lock();
        for warning in self.warnings.into_inner() {
            if all.len() < MAX_WARNINGS && !all.contains(&warning) {
                all.push(warning);
            }
        }
        if dry_run {
            return;
        }
        self.request.trail.include(&self.trail);
        let failure = outcome.as_ref().err().map(Box::as_ref);
        let code = failure.map_or(success, |status| status.code);
        let exchange = Exchange { code, failure, ..Exchange::new(&self.info, &self.info.path, &self.headers, self.received) };
        self.request.server.security.record(&self.trail, &exchange);
    }
}
