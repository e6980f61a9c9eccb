//! `ResponseComplete` for requests that are not over when their handler is.
//!
//! A stream completes when its last holder drops it, whichever side ended it. A write whose client left or timed out during the commit
//! completes when its receipt appears, so that its event tells whether it happened.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use wheelhouse_access::audit::EventStage;
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_meta::Status;
use wheelhouse_runtime::budget::Charge;
use wheelhouse_runtime::cpu_time::inherit;
use wheelhouse_store::Store;

use super::Auditor;
use super::receipts::InFlight;
use crate::request::path::RequestInfo;
use crate::security::{AuditTrail, Exchange};

/// Covers an election. A write that commits even later gets a second event, from its receipt.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);

/// Counts a stream against the cluster's limit while it is held, and records its end.
pub struct StreamPermit {
    _charge: Charge,
    end: OnceLock<Box<Later>>,
}

impl StreamPermit {
    pub(crate) fn new(charge: Charge, trail: &AuditTrail) -> Arc<Self> {
        let permit = Arc::new(Self { _charge: charge, end: OnceLock::new() });
        trail.seen().stream = Some(Arc::clone(&permit));
        permit
    }
}

/// Records its request's last event when it is dropped.
struct Later {
    auditor: Arc<Auditor>,
    trail: AuditTrail,
    info: RequestInfo,
    uri: String,
    user_agent: String,
    code: u16,
    failure: Option<Box<Status>>,
    received: Timestamp,
}

impl Drop for Later {
    fn drop(&mut self) {
        let (code, failure, received) = (self.code, self.failure.as_deref(), self.received);
        let exchange = Exchange { info: &self.info, uri: &self.uri, user_agent: &self.user_agent, code, failure, received };
        self.auditor.write(&self.trail, &self.trail.seen(), &exchange, EventStage::ResponseComplete, None);
    }
}

pub fn complete(auditor: &Arc<Auditor>, trail: AuditTrail, exchange: &Exchange<'_>, store: &Arc<dyn Store>) {
    let stream = trail.seen().stream.take();
    let in_flight = trail.seen().in_flight.take();
    let later = Box::new(Later {
        auditor: Arc::clone(auditor),
        trail,
        info: exchange.info.clone(),
        uri: exchange.uri.to_owned(),
        user_agent: exchange.user_agent.to_owned(),
        code: exchange.code,
        failure: exchange.failure.cloned().map(Box::new),
        received: exchange.received,
    });
    if let Some(stream) = stream {
        stream.end.get_or_init(|| later);
    } else if let (Some(write), Ok(runtime)) = (in_flight, tokio::runtime::Handle::try_current()) {
        let store = Arc::clone(store);
        runtime.spawn(inherit(async move {
            if let Ok(Some(revision)) = tokio::time::timeout(SETTLE_TIMEOUT, settle(&*store, &write)).await {
                later.trail.seen().committed(&write.key, revision);
            }
            drop(later);
        }));
    }
}

/// Waits for the revision that has the write's receipt.
async fn settle(store: &dyn Store, write: &InFlight) -> Option<Revision> {
    let mut searched = write.base;
    loop {
        let state = store.wait_for(searched + 1, SETTLE_TIMEOUT).await.ok()?;
        let found = state.history_since(searched).ok()?.find(|batch| batch.events.iter().any(|event| event.kv.value == write.receipt));
        if let Some(batch) = found {
            return Some(batch.revision);
        }
        searched = state.revision();
    }
}
