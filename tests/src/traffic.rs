//! A writer and watches that never retry, so that they count every interruption of a cluster's API.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_client::{Client, ListOptions, PatchKind, WatchEvent, Watcher};

/// The ConfigMap in `default` whose number the writer raises.
const NAME: &str = "traffic";

/// The ids of a new cluster's replicas run from 1 to this.
const REPLICAS: usize = 3;

/// Between two writes.
const PAUSE: Duration = Duration::from_millis(10);

/// A write or an event that takes this long is lost. The machine may be busy.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Runs until it is dropped. Writes and watches are spread over all replicas.
pub struct Traffic {
    /// The last number that was acknowledged.
    written: watch::Receiver<usize>,
    /// The last number that each watch has seen. The channel closes when the watch breaks.
    seen: Vec<watch::Receiver<usize>>,
    faults: Arc<Mutex<Faults>>,
    _tasks: JoinSet<()>,
}

/// One message for each interruption.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    pub failed_requests: Vec<String>,
    /// Watches that ended, stalled, or missed or repeated an event.
    pub broken_watches: Vec<String>,
}

impl Traffic {
    /// Returns once every watch is open. The cluster must have its first three replicas.
    pub async fn start(kubeconfig: &str, watches: usize) -> Result<Self> {
        let writers = (0..REPLICAS).map(|index| client_of_replica(kubeconfig, index)).collect::<Result<Vec<_>>>()?;
        let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": NAME}});
        let created: Value = writers[0].api("", "v1", "configmaps", "default").create(&object).await.context("creating the writer's object")?;
        let resource_version = created["metadata"]["resourceVersion"].as_str().unwrap_or_default().to_owned();
        let options = ListOptions { field_selector: format!("metadata.name={NAME}"), resource_version, ..ListOptions::default() };

        let (mut tasks, mut seen, faults) = (JoinSet::new(), Vec::new(), Arc::<Mutex<Faults>>::default());
        for index in 0..watches {
            let client = client_of_replica(kubeconfig, index)?;
            let watcher = client.api("", "v1", "configmaps", "default").watch(&options).await.context("opening a watch")?;
            let (sender, receiver) = watch::channel(0);
            let faults = Arc::clone(&faults);
            tasks.spawn(async move {
                let _connection = client;
                if let Err(error) = follow(watcher, &sender).await {
                    faults.lock().broken_watches.push(format!("watch {index}: {error:#}"));
                }
            });
            seen.push(receiver);
        }
        let (sender, written) = watch::channel(0);
        tasks.spawn(write(writers, sender, Arc::clone(&faults)));
        Ok(Self { written, seen, faults, _tasks: tasks })
    }

    /// Waits until every replica has taken another write and every watch has shown it. Returns the faults since the start.
    pub async fn faults(&mut self) -> Faults {
        let wanted = self.writes() + REPLICAS + 1;
        if timeout(TIMEOUT, self.written.wait_for(|number| *number >= wanted)).await.is_err() {
            self.faults.lock().failed_requests.push("the writer has stalled".to_owned());
        }
        let written = self.writes();
        for seen in &mut self.seen {
            // A watch that breaks or stalls reports that itself, and then closes its channel.
            let _ = seen.wait_for(|number| *number >= written).await;
        }
        self.faults.lock().clone()
    }

    /// How many writes were acknowledged.
    pub fn writes(&self) -> usize {
        *self.written.borrow()
    }
}

fn client_of_replica(kubeconfig: &str, index: usize) -> Result<Client> {
    let mut connection = Connection::parse(kubeconfig)?;
    connection.target.server_name = format!("r{}.{}", index % REPLICAS + 1, connection.target.server_name);
    Ok(connection.client()?)
}

/// After a failure it sends the same number again, so the watches see each number once.
async fn write(clients: Vec<Client>, written: watch::Sender<usize>, faults: Arc<Mutex<Faults>>) {
    let mut number = 1_usize;
    for client in clients.iter().cycle() {
        let (maps, patch) = (client.api("", "v1", "configmaps", "default"), json!({"data": {"number": number.to_string()}}));
        match timeout(TIMEOUT, maps.patch::<Value>(NAME, "", PatchKind::Merge, "", &patch)).await {
            Ok(Ok(_)) => {
                written.send_replace(number);
                number += 1;
            }
            Ok(Err(error)) => faults.lock().failed_requests.push(format!("write {number}: {error}")),
            Err(_) => faults.lock().failed_requests.push(format!("write {number}: no response")),
        }
        sleep(PAUSE).await;
    }
}

/// Returns only when the watch breaks.
async fn follow(mut watcher: Watcher, seen: &watch::Sender<usize>) -> Result<()> {
    loop {
        let wanted = *seen.borrow() + 1;
        let object = timeout(TIMEOUT, next_change(&mut watcher)).await.with_context(|| format!("write {wanted} does not arrive"))??;
        let number = &object["data"]["number"];
        ensure!(number.as_str().and_then(|text| text.parse().ok()) == Some(wanted), "write {number} came in place of {wanted}");
        seen.send_replace(wanted);
    }
}

async fn next_change(watcher: &mut Watcher) -> Result<Value> {
    loop {
        match watcher.next().await.context("the server ended it")?? {
            WatchEvent::Modified(object) => return Ok(object),
            WatchEvent::Bookmark(_) => {}
            WatchEvent::Added(_) | WatchEvent::Deleted(_) => bail!("the object was added or deleted"),
        }
    }
}
