//! What the host adds to an API server.

pub mod downloads;
pub mod volumes;

use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use bytes::Bytes;
use http::{Method, Response};
use tokio::sync::watch;
use wheelhouse_access::User;
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_maintenance::backup::Past;
use wheelhouse_maintenance::scrape::Source;
use wheelhouse_meta::Status;

use self::downloads::Downloads;

/// The start of every path of [`HostRoutes`].
pub const HOST_PREFIX: &str = "/wheelhouse/host/";

/// The host sets each once, after it has created the server.
#[derive(Default)]
pub struct Hooks {
    /// For spans, and for the optional prefix of paths.
    pub cluster_id: OnceLock<String>,
    pub settings: OnceLock<watch::Receiver<ClusterSettings>>,
    pub past: OnceLock<Arc<dyn Past>>,
    pub routes: OnceLock<Arc<dyn HostRoutes>>,
    pub downloads: OnceLock<Arc<dyn Downloads>>,
    pub(crate) volumes: OnceLock<volumes::Volumes>,
    pub scrape_source: OnceLock<Box<dyn Source>>,
}

/// Answers the requests of the tenant API, of hosts and of the operator.
#[async_trait]
pub trait HostRoutes: Send + Sync + 'static {
    /// The future is dropped if the client leaves, or after the cluster's request timeout.
    async fn serve(&self, request: HostRequest) -> Result<Response<Bytes>, Box<Status>>;
}

pub struct HostRequest {
    pub method: Method,
    /// Percent-decoded, with [`HOST_PREFIX`].
    pub path: String,
    /// As sent.
    pub query: String,
    pub user: User,
    pub body: Bytes,
}
