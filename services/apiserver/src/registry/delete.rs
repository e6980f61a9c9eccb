//! Deletes one object.
//!
//! ```text
//! preconditions -> admission -> termination --+- must wait:          set the deletion timestamp
//!                                             +- grace period is 0:  set it, then remove in a second commit
//!                                             '- otherwise:          remove; release allocations and quota
//! ```

use http::StatusCode;
use serde_json::Value;
use wheelhouse_kinds::framework::deletion::GarbageCollection;
use wheelhouse_kinds::framework::strategy::Strategy;
use wheelhouse_meta::status::StatusDetails;
use wheelhouse_meta::{Reason, Status};
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::stored;
use wheelhouse_schema::openapi;

use super::admission::Admitted;
use super::delete_options::DeleteOptions;
use super::write::{Decision, Effect, ObjectRef, Written, guaranteed_update};
use super::{Call, corrupt, object_reply, preconditions, termination};
use crate::encode::Form;
use crate::request::Answer;
use crate::respond::{Reply, encode_status};
use crate::storage::transaction::TxnExtras;

/// `DELETE` of an object.
pub async fn delete(call: &Call<'_>) -> Answer<Reply> {
    let form = call.form()?;
    let options = DeleteOptions::parse(call)?;
    if options.only_if_corrupt {
        return Box::pin(corrupt::delete(call, &form, options.dry_run)).await;
    }
    call.warn(orphan_warning(call.resource().strategy(), &options));
    let written = remove(call, call.name(), &options).await?;
    reply(&form, call.name(), &written, &options)
}

/// Deletes one object of the request's resource and namespace.
pub async fn remove(call: &Call<'_>, name: &str, options: &DeleteOptions) -> Answer<Written> {
    let target = ObjectRef { name, ..call.target() };
    let written = guaranteed_update(call, target, options.dry_run, |current, snapshot| async move {
        let current = current.ok_or_else(|| target.not_found())?;
        preconditions::check_delete(call.resource(), &current.object, options)?;
        let admitted = call.admit_delete(&current.object, options.dry_run).await?;
        decide(call, admitted, &current.object, options, &snapshot)
    })
    .await?;
    finish(call, target, written).await
}

/// The phases of every delete after its preconditions and admission. The caller passes the committed result to [`finish`].
pub fn decide(call: &Call<'_>, admitted: Admitted, old: &Value, options: &DeleteOptions, snapshot: &Snapshot) -> Answer<Decision> {
    let mut object = old.clone();
    Ok(match termination::begin(call.resource().kind().as_ref(), &mut object, options, call.now) {
        Effect::Remove => Decision::commit(admitted, Effect::Remove, object, release(call, old, snapshot)?),
        _ if object == *old => Decision::Unchanged,
        effect => Decision::commit(admitted, effect, object, TxnExtras::default()),
    })
}

/// Removes an object whose grace period `written` has ended. Returns any other write as it is.
///
/// The two commits give watchers `MODIFIED` and then `DELETED`, as in Kubernetes. If the second fails, the next delete or update removes the object.
pub async fn finish(call: &Call<'_>, target: ObjectRef<'_>, written: Written) -> Answer<Written> {
    if written.effect != Effect::Expire {
        return Ok(written);
    }
    let expired_at = written.revision;
    let removed = guaranteed_update(call, target, false, |current, snapshot| async move {
        // An object that was created later only has the same name.
        let current = current.filter(|current| current.record.create_revision <= expired_at).ok_or_else(|| target.not_found())?;
        if current.record.mod_revision != expired_at && !termination::is_finalized(target.resource.strategy(), &current.object) {
            return Err(target.conflict());
        }
        let extras = release(call, &current.object, &snapshot)?;
        Ok(Decision::commit(Admitted::CONTINUED, Effect::Remove, current.object, extras))
    });
    match removed.await {
        // Another client removed it first.
        Err(status) if status.is(Reason::NotFound) => Ok(Written { effect: Effect::Remove, ..written }),
        result => result,
    }
}

/// Releases the allocations and the quota of an object that is removed.
pub fn release(call: &Call<'_>, old: &Value, snapshot: &Snapshot) -> Answer<TxnExtras> {
    let mut extras = call.cluster_hooks(false).release(old, snapshot);
    extras.extend(call.quota().release(old, snapshot)?);
    Ok(extras)
}

/// The kind's warning for a request that orphans dependents without asking for it.
pub fn orphan_warning(strategy: &Strategy, options: &DeleteOptions) -> Option<String> {
    match strategy.garbage_collection {
        GarbageCollection::OrphanDependents { warning } if options.propagation.is_none() => warning.map(str::to_owned),
        _ => None,
    }
}

/// Responds with the object if it still exists or if its OpenAPI operation returns it, and otherwise with a Status.
fn reply(form: &Form, name: &str, written: &Written, options: &DeleteOptions) -> Answer<Reply> {
    let resource = &form.resource;
    let exists = written.effect != Effect::Remove;
    if exists || openapi::returns_deleted(resource.info().group, resource.info().plural) {
        let code = if exists && options.orphan_dependents == Some(false) { StatusCode::ACCEPTED } else { StatusCode::OK };
        return object_reply(form, code, written.revision, &written.value);
    }
    let details = StatusDetails {
        name: name.to_owned(),
        group: resource.group_resource.group.clone(),
        kind: resource.group_resource.resource.clone(),
        uid: stored::Meta::read(&written.value).map(|meta| meta.uid).unwrap_or_default(),
        ..StatusDetails::default()
    };
    let encoding = form.media.encoding;
    Ok(Reply::ok(encoding.media_type(), encode_status(&Status::success(Some(details)), encoding)))
}
