//! Copies of a cluster's node-disk volumes.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::RestoreObjectsRequest;
use crate::words::open_enum;

/// The claims that are bound to node-disk volumes, with their last copies, and those that wait for the files of a copy.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct VolumeBackups {
    /// The setting `volumeBackups`. Absent if volumes are copied only on request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interval_seconds: Option<u64>,
    /// By namespace and name.
    pub items: Vec<ClaimBackup>,
    /// Whether each claim is on its data, for those of any class that have a volume or wait for a copy. A host of 0.5.0 omits this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claims: Option<Vec<ClaimStanding>>,
}

/// Whether a claim is on its data, as a restore waits for it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ClaimStanding {
    /// The claim's namespace.
    pub namespace: String,
    /// The claim's name.
    pub claim: String,
    /// The claim's uid.
    pub uid: String,
    /// `Ready`: it has its data, and its pods use that. `Deferred`: a copy fills it when a pod needs it. `Waiting`: work is under way. `Blocked`: it needs a person, unless the cause passes.
    pub state: ClaimState,
    /// What it waits for, or what to do.
    pub message: String,
}

open_enum! {
    /// Whether a claim is on its data.
    ClaimState { Ready, Deferred, Waiting, Blocked }
}

/// The copies of one claim's volume.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClaimBackup {
    /// The claim's namespace.
    pub namespace: String,
    /// The claim's name.
    pub claim: String,
    /// The name of its PersistentVolume. Empty during a restore.
    pub volume: String,
    /// The node that has the volume. Empty while a restore waits for the scheduler.
    pub node: String,
    /// The claim waits for the files of a copy.
    #[serde(default)]
    pub restoring: bool,
    /// A copy is ordered, and that node does not exist or has stopped reporting.
    pub node_lost: bool,
    /// The claim is ephemeral or has opted out, and gets no copies.
    pub excluded: bool,
    /// Its pods are not paused, so its files are from different moments.
    pub live: bool,
    /// The newest complete copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_copy: Option<VolumeCopy>,
    /// The number of the latest copy that was ordered.
    pub ordered: u64,
    /// The number of the latest order that has succeeded or failed. A copy is under way while this is below `ordered`.
    pub ended: u64,
    /// Why that order failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Why the volume lacks a copy that it should have, or what holds up its restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// One copy of a volume.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct VolumeCopy {
    /// Its name, as a claim's `dataSourceRef` has it.
    pub id: String,
    /// When the volume had these files, in RFC 3339.
    pub time: String,
    /// The sum of the files' sizes.
    pub bytes: u64,
    /// What the copy has added to the bucket.
    pub uploaded_bytes: u64,
    /// How long the claim's pods were paused.
    pub pause_seconds: f64,
}

/// Orders copies now.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CopyVolumesRequest {
    /// One claim, as `NAMESPACE/NAME`. Defaults to all that have not opted out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim: Option<String>,
}

/// Selects a claim.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct ClaimQuery {
    /// As `NAMESPACE/NAME`. The claim may have been deleted.
    #[param(required = true)]
    pub claim: String,
}

/// The copies of one claim.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct VolumeCopies {
    /// The latest 200, newest first.
    pub items: Vec<VolumeCopy>,
}

/// Objects to put back. The claims among them get the files of their copies, and their pods are replaced.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct RestoreVolumesRequest {
    /// A time in RFC 3339, a revision, or `latest`.
    pub at: String,
    /// Selects the objects of one namespace. Required without `kinds`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// Selects kinds, such as `pvc`, or one object, as `pvc/data`. Defaults to all kinds.
    #[serde(default)]
    pub kinds: Vec<String>,
    /// The `id` of a copy of the one selected claim. Defaults to each claim's last copy before `at`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copy: Option<String>,
    /// Deletes and creates objects whose immutable fields differ.
    #[serde(default)]
    pub replace: bool,
    /// Accepts selected claims whose data is gone: they start empty or keep their present volume, and their workloads start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_data: bool,
    /// Reports what would happen and changes nothing.
    #[serde(default)]
    pub dry_run: bool,
}

impl RestoreVolumesRequest {
    pub fn new(RestoreObjectsRequest { at, namespace, kinds, replace, without_data, dry_run }: RestoreObjectsRequest, copy: Option<String>) -> Self {
        Self { at, namespace, kinds, copy, replace, without_data, dry_run }
    }
}

impl ClaimStanding {
    /// `namespace/claim`
    pub fn name(&self) -> String {
        format!("{}/{}", self.namespace, self.claim)
    }

    /// Whether a restore need not wait for it any longer.
    pub fn is_settled(&self) -> bool {
        matches!(self.state, ClaimState::Ready | ClaimState::Deferred)
    }
}

impl ClaimBackup {
    /// `namespace/claim`
    pub fn name(&self) -> String {
        format!("{}/{}", self.namespace, self.claim)
    }

    /// A word for the claim's state.
    pub fn state(&self) -> &'static str {
        match self {
            Self { restoring: true, .. } => "Restoring",
            Self { excluded: true, .. } => "Excluded",
            Self { problem: Some(_), .. } => "Behind",
            _ if self.ended < self.ordered => "Copying",
            Self { last_copy: None, .. } => "NotCopied",
            _ => "Copied",
        }
    }
}

impl VolumeCopy {
    /// Its size with a binary unit, such as `1.5Gi`.
    pub fn size(&self) -> String {
        let unit = [(40, "Ti"), (30, "Gi"), (20, "Mi"), (10, "Ki")].into_iter().find(|(shift, _)| self.bytes >> shift > 0);
        unit.map_or_else(|| self.bytes.to_string(), |(shift, unit)| format!("{:.1}{unit}", self.bytes as f64 / (1_u64 << shift) as f64))
    }
}
