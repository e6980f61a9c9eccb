//! Asks the hosts to send a test event, and how delivery is going. Hosts deliver, so only they can tell whether a receiver is reachable.

use std::collections::BTreeSet;
use std::time::Duration;

use axum::http::Method;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use wheelhouse_base::{Timestamp, rfc3339};
use wheelhouse_client::{ClientError, ListOptions};
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_kinds::fleet::destinations::Destination as Stored;
use wheelhouse_tenant_types::{DestinationState, DestinationStatus};

use crate::auth::Caller;
use crate::host_routes::HOST_PREFIX;
use crate::problem::Problem;
use crate::state::App;

/// Test events that one account has in flight in this process. Further ones wait.
const MAX_TESTS: usize = 2;

/// Hosts wait two seconds for each other. A list must not fail for want of a status.
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);

/// Why a test event was not accepted.
#[derive(Deserialize)]
pub struct Refusal {
    pub field: String,
    pub message: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Reports {
    items: Vec<Report>,
    /// Whether every host has answered.
    complete: bool,
}

/// One host's state of one destination.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Report {
    id: String,
    generation: u32,
    oldest: Option<Timestamp>,
    delivered: Option<Timestamp>,
    error: Option<String>,
}

/// `None` if the destination, whose secrets are sealed, has accepted the event.
pub async fn test(app: &App, caller: &Caller, destination: &Stored) -> Result<Option<Refusal>, Problem> {
    #[derive(Deserialize)]
    struct Outcome {
        refusal: Option<Refusal>,
    }
    let _turn = app.settings_writers.limited_to(&format!("destination-tests/{}", caller.id()), MAX_TESTS).acquire_owned().await;
    match call::<Outcome>(app, caller, "test", json!({"destination": destination, "user": caller.user()})).await {
        Ok(outcome) => Ok(outcome.refusal),
        Err(error) if error.code() == 409 => Err(Problem::conflict(error.to_string())),
        Err(error) => {
            tracing::warn!(account = caller.id(), %error, "failed to have a test event sent");
            Err(Problem::unavailable("no host could send the test event; try again"))
        }
    }
}

/// The reports of the hosts that may lead one of the account's logs. It wakes no cluster.
pub async fn reports(app: &App, caller: &Caller) -> Reports {
    let ask = async {
        let clusters: Vec<Cluster> = caller.clusters().items(&ListOptions::default()).await.ok()?;
        let running = clusters.iter().filter(|cluster| !cluster.spec.suspended).filter_map(|cluster| cluster.status.as_ref());
        let hosts: BTreeSet<&str> = running.map(|status| status.leader.as_str()).filter(|host| !host.is_empty()).collect();
        call::<Reports>(app, caller, "status", json!({"hosts": hosts})).await.ok()
    };
    tokio::time::timeout(STATUS_TIMEOUT, ask).await.ok().flatten().unwrap_or_default()
}

async fn call<T: DeserializeOwned>(app: &App, caller: &Caller, verb: &str, body: Value) -> Result<T, ClientError> {
    let path = format!("{HOST_PREFIX}accounts/{}/destinations/{verb}", caller.id());
    app.system.request(Method::POST, &path, Some("application/json"), body.to_string().into()).await
}

impl Reports {
    pub fn status(&self, destination: &Stored, now: Timestamp) -> DestinationStatus {
        let own = || self.items.iter().filter(|report| report.id == destination.id && report.generation == destination.generation);
        let error = own().find_map(|report| report.error.clone());
        let state = match (&error, self.complete) {
            (Some(_), _) => DestinationState::Failing,
            (None, true) => DestinationState::Healthy,
            (None, false) => DestinationState::Unknown,
        };
        DestinationStatus {
            state,
            lag_seconds: own().filter_map(|report| report.oldest).min().map_or(0, |oldest| now.since(oldest).as_secs()),
            last_delivered: own().filter_map(|report| report.delivered).max().map(rfc3339),
            error: error.unwrap_or_default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_is_that_of_the_worst_host_and_of_the_current_generation() {
        let items = json!([
            {"id": "a", "generation": 1, "error": "old", "oldest": 0},
            {"id": "a", "generation": 2, "delivered": 9_000_000},
            {"id": "a", "generation": 2, "error": "down", "oldest": 3_000_000},
        ]);
        let status = |generation, complete: bool| {
            let reports: Reports = serde_json::from_value(json!({"items": items, "complete": complete})).unwrap();
            json!(reports.status(&Stored { id: "a".into(), generation, ..Stored::default() }, Timestamp::from_secs(10)))
        };
        assert_eq!(status(2, true), json!({"state": "Failing", "lagSeconds": 7, "lastDelivered": "1970-01-01T00:00:09Z", "error": "down"}));
        assert_eq!([status(3, true)["state"].clone(), status(3, false)["state"].clone()], ["Healthy", "Unknown"]);
    }
}
