//! Lists and revokes all credentials that stem from one user: logins, API keys, kubeconfigs, node
//! tokens, and what each cluster's ledger has. Cluster tokens and console sessions end with their
//! key.
//!
//! Keys are revoked first, so that they create nothing more. A cluster that cannot be read does not
//! stop the others; it is reported, and the request can be repeated.

use std::time::Duration;

use axum::Json;
use axum::extract::{Query, State};
use futures::future::join_all;
use serde_json::Value;
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_kinds::fleet::account_settings::member_name;
use wheelhouse_kinds::fleet::{ApiKey, Cluster};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_tenant_types::{CreatorQuery, Credential, IssuedCredential, IssuedCredentials, UserQuery};

use super::{issued_page, ledger};
use crate::accounts::stored_keys;
use crate::auth::Caller;
use crate::auth::lineage::{self, Creators};
use crate::cluster_access::{self, bundle, client_as};
use crate::credentials::{Credentials, KUBE_SYSTEM, KUBECONFIGS, NODE_TOKENS, time_text};
use crate::pages::{MAX_LIMIT, OptionalPage};
use crate::problem::Problem;
use crate::state::App;
use crate::{api_keys, clusters, record};

/// A key may create another while it is being revoked, so the keys are read again.
const KEY_PASSES: usize = 4;

/// Enough for an election, and well below the clients' timeout.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(20);

/// One request's walk through the account.
struct Search<'a> {
    app: &'a App,
    caller: &'a Caller,
    creators: Creators,
    revokes: bool,
}

/// The working credentials that stem from `user`, or all of the account.
pub async fn find(app: &App, caller: &Caller, user: Option<&str>) -> Result<IssuedCredentials, Problem> {
    Search { app, caller, creators: creators(user)?, revokes: false }.run().await
}

/// Revokes what [`find`] finds, except the caller's own key.
pub async fn revoke_all(app: &App, caller: &Caller, user: &str) -> Result<IssuedCredentials, Problem> {
    let found = Search { app, caller, creators: creators(Some(user))?, revokes: true }.run().await?;
    if !found.revoked.is_empty() {
        record::difference("credentials", &found.revoked.iter().map(ToString::to_string).collect::<Vec<_>>(), &Value::Null);
        record::access_changed();
    }
    Ok(found)
}

fn creators(user: Option<&str>) -> Result<Creators, Problem> {
    user.filter(|user| !user.starts_with("key:")).map(member_name).transpose().map_err(|message| Problem::invalid("user", message))?;
    Ok(Creators::new(user))
}

impl Search<'_> {
    async fn run(mut self) -> Result<IssuedCredentials, Problem> {
        let mut found = self.in_account().await?;
        let clusters = clusters::stored(self.caller).await?;
        let searches: Vec<_> = clusters.iter().filter(|cluster| !cluster.is_deleting()).map(|cluster| self.in_cluster(cluster)).collect();
        for part in join_all(searches).await {
            found.items.extend(part.items);
            found.revoked.extend(part.revoked);
            found.kept.extend(part.kept);
            found.unattributed.extend(part.unattributed);
            found.failures.extend(part.failures);
        }
        Ok(found)
    }

    async fn in_account(&mut self) -> Result<IssuedCredentials, Problem> {
        let mut found = IssuedCredentials::default();
        let mut keys = self.keys().await?;
        for _ in 0..KEY_PASSES {
            let others: Vec<ApiKey> = keys.iter().filter(|key| key.name() != self.caller.key().id).cloned().collect();
            if !self.revokes || others.is_empty() {
                break;
            }
            api_keys::revoke_all(self.app, self.caller, &others).await?;
            found.revoked.extend(others.iter().map(of_key));
            keys = self.keys().await?;
        }
        found.items = keys.iter().map(of_key).collect();
        for key in found.items.iter().filter(|_| self.revokes) {
            let why = if key.id == self.caller.key().id { "this request uses it; log in as another owner" } else { "it was created just now" };
            found.failures.push(format!("{key} is not revoked: {why}"));
        }
        Ok(found)
    }

    async fn keys(&mut self) -> Result<Vec<ApiKey>, Problem> {
        let mut keys = stored_keys::select(&self.caller.api_keys(), "API key", ListOptions::default()).await?;
        self.creators.follow(&keys);
        keys.retain(|key| self.creators.include(key) && !key.is_expired(self.app.clock.now()));
        Ok(keys)
    }

    async fn in_cluster(&self, cluster: &Cluster) -> IssuedCredentials {
        let mut found = IssuedCredentials::default();
        let searched = tokio::time::timeout(CLUSTER_TIMEOUT, self.in_ledger_and_secrets(cluster, &mut found)).await;
        if let Err(problem) = searched.unwrap_or_else(|_| Err(Problem::unavailable("it does not respond"))) {
            found.failures.push(format!("credentials may remain in cluster {}: {}", cluster.name(), problem.detail));
        }
        found
    }

    async fn in_ledger_and_secrets(&self, cluster: &Cluster, found: &mut IssuedCredentials) -> Result<(), Problem> {
        let bundle = bundle(self.app, cluster).await?;
        let client = client_as(self.app, self.caller, cluster, &bundle)?;
        let service = cluster_access::client(self.app, cluster, &bundle)?;
        // A ledger that fails must not keep kubeconfigs valid. The second search reports it, and
        // finds what they have created meanwhile.
        let first = ledger::search(&service, cluster.name(), &self.creators, self.revokes).await.unwrap_or_default();
        found.revoked.extend(first.revoked);
        self.in_secrets(&client, cluster, &first.items, found).await?;
        let recorded = ledger::search(&service, cluster.name(), &self.creators, self.revokes).await?;
        found.revoked.extend(recorded.revoked);
        found.kept.extend(recorded.kept);
        found.unattributed.extend(recorded.unattributed);
        for credential in recorded.items.into_iter().filter(|item| item.kind != KUBECONFIGS.what && item.kind != NODE_TOKENS.what) {
            if !self.revokes {
                found.items.push(credential);
            } else if let Err(error) = ledger::remove(&client, &credential).await {
                found.failures.push(format!("{credential} is not removed: {error}"));
                found.items.push(credential);
            } else {
                found.revoked.push(credential);
            }
        }
        Ok(())
    }

    /// `recorded` also names the Secrets that were created with kubectl, or have lost their annotation.
    async fn in_secrets(
        &self,
        client: &Client,
        cluster: &Cluster,
        recorded: &[IssuedCredential],
        found: &mut IssuedCredentials,
    ) -> Result<(), Problem> {
        let secrets = client.api("", "v1", "secrets", KUBE_SYSTEM);
        for kind in [KUBECONFIGS, NODE_TOKENS] {
            let options = ListOptions { field_selector: format!("type={}", kind.secret_type), limit: MAX_LIMIT, ..ListOptions::default() };
            let stored: Vec<Value> = secrets.items(&options).await.map_err(|error| Problem::from_client(kind.what, "", &error))?;
            for secret in stored {
                let chain = lineage::recorded(&secret);
                let mut credential = of_secret(&kind, cluster, &secret, &chain);
                let entry = recorded.iter().find(|entry| entry.kind == credential.kind && entry.id == credential.id);
                if let Some(entry) = entry {
                    credential.created_by.clone_from(&entry.created_by);
                }
                if credential.expires_at.parse::<jiff::Timestamp>().is_ok_and(|at| at.as_second() < self.app.clock.now().as_secs()) {
                    continue;
                }
                if entry.is_none() && !self.creators.made(&chain) {
                    found.unattributed.extend(chain.is_empty().then_some(credential));
                } else if !self.revokes {
                    found.items.push(credential);
                } else {
                    match secrets.delete(&kind.secret_name(&credential.id), &DeleteOptions::default()).await {
                        Err(error) if !error.is_not_found() => found.failures.push(format!("{credential} is not revoked: {error}")),
                        _ if secret["metadata"]["finalizers"][0].is_string() => {
                            found.failures.push(format!("{credential} is not revoked: remove the finalizers of its Secret in {KUBE_SYSTEM}"));
                        }
                        _ => {
                            found.revoked.push(credential);
                            continue;
                        }
                    }
                    found.items.push(credential);
                }
            }
        }
        Ok(())
    }
}

fn of_key(key: &ApiKey) -> IssuedCredential {
    IssuedCredential {
        kind: String::from(if key.is_login() { "login" } else { "API key" }),
        id: key.name().into(),
        cluster: String::new(),
        created_by: lineage::of_key(key).into_iter().next().unwrap_or_default(),
        expires_at: key.expires_at().map(time_text).unwrap_or_default(),
        description: key.spec.description.clone(),
    }
}

fn of_secret(kind: &Credentials, cluster: &Cluster, secret: &Value, chain: &[String]) -> IssuedCredential {
    let Credential { id, expires_at, description, .. } = kind.public(secret);
    let created_by = chain.first().cloned().unwrap_or_default();
    IssuedCredential { kind: kind.what.into(), id, cluster: cluster.name().into(), created_by, expires_at, description }
}

/// `GET /v1/credentials`
pub async fn list(
    State(app): State<App>,
    caller: Caller,
    Query(query): Query<CreatorQuery>,
    Query(page): Query<OptionalPage>,
) -> Result<Json<IssuedCredentials>, Problem> {
    issued_page::select(find(&app, &caller, query.user.as_deref()).await?, page.page().as_ref()).map(Json)
}

/// `POST /v1/credentials/revoke`
pub async fn revoke(State(app): State<App>, caller: Caller, Query(query): Query<UserQuery>) -> Result<Json<IssuedCredentials>, Problem> {
    revoke_all(&app, &caller, &query.user).await.map(Json)
}
