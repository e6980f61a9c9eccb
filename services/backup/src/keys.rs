//! What restores keep in a cluster's own store, so that the next leader knows what is done.

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wheelhouse_base::{Point, Revision, Timestamp};
use wheelhouse_kinds::fleet::cluster::backup::RestoreStatus;
use wheelhouse_mvcc::{KeyRange, Snapshot};
use wheelhouse_store::Store;

pub(crate) use wheelhouse_objects::frozen::KEY as FROZEN;
pub const FOUNDED: &str = "/wheelhouse/founded";
pub(crate) const RESTORED: &str = "/wheelhouse/restored";
/// How the last upgrade or rollback ended.
pub const UPGRADED: &str = "/wheelhouse/upgraded";

const WATCH_RETRY: std::time::Duration = std::time::Duration::from_millis(500);

/// The value of [`FROZEN`]. An import writes another one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "phase", rename_all = "camelCase")]
pub(crate) enum Marker {
    /// A restore archives the present state. No record has changed.
    Archiving,
    /// Records are being replaced with those of `target`. `before` is archived, in case `target` turns out to be lost.
    Restoring { id: String, generation: i64, target: Point, before: Revision, author: Option<String> },
    /// A new group is being loaded.
    Founding { founded: Founded },
}

/// The value of [`FOUNDED`]: this group has its first state.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Founded {
    pub from: Point,
    /// The revision that the store was raised to, or 0 for a clone.
    pub revision: Revision,
    /// When a rebuilt group took up the state of `from`. Earlier releases did not note it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<Timestamp>,
    /// The age of a clone's files.
    #[serde(default, rename = "oldestCopy", skip_serializing_if = "Option::is_none")]
    pub oldest_copy: Option<Timestamp>,
}

impl Founded {
    /// The archived revision that the cluster had until this group began, with that time.
    pub fn rebuilt_from(self) -> Option<Point> {
        Some(Point { revision: self.from.revision, time: self.time? })
    }
}

/// The value of [`RESTORED`]: how the last restore ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Restored {
    pub status: RestoreStatus,
    /// Of the order. A leader whose host has older orders must not carry out an earlier restore again.
    pub generation: i64,
}

pub fn read<T: DeserializeOwned>(state: &Snapshot, key: &str) -> Option<T> {
    serde_json::from_slice(&state.get(key.as_bytes())?.value).ok()
}

pub fn encode(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value).expect("these types have string keys").into()
}

/// Returns when `key` may have changed after `revision`. A compaction or a failing store ends the wait too.
pub async fn changed(store: &dyn Store, key: &'static str, revision: Revision) {
    let change = async { store.watch(KeyRange::key(key), revision)?.next().await };
    if change.await.is_err() {
        tokio::time::sleep(WATCH_RETRY).await;
    }
}
