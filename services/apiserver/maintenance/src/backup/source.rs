//! Where past states come from. The host implements it with the cluster's archive.

use async_trait::async_trait;
use bytes::Bytes;
use serde::Serialize;
use wheelhouse_base::{Moment, Point, Revision, Span};
use wheelhouse_mvcc::{KeyValue, Snapshot};
use wheelhouse_runtime::budget::Charge;

use crate::volume_copies::Copies;

/// Takes the records that one revision wrote, in the order of its operations. Returns whether it wants more.
pub type Visit<'a> = dyn FnMut(Revision, &[&KeyValue]) -> bool + Send + 'a;

#[async_trait]
pub trait Past: Send + Sync + 'static {
    async fn status(&self) -> Result<BackupStatus, RecallError>;

    /// The state at `moment`. It holds at least the records whose keys start with one of `prefixes`; fewer prefixes cost less time and memory.
    async fn recall(&self, moment: Moment, prefixes: &[Bytes]) -> Result<Recalled, RecallError>;

    /// Visits the revisions in `after + 1..=until` that the archive has, in order.
    async fn replay(&self, _after: Revision, _until: Revision, _visit: &mut Visit<'_>) -> Result<(), RecallError> {
        Ok(())
    }

    /// `None` without an archive.
    fn copies(&self) -> Option<&dyn Copies> {
        None
    }
}

/// What can be restored.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BackupStatus {
    /// Whether the service has an archive.
    pub enabled: bool,
    /// Oldest first.
    pub spans: Vec<Span>,
    /// The age of the oldest change that is not archived yet, node heartbeats aside.
    pub lag_seconds: f64,
}

pub struct Recalled {
    /// The last change that the state includes.
    pub point: Point,
    /// Records keep the revisions that they had. There is no history.
    pub state: Snapshot,
    /// The memory that `state` takes of the cluster's budget.
    pub charge: Option<Charge>,
}

/// The messages are for the tenant.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecallError {
    /// The moment is outside the archive, or a piece that it needs is damaged. The message lists the moments that can be read.
    #[error("{0}")]
    Unreachable(String),
    /// The bucket does not answer, or the cluster is at a limit. A retry may succeed.
    #[error("{0}")]
    Unavailable(String),
    /// The selected records do not fit into the cluster's memory budget.
    #[error("{0}")]
    TooLarge(String),
}
