//! Calls to the kubelets of a cluster, through its API server and as the caller.

use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::{StreamExt, stream};
use http::Method;
use serde_json::Value;
use tokio::sync::Mutex;
use wheelhouse_client::{Client, ClientError, TransportError, kubeconfig};
use wheelhouse_meta::uri::escape;
use wheelhouse_tenant_client::Api;

use super::Row;
use crate::commands::token;
use crate::error::CliError;
use crate::json::{elements, text};
use crate::retry;

/// The nodes share the caller's link, so more at once would finish no sooner.
const CONCURRENCY: usize = 4;
/// A third of a cluster token's life.
const RENEWAL: Duration = Duration::from_secs(5 * 60);
/// Outlasts an election, or the restart of an agent.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// For a call that moves no image data.
const CALL_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct Node {
    pub name: String,
    pub architecture: String,
    is_ready: bool,
}

pub(super) struct Cluster<'a> {
    api: &'a Api,
    name: &'a str,
    /// With the time at which it got its token.
    client: Mutex<Option<(Client, Instant)>>,
}

/// Runs `work` for a few nodes at a time. The results have the order of `nodes`.
pub(super) async fn each<'n, F: Future>(nodes: &'n [Node], work: impl Fn(&'n Node) -> F) -> Vec<(&'n Node, F::Output)> {
    let work = &work;
    let mut results: Vec<_> = stream::iter(nodes).map(|node| async move { (node, work(node).await) }).buffer_unordered(CONCURRENCY).collect().await;
    results.sort_by_key(|(node, _)| &node.name);
    results
}

impl<'a> Cluster<'a> {
    pub fn new(api: &'a Api, name: &'a str) -> Self {
        Self { api, name, client: Mutex::default() }
    }

    /// The nodes with these names, or all.
    pub async fn nodes(&self, names: &[String]) -> Result<Vec<Node>, CliError> {
        let list = self.request(Method::GET, "/api/v1/nodes", Bytes::new(), CALL_TIMEOUT, RETRY_TIMEOUT).await?;
        let node = |item: &Value| Node {
            name: text(&item["metadata"]["name"]).to_owned(),
            architecture: text(&item["status"]["nodeInfo"]["architecture"]).to_owned(),
            is_ready: elements(&item["status"]["conditions"]).any(|one| one["type"] == "Ready" && one["status"] == "True"),
        };
        let nodes: Vec<Node> = elements(&list["items"]).map(node).filter(|node| names.is_empty() || names.contains(&node.name)).collect();
        match names.iter().find(|name| nodes.iter().all(|node| node.name != **name)) {
            Some(name) => Err(CliError::Refused { code: 404, detail: format!("cluster {} has no node {name:?}", self.name) }),
            None => Ok(nodes),
        }
    }

    pub async fn loaded(&self, node: &Node) -> Result<Vec<Row>, CliError> {
        let list = self.call(node, Method::GET, "", Bytes::new(), CALL_TIMEOUT).await?;
        let row = |item: &Value| Row {
            node: node.name.clone(),
            name: text(&item["name"]).to_owned(),
            id: text(&item["id"]).to_owned(),
            size: item["size"].as_u64(),
            result: "",
        };
        let mut rows: Vec<Row> = elements(&list["items"]).map(row).collect();
        rows.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(rows)
    }

    /// Returns no row if the node does not have the image.
    pub async fn remove(&self, node: &Node, image: &str) -> Result<Vec<Row>, CliError> {
        match self.call(node, Method::DELETE, &format!("?name={}", escape(image)), Bytes::new(), CALL_TIMEOUT).await {
            Ok(_) => Ok(vec![Row { node: node.name.clone(), name: image.to_owned(), result: "removed", ..Row::default() }]),
            Err(CliError::Refused { code: 410, .. }) => Ok(Vec::new()),
            Err(error) => Err(error),
        }
    }

    /// Sends a request to `path` below the kubelet's `/images`. Every such request can be repeated.
    pub async fn call(&self, node: &Node, method: Method, path: &str, body: Bytes, timeout: Duration) -> Result<Value, CliError> {
        let path = format!("/api/v1/nodes/{}/proxy/images{path}", escape(&node.name));
        // A node that is known to be down is not waited for.
        self.request(method, &path, body, timeout, if node.is_ready { RETRY_TIMEOUT } else { Duration::ZERO }).await
    }

    async fn request(&self, method: Method, path: &str, body: Bytes, timeout: Duration, retry_for: Duration) -> Result<Value, CliError> {
        let client = self.client().await?;
        let attempt = || async {
            let response = tokio::time::timeout(timeout, client.request(method.clone(), path, None, body.clone())).await;
            response.unwrap_or(Err(TransportError::Timeout(timeout).into()))
        };
        // The first failure starts the clock, because one attempt may take minutes.
        match attempt().await {
            Err(error) if error.is_unavailable() && !retry_for.is_zero() => {
                retry::within(retry_for, RETRY_PAUSE, attempt, ClientError::is_unavailable).await
            }
            result => result,
        }
        .map_err(|error| self.explain(error))
    }

    fn explain(&self, error: ClientError) -> CliError {
        let code = error.code();
        let detail = match error {
            ClientError::Status(_) if code == 403 => format!("only an admin of cluster {} can manage the images on its nodes: {error}", self.name),
            ClientError::Foreign { code: 404, .. } => {
                "its kubelet cannot load images; that needs wheelhouse-node 0.5.0 or later, without --stock".to_owned()
            }
            ClientError::Foreign { text, .. } => text,
            _ => error.to_string(),
        };
        CliError::Refused { code, detail }
    }

    async fn client(&self) -> Result<Client, CliError> {
        let mut held = self.client.lock().await;
        if let Some((client, _)) = held.as_ref().filter(|(_, since)| since.elapsed() < RENEWAL) {
            return Ok(client.clone());
        }
        let config = token::kubeconfig::temporary(self.api, self.name).await?;
        let client = kubeconfig::client(&config).map_err(|error| CliError::Failed(format!("the service returned an invalid kubeconfig: {error}")))?;
        Ok(held.insert((client, Instant::now())).0.clone())
    }
}
