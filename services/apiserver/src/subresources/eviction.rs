//! `POST pods/eviction`: deletes a pod if its disruption budget allows it.
//!
//! The budget is compared and lowered in the transaction that deletes the pod, so two evictions can never spend one disruption.

use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::pod::eviction;
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, Snapshot};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_objects::stored;

use super::created;
use crate::encode::{Item, read};
use crate::registry::admission::Admitted;
use crate::registry::delete_options::DeleteOptions;
use crate::registry::options::{OptionsKind, WriteOptions};
use crate::registry::own_body::{self, BodyType};
use crate::registry::write::{Current, Decision, guaranteed_update};
use crate::registry::{Call, delete, fields, preconditions};
use crate::request::{Answer, media};
use crate::respond::Reply;
use crate::storage::transaction::TxnExtras;

/// 429 where the budget has no disruption left.
pub async fn evict(call: &Call<'_>) -> Answer<(Reply, Admitted)> {
    let media = media::negotiate(call.headers, false)?;
    let options = WriteOptions::parse(call, OptionsKind::Create)?;
    let check = |eviction: &mut Value| {
        if eviction.name() != call.name() {
            return Err(Status::bad_request("name in URL does not match name in Eviction object").into());
        }
        Ok(())
    };
    let sent = BodyType::required(call).decode(call, options.validation)?;
    let (eviction, admitted) = own_body::admit(call, sent, options.dry_run, check).await?;
    let mut deletion = DeleteOptions::from_object(&eviction["deleteOptions"])?;
    deletion.dry_run |= options.dry_run;
    let attempt = |current, snapshot| std::future::ready(decide(call, admitted, &deletion, current, &snapshot));
    let written = guaranteed_update(call, call.target(), deletion.dry_run, attempt).await?;
    delete::finish(call, call.target(), written).await?;
    Ok((created(media.encoding), admitted))
}

fn decide(call: &Call<'_>, admitted: Admitted, options: &DeleteOptions, current: Option<Current>, snapshot: &Snapshot) -> Answer<Decision> {
    let pod = current.ok_or_else(|| call.target().not_found())?.object;
    preconditions::check_delete(call.resource(), &pod, options)?;
    let mut decision = delete::decide(call, admitted, &pod, options, snapshot)?;
    if let Decision::Commit(change, _) = &mut decision {
        change.extras.extend(charge_budget(call.catalogue(), &pod, snapshot, call.now)?);
        eviction::mark_disrupted(change.object_mut(), call.now);
    }
    Ok(decision)
}

/// Takes one disruption from the budget that covers the pod, if there is one.
fn charge_budget(catalogue: &Catalogue, pod: &Value, snapshot: &Snapshot, now: Timestamp) -> Answer<TxnExtras> {
    let mut extras = TxnExtras::default();
    let Some(budgets) = catalogue.stored("policy", "poddisruptionbudgets").filter(|_| eviction::needs_budget(pod)) else { return Ok(extras) };
    let mut covering = Vec::new();
    for record in snapshot.records(&KeyRange::prefix(budgets.key_prefix(pod.namespace()))) {
        let budget = read(budgets, Item { revision: record.mod_revision, value: &record.value })?;
        if eviction::selects(&budget, pod) {
            covering.push((record, budget));
        }
    }
    if covering.len() > 1 {
        return Err(Status::plain("This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.").into());
    }
    if let Some((record, budget)) = covering.pop().filter(|(_, budget)| !eviction::is_free(budget, pod)) {
        let mut spent = eviction::spend(&budget, pod, now)?;
        fields::record_status(budgets, &budget, &mut spent, now);
        extras.compare_and_put(record.key.clone(), record.mod_revision, stored::encode(&spent));
    }
    Ok(extras)
}
