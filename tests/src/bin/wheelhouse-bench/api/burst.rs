//! Row `watch_start`: 500 watchers start at once on existing objects, as after a restart of many clients.
//!
//! When all watches are established, one object changes. The row's latency is the time from that write to its event, which queues behind each
//! watcher's initial events.

use std::time::Instant;

use anyhow::{Context, Result, ensure};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::client::{Client, Format};
use super::fixtures::Fixture;
use super::meter::{Extra, Work};
use super::stream::{Watch, number_after};

const WATCHERS: usize = 500;
const MARKER: &str = "after-start-";

struct Arrivals {
    last_initial: Instant,
    new: Instant,
}

pub async fn run(client: &Client, fixture: &'static Fixture) -> Result<Work> {
    let started = Instant::now();
    // Nothing is sent: the channel closes when the last watcher drops its sender.
    let (starting, mut established) = mpsc::channel::<()>(1);
    let mut watchers = JoinSet::new();
    for worker in 0..WATCHERS {
        let (client, starting) = (client.clone(), starting.clone());
        watchers.spawn(async move {
            let watch = Watch::start(&client, worker, &format!("{}?watch=true", fixture.collection()), "", Format::Json).await?;
            drop(starting);
            receive(watch, fixture.total()).await
        });
    }
    drop(starting);
    established.recv().await;
    let sent = Instant::now();
    client.merge_patch(0, &fixture.object(0), format!(r#"{{"data":{{"turn":"{MARKER}1"}}}}"#)).await?;

    let (mut synced, mut latencies) = (started, Vec::new());
    while let Some(ended) = watchers.join_next().await {
        let arrivals = ended??;
        synced = synced.max(arrivals.last_initial);
        latencies.push(arrivals.new - sent);
    }
    let extra = |name: &str, at: Instant| Extra { name: name.to_owned(), value: (at - started).as_secs_f64() * 1e3, unit: "ms" };
    let extras = vec![extra("watch_start_established", sent), extra("watch_start_synced", synced)];
    Ok(Work { operations: WATCHERS as u64 * (fixture.total() + 1), elapsed: started.elapsed(), latencies, bytes: None, extras })
}

async fn receive(mut watch: Watch, objects: u64) -> Result<Arrivals> {
    let (mut events, mut last_initial, mut new) = (0, None, None);
    while events <= objects {
        let each = |event: &[u8]| {
            events += 1;
            if events == objects {
                last_initial = Some(Instant::now());
            } else if events > objects && number_after(event, MARKER).is_some() {
                new = Some(Instant::now());
            }
        };
        watch.receive(each).await?;
        // Initial events are not ordered by resourceVersion, so resuming would lose some.
        ensure!(watch.resumes == 0, "the server ended a watch after {events} events");
    }
    ensure!(events == objects + 1, "a watcher received {events} events instead of {}", objects + 1);
    Ok(Arrivals { last_initial: last_initial.context("no initial events")?, new: new.context("a watcher did not receive the new event")? })
}
