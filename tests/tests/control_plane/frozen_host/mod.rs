//! A host's process is frozen while its kernel keeps the connections open.

use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tokio::time::timeout;
use wheelhouse_client::ListOptions;
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Kubectl, Resume, Service};

/// The documented limit. The endpoint's timers take 10 to 15 s.
const WATCH_ENDS_WITHIN: Duration = Duration::from_secs(20);

/// Freezes the host that serves a watch: the watch ends, and the other two hosts accept a write.
pub async fn watches_end(service: &Service, kubectl: &Kubectl) -> Result<()> {
    let connection = Connection::parse(&kubectl.kubeconfig())?;
    let client = connection.client()?;
    let mut watch = client.api("", "v1", "podtemplates", "default").watch(&ListOptions::default()).await?;
    let host = HOSTS.into_iter().find(|host| serves_a_tenants_watch(&service.metrics(host))).context("no host reports the watch")?;

    let frozen = Resume(service.host(host));
    frozen.0.signal("STOP")?;
    let ended = async { while let Some(Ok(_)) = watch.next().await {} };
    timeout(WATCH_ENDS_WITHIN, ended).await.context("the watch is still open")?;

    let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "while-frozen"}});
    connection.client()?.api("", "v1", "configmaps", "default").create::<Value>(&object).await?;
    Ok(())
}

fn serves_a_tenants_watch(metrics: &str) -> bool {
    metrics.lines().any(|line| line.starts_with("apiserver_longrunning_requests{cluster=\"c-") && !line.ends_with(" 0"))
}
