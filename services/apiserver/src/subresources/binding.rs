//! `POST pods/binding` and `POST bindings`: gives a pod its node, once.

use serde_json::Value;
use wheelhouse_kinds::core::pod::binding::{POD_FIELDS, assign, validate};
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;
use wheelhouse_objects::partial;

use super::created;
use crate::registry::admission::Admitted;
use crate::registry::options::{OptionsKind, WriteOptions};
use crate::registry::own_body::{self, BodyType};
use crate::registry::write::{Decision, Effect, ObjectRef, guaranteed_update, try_replace};
use crate::registry::{Call, preconditions};
use crate::request::{Answer, media};
use crate::respond::Reply;
use crate::storage::transaction::TxnExtras;

/// 409 if the pod has a node already, is going, or is held back by a scheduling gate.
pub async fn bind(call: &Call<'_>) -> Answer<(Reply, Admitted)> {
    let media = media::negotiate(call.headers, false)?;
    let options = WriteOptions::parse(call, OptionsKind::Create)?;
    let sent = BodyType::required(call).decode(call, options.validation)?;
    let check = |binding: &mut Value| {
        if !call.name().is_empty() && binding.name() != call.name() {
            return Err(Status::bad_request("name in URL does not match name in Binding object").into());
        }
        validate(binding)
    };
    let (binding, admitted) = own_body::admit(call, sent, options.dry_run, check).await?;
    let binding = &binding;
    let pods = call.catalogue().stored("", "pods").ok_or_else(Status::path_not_found)?;
    let target = ObjectRef { resource: pods, namespace: call.namespace(), name: binding.name() };
    // The usual binding edits the stored bytes. Refusals, retries and resource version preconditions take the whole pod.
    let edit = |stored: &[u8]| {
        partial::edit(stored, POD_FIELDS, |pod| {
            preconditions::check_uid(target, binding, pod.uid()).and_then(|()| assign(pod, binding, call.now)).ok()
        })
    };
    if !options.dry_run && binding.resource_version().is_empty() && try_replace(call, admitted, target, edit).await? {
        return Ok((created(media.encoding), admitted));
    }
    guaranteed_update(call, target, options.dry_run, |current, _| async move {
        let mut pod = current.ok_or_else(|| target.not_found())?.object;
        preconditions::check_parent(target, binding, &pod)?;
        assign(&mut pod, binding, call.now)?;
        Ok(Decision::commit(admitted, Effect::Update, pod, TxnExtras::default()))
    })
    .await?;
    Ok((created(media.encoding), admitted))
}
