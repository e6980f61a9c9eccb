//! Every `fleet.wheelhouse.dev/` annotation: its type, its encoding, its key and the kinds that carry it.
//!
//! Add none: a new fact is a typed field, which waits for the [service's level](super::level). `make generate` copies the doc
//! comments into docs/reference/annotations.md. A key that ends in `-` or `/` is a prefix. Where a higher crate defines the
//! type, the table has `Value`, and that crate supplies the type with [`Annotation::of`].

use serde_json::Value;
use wheelhouse_base::{ReplicaId, Term, Timestamp};

use super::annotation::{Annotation, json, list, plain, reference, string, unix_seconds};
use crate::view::Key;

macro_rules! annotations {
    ($(#[doc = $meaning:literal] $name:ident: $type:ty = $encoding:ident($key:expr), on $($kind:ident),+;)+) => {
        $(#[doc = $meaning] pub const $name: Annotation<$type> = $encoding($key);)+

        /// The key, the encoding and type, the kinds and the meaning of each annotation.
        #[cfg(test)]
        pub(super) const ALL: &[(&str, &str, &[&str], &str)] =
            &[$(($key, concat!(stringify!($encoding), " ", stringify!($type)), &[$(stringify!($kind)),+], $meaning)),+];
    };
}

annotations! {
    /// Allows `replicas: 1`, which no quorum protects, for development machines.
    DEVELOPMENT: bool = plain("fleet.wheelhouse.dev/development"), on Cluster;
    /// On the system cluster, `grown` means that the fleet has set five replicas, and any other value leaves the size to the operator.
    SIZE: str = string("fleet.wheelhouse.dev/size"), on Cluster;
    /// A copy of `spec.allowedAddresses` by releases up to 0.5.0, which the next write of the spec removes.
    ALLOWED_ADDRESSES: [String] = list("fleet.wheelhouse.dev/allowed-addresses"), on Cluster;
    /// A copy of `spec.additionalPodCIDRs` by releases up to 0.5.0, which the next write of the spec removes.
    ADDITIONAL_POD_CIDRS: [String] = list("fleet.wheelhouse.dev/additional-pod-cidrs"), on Cluster;
    /// A copy of `spec.publicIssuer` by releases up to 0.5.0, which the next write of the spec removes.
    PUBLIC_ISSUER: str = string("fleet.wheelhouse.dev/public-issuer"), on Cluster;
    /// The `kid` of the public issuer's key that the tenant wants replaced.
    ROTATE_ISSUER_KEY: str = string("fleet.wheelhouse.dev/rotate-issuer-key"), on Cluster;
    /// The value of the cluster setting with this name, unless the spec has a field for it.
    SETTING: Value = json("settings.fleet.wheelhouse.dev/"), on Cluster, ControlPlaneReplica, ConfigMap;
    /// Who gave the setting with this name its value and when, for the audit events of what the service then does by itself.
    SET_BY: Value = json("fleet.wheelhouse.dev/set-by-"), on Cluster;
    /// What the last maintenance window did, or is doing.
    MAINTENANCE: Value = json("fleet.wheelhouse.dev/maintenance"), on Cluster;
    /// The version that the tenant last chose before a maintenance window upgraded the cluster, which manifests may keep.
    DECLARED_VERSION: str = string("fleet.wheelhouse.dev/declared-version"), on Cluster;
    /// The size of the audit log in whole GiB, which the system cluster's leader measures and omits if it is zero.
    AUDIT_GIB: u64 = plain("fleet.wheelhouse.dev/audit-gib"), on Cluster;
    /// The size of the backups in whole GiB, which the system cluster's leader measures and omits if it is zero.
    ARCHIVED_GIB: u64 = plain("fleet.wheelhouse.dev/archived-gib"), on Cluster;
    /// Lets the cluster stop without its last upload to the archive.
    SKIP_ARCHIVE: bool = plain("fleet.wheelhouse.dev/skip-archive"), on Cluster;
    /// Any value starts a suspended cluster's stores for another upload, and the fleet then removes it.
    ARCHIVE_AGAIN: str = string("fleet.wheelhouse.dev/archive-again"), on Cluster;
    /// The IDs of the last restores, newest first, so that a late retry does not undo a later restore.
    RESTORES: [String] = list("fleet.wheelhouse.dev/restores"), on Cluster;
    /// Who ordered a restore, as `ID:USER` on the Cluster, and as `USER` on its replicas while the restore runs.
    RESTORE_AUTHOR: str = string("fleet.wheelhouse.dev/restore-author"), on Cluster, ControlPlaneReplica;
    /// The ID of the restore that `spec.origin` was written for.
    REFOUNDED_FOR: str = string("fleet.wheelhouse.dev/refounded-for"), on Cluster;
    /// The ID of the origin with which the cluster was undeleted, which differs from that of a later recovery.
    UNDELETED: str = string("fleet.wheelhouse.dev/undeleted"), on Cluster, ControlPlaneReplica;
    /// `REQUEST:ORDER` for the last upgrade requests, newest first; the two IDs differ where a request joined a running order.
    UPGRADES: [String] = list("fleet.wheelhouse.dev/upgrades"), on Cluster;
    /// The hash of the import request that created the cluster, so that an interrupted import can run again and get the same cluster.
    IMPORT_REQUEST: str = string("fleet.wheelhouse.dev/import-request"), on Cluster;
    /// The sealed keys of an import in base64, which the fleet removes once it has stored the key bundle.
    IMPORTED_KEYS: str = string(wheelhouse_pki::IMPORTED_KEYS_ANNOTATION), on Cluster;
    /// The `Idempotency-Key` of the request that created the object.
    IDEMPOTENCY_KEY: str = string("fleet.wheelhouse.dev/idempotency-key"), on Cluster, NodeGroup;
    /// The hash of the body of the request that created the object.
    REQUEST_HASH: str = string("fleet.wheelhouse.dev/request-hash"), on Cluster, NodeGroup, Secret;

    /// `ORDINAL/TOKEN`: the last machine that a roll replaces, and the token ID of the template at its start.
    ROLL: str = string("fleet.wheelhouse.dev/roll"), on NodeGroup;
    /// When each machine was launched, by its ordinal and in Unix seconds.
    LAUNCHED: Value = json("fleet.wheelhouse.dev/launched"), on NodeGroup;
    /// A maintenance window's order to replace the machines that were launched before a time, and when that order ends.
    REPLACE_OLD: Value = json("fleet.wheelhouse.dev/replace-old"), on NodeGroup;
    /// The IDs of the machines that a scale-down drains and terminates.
    REMOVE_INSTANCES: [String] = list("fleet.wheelhouse.dev/remove-instances"), on NodeGroup;
    /// The volumes that the group's controller last found on each machine.
    VOLUMES: Value = json("fleet.wheelhouse.dev/volumes"), on NodeGroup;
    /// Asks the controller to read the volumes now, and is removed in the write that answers.
    REFRESH_VOLUMES: bool = plain("fleet.wheelhouse.dev/refresh-volumes"), on NodeGroup;
    /// The volumes that users have given up, with their machines.
    CONSENT: Value = json("fleet.wheelhouse.dev/consent"), on NodeGroup;
    /// The retained machines that the tenant has discarded.
    DISCARD_INSTANCES: [String] = list("fleet.wheelhouse.dev/discard-instances"), on NodeGroup;
    /// What a node group provider offers, and to which tenants.
    PROVIDER: Value = json("fleet.wheelhouse.dev/provider"), on Lease;

    /// The host's replicas must leave it; `wheelhouse host evacuate` sets this with `spec.unschedulable`.
    EVACUATE: bool = plain("fleet.wheelhouse.dev/evacuate"), on Host;
    /// `INCARNATION:NAME,NAME,…`: the host's process, and what its build supports, for programs of 0.5.0.
    CAPABILITIES: str = string("fleet.wheelhouse.dev/capabilities"), on Host;
    /// The host's build and its use of memory, disk and CPU, renewed with each heartbeat.
    MACHINE: Value = json("fleet.wheelhouse.dev/machine"), on Host;
    /// The two operator keys that the host must accept during a rotation, and which of them it encrypts with.
    OPERATOR_KEY_ORDERED: Value = json("fleet.wheelhouse.dev/operator-key-ordered"), on Host;
    /// The receipt of the operator key order that the host has applied.
    OPERATOR_KEY_APPLIED: str = string("fleet.wheelhouse.dev/operator-key-applied"), on Host;

    /// The host's database on which the replica started, so that it never starts empty on another disk.
    DATABASE: str = string("fleet.wheelhouse.dev/database"), on ControlPlaneReplica;
    /// The revision of the key bundle that the replica's host must apply.
    KEYS_ORDERED: u64 = json("fleet.wheelhouse.dev/keys-ordered"), on ControlPlaneReplica;
    /// The revision of the key bundle that the replica has on disk and, unless it is suspended, serves with.
    KEYS_APPLIED: u64 = json("fleet.wheelhouse.dev/keys-applied"), on ControlPlaneReplica;
    /// `[TERM,REPLICA]`: if this replica still leads in that term, it tries once to transfer leadership to the other.
    TRANSFER_LEADERSHIP: (Term, ReplicaId) = json("fleet.wheelhouse.dev/transfer-leadership"), on ControlPlaneReplica;

    /// The Cluster that a key bundle or a node group controller's credential belongs to.
    CLUSTER: Key = reference("fleet.wheelhouse.dev/cluster"), on Secret;
    /// When a node group controller's credential expires.
    EXPIRES: Timestamp = unix_seconds("fleet.wheelhouse.dev/expires"), on Secret;
    /// The last request to rotate, retire or inspect keys.
    KEY_REQUEST: Value = json("fleet.wheelhouse.dev/key-request"), on Secret;
    /// The last key request that was handled, and the phase of each rotation.
    KEY_STATUS: Value = json("fleet.wheelhouse.dev/key-status"), on Secret;
    /// The public keys of a key bundle, while the cluster's issuer is public.
    ISSUER_KEYS: Value = json("fleet.wheelhouse.dev/issuer-keys"), on Secret;
    /// The ID of the last key request made for the public issuer, because the latest request of all may be an operator's.
    ISSUER_REQUEST: str = string("fleet.wheelhouse.dev/issuer-request"), on Secret;

    /// The users and keys (`key:ID`) that a credential stems from, its creator first, and then the user's login and groups.
    CREATED_BY: Vec<String> = json("fleet.wheelhouse.dev/created-by"), on ApiKey, Secret;
    /// The longest time to live, in seconds, of the clusters that this key creates or extends.
    MAX_CLUSTER_TTL: u64 = plain("fleet.wheelhouse.dev/max-cluster-ttl"), on ApiKey;
    /// The time to live, in seconds, of new clusters that ask for none.
    DEFAULT_CLUSTER_TTL: u64 = plain("fleet.wheelhouse.dev/default-cluster-ttl"), on AccountSettings;
    /// The name under which the cluster with this ID is being undeleted, and when that claim expires.
    UNDELETING: Value = json("fleet.wheelhouse.dev/undeleting-"), on Tenant;
}
