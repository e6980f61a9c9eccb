//! Hooks that depend on other objects of the cluster.
//!
//! ```text
//! snapshot --> Allocator::allocate --> reservations --> the object's transaction --conflict--> newer snapshot, allocate again
//! ```
//!
//! The hooks are pure: they read one snapshot and return data. Reservations commit with the object or not at all, so there is no rollback and no
//! repair loop for leaked allocations.

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_meta::Status;
use wheelhouse_meta::field::ErrorList;

use super::kind::KindInfo;
use super::service_network::ServiceNetwork;

/// The error is the response to the request.
pub type ApiResult<T> = Result<T, Box<Status>>;

/// The cluster at one revision. `namespace` is empty for cluster-scoped kinds. Reading an object fails only if it is corrupt.
pub trait ClusterState {
    fn get(&self, kind: &KindInfo, namespace: &str, name: &str) -> ApiResult<Option<Value>>;

    fn list(&self, kind: &KindInfo, namespace: &str) -> Vec<ApiResult<Value>>;

    /// Counts objects without decoding them.
    fn count(&self, kind: &KindInfo, namespace: &str) -> usize;

    /// Whether the key of a [`Reservation`] is taken.
    fn is_reserved(&self, key: &str) -> bool;
}

/// The inputs of a hook, besides the object.
#[derive(Clone, Copy)]
pub struct ClusterContext<'a> {
    pub state: &'a dyn ClusterState,
    /// The namespace of the request.
    pub namespace: &'a str,
    pub network: &'a ServiceNetwork,
    pub now: Timestamp,
    /// The same for every attempt of a request.
    pub seed: u64,
    pub dry_run: bool,
}

/// Validates `new`. `old` is `None` for a create.
pub type ClusterValidation = fn(new: &Value, old: Option<&Value>, cx: ClusterContext<'_>) -> ErrorList;

/// Gives objects a share of something limited, such as addresses or a quota. `old` is `None` for a create.
pub trait Allocator: Sync {
    /// Writes the allocated values into a valid object and returns the reservations for them.
    fn allocate(&self, new: &mut Value, old: Option<&Value>, cx: ClusterContext<'_>) -> ApiResult<Vec<Reservation>>;

    /// Writes into an invalid object the values that it would have received. Returns true to have it validated again.
    ///
    /// Kubernetes allocates before it validates, so its errors show allocated values.
    fn preview(&self, _new: &mut Value, _old: Option<&Value>, _cx: ClusterContext<'_>) -> bool {
        false
    }

    /// Like a create, for an imported object, which must get no more than it has. Only the reservations of the result count.
    fn adopt(&self, imported: &mut Value, cx: ClusterContext<'_>) -> ApiResult<Vec<Reservation>> {
        self.allocate(imported, None, cx)
    }

    /// Releases what a removed object held.
    fn release(&self, _old: &Value) -> Vec<Reservation> {
        Vec::new()
    }
}

/// A change to a key of the store.
#[derive(Clone, Debug, PartialEq)]
pub enum Reservation {
    /// Takes a key, which must still be free at commit.
    Acquire {
        key: String,
        holder: Bytes,
    },
    /// The same for a key that holds an API object. The server sets its uid and creation time.
    AcquireObject {
        key: String,
        object: Value,
    },
    Release {
        key: String,
    },
    /// Conflicts with every other write that has named this key since the snapshot. This makes a count exact.
    Serialize {
        key: String,
    },
}
