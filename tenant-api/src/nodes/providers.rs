//! The node group providers, as their controllers publish them on their Leases.

use axum::Json;
use axum::extract::State;
use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::Lease;
use wheelhouse_client::{ClientError, ListOptions};
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_kinds::fleet::node_group::{Provider, ProviderKind};
use wheelhouse_tenant_types::offer::{self, Offer, Offers, Registration};

use super::grants;
use crate::auth::Caller;
use crate::problem::Problem;
use crate::state::App;

/// A controller renews its Lease every 2 s. The rest allows for a restart and for clock skew.
const MAX_LEASE_AGE_SECONDS: i64 = 120;

/// The caller's providers that have a running controller. If they cannot be read, `ec2` and
/// `local` count as running, so that a failed read does not block users.
pub async fn running(app: &App, caller: &Caller) -> Vec<Offer> {
    let Ok((registered, grants)) = tokio::try_join!(registered(app), grants::current(app)) else {
        return Provider::ALL.iter().map(|name| Registration::new(name, Vec::new()).offer).collect();
    };
    let admitted = registered.into_iter().filter(|(registration, _)| registration.admits(caller.id(), &grants));
    admitted.filter_map(|(registration, lease)| is_held(lease, app.now()).then_some(registration.offer)).collect()
}

/// Checks what a request asks of a provider, whose controller may be down for the moment. An empty name is the default provider.
/// Another tenant's provider looks like a missing one.
pub(crate) async fn check(app: &App, caller: &Caller, provider: &str, types: &[String], image: &str) -> Result<(), Problem> {
    let provider = if provider.is_empty() { Provider::default().as_str() } else { provider };
    if ProviderKind::of(provider).is_none() {
        return Ok(());
    }
    let failed = |error| Problem::from_client("provider", provider, &error);
    let refused = || Problem::invalid("provider", "must be one that `wheelhouse node-group providers` lists; ask the operator for others");
    let registered = registered(app).await.map_err(failed)?;
    let Some((registration, _)) = registered.iter().find(|(registration, _)| registration.offer.name == provider) else {
        // Such a group waits for its controller, which checks the account itself.
        return if Provider::ALL.contains(&provider) { Ok(()) } else { Err(refused()) };
    };
    if !registration.admits(caller.id(), &grants::current(app).await.map_err(failed)?) {
        return Err(refused());
    }
    registration.offer.check(types, image).map_err(|(field, rule)| Problem::invalid(field, rule))
}

async fn registered(app: &App) -> Result<Vec<(Registration, Lease)>, ClientError> {
    let leases: Vec<Lease> = app.system.api("coordination.k8s.io", "v1", "leases", SYSTEM_NAMESPACE).items(&ListOptions::default()).await?;
    Ok(leases.into_iter().filter_map(|lease| Some((registration(&lease)?, lease))).collect())
}

fn registration(lease: &Lease) -> Option<Registration> {
    let name = lease.metadata.name.as_deref()?.strip_prefix(offer::LEASE_PREFIX)?;
    // These list no tenants, types or images.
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
