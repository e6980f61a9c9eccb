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
use wheelhouse_kinds::fleet::account_settings::Provider;
use wheelhouse_kinds::fleet::{self, Tenant};
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::cpu::CpuPool;
use wheelhouse_runtime::egress::issuers::{IssuerError, KeyCache, Source};
use wheelhouse_runtime::egress::{Egress, Filter};
use wheelhouse_tenant_types::parse::is_account_id;

use crate::accounts::account_settings;
use crate::cluster_access::reader::ReadPermits;
use crate::config::Config;
use crate::credentials::logins::{self, Login, MadeLogin};
use crate::draw::Draw;
use crate::problem::Problem;
use crate::record;
use crate::state::App;

/// Steps of one account that may wait: enough for a large CI matrix that starts at once.
const MAX_WAITING: usize = 256;

/// What logins share in one process. None of it is needed to continue a login in another.
pub struct Oidc {
    public_url: Option<String>,
    pub egress: Egress,
    keys: KeyCache<KeySet>,
    waiting: ReadPermits,
    turns: ReadPermits,
    cpu: CpuPool,
    metrics: Metrics,
}

/// Why a token names no user.
pub enum Failure {
    Refused(Refusal),
    /// The issuer's keys are not available.
    Issuer(Arc<IssuerError>),
    Other(Problem),
}

impl Oidc {
    pub fn new(config: &Config) -> Self {
        let filter = Filter::from_flags(&config.service_addresses, &config.egress_allow).expect("the flags' parsers checked the values");
        let egress = Egress::new(filter.with_proxy(config.proxy().expect("the program checked the flag")));
        Self {
            public_url: config.public_url.clone().filter(|url| !url.is_empty()),
            keys: KeyCache::new(egress.clone(), KeySet::parse),
            egress,
            waiting: ReadPermits::default(),
            turns: ReadPermits::default(),
            cpu: CpuPool::default(),
            metrics: Metrics::default(),
        }
    }

    /// `https://host[:port]`. The `Host` header cannot replace it, because the client chooses that.
    pub fn public_url(&self) -> Result<&str, Problem> {
        let detail = "this service offers no logins; ask the operator to start wheelhouse-api with --public-url";
        self.public_url.as_deref().ok_or_else(|| Problem::new(StatusCode::NOT_FOUND, "no-logins", "Logins are not set up", detail))
    }

    /// The `aud` of a token that is exchanged for a key of this account.
    pub fn audience(&self, account: &str) -> Result<String, Problem> {
        Ok(format!("{}/{account}", self.public_url()?))
    }

    /// Each provider has its own, so that one provider's response cannot pass as another's (RFC 9700, 4.4.2.2).
    pub fn redirect_uri(&self, account: &str, provider: &str) -> Result<String, Problem> {
        Ok(format!("{}/sign-in/{account}/{provider}/callback", self.public_url()?))
    }

    /// Runs `step` when no other step of the account runs. Fails with 429 if too many wait. A step must not call this again.
    pub async fn in_turn<T>(&self, account: &str, step: impl Future<Output = Result<T, Problem>>) -> Result<T, Problem> {
        let place = self.waiting.limited_to(account, MAX_WAITING).try_acquire_owned();
        let _place = place.map_err(|_| Problem::too_many("too many logins to this account are in progress; try again", 1))?;
        let _turn = self.turns.limited_to(account, 1).acquire_owned().await;
        step.await
    }

    /// Runs an account's expressions, or compiles them, off the threads that serve requests.
    pub async fn compute<T>(&self, account: &str, work: impl FnOnce() -> T) -> Result<T, Problem> {
        let share = self.cpu.share(self.metrics.clone());
        self.in_turn(account, async { Ok(share.compute("login", work).await) }).await
    }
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

/// The providers of the account that a visitor names. An account that does not exist has none.
pub async fn providers_of(app: &App, account: &str) -> Result<Vec<Provider>, Problem> {
    if !is_account_id(account) {
        return Ok(Vec::new());
    }
    let read = async {
        let tenants = app.system.api(fleet::GROUP, fleet::VERSION, "tenants", "");
        let tenant: Option<Tenant> = tenants.find(account).await.map_err(|error| Problem::from_client("account", account, &error))?;
        if tenant.is_some() {
            record::concerns(account);
        }
        match tenant.filter(|tenant| !tenant.is_deleting()) {
            None => Ok(Vec::new()),
            Some(tenant) if tenant.spec.suspended => Err(Problem::suspended()),
            Some(_) => Ok(account_settings::read(app, account).await?.spec.providers),
        }
    };
    app.oidc.in_turn(account, read).await
}

/// The user that `provider` vouches for with this token.
pub async fn verify(app: &App, account: &str, provider: &Provider, token: &Token, purpose: Purpose<'_>) -> Result<User, Failure> {
    verify_with(app, account, provider, token, None, purpose).await
}

async fn verify_with(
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

/// Stores a login in the account's turn.
pub async fn log_in(app: &App, account: &str, login: &Login, draw: &mut Draw) -> Result<MadeLogin, Problem> {
    let made = app.oidc.in_turn(account, logins::create(app, account, login, draw)).await.inspect_err(record::refused)?;
    record::logged_in(account, &login.user, &login.groups, &made.key.id);
    tracing::info!(account, user = %login.user, key = %made.key.id, purpose = %login.description, "created a login");
    Ok(made)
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

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use clap::Parser;
    use futures::FutureExt;

    use super::*;

    #[test]
    fn an_account_with_a_full_queue_is_refused_and_delays_no_other() {
        let oidc = Oidc::new(&Config::parse_from(["api", "--kubeconfig=a", "--operator-key=b", "--tls-cert=c", "--tls-key=d"]));
        let status =
            |account: &str| oidc.in_turn(account, ready(Ok(200))).now_or_never().map(|step| step.unwrap_or_else(|problem| problem.status.as_u16()));
        let mut flood = Vec::new();
        for waiting in 1..=MAX_WAITING {
            let mut step = Box::pin(oidc.in_turn("flooded", pending::<Result<(), Problem>>()));
            assert!(step.as_mut().now_or_never().is_none());
            flood.push(step);
            assert_eq!(status("flooded"), (waiting == MAX_WAITING).then_some(429));
        }
        assert_eq!(status("other"), Some(200));
        drop(flood);
        assert_eq!(status("flooded"), Some(200));
    }
}
