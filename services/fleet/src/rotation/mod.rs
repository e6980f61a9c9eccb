//! Rotates the keys of a cluster's bundle. The steps themselves are in `wheelhouse_pki`; this module decides when each is taken.
//!
//! ```text
//! wheelhouse key ──Request──▶ bundle Secret ◀──next revision, Status── driver (at the system cluster's leader)
//!                                  │                                      │ orders one replica at a time
//!                                  ▼                                      ▼
//!                   host: restarts the replica with the bundle ◀──▶ ControlPlaneReplica: ordered and applied revision
//! ```
//!
//! A key goes through the [`Phase`]s in order, and leaves a phase only when every replica has applied the bundle's current revision. A host that
//! is down, or whose build does not know rotation, therefore holds the rotation where it is.
//!
//! All state is in annotations, which tenants cannot read. The bundle and its status change in one write, so the next
//! leader continues where this one stopped. It is not a `Reconciler` because each decision needs the decrypted bundle or the cluster's own API.

mod dependents;
mod driver;
mod inspect;
pub mod operator;
mod progress;
pub(crate) mod published;
mod rollout;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_kinds::fleet::{Annotation, annotations};
pub(crate) use wheelhouse_pki::KeyKind;

pub use driver::Driver;

/// On a Secret for which the driver has work.
const PENDING_LABEL: &str = "fleet.wheelhouse.dev/key-rotation";
const REQUEST: Annotation<Request> = annotations::KEY_REQUEST.of();
const STATUS: Annotation<Status> = annotations::KEY_STATUS.of();

/// What an operator asks for. A new request replaces one that has not been handled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// Unique; the status repeats it once the request is handled.
    pub id: String,
    pub action: Action,
    pub keys: Vec<KeyKind>,
    /// Do not wait for nodes, and ignore dependents. Replicas are always waited for.
    pub force: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    Rotate,
    Retire,
    /// Only refresh the dependents in the status.
    Inspect,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Status {
    /// The last request that was handled.
    pub request: String,
    /// Why that request was refused; empty if it was not.
    pub refusal: String,
    /// What holds the rotation up.
    pub waiting_for: Vec<String>,
    /// The keys that are being rotated.
    pub keys: BTreeMap<KeyKind, KeyStatus>,
    /// Only in the [`operator::SECRET`], while that key is being rotated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operator: Option<KeyStatus>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct KeyStatus {
    pub phase: Phase,
    /// The last request to rotate this key. Keys of one request are activated together, so that they share the replicas' restarts.
    pub request: String,
    /// Activate the key without waiting for nodes.
    pub forced: bool,
    /// Seconds since 1970 from which no replica has signed with the old key.
    pub active_since: i64,
    /// What depended on the old key at the last request.
    pub dependents: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// Replicas and nodes are learning to trust the new key.
    #[default]
    Staging,
    /// Replicas and nodes are switching to the new key.
    Activating,
    /// The new key signs and both are trusted, until an operator retires the old one.
    Active,
    /// Replicas are dropping the old key.
    Retiring,
}

impl Request {
    /// The merge patch that submits this request to a bundle's Secret or to the [`operator::SECRET`].
    pub fn patch(&self) -> Value {
        REQUEST.set_in(json!({"metadata": {"labels": {PENDING_LABEL: "true"}}}), self)
    }

    /// The request in a Secret that has not been handled yet.
    pub fn pending(secret: &Value) -> Option<Self> {
        REQUEST.get(secret).filter(|request| request.id != Status::of(secret).request)
    }
}

impl Status {
    /// The status in a Secret.
    pub fn of(secret: &Value) -> Self {
        STATUS.get(secret).unwrap_or_default()
    }

    /// Whether nothing happens until the next request.
    pub fn is_settled(&self) -> bool {
        self.keys.values().chain(&self.operator).all(|key| key.phase == Phase::Active)
    }
}

/// The bundle revisions of one replica; 0 for a cluster that was never rotated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Revisions {
    pub ordered: u64,
    pub applied: u64,
}

impl Revisions {
    /// Reads them from a ControlPlaneReplica.
    pub fn of(replica: &Value) -> Self {
        Self { ordered: annotations::KEYS_ORDERED.get(replica).unwrap_or(0), applied: annotations::KEYS_APPLIED.get(replica).unwrap_or(0) }
    }
}
