//! Verifies the tokens of accounts' identity providers, for logins and for `provider test`.
//!
//! ```text
//! account -> its providers -> the issuer's keys (cached) -> signature and rules (in a CPU slot) -> user and groups -> login
//! ```
//!
//! These requests carry no API key, and the account chooses what they cost. So each step that uses the CPU or the system cluster waits for the
//! account's turn: a flood of one account's logins has one step running at a time, and fills only its own queue. Waiting for a provider
//! takes no turn, so a provider that hangs does not stop the account's other providers.

pub mod client;
pub mod sealed;
mod user_info;

use std::sync::Arc;

use axum::http::StatusCode;
use wheelhouse_access::User;
use wheelhouse_access::authn::jwt::{Authenticator, KeySet, Purpose, Refusal, Token, UserInfo};
use wheelhouse_kinds::fleet::Tenant;
use wheelhouse_kinds::fleet::account_settings::Provider;
use wheelhouse_runtime::egress::issuers::{IssuerError, Source};
use wheelhouse_tenant_types::parse::is_account_id;

use crate::auth::settings_of;
use crate::problem::Problem;
use crate::record;
use crate::state::App;

/// Why a token names no user.
pub enum Failure {
    Refused(Refusal),
    /// The issuer's keys are not available.
    Issuer(Arc<IssuerError>),
    Other(Problem),
}

pub fn source(account: &str, provider: &Provider) -> Source {
    let issuer = &provider.issuer;
    Source {
        account: account.to_owned(),
        url: issuer.url.clone(),
        discovery_url: issuer.discovery_url.clone(),
        authority: issuer.certificate_authority.clone(),
    }
}

/// The providers of the account that a visitor names. Empty if the account does not exist.
pub async fn providers_of(app: &App, account: &str) -> Result<Vec<Provider>, Problem> {
    if !is_account_id(account) {
        return Ok(Vec::new());
    }
    let read = async {
        let tenant: Option<Tenant> = app.tenants().find(account).await.map_err(|error| Problem::from_client("account", account, &error))?;
        if tenant.is_some() {
            record::concerns(account);
        }
        match tenant.filter(|tenant| !tenant.is_deleting()) {
            None => Ok(Vec::new()),
            Some(tenant) if tenant.spec.suspended => Err(Problem::suspended()),
            Some(_) => Ok(settings_of(app, account).await?.spec.providers),
        }
    };
    app.oidc.in_turn(account, read).await
}

/// The user that `provider` vouches for with this token.
pub async fn verify(
    app: &App,
    account: &str,
    provider: &Provider,
    token: &Token,
    user_info: Option<&UserInfo>,
    purpose: Purpose<'_>,
) -> Result<User, Failure> {
    token.require_issuer(&provider.issuer.url).map_err(Failure::Refused)?;
    let (cache, source, suffice) = (&app.oidc.keys, source(account, provider), |keys: &KeySet| keys.has_key_for(token));
    let fetched = match purpose {
        _ if provider.jwks.is_some() => None,
        Purpose::Login { .. } => Some(cache.keys_now(&source, suffice).await.map_err(Failure::Issuer)?),
        Purpose::Bearer | Purpose::Exchange { .. } => Some(cache.keys(&source, suffice).await.map_err(Failure::Issuer)?),
    };
    let work = || {
        let unusable = || Failure::Other(Problem::conflict(format!("the settings of provider {:?} are invalid; replace it", provider.name)));
        let authenticator = Authenticator::compile(provider).map_err(|_| unusable())?;
        let keys = fetched.or_else(|| authenticator.fixed_keys()).ok_or_else(unusable)?;
        authenticator.verify_with(token, user_info, &keys, purpose, app.clock.now()).map(|verified| verified.user).map_err(Failure::Refused)
    };
    app.oidc.compute(account, work).await.map_err(Failure::Other)?
}

impl Failure {
    /// For the token's bearer.
    pub fn into_problem(self, provider: &str) -> Problem {
        match self {
            Self::Refused(refusal) => refused(format!("the token does not pass the checks of provider {provider:?}: {refusal}")),
            Self::Issuer(error) => unavailable(provider, &error),
            Self::Other(problem) => problem,
        }
    }
}

/// Not a 401, which the console answers with its sign-in page.
pub fn refused(detail: impl Into<String>) -> Problem {
    let problem = Problem::new(StatusCode::FORBIDDEN, "login-refused", "The login was refused", detail);
    // OAuth reports it as a 400 or a redirect.
    record::refused(&problem);
    problem
}

fn unavailable(provider: &str, cause: &dyn std::fmt::Display) -> Problem {
    Problem::unavailable(format!("provider {provider:?} is unavailable: {cause}"))
}
