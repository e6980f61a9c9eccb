//! `wheelhouse cluster events`: reads the events from the cluster itself, as the caller.

use std::time::Duration;

use serde_json::Value;
use wheelhouse_client::{ClientError, ListOptions, kubeconfig};
use wheelhouse_tenant_client::Api;

use super::token::kubeconfig::temporary;
use crate::args::Output;
use crate::error::CliError;
use crate::output::{self, since, text};
use crate::retry;

/// Bounds the listing.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A follower rejects a new kubeconfig until it has applied the write that created it, so a 401 is retried for this long.
const REPLICATION_LAG: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// How long to wait for a cluster that is starting or has no leader. Issuing a token does not wait for it.
const PATIENCE: Duration = Duration::from_secs(10);

/// Events per request, as in kubectl.
const PAGE_SIZE: u32 = 500;

const COLUMNS: [output::Column; 6] = [
    ("NAMESPACE", |event| text(&event["metadata"], "namespace")),
    ("LAST SEEN", |event| since(last_seen(event))),
    ("TYPE", |event| text(event, "type")),
    ("REASON", |event| text(event, "reason")),
    ("OBJECT", |event| format!("{}/{}", text(&event["involvedObject"], "kind"), text(&event["involvedObject"], "name"))),
    ("MESSAGE", |event| text(event, "message")),
];

/// Prints the events of `namespace`, or of all namespaces if it is empty.
pub async fn list(api: &Api, output: Output, cluster: &str, namespace: &str, only_warnings: bool) -> Result<(), CliError> {
    let kubeconfig = temporary(api, cluster).await?;
    let read = tokio::time::timeout(TIMEOUT, read(&kubeconfig, namespace)).await;
    let read = read.unwrap_or_else(|elapsed| Err(elapsed.to_string()));
    let mut events = read.map_err(|reason| CliError::Failed(format!("cannot list the events of cluster {cluster}: {reason}")))?;
    events.retain(|event| !only_warnings || event["type"] == "Warning");
    events.sort_by_cached_key(|event| last_seen(event).and_then(|time| time.parse::<jiff::Timestamp>().ok()));
    output::list(output, &events, &COLUMNS, "There are no events.");
    Ok(())
}

async fn read(kubeconfig: &str, namespace: &str) -> Result<Vec<Value>, String> {
    let client = kubeconfig::client(kubeconfig).map_err(|error| error.to_string())?.patient(PATIENCE);
    let options = ListOptions { limit: PAGE_SIZE, ..ListOptions::default() };
    let events = client.api("", "v1", "events", namespace);
    let listed = retry::within(REPLICATION_LAG, RETRY_DELAY, || events.items::<Value>(&options), |error: &ClientError| error.code() == 401).await;
    listed.map_err(|error| error.to_string())
}

fn last_seen(event: &Value) -> Option<&str> {
    ["/series/lastObservedTime", "/lastTimestamp", "/eventTime", "/metadata/creationTimestamp"].iter().find_map(|path| event.pointer(path)?.as_str())
}
