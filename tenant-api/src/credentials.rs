//! Credentials of a tenant's cluster that are Secrets there, of one type and with one prefix each: listed and revoked the same way.
//!
//! A credential is alive while its Secret exists in the cluster, so revoking is deleting, and it holds on every replica at once.
//! The account records that too, because a recovery or a repeated request could bring the Secret back.

pub(crate) mod cluster_tokens;
pub(crate) mod issued;
pub(crate) mod issued_page;
mod ledger;
pub mod logins;
pub mod oauth;
pub(crate) mod revocation;

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_kinds::core::secret::bootstrap_token;
use wheelhouse_kinds::core::secret::reconcile::EXPIRED_KUBECONFIG_RETENTION;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_kinds::fleet::account_settings::AccountSettingsSpec;
use wheelhouse_kinds::fleet::account_settings::ended::{Ended, secret_source};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_kinds::time::{api_time, timestamp};
use wheelhouse_tenant_types::{Credential as PublicCredential, CredentialRequest, Items};

use crate::accounts::account_settings;
use crate::auth::Caller;
use crate::cluster_access::{bundle, client_as, open};
use crate::draw::{Draw, KEY_REPEATABLE};
use crate::pages::{Page, page};
use crate::problem::Problem;
use crate::state::App;
use crate::{clusters, idempotency};

/// The namespace of all of them.
pub const KUBE_SYSTEM: &str = "kube-system";

/// How long a kind of credential may live, in seconds.
pub struct Ttl {
    pub default: u64,
    pub min: u64,
    pub max: u64,
}

impl Ttl {
    pub fn of(&self, request: &CredentialRequest) -> Result<Duration, Problem> {
        let ttl = request.ttl_seconds.unwrap_or(self.default);
        if !(self.min..=self.max).contains(&ttl) {
            return Err(Problem::invalid("ttlSeconds", format!("must be between {} and {}", self.min, self.max)));
        }
        Ok(Duration::from_secs(ttl))
    }
}

/// One kind of credential.
pub struct Credentials {
    /// For people: `there is no <what> "x"`.
    pub what: &'static str,
    /// `type` of the Secrets.
    pub secret_type: &'static str,
    /// Before the id in the Secrets' names.
    pub prefix: &'static str,
    /// The Secrets' key that says when they end.
    pub expiry: &'static str,
}

pub const KUBECONFIGS: Credentials =
    Credentials { what: "kubeconfig", secret_type: "wheelhouse.dev/credential", prefix: "wheelhouse-credential-", expiry: "expires" };

pub const NODE_TOKENS: Credentials =
    Credentials { what: "node token", secret_type: bootstrap_token::TYPE, prefix: bootstrap_token::NAME_PREFIX, expiry: "expiration" };

impl Credentials {
    pub fn secret_name(&self, id: &str) -> String {
        format!("{}{id}", self.prefix)
    }

    /// A repeated `Idempotency-Key` draws the same credential again.
    pub fn refuse_revoked(&self, settings: &AccountSettingsSpec, cluster: &Cluster, id: &str) -> Result<(), Problem> {
        let is_revoked = settings.has_ended(&secret_source(&cluster.cluster_id(), &self.secret_name(id)));
        if is_revoked { Err(Problem::conflict(format!("the {} of this Idempotency-Key was revoked; use another key", self.what))) } else { Ok(()) }
    }

    /// Keeps a new one, or finds the one that the same form made a moment ago.
    pub async fn create(&self, tenant_cluster: &Client, id: &str, secret: &Value, draw: &Draw, now: Timestamp) -> Result<Value, Problem> {
        let secrets = tenant_cluster.api("", "v1", "secrets", KUBE_SYSTEM);
        let mut secret = secret.clone();
        idempotency::stamp(&mut secret, draw.fingerprint());
        let stored = match secrets.create(&secret).await {
            Err(error) if error.is_already_exists() && draw.repeats() => {
                let stored: Value = secrets.get(&self.secret_name(id)).await.map_err(|error| Problem::from_client(self.what, id, &error))?;
                let created = serde_json::from_value(stored["metadata"]["creationTimestamp"].clone()).ok();
                draw.still_repeatable(created.as_ref().map(timestamp), now)?;
                idempotency::check_same_request(&stored, draw.fingerprint())?;
                return Ok(stored);
            }
            stored => stored,
        };
        stored.map_err(|error| Problem::from_client(self.what, id, &error))
    }

    pub async fn all(&self, app: &App, caller: &Caller, cluster: &str, query: &Page) -> Result<Items<PublicCredential>, Problem> {
        let tenant_cluster = open(app, caller, cluster).await?;
        let options = ListOptions { field_selector: format!("type={}", self.secret_type), ..query.options()? };
        let list = tenant_cluster.api("", "v1", "secrets", KUBE_SYSTEM).list::<Value>(&options).await;
        let list = list.map_err(|error| Problem::from_client(self.what, "", &error))?;
        Ok(page(&list, |item| Some(self.public(item)).filter(|public| is_listed(&public.expires_at, app.clock.now()))))
    }

    pub async fn remove(&self, app: &App, caller: &Caller, cluster: &str, id: &str) -> Result<(), Problem> {
        let cluster = clusters::find(caller, cluster).await?;
        let tenant_cluster = client_as(app, caller, &cluster, &bundle(app, &cluster).await?)?;
        let (secrets, name) = (tenant_cluster.api("", "v1", "secrets", KUBE_SYSTEM), self.secret_name(id));
        let problem = |error| Problem::from_client(self.what, id, &error);
        let expires = wheelhouse_meta::time::parse(&secret_text(&secrets.get(&name).await.map_err(problem)?, self.expiry));
        let until = expires.map(|at| at.max(app.clock.now()).plus(KEY_REPEATABLE));
        let end = |settings: &mut AccountSettingsSpec| {
            settings.end(Ended { until, ..Ended::of(secret_source(&cluster.cluster_id(), &name)) }, app.clock.now());
            Ok(())
        };
        account_settings::update(app, caller, end).await?;
        match secrets.delete(&name, &DeleteOptions::default()).await {
            Err(error) if !error.is_not_found() => return Err(problem(error)),
            _ => {}
        }
        if self.secret_type == KUBECONFIGS.secret_type {
            crate::record::access_changed();
        }
        Ok(())
    }

    /// What the tenant is shown of one that was just made; of one that a repeated request finds again, what is stored.
    pub fn made(&self, stored: &Value, expires: String, request: &CredentialRequest, draw: &Draw) -> PublicCredential {
        let public = self.public(stored);
        if draw.repeats() && !public.expires_at.is_empty() {
            return public;
        }
        PublicCredential { expires_at: expires, description: request.description.clone(), ..public }
    }

    /// What the tenant is shown of a Secret.
    pub fn public(&self, secret: &Value) -> PublicCredential {
        PublicCredential {
            id: secret["metadata"]["name"].as_str().unwrap_or_default().trim_start_matches(self.prefix).to_owned(),
            created_at: secret["metadata"]["creationTimestamp"].as_str().map(str::to_owned),
            expires_at: secret_text(secret, self.expiry),
            description: secret_text(secret, "description"),
        }
    }
}

/// The cluster deletes an old kubeconfig's Secret only when it gets a new one.
fn is_listed(expires_at: &str, now: Timestamp) -> bool {
    let expires = expires_at.parse::<jiff::Timestamp>().ok();
    expires.is_none_or(|at| now < Timestamp::from_secs(at.as_second()).plus(EXPIRED_KUBECONFIG_RETENTION))
}

/// RFC 3339 in whole seconds.
pub fn time_text(at: Timestamp) -> String {
    api_time(at).0.to_string()
}

/// The text of one key of a Secret.
fn secret_text(secret: &Value, key: &str) -> String {
    let decoded = secret["data"][key].as_str().and_then(|data| STANDARD.decode(data).ok());
    decoded.and_then(|bytes| String::from_utf8(bytes).ok()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credential_is_listed_for_30_days_after_it_expires() {
        assert_eq!([0, 30, 31].map(|day| is_listed("1970-01-02T00:00:00Z", Timestamp::from_secs(day * 86_400))), [true, true, false]);
    }
}
