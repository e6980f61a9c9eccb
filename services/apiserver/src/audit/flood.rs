//! Limits the events that strangers can cause, so that they cannot push evidence out of a log. What is over the limit is counted in one event.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use wheelhouse_access::User;
use wheelhouse_access::audit::{Entry, EntryStatus, annotation};
use wheelhouse_base::Timestamp;
use wheelhouse_maintenance::backup;

use super::Auditor;
use crate::request::path::is_below;
use crate::security::{AuditTrail, Exchange, Seen};

/// Strangers' requests that get an event of their own in one second, on one replica.
const PER_SECOND: u32 = 10;

/// A longer request is only counted: an event repeats its URI, in parts twice.
const MAX_URI_BYTES: usize = 1024;

/// The addresses that one event lists.
const MAX_ADDRESSES: usize = 16;

/// How long requests are counted before their event is written.
const COUNT_FOR: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct Flood {
    second: i64,
    recorded: u32,
    counted: Option<Counted>,
}

struct Counted {
    requests: u64,
    /// Of the first request.
    received: Timestamp,
    code: u16,
    addresses: BTreeSet<IpAddr>,
}

/// Whether a client without valid credentials got nothing but a refusal or a public page. What RBAC grants to anonymous users is recorded in full.
pub fn is_of_a_stranger(seen: &Seen, exchange: &Exchange<'_>) -> bool {
    let has_written = seen.revisions.is_some() || seen.in_flight.is_some();
    let is_public = !exchange.info.is_resource && !is_below(&exchange.info.path, backup::PATH);
    !has_written && (exchange.code >= 400 || is_public) && seen.is_anonymous()
}

impl Auditor {
    /// Whether a stranger's request gets its own event. If not, it has been counted.
    pub(super) fn admits_stranger(self: &Arc<Self>, trail: &AuditTrail, exchange: &Exchange<'_>) -> bool {
        let second = self.clock.now().as_secs();
        let mut flood = self.flood.lock();
        if flood.second != second {
            flood.second = second;
            flood.recorded = 0;
        }
        if flood.recorded < PER_SECOND && exchange.uri.len() + exchange.info.verb.len() <= MAX_URI_BYTES {
            flood.recorded += 1;
            return true;
        }
        let counted = flood.counted.get_or_insert_with(|| {
            self.flush_soon();
            Counted { requests: 0, received: exchange.received, code: exchange.code, addresses: BTreeSet::new() }
        });
        counted.requests += 1;
        if counted.addresses.len() < MAX_ADDRESSES {
            counted.addresses.extend(trail.peer().map(|peer| peer.ip()));
        }
        false
    }

    fn flush_soon(self: &Arc<Self>) {
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        let auditor = Arc::downgrade(self);
        runtime.spawn(async move {
            tokio::time::sleep(COUNT_FOR).await;
            if let Some(auditor) = auditor.upgrade() {
                auditor.flush_flood();
            }
        });
    }

    pub(super) fn flush_flood(&self) {
        let counted = self.flood.lock().counted.take();
        let (Some(counted), Some(recorder)) = (counted, self.recorder()) else { return };
        let now = self.clock.now();
        let entry = Entry {
            source_ips: counted.addresses.iter().map(IpAddr::to_string).collect(),
            response_status: Some(EntryStatus::new(counted.code)),
            received: counted.received,
            ..Entry::new(AuditTrail::default().id(), User::anonymous(), "flood", now)
        };
        let message = format!("{} more requests without valid credentials", counted.requests);
        recorder.record(now, &entry.annotated(annotation::COUNT, counted.requests.to_string()).annotated(annotation::MESSAGE, message).to_line());
    }
}
