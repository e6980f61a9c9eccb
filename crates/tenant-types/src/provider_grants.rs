//! Which accounts the operator lets use which node providers. Pure, and not for API users.
//!
//! A provider's machines share the service's files or its bill, so an account has none until it is named here. A controller with `--tenants`
//! has [its own list](crate::offer::Registration::admits) instead. The record is a ConfigMap of the system cluster.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::ConfigMap;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_kinds::fleet::{NodeGroup, SYSTEM_NAMESPACE, tenant_of_namespace};

/// The ConfigMap in the system namespace.
pub const NAME: &str = "provider-grants";
const DATA_KEY: &str = "grants";

/// Stands for every account, or for every provider. It is neither an account's ID nor a provider's name.
pub const ALL: &str = "all";

/// The default grants nothing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Grants {
    /// Providers by account ID. No set is empty.
    pub accounts: BTreeMap<String, BTreeSet<String>>,
    /// The account that got all providers for being the first. It stays after that account's deletion, so that the second does not follow.
    pub first_account: Option<String>,
}

impl Grants {
    /// A missing or malformed record grants nothing.
    pub fn of(record: Option<&ConfigMap>) -> Self {
        record.and_then(|record| serde_json::from_str(record.data.as_ref()?.get(DATA_KEY)?).ok()).unwrap_or_default()
    }

    /// The first record of a service: accounts keep the providers of their groups.
    pub fn of_groups(groups: &[NodeGroup]) -> Self {
        let mut grants = Self::default();
        for group in groups {
            if let Some(account) = tenant_of_namespace(group.namespace()) {
                grants.allow(account, &group.spec.provider);
            }
        }
        grants
    }

    /// The ConfigMap that stores them.
    pub fn record(&self) -> Value {
        let metadata = json!({"name": NAME, "namespace": SYSTEM_NAMESPACE});
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {DATA_KEY: json!(self).to_string()}})
    }

    /// The widest entry that lets the account use the provider.
    pub fn entry_for<'a>(&self, account: &'a str, provider: &'a str) -> Option<(&'a str, &'a str)> {
        let entries = [(ALL, ALL), (ALL, provider), (account, ALL), (account, provider)];
        entries.into_iter().find(|(account, provider)| self.accounts.get(*account).is_some_and(|providers| providers.contains(*provider)))
    }

    /// Adds an entry.
    pub fn allow(&mut self, account: &str, provider: &str) {
        self.accounts.entry(account.to_owned()).or_default().insert(provider.to_owned());
    }

    /// Removes an entry, or with the provider [`ALL`] every entry of the account. A wider one may still apply.
    pub fn disallow(&mut self, account: &str, provider: &str) {
        if let Some(providers) = self.accounts.get_mut(account) {
            providers.retain(|granted| provider != ALL && granted != provider);
        }
        self.accounts.retain(|_, providers| !providers.is_empty());
    }

    /// Grants all providers, unless another account was the first.
    pub fn trust_as_first(&mut self, account: &str) {
        if self.first_account.is_none() {
            self.first_account = Some(account.to_owned());
            self.allow(account, ALL);
        }
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::fleet::Object;
    use wheelhouse_kinds::fleet::node_group::NodeGroupSpec;

    use super::*;

    #[test]
    fn accounts_keep_only_the_providers_of_their_groups() {
        let group = |namespace, provider: &str| -> NodeGroup {
            Object::new("NodeGroup", namespace, "shop.pool", NodeGroupSpec { provider: provider.into(), ..NodeGroupSpec::default() })
        };
        let record = Grants::of_groups(&[group("tenant-a", "local"), group("tenant-b", "ec2")]).record();
        let grants = Grants::of(Some(&serde_json::from_value(record).unwrap()));
        let granted = [("a", "local"), ("b", "ec2"), ("a", "ec2"), ("b", "ec2.arm"), ("c", "local")].map(|(a, p)| grants.entry_for(a, p).is_some());
        assert_eq!(granted, [true, true, false, false, false]);
        assert_eq!(Grants::of(Some(&ConfigMap::default())), Grants::default());
    }

    #[test]
    fn a_wider_entry_outlasts_the_removal_of_a_narrow_one() {
        let mut grants = Grants::default();
        grants.allow("a", "ec2");
        grants.allow("a", "local");
        grants.allow(ALL, "ec2");
        grants.disallow("a", "ec2");
        assert_eq!([grants.entry_for("a", "ec2"), grants.entry_for("a", "local")], [Some((ALL, "ec2")), Some(("a", "local"))]);
        grants.disallow("a", ALL);
        grants.disallow(ALL, "ec2");
        assert_eq!(grants, Grants::default());
    }

    #[test]
    fn only_one_account_is_ever_the_first() {
        let mut grants = Grants::default();
        grants.trust_as_first("a");
        assert_eq!(grants.entry_for("a", "driver.lab"), Some(("a", ALL)));
        grants.disallow("a", ALL);
        ["a", "b"].into_iter().for_each(|account| grants.trust_as_first(account));
        assert!(grants.accounts.is_empty());
    }
}
