//! Writes an object from a backup. It passes the same phases as a client's create or update, with two differences.
//!
//! A new object keeps its uid, so that references to it stay valid. And no field manager takes over its fields: they keep the owners that they
//! had, so that the next server-side apply does not conflict with the restore. No route leads here except through [`wheelhouse_maintenance`].

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use wheelhouse_access::admission::Operation;
use wheelhouse_maintenance::backup::is_same_content;
use wheelhouse_meta::object::Object;
use wheelhouse_schema::FieldValidation;

use super::admission::Admitted;
use super::incoming::Incoming;
use super::write::{Decision, Effect, Written, guaranteed_update};
use super::{Call, create, meta, update};
use crate::request::Answer;
use crate::storage::transaction::TxnExtras;

/// Creates the object of the body. With `keeps_status`, its status and the generation that this refers to are part of the same commit, so that
/// no controller sees the object without them.
pub async fn create(call: &Call<'_>, keeps_status: bool, dry_run: bool) -> Answer<Written> {
    let (object, uid) = decode_new(call)?;
    let status = object.get("status").filter(|_| keeps_status).cloned();
    let generation = object.generation();
    let mut valid = create::prepare(call, object, dry_run, 0, Some(&uid)).await?;
    if let Some(status) = status {
        let object = Arc::make_mut(&mut valid.object);
        object["status"] = status;
        object["metadata"]["generation"] = generation.max(1).into();
    }
    create::insert(call, &valid, dry_run).await
}

/// Creates the object of the body in place of the one with the uid `replaced`, in one write and whatever its finalizers. To a watcher that is
/// the same as a deletion and a creation that it has missed. The kind must have no allocator.
pub async fn replace(call: &Call<'_>, replaced: &str, dry_run: bool) -> Answer<Written> {
    let (object, uid) = decode_new(call)?;
    let valid = &create::prepare(call, object, dry_run, 0, Some(&uid)).await?;
    guaranteed_update(call, call.target(), dry_run, |current, snapshot| async move {
        let current = current.filter(|current| current.object.uid() == replaced).ok_or_else(|| call.target().conflict())?;
        let admitted = call.admit_validating(valid.mutated, Operation::Create, &valid.object, None, dry_run).await?;
        let extras = call.quota().charge(&valid.object, Some(&current.object), &snapshot)?;
        Ok(Decision::commit(admitted, Effect::Update, Arc::clone(&valid.object), extras))
    })
    .await
}

/// Runs admission and validation for a create, as a dry run, whether or not the name is taken.
pub async fn admit(call: &Call<'_>) -> Answer<()> {
    let (object, uid) = decode_new(call)?;
    let valid = create::prepare(call, object, true, 0, Some(&uid)).await?;
    call.admit_validating(valid.mutated, Operation::Create, &valid.object, None, true).await.map(drop)
}

/// Runs only validation for a create. Admission would refuse an object whose namespace a dry run has not really created.
pub fn validate(call: &Call<'_>) -> Answer<()> {
    let (object, uid) = decode_new(call)?;
    let (mut object, sent) = object.into_stored(call.resource());
    meta::fill_new(call.resource(), &mut object, call.now, call.seed, 0);
    object["metadata"]["uid"] = uid.into();
    call.validator(true).validate_create(&mut object, sent).map(drop)
}

/// Updates to the object of the body, which must have the current resource version. Returns `None`, and writes nothing, if only the managed
/// fields differ after defaults and admission.
pub async fn update(call: &Call<'_>, dry_run: bool) -> Answer<Option<Written>> {
    let object = &Incoming::from_body(call, FieldValidation::Ignore)?;
    let changes = &AtomicBool::new(false);
    let written = guaranteed_update(call, call.target(), dry_run, |current, snapshot| async move {
        let current = current.ok_or_else(|| call.target().not_found())?;
        let decision = match update::decide(call, object.clone(), &current, dry_run, &snapshot).await? {
            Decision::Commit(change, _) if is_same_content(&change.object, &current.object) => Decision::Unchanged,
            decision => decision,
        };
        changes.store(matches!(decision, Decision::Commit(..)), Ordering::Relaxed);
        Ok(decision)
    })
    .await?;
    Ok(changes.load(Ordering::Relaxed).then_some(written))
}

/// Changes the uid of the request's object, and nothing else. To a watcher that is the same as a deletion and a creation that it has missed.
pub async fn set_uid(call: &Call<'_>, from: &str, to: &str) -> Answer<Written> {
    guaranteed_update(call, call.target(), false, |current, _| async move {
        let mut object = current.filter(|current| current.object.uid() == from).ok_or_else(|| call.target().conflict())?.object;
        object["metadata"]["uid"] = to.into();
        Ok(Decision::commit(Admitted::CONTINUED, Effect::Update, object, TxnExtras::default()))
    })
    .await
}

/// The body without its system fields, and its uid.
fn decode_new(call: &Call<'_>) -> Answer<(Incoming, String)> {
    let mut object = Incoming::from_body(call, FieldValidation::Ignore)?;
    let uid = Some(object.uid()).filter(|uid| !uid.is_empty()).map_or_else(|| uuid::Uuid::new_v4().to_string(), str::to_owned);
    meta::wipe_system_fields(&mut object);
    Ok((object, uid))
}
