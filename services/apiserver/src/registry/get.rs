//! One object.

use http::StatusCode;
use wheelhouse_meta::Status;
use wheelhouse_objects::repair;

use super::{Call, object_reply};
use crate::conversion;
use crate::list::options::revision_of;
use crate::request::Answer;
use crate::respond::Reply;

/// `GET` of an object or of a part of it. 404, and 504 when this replica does not reach the version asked for in time.
pub async fn get(call: &Call<'_>) -> Answer<Reply> {
    let form = call.form()?;
    if call.query.flag("export") {
        return Err(Status::bad_request("the export parameter, deprecated since v1.14, is no longer supported").into());
    }
    let revision = revision_of(call.query.text("resourceVersion")).map_err(Status::plain)?;
    let storage = &call.server.storage;
    let snapshot = match revision {
        None => call.trail.reading(storage.linearizable()).await?,
        Some(0) => storage.any()?,
        Some(revision) => call.trail.reading(storage.at_least(revision)).await?,
    };
    let resource = call.resource();
    let record = snapshot.get(&call.key()).ok_or_else(|| Status::not_found(&resource.group_resource, call.name()))?;
    let record = conversion::record(call.server, resource, record).await?;
    if form.verified.is_intact(resource, &record) {
        return object_reply(&form, StatusCode::OK, record.mod_revision, &record.value);
    }
    let readable = repair::readable(resource, &record.value)?;
    call.warn(readable.warnings);
    object_reply(&form, StatusCode::OK, record.mod_revision, &readable.value)
}
