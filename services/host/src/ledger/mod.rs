//! Records who created each credential inside a cluster, and revokes them by creator.
//!
//! ```text
//! Secret, binding, CertificateSigningRequest ─▶ an entry, in the object's own transaction
//! TokenRequest ─▶ an entry, before the token is signed
//! a revocation in the account's settings ─▶ authentication refuses the entries that it ends
//!                                        └▶ the tenant API or the leader has them marked, and their objects removed
//! ```
//!
//! Entries are records outside `/registry/`, so a cluster's admins cannot edit them, and a restore
//! does not undo a revocation. The audit log would not do: it expires, and its policy can omit
//! writes. What pods and controllers create has no creator, and gets no entry.
//!
//! An entry outlives its object, which a restore may bring back. A token Secret's entry stands for
//! every token of that name and its account's uid.

mod entry;
mod record;
mod removal;
mod revocations;
mod search;
#[cfg(test)]
mod tests;

use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http::Response;
use serde_json::{Value, json};
use wheelhouse_access::Answer;
use wheelhouse_apiserver::ApiServer;
use wheelhouse_apiserver::audit::{HostRequest, HostRoutes};
use wheelhouse_apiserver::security::Account;
use wheelhouse_apiserver::security::ledger::{Author, Ledger};
use wheelhouse_base::{Backoff, Clock, ClusterId, Timestamp};
use wheelhouse_kinds::fleet::AccountSettings;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::{Command, Outcome, Snapshot, Txn};
use wheelhouse_store::Store;
use wheelhouse_tenant_types::IssuedCredentials;

use self::entry::Entry;
use self::record::Recorder;
use self::revocations::Revocations;
use self::search::Query;

/// Each conflict means that another request has written the same entry.
const MAX_CONFLICTS: usize = 16;

/// How long a request waits for the revocation that it names. The settings usually arrive within milliseconds.
const SETTINGS_WAIT: Duration = Duration::from_secs(3);

/// The leader leaves a new revocation to the tenant API for so long, which reports to its caller what has ended.
const FOLLOW_DELAY: Duration = Duration::from_secs(10);

const RETRY: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(60) };

/// The ledger in one cluster's store.
pub(crate) struct StoredLedger {
    pub store: Arc<dyn Store>,
    pub clock: Arc<dyn Clock>,
    pub account: Arc<Account>,
    /// The cluster's ID and name.
    pub cluster: (ClusterId, String),
    /// Removes the objects of revoked credentials.
    pub server: Weak<ApiServer>,
}

#[async_trait]
impl Ledger for StoredLedger {
    fn record_write(&self, author: &Author, key: &[u8], value: &[u8], base: &Snapshot, txn: &mut Txn) -> Answer<Option<String>> {
        self.recorder(base, txn).write(author, key, value)
    }

    fn record_deletion(&self, key: &[u8], base: &Snapshot, txn: &mut Txn) {
        self.recorder(base, txn).deletion(&String::from_utf8_lossy(key));
    }

    fn has_ended(&self, state: &Snapshot, key: &[u8]) -> bool {
        let revocations = self.revocations();
        !revocations.is_empty() && Entry::find(state, key).is_some_and(|entry| revocations.has_ended(&entry, state))
    }

    async fn record_token(&self, author: &Author, namespace: &str, account: &str, spec: &Value) -> Answer<Option<String>> {
        let random = uuid::Uuid::new_v4().as_u64_pair().1;
        Ok(self.transact(|state, txn| self.recorder(state, txn).token(author, namespace, account, spec, random)).await?.0)
    }
}

#[async_trait]
impl HostRoutes for StoredLedger {
    async fn serve(&self, request: HostRequest) -> Answer<Response<Bytes>> {
        let query: Query = serde_json::from_slice(&request.body).map_err(|error| Status::bad_request(error.to_string()))?;
        let arrived = self.account.until(|settings| Some(settings.spec.last_stamp()) >= query.apply);
        let late = |_| Status::service_unavailable("the revocation has not reached the cluster's host");
        tokio::time::timeout(SETTINGS_WAIT, arrived).await.map_err(late)?;
        Ok(Response::new(json!(self.run(&query).await?).to_string().into()))
    }
}

impl StoredLedger {
    /// The leader's part. It applies the revocations that the cluster has missed while it was deleted, suspended or down, or that a restore has
    /// undone, and later those that no request brings: a key's expiry.
    pub async fn follow(&self) {
        let mut pause = RETRY.first;
        loop {
            let applied = self.account.settings().spec.last_stamp();
            if applied != Timestamp::default() {
                let failure = self.run(&Query::applying(applied)).await.map_or_else(|status| Some(status.message), |mut found| found.failures.pop());
                if let Some(failure) = failure {
                    tracing::warn!(cluster = %self.cluster.0, failure, "failed to apply the account's revocations; retrying");
                    tokio::time::sleep(pause).await;
                    pause = RETRY.after(pause);
                    continue;
                }
            }
            let is_news = |settings: &AccountSettings| {
                settings.spec.ended.iter().rev().take_while(|ended| ended.at > applied).any(|ended| ended.concerns_all_clusters())
            };
            self.account.until(is_news).await;
            tokio::time::sleep(FOLLOW_DELAY).await;
            pause = RETRY.first;
        }
    }

    /// Repeats until a pass changes nothing, because a credential may create another meanwhile.
    async fn run(&self, query: &Query) -> Answer<IssuedCredentials> {
        let mut found = IssuedCredentials::default();
        loop {
            let (pass, has_written) = self.transact(|state, txn| Ok(query.run(state, &self.revocations(), self.clock.now(), txn))).await?;
            if has_written {
                found.revoked.extend(pass.revoked);
                found.kept.extend(pass.kept);
                continue;
            }
            found.extend(pass);
            if let Some(server) = self.server.upgrade().filter(|_| query.revokes()) {
                removal::remove_items(server, &mut found).await;
            }
            return Ok(found);
        }
    }

    fn revocations(&self) -> Revocations<'_> {
        Revocations { settings: self.account.settings(), id: &self.cluster.0, name: &self.cluster.1 }
    }

    fn recorder<'a>(&'a self, state: &'a Snapshot, txn: &'a mut Txn) -> Recorder<'a> {
        Recorder { state, revocations: self.revocations(), now: self.clock.now(), txn }
    }

    /// Plans on the current state, and commits. Also returns whether there was anything to commit.
    async fn transact<T>(&self, plan: impl Fn(&Snapshot, &mut Txn) -> Answer<T>) -> Answer<(T, bool)> {
        let failed = |cause: String| Box::new(Status::service_unavailable(format!("failed to update the ledger of credentials: {cause}")));
        for _ in 0..MAX_CONFLICTS {
            let state = self.store.barrier().await.map_err(|error| failed(error.to_string()))?;
            // A restore writes back the records that it has read at its start.
            let frozen = wheelhouse_objects::frozen::KEY;
            if state.get(frozen.as_bytes()).is_some() {
                return Err(failed("the cluster is being restored or loaded".to_owned()));
            }
            let mut txn = Txn::default().if_mod_revision(frozen, 0);
            let planned = plan(&state, &mut txn)?;
            if txn.success.is_empty() {
                return Ok((planned, false));
            }
            let outcome = self.store.commit(Command::Txn { txn, fence: None }).await.map_err(|error| failed(error.to_string()))?;
            if matches!(outcome, Outcome::Txn(outcome) if outcome.succeeded) {
                return Ok((planned, true));
            }
        }
        Err(failed("too many conflicts; try again".to_owned()))
    }
}
