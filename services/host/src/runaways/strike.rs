//! Strikes, and what they mean for a cluster. Pure.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_base::{Clock, Revision, SystemClock, Timestamp};
use wheelhouse_mvcc::{Event, EventKind, KeyRange, KeyValue, Snapshot};
use wheelhouse_objects::stored;
use wheelhouse_runtime::telemetry;
use wheelhouse_runtime::watchdog::{Failure, Subject};
use wheelhouse_store::STRIKES;

/// Two strikes hold a cluster if they are at most this far apart.
pub(super) const WINDOW: Duration = Duration::from_secs(24 * 3600);

/// A panic's message may quote a whole object.
const MAX_MESSAGE_CHARS: usize = 200;

/// Renewed all the time, so that their changes mend nothing.
const LEASES: &str = "/registry/coordination.k8s.io/leases/";

/// One time that a cluster ran away.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Strike {
    pub at: Timestamp,
    /// The build that ran. Another one may not have its fault, so it ignores the strike.
    pub build: String,
    /// What happened, for the tenant.
    pub cause: String,
    /// The key of the object that the controller worked on, if that is known.
    pub object: Option<String>,
    /// The cluster's revision then.
    pub revision: Revision,
}

impl Strike {
    /// Without an object.
    pub fn now(revision: Revision, cause: String) -> Self {
        Self { at: SystemClock.now(), build: telemetry::version().to_owned(), cause, object: None, revision }
    }

    /// `state` is `None` if the replica has stopped. The object's kind is then taken to be the likeliest one.
    pub fn of_controller(state: Option<Snapshot>, subject: &Subject, failure: &Failure) -> Self {
        let Subject { controller, prefixes, namespace, name, revision } = subject;
        let name = if namespace.is_empty() { name.to_string() } else { format!("{namespace}/{name}") };
        let state = state.map(|state| revision.and_then(|revision| state.at(revision).ok()).unwrap_or(state));
        let prefix = prefixes.iter().find(|prefix| state.as_ref().is_none_or(|state| state.entry(format!("{prefix}{name}").as_bytes()).is_some()));
        let on = prefix.and_then(|prefix| prefix.rsplit('/').nth(1)).map(|plural| format!(" on {plural} {name}")).unwrap_or_default();
        let cause = match failure {
            Failure::Panicked(message) => format!("{controller} panicked{on} ({})", message.chars().take(MAX_MESSAGE_CHARS).collect::<String>()),
            Failure::Halted(bytes) => format!("{controller} took more than {} MiB of memory{on}", bytes >> 20),
            Failure::Looping(time) => format!("{controller} computed for more than {} s{on}", time.as_secs()),
        };
        let revision = state.map(|state| state.revision()).or(*revision).unwrap_or_default();
        Self { object: prefix.map(|prefix| format!("{prefix}{name}")), ..Self::now(revision, cause) }
    }

    /// Its key in the cluster's store.
    pub fn key(&self) -> String {
        format!("{STRIKES}{}", self.at.as_micros())
    }

    /// For the condition of the cluster that it holds.
    pub fn notice(&self) -> String {
        let remedy = if self.object.is_some() { "change or delete that object" } else { "change or delete the workload that causes it" };
        format!("the controllers and the scheduler are stopped after a second failure: {}; {remedy}, and they start again", self.cause)
    }

    /// Whether `event`, of its object or else of any, may have removed the cause.
    pub fn is_mended_by(&self, event: &Event) -> bool {
        let Some(old) = &event.prev else { return false };
        let is_routine = self.object.is_none() && (old.lease != 0 || old.key.starts_with(LEASES.as_bytes()));
        !is_routine && (event.kind == EventKind::Delete || intent(old) != intent(&event.kv))
    }
}

/// The strikes in a cluster's store.
pub(crate) fn stored(state: &Snapshot) -> Vec<Strike> {
    state.records(&KeyRange::prefix(STRIKES)).filter_map(|record| serde_json::from_slice(&record.value).ok()).collect()
}

/// The newest strike, if the strikes hold the cluster.
pub(crate) fn holding(mut strikes: Vec<Strike>) -> Option<Strike> {
    strikes.retain(|strike| strike.build == telemetry::version());
    strikes.sort_by_key(|strike| strike.at);
    strikes.dedup();
    let (last, previous) = strikes.pop().zip(strikes.pop())?;
    (last.at.since(previous.at) <= WINDOW).then_some(last)
}

/// An object without what controllers and nodes report.
fn intent(record: &KeyValue) -> Option<Value> {
    let mut object = stored::decode(&record.value, "", "", 0).ok()?;
    object["status"] = Value::Null;
    object["metadata"]["managedFields"] = Value::Null;
    Some(object)
}
