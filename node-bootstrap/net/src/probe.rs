//! Finds the supported features by loading the real rules in a temporary network namespace.
//!
//! Version numbers and kernel configuration are not enough: whether a rule loads also depends on the code that the installed `nft` emits for it.

use rustix::thread::UnshareFlags;

use crate::nft::{self, NftError};
use crate::{Chain, Family, Feature, Features, KernelSupport, MissingFeature, Ruleset, holder};

/// The probe could not run, so nothing is known about the kernel.
#[derive(Debug, thiserror::Error)]
pub enum ProbeError {
    #[error("cannot create a temporary network namespace")]
    Namespace(#[source] std::io::Error),
    #[error(transparent)]
    Nft(#[from] NftError),
}

/// Probes both IP families. `rules` returns the caller's tables, with sample content, for a kernel that has the given features.
///
/// Blocks for one `nft` call per family if all rules load, and for one more per feature otherwise. Needs root.
pub fn probe(rules: impl Fn(Family, Features) -> Vec<Ruleset> + Sync) -> Result<KernelSupport, ProbeError> {
    // The namespace belongs to this thread and its child processes, and disappears with them.
    let isolated = || {
        #[allow(deprecated, reason = "deprecated because unsharing the file table is unsound; the network namespace is not affected")]
        let unshared = rustix::thread::unshare(UnshareFlags::NEWNET);
        unshared.map_err(|errno| ProbeError::Namespace(errno.into()))?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(NftError::Spawn)?;
        let mut support = KernelSupport::default();
        for family in Family::BOTH {
            let load = |features: Features| {
                let mut transaction: String = rules(family, features).iter().chain([&minimal_table(family)]).map(Ruleset::render).collect();
                if features.has(Feature::OwnedTables) {
                    transaction += &holder::render_creation(&format!("{} wheelhouse-probe-held", family.keyword()));
                }
                runtime.block_on(nft::apply(&transaction))
            };
            support.missing.extend(missing_features(family, load)?);
        }
        Ok(support)
    };
    std::thread::scope(|scope| scope.spawn(isolated).join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
}

/// A table that needs only [`Feature::Tables`].
fn minimal_table(family: Family) -> Ruleset {
    let mut table = Ruleset::new(format!("{} wheelhouse-probe", family.keyword()));
    table.chains.insert("forward".into(), Chain::base("type filter hook forward priority 0; policy accept;", ["drop".to_owned()]));
    table
}

/// Adds one feature at a time to those that loaded, so the final combination is known to load too.
fn missing_features(family: Family, load: impl Fn(Features) -> Result<(), NftError>) -> Result<Vec<MissingFeature>, NftError> {
    let mut missing = Vec::new();
    if load(Features::ALL).is_ok() {
        return Ok(missing);
    }
    let mut supported = Features::NONE;
    for feature in Feature::ALL.into_iter().chain([Feature::IntegerKeys]) {
        match load(supported.with(feature)) {
            Ok(()) => supported = supported.with(feature),
            Err(NftError::Refused(output)) => missing.push(MissingFeature { family, feature, error: first_error(&output).to_owned() }),
            Err(error) => return Err(error),
        }
        if !supported.has(Feature::Tables) {
            break;
        }
    }
    Ok(missing)
}

/// The first message of nft's output, without its position in the input.
fn first_error(output: &str) -> &str {
    let message = output.split_once("Error: ").map_or(output, |(_, message)| message);
    message.lines().next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Namespace, can_run};

    #[test]
    fn a_rejected_rule_costs_one_feature_and_the_callers_namespace_stays_empty() {
        if !can_run() {
            return;
        }
        let rules = |family: Family, features: Features| {
            let mut table = Ruleset::new(format!("{} sample", family.keyword()));
            // Every kernel rejects masquerading in a filter chain.
            let rule = (family == Family::V4 && features.has(Feature::Masquerade)).then(|| "masquerade".to_owned());
            table.chains.insert("input".into(), Chain::base("type filter hook input priority 0;", rule));
            vec![table]
        };
        let node = Namespace::new("probe");
        let support = node.enter(|| probe(rules)).unwrap();
        assert_eq!(support.features(Family::V4), Features::ALL.without(Feature::Masquerade));
        assert_eq!(support.features(Family::V6), Features::ALL);
        assert_eq!(support.missing[0].error, "Could not process rule: Operation not supported");
        assert_eq!(node.run("nft", &["list", "ruleset"], ""), "");
    }

    #[test]
    fn a_family_without_tables_is_reported_once_and_has_no_features() {
        let missing = missing_features(Family::V6, |_| Err(NftError::Refused("unsupported".into()))).unwrap();
        assert_eq!(missing, [MissingFeature { family: Family::V6, feature: Feature::Tables, error: "unsupported".into() }]);
        assert_eq!(KernelSupport { missing }.features(Family::V6), Features::NONE);
    }

    #[test]
    fn an_nft_without_integer_keys_loses_no_feature() {
        let load = |features: Features| if features.has(Feature::IntegerKeys) { Err(NftError::Refused(String::new())) } else { Ok(()) };
        let support = KernelSupport { missing: missing_features(Family::V4, load).unwrap() };
        assert_eq!(support.features(Family::V4), Features::ALL.without(Feature::IntegerKeys));
        assert_eq!(support.losses().count(), 0);
    }

    #[test]
    fn a_timeout_is_not_a_missing_feature() {
        assert!(matches!(missing_features(Family::V4, |_| Err(NftError::Timeout)), Err(NftError::Timeout)));
    }
}
