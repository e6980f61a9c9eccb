//! The record of a cluster's minor. A cluster without one has 1.36.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::cluster::upgrade::ROLLBACK_WINDOW;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_schema::Minor;

/// Outside `/registry/`, so no list or watch sees it, and a restore in place keeps it.
pub const KEY: &str = "/wheelhouse/version";

/// How [`Record::encode`] begins.
const START: &[u8] = br#"{"minor":""#;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    pub minor: Minor,
    /// `None` in a cluster that has never changed its minor.
    pub previous: Option<Minor>,
    pub at: Timestamp,
    /// The id of the order that wrote it, or empty.
    pub order: String,
}

/// A newer build wrote the record. Serving any other minor instead would drop fields and hide objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this build of the service does not know the cluster's Kubernetes version; upgrade the host")]
pub struct Unreadable;

impl From<Unreadable> for Box<Status> {
    fn from(error: Unreadable) -> Self {
        Status::service_unavailable(error.to_string()).into()
    }
}

impl Record {
    /// The record of a new cluster.
    pub fn new(minor: Minor, at: Timestamp) -> Self {
        Self { minor, at, ..Self::default() }
    }

    /// Reads the record from a state. A missing record means 1.36.
    pub fn of(state: &Snapshot) -> Result<Self, Unreadable> {
        let Some(stored) = state.get(KEY.as_bytes()) else { return Ok(Self::default()) };
        serde_json::from_slice(&stored.value).map_err(|_| Unreadable)
    }

    pub fn encode(&self) -> Bytes {
        serde_json::to_vec(self).expect("a record has only strings and numbers").into()
    }

    /// The end of the time for a rollback, also if it has passed. `None` unless the last change was an upgrade.
    pub fn rollback_until(&self) -> Option<Timestamp> {
        self.previous.filter(|previous| *previous < self.minor).map(|_| self.at.plus(ROLLBACK_WINDOW))
    }
}

/// The minor of a state, without parsing its record.
pub fn minor_of(state: &Snapshot) -> Result<Minor, Unreadable> {
    let Some(stored) = state.get(KEY.as_bytes()) else { return Ok(Minor::UNRECORDED) };
    let name = stored.value.strip_prefix(START).and_then(|rest| rest.split(|byte| *byte == b'"').next());
    match Minor::all().find(|minor| Some(minor.name().as_bytes()) == name) {
        Some(minor) => Ok(minor),
        None => Ok(Record::of(state)?.minor),
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_mvcc::{Command, State, Txn};

    use super::*;

    fn state(value: impl Into<Bytes>) -> Snapshot {
        let mut state = State::new();
        state.apply(&Command::Txn { txn: Txn::default().put(KEY, value), fence: None }, 1);
        state.snapshot()
    }

    #[test]
    fn stored_form_is_stable() {
        let record = Record { minor: Minor::NEWEST, previous: Some(Minor::OLDEST), at: Timestamp::from_secs(1), order: "a".into() };
        let text = format!(r#"{{"minor":"{}","previous":"{}","at":1000000,"order":"a"}}"#, Minor::NEWEST, Minor::OLDEST);
        assert_eq!(record.encode(), text);
        assert_eq!((minor_of(&state(text.clone())), Record::of(&state(text))), (Ok(Minor::NEWEST), Ok(record)));
    }

    #[test]
    fn only_a_missing_record_means_the_unrecorded_minor() {
        assert_eq!(minor_of(&State::new().snapshot()), Ok(Minor::UNRECORDED));
        for value in [r#"{"minor":"v1.360","at":1,"order":""}"#, r#"{"minor":"v1.99","at":1,"order":""}"#, "{}", ""] {
            assert_eq!((minor_of(&state(value)), Record::of(&state(value))), (Err(Unreadable), Err(Unreadable)), "{value}");
        }
    }
}
