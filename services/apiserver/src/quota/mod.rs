//! Quotas in the request's own transaction.
//!
//! What the quotas of a namespace have used is one key below `/registry/ranges/quotas/`. Every creation and removal in a namespace compares
//! it, also where there is no quota yet; a quota that is created or changed writes it. So no object that was decided on before a quota was
//! there can slip past its first count.

pub mod status;

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_access::admission::server::Alone;
use wheelhouse_access::admission::{Operation, Request, quota, resources};
use wheelhouse_access::{Attributes, Lookups, Target};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::framework::strategy::QuotaRole;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::Snapshot;

use crate::request::Answer;
use crate::security::SnapshotLookups;
use crate::storage::transaction::TxnExtras;

const LEDGERS: &str = "/registry/ranges/quotas/";

/// The quota phase of one write.
pub struct Quota<'a> {
    pub role: QuotaRole,
    /// Empty for cluster-scoped objects, which no quota counts.
    pub namespace: &'a str,
    pub attributes: Attributes<'a>,
    pub now: Timestamp,
    pub seed: u64,
}

impl Quota<'_> {
    /// Charges a create (`old` is `None`) or an update. Fails with 403 if it exceeds a quota.
    pub fn charge(self, new: &Value, old: Option<&Value>, snapshot: &Snapshot) -> Answer<TxnExtras> {
        let operation = if old.is_some() { Operation::Update } else { Operation::Create };
        self.update_ledger(operation, Some(new), old, snapshot)
    }

    /// Releases the usage of a removed object, or the ledger of a removed namespace.
    pub fn release(mut self, old: &Value, snapshot: &Snapshot) -> Answer<TxnExtras> {
        // A removal through a subresource, such as an eviction, counts as a delete of the object.
        if let Target::Resource { subresource, .. } = &mut self.attributes.target {
            *subresource = "";
        }
        let mut extras = self.update_ledger(Operation::Delete, None, Some(old), snapshot)?;
        if self.role == QuotaRole::Scope {
            extras.delete(ledger_key(old.name()));
        }
        Ok(extras)
    }

    fn update_ledger(&self, operation: Operation, new: Option<&Value>, old: Option<&Value>, snapshot: &Snapshot) -> Answer<TxnExtras> {
        let request = Request { attributes: &self.attributes, operation, old, dry_run: false, now: self.now, seed: self.seed, server: &Alone };
        let writes_quota = self.role == QuotaRole::Limit && operation != Operation::Delete;
        let mut extras = TxnExtras::default();
        if self.namespace.is_empty() || !(writes_quota || quota::concerns(&request, new)) {
            return Ok(extras);
        }
        let key = ledger_key(self.namespace);
        let record = snapshot.get(&key);
        extras.require(key.clone(), record.map_or(0, |record| record.mod_revision));
        let lookups = SnapshotLookups(snapshot.clone());
        let quotas = lookups.list("", "resourcequotas", self.namespace);
        if quotas.is_empty() && !writes_quota {
            return Ok(extras);
        }

        let before: Value = record.and_then(|record| serde_json::from_slice(&record.value).ok()).unwrap_or_default();
        let mut after = if quotas.is_empty() { Value::Object(Default::default()) } else { quota::settle(&request, new, &quotas, &before, &lookups)? };
        let writes_status = matches!(self.attributes.target, Target::Resource { subresource: "status", .. });
        if writes_quota && let Some((new, old)) = new.zip(old) {
            drop_stale_usage(&mut after, new, old, writes_status);
        }
        if (writes_quota && !writes_status) || after != before {
            extras.put(key, after.to_string().into());
        }
        Ok(extras)
    }
}

fn ledger_key(namespace: &str) -> Bytes {
    format!("{LEDGERS}{namespace}").into()
}

/// Makes the next write count again if a quota now selects other objects, or if the controller's count disagrees with the ledger.
fn drop_stale_usage(ledger: &mut Value, new: &Value, old: &Value, writes_status: bool) {
    let Some(entries) = ledger.as_object_mut() else { return };
    let disagrees = |entry: &Value| writes_status && resources::read(entry) != resources::read(&new["status"]["used"]);
    if new["spec"]["scopeSelector"] != old["spec"]["scopeSelector"] || entries.get(new.uid()).is_some_and(disagrees) {
        entries.remove(new.uid());
    }
}
