//! What becomes known of a request on its way through the server, for its audit event.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use bytes::Bytes;
use http::{HeaderMap, header};
use parking_lot::{Mutex, MutexGuard};
use uuid::fmt::Hyphenated;
use wheelhouse_access::audit::{Verdict, is_recorded};
use wheelhouse_access::impersonation::Impersonated;
use wheelhouse_access::{Decision, User};
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_meta::Status;

use super::Security;
use crate::audit::bodies::Kept;
use crate::audit::latency::{Latencies, Layer};
use crate::audit::receipts::InFlight;
use crate::audit::{self, StreamPermit};
use crate::request::path::RequestInfo;

/// Filled in by the steps of a request, in any order; a step that was not reached leaves its part empty.
#[derive(Default)]
pub struct AuditTrail {
    id: OnceLock<[u8; Hyphenated::LENGTH]>,
    /// `None` for requests of this process.
    peer: Option<SocketAddr>,
    /// The peer's IP address, which receipt and event share.
    address: OnceLock<String>,
    seen: Mutex<Seen>,
}

#[derive(Default)]
pub(crate) struct Seen {
    pub user: Option<User>,
    /// The key that the ledger's entry of the user's credential would have.
    pub ledger_entry: Option<Bytes>,
    /// The request is one write of a restore of objects.
    pub is_restore: bool,
    pub impersonated: Option<Impersonated>,
    pub decision: Option<Decision>,
    pub annotations: BTreeMap<String, String>,
    /// Annotations of admission, which tenants' policies and webhooks choose.
    pub admission: BTreeMap<String, String>,
    pub verdict: Option<Verdict>,
    /// No policy hides the request.
    pub is_mandatory: bool,
    /// The request has an event only if it is the operator's.
    pub is_quiet: bool,
    pub has_panicked: bool,
    pub request: Option<Kept>,
    pub response: Option<Kept>,
    /// Of the request's first and last write.
    pub revisions: Option<(Revision, Revision)>,
    /// The key of its last write.
    pub written: Option<Bytes>,
    /// That write has committed together with its author.
    pub has_receipt: bool,
    pub in_flight: Option<InFlight>,
    pub stream: Option<Arc<StreamPermit>>,
    pub latencies: Latencies,
}

impl Seen {
    /// Whether the request has no valid credentials.
    pub fn is_anonymous(&self) -> bool {
        self.user.as_ref().is_none_or(|user| user.name == User::ANONYMOUS)
    }

    pub fn committed(&mut self, key: &Bytes, revision: Revision) {
        self.written = Some(key.clone());
        self.include((revision, revision));
    }

    fn include(&mut self, (first, last): (Revision, Revision)) {
        self.revisions = Some(self.revisions.map_or((first, last), |known| (known.0.min(first), known.1.max(last))));
    }
}

/// Adds its lifetime to the request's time in a layer, also if the request times out.
pub(crate) struct Timer<'a> {
    trail: &'a AuditTrail,
    layer: Layer,
    since: Instant,
}

impl Drop for Timer<'_> {
    fn drop(&mut self) {
        self.trail.seen().latencies.add(self.layer, self.since.elapsed());
    }
}

impl AuditTrail {
    pub fn new(peer: Option<SocketAddr>) -> Self {
        Self { id: OnceLock::new(), peer, address: OnceLock::new(), seen: Mutex::default() }
    }

    /// The request's audit id, also sent in the `Audit-Id` header.
    pub fn id(&self) -> &str {
        std::str::from_utf8(self.id_bytes()).unwrap_or_default()
    }

    fn id_bytes(&self) -> &[u8; Hyphenated::LENGTH] {
        self.id.get_or_init(|| {
            let mut id = [0; Hyphenated::LENGTH];
            // `new_v4` would make a system call.
            uuid::Builder::from_random_bytes(rand::random()).into_uuid().hyphenated().encode_lower(&mut id);
            id
        })
    }

    pub(crate) fn peer(&self) -> Option<SocketAddr> {
        self.peer
    }

    pub(crate) fn address(&self) -> Option<&String> {
        self.peer.map(|peer| self.address.get_or_init(|| peer.ip().to_string()))
    }

    pub(crate) fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock()
    }

    /// A trail of the same request, which can outlive this one.
    pub(crate) fn with(&self, seen: Seen) -> Self {
        Self { id: OnceLock::from(*self.id_bytes()), peer: self.peer, address: OnceLock::new(), seen: Mutex::new(seen) }
    }

    /// The trail of a write that the server makes for this request, as the same user.
    pub(crate) fn child(&self) -> Self {
        let parent = self.seen();
        let seen = Seen {
            user: parent.user.clone(),
            impersonated: parent.impersonated.clone(),
            ledger_entry: parent.ledger_entry.clone(),
            ..Seen::default()
        };
        Self { id: OnceLock::new(), peer: self.peer, address: OnceLock::new(), seen: Mutex::new(seen) }
    }

    /// Counts what a [`child`](Self::child) wrote as written by this request too.
    pub(crate) fn include(&self, child: &Self) {
        let revisions = child.seen().revisions;
        if let Some(revisions) = revisions {
            self.seen().include(revisions);
        }
    }

    /// Times a step until the timer is dropped, which locks [`seen`](Self::seen).
    pub(crate) fn timer(&self, layer: Layer) -> Timer<'_> {
        Timer { trail: self, layer, since: Instant::now() }
    }

    /// Times a read from the store.
    pub(crate) async fn reading<T>(&self, read: impl Future<Output = T>) -> T {
        let _timer = self.timer(Layer::Store);
        read.await
    }

    pub(crate) fn waited(&self) -> Duration {
        self.seen().latencies.waited()
    }

    pub fn authenticated(&self, user: &User) {
        self.seen().user = Some(user.clone());
    }

    pub fn impersonated(&self, impersonated: &Impersonated) {
        self.seen().impersonated = Some(impersonated.clone());
    }

    pub fn decided(&self, decision: &Decision) {
        self.seen().decision = Some(decision.clone());
    }

    #[cfg(test)]
    pub(super) fn annotation(&self, key: &str) -> Option<String> {
        self.seen().annotations.get(key).cloned()
    }

    /// Notes under keys; what was noted first stays.
    pub fn annotated(&self, annotations: BTreeMap<String, String>) {
        let mut seen = self.seen();
        for (key, value) in annotations {
            seen.annotations.entry(key).or_insert(value);
        }
    }

    /// Like [`annotated`](Self::annotated), for the notes of admission.
    pub(crate) fn admitted(&self, annotations: BTreeMap<String, String>) {
        let mut seen = self.seen();
        for (key, value) in annotations {
            seen.admission.entry(key).or_insert(value);
        }
    }
}

/// A request and its answer.
#[derive(Clone, Copy)]
pub struct Exchange<'a> {
    pub info: &'a RequestInfo,
    /// Path and query, as sent.
    pub uri: &'a str,
    pub user_agent: &'a str,
    /// 0 while there is no answer.
    pub code: u16,
    pub failure: Option<&'a Status>,
    pub received: Timestamp,
}

impl<'a> Exchange<'a> {
    /// A request that has no answer yet.
    pub fn new(info: &'a RequestInfo, uri: &'a str, headers: &'a HeaderMap, received: Timestamp) -> Self {
        let user_agent = headers.get(header::USER_AGENT).and_then(|value| value.to_str().ok()).unwrap_or_default();
        Self { info, uri, user_agent, code: 0, failure: None, received }
    }
}

/// Records a request that is dropped before it has an answer, as happens when its client disconnects.
pub(crate) struct Unanswered<'a> {
    pub security: &'a Security,
    pub trail: &'a AuditTrail,
    pub exchange: &'a Exchange<'a>,
}

impl Unanswered<'_> {
    pub fn answered(self, code: u16, failure: Option<&Status>) {
        let this = std::mem::ManuallyDrop::new(self);
        this.security.record(this.trail, &Exchange { code, failure, ..*this.exchange });
    }
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        // The code that proxies log for a client that has gone.
        let status = Status { code: 499, ..Status::plain("the client disconnected before the response") };
        self.security.record(self.trail, &Exchange { code: status.code, failure: Some(&status), ..*self.exchange });
    }
}

impl Security {
    /// Puts the request into the operator's file and the tenant's log, if the cluster has them. The file has a long-running request only when its
    /// answer starts.
    pub fn record(&self, trail: &AuditTrail, exchange: &Exchange<'_>) {
        let filed = self.audit.as_ref().and_then(|sink| {
            let (seen, nobody) = (trail.seen(), User::default());
            let is_filed = !seen.is_quiet && is_recorded(&exchange.info.attributes(&nobody), trail.peer.is_none());
            is_filed.then(|| (sink, audit::plain_line(trail, &seen, exchange, self.clock.now())))
        });
        self.auditor.finish(trail, exchange, filed.as_ref().map(|(_, line)| &line[..]), &self.store);
        if let Some((sink, line)) = filed {
            sink.write_line(line);
        }
    }
}
