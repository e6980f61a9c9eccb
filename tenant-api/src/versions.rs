//! Which Kubernetes versions a cluster may have.

use axum::Json;
use wheelhouse_kinds::fleet::cluster::VERSIONS;
use wheelhouse_tenant_types::{Version, Versions};

use crate::auth::Caller;

/// The oldest first; the last is what a cluster gets that names none.
pub async fn list(_: Caller) -> Json<Versions> {
    let items = VERSIONS.iter().map(|version| Version { version: (*version).to_owned() }).collect();
    Json(Versions { items, default: VERSIONS[VERSIONS.len() - 1].to_owned() })
}
