//! The objects of a namespace that other servers keep. No view has them, so an effect deletes and counts them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::apiregistration::apiservice::{AUTOMANAGED, is_automanaged};
use crate::plan::{Effect, EffectKind};
use crate::reconciler::Context;
use crate::view::{ResourceName, View};

pub(super) const API_SERVICES: ResourceName = ResourceName::new("apiregistration.k8s.io", "apiservices");

/// The outcome of [`EffectKind::EmptyAggregated`].
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Left {
    /// Objects by `plural.group`.
    pub objects: BTreeMap<String, usize>,
    pub finalizers: BTreeMap<String, usize>,
    /// For each API whose resources are unknown: `group/version: cause`.
    pub undiscovered: Vec<String>,
    /// Why objects could not be deleted or listed.
    pub failures: Vec<String>,
}

/// What is left, or the effect that finds out. An outcome counts for the namespace with this `uid` only.
pub(super) fn left(namespace: &str, uid: &str, view: &View, cx: &Context<'_>) -> Result<Left, Effect> {
    let of_users = view.records(&API_SERVICES, None).filter(|record| !is_automanaged(record.label(AUTOMANAGED)));
    let specs = of_users.map(|record| record.value()["spec"].take());
    let apis: Vec<_> = specs.filter(|spec| spec["service"].is_object()).map(|spec| json!([spec["group"], spec["version"]])).collect();
    match cx.effects.get(&(EffectKind::EmptyAggregated, uid.to_owned())) {
        _ if apis.is_empty() => Ok(Left::default()),
        Some(outcome) => {
            let read = outcome.clone().and_then(|left| serde_json::from_value(left).map_err(|error| error.to_string()));
            Ok(read.unwrap_or_else(|failure| Left { failures: vec![failure], ..Left::default() }))
        }
        None => Err(Effect { kind: EffectKind::EmptyAggregated, id: uid.to_owned(), input: json!({"namespace": namespace, "apis": apis}) }),
    }
}
