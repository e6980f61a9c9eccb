//! `wheelhouse_cluster_setting`: any of a cluster's settings, by name.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use wheelhouse_kinds::fleet::cluster::settings::Setting;
use wheelhouse_tenant_types::SettingValues;

use crate::framework::validate::invalid;
use crate::framework::{Attribute, Check, Context, Diagnostic, Failure, Path, Resource, Schema, Value};
use crate::resources::cluster::CLUSTER_NAME;
use crate::service::{self, CallError, LONG, explain, find, patiently};

pub struct ClusterSettingResource;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ClusterSetting {
    cluster: String,
    name: String,
    value: Option<String>,
}

impl ClusterSetting {
    fn parsed(&self) -> Result<serde_json::Value, String> {
        Setting::public(&self.name)?.parse(self.value.as_deref().ok_or("must be set")?)
    }

    fn seen(self, answer: &SettingValues) -> Option<Self> {
        Some(Self { value: Some(spelling(&self.name, self.value.as_ref(), answer)?), ..self })
    }

    async fn store(self, cx: &Context) -> Result<Self, Failure<Self>> {
        let value = self.parsed().map_err(|rule| invalid(Path::attribute("value"), &rule))?;
        let changes = SettingValues::from_iter([(self.name.clone(), value)]);
        let failed = |error| explain(cx, &format!("Failed to set {} of cluster {}", self.name, self.cluster), error);
        let cluster = service::cluster(cx, &self.cluster).await.map_err(failed)?.name;
        patiently(cx, LONG, || cx.api.patch_cluster_settings(&cluster, &changes)).await.map_err(failed)?;
        Ok(self)
    }
}

/// A setting's value as text. It keeps the configured spelling while the service has the same value.
pub fn spelling(name: &str, configured: Option<&String>, answer: &SettingValues) -> Option<String> {
    let value = answer.values.get(name)?;
    let same = configured.filter(|text| Setting::public(name).and_then(|setting| setting.parse(text)).as_ref() == Ok(value));
    Some(same.cloned().unwrap_or_else(|| Setting::text(value)))
}

/// Empty if the cluster is gone.
async fn settings_of(cx: &Context, name_or_id: &str) -> Result<SettingValues, CallError> {
    let Some(cluster) = find(cx, || cx.api.cluster_by_name_or_id(name_or_id)).await? else { return Ok(SettingValues::default()) };
    Ok(find(cx, || cx.api.cluster_settings(&cluster.name)).await?.unwrap_or_default())
}

#[async_trait]
impl Resource for ClusterSettingResource {
    const NAME: &'static str = "cluster_setting";
    const IDENTITY: &'static [&'static str] = &["cluster", "name"];
    type State = ClusterSetting;

    fn schema() -> Schema {
        Schema::new(
            "Sets one of a cluster's settings. Do not also set it in `wheelhouse_cluster`. Destroying this resource leaves the value as it is.",
            vec![
                Attribute::text("cluster", "Name or ID of the cluster. With the ID, a replaced cluster gets the setting in the same apply.")
                    .required()
                    .replaces()
                    .check(CLUSTER_NAME),
                Attribute::text("name", "Name of the setting, as `wheelhouse cluster settings` lists it.")
                    .required()
                    .replaces()
                    .check(Check::Rule(|name| Setting::public(name).err())),
                Attribute::text("value", "A switch is `true` or `false`, and commas separate the entries of a list.").required(),
            ],
        )
    }

    fn validate(config: &Value) -> Vec<Diagnostic> {
        let setting = config.get("name").text().and_then(|name| Setting::public(name).ok());
        let broken = setting.zip(config.get("value").text()).and_then(|(setting, text)| setting.parse(text).err());
        broken.map(|rule| invalid(Path::attribute("value"), &rule)).into_iter().collect()
    }

    async fn create(cx: &Context, wanted: ClusterSetting) -> Result<ClusterSetting, Failure<ClusterSetting>> {
        wanted.store(cx).await
    }

    async fn read(cx: &Context, state: ClusterSetting) -> Result<Option<ClusterSetting>, Failure<ClusterSetting>> {
        let answer = settings_of(cx, &state.cluster).await.map_err(|error| explain(cx, "Failed to read the cluster's settings", error))?;
        Ok(state.seen(&answer))
    }

    async fn update(cx: &Context, _: ClusterSetting, wanted: ClusterSetting) -> Result<ClusterSetting, Failure<ClusterSetting>> {
        wanted.store(cx).await
    }

    /// A reset would let `terraform destroy` lift a protection, and pod ranges cannot be reset.
    async fn delete(_: &Context, _: ClusterSetting) -> Result<(), Failure<ClusterSetting>> {
        Ok(())
    }

    /// Leaves out the defaults, and the settings that a listed `wheelhouse_cluster` already has.
    async fn list(cx: &Context, parents: &Value) -> Result<Vec<ClusterSetting>, Vec<Diagnostic>> {
        let cluster = parents.get("cluster").text().unwrap_or_default();
        let answer = settings_of(cx, cluster).await.map_err(|error| explain(cx, "Failed to list the cluster's settings", error))?;
        let listed = Setting::all_annotated().filter(|setting| answer.values.get(setting.name) != Some(&setting.default_value()));
        Ok(listed
            .filter_map(|setting| ClusterSetting { cluster: cluster.to_owned(), name: setting.name.to_owned(), value: None }.seen(&answer))
            .collect())
    }
}
