//! Creates an object: for a POST, and for a PUT or an apply that finds none.
//!
//! ```text
//! each name      decode, default -> managed fields -> `prepare`: mutating admission -> system fields -> validation
//! each attempt   `decide`: allocation -> validating admission -> quota
//! ```

use std::sync::Arc;

use http::StatusCode;
use serde_json::Value;
use wheelhouse_access::Attributes;
use wheelhouse_access::admission::Operation;
use wheelhouse_base::Revision;
use wheelhouse_meta::object::Object;
use wheelhouse_meta::{Reason, Status};
use wheelhouse_mvcc::Snapshot;

use super::admission::Mutated;
use super::incoming::{Incoming, Replay};
use super::options::{OptionsKind, WriteOptions};
use super::write::{Decision, Effect, ObjectRef, Written, guaranteed_update};
use super::{Call, meta, object_reply};
use crate::request::Answer;
use crate::respond::Reply;
use crate::storage::transaction::TxnExtras;

/// Names tried for one `generateName`, as in Kubernetes.
const NAME_ATTEMPTS: u64 = 8;

/// `POST` to a collection.
pub async fn create(call: &Call<'_>) -> Answer<Reply> {
    let form = call.form()?;
    let options = WriteOptions::parse(call, OptionsKind::Create)?;
    let object = decode(call, &options)?;
    let claimed = meta::claimed_revision(&object).ok().flatten();
    let written = insert_with_free_name(call, object, claimed, &options).await?;
    object_reply(&form, StatusCode::CREATED, written.shown_revision(claimed), &written.value)
}

fn decode(call: &Call<'_>, options: &WriteOptions) -> Answer<Incoming> {
    let mut object = Incoming::from_body(call, options.validation)?;
    meta::place(&mut object, call.namespace())?;
    call.warn(meta::dedup_owners(&mut object, false));
    meta::wipe_system_fields(&mut object);
    Ok(object)
}

/// Creates the object of a PUT or an apply. The request was authorized only for its own verb, so this also requires `create`.
pub async fn on_update(call: &Call<'_>, object: Incoming, dry_run: bool, snapshot: &Snapshot) -> Answer<Decision> {
    // The resource version is ignored, but it must be a number.
    meta::claimed_revision(&object)?;
    let valid = prepare(call, object, dry_run, 0, None).await?;
    call.server.security.require(&Attributes { verb: "create", ..call.attributes() })?;
    decide(call, valid, dry_run, snapshot).await
}

/// An object that has passed validation.
#[derive(Clone)]
pub(super) struct Valid {
    /// Shared by the attempts. Only an allocator needs a copy.
    pub(super) object: Arc<Value>,
    /// Sent once allocation has succeeded, even if admission then refuses the object.
    warnings: Vec<String>,
    pub(super) mutated: Mutated,
}

/// The phases that a conflict does not repeat. Only a restore passes a `uid`.
pub(super) async fn prepare(call: &Call<'_>, object: Incoming, dry_run: bool, name_attempt: u64, uid: Option<&str>) -> Answer<Valid> {
    check_definition(call, object.name())?;
    let (mut object, sent) = object.into_stored(call.resource());
    object.metadata_mut().remove("resourceVersion");
    let mutated = call.admit_mutating(Operation::Create, &mut object, None, dry_run).await?;
    call.warn(meta::dedup_owners(&mut object, true));
    meta::fill_new(call.resource(), &mut object, call.now, call.seed, name_attempt);
    if let Some(uid) = uid {
        object.metadata_mut().insert("uid".into(), uid.into());
    }
    let warnings = call.validator(dry_run).validate_create(&mut object, sent)?;
    Ok(Valid { object: Arc::new(object), warnings, mutated })
}

/// The phases that depend on the snapshot.
async fn decide(call: &Call<'_>, valid: Valid, dry_run: bool, snapshot: &Snapshot) -> Answer<Decision> {
    let Valid { mut object, warnings, mutated } = valid;
    let mut extras = match call.resource().strategy().allocator {
        Some(_) => call.cluster_hooks(dry_run).allocate(Arc::make_mut(&mut object), None, snapshot)?,
        None => TxnExtras::default(),
    };
    call.warn(warnings);
    let admitted = call.admit_validating(mutated, Operation::Create, &object, None, dry_run).await?;
    extras.extend(call.quota().charge(&object, None, snapshot)?);
    Ok(Decision::commit(admitted, Effect::Create, object, extras))
}

/// Prepares and inserts the object. Starts again if a generated name is taken. `claimed` is its resource version.
async fn insert_with_free_name(call: &Call<'_>, sent: Incoming, claimed: Option<Revision>, options: &WriteOptions) -> Answer<Written> {
    let is_generated = sent.name().is_empty() && !sent.meta_text("generateName").is_empty();
    let mut taken = String::new();
    let body = Replay::new(sent);
    for name_attempt in 0..NAME_ATTEMPTS {
        let mut object = body.take(call, || decode(call, options))?;
        call.field_manager(&options.manager).update(None, &mut object).await?;
        let valid = prepare(call, object, options.dry_run, name_attempt, None).await?;
        if !options.dry_run && claimed.is_some() {
            // In Kubernetes this error comes from storage, so a refusal by admission precedes it.
            Box::pin(decide(call, valid, false, &call.server.storage.local())).await?;
            return Err(Status::plain("resourceVersion should not be set on objects to be created").into());
        }
        match insert(call, &valid, options.dry_run).await {
            Err(status) if is_generated && status.is(Reason::AlreadyExists) => valid.object.name().clone_into(&mut taken),
            result => return result,
        }
    }
    Err(Status::generate_name_conflict(&call.resource().group_resource, &taken, 1).into())
}

pub(super) async fn insert(call: &Call<'_>, valid: &Valid, dry_run: bool) -> Answer<Written> {
    let target = ObjectRef { name: valid.object.name(), ..call.target() };
    guaranteed_update(call, target, dry_run, |current, snapshot| async move {
        match current {
            None => decide(call, valid.clone(), dry_run, &snapshot).await,
            Some(existing) => Err(name_taken(call, valid, &existing.object, dry_run, &snapshot).await),
        }
    })
    .await
}

/// The error for a name that is taken. Kubernetes allocates and admits first, so it reports an
/// invalid allocation or a refusal instead.
async fn name_taken(call: &Call<'_>, valid: &Valid, existing: &Value, dry_run: bool, snapshot: &Snapshot) -> Box<Status> {
    let mut object = Arc::clone(&valid.object);
    if call.resource().strategy().allocator.is_some()
        && let Err(status) = call.cluster_hooks(dry_run).allocate(Arc::make_mut(&mut object), None, snapshot)
        && status.is(Reason::Invalid)
    {
        return status;
    }
    call.warn(valid.warnings.clone());
    // The server's own components create to ensure that an object exists, and need no webhook then.
    if call.trail.peer().is_some()
        && let Err(status) = Box::pin(call.admit_validating(valid.mutated, Operation::Create, &object, None, dry_run)).await
    {
        return status;
    }
    let mut status = Status::already_exists(&call.resource().group_resource, existing.name());
    if existing.is_being_deleted() {
        status.message.insert_str(0, "object is being deleted: ");
    }
    status.into()
}

/// Refuses to create the object `name` while its definition is being deleted.
fn check_definition(call: &Call<'_>, name: &str) -> Answer<()> {
    let resource = call.resource();
    let info = resource.info();
    if resource.is_custom() && !call.server.custom(call.minor()).takes_objects(info.group, info.plural) {
        return Err(Status::forbidden(&resource.group_resource, name, "create not allowed while custom resource definition is terminating").into());
    }
    Ok(())
}
