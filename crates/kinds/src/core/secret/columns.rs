//! `kubectl get secrets`.

use k8s_openapi::api::core::v1::Secret;

use crate::prelude::*;

pub const COLUMNS: &[Column] = &[table::NAME, table::text("Type", "Type of the Secret."), table::text("Data", "Number of keys."), table::AGE];

pub fn cells(object: &Secret) -> Vec<Value> {
    let keys = object.data.as_ref().map_or(0, |d| d.len());
    vec![text(&object.type_).into(), keys.into()]
}
