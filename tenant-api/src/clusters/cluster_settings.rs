//! Reads and changes a cluster's settings by name. Only an expiry has rules of its own, which depend on the time and the key.

use axum::Json;
use axum::extract::{Path, State};
use serde_json::{Value, json};
use wheelhouse_kinds::fleet::cluster::settings::table::EXPIRES_AT;
use wheelhouse_kinds::fleet::cluster::settings::{self, Setting};
use wheelhouse_kinds::fleet::{Cluster, Role};
use wheelhouse_tenant_types::SettingValues;

use crate::auth::Caller;
use crate::clusters::{OnCluster, expiry, find, patch_spec};
use crate::pages::Sent;
use crate::problem::Problem;
use crate::state::App;

/// `GET /v1/clusters/{name}/settings`
pub async fn get(OnCluster(_, _, cluster): OnCluster) -> Json<SettingValues> {
    Json(public(&cluster))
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
    patch_spec(caller, cluster, checked(app, caller, cluster, &changes)?).await
}

/// Checks the role and the value of each setting, for an existing cluster or a new one. Returns the fields to store.
pub fn checked(app: &App, caller: &Caller, cluster: &str, changes: &SettingValues) -> Result<Value, Problem> {
    let mut fields = json!({});
    for (name, value) in &changes.values {
        let setting = Setting::public(name).map_err(|rule| Problem::invalid(name, rule))?;
        caller.require(setting.role.unwrap_or(Role::Owner), cluster)?;
        fields[name] = if value.is_null() { setting.default_value() } else { setting.accept(value).map_err(|rule| Problem::invalid(name, rule))? };
    }
    fields.get(EXPIRES_AT.setting.name).map_or(Ok(()), |value| expiry::check(app, caller, value))?;
    Ok(fields)
}

/// Notes the settings of a new cluster in the audit log, as if they had been set afterwards.
pub fn record_new(cluster: &Cluster) {
    for (name, value) in json!(cluster.settings()).as_object().into_iter().flatten() {
        crate::record::difference(name, &Value::Null, &settings::shown(name, value));
    }
}

fn public(cluster: &Cluster) -> SettingValues {
    let settings = cluster.settings();
    Setting::all_public().map(|setting| (setting.name, settings.get(setting))).collect()
}
