//! Fails closed on a kernel that rejects the policy rules.

use wheelhouse_net::{Chain, Family, Feature, Features, Ruleset};

/// The table to load instead of `planned` on a kernel with these features; `None` if the kernel has no tables for the family.
///
/// Without [`Feature::NetworkPolicies`], plain address matches drop all traffic of isolated pods in the isolated direction, replies included.
pub fn for_kernel(planned: Ruleset, family: Family, features: Features) -> Option<Ruleset> {
    if !features.has(Feature::Tables) {
        return None;
    }
    if features.has(Feature::NetworkPolicies) {
        return Some(planned);
    }
    let drop_rules = |map: &str, side: &str| -> Vec<String> {
        planned.sets[map].elements.keys().map(|address| format!("{} {side} {address} drop", family.keyword())).collect()
    };
    let egress = drop_rules("egress", "saddr");
    let both = [egress.clone(), drop_rules("ingress", "daddr")].concat();
    let mut table = Ruleset::new(planned.table.clone());
    for (chain, rules) in [("forward", both), ("input", egress)] {
        table.chains.insert(chain.into(), Chain::base(planned.chains[chain].hook.clone(), rules));
    }
    Some(table)
}
