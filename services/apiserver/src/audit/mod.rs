//! From a request to the events in its tenant's audit log.
//!
//! ```text
//! authenticate --> begin: policy, wait for room, RequestReceived --> handler: bodies.rs, a receipt   --> finish --> Recorder
//!                                                                                                          |
//!                                          later.rs: a stream ends, or a write's outcome becomes known <---'
//! ```
//!
//! A request waits for room before it runs, so recording its event never waits and never fails. That is why a destructor can record one when
//! the client has gone. The control plane's own reads have no events under any policy: most of them bypass this server.

pub(crate) mod bodies;
mod event;
mod flood;
mod host_routes;
pub(crate) mod latency;
mod later;
pub(crate) mod receipts;

use std::borrow::Cow;
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::{Mutex, RwLock};
use wheelhouse_access::User;
use wheelhouse_access::admission::node_groups;
use wheelhouse_access::audit::{EventStage, Level, OPERATOR, Policy, Verdict};
use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_meta::Status;
use wheelhouse_objects::status::{RETRY_AFTER_REFUSAL, unavailable};
use wheelhouse_store::Store;

use crate::health;
use crate::request::Answer;
use crate::request::path::RequestInfo;
use crate::security::{AuditTrail, Exchange, Seen};
use crate::server::ApiServer;

pub use crate::host::{HOST_PREFIX, HostRequest, HostRoutes};
pub(crate) use event::plain_line;
pub(crate) use host_routes::{is_host_route, serve_host_route};
pub use later::StreamPermit;
pub use receipts::Receipts;

/// A patch shows parts of the object, so events have it only from level `Request` on.
pub(crate) const PATCH_PREFIX: &str = "patch.webhook.admission.k8s.io/";

/// How long a request waits for the spool's disk before it gets a 429.
const ROOM_TIMEOUT: Duration = Duration::from_secs(30);

/// The service's controllers that reach a cluster over the network. `strict` does not stop them.
const FLEET_USERS: [&str; 3] = [node_groups::USER, "wheelhouse:proof", "wheelhouse:key-rotation"];

static DEFAULT_POLICY: LazyLock<Policy> = LazyLock::new(Policy::default);

/// Takes the events of one replica. The host implements it with a spool.
#[async_trait]
pub trait Recorder: Send + Sync + 'static {
    /// Takes one event as JSON without a line feed, of up to about 700 KiB. Must not wait. A full spool counts the event as lost.
    fn record(&self, time: Timestamp, line: &[u8]);

    /// Like [`record`](Self::record), for an event that its write's receipt can replace.
    fn record_recoverable(&self, time: Timestamp, line: &[u8]) {
        self.record(time, line);
    }

    /// Every recorded request asks this, so it must be cheap.
    fn room(&self) -> Room;

    /// Returns once [`room`](Self::room) is not [`Room::Busy`].
    async fn wait_for_room(&self);

    /// Follows each event of the operator.
    fn operator_access(&self) {}
}

/// Whether a [`Recorder`] can take more events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Room {
    Free,
    /// The queue to the disk is full. Requests wait before they run.
    Busy,
    /// The spool is full. Requests run without events, or get a 503 if the policy is strict.
    Full,
}

/// Applies a cluster's policy. Does nothing until it has a recorder.
pub(crate) struct Auditor {
    clock: Arc<dyn Clock>,
    /// With the id of this replica.
    recorder: OnceLock<(Arc<dyn Recorder>, u64)>,
    settings: RwLock<Settings>,
    flood: Mutex<flood::Flood>,
}

#[derive(Default)]
struct Settings {
    /// `None` is the default policy.
    policy: Option<Arc<Policy>>,
    strict: bool,
}

impl ApiServer {
    /// Sends audit events to `recorder`, once. Receipts name `replica`, which must not be 0.
    pub fn set_recorder(&self, recorder: Arc<dyn Recorder>, replica: u64) {
        self.security.auditor.recorder.get_or_init(|| (recorder, replica));
    }

    /// Applies to the requests that begin from now on. `None` is the default policy.
    pub fn set_audit_policy(&self, policy: Option<Arc<Policy>>, strict: bool) {
        *self.security.auditor.settings.write() = Settings { policy, strict };
    }

    /// Records the strangers' requests that have only been counted so far.
    pub fn flush_audit(&self) {
        self.security.auditor.flush_flood();
    }
}

impl Auditor {
    pub fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { clock, recorder: OnceLock::new(), settings: RwLock::default(), flood: Mutex::default() })
    }

    fn recorder(&self) -> Option<&dyn Recorder> {
        self.recorder.get().map(|(recorder, _)| &**recorder)
    }

    /// The id that receipts name. 0 without a recorder.
    pub fn replica(&self) -> u64 {
        self.recorder.get().map_or(0, |(_, replica)| *replica)
    }

    /// What the policy asks for a request. The first call decides, so it must follow authentication.
    pub fn verdict(&self, trail: &AuditTrail, info: &RequestInfo) -> Verdict {
        if self.recorder().is_none() {
            return Verdict::NONE;
        }
        let mut seen = trail.seen();
        let verdict = seen.verdict.unwrap_or_else(|| self.evaluate(trail, &seen, info));
        seen.verdict = Some(verdict);
        verdict
    }

    fn evaluate(&self, trail: &AuditTrail, seen: &Seen, info: &RequestInfo) -> Verdict {
        let nobody = User::default();
        let user = seen.user.as_ref().unwrap_or(&nobody);
        let is_own_read = trail.peer().is_none() && matches!(info.verb.as_str(), "get" | "list" | "watch" | "head");
        let is_mandatory = seen.is_mandatory || user.name == OPERATOR;
        if is_own_read || (seen.is_quiet && !is_mandatory) {
            return Verdict::NONE;
        }
        let verdict = self.settings.read().policy.as_deref().unwrap_or(&DEFAULT_POLICY).evaluate(&info.attributes(user));
        if is_mandatory { verdict.unhidden() } else { verdict }
    }

    /// Lets an authenticated request run once its event has room, and records `RequestReceived`.
    pub async fn begin(&self, trail: &AuditTrail, exchange: Exchange<'_>) -> Answer<()> {
        let verdict = self.verdict(trail, exchange.info);
        let Some(recorder) = self.recorder().filter(|_| verdict.level != Level::None) else { return Ok(()) };
        // A failed health check would take the replica out of the endpoint's rotation, for nodes too.
        if recorder.room() != Room::Free && health::Endpoint::of(&exchange.info.path).is_none() {
            Box::pin(self.make_room(recorder, trail)).await?;
        }
        if verdict.records(EventStage::RequestReceived) {
            let seen = trail.seen();
            if !seen.is_anonymous() {
                self.write(trail, &seen, &exchange, EventStage::RequestReceived, None);
            }
        }
        Ok(())
    }

    async fn make_room(&self, recorder: &dyn Recorder, trail: &AuditTrail) -> Answer<()> {
        let _waiting = trail.timer(latency::Layer::AuditLog);
        if tokio::time::timeout(ROOM_TIMEOUT, recorder.wait_for_room()).await.is_err() {
            return Err(Status::too_many_requests("the audit log cannot keep up; try again later", RETRY_AFTER_REFUSAL).into());
        }
        let keeps_cluster_running = |user: &User| user.in_group("system:nodes") || FLEET_USERS.contains(&user.name.as_str());
        let is_exempt = trail.peer().is_none() || trail.seen().user.as_ref().is_some_and(keeps_cluster_running);
        if recorder.room() == Room::Full && !is_exempt && self.settings.read().strict {
            let why = "the audit log is full, and the cluster's audit policy is strict; try again later";
            return Err(unavailable(why).into());
        }
        Ok(())
    }

    /// Records a request that has its response. `plain` is its [`plain_line`], if the caller has that already.
    pub fn finish(self: &Arc<Self>, trail: &AuditTrail, exchange: &Exchange<'_>, plain: Option<&[u8]>, store: &Arc<dyn Store>) {
        if self.verdict(trail, exchange.info).level == Level::None {
            return;
        }
        let mut seen = trail.seen();
        if flood::is_of_a_stranger(&seen, exchange) && !self.admits_stranger(trail, exchange) {
            return;
        }
        if seen.has_panicked {
            return self.write(trail, &seen, exchange, EventStage::Panic, None);
        }
        let is_long_running = exchange.info.is_long_running();
        if is_long_running {
            self.write(trail, &seen, exchange, EventStage::ResponseStarted, plain);
        }
        if seen.stream.is_none() && seen.in_flight.is_none() {
            return self.write(trail, &seen, exchange, EventStage::ResponseComplete, plain.filter(|_| !is_long_running));
        }
        let seen = std::mem::take(&mut *seen);
        later::complete(self, trail.with(seen), exchange, store);
    }

    /// Records one stage, if the request's verdict asks for it. `plain` is that event at level `Metadata`.
    fn write(&self, trail: &AuditTrail, seen: &Seen, exchange: &Exchange<'_>, stage: EventStage, plain: Option<&[u8]>) {
        let (Some(recorder), Some(verdict)) = (self.recorder(), seen.verdict.filter(|verdict| verdict.records(stage))) else { return };
        let now = self.clock.now();
        let is_plain = verdict.level == Level::Metadata;
        let line = plain.filter(|_| is_plain).map_or_else(|| event::line(trail, seen, exchange, (verdict.level, stage), now).into(), Cow::from);
        if is_plain && seen.has_receipt && exchange.failure.is_none() {
            recorder.record_recoverable(now, &line);
        } else {
            recorder.record(now, &line);
        }
        if seen.user.as_ref().is_some_and(|user| user.name == OPERATOR) {
            recorder.operator_access();
        }
    }
}
