//! The node group providers, as their controllers publish them on their Leases.

use axum::Json;
use axum::extract::State;
use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::Lease;
use wheelhouse_client::{ClientError, ListOptions};
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_kinds::fleet::node_group::{Provider, ProviderKind};
use wheelhouse_tenant_types::offer::{self, Offer, Offers, Registration};

use crate::auth::Caller;
use crate::problem::Problem;
use crate::state::App;

/// A controller renews its Lease every 2 s. The rest allows for a restart and for clock skew.
const MAX_LEASE_AGE_SECONDS: i64 = 120;

/// The caller's providers that have a running controller. If the Leases cannot be read, `ec2` and
/// `local` count as running, so that a failed read does not block users.
pub async fn running(app: &App, caller: &Caller) -> Vec<Offer> {
    let Ok(registered) = registered(app, caller).await else {
        return Provider::ALL.iter().map(|name| Registration::new(name, Vec::new()).offer).collect();
    };
    registered.into_iter().filter_map(|(offer, lease)| is_held(lease, app.now()).then_some(offer)).collect()
}

/// Checks what a request asks of a named provider, whose controller may be down for the moment.
/// Another tenant's provider looks like a missing one.
pub(crate) async fn check(app: &App, caller: &Caller, provider: &str, types: &[String], image: &str) -> Result<(), Problem> {
    if Provider::ALL.contains(&provider) || ProviderKind::of(provider).is_none() {
        return Ok(());
    }
    let registered = registered(app, caller).await.map_err(|error| Problem::from_client("provider", provider, &error))?;
    let found = registered.iter().find(|(offer, _)| offer.name == provider);
    let (offer, _) = found.ok_or_else(|| Problem::invalid("provider", "must be one that `wheelhouse node-group providers` lists"))?;
    offer.check(types, image).map_err(|(field, rule)| Problem::invalid(field, rule))
}

async fn registered(app: &App, caller: &Caller) -> Result<Vec<(Offer, Lease)>, ClientError> {
    let leases: Vec<Lease> = app.system.api("coordination.k8s.io", "v1", "leases", SYSTEM_NAMESPACE).items(&ListOptions::default()).await?;
    let offered = |lease: Lease| Some((registration(&lease).filter(|found| found.admits(caller.id()))?.offer, lease));
    Ok(leases.into_iter().filter_map(offered).collect())
}

fn registration(lease: &Lease) -> Option<Registration> {
    let name = lease.metadata.name.as_deref()?.strip_prefix(offer::LEASE_PREFIX)?;
    // These serve every tenant, and list no types or images.
    if Provider::ALL.contains(&name) {
        return Some(Registration::new(name, Vec::new()));
    }
    offer::REGISTRATION.get(&lease.metadata)
}

fn is_held(lease: Lease, now: Timestamp) -> bool {
    let spec = lease.spec.unwrap_or_default();
    let is_fresh = spec.renew_time.is_some_and(|renewed| now.as_second() - renewed.0.as_second() <= MAX_LEASE_AGE_SECONDS);
    is_fresh && spec.holder_identity.is_some_and(|holder| !holder.is_empty())
}

/// `GET /v1/providers`
pub async fn list(State(app): State<App>, caller: Caller) -> Json<Offers> {
    Json(Offers { items: running(&app, &caller).await })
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
