//! The hooks through which a kind departs from the generic write path.
//!
//! The API server's registry never asks which kind it is writing. It reads the kind's [`Strategy`], and a kind overrides only what differs:
//!
//! ```text
//! const STRATEGY: Strategy = Strategy { ttl: Some(Duration::from_secs(3600)), ..Strategy::DEFAULT };
//! ```
//!
//! Names in parentheses are those of the same hook in `k8s.io/apiserver`.

use std::time::Duration;

use super::backup::Backup;
use super::cluster_state::{Allocator, ClusterValidation};
use super::deletion::{Deletion, GarbageCollection};
use super::kind::KindInfo;
use super::warnings::WarningsHook;

/// A set of fields, each as its path from the root of the object.
pub type FieldPaths = &'static [&'static [&'static str]];

pub const SPEC: FieldPaths = &[&["spec"]];
pub const STATUS: FieldPaths = &[&["status"]];
pub const METADATA_AND_SPEC: FieldPaths = &[&["metadata"], &["spec"]];

/// Build it from [`Strategy::DEFAULT`], because fields will be added.
#[derive(Clone, Copy)]
pub struct Strategy {
    /// Overrides [`Strategy::reset_fields_of`] by subresource. The object itself is `""`.
    pub reset_fields: &'static [(&'static str, FieldPaths)],
    pub metadata_on_update: MetadataCheck,
    pub metadata_on_status: StatusMetadataCheck,
    /// Validation that depends on other objects.
    pub validate_in_cluster: Option<ClusterValidation>,
    /// Warns about a valid object (`WarningsOnCreate`, `WarningsOnUpdate`).
    pub warnings: Option<WarningsHook>,
    /// The same for a write to `status`.
    pub status_warnings: Option<WarningsHook>,
    /// A warning for every response about the kind.
    pub deprecation: Option<&'static str>,
    /// Reserves shared resources in the object's transaction (`BeginCreate`, `BeginUpdate`, `AfterDelete`).
    pub allocator: Option<&'static dyn Allocator>,
    pub quota: QuotaRole,
    pub deletion: Deletion,
    pub garbage_collection: GarbageCollection,
    /// All that field selectors read of an object, as paths of one or two parts. With `None`, a selector decodes the whole object.
    pub selector_inputs: Option<&'static [&'static str]>,
    /// Objects expire this long after their last write (`TTLFunc`).
    pub ttl: Option<Duration>,
    /// Updates in this namespace are heartbeats: the server delays them briefly so that they share a Raft entry.
    pub heartbeat_namespace: Option<&'static str>,
    /// The first update of an object gets a new resource version even if it changes nothing.
    pub first_update_writes: bool,
    /// `prepare_create` extends labels that defaulting has filled in. Labels that the client sent stay as they are.
    pub keeps_sent_labels: bool,
    /// The name of a top-level map. If an update sends it empty, validation sees `{}`, although defaulting has removed it.
    pub keeps_sent_empty: Option<&'static str>,
    /// The name of a large field of `spec`. Server-side apply does not decode it again if it is unchanged.
    pub large_spec_field: Option<&'static str>,
    /// The kind's folder in Kubernetes' etcd, if that is not its plural. Only error messages show it.
    pub etcd_folder: Option<&'static str>,
    /// What restores, clones, exports and imports do with its objects. A test fails for a built-in kind of tenants that leaves it unset.
    pub backup: Option<Backup>,
}

impl Strategy {
    pub const DEFAULT: Self = Self {
        reset_fields: &[],
        metadata_on_update: MetadataCheck::Update,
        metadata_on_status: StatusMetadataCheck::WithoutName,
        validate_in_cluster: None,
        warnings: None,
        status_warnings: None,
        deprecation: None,
        allocator: None,
        quota: QuotaRole::Consumer,
        deletion: Deletion::Immediate,
        garbage_collection: GarbageCollection::DeleteDependents,
        selector_inputs: None,
        ttl: None,
        heartbeat_namespace: None,
        first_update_writes: false,
        keeps_sent_labels: false,
        keeps_sent_empty: None,
        large_spec_field: None,
        etcd_folder: None,
        backup: None,
    };

    /// The fields that a write to `subresource` cannot change, and that its field manager therefore does not own (`GetResetFields`).
    pub fn reset_fields_of(&self, info: &KindInfo, subresource: &str) -> FieldPaths {
        if let Some((_, fields)) = self.reset_fields.iter().find(|(name, _)| *name == subresource) {
            return fields;
        }
        match subresource {
            "" if info.subresources.iter().any(|subresource| subresource.name == "status") => STATUS,
            "status" => SPEC,
            _ => &[],
        }
    }
}

/// Which metadata rules the kind's `ValidateUpdate` runs in Kubernetes, after those for all kinds.
///
/// The rules for a create hold `generateName` to the kind's name rule. The rules for an update report each of their errors a second time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetadataCheck {
    Neither,
    Create,
    Update,
    Both,
    /// `Update`, except in the stored version: that predates metadata validation, and also accepts finalizers without a domain.
    Legacy,
}

/// How much of the kind's [`MetadataCheck`] also applies to a write to `status`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatusMetadataCheck {
    /// Only the rules for all kinds apply.
    Nothing,
    /// All but the rule for `generateName`.
    WithoutName,
    All,
}

/// The part that a kind plays in resource quotas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QuotaRole {
    /// Objects count against the quotas of their namespace.
    Consumer,
    /// Objects also set limits, so a change invalidates the recorded usage.
    Limit,
    /// Usage is recorded per object, and is removed with it.
    Scope,
}
