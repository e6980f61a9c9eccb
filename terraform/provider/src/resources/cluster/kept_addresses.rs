//! Carries an address list that the configuration omits from a cluster to its replacement.
//!
//! Terraform passes nothing of the old object to the creation of the new one. But one process serves
//! a provider block for a whole apply, and it deletes before it creates.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use wheelhouse_tenant_types as types;

use super::Cluster;
use crate::framework::{Context, Diagnostic};
use crate::service;

/// The lists of the closed clusters that this process has deleted, by name.
static DELETED: Mutex<BTreeMap<String, Vec<String>>> = Mutex::new(BTreeMap::new());

pub fn remember(deleted: types::Cluster) {
    if !deleted.allowed_addresses.is_empty() {
        DELETED.lock().insert(deleted.name, deleted.allowed_addresses);
    }
}

/// The list of the cluster that `wanted` replaces. A clone of a closed cluster takes its source's.
pub async fn recall(cx: &Context, wanted: &Cluster) -> Option<Vec<String>> {
    let list = DELETED.lock().get(&wanted.name).cloned()?;
    if let Some(from) = &wanted.from
        && service::cluster(cx, &from.cluster).await.is_ok_and(|source| !source.allowed_addresses.is_empty())
    {
        return None;
    }
    let detail = format!("Set `allowed_addresses = {list:?}`. Otherwise a cluster that a later apply creates accepts every address.");
    cx.warn(Diagnostic::warning(format!("Cluster {} takes the allowed addresses of the cluster that it replaces", wanted.name), detail));
    Some(list)
}
