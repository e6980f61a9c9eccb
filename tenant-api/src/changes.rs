//! `?after=<resourceVersion>`: a read that waits for the next change, so that a client follows progress without polling.

use std::time::Duration;

use k8s_openapi::Metadata;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use wheelhouse_client::{Api, ClientError, ListOptions, WatchEvent};
use wheelhouse_tenant_types::WaitQuery;

use crate::problem::Problem;

/// The longest that a request may wait for a change: below the idle limits of common proxies.
const MAX_WAIT_SECONDS: u64 = 50;

#[derive(Deserialize)]
#[serde(transparent)]
pub struct Wait(WaitQuery);

impl Wait {
    /// The object, or its next state where the caller has seen this one.
    pub async fn read<T>(&self, api: &Api<'_>, what: &str, name: &str) -> Result<T, Problem>
    where
        T: DeserializeOwned + Metadata<Ty = ObjectMeta>,
    {
        let object: T = read(api, what, name).await?;
        let Some(after) = self.0.after.as_deref().filter(|after| object.metadata().resource_version.as_deref() == Some(after)) else {
            return Ok(object);
        };
        let limit = Duration::from_secs(self.0.timeout_seconds.unwrap_or(MAX_WAIT_SECONDS).min(MAX_WAIT_SECONDS));
        // The end of the wait is an answer like any other: the caller asks again.
        match tokio::time::timeout(limit, next_change(api, what, name, after)).await {
            Ok(changed) => changed,
            Err(_) => Ok(object),
        }
    }
}

async fn read<T: DeserializeOwned>(api: &Api<'_>, what: &str, name: &str) -> Result<T, Problem> {
    api.get(name).await.map_err(|error| Problem::from_client(what, name, &error))
}

pub(crate) async fn next_change<T: DeserializeOwned>(api: &Api<'_>, what: &str, name: &str, after: &str) -> Result<T, Problem> {
    let problem = |error: &ClientError| Problem::from_client(what, name, error);
    let options = ListOptions { field_selector: format!("metadata.name={name}"), resource_version: after.to_owned(), ..ListOptions::default() };
    let mut watch = match api.watch(&options).await {
        Ok(watch) => watch,
        Err(error) if error.is_gone() => return read(api, what, name).await,
        Err(error) => return Err(problem(&error)),
    };
    while let Some(event) = watch.next().await {
        match event {
            Ok(WatchEvent::Added(object) | WatchEvent::Modified(object)) => {
                return serde_json::from_value(object).map_err(|_| Problem::internal(format!("failed to decode {what} {name:?}")));
            }
            Ok(WatchEvent::Deleted(_)) => return Err(Problem::not_found(what, name)),
            Ok(WatchEvent::Bookmark(_)) => {}
            Err(error) if error.is_gone() => break,
            Err(error) => return Err(problem(&error)),
        }
    }
    read(api, what, name).await
}
