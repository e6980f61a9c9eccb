//! `PATCH`: JSON patch, merge patch, strategic merge patch and apply.

use serde_json::Value;
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_schema::FieldValidation;

use super::incoming::Incoming;
use super::options::{OptionsKind, WriteOptions};
use super::patcher::Patcher;
use super::write::{Current, Step, Writer, Written};
use super::{Call, create, fields, meta, update};
use crate::request::media::{self, APPLY_YAML, JSON_PATCH, MERGE_PATCH, STRATEGIC_PATCH};
use crate::request::{Answer, decode};
use crate::respond::Reply;

/// The media types that a PATCH may have, in upstream's order.
const PATCHES: &[&str] = &[JSON_PATCH, MERGE_PATCH, STRATEGIC_PATCH, APPLY_YAML];

/// `PATCH` of an object or of a part of it. The older three kinds need the object, an apply makes it.
pub async fn patch(call: &Call<'_>) -> Answer<Reply> {
    let form = call.form()?;
    let kind = media::content_type(call.headers);
    if kind == APPLY_YAML {
        return apply(call).await;
    }
    let options = WriteOptions::parse(call, OptionsKind::Patch)?;
    let patcher = Patcher::of(call)?;
    let resource = call.resource();
    let mut writer = Writer::begin(call, resource, call.key(), options.dry_run);
    let written = loop {
        let current = writer.current().await?;
        let decided = match &current {
            Some(current) => change(call, patcher, current, &options, writer.snapshot()).await,
            None => Err(Status::not_found(&resource.group_resource, call.name()).into()),
        };
        if let Some(written) = writer.conclude(current, decided).await? {
            break written;
        }
    };
    update::reply(&form, &written)
}

async fn change(call: &Call<'_>, patcher: Patcher, current: &Current, options: &WriteOptions, snapshot: &Snapshot) -> Answer<Step> {
    let live = update::served(call, current);
    let mut new = Incoming::from_patch(call, patcher, &live, options.validation)?;
    place_merged(call, &mut new)?;
    fields::update(call, Some(&live), &mut new, &options.manager).await?;
    update::apply(call, new, current, options, snapshot).await
}

/// Server-side apply: creates what is missing.
async fn apply(call: &Call<'_>) -> Answer<Reply> {
    let form = call.form()?;
    let options = WriteOptions::parse(call, OptionsKind::Apply)?;
    let resource = call.resource();
    let applied = applied_body(call, &resource.api_version, resource.info().kind, options.validation)?;
    let mut writer = Writer::begin(call, resource, call.key(), options.dry_run);
    let written = loop {
        let current = writer.current().await?;
        let decided = merge(call, &applied, current.as_ref(), &options, writer.snapshot()).await;
        if let Some(written) = writer.conclude(current, decided).await? {
            break Written { revision: written.shown_revision(&applied), ..written };
        }
    };
    update::reply(&form, &written)
}

async fn merge(call: &Call<'_>, applied: &Value, current: Option<&Current>, options: &WriteOptions, snapshot: &Snapshot) -> Answer<Step> {
    let Some(current) = current else {
        if !call.subresource().is_empty() {
            return Err(Status::not_found(&call.resource().group_resource, call.name()).into());
        }
        let mut new = Incoming::from_apply(call, fields::merge(call, None, applied, options).await?)?;
        place_merged(call, &mut new)?;
        let uid = new.meta_text("uid");
        if !uid.is_empty() {
            let why = format!("uid mismatch: the provided object specified uid {uid}, and no existing object was found");
            return Err(Status::conflict(&call.resource().group_resource, call.name(), why).into());
        }
        meta::wipe_system_fields(&mut new);
        return create::on_update(call, new, options, snapshot).await;
    };
    let live = update::served(call, current);
    let mut new = Incoming::from_reapply(call, &live, fields::merge(call, Some(&live), applied, options).await?)?;
    place_merged(call, &mut new)?;
    update::apply(call, new, current, options, snapshot).await
}

/// The merged object must be the path's. What is there has its name already, and what is new must be told it.
fn place_merged(call: &Call<'_>, new: &mut Value) -> Answer<()> {
    meta::place(new, call.namespace())?;
    update::check_names(call, new)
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
