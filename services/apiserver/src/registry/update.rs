//! Updates an object. A PUT, a patch, an apply and a write to a subresource each compute the new object and then call [`decide`].

use http::StatusCode;
use serde_json::Value;
use wheelhouse_access::admission::Operation;
use wheelhouse_access::claim_status::forbidden_changes;
use wheelhouse_base::Revision;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::Snapshot;

use super::admission::Mutated;
use super::incoming::{Incoming, Replay};
use super::options::{OptionsKind, WriteOptions};
use super::write::{Change, Current, Decision, Effect, Written, guaranteed_update};
use super::{Call, changes, create, delete, meta, object_reply, preconditions, termination, wording};
use crate::conversion;
use crate::encode::Form;
use crate::request::Answer;
use crate::respond::Reply;

/// `PUT` of an object, or of a subresource such as `status`.
pub async fn update(call: &Call<'_>) -> Answer<Reply> {
    let form = call.form()?;
    let options = &WriteOptions::parse(call, OptionsKind::Update)?;
    let decode = || {
        let mut object = Incoming::from_body(call, options.validation)?;
        preconditions::match_path(call.target(), &mut object)?;
        call.warn(meta::dedup_owners(&mut object, false));
        Ok(object)
    };
    let object = decode()?;
    let claimed = meta::claimed_revision(&object).ok().flatten();
    let body = &Replay::new(object);
    let attempt = |current, snapshot| async move { replace(call, body.take(call, decode)?, options, current, snapshot).await };
    let written = guaranteed_update(call, call.target(), options.dry_run, attempt).await?;
    reply(&form, &written, claimed)
}

/// The phases of every update. The caller has tracked the managed fields of `new`.
pub async fn decide(call: &Call<'_>, new: Incoming, current: &Current, dry_run: bool, snapshot: &Snapshot) -> Answer<Decision> {
    decide_as(call, None, new, current, dry_run, snapshot).await
}

/// What validating admission sees instead of the stored object, such as a Scale.
pub struct Projection<'a> {
    pub mutated: Mutated,
    pub new: &'a Value,
    pub old: &'a Value,
}

/// As [`decide`], also for a subresource that has its own kind.
pub async fn decide_as(
    call: &Call<'_>,
    projection: Option<Projection<'_>>,
    new: Incoming,
    current: &Current,
    dry_run: bool,
    snapshot: &Snapshot,
) -> Answer<Decision> {
    let resource = call.resource();
    let old = &current.object;
    let (mut new, sent) = new.into_stored(resource);

    let mutated = match &projection {
        Some(projection) => projection.mutated,
        None => call.admit_mutating(Operation::Update, &mut new, Some(old), dry_run).await?,
    };
    call.warn(meta::dedup_owners(&mut new, true));
    preconditions::match_resource_version(call.target(), &mut new, current)?;
    meta::keep_system_fields(&mut new, old, call.subresource());
    let warnings = call.validator(dry_run).validate_update(&mut new, old, sent, |new| {
        forbidden_changes(call.minor(), &call.attributes(), new, old, &|asked| call.server.security.authorize(asked))
    })?;
    call.warn(warnings);

    let wording = wording::of_write(call, resource, Some(&current.record.value));
    changes::update_generation(resource, call.subresource(), &mut new, current, &wording);
    let mut extras = call.cluster_hooks(dry_run).allocate(&mut new, Some(old), snapshot)?;
    let seen = projection.unwrap_or(Projection { mutated, new: &new, old });
    let admitted = call.admit_validating(mutated, Operation::Update, seen.new, Some(seen.old), dry_run).await?;

    if termination::is_finalized(resource.strategy(), &new) {
        // The new object is never stored, so its allocations are dropped.
        return Ok(Decision::commit(admitted, Effect::Remove, new, delete::release(call, old, snapshot)?));
    }
    changes::keep_manager_times(&mut new, old);
    let encoded = conversion::encode_without_webhook(resource, &new, &wording);
    if changes::is_no_op(resource, &new, encoded.as_ref(), current) {
        return Ok(Decision::Unchanged);
    }
    extras.extend(call.quota().charge(&new, Some(old), snapshot)?);
    Ok(Decision::Commit(Change { effect: Effect::Update, object: new.into(), encoded, extras }, admitted))
}

/// Responds with the written object. `claimed` is the resource version of the request's object.
pub fn reply(form: &Form, written: &Written, claimed: Option<Revision>) -> Answer<Reply> {
    let (code, revision) = match written.effect {
        Effect::Create => (StatusCode::CREATED, written.shown_revision(claimed)),
        Effect::Update | Effect::Expire => (StatusCode::OK, written.revision),
        Effect::Remove => (StatusCode::OK, written.replaced),
    };
    object_reply(form, code, revision, &written.value)
}

/// One attempt of a PUT.
async fn replace(call: &Call<'_>, mut new: Incoming, options: &WriteOptions, current: Option<Current>, snapshot: Snapshot) -> Answer<Decision> {
    let target = call.target();
    let manager = call.field_manager(&options.manager);
    match current {
        Some(current) => {
            preconditions::check_uid(target, &new, current.object.uid())?;
            let live = current.to_served(target.resource);
            manager.update(Some(target.resource.kind().with_hidden_fields(&live).as_ref().unwrap_or(&live)), &mut new).await?;
            decide(call, new, &current, options.dry_run, &snapshot).await
        }
        None if target.resource.info().create_on_update && call.subresource().is_empty() => {
            preconditions::check_uid(target, &new, "")?;
            meta::wipe_system_fields(&mut new);
            manager.update(None, &mut new).await?;
            // Boxed, because few updates create and each one moves this future.
            Box::pin(create::on_update(call, new, options.dry_run, &snapshot)).await
        }
        None => Err(target.not_found()),
    }
}
