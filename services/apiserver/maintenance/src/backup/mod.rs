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
pub mod receipts;
mod restore;
pub mod rewinds;
mod selection;
mod source;
mod state;
mod stream;
mod types;

use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use http::Method;
use parking_lot::Mutex;
use wheelhouse_access::{Answer, Attributes, Target, User};
use wheelhouse_base::{Moment, Point};
use wheelhouse_meta::{Reason, Status};
use wheelhouse_objects::query::Query;
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_objects::status::unavailable;
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_runtime::budget::Account;

use crate::{Cluster, Reply, volume_copies};

pub use restore::{Registry, is_same_content};
pub use source::{BackupStatus, Past, RecallError, Recalled, Visit};

pub const PATH: &str = "/wheelhouse/backup";

/// Replaces the ordinary request timeout. A restore may write tens of thousands of objects, and waits for deletions.
pub const TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// The audit annotation that names the revision that was read.
const REVISION: &str = "wheelhouse.dev/backup-revision";

/// An authorized request to one of the routes.
pub struct Request<'a> {
    pub cluster: Cluster<'a>,
    /// Of the minor that the request began with.
    pub catalogue: &'a Catalogue,
    /// `None` without an archive.
    pub past: Option<&'a dyn Past>,
    /// The cluster's budget for data in transit.
    pub memory: &'a Account,
    pub query: &'a Query,
    pub body: &'a Bytes,
    pub warnings: &'a Mutex<Vec<String>>,
    pub registry: &'a dyn Registry,
}

/// What the routes are authorized as. Only an RBAC rule with wildcards for the verb, the group and the resource matches this.
pub fn attributes(user: &User) -> Attributes<'_> {
    let target = Target::Resource { group: "*", version: "*", resource: "*", subresource: "", namespace: "", name: "" };
    Attributes { user, verb: "*", target, field_selector: &[] }
}

pub fn serve<'a>(request: Request<'a>, method: &'a Method, path: &'a str) -> BoxFuture<'a, Answer<Reply>> {
    let cpu = request.cluster.cpu;
    let work = async move {
        match (path.strip_prefix(PATH).unwrap_or(path).trim_end_matches('/'), method) {
            ("", &Method::GET) => Reply::json(&if let Some(past) = request.past { past.status().await? } else { BackupStatus::default() }),
            ("/export", &Method::GET) => export::export(&request).await,
            ("/diff", &Method::GET) => diff::diff(&request).await,
            ("/restore", &Method::POST) => restore::restore(&request).await,
            ("/volumes", &Method::GET) => volume_copies::list(&request).await,
            ("/volumes", &Method::POST) => volume_copies::order(&request).await,
            ("/volume-copies", &Method::GET) => volume_copies::history(&request).await,
            ("" | "/export" | "/diff" | "/restore" | "/volumes" | "/volume-copies", _) => Err(Status::method_not_allowed().into()),
            _ => Ok(Reply::UnknownPath),
        }
    };
    // Boxed twice, because the slot's future would otherwise have the size and the type depth of a restore.
    cpu.run("backup", work.boxed()).boxed()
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
        self.registry.annotate(REVISION, point.revision.to_string());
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
