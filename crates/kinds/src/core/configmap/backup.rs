//! ConfigMaps in a backup: intent, except those that the control plane publishes.

use wheelhouse_meta::object::ObjectMeta;

use crate::framework::backup::{Backup, Meaning, Rank};

pub const RULES: Backup = Backup::intent(Rank::Configuration).except(published);

fn published(config_map: &ObjectMeta) -> Option<Meaning> {
    let is_published = matches!(
        (config_map.namespace.as_str(), config_map.name.as_str()),
        (_, "kube-root-ca.crt")
            | ("kube-public", "cluster-info")
            | ("kube-system", "extension-apiserver-authentication" | "wheelhouse-network" | "wheelhouse-proof")
    );
    is_published.then_some(Meaning::Identity)
}
