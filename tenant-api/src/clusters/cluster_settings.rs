//! Reads and changes a cluster's settings by name. Nothing here knows a particular setting.

use axum::Json;
use axum::extract::{Path, State};
use serde_json::{Value, json};
use wheelhouse_kinds::fleet::cluster::settings::{self, ClusterSettings, Setting};
use wheelhouse_kinds::fleet::host::capabilities;
use wheelhouse_kinds::fleet::{Cluster, Role};
use wheelhouse_tenant_types::SettingValues;

use crate::auth::Caller;
use crate::clusters::{find, patch_spec};
use crate::hosts::require_hosts;
use crate::pages::Sent;
use crate::problem::Problem;
use crate::state::App;

/// `GET /v1/clusters/{name}/settings`
pub async fn get(caller: Caller, Path(name): Path<String>) -> Result<Json<SettingValues>, Problem> {
    Ok(Json(public(&find(&caller, &name).await?)))
}

/// `PATCH /v1/clusters/{name}/settings`
pub async fn patch(
    State(app): State<App>,
    caller: Caller,
    Path(name): Path<String>,
    sent: Sent<SettingValues>,
) -> Result<Json<SettingValues>, Problem> {
    Ok(Json(public(&change(&app, &caller, &name, sent.read()?).await?)))
}

/// Makes all of the changes, or none.
pub async fn change(app: &App, caller: &Caller, cluster: &str, changes: SettingValues) -> Result<Cluster, Problem> {
    if changes.values.is_empty() {
        return find(caller, cluster).await;
    }
    for (name, value) in &changes.values {
        let setting = Setting::public(name).map_err(|rule| Problem::invalid(name, rule))?;
        caller.require(setting.role.unwrap_or(Role::Owner), cluster)?;
        setting.check(value).map_err(|rule| Problem::invalid(name, rule))?;
    }
    let fields = json!(changes);
    require_support(app, &fields).await?;
    patch_spec(caller, cluster, fields).await
}

/// Fails with 409 if a host would ignore a setting outside the spec. A reset always passes.
pub async fn require_support(app: &App, fields: &Value) -> Result<(), Problem> {
    let annotated = ClusterSettings::annotated_in(&settings::merge_patch(fields));
    if annotated.is_empty() {
        return Ok(());
    }
    require_hosts(app, move |hosts| capabilities::all_know_settings(hosts, &annotated)).await
}

fn public(cluster: &Cluster) -> SettingValues {
    let settings = cluster.settings();
    Setting::all_public().map(|setting| (setting.name, settings.get(setting))).collect()
}
