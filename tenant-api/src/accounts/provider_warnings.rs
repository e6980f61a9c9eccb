//! Compares a provider's settings with its discovery document.
//!
//! The document's lists need not be complete (OpenID Connect Discovery, 3), so a difference is a
//! warning and not an error.

use axum::Json;
use axum::extract::{Path, State};
use serde_json::Value;
use wheelhouse_runtime::egress::Target;
use wheelhouse_tenant_types::{IdentityProvider, ProviderWarnings};

use crate::accounts::identity_providers::{self, WELL_KNOWN};
use crate::auth::Caller;
use crate::problem::Problem;
use crate::state::App;

/// Empty if the issuer does not answer, which saving the provider and logging in report.
pub async fn from_discovery(app: &App, account: &str, provider: &IdentityProvider) -> Vec<String> {
    if provider.login.is_none() {
        return Vec::new();
    }
    let issuer = &provider.issuer;
    let url =
        if issuer.discovery_url.is_empty() { format!("{}{WELL_KNOWN}", issuer.url.trim_end_matches('/')) } else { issuer.discovery_url.clone() };
    let body = app.oidc.egress.get(Target { account, url: &url, authority: &issuer.certificate_authority }).await.unwrap_or_default();
    differences(provider, &serde_json::from_slice(&body).unwrap_or_default())
}

fn differences(provider: &IdentityProvider, document: &Value) -> Vec<String> {
    let omits = |list: &str, name: &str| document[list].as_array().is_some_and(|listed| !listed.iter().any(|item| item.as_str() == Some(name)));
    let scopes = provider.login.iter().flat_map(|login| &login.scopes).filter(|scope| omits("scopes_supported", scope));
    let mut warnings: Vec<String> = scopes
        .map(|scope| format!("the issuer does not list the scope {scope:?}, and may refuse every login; remove it from login.scopes"))
        .collect();
    let needs_amr = provider.claim_validation_rules.iter().any(|rule| rule.claim == "amr" || rule.expression.contains("claims.amr"));
    if needs_amr && omits("claims_supported", "amr") {
        warnings.push("the issuer does not list the claim amr, so its rule may refuse everybody; check with a trial login".to_owned());
    }
    warnings
}

/// `GET /v1/identity-providers/{name}/warnings`
pub async fn get(State(app): State<App>, caller: Caller, Path(name): Path<String>) -> Result<Json<ProviderWarnings>, Problem> {
    let provider = identity_providers::all(&app, &caller).await?.into_iter().find(|provider| provider.name == name);
    let provider = provider.ok_or_else(|| Problem::not_found("identity provider", &name))?;
    let warnings = [provider.warnings(), from_discovery(&app, caller.id(), &provider).await].concat();
    Ok(Json(ProviderWarnings { warnings }))
}
