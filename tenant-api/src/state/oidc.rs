//! What logins share in one process: the public URL, the issuers' keys, and each account's turn.

use axum::http::StatusCode;
use wheelhouse_access::authn::jwt::KeySet;
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::cpu::CpuPool;
use wheelhouse_runtime::egress::issuers::KeyCache;
use wheelhouse_runtime::egress::{Egress, Filter};

use crate::config::Config;
use crate::limits::permits::Permits;
use crate::problem::Problem;

/// Steps of one account that may wait: enough for a large CI matrix that starts at once.
const MAX_WAITING: usize = 256;

/// None of this is needed to continue a login in another process.
pub struct Oidc {
    public_url: Option<String>,
    pub egress: Egress,
    pub keys: KeyCache<KeySet>,
    waiting: Permits,
    turns: Permits,
    cpu: CpuPool,
    metrics: Metrics,
}

impl Oidc {
    pub fn new(config: &Config) -> Self {
        let filter = Filter::from_flags(&config.service_addresses, &config.egress_allow).expect("the flags' parsers checked the values");
        let egress = Egress::new(filter.with_proxy(config.proxy().expect("the program checked the flag")));
        Self {
            public_url: config.public_url.clone().filter(|url| !url.is_empty()),
            keys: KeyCache::new(egress.clone(), KeySet::parse),
            egress,
            waiting: Permits::default(),
            turns: Permits::default(),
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
