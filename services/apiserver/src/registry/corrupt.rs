//! Deletes an object whose stored value cannot be decoded (KEP-3926).
//!
//! There is no object to show, so admission, preconditions and finalizers are skipped, and nothing that it has allocated is released. That is why
//! the request needs a verb of its own, and why an object that can be decoded is refused.

use serde_json::Value;
use wheelhouse_access::{Attributes, Decision};
use wheelhouse_meta::Status;
use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_meta::gvk::GroupKind;
use wheelhouse_meta::status::StatusDetails;
use wheelhouse_mvcc::Txn;
use wheelhouse_objects::repair;
use wheelhouse_schema::Gate;

use super::{Call, authors};
use crate::encode::Form;
use crate::request::Answer;
use crate::respond::{Reply, encode_status};

pub const OPTION: &str = "ignoreStoreReadErrorWithClusterBreakingPotential";

const VERB: &str = "unsafe-delete-ignore-read-errors";
const AUDIT_ANNOTATION: &str = "apiserver.k8s.io/unsafe-delete-ignore-read-error";

/// Whether the options of a delete ask for this. Fails with 422 if they also ask for what needs the object.
pub fn is_asked(call: &Call<'_>, options: &Value) -> Answer<bool> {
    if options[OPTION] != true || !call.minor().has(Gate::AllowUnsafeMalformedObjectDeletion) {
        return Ok(false);
    }
    let others = ["propagationPolicy", "orphanDependents", "gracePeriodSeconds", "preconditions"];
    let mut details: Vec<String> =
        others.iter().filter(|other| !options[**other].is_null()).map(|other| format!("cannot be set together with .{other}")).collect();
    if details.is_empty() && call.name().is_empty() {
        details.push("is not allowed with DELETECOLLECTION, try again after removing the option".to_owned());
    }
    let errors: ErrorList = details.into_iter().map(|detail| FieldError::invalid(&Path::new(OPTION), true, detail)).collect();
    if errors.is_empty() { Ok(true) } else { Err(Status::invalid(&GroupKind::new("meta.k8s.io", "DeleteOptions"), "", &errors).into()) }
}

pub async fn delete(call: &Call<'_>, form: &Form, dry_run: bool) -> Answer<Reply> {
    let (server, resource, target) = (call.server, call.resource(), call.target());
    call.trail.annotated([(AUDIT_ANNOTATION.to_owned(), String::new())].into());
    if let Decision::NoOpinion { reason } = server.security.authorize(&Attributes { verb: VERB, ..call.attributes() }) {
        return Err(Status::forbidden(&resource.group_resource, target.name, format!("not permitted to do {VERB:?}, reason: {reason}")).into());
    }
    let state = server.storage.linearizable().await?;
    let record = state.get(&target.key()).ok_or_else(|| target.not_found())?;
    if repair::readable(resource, &record.value).is_ok() {
        let why = "unsafe deletion is not allowed because the object is decodable from storage";
        return Err(Status::conflict(&resource.group_resource, target.name, why).into());
    }
    let txn = Txn::default().if_mod_revision(target.key(), record.mod_revision).delete(target.key());
    if !dry_run && authors::commit(call, txn, &state, &target.key(), None, &resource.group_resource).await?.is_none() {
        return Err(target.conflict());
    }
    let details = StatusDetails { name: target.name.to_owned(), kind: resource.info().kind.to_owned(), ..StatusDetails::default() };
    let encoding = form.media.encoding;
    Ok(Reply::ok(encoding.media_type(), encode_status(&Status { code: 200, ..Status::success(Some(details)) }, encoding)))
}
