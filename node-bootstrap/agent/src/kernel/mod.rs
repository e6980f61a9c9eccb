//! Probes the kernel for the nftables features that this node's components need.

mod conntrack;
mod version;

use wheelhouse_net::probe::ProbeError;
use wheelhouse_net::{Family, Features, KernelSupport, Ruleset};

use crate::layout::{Layout, NodeFile};

pub(crate) use conntrack::keep_conntrack_tuned;
pub use conntrack::tune_conntrack;
pub use version::Version;

/// The components that write rules on this node.
#[derive(Clone, Copy, Debug)]
pub struct Components {
    /// False with `--stock` or `--no-kube-proxy`.
    pub proxy: bool,
    /// False if another CNI plugin attaches the pods.
    pub cni: bool,
}

impl Components {
    pub const ALL: Self = Self { proxy: true, cni: true };

    pub(crate) fn of(layout: &Layout, file: &NodeFile) -> Self {
        Self { proxy: !file.stock && !file.network.no_kube_proxy, cni: layout.attaches_pods(file) }
    }

    /// Loads the components' rules in a temporary network namespace.
    pub async fn probe(self) -> Result<KernelSupport, ProbeError> {
        let probed = tokio::task::spawn_blocking(move || wheelhouse_net::probe::probe(|family, features| self.rules(family, features))).await;
        probed.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()))
    }

    fn rules(self, family: Family, features: Features) -> Vec<Ruleset> {
        let mut tables = Vec::new();
        if self.proxy {
            tables.extend(wheelhouse_proxy::sample_rules(family, features));
        }
        if self.cni {
            tables.extend(wheelhouse_cni::sample_rules(family, features));
        }
        tables
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_net::Feature;
    use wheelhouse_net::testing::{Namespace, can_run};

    use super::*;

    fn transaction(features: Features) -> String {
        Family::BOTH.into_iter().flat_map(|family| Components::ALL.rules(family, features)).map(|table| table.render()).collect()
    }

    #[test]
    fn rules_do_not_use_a_missing_feature() {
        for (feature, syntax) in [
            (Feature::Tables, "table"),
            (Feature::Services, "numgen"),
            (Feature::HostPorts, "wheelhouse-hostports"),
            (Feature::NetworkPolicies, "ct state established"),
            (Feature::Masquerade, " masquerade"),
            (Feature::LocalAddresses, "fib "),
            (Feature::Reject, "reject"),
            (Feature::SessionAffinity, "affinity"),
            (Feature::SourceRanges, "allowed-sources"),
            (Feature::IntegerKeys, ". numgen"),
            (Feature::IntegerKeys, "@nh"),
        ] {
            assert!(transaction(Features::ALL).contains(syntax), "the samples do not cover {feature:?}");
            assert!(!transaction(Features::ALL.without(feature)).contains(syntax), "{feature:?} is still used");
        }
    }

    #[test]
    fn rules_load_without_any_one_feature_and_at_each_probing_step() {
        if !can_run() {
            return;
        }
        let node = Namespace::new("features");
        let mut probed = Features::NONE;
        for feature in Feature::ALL.into_iter().chain([Feature::IntegerKeys]) {
            probed = probed.with(feature);
            for features in [probed, Features::ALL.without(feature)] {
                node.run("nft", &["-f", "-"], &transaction(features));
            }
        }
    }
}
