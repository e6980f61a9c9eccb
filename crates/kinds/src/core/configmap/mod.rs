//! ConfigMap: configuration as text and bytes, read by pods.
//!
//! A key stands in `data` or in `binaryData`, never in both. Once `immutable` is set, neither the data nor the flag changes again.

mod backup;
mod columns;
pub mod reconcile;
mod validate;

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::Value;
use wheelhouse_base::Timestamp;

use crate::framework::strategy::{MetadataCheck, Strategy};
use crate::kind::{Column, KindInfo, RequestContext, TypedKind, Verdict};

pub struct ConfigMapKind;

impl TypedKind for ConfigMapKind {
    type Object = ConfigMap;

    const INFO: KindInfo = KindInfo { short_names: &["cm"], ..KindInfo::namespaced("", "v1", "ConfigMap", "configmaps", "configmap") };
    const STRATEGY: Strategy = Strategy { metadata_on_update: MetadataCheck::Both, backup: Some(backup::RULES), ..Strategy::DEFAULT };

    fn prepare_create(object: &mut ConfigMap, _: &RequestContext<'_>) -> Verdict {
        validate::create(object).into()
    }

    fn prepare_update(new: &mut ConfigMap, old: &ConfigMap, _: &RequestContext<'_>) -> Verdict {
        validate::update(new, old).into()
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &ConfigMap, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }
}
