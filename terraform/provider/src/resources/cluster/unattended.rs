//! What the service does to a cluster by itself: `ttl` with `expires_at`, and a version that a maintenance window has raised.

use wheelhouse_kinds::fleet::cluster::settings::duration;
use wheelhouse_tenant_types::{ClusterRequest, ExtendRequest, SettingValues, parse};

use super::Cluster;
use crate::framework::validate::invalid;
use crate::framework::{Change, Context, Diagnostic, Path, Value};
use crate::service::{CallError, LONG, SHORT, patiently};

const NONE: &str = "none";
const EXPIRES_AT: &str = "expiresAt";

pub fn ttl_problem(text: &str) -> Option<String> {
    let is_valid = text == NONE || duration(text).is_some_and(|ttl| wheelhouse_kinds::fleet::cluster::unattended::TIME_TO_LIVE.contains(&ttl));
    (!is_valid).then(|| "must be a duration from 1m to 30d, such as 2h, or none".to_owned())
}

pub fn validate(config: &Value) -> Vec<Diagnostic> {
    let Some(ttl) = config.get("ttl").text() else { return Vec::new() };
    let problem = if !config.get("settings").get(EXPIRES_AT).is_null() {
        "cannot be set together with the setting `expiresAt`"
    } else if ttl != NONE && *config.get("deletion_protection") == Value::Bool(true) {
        "cannot be set together with `deletion_protection`"
    } else {
        return Vec::new();
    };
    vec![invalid(Path::attribute("ttl"), problem)]
}

pub fn plan(change: &mut Change) {
    let minor = |state: &Value, attribute: &str| parse::minor(&parse::version(state.get(attribute).text()?));
    let versions = [minor(&change.prior, "auto_upgraded_from"), minor(&change.planned, "version"), minor(&change.prior, "version")];
    // Terraform accepts the prior value in the place of a configured one.
    if let [Some(declared), Some(wanted), Some(reached)] = versions
        && (declared..reached).contains(&wanted)
        && change.replace.is_empty()
    {
        change.planned.set("version", change.prior.get("version").clone());
    }
    if change.changes("version") {
        change.forget(&["auto_upgraded_from"]);
    }
    if ["ttl", "settings"].iter().any(|attribute| change.changes(attribute)) || (is_protected(&change.planned) && !is_protected(&change.prior)) {
        change.forget(&["expires_at"]);
    }
}

fn is_protected(state: &Value) -> bool {
    *state.get("deletion_protection") == Value::Bool(true)
}

fn seconds(cluster: &Cluster) -> Option<u64> {
    cluster.ttl.as_deref().and_then(duration).map(|ttl| ttl.as_secs())
}

fn no_expiry() -> SettingValues {
    SettingValues::from_iter([(EXPIRES_AT, NONE.into())])
}

async fn keep(cx: &Context, name: &str) -> Result<(), CallError> {
    let changes = no_expiry();
    patiently(cx, LONG, || cx.api.patch_cluster_settings(name, &changes)).await.map(drop)
}

pub fn add_to_new(wanted: &Cluster, request: &mut ClusterRequest) {
    request.ttl_seconds = seconds(wanted);
    if wanted.ttl.as_deref() == Some(NONE) {
        request.settings.get_or_insert_default().values.extend(no_expiry().values);
    }
}

/// Warns of an expiry that the configuration does not show. Protection comes after the creation, and takes the account's default back.
pub async fn finish_creation(cx: &Context, cluster: &mut Cluster, wanted: &Cluster) -> Result<(), CallError> {
    let is_configured = wanted.ttl.is_some() || wanted.settings.as_ref().is_some_and(|settings| settings.contains_key(EXPIRES_AT));
    let Some(at) = cluster.expires_at.clone().filter(|_| !is_configured) else { return Ok(()) };
    if wanted.deletion_protection == Some(true) {
        keep(cx, &wanted.name).await?;
        cluster.expires_at = None;
    } else {
        let detail = "The account's default or the key's maximum applies. The cluster is then deleted with all its volumes. Set `ttl` to choose.";
        cx.warn(Diagnostic::warning(format!("Cluster {} expires at {at}", wanted.name), detail));
    }
    Ok(())
}

/// Applies a change of `ttl`, and sets `expires_at` if the plan has left it unknown. A protection that is turned on ends the time to live.
pub async fn update(cx: &Context, prior: &Cluster, wanted: &mut Cluster, changes_settings: bool) -> Result<(), CallError> {
    let name = &prior.name;
    let protects = wanted.deletion_protection == Some(true) && prior.deletion_protection != Some(true);
    let has_setting = wanted.settings.as_ref().is_some_and(|settings| settings.contains_key(EXPIRES_AT));
    let is_changed = wanted.ttl != prior.ttl;
    if let Some(request) = seconds(wanted).filter(|_| is_changed).map(|ttl_seconds| ExtendRequest { ttl_seconds }) {
        patiently(cx, LONG, || cx.api.extend_cluster(name, &request)).await?;
    } else if (is_changed || protects) && prior.expires_at.is_some() && !has_setting {
        keep(cx, name).await?;
    }
    if is_changed || protects || changes_settings {
        wanted.expires_at = patiently(cx, SHORT, || cx.api.cluster(name)).await?.value.expires_at;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_that_a_window_has_passed_plans_no_change_and_any_other_does() {
        let planned = |declared: Value, wanted: &str| {
            let state = |version: &str| Value::map([("version", version.into()), ("auto_upgraded_from", declared.clone())]);
            let mut change = Change { prior: state("v1.36"), config: Value::Null, planned: state(wanted), replace: Vec::new() };
            plan(&mut change);
            change.planned.get("version").text().map(str::to_owned)
        };
        assert_eq!(["1.35", "v1.36", "v1.37"].map(|wanted| planned("v1.35".into(), wanted).unwrap()), ["v1.36", "v1.36", "v1.37"]);
        assert_eq!(planned(Value::Null, "v1.35").unwrap(), "v1.35", "after an upgrade by hand, the plan shows the rollback");
    }
}
