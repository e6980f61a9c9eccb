//! Stores the lists of used tokens, which all processes share: one ConfigMap of the system cluster for each list.
//!
//! An account has its own lists, so it cannot fill another's. Every write is conditional on the version that was read.

pub mod list;

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::Value;
use wheelhouse_client::{Api, ClientError, ListOptions};
use wheelhouse_kinds::fleet::Role;
use wheelhouse_kinds::plan::DeleteOptions;

use self::list::Used;
use crate::auth::Caller;
use crate::draw::random_bytes;
use crate::problem::Problem;
use crate::state::App;

/// One of the system cluster's bootstrap objects.
const NAMESPACE: &str = "wheelhouse-console";
const DATA_KEY: &str = "used.json";
const WHAT: &str = "console's record";

/// One process writes a list one request at a time, so conflicts come only from other processes.
const ATTEMPTS: usize = 16;
const SWEEP_INTERVAL: Duration = Duration::from_secs(600);
/// Lists in one page of a sweep: 15 MiB at most.
const SWEEP_PAGE: u32 = 50;

/// A list, and who writes to it.
#[derive(Clone)]
pub struct Place {
    name: String,
    /// The id of the API key. Empty for a visitor.
    pub key: String,
    is_owner: bool,
}

impl Place {
    pub fn of_forms(caller: &Caller) -> Self {
        Self::of("forms", caller)
    }

    pub fn of_sessions(caller: &Caller) -> Self {
        Self::of("sessions", caller)
    }

    /// Anybody can be a visitor, so write here only after a request that has limits of its own.
    pub fn of_visit(digest: &str) -> Self {
        Self { name: format!("visit-{digest}"), key: String::new(), is_owner: false }
    }

    fn of(kind: &str, caller: &Caller) -> Self {
        Self { name: format!("{kind}-{}", caller.id()), key: caller.key().id.clone(), is_owner: caller.account_role() == Some(Role::Owner) }
    }

    pub async fn read(&self, app: &App) -> Result<Used, Problem> {
        let stored = lists(app).find::<ConfigMap>(&self.name).await.map_err(|error| problem(&error))?;
        decode(&stored.unwrap_or_default())
    }

    /// `change` runs again after a conflict.
    pub async fn update<T>(&self, app: &App, mut change: impl FnMut(&mut Used) -> Result<T, Problem>) -> Result<T, Problem> {
        let _turn = app.console_writers.limited_to(&self.name, 1).acquire_owned().await;
        for _ in 0..ATTEMPTS {
            let mut stored = lists(app).find::<ConfigMap>(&self.name).await.map_err(|error| problem(&error))?.unwrap_or_default();
            stored.metadata.name = Some(self.name.clone());
            let mut before = decode(&stored)?;
            before.drop_expired(app.clock.now());
            let mut after = before.clone();
            let result = change(&mut after)?;
            if after == before {
                return Ok(result);
            }
            match store(app, stored, &after).await {
                Ok(()) => return Ok(result),
                // Up to 63 ms of jitter, or two processes in lockstep would keep failing each other.
                Err(error) if matches!(error.code(), 404 | 409) => tokio::time::sleep(Duration::from_millis((random_bytes(1)[0] / 4).into())).await,
                Err(error) => return Err(problem(&error)),
            }
        }
        Err(Problem::too_many("other forms of this account are being submitted; try again", 1))
    }

    /// Fails with 429 if the account rewrites this list too often. All writes take room in the system cluster's history.
    pub fn charge(&self, app: &App, used: &Used) -> Result<(), Problem> {
        let charged = app.console_budget.charge(&self.name, self.is_owner, used, app.clock.now());
        charged.map_err(|problem| Problem { detail: "this account has submitted too many forms; try again later".into(), ..problem })
    }
}

/// Drops what has expired from the lists that no request changes, and deletes the empty ones.
pub async fn sweep_regularly(app: App) {
    let mut ticks = tokio::time::interval(SWEEP_INTERVAL);
    loop {
        ticks.tick().await;
        if let Err(error) = sweep(&app).await {
            tracing::warn!(error = &error as &dyn std::error::Error, "failed to drop the console's expired records; retrying at the next sweep");
        }
    }
}

async fn sweep(app: &App) -> Result<(), ClientError> {
    let mut options = ListOptions { limit: SWEEP_PAGE, ..ListOptions::default() };
    loop {
        let page: k8s_openapi::List<ConfigMap> = lists(app).list(&options).await?;
        for stored in page.items.into_iter().filter(|stored| text(stored).is_some()) {
            let Ok(before) = decode(&stored) else { continue };
            let mut after = before.clone();
            after.drop_expired(app.clock.now());
            let written = if after == Used::default() {
                let unchanged = DeleteOptions { resource_version: stored.metadata.resource_version, ..DeleteOptions::default() };
                lists(app).delete(&stored.metadata.name.unwrap_or_default(), &unchanged).await.map(drop)
            } else if after != before {
                store(app, stored, &after).await
            } else {
                Ok(())
            };
            // A request or another process has written it since.
            written.or_else(|error| if matches!(error.code(), 404 | 409) { Ok(()) } else { Err(error) })?;
        }
        let Some(next) = page.metadata.continue_.filter(|next| !next.is_empty()) else { return Ok(()) };
        options.continue_token = next;
    }
}

fn lists(app: &App) -> Api<'_> {
    app.system.api("", "v1", "configmaps", NAMESPACE)
}

fn text(stored: &ConfigMap) -> Option<&String> {
    stored.data.as_ref()?.get(DATA_KEY)
}

fn decode(stored: &ConfigMap) -> Result<Used, Problem> {
    serde_json::from_str(text(stored).map_or("{}", String::as_str)).map_err(|error| {
        tracing::error!(%error, namespace = NAMESPACE, name = stored.metadata.name, "failed to parse a ConfigMap of the console");
        Problem::internal(format!("failed to parse the {WHAT}; ask the operator to check the log"))
    })
}

async fn store(app: &App, mut stored: ConfigMap, used: &Used) -> Result<(), ClientError> {
    stored.data = Some(BTreeMap::from([(DATA_KEY.to_owned(), serde_json::to_string(used).expect("text and numbers serialise"))]));
    let (api, name) = (lists(app), stored.metadata.name.as_deref().unwrap_or_default());
    let written = if stored.metadata.resource_version.is_some() { api.update::<Value>(name, "", &stored).await } else { api.create(&stored).await };
    written.map(drop)
}

fn problem(error: &ClientError) -> Problem {
    if error.code() == 403 {
        return Problem::unavailable(format!("cannot use the {WHAT}; ask the operator to check that every host is upgraded: {error}"));
    }
    Problem::from_client(WHAT, "", error)
}
