//! AccountSettings: who may use an account. One object, named `settings`, in the tenant's namespace; a missing one means the default spec.
//!
//! A provider says who someone is, and a member gives a user or a group a role. The tenant API and the replicas look the role up at each request.
//! The object is in no cluster's store, so a cluster's admin cannot edit it, a restore does not undo it, and a change wakes no cluster.

pub mod ended;
mod provider;
mod schema;
#[cfg(test)]
mod tests;
mod validate;

use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_schema::Schema;

use super::api_key::NoStatus;
use super::object::{Object, resource};
use super::role::{Grant, Grants, Role};
use super::{GROUP, VERSION, info, tenant_namespace};
use crate::kind::{Column, KindInfo, RequestContext, TypedKind, Verdict};
use crate::table;
use crate::time::{api_time, timestamp};

pub use provider::{
    ClaimMappings, ClaimOrExpression, ClaimValidationRule, DEFAULT_LOGIN_HOURS, ExtraMapping, Issuer, Login, MAX_LOGIN_HOURS, PrefixedClaim,
    Provider, UserValidationRule,
};
pub use validate::{member_name, provider_name};

pub type AccountSettings = Object<AccountSettingsSpec, NoStatus>;

resource!(AccountSettings, "AccountSettings", "accountsettings", k8s_openapi::NamespaceResourceScope);

/// The name of every account's object.
pub const NAME: &str = "settings";
pub const PLURAL: &str = "accountsettings";

/// Each may cost a set of keys in every host that runs a cluster of the account.
pub const MAX_PROVIDERS: usize = 8;
/// A lookup reads them all. Larger companies name groups.
pub const MAX_MEMBERS: usize = 500;
/// Of the spec as JSON. `revoked` does not count, so that full settings cannot prevent a revocation.
pub const MAX_BYTES: usize = 256 << 10;
/// All logins of an account can be revoked at once.
pub const MAX_REVOKED: usize = super::api_key::MAX_LOGINS;
/// Ten years.
pub const MAX_CREDENTIAL_DAYS: u32 = 3650;

/// How long a cluster token lasts at most.
pub const TOKEN_LIFETIME: Duration = Duration::from_secs(15 * 60);
/// How long a key stays in `revoked`. The extra minute is for clocks that differ, and for a token that was being issued.
pub const REVOKED_FOR: Duration = Duration::from_secs(TOKEN_LIFETIME.as_secs() + 60);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AccountSettingsSpec {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub providers: Vec<Provider>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<Member>,
    /// Caps the lifetime of new keys and certificates.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_credential_days: Option<u32>,
    /// Keys whose cluster tokens may not have expired yet. The fleet deletes these keys, and drops the entries after [`REVOKED_FOR`].
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub revoked: Vec<Revoked>,
    /// The revocations that end credentials in clusters, the oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ended: Vec<ended::Ended>,
}

/// A grant for one user or one group. The name starts with `<provider>:`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub user: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub group: String,
    #[serde(flatten)]
    pub grant: Grant,
    /// The [stamp](AccountSettingsSpec::last_stamp) of the last revocation before it was added.
    #[serde(default, rename = "addedAfter", skip_serializing_if = "Option::is_none")]
    pub added_after: Option<Timestamp>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Revoked {
    /// The key's id.
    pub key: String,
    pub at: Time,
}

impl AccountSettings {
    /// The object to create for an account that has none.
    pub fn empty(tenant: &str) -> Self {
        Self::new("AccountSettings", &tenant_namespace(tenant), NAME, AccountSettingsSpec::default())
    }
}

impl AccountSettingsSpec {
    pub fn provider(&self, name: &str) -> Option<&Provider> {
        self.providers.iter().find(|provider| provider.name == name)
    }

    /// `user` and `groups` have their provider's prefix. Empty for someone who is not a member.
    pub fn grants_of(&self, user: &str, groups: &[String]) -> Grants {
        Grants(self.members.iter().filter(|member| member.includes(user, groups)).map(|member| member.grant.clone()).collect())
    }

    /// The role that [`AccountSettingsSpec::grants_of`] gives on one cluster, without allocating.
    pub fn role_on(&self, user: &str, groups: &[String], cluster: &str) -> Option<Role> {
        self.members.iter().filter(|member| member.includes(user, groups) && member.grant.covers(cluster)).map(|member| member.grant.role).max()
    }

    pub fn is_revoked(&self, key: &str) -> bool {
        self.revoked.iter().any(|revoked| revoked.key == key)
    }

    /// Adds a key to `revoked`, or renews its entry.
    pub fn revoke(&mut self, key: &str, now: Timestamp) {
        self.revoked.retain(|revoked| revoked.key != key);
        self.revoked.push(Revoked { key: key.to_owned(), at: api_time(now) });
    }

    pub fn max_credential_lifetime(&self) -> Option<Duration> {
        self.max_credential_days.map(|days| Duration::from_secs(u64::from(days) * 86_400))
    }
}

impl Member {
    /// A hash of the content, as 16 hexadecimal digits. The order of the patterns does not matter.
    pub fn id(&self) -> String {
        let patterns: std::collections::BTreeSet<&String> = self.grant.clusters.iter().collect();
        format!("{:016x}", super::cluster::fnv1a(json!([self.user, self.group, self.grant.role, patterns]).to_string().as_bytes()))
    }

    /// The user's or the group's name.
    pub fn name(&self) -> &str {
        if self.user.is_empty() { &self.group } else { &self.user }
    }

    /// The name of the provider that vouches for it.
    pub fn provider(&self) -> &str {
        self.name().split(':').next().unwrap_or_default()
    }

    fn includes(&self, user: &str, groups: &[String]) -> bool {
        if self.user.is_empty() { !self.group.is_empty() && groups.contains(&self.group) } else { self.user == user }
    }
}

impl Revoked {
    /// When all tokens of the key have expired.
    pub fn ends_at(&self) -> Timestamp {
        timestamp(&self.at).plus(REVOKED_FOR)
    }
}

pub struct AccountSettingsKind;

impl TypedKind for AccountSettingsKind {
    type Object = AccountSettings;

    const INFO: KindInfo = KindInfo { subresources: &[], ..info(KindInfo::namespaced(GROUP, VERSION, "AccountSettings", PLURAL, PLURAL)) };

    fn schema() -> Option<Schema> {
        Some(schema::schema())
    }

    fn prepare_create(object: &mut AccountSettings, _: &RequestContext<'_>) -> Verdict {
        object.clear_status();
        validate::settings(object, &AccountSettingsSpec::default())
    }

    fn prepare_update(new: &mut AccountSettings, old: &AccountSettings, _: &RequestContext<'_>) -> Verdict {
        new.clear_status();
        validate::settings(new, &old.spec)
    }

    const COLUMNS: &'static [Column] = &[
        table::NAME,
        table::integer("Providers", "Number of identity providers."),
        table::integer("Members", "Number of grants to users and groups."),
        table::AGE,
    ];

    fn cells(object: &AccountSettings, _: Timestamp) -> Vec<Value> {
        vec![object.spec.providers.len().into(), object.spec.members.len().into()]
    }
}
