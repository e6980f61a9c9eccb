//! Copies the usage ledger of a namespace into `status.used` of its quotas before a write is answered.
//!
//! Each quota gets its own transaction, because a watch cannot resume between two objects of one revision. Enforcement reads only the ledger,
//! so a failure here does not fail the write: the quota controller publishes the same numbers later.

use std::time::Duration;

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_access::admission::resources;
use wheelhouse_base::Revision;
use wheelhouse_kinds::framework::strategy::QuotaRole;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, KeyValue, Op, Txn};
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::stored;

use super::LEDGERS;
use crate::encode::{Item, read};
use crate::registry::{Call, fields};
use crate::request::Answer;
use crate::storage::transaction::TxnExtras;

/// A conflict usually means that a concurrent write has published newer usage, so few retries are needed.
const ATTEMPTS: usize = 3;

/// Longest delay of the response. The quota controller recounts at this interval anyway.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the key of the ledger if a transaction changes usage. The controller publishes the status of a new or changed quota.
pub fn charged_ledger(resource: &Resource, extras: &TxnExtras) -> Option<Bytes> {
    extras.operations().iter().find_map(|operation| match operation {
        Op::Put(put) if put.key.starts_with(LEDGERS.as_bytes()) && resource.strategy().quota != QuotaRole::Limit => Some(put.key.clone()),
        _ => None,
    })
}

/// Publishes the ledger as of `revision` or later.
pub async fn publish(call: &Call<'_>, ledger: &[u8], revision: Revision) {
    if !matches!(tokio::time::timeout(TIMEOUT, try_publish(call, ledger, revision)).await, Ok(Ok(()))) {
        tracing::debug!(namespace = call.namespace(), "failed to publish quota usage; leaving it to the controller");
    }
}

async fn try_publish(call: &Call<'_>, ledger: &[u8], mut revision: Revision) -> Answer<()> {
    let Some(quotas) = call.catalogue().stored("", "resourcequotas") else { return Ok(()) };
    let storage = &call.server.storage;
    let range = KeyRange::prefix(quotas.key_prefix(call.namespace()));
    for _ in 0..ATTEMPTS {
        let snapshot = storage.at_least(revision).await?;
        let ledger: Value = snapshot.get(ledger).and_then(|record| serde_json::from_slice(&record.value).ok()).unwrap_or_default();
        let updates: Vec<Txn> = snapshot.records(&range).filter_map(|record| status_update(call, quotas, record, &ledger)).collect();
        let mut published = true;
        for txn in updates {
            let outcome = storage.commit(txn, call.fence, &quotas.group_resource).await?;
            published &= outcome.succeeded;
            revision = outcome.revision;
        }
        if published {
            break;
        }
    }
    Ok(())
}

/// Returns `None` if the status is current, or if the controller has not yet published the limits that the ledger counts.
fn status_update(call: &Call<'_>, quotas: &Resource, record: &KeyValue, ledger: &Value) -> Option<Txn> {
    let old = read(quotas, Item { revision: record.mod_revision, value: &record.value }).ok()?;
    let entry = ledger.get(old.meta_text("uid"))?;
    let counted = resources::read(entry);
    let published = resources::read(&old["status"]["used"]);
    if counted == published || !counted.keys().eq(published.keys()) {
        return None;
    }
    let mut new = old.clone();
    new["status"]["used"] = entry.clone();
    fields::record_status(quotas, &old, &mut new, call.now);
    Some(Txn::default().if_mod_revision(record.key.clone(), record.mod_revision).put(record.key.clone(), stored::encode(&new)))
}
