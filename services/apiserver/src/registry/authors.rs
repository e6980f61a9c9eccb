//! Commits the author of a client's write with the write: in a receipt, and for a credential in the ledger.

use bytes::Bytes;
use wheelhouse_access::audit::{EventStage, Receipt};
use wheelhouse_access::authn;
use wheelhouse_base::Revision;
use wheelhouse_meta::gvk::GroupResource;
use wheelhouse_mvcc::{Snapshot, Txn};

use super::Call;
use crate::audit::latency::Layer;
use crate::audit::receipts::{self, InFlight};
use crate::request::Answer;
use crate::security::ledger::Author;
use crate::storage;

/// Commits a client's transaction, whose first operation is on `key`, together with its receipt. Returns its revision, or `None` after a conflict.
///
/// `created` is the value of a new object. A create from inside the process has no author, and uses that value as its receipt.
pub async fn commit(
    call: &Call<'_>,
    txn: Txn,
    base: &Snapshot,
    key: &Bytes,
    created: Option<Bytes>,
    resource: &GroupResource,
) -> Answer<Option<Revision>> {
    let (storage, trail) = (&call.server.storage, call.trail);
    let receipt = match (trail.address(), created) {
        (None, Some(value)) => storage::Receipt::Object { key: key.clone(), value },
        (None, None) => storage::Receipt::Added(Receipt { nonce: rand::random(), ..Receipt::default() }.encode().into()),
        (Some(address), _) => {
            let receipt = authored(call, address);
            trail.seen().in_flight = Some(InFlight { base: base.revision(), key: key.clone(), receipt: receipt.clone() });
            storage::Receipt::Added(receipt)
        }
    };
    let timer = trail.timer(Layer::Store);
    let outcome = storage.commit_resolving(txn, base, receipt, resource).await;
    drop(timer);
    let mut seen = trail.seen();
    // Only an unknown outcome is a timeout.
    if !outcome.as_ref().is_err_and(|status| status.code == 504) {
        seen.in_flight = None;
    }
    let outcome = outcome?;
    if outcome.succeeded {
        seen.committed(key, outcome.revision);
        seen.has_receipt = trail.peer().is_some();
    }
    Ok(outcome.succeeded.then_some(outcome.revision))
}

fn authored(call: &Call<'_>, address: &str) -> Bytes {
    let (auditor, info) = (&call.server.security.auditor, call.info);
    let has_event = auditor.verdict(call.trail, info).records(EventStage::ResponseComplete);
    let seen = call.trail.seen();
    let user = seen.user.as_ref().unwrap_or(call.user);
    let receipt = Receipt {
        nonce: rand::random(),
        replica: if has_event { auditor.replica() } else { 0 },
        time: call.now,
        audit_id: call.trail.id(),
        user: &user.name,
        impersonated: seen.impersonated.as_ref().map_or("", |impersonated| impersonated.user.name.as_str()),
        verb: &info.verb,
        version: &info.version,
        subresource: receipts::subresource(info),
        address,
        issued_by: user.groups.iter().find_map(|group| group.strip_prefix(Receipt::ISSUED_BY_GROUP)).unwrap_or_default(),
    };
    receipt.encode().into()
}

#[cold]
pub fn record_write(call: &Call<'_>, key: &[u8], value: &[u8], base: &Snapshot, txn: &mut Txn) -> Answer<()> {
    if let Some(ledger) = call.server.security.ledger.get() {
        call.warn(ledger.record_write(&Author::of(call), key, value, base, txn)?);
    }
    Ok(())
}

impl Author {
    pub(crate) fn of(call: &Call<'_>) -> Self {
        let members = call.server.security.members.get();
        let creators = members.and_then(|members| members.key.creators(&authn::bearer_token(call.headers)?)).unwrap_or_default();
        let seen = call.trail.seen();
        Self { user: seen.user.as_ref().unwrap_or(call.user).clone(), entry: seen.ledger_entry.clone(), creators, is_restore: seen.is_restore }
    }
}
