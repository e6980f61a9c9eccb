//! Operators at rest: each renews a lease, and may hold watches.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use tokio::task::JoinSet;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_client::{Client, ListOptions, PatchKind};
use wheelhouse_kinds::time::micro_time;

use super::catalog::CHOSEN;
use crate::clusters::definitions::kind_of;

/// The default of client-go's leader election.
const RENEW_EVERY: Duration = Duration::from_secs(2);

/// What each operator watches beside its own kinds.
const BUILT_IN: [[&str; 3]; 5] =
    [["", "v1", "pods"], ["", "v1", "services"], ["", "v1", "configmaps"], ["", "v1", "secrets"], ["apps", "v1", "deployments"]];

/// The operators of all clusters. They end when this is dropped.
#[derive(Default)]
pub struct Operators(JoinSet<Result<()>>);

impl Operators {
    /// Starts one cluster's operators, each with a connection of its own. They share the `watched` definitions among them.
    pub fn start(&mut self, connection: &Connection, watched: Option<&[Value]>) -> Result<()> {
        for operator in 0..CHOSEN {
            let client = connection.client()?;
            let kinds = watched.map(|definitions| definitions.iter().skip(operator).step_by(CHOSEN).map(kind_of).chain(BUILT_IN));
            for kind in kinds.into_iter().flatten() {
                self.0.spawn(watch(client.clone(), kind.map(str::to_owned)));
            }
            self.0.spawn(hold_lease(client, operator));
        }
        Ok(())
    }

    /// Lets them work for some time, and fails if one of them has failed.
    pub async fn work(&mut self, time: Duration) -> Result<()> {
        match tokio::time::timeout(time, self.0.join_next()).await {
            Err(_) => Ok(()),
            Ok(Some(ended)) => ended?.context("an operator failed"),
            Ok(None) => bail!("no operator runs"),
        }
    }
}

pub async fn renew(client: &Client, operator: usize) -> Result<()> {
    let name = format!("operator-{operator}");
    let spec = json!({"holderIdentity": name, "leaseDurationSeconds": 15, "renewTime": micro_time(SystemClock.now())});
    let lease = json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": name}, "spec": spec});
    client.api("coordination.k8s.io", "v1", "leases", "default").patch::<Value>(&name, "", PatchKind::Apply, "bench", &lease).await?;
    Ok(())
}

async fn hold_lease(client: Client, operator: usize) -> Result<()> {
    // Real operators did not start at one moment, and renewals that coincide would share a sync.
    tokio::time::sleep(RENEW_EVERY.mul_f64(rand::random())).await;
    let mut ticks = tokio::time::interval(RENEW_EVERY);
    loop {
        ticks.tick().await;
        renew(&client, operator).await?;
    }
}

async fn watch(client: Client, [group, version, plural]: [String; 3]) -> Result<()> {
    let api = client.api(&group, &version, &plural, "");
    loop {
        let mut watcher = api.watch(&ListOptions::default()).await?;
        while watcher.next().await.transpose()?.is_some() {}
    }
}
