//! `PATCH`: JSON patch, merge patch, strategic merge patch and apply.

use serde_json::Value;
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_schema::FieldValidation;

use super::incoming::Incoming;
use super::options::{OptionsKind, WriteOptions};
use super::patcher::Patcher;
use super::write::{Current, Decision, guaranteed_update};
use super::{Call, create, meta, preconditions, update};
use crate::request::media::{self, APPLY_YAML, JSON_PATCH, MERGE_PATCH, STRATEGIC_PATCH};
use crate::request::{Answer, decode};
use crate::respond::Reply;

/// The media types that a PATCH may have, in upstream's order.
const PATCHES: &[&str] = &[JSON_PATCH, MERGE_PATCH, STRATEGIC_PATCH, APPLY_YAML];

/// `PATCH` of an object, or of a subresource such as `status`.
pub async fn patch(call: &Call<'_>) -> Answer<Reply> {
    if media::content_type(call.headers) == APPLY_YAML {
        // Boxed, because every request moves the largest future that it might run.
        return Box::pin(apply(call)).await;
    }
    let form = call.form()?;
    let options = &WriteOptions::parse(call, OptionsKind::Patch)?;
    let patcher = Patcher::of(call)?;
    let target = call.target();
    let written = guaranteed_update(call, target, options.dry_run, |current, snapshot| async move {
        let current = current.ok_or_else(|| target.not_found())?;
        let live = current.to_served(target.resource);
        let mut new = Incoming::from_patch(call, patcher, &live, options.validation)?;
        preconditions::match_path(target, &mut new)?;
        call.field_manager(&options.manager).update(Some(&*live), &mut new).await?;
        update::decide(call, new, &current, options.dry_run, &snapshot).await
    })
    .await?;
    update::reply(&form, &written, None)
}

/// Server-side apply. It creates the object if there is none.
async fn apply(call: &Call<'_>) -> Answer<Reply> {
    let form = call.form()?;
    let options = &WriteOptions::parse(call, OptionsKind::Apply)?;
    let target = call.target();
    let applied = &applied_body(call, &target.resource.api_version, target.resource.info().kind, options.validation)?;
    let written = guaranteed_update(call, target, options.dry_run, |current, snapshot| async move {
        match current {
            Some(current) => apply_to_existing(call, applied, &current, options, &snapshot).await,
            None if call.subresource().is_empty() => apply_to_missing(call, applied, options, &snapshot).await,
            None => Err(target.not_found()),
        }
    })
    .await?;
    update::reply(&form, &written, meta::claimed_revision(applied).ok().flatten())
}

async fn apply_to_existing(call: &Call<'_>, applied: &Value, current: &Current, options: &WriteOptions, snapshot: &Snapshot) -> Answer<Decision> {
    let live = current.to_served(call.resource());
    let merged = call.field_manager(&options.manager).apply(Some(&*live), applied, options.force).await?;
    let mut new = Incoming::from_reapply(call, &live, merged)?;
    preconditions::match_path(call.target(), &mut new)?;
    update::decide(call, new, current, options.dry_run, snapshot).await
}

async fn apply_to_missing(call: &Call<'_>, applied: &Value, options: &WriteOptions, snapshot: &Snapshot) -> Answer<Decision> {
    let merged = call.field_manager(&options.manager).apply(None, applied, options.force).await?;
    let mut new = Incoming::from_apply(call, merged)?;
    if !new.uid().is_empty() {
        let reason = format!("uid mismatch: the provided object specified uid {}, and no existing object was found", new.uid());
        return Err(Status::conflict(&call.resource().group_resource, call.name(), reason).into());
    }
    preconditions::match_path(call.target(), &mut new)?;
    meta::wipe_system_fields(&mut new);
    create::on_update(call, new, options.dry_run, snapshot).await
}

/// The body of an apply exactly as sent: neither defaults nor the path's namespace must become owned, and an unknown field is the merge's error.
pub fn applied_body(call: &Call<'_>, api_version: &str, kind: &str, validation: FieldValidation) -> Answer<Value> {
    let document = crate::yaml::parse(call.body)
        .map_err(|error| Status::bad_request(format!("error decoding YAML: error converting YAML to JSON: yaml: {error}")))?;
    let value = document.value;
    if !value.is_object() && !value.is_null() {
        let why = format!("json: cannot unmarshal {} into Go value of type map[string]interface {{}}", decode::json_type(&value));
        return Err(Status::bad_request(format!("error decoding YAML: error unmarshaling JSON: while decoding JSON: {why}")).into());
    }
    let sent = value.group_version_kind().unwrap_or_default();
    if value.api_version() != api_version || value.kind() != kind {
        return Err(Status::bad_request(format!("invalid object type: {sent}")).into());
    }
    match (validation, decode::repeated_keys(&document.repeated)) {
        (FieldValidation::Strict, Some(why)) => {
            Err(Status::bad_request(format!("error strict decoding YAML: error converting YAML to JSON: {why}")).into())
        }
        (FieldValidation::Warn, _) => {
            call.warn(document.repeated);
            Ok(value)
        }
        _ => Ok(value),
    }
}

/// The media types that the route takes; anything else is the router's 415.
pub fn is_patch_type(kind: &str) -> bool {
    PATCHES.contains(&kind)
}
