//! Copies of node-disk volumes: which volumes get them, when the next one is due, and what became of the last one.
//!
//! ```text
//! leader or user: orders a copy on the PersistentVolume ─▶ leader: puts the order's number on the Node
//!     ─▶ agent: begins, uploads and ends through any replica (`protocol`) ─▶ replica: records the result on the PersistentVolume
//! ```
//!
//! A node can edit its own Node, so the annotation there only wakes the agent. The PersistentVolume decides.

pub mod departure;
pub mod filling;
mod id;
pub mod protocol;
#[cfg(test)]
mod tests;

use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_meta::object::Object;

pub use self::id::{CopyId, SOURCE_GROUP, SOURCE_KIND};
use super::node_disk::is_volume_name;
use super::trash::NODE_ANNOTATION;
use crate::time::{api_time, timestamp};

/// PersistentVolume annotation with its [`Copies`], in JSON.
pub const STATE_ANNOTATION: &str = "storage.wheelhouse.dev/copies";
/// Claim annotation: `off` for no copies, or `live` for copies without a pause.
pub const MODE_ANNOTATION: &str = "storage.wheelhouse.dev/backup";

/// The first copies of volumes that have existed without any are spread over this, because each uploads everything.
pub const FIRST_COPY_SPREAD: Duration = Duration::from_secs(86_400);

/// Before the first retry. Later ones wait a whole interval, because each attempt pauses the pods.
const RETRY: Duration = Duration::from_secs(5 * 60);
/// An order from further in the future was written by a wrong clock, and must not delay the next one.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(3600);
/// A failure's message is cut to this many characters.
const MAX_MESSAGE_CHARS: usize = 600;

/// How a claim's volume is copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Its pods are paused, so that the copy is what a power cut would have left.
    Paused,
    /// Each file is read at another moment.
    Live,
    Off,
    /// The annotation has another value. The volume is copied as if it had none.
    Invalid,
}

/// The copies of one volume. Orders are numbered, and one is open while `ended < ordered`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Copies {
    pub ordered: u64,
    pub ended: u64,
    /// Since when an order is open, or when the last one was given.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ordered_at: Option<Time>,
    /// How often the node has begun since an order last ended.
    pub attempts: u32,
    /// The repository that takes the uploads, named by the second of its creation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repository: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last: Option<VolumeCopy>,
    /// Why the last order failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Failures in a row.
    pub failures: u32,
    /// The first order is not given before this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_at: Option<Time>,
}

/// A complete copy.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct VolumeCopy {
    pub id: CopyId,
    /// When the volume had these files.
    pub time: Time,
    /// The sum of the files' sizes.
    pub bytes: u64,
    /// What they took on the node's disk, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_bytes: Option<u64>,
    pub uploaded_bytes: u64,
    pub pause_millis: u64,
}

/// A node-disk volume that is bound to a claim.
#[derive(Clone, Debug, PartialEq)]
pub struct Volume {
    pub name: String,
    pub resource_version: String,
    pub node: String,
    pub namespace: String,
    pub claim: String,
    pub mode: Mode,
    pub copies: Copies,
    /// Set while its machine waits for its [last copy](departure), to the number of that order, or to 0 before it is given.
    pub leaving: Option<u64>,
    pub created: Timestamp,
}

impl Mode {
    pub fn of(claim: &Value) -> Self {
        let is_ephemeral = claim.controller().is_some_and(|owner| owner.kind == "Pod");
        match claim.annotation(MODE_ANNOTATION).map(|text| text.trim().to_ascii_lowercase()).as_deref() {
            _ if is_ephemeral => Self::Off,
            None => Self::Paused,
            Some("live") => Self::Live,
            // YAML 1.1 reads an unquoted `off` as false.
            Some("off" | "false") => Self::Off,
            Some(_) => Self::Invalid,
        }
    }
}

impl Copies {
    /// A malformed annotation reads as absent, so the volume gets a new copy.
    pub fn of(volume: &Value) -> Self {
        volume.annotation(STATE_ANNOTATION).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }

    pub fn is_open(&self) -> bool {
        self.ended < self.ordered
    }

    pub fn is_due(&self, interval: Duration, now: Timestamp) -> bool {
        let wait = if self.failures == 1 { RETRY.min(interval) } else { interval };
        let is_deferred = self.first_at.as_ref().map(timestamp).is_some_and(|at| now < at && at.since(now) <= FIRST_COPY_SPREAD);
        !self.is_open()
            && !is_deferred
            && self.ordered_at.as_ref().map(timestamp).is_none_or(|at| now.since(at) >= wait || at.since(now) > MAX_CLOCK_SKEW)
    }

    /// Orders a copy of the files as they are from now on. A copy that is under way does not count for it.
    pub fn order(&mut self, now: Timestamp) {
        if !self.is_open() {
            self.ordered_at = Some(api_time(now));
        }
        self.first_at = None;
        self.ordered = self.ordered.max(self.ended).saturating_add(1);
    }

    /// Records the result of `order`, which answers all earlier ones too. Returns false if that order is not open.
    pub fn end(&mut self, order: u64, result: Result<VolumeCopy, String>, now: Timestamp) -> bool {
        if order <= self.ended || order > self.ordered {
            return false;
        }
        self.ended = order;
        self.attempts = 0;
        if self.is_open() {
            self.ordered_at = Some(api_time(now));
        }
        match result {
            Ok(copy) => (self.last, self.failure, self.failures) = (Some(copy), None, 0),
            Err(cause) => (self.failure, self.failures) = (Some(cause.chars().take(MAX_MESSAGE_CHARS).collect()), self.failures.saturating_add(1)),
        }
        true
    }
}

impl VolumeCopy {
    /// The copy that a node has reported at `now`. The node's clock is not used.
    pub fn new(id: CopyId, done: &protocol::Done, now: Timestamp) -> Self {
        let age = i64::try_from(done.age_seconds).unwrap_or(i64::MAX);
        let time = api_time(Timestamp::from_secs(now.as_secs().saturating_sub(age).max(0)));
        Self { id, time, bytes: done.bytes, disk_bytes: done.disk_bytes, uploaded_bytes: done.uploaded_bytes, pause_millis: done.pause_millis }
    }
}

impl Volume {
    /// `None` unless the provisioner has created `volume`, and it is bound to `claim`.
    pub fn of(volume: &Value, claim: &Value) -> Option<Self> {
        let node = volume.annotation(NODE_ANNOTATION).filter(|_| is_volume_name(volume.name()))?;
        let is_bound = claim["spec"]["volumeName"] == volume.name() && volume["spec"]["claimRef"]["uid"] == claim.uid();
        is_bound.then(|| Self {
            name: volume.name().to_owned(),
            resource_version: volume.resource_version().to_owned(),
            node: node.to_owned(),
            namespace: claim.namespace().to_owned(),
            claim: claim.name().to_owned(),
            mode: Mode::of(claim),
            copies: Copies::of(volume),
            leaving: volume.annotation(departure::LEAVING_ANNOTATION).map(|order| order.parse().unwrap_or(0)),
            created: Time::deserialize(&volume["metadata"]["creationTimestamp"]).map(|time| timestamp(&time)).unwrap_or_default(),
        })
    }

    /// The merge patch that stores `copies` and `leaving`, unless the PersistentVolume has changed since it was read.
    pub fn patch(&self) -> Value {
        let leaving = self.leaving.map(|order| order.to_string());
        let annotations = json!({STATE_ANNOTATION: json!(self.copies).to_string(), departure::LEAVING_ANNOTATION: leaving});
        json!({"metadata": {"resourceVersion": self.resource_version, "annotations": annotations}})
    }

    /// Why the volume lacks a copy that it should have. `node` is its Node, and an open order is late after `patience`.
    pub fn problem(&self, node: Option<&Value>, patience: Duration, now: Timestamp) -> Option<String> {
        let name = &self.node;
        let open_since = self.copies.ordered_at.as_ref().filter(|_| self.copies.is_open());
        let late = open_since.filter(|at| now.since(timestamp(at)) > patience).map(|at| at.0);
        match (self.mode, &self.copies.failure, late) {
            (Mode::Off, ..) => None,
            _ if open_since.is_some() && node.is_none() => Some(format!("its node {name} does not exist")),
            _ if open_since.is_some() && node.is_some_and(is_unreachable) => Some(format!("its node {name} has stopped reporting")),
            (_, Some(cause), _) => Some(format!("its last copy failed: {cause}")),
            (_, _, Some(at)) if self.copies.attempts == 0 => {
                Some(format!("node {name} has not begun the copy that was ordered at {at}; it copies other volumes, or its agent is 0.4.0 or older"))
            }
            (_, _, Some(at)) => Some(format!("the copy that was ordered at {at} is still running on node {name}")),
            (Mode::Invalid, ..) => Some(format!("the claim's annotation {MODE_ANNOTATION} must be off or live")),
            _ => None,
        }
    }
}

/// Whether a Node's kubelet has stopped reporting.
pub fn is_unreachable(node: &Value) -> bool {
    node["status"]["conditions"].as_array().into_iter().flatten().any(|condition| condition["type"] == "Ready" && condition["status"] == "Unknown")
}

/// Whether a pod has a volume for the claim of this name.
pub fn mounts(pod: &Value, claim: &str) -> bool {
    crate::framework::restore::pod_mounts(pod, claim)
}

/// The newest copy of a claim's data: that of its `volume`, or else the one that the claim was filled from.
pub fn last_of(claim: &Value, volume: Option<&Value>) -> Option<CopyId> {
    let own = volume.and_then(|volume| Volume::of(volume, claim)?.copies.last);
    own.map(|copy| copy.id).or_else(|| CopyId::source_of(claim))
}
