//! Records who created each credential inside a cluster, and revokes them by creator.
//!
//! ```text
//! Secret, binding, CertificateSigningRequest ─▶ an entry, in the object's own transaction
//! TokenRequest ─▶ an entry, before the token is signed
//! the tenant API ─▶ lists a person's entries, or marks them ─▶ authentication refuses them
//! ```
//!
//! Entries are records outside `/registry/`, so a cluster's admins cannot edit them, and a restore
//! does not undo a revocation. The audit log would not do: it expires, and its policy can omit
//! writes. What pods and controllers create has no creator, and gets no entry.
//!
//! An entry outlives its object, which a restore may bring back. A token Secret's entry stands for
//! the token, which depends only on the Secret's name and its account's uid.

mod entry;
mod record;
mod search;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use http::Response;
use serde_json::{Value, json};
use wheelhouse_access::Answer;
use wheelhouse_apiserver::audit::{HostRequest, HostRoutes};
use wheelhouse_apiserver::security::ledger::{Author, Ledger};
use wheelhouse_base::Clock;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::{Command, Outcome, Snapshot, Txn};
use wheelhouse_store::Store;

/// Each conflict means that another request has written the same entry.
const MAX_CONFLICTS: usize = 16;

/// The ledger in one cluster's store.
pub(crate) struct StoredLedger {
    pub store: Arc<dyn Store>,
    pub clock: Arc<dyn Clock>,
}

#[async_trait]
impl Ledger for StoredLedger {
    fn record_write(&self, author: &Author, key: &[u8], value: &[u8], base: &Snapshot, txn: &mut Txn) -> Answer<Option<String>> {
        record::Recorder { state: base, now: self.clock.now(), txn }.write(author, key, value)
    }

    async fn record_token(&self, author: &Author, namespace: &str, account: &str, spec: &Value) -> Answer<Option<String>> {
        let plan = |state: &Snapshot, txn: &mut Txn| {
            record::Recorder { state, now: self.clock.now(), txn }.token(author, namespace, account, spec, uuid::Uuid::new_v4().as_u64_pair().1)
        };
        Ok(self.transact(plan).await?.0)
    }
}

#[async_trait]
impl HostRoutes for StoredLedger {
    /// Repeats until a pass revokes nothing, because a credential may create another meanwhile.
    async fn serve(&self, request: HostRequest) -> Answer<Response<Bytes>> {
        let query: search::Query = serde_json::from_slice(&request.body).map_err(|error| Status::bad_request(error.to_string()))?;
        let mut revoked = Vec::new();
        loop {
            let (mut found, has_written) = self.transact(|state, txn| Ok(query.run(state, self.clock.now(), txn))).await?;
            revoked.append(&mut found.revoked);
            if !has_written {
                found.revoked = revoked;
                return Ok(Response::new(json!(found).to_string().into()));
            }
        }
    }
}

impl StoredLedger {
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
