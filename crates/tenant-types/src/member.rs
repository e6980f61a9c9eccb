//! Members and their roles, the caller's identity, and the account's settings.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wheelhouse_kinds::fleet::role::EVERY_CLUSTER;
use wheelhouse_kinds::fleet::{self, Role, account_settings};

use crate::foreign;

/// A role to give to one user or one group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MemberRequest {
    /// The provider's name, a colon and the user's name, such as `acme:ada@example.com`. Set this or `group`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(max_length = 512)]
    pub user: Option<String>,
    /// The provider's name, a colon and the group's name, such as `acme:sre`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(max_length = 512)]
    pub group: Option<String>,
    /// Each role includes the ones before it.
    #[schema(value_type = foreign::Role)]
    pub role: Role,
    /// Names of clusters, in which `*` stands for any characters. Defaults to `*`, which also covers the account itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(min_items = 1, max_items = 32)]
    pub clusters: Option<Vec<String>>,
}

impl MemberRequest {
    /// The member as it is stored. It is not validated.
    pub fn into_member(self) -> account_settings::Member {
        let grant = fleet::Grant { role: self.role, clusters: self.clusters.unwrap_or_else(|| vec![EVERY_CLUSTER.to_owned()]) };
        account_settings::Member { user: self.user.unwrap_or_default(), group: self.group.unwrap_or_default(), grant, added_after: None }
    }
}

/// A user or a group with a role. Where several members apply to someone, the highest role counts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Member {
    /// ID of the member. It follows from the other fields.
    #[schema(required)]
    pub id: String,
    /// The user's name. Absent for a group.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub user: Option<String>,
    /// The group's name. Absent for a user.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub group: Option<String>,
    /// The role.
    #[schema(value_type = foreign::Role)]
    pub role: String,
    /// Patterns of the clusters that the role is for.
    pub clusters: Vec<String>,
}

impl Member {
    pub fn of(member: &account_settings::Member) -> Self {
        let name = |name: &String| Some(name.clone()).filter(|name| !name.is_empty());
        let Grant { role, clusters } = Grant::of(&member.grant);
        Self { id: member.id(), user: name(&member.user), group: name(&member.group), role, clusters }
    }
}

/// A role on some clusters.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Grant {
    /// The role.
    #[schema(value_type = foreign::Role)]
    pub role: String,
    /// Patterns of the clusters that the role is for. `*` also covers the account itself.
    pub clusters: Vec<String>,
}

impl Grant {
    pub fn of(grant: &fleet::Grant) -> Self {
        Self { role: grant.role.to_string(), clusters: grant.clusters.clone() }
    }
}

/// Who the caller is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct Identity {
    /// ID of the account.
    pub account: String,
    /// ID of the key that the request came with.
    pub key_id: String,
    /// The name in RBAC and in audit logs: a login's user, or else `key:` and the key's ID.
    pub user: String,
    /// A login's groups.
    pub groups: Vec<String>,
    /// What the caller may do now.
    pub grants: Vec<Grant>,
    /// When the key expires. Absent if it does not.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pub expires_at: Option<String>,
}

/// An account's settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct Settings {
    /// The longest life of new keys and certificates. Absent if there is no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub max_credential_days: Option<u32>,
    /// The time to live of new clusters that ask for none. Absent if there is no default.
    #[serde(rename = "defaultClusterTTLSeconds", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub default_cluster_ttl_seconds: Option<u64>,
}

/// The settings to change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct SettingsPatch {
    /// The longest life of new keys and certificates. 0 removes the limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(maximum = 3650)]
    pub max_credential_days: Option<u32>,
    /// The time to live of new clusters that ask for none, at least 60. They are then deleted with all their volumes. 0 removes the default.
    #[serde(rename = "defaultClusterTTLSeconds", skip_serializing_if = "Option::is_none")]
    #[schema(maximum = 2_592_000)]
    pub default_cluster_ttl_seconds: Option<u64>,
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn only_omitted_clusters_mean_all() {
        let stored = |request| from_value::<MemberRequest>(request).unwrap().into_member();
        let member = stored(json!({"group": "acme:sre", "role": "admin"}));
        assert_eq!(json!(Member::of(&member)), json!({"id": member.id(), "group": "acme:sre", "role": "admin", "clusters": ["*"]}));
        assert!(!stored(json!({"group": "acme:sre", "role": "admin", "clusters": []})).grant.covers("shop"));
    }

    #[test]
    fn unknown_role_is_refused_in_a_request_and_kept_in_a_response() {
        assert!(from_value::<MemberRequest>(json!({"user": "acme:ada", "role": "billing"})).is_err());
        assert_eq!(from_value::<Member>(json!({"role": "billing"})).unwrap().role, "billing");
    }
}
