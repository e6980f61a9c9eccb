//! The public issuer of a cluster's service-account tokens: turning it on and off, and rotating its key.
//!
//! A cluster's URL is `<--issuer-url>/<account>/<cluster id>`. The fleet puts the public keys into the Cluster's status, and the `listener` serves them.

pub(crate) mod listener;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use serde_json::{Value, json};
use wheelhouse_client::PatchKind;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_kinds::fleet::annotations::ROTATE_ISSUER_KEY;

use crate::auth::Caller;
use crate::clusters::{Accepted, find, public};
use crate::config::issuer::origin;
use crate::problem::Problem;
use crate::state::App;

/// The value of `spec.publicIssuer` for a tenant's `publicIssuer`. An issuer that is on keeps its URL, whatever the flag says by now.
pub(crate) fn base(app: &App, enable: bool, current: Option<&str>) -> Result<String, Problem> {
    match (enable, current, &app.issuer_url) {
        (false, ..) => Ok(String::new()),
        (true, Some(current), _) => Ok(current.to_owned()),
        (true, None, Some(url)) => Ok(url.clone()),
        (true, None, None) => Err(Problem::conflict("this service has no public issuer; its operator must set --issuer-url")),
    }
}

/// Sets `publicIssuer` in the spec of a new, empty cluster. Unless the tenant has chosen, it is on wherever it can be.
pub(crate) fn add_to_new(app: &App, spec: &mut Value, chosen: Option<bool>) -> Result<(), Problem> {
    if chosen.unwrap_or(app.issuer_url.is_some()) {
        spec["publicIssuer"] = base(app, true, None)?.into();
    }
    Ok(())
}

/// An imported cluster keeps its issuer, unless that would let it sign in the name of a cluster of this service.
pub(crate) fn check_imported(app: &App, issuer: &str) -> Result<(), Problem> {
    match &app.issuer_url {
        Some(ours) if origin(issuer).as_ref() == Some(ours) => {
            Err(Problem::invalid("issuer", format!("must not be below {ours}; import with another one, and then enable the public issuer")))
        }
        _ => Ok(()),
    }
}

/// Where a rotation is, from the moment of its request. Empty if none is under way.
pub(crate) fn rotation(cluster: &Cluster) -> String {
    let reported = cluster.status.as_ref().map(|status| status.issuer_rotation.as_str()).unwrap_or_default();
    let is_requested = signing_key(cluster).is_some_and(|kid| ROTATE_ISSUER_KEY.text(&cluster.metadata) == Some(kid));
    (if reported.is_empty() && is_requested { "a new key is being created" } else { reported }).to_owned()
}

fn signing_key(cluster: &Cluster) -> Option<&str> {
    cluster.status.as_ref()?.issuer_keys.first().map(|key| key.kid.as_str())
}

/// Asks the fleet to replace the signing key. The request names that key, so repeating it before the switch changes nothing.
pub(crate) async fn start_rotation(caller: &Caller, name: &str) -> Result<Cluster, Problem> {
    let cluster = find(caller, name).await?;
    if cluster.public_issuer().is_none() {
        return Err(Problem::conflict(format!("cluster {name:?} has no public issuer; enable it with `wheelhouse cluster issuer {name} enable`")));
    }
    let kid = signing_key(&cluster).ok_or_else(|| Problem::unavailable("the issuer's key is not published yet; try again"))?;
    if ROTATE_ISSUER_KEY.text(&cluster.metadata) == Some(kid) {
        return Ok(cluster);
    }
    let progress = rotation(&cluster);
    if !progress.is_empty() {
        return Err(Problem::conflict(format!("the last rotation has not ended: {progress}")));
    }
    let patch = ROTATE_ISSUER_KEY.set_in(json!({"metadata": {"uid": cluster.uid()}}), kid);
    caller.clusters().patch(name, "", PatchKind::Merge, "", &patch).await.map_err(|error| Problem::from_client("cluster", name, &error))
}

/// `POST /v1/clusters/{name}/issuer/rotate`
pub(crate) async fn rotate(State(app): State<App>, caller: Caller, Path(name): Path<String>) -> Accepted {
    Ok((StatusCode::ACCEPTED, Json(public(&app, &start_rotation(&caller, &name).await?))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rotation_shows_from_its_request_until_the_fleet_reports_its_end() {
        let shown = |signing: &str, reported: &str| {
            let status = json!({"issuerKeys": [{"kid": signing}], "issuerRotation": reported});
            rotation(&serde_json::from_value(json!({"metadata": {"annotations": {ROTATE_ISSUER_KEY.key: "old"}}, "status": status})).unwrap())
        };
        assert_eq!([shown("old", ""), shown("new", "retiring"), shown("new", "")], ["a new key is being created", "retiring", ""]);
    }
}
