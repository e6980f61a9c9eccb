//! The definitions of a cluster's settings. To add one, see `docs/contributing/recipes.md`.

use serde_json::{Map, Value};

use super::{Record, Setting};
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

    DELETION_PROTECTION: bool = {
        name: "deletionProtection",
        description: "Refuses to delete the cluster, and its account, until this is turned off.",
        default: "false",
        example: "true",
        role: Some(Role::Admin),
    };

    // It has no role, because tenants only turn it on and off. The URL is the service's.
    PUBLIC_ISSUER: String = {
        name: "publicIssuer",
        description: "Base URL at which the keys of service account tokens are published.",
        example: "https://issuer.example.com",
        is_cloned: true,
    };
}
