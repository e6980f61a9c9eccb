//! The attribute `settings`. It manages only the settings that it names, so a state without it changes none.

use std::collections::BTreeMap;

use wheelhouse_kinds::fleet::cluster::settings::Setting;
use wheelhouse_tenant_types::SettingValues;

use super::Cluster;
use crate::framework::validate::invalid;
use crate::framework::{Change, Context, Diagnostic, Path, Value};
use crate::resources::cluster_setting::spelling;
use crate::service::{CallError, LONG, SHORT, patiently};

pub type Texts = BTreeMap<String, String>;

/// The settings that also have an attribute of their own.
const ATTRIBUTES: [(&str, &str); 2] = [("additionalPodCIDRs", "additional_pod_cidrs"), ("deletionProtection", "deletion_protection")];

pub fn validate(config: &Value) -> Vec<Diagnostic> {
    let Value::Map(settings) = config.get("settings") else { return Vec::new() };
    let is_set = |attribute: &str| !matches!(config.get(attribute), Value::Null | Value::Unknown);
    let problem = |name: &str, value: &Value| match ATTRIBUTES.iter().find(|(setting, attribute)| *setting == name && is_set(attribute)) {
        Some((_, attribute)) => Some(format!("cannot be set together with `{attribute}`")),
        None => Setting::public(name).and_then(|setting| value.text().map(|text| setting.parse(text)).transpose()).err(),
    };
    settings.iter().filter_map(|(name, value)| Some(invalid(Path::attribute("settings").key(name), &problem(name, value)?))).collect()
}

/// A setting's own attribute follows a change of `settings`.
pub fn plan(change: &mut Change) {
    for (_, attribute) in ATTRIBUTES {
        if change.changes("settings") && change.config.get(attribute).is_null() {
            change.forget(&[attribute]);
        }
    }
}

/// The values that differ from `prior`, and the defaults of those that were removed. Terraform has validated `wanted` before it applies.
pub fn changes(prior: Option<&Texts>, wanted: Option<&Texts>) -> SettingValues {
    let change = |setting: &Setting| match [prior, wanted].map(|texts| texts?.get(setting.name)) {
        [before, Some(text)] if before != Some(text) => Some(setting.parse(text).unwrap_or_else(|_| text.as_str().into())),
        [Some(_), None] if !setting.is_permanent => Some(setting.default_value()),
        _ => None,
    };
    Setting::all_public().filter_map(|setting| Some((setting.name, change(setting)?))).collect()
}

pub async fn store(cx: &Context, prior: Option<&Texts>, wanted: &Cluster) -> Result<(), CallError> {
    let changes = changes(prior, wanted.settings.as_ref());
    patiently(cx, LONG, || cx.api.patch_cluster_settings(&wanted.name, &changes)).await.map(drop)
}

pub async fn refresh(cx: &Context, cluster: &mut Cluster) -> Result<(), CallError> {
    let Some(settings) = &mut cluster.settings else { return Ok(()) };
    let answer = patiently(cx, SHORT, || cx.api.cluster_settings(&cluster.name)).await?.value;
    *settings = settings.iter().filter_map(|(name, text)| Some((name.clone(), spelling(name, Some(text), &answer)?))).collect();
    Ok(())
}
