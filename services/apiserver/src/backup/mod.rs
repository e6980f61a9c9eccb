//! A cluster's past: exports, differences, and restores of single objects.
//!
//! ```text
//! request --> selection --key prefixes--> source (the archive) --> state --+--> export    objects in dependency order, streamed
//!                                                                          +--> diff      two states compared, streamed
//!                                                                          '--> restore   creates and updates through the registry
//! ```
//!
//! The routes read Secrets and write any object, so they require every verb on every resource (`attributes`).

mod authors;
mod diff;
mod export;
mod order;
mod restore;
pub mod rewinds;
mod selection;
mod source;
mod state;
mod stream;
mod types;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use http::Method;
use parking_lot::Mutex;
use serde::Serialize;
use wheelhouse_access::{Attributes, Target, User};
use wheelhouse_base::{Moment, Point};
use wheelhouse_meta::{Reason, Status};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_objects::status::unavailable;

use crate::nonresource::page_not_found;
use crate::request::query::Query;
use crate::request::{Answer, media};
use crate::respond::Reply;
use crate::security::AuditTrail;
use crate::server::ApiServer;

pub use source::{BackupStatus, Past, RecallError, Recalled, Visit};

const PATH: &str = "/wheelhouse/backup";

/// Replaces the ordinary request timeout. A restore may write tens of thousands of objects, and waits for deletions.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// The audit annotation that names the revision that was read.
const REVISION: &str = "wheelhouse.dev/backup-revision";

/// An authorized request to one of the routes.
pub(crate) struct Request<'a> {
    pub server: &'a Arc<ApiServer>,
    /// Of the minor that the request began with.
    pub catalogue: &'a Catalogue,
    pub user: &'a User,
    pub query: &'a Query,
    pub body: &'a Bytes,
    pub warnings: &'a Mutex<Vec<String>>,
    pub trail: &'a AuditTrail,
}

pub(crate) fn is_route(path: &str) -> bool {
    path.strip_prefix(PATH).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// What the routes are authorized as. Only an RBAC rule with wildcards for the verb, the group and the resource matches this.
pub(crate) fn attributes(user: &User) -> Attributes<'_> {
    let target = Target::Resource { group: "*", version: "*", resource: "*", subresource: "", namespace: "", name: "" };
    Attributes { user, verb: "*", target, field_selector: &[] }
}

pub(crate) async fn serve(request: Request<'_>, method: &Method, path: &str) -> Answer<Reply> {
    let route = path.strip_prefix(PATH).unwrap_or(path).trim_end_matches('/');
    let work = async {
        match (route, method) {
            ("", &Method::GET) => status(request.server).await,
            ("/export", &Method::GET) => export::export(&request).await,
            ("/diff", &Method::GET) => diff::diff(&request).await,
            ("/restore", &Method::POST) => restore::restore(&request).await,
            ("" | "/export" | "/diff" | "/restore", _) => Err(Status::method_not_allowed().into()),
            _ => Ok(page_not_found()),
        }
    };
    // Boxed, because the future of every request would otherwise have the size and the type depth of a restore.
    request.server.cpu().run("backup", work.boxed()).await
}

async fn status(server: &ApiServer) -> Answer<Reply> {
    match server.past() {
        Some(past) => json_reply(&past.status().await?),
        None => json_reply(&BackupStatus::default()),
    }
}

fn json_reply(body: &impl Serialize) -> Answer<Reply> {
    Ok(Reply::ok(media::JSON, serde_json::to_vec(body).map_err(Status::internal_error)?))
}

impl Request<'_> {
    /// `None` if the parameter is absent or empty.
    fn moment(&self, parameter: &str) -> Answer<Option<Moment>> {
        let text = Some(self.query.text(parameter)).filter(|text| !text.is_empty());
        text.map(str::parse).transpose().map_err(|error| Status::bad_request(format!("invalid parameter {parameter:?}: {error}")).into())
    }

    fn required_moment(&self, parameter: &str) -> Answer<Moment> {
        let missing = || Status::bad_request(format!("the parameter {parameter:?} is required: \"latest\", a revision, or a time in RFC 3339"));
        self.moment(parameter)?.ok_or_else(|| missing().into())
    }

    fn audit(&self, point: Point) {
        self.trail.annotated([(REVISION.to_owned(), point.revision.to_string())].into());
    }
}

impl From<RecallError> for Box<Status> {
    fn from(error: RecallError) -> Self {
        Box::new(match error {
            RecallError::Unreachable(message) => Status::failure(422, Reason::Invalid, message, None),
            RecallError::Unavailable(message) => unavailable(message),
            RecallError::TooLarge(message) => Status::request_entity_too_large(message),
        })
    }
}
