//! ConfigMaps in a backup: intent, except those that the control plane publishes, and pools of external addresses.

use wheelhouse_meta::object::ObjectMeta;

use crate::core::secret::account_token::TRACKING_CONFIG_MAP;
use crate::framework::backup::{Backup, Meaning, Rank, is_for_add_ons};

pub const RULES: Backup = Backup::intent(Rank::Configuration).except(published);

fn published(config_map: &ObjectMeta) -> Option<Meaning> {
    if is_for_add_ons(config_map) {
        // Only a new cluster creates it, so a clone must copy it.
        return Some(Meaning::Allocation);
    }
    if config_map.namespace == "kube-system" && matches!(config_map.name.as_str(), "wheelhouse-load-balancer" | "kubevip") {
        return Some(Meaning::AddressPool);
    }
    let is_published = matches!(
        (config_map.namespace.as_str(), config_map.name.as_str()),
        (_, "kube-root-ca.crt")
            | ("kube-public", "cluster-info")
            | ("kube-system", "extension-apiserver-authentication" | "wheelhouse-network" | "wheelhouse-proof" | TRACKING_CONFIG_MAP)
    );
    is_published.then_some(Meaning::Identity)
}
