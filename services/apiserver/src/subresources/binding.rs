//! `POST pods/binding` and `POST bindings`: gives a pod its node, once.

use wheelhouse_kinds::core::pod::binding::{POD_FIELDS, assign, validate};
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;

use super::created;
use crate::partial;
use crate::registry::options::{OptionsKind, WriteOptions};
use crate::registry::transaction::TxnExtras;
use crate::registry::write::{Decision, Effect, ObjectRef, guaranteed_update, try_replace};
use crate::registry::{Call, preconditions};
use crate::request::{Answer, decode, media};
use crate::respond::Reply;

/// 409 if the pod has a node already, is going, or is held back by a scheduling gate.
pub async fn bind(call: &Call<'_>) -> Answer<Reply> {
    let media = media::negotiate(call.headers, false)?;
    let options = WriteOptions::parse(call, OptionsKind::Create)?;
    let schema = wheelhouse_schema::catalog().kind("", "v1", "Binding").map_or(wheelhouse_schema::Schema::Any, |kind| kind.schema.clone());
    let expected = decode::Expected { api_version: "v1", kind: "Binding", schema: &schema, custom: false };
    let decoded = decode::body(call.body, media::body_encoding(call.headers)?, expected, options.validation)?;
    call.warn(decoded.warnings);
    let binding = &decoded.object;
    if !call.name().is_empty() && binding.name() != call.name() {
        return Err(Status::bad_request("name in URL does not match name in Binding object").into());
    }
    validate(binding)?;
    let pods = call.server.catalogue.stored("", "pods").ok_or_else(Status::path_not_found)?;
    let target = ObjectRef { resource: pods, namespace: call.namespace(), name: binding.name() };
    // The usual binding edits the stored bytes. Refusals, retries and resource version preconditions take the whole pod.
    let edit = |stored: &[u8]| {
        partial::edit(stored, POD_FIELDS, |pod| {
            preconditions::check_uid(target, binding, pod.uid()).and_then(|()| assign(pod, binding, call.now)).ok()
        })
    };
    if !options.dry_run && binding.resource_version().is_empty() && try_replace(call, target, edit).await? {
        return Ok(created(media.encoding));
    }
    guaranteed_update(call, target, options.dry_run, |current, _| async move {
        let mut pod = current.ok_or_else(|| target.not_found())?.object;
        preconditions::check_parent(target, binding, &pod)?;
        assign(&mut pod, binding, call.now)?;
        Ok(Decision::commit(Effect::Update, pod, TxnExtras::default()))
    })
    .await?;
    Ok(created(media.encoding))
}
