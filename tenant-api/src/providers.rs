//! The node group providers that have a running controller.

use axum::Json;
use axum::extract::State;
use futures::future::join_all;
use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::Lease;
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_kinds::fleet::node_group::Provider;
use wheelhouse_tenant_types::{self as types, Providers};

use crate::auth::Caller;
use crate::state::App;

/// A controller renews its Lease every 2 s. The rest allows for a restart and for clock skew.
const MAX_LEASE_AGE_SECONDS: i64 = 120;

/// A provider whose Lease cannot be read counts as running, so that a failed read does not block users.
pub async fn running(app: &App) -> Vec<&'static str> {
    let leases = app.system.api("coordination.k8s.io", "v1", "leases", SYSTEM_NAMESPACE);
    let names: Vec<String> = Provider::ALL.iter().map(|provider| format!("node-groups-{provider}")).collect();
    let found = join_all(names.iter().map(|name| leases.find::<Lease>(name))).await;
    let held = found.into_iter().map(|lease| lease.map_or(true, |lease| lease.is_some_and(|lease| is_held(lease, app.now()))));
    Provider::ALL.iter().zip(held).filter_map(|(provider, held)| held.then_some(*provider)).collect()
}

fn is_held(lease: Lease, now: Timestamp) -> bool {
    let spec = lease.spec.unwrap_or_default();
    let is_fresh = spec.renew_time.is_some_and(|renewed| now.as_second() - renewed.0.as_second() <= MAX_LEASE_AGE_SECONDS);
    is_fresh && spec.holder_identity.is_some_and(|holder| !holder.is_empty())
}

/// `GET /v1/providers`
pub async fn list(State(app): State<App>, _: Caller) -> Json<Providers> {
    Json(Providers { items: running(&app).await.into_iter().map(|name| types::Provider { name: name.to_owned() }).collect() })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_released_or_stale_lease_is_not_held() {
        let held = |holder: &str, now: &str| {
            let lease = json!({"spec": {"holderIdentity": holder, "renewTime": "2026-12-01T00:00:00.000000Z"}});
            is_held(serde_json::from_value(lease).unwrap(), now.parse().unwrap())
        };
        assert!(held("a", "2026-12-01T00:00:05Z"));
        assert!(!held("", "2026-12-01T00:00:05Z"));
        assert!(!held("a", "2026-12-01T00:05:00Z"));
    }
}
