//! Passes requests for the node agent to the host, which has the files.
//!
//! RBAC has no say, because a node token has no role for this path in an existing cluster.

use async_trait::async_trait;
use http::{Method, Response};
use wheelhouse_access::User;
use wheelhouse_meta::Status;

use super::Hooks;
use crate::body::Body;
use crate::request::Answer;
use crate::respond::{Reply, page_not_found};

const PATH: &str = "/wheelhouse/agent";

/// Authorizes and answers a GET.
#[async_trait]
pub trait Downloads: Send + Sync + 'static {
    /// `name` is what follows `/wheelhouse/agent/`, and empty for the list.
    async fn get(&self, user: &User, name: &str) -> Result<Response<Body>, Box<Status>>;
}

pub(crate) fn name_in(path: &str) -> Option<&str> {
    let rest = path.strip_prefix(PATH)?;
    if rest.is_empty() { Some(rest) } else { rest.strip_prefix('/') }
}

pub(crate) async fn serve(host: &Hooks, method: &Method, user: &User, name: &str) -> Answer<Reply> {
    let Some(downloads) = host.downloads.get() else { return Ok(page_not_found()) };
    if *method != Method::GET {
        return Err(Status::method_not_allowed().into());
    }
    let (head, body) = downloads.get(user, name).await?.into_parts();
    Ok(Reply::new(head.status, "", body).relaying(head.headers))
}
