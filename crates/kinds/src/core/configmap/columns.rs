//! `kubectl get configmaps`.

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::Value;

use crate::kind::Column;
use crate::table;

pub const COLUMNS: &[Column] = &[table::NAME, table::text("Data", "Number of keys."), table::AGE];

pub fn cells(object: &ConfigMap) -> Vec<Value> {
    let keys = object.data.as_ref().map_or(0, |d| d.len()) + object.binary_data.as_ref().map_or(0, |d| d.len());
    vec![keys.into()]
}
