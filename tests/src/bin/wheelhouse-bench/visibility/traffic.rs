//! One client for each replica of a cluster. It creates ConfigMaps, reads each back, and notes what was acknowledged.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::Client;
use wheelhouse_tests::trail::{Acknowledged, author};

use super::replica_client;

/// About 50 writes and 50 reads a second in all.
const PAUSE: Duration = Duration::from_millis(50);

/// A request without a response by then has an unknown outcome.
const TIMEOUT: Duration = Duration::from_secs(1);

pub struct Traffic {
    lanes: [Arc<Lane>; 3],
    tasks: Vec<JoinHandle<Vec<Acknowledged>>>,
}

#[derive(Default)]
struct Lane {
    replica: AtomicU64,
    successes: AtomicU64,
    is_stopped: AtomicBool,
}

impl Traffic {
    pub fn start(runtime: &Runtime, kubeconfig: &str) -> Self {
        let lanes = [1, 2, 3].map(|replica| Arc::new(Lane { replica: AtomicU64::new(replica), ..Lane::default() }));
        let start = |(index, lane): (usize, &Arc<Lane>)| runtime.spawn(Arc::clone(lane).run(index, kubeconfig.to_owned(), author(kubeconfig)));
        let tasks = lanes.iter().enumerate().map(start).collect();
        Self { lanes, tasks }
    }

    /// Moves a client to another replica.
    pub fn direct(&self, lane: usize, replica: u64) {
        self.lanes[lane].replica.store(replica, Ordering::Relaxed);
    }

    /// How often each client has written and read.
    pub fn successes(&self) -> [u64; 3] {
        self.lanes.each_ref().map(|lane| lane.successes.load(Ordering::Relaxed))
    }

    pub async fn stop(mut self) -> Result<Vec<Acknowledged>> {
        let tasks = std::mem::take(&mut self.tasks);
        drop(self);
        Ok(futures::future::try_join_all(tasks).await?.concat())
    }
}

impl Drop for Traffic {
    fn drop(&mut self) {
        self.lanes.iter().for_each(|lane| lane.is_stopped.store(true, Ordering::Relaxed));
    }
}

impl Lane {
    async fn run(self: Arc<Self>, index: usize, kubeconfig: String, user: String) -> Vec<Acknowledged> {
        let (mut acknowledged, mut connected, mut number) = (Vec::new(), None::<(u64, Client)>, 0);
        while !self.is_stopped.load(Ordering::Relaxed) {
            number += 1;
            let replica = self.replica.load(Ordering::Relaxed);
            let kept = connected.take().filter(|(known, _)| *known == replica);
            let client = kept.map_or_else(|| replica_client(&kubeconfig, replica).expect("`author` has parsed it"), |(_, client)| client);
            if let Ok(Ok(())) = timeout(TIMEOUT, write_and_read(&client, &format!("lane{index}-{number}"), &user, replica, &mut acknowledged)).await {
                self.successes.fetch_add(1, Ordering::Relaxed);
                connected = Some((replica, client));
            }
            sleep(PAUSE).await;
        }
        acknowledged
    }
}

async fn write_and_read(client: &Client, name: &str, user: &str, replica: u64, acknowledged: &mut Vec<Acknowledged>) -> Result<()> {
    let (maps, sent) = (client.api("", "v1", "configmaps", "default"), SystemClock.now());
    let created: Value = maps.create(&json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}})).await?;
    let revision = Some(created["metadata"]["resourceVersion"].as_str().context("no resourceVersion")?.parse()?);
    let (name, user, answered) = (name.to_owned(), user.to_owned(), SystemClock.now());
    let write = Acknowledged { verb: "create", name, user, revision, replica: Some(replica), sent, answered };
    acknowledged.push(write.clone());
    maps.get::<Value>(&write.name).await?;
    acknowledged.push(Acknowledged { verb: "get", revision: None, sent: answered, answered: SystemClock.now(), ..write });
    Ok(())
}
