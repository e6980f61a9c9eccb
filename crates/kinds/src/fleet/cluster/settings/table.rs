//! The definitions of a cluster's settings. To add one, see `docs/contributing/recipes.md`.

use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Map, Value};
use wheelhouse_base::release::Release;

use super::{AutoUpgrade, Ipv6Cidrs, PodEncryption, PortRange, Record, Scoring, Setting, Size, Window};
use crate::fleet::Role;

/// The cluster's leader carries it out. `wheelhouse-tenant-types` has the record's struct, `Order`.
pub const AGENT_UPGRADE: Setting = AGENT_ORDER.setting;

super::definition::declare! {
    ADDITIONAL_POD_CIDRS: Vec<String> = {
        name: "additionalPodCIDRs",
        description: "IPv4 CIDRs for pods, /8 to /23, used in order once the first range is full. A change may only append.",
        example: "10.32.0.0/14,10.40.0.0/16",
        role: Some(Role::Admin),
        is_cloned: true,
        is_permanent: true,
    };

    // It has no role, because the tenant API fills in the builds that the hosts offer.
    AGENT_ORDER: Record<Map<String, Value>> = {
        name: "agentUpgrade",
        description: "The last order to upgrade the nodes' agents.",
        example: r#"{"id":"a"}"#,
    };

    // It has no role, because the tenant API first checks a new list against the connected nodes.
    ALLOWED_ADDRESSES: Vec<String> = {
        name: "allowedAddresses",
        description: "The CIDRs and IP addresses that may connect. Empty if all may.",
        example: "203.0.113.0/24",
        is_cloned: true,
    };

    AUTO_UPGRADE: Vec<AutoUpgrade> = {
        name: "autoUpgrade",
        description: "What the maintenance window upgrades: agents, version, or both. Only a deprecated version is upgraded.",
        example: "agents,version",
        role: Some(Role::Admin),
    };

    CLONE_TARGETS: Vec<String> = {
        name: "cloneTargets",
        description: "Patterns of cluster names. Their admins may clone this cluster's present, with its Secrets, and need no role on it.",
        example: "pr-*",
        role: Some(Role::Owner),
        needs: Release::CURRENT,
    } where |patterns| patterns.iter().try_for_each(|text| crate::fleet::role::pattern(text).map(drop));

    DELETION_PROTECTION: bool = {
        name: "deletionProtection",
        description: "Refuses to delete the cluster, and its account, until this is turned off.",
        default: "false",
        example: "true",
        role: Some(Role::Admin),
    };

    EVENT_TTL: Duration = {
        name: "eventTTL",
        description: "How long an Event is kept after its last write, from 1m to 7d.",
        default: "1h",
        example: "30m",
        role: Some(Role::Admin),
        is_cloned: true,
    } where |ttl| if (60..=7 * 86_400).contains(&ttl.as_secs()) { Ok(()) } else { Err("must be from 1m to 7d".to_owned()) };

    // The rules that depend on the time are in `cluster/unattended.rs`.
    EXPIRES_AT: Option<Timestamp> = {
        name: "expiresAt",
        description: "When the cluster is deleted with all its volumes, from 1 minute to 30 days ahead.",
        default: "none",
        example: "2027-03-01T14:00:00Z",
        role: Some(Role::Admin),
        is_undeleted: false,
    };

    FILL_VOLUMES: bool = {
        name: "fillVolumes",
        description: "Whether a clone's claims get the files of its source's last copies. It counts only when the clone is created.",
        default: "true",
        example: "false",
        role: Some(Role::Admin),
    };

    HPA_SYNC_PERIOD: Duration = {
        name: "hpaSyncPeriod",
        description: "How often each HorizontalPodAutoscaler reads its metrics, from 5s to 1h.",
        default: "15s",
        example: "10s",
        role: Some(Role::Admin),
        is_cloned: true,
    } where |period| if (5..=3600).contains(&period.as_secs()) { Ok(()) } else { Err("must be from 5s to 1h".to_owned()) };

    IPV6_CIDRS: Ipv6Cidrs = {
        name: "ipv6CIDRs",
        description: "Makes the cluster dual-stack for good: an IPv6 range for pods, /48 to /56, and one for Services, /64 to /120.",
        example: super::ipv6::EXAMPLE,
        role: Some(Role::Admin),
        is_cloned: true,
        is_permanent: true,
    };

    MACHINE_MAX_AGE: Option<Duration> = {
        name: "machineMaxAge",
        description: "The age from which the maintenance window replaces a node group's machine, at least 1d. One with volumes stays.",
        default: "none",
        example: "21d",
        role: Some(Role::Admin),
    } where |age| if age.is_some_and(|age| age.as_secs() < 86_400) { Err("must be at least 1d, or none".to_owned()) } else { Ok(()) };

    MAINTENANCE_PAUSED_UNTIL: Option<Timestamp> = {
        name: "maintenancePausedUntil",
        description: "The maintenance window starts nothing before this time. A date is its start in UTC.",
        default: "none",
        example: "2027-03-01T00:00:00Z",
        role: Some(Role::Admin),
    };

    MAINTENANCE_WINDOW: Option<Window> = {
        name: "maintenanceWindow",
        description: "The days, the times and the time zone in which autoUpgrade and machineMaxAge act. It lasts from 1 to 24 hours.",
        default: "none",
        example: super::window::EXAMPLE,
        role: Some(Role::Admin),
    };

    NODE_PORT_RANGE: PortRange = {
        name: "nodePortRange",
        description: "The ports that Services can get as node ports. Services keep those that they have.",
        default: "30000-32767",
        example: "20000-32767",
        role: Some(Role::Admin),
        is_cloned: true,
    };

    POD_ENCRYPTION: PodEncryption = {
        name: "podEncryption",
        description: "Whether WireGuard carries pod traffic between nodes: off, preferred where both nodes have a key, or required.",
        default: "off",
        example: "required",
        role: Some(Role::Admin),
        is_cloned: true,
    };

    // It has no role, because tenants only turn it on and off. The URL is the service's.
    PUBLIC_ISSUER: String = {
        name: "publicIssuer",
        description: "Base URL at which the keys of service account tokens are published.",
        example: "https://issuer.example.com",
        is_cloned: true,
    };

    // It has no role, because only the operator changes it.
    RESERVED_MEMORY: Size = {
        name: "reservedMemory",
        description: "The memory of each replica that a full host leaves to the cluster.",
        default: "0",
        example: "2Gi",
    };

    SCHEDULER_SCORING: Scoring = {
        name: "schedulerScoring",
        description: "LeastAllocated spreads new pods over the nodes. MostAllocated packs them, so that autoscaled groups can shrink.",
        default: "LeastAllocated",
        example: "MostAllocated",
        role: Some(Role::Admin),
        is_cloned: true,
    };

    // It has no role, because only the operator changes it.
    UPLOAD_WAIT: Option<Duration> = {
        name: "uploadWait",
        description: "How long changes and audit events wait for their upload, from 1s to 5m. With none, the hosts' flags apply.",
        default: "none",
        example: "1m",
    } where |wait| match wait.map(|wait| wait.as_secs()) {
        None | Some(1..=300) => Ok(()),
        Some(_) => Err("must be from 1s to 5m, or none".to_owned()),
    };

    // It has no role, because only the operator changes it.
    VOLUME_BACKUP_QUOTA: Size = {
        name: "volumeBackupQuota",
        description: "How much the copies of the cluster's volumes may take in the bucket.",
        default: "100Gi",
        example: "1Ti",
    };

    VOLUME_BACKUPS: Option<Duration> = {
        name: "volumeBackups",
        description: "How often each node-disk volume is copied to the archive, from 15m to 1d. Its pods pause briefly for each copy.",
        default: "1h",
        example: "6h",
        role: Some(Role::Admin),
    } where |interval| match interval.map(|interval| interval.as_secs()) {
        None | Some(900..=86_400) => Ok(()),
        Some(_) => Err("must be from 15m to 1d, or none".to_owned()),
    };
}
