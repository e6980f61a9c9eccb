//! The requests of a scenario, for objects of any built-in kind.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use futures::StreamExt;
use http::Method;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use wheelhouse_client::{Api, Client, ClientError};
use wheelhouse_kinds::kind::Scope;

use super::starts::entry_of;

/// Where a scenario's objects are.
pub const NAMESPACE: &str = "extreme";

const REQUESTS_AT_ONCE: usize = 16;
const WAIT_LIMIT: Duration = Duration::from_secs(90);
const MIN_PAUSE: Duration = Duration::from_millis(5);

/// Creates [`NAMESPACE`], and waits until it accepts pods.
pub async fn create_namespace(client: &Client) -> Result<()> {
    create(client, &json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}})).await?;
    until(client, "the service account exists", &format!("/api/v1/namespaces/{NAMESPACE}/serviceaccounts"), |list| list["items"][0].is_object()).await
}

/// Creates an object in [`NAMESPACE`], if its kind has namespaces.
pub async fn create(client: &Client, object: &Value) -> Result<(), ClientError> {
    api(client, object).create::<IgnoredAny>(object).await.map(drop)
}

/// Returns the errors.
pub async fn create_all(client: &Client, objects: impl Iterator<Item = Value>) -> Vec<ClientError> {
    let requests = futures::stream::iter(objects).map(|object| async move { create(client, &object).await.err() });
    requests.buffered(REQUESTS_AT_ONCE).filter_map(std::future::ready).collect().await
}

/// The object as a dry run stores it, or why it is invalid. Any other refusal is an error.
pub async fn dry_run(client: &Client, object: &Value) -> Result<Result<Value, String>> {
    let entry = entry_of(object).context("the kind is not built in")?;
    let prefix = if entry.group.is_empty() { "/api".to_owned() } else { format!("/apis/{}", entry.group) };
    let scope = if entry.info().scope == Scope::Namespaced { format!("/namespaces/{NAMESPACE}") } else { String::new() };
    let path = format!("{prefix}/{}{scope}/{}?dryRun=All", entry.version, entry.info().plural);
    match client.request(Method::POST, &path, Some("application/json"), object.to_string().into()).await {
        Ok(stored) => Ok(Ok(stored)),
        // Like kube-apiserver, some admission plugins and allocators refuse with a 500.
        Err(error) if matches!(error.code(), 400 | 403 | 404 | 409 | 413 | 422 | 500) => Ok(Err(error.to_string())),
        Err(error) => Err(error).with_context(|| format!("POST {path}")),
    }
}

/// An object that is gone is not an error.
pub async fn delete(client: &Client, object: &Value) -> Result<()> {
    match api(client, object).delete(name(object), &Default::default()).await {
        Err(error) if !error.is_not_found() => Err(error).with_context(|| format!("deleting the {} {}", object["kind"], name(object))),
        _ => Ok(()),
    }
}

pub fn api<'a>(client: &'a Client, object: &Value) -> Api<'a> {
    let entry = entry_of(object).expect("the kind is built in");
    client.api(entry.group, entry.version, entry.info().plural, if entry.info().scope == Scope::Namespaced { NAMESPACE } else { "" })
}

pub fn name(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

/// Polls by the runtime's clock, which a test may have paused.
pub async fn until(client: &Client, what: &str, path: &str, is_wanted: impl Fn(&Value) -> bool) -> Result<()> {
    let began = Instant::now();
    loop {
        let read: Value = client.read(path).await.with_context(|| format!("GET {path}"))?;
        if is_wanted(&read) {
            return Ok(());
        }
        if began.elapsed() > WAIT_LIMIT {
            bail!("{what}: not within {WAIT_LIMIT:?}; {path} is {:.4000}", read.to_string());
        }
        sleep(MIN_PAUSE.max(began.elapsed() / 4)).await;
    }
}
