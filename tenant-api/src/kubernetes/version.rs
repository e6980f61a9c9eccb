//! `spec.version` of a Cluster object: the next version orders an upgrade, an omitted one changes nothing, and any other is refused.
//!
//! The stored field follows the cluster, so no request writes it. A lower version is not a rollback: after an upgrade by other means, every
//! sync would undo it. After an automatic upgrade, `spec` keeps showing the manifest's version, and `status` has the real one.
//! Refusals are 403, because Flux's `force` deletes and recreates an object after a 409 or a 422.

use serde::Deserialize;
use serde_json::{Value, json};
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_kinds::fleet::annotations::DECLARED_VERSION;
use wheelhouse_kinds::fleet::cluster::DEFAULT_VERSION;
use wheelhouse_meta::patch::merge_value;
use wheelhouse_tenant_types::{UpgradeRequest, parse};

use super::Call;
use super::status::Failure;
use super::view::Kind;
use crate::clusters::upgrades::{self, Checked, Way};
use crate::draw::Draw;
use crate::problem::Problem;

/// An upgrade that has passed its check, and is ordered once the rest of the object is written.
pub struct Pending {
    to: String,
    checked: Checked,
}

/// The version that tenants see in `spec`: that of a running order, else the cluster's.
pub fn desired(cluster: &Cluster) -> &str {
    cluster.pending_upgrade().map_or(&cluster.spec.version, |order| &order.to)
}

/// The version that a manifest may keep although maintenance windows have upgraded the cluster, or else [`desired`].
pub fn shown(cluster: &Cluster) -> &str {
    cluster.declared_version().map_or_else(|| desired(cluster), |minor| minor.name())
}

/// The merge patch after which [`shown`] is the version in `sent`, where the service has already gone beyond it. It must have passed [`take`].
pub fn declare(sent: &Value, current: &Value) -> Option<Value> {
    let (cluster, asked) = (Cluster::deserialize(current).ok()?, sent["spec"]["version"].as_str().filter(|asked| !asked.is_empty())?);
    cluster.declared_version().filter(|declared| declared.name() != asked)?;
    Some(DECLARED_VERSION.patch((parse::minor(asked) < parse::minor(desired(&cluster))).then_some(asked)))
}

/// Puts the stored version into `sent`, and checks the upgrade that it asked for.
pub async fn take(call: &Call, sent: &mut Value, current: &Value) -> Result<Option<Pending>, Failure> {
    if call.kind != Kind::Cluster {
        return Ok(None);
    }
    let cluster = decode(current)?;
    let suspends = sent["spec"]["suspended"] == true && !cluster.spec.suspended;
    let Some(to) = keep_stored(sent, &cluster)? else { return Ok(None) };
    if suspends {
        return Err(Failure::new(403, "spec.version: a cluster cannot be upgraded and suspended at once; upgrade it first"));
    }
    let request = UpgradeRequest { to: Some(to.clone()), ..UpgradeRequest::default() };
    let checked =
        upgrades::check(&call.app, &call.caller, &cluster, Way::Upgrade, &request, Draw::fresh().id(upgrades::ID_LENGTH)).await.map_err(refusal)?;
    checked.require_unblocked(cluster.name()).map_err(refusal)?;
    Ok(Some(Pending { to, checked }))
}

impl Pending {
    /// Orders the upgrade of the object that was `written`, and returns the object with it.
    pub async fn order(self, call: &Call, mut written: Value, is_dry_run: bool) -> Result<Value, Failure> {
        if is_dry_run {
            // Flux applies only what its dry run changes.
            written["spec"]["version"] = self.to.into();
            return Ok(written);
        }
        Ok(json!(self.checked.place(&call.app, &call.caller, decode(&written)?).await.map_err(refusal)?))
    }
}

/// Returns the newer version that `sent` had, if any.
fn keep_stored(sent: &mut Value, cluster: &Cluster) -> Result<Option<String>, Failure> {
    let (name, stored, desired) = (cluster.name(), &cluster.spec.version, desired(cluster));
    let asked = sent["spec"]["version"].clone();
    // An omitted field gets the default. A malformed object is refused later.
    if (!asked.is_null() || stored != DEFAULT_VERSION) && sent.is_object() && (sent["spec"].is_object() || sent["spec"].is_null()) {
        merge_value(sent, json!({"spec": {"version": stored}}));
    }
    if asked.is_null() || asked == "" || asked == desired {
        return Ok(None);
    }
    // Another spelling would differ from the stored one in every sync.
    let Some(to) = asked.as_str().filter(|text| parse::minor(text).is_some() && parse::version(text) == *text) else {
        return Err(Failure::new(403, format!("spec.version must be written like {desired:?}: a string, with the v and without a patch number")));
    };
    if parse::minor(to) < parse::minor(desired) && parse::minor(to) >= parse::minor(shown(cluster)) {
        return Ok(None);
    }
    if parse::minor(to) < parse::minor(desired) {
        let advice = format!("set it to {desired}, or run `wheelhouse cluster rollback {name}` first");
        return Err(Failure::new(403, format!("spec.version: cluster {name:?} has {desired}, and a manifest cannot lower that to {to}; {advice}")));
    }
    Ok(Some(to.to_owned()))
}

fn refusal(problem: Problem) -> Failure {
    match problem.status.as_u16() {
        409 | 422 => Failure::new(403, format!("spec.version: {}", problem.detail.trim_start_matches("to: "))),
        _ => problem.into(),
    }
}

fn decode(stored: &Value) -> Result<Cluster, Failure> {
    Cluster::deserialize(stored).map_err(|_| Failure::new(500, "failed to decode the stored cluster"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What is written, and the upgrade or the status of the refusal.
    fn taken(stored: &Value, asked: Value) -> Value {
        let mut sent = json!({"spec": {"version": asked}});
        match keep_stored(&mut sent, &decode(&json!({"metadata": {"name": "shop"}, "spec": stored})).unwrap()) {
            Ok(upgrade) => json!([sent["spec"]["version"], upgrade]),
            Err(failure) => failure.0["code"].clone(),
        }
    }

    #[test]
    fn only_a_newer_version_asks_for_an_upgrade_and_none_is_written() {
        let old = json!({"version": "v1.35"});
        assert_eq!([Value::Null, json!(""), json!("v1.35")].map(|asked| taken(&old, asked)), [(); 3].map(|()| json!(["v1.35", null])));
        assert_eq!(taken(&old, json!("v1.36")), json!(["v1.35", "v1.36"]));
        assert_eq!(taken(&json!({"version": DEFAULT_VERSION}), Value::Null), json!([null, null]), "an apply does not come to own the field");
    }

    #[test]
    fn lower_and_misspelt_versions_are_forbidden_rather_than_invalid() {
        for asked in [json!("v1.35"), json!("1.37"), json!(1.37), json!("v1.37.0"), json!({})] {
            assert_eq!(taken(&json!({"version": "v1.36"}), asked.clone()), 403, "{asked}");
        }
        assert_eq!(refusal(Problem::invalid("to", "too far")).0["message"], "spec.version: too far");
        assert_eq!([Problem::conflict(""), Problem::unavailable("")].map(|problem| refusal(problem).0["code"].as_u64()), [Some(403), Some(503)]);
    }

    #[test]
    fn a_manifest_keeps_its_version_after_an_automatic_upgrade_and_may_catch_up() {
        let stored = DECLARED_VERSION.set_in(json!({"spec": {"version": "v1.37"}}), "v1.35");
        let after = |asked: &str| {
            let (mut sent, mut stored) = (json!({"spec": {"version": asked}}), stored.clone());
            let declared = declare(&sent, &stored);
            assert_eq!(keep_stored(&mut sent, &decode(&stored).unwrap()).ok(), Some(None), "{asked} orders nothing");
            declared.into_iter().for_each(|patch| merge_value(&mut stored, patch));
            (sent["spec"]["version"].clone(), shown(&decode(&stored).unwrap()).to_owned())
        };
        assert_eq!(["v1.35", "v1.36", "v1.37"].map(after), ["v1.35", "v1.36", "v1.37"].map(|asked| (json!("v1.37"), asked.to_owned())));
    }

    #[test]
    fn a_sync_during_its_upgrade_changes_nothing() {
        let running = json!({"version": "v1.35", "upgrade": {"id": "a", "from": "v1.35", "to": "v1.36"}});
        assert_eq!(taken(&running, json!("v1.36")), json!(["v1.35", null]));
        assert_eq!(taken(&running, json!("v1.35")), 403);
    }
}
