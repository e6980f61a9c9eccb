//! The quiet neighbour: a small cluster of another tenant, in which three clients each write a ConfigMap and read it back.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use futures::FutureExt;
use futures::future::join_all;
use serde_json::Value;
use tokio::time::timeout;
use wheelhouse_client::Client;
use wheelhouse_tests::Service;
use wheelhouse_tests::process::HOSTS;

use crate::account::Account;
use crate::elections::workload::{self, Outcomes};

/// Between two operations on one of the neighbour's connections. With less, two connections to one host exceed the neighbour's own CPU budget.
pub const PAUSE: Duration = Duration::from_millis(50);

/// A read without a response counts as failed after this time, as a write does.
const READ_TIMEOUT: Duration = Duration::from_secs(30);

const CLUSTER: &str = "work";

pub struct Quiet {
    clients: Vec<Client>,
}

impl Quiet {
    /// Signs the tenant up and creates its cluster.
    pub async fn create(service: &Service) -> Result<Self> {
        let account = Account::sign_up(service, "quiet")?;
        account.create(CLUSTER).await?;
        let connection = account.connection(CLUSTER).await?;
        Ok(Self { clients: HOSTS.iter().map(|_| connection.client()).collect::<Result<_, _>>()? })
    }

    /// Writes and reads on each connection, at least once, until `end` completes. Times every request, failed or not.
    pub async fn work(&self, pause: Duration, end: impl Future<Output = ()>) -> Outcomes {
        let end = &end.shared();
        let connections = self.clients.iter().enumerate().map(|(id, client)| async move {
            let mut outcomes = Outcomes::default();
            loop {
                let began = Instant::now();
                let write = workload::write(client, id, outcomes.times.len()).await.context("PATCH configmaps");
                let written = Instant::now();
                let read = read(client, id).await.context("GET configmaps");
                outcomes.times.extend([written - began, written.elapsed()]);
                outcomes.errors.extend([write, read].into_iter().filter_map(Result::err).map(|error| format!("{error:#}")));
                if timeout(pause, end.clone()).await.is_ok() {
                    return outcomes;
                }
            }
        });
        Outcomes::merge(join_all(connections).await)
    }
}

async fn read(client: &Client, id: usize) -> Result<()> {
    timeout(READ_TIMEOUT, client.api("", "v1", "configmaps", "default").get::<Value>(&format!("writer-{id}"))).await??;
    Ok(())
}

/// Describes the failed requests, if there were any.
pub fn flaw(outcomes: &Outcomes) -> Option<String> {
    outcomes.errors.first().map(|first| format!("{} requests of the neighbour failed; the first: {first}", outcomes.errors.len()))
}
