//! The watch rows: writers patch ConfigMaps as fast as they can, and every watcher must receive every change.
//!
//! An operation is one event delivered to one watcher. Its CPU time includes its share of the write.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::client::{Client, Format};
use super::fixtures::Fixture;
use super::meter::{Extra, Meter, Reading, Work};
use super::requests;
use super::stream::{Watch, current_version, number_after};

/// Precedes the time of the write in an object, in microseconds since the row started.
const SENT_AT: &str = "sent-at-";
/// One watcher in this many reads the time in its events. It is a prime, so that these watchers use different connections.
const SAMPLED: usize = 23;
/// An event that has not arrived this long after the last write is lost.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Copy)]
pub struct Shape {
    pub watchers: usize,
    pub writers: usize,
    pub format: Format,
}

/// What one watcher received.
struct Received {
    watch: Watch,
    events: u64,
    latencies: Vec<Duration>,
}

pub async fn measure(client: &Client, meter: &Meter, fixture: &'static Fixture, shape: Shape, time: Duration) -> Result<Reading> {
    // A controller that is still filling the new namespace would add events.
    meter.settle().await?;
    let from = current_version(client, &fixture.collection()).await?;
    let path = format!("{}?watch=true", fixture.collection());
    let watches = try_join_all((0..shape.watchers).map(|worker| Watch::start(client, worker, &path, &from, shape.format))).await?;
    // The watches stay open until the CPU time is read: closing them is not part of the load.
    let mut open = Vec::new();
    meter.measure(run(client, fixture, shape, time, watches, &mut open)).await
}

async fn run(client: &Client, fixture: &'static Fixture, shape: Shape, time: Duration, watches: Vec<Watch>, open: &mut Vec<Watch>) -> Result<Work> {
    let started = Instant::now();
    let (announce, total) = watch::channel(None);
    let mut watchers = JoinSet::new();
    for (index, watch) in watches.into_iter().enumerate() {
        watchers.spawn(receive(watch, total.clone(), (index % SAMPLED == 0).then_some(started)));
    }
    let writes = requests::repeat(client, shape.writers, time, move |client, turn| async move {
        let patch = format!(r#"{{"data":{{"turn":"{SENT_AT}{}-{}"}}}}"#, started.elapsed().as_micros(), turn.number);
        client.merge_patch(turn.worker, &fixture.object(turn.number), patch).await
    })
    .await?;
    announce.send_replace(Some(writes.operations));

    let mut work = Work::default();
    let deadline = tokio::time::Instant::now() + DRAIN_TIMEOUT;
    while let Some(ended) = tokio::time::timeout_at(deadline, watchers.join_next()).await.context("a watcher did not receive every event")? {
        let received = ended??;
        ensure!(received.events == writes.operations, "a watcher received {} events of {} writes", received.events, writes.operations);
        work.operations += received.events;
        work.latencies.extend(received.latencies);
        open.push(received.watch);
    }
    work.elapsed = started.elapsed();
    let versions = open.iter().map(Watch::version).collect::<Result<Vec<_>>>()?;
    ensure!(versions.windows(2).all(|pair| pair[0] == pair[1]), "the watchers' last events differ");

    let suffix = match shape.format {
        Format::Json => format!("{}_watchers", shape.watchers),
        Format::Protobuf => "protobuf".to_owned(),
    };
    let resumes: u64 = open.iter().map(|watch| watch.resumes).sum();
    work.extras = vec![
        Extra { name: format!("watch_writes_{suffix}"), value: writes.operations as f64 / writes.elapsed.as_secs_f64(), unit: "1/s" },
        Extra { name: format!("watch_resumes_{suffix}"), value: resumes as f64, unit: "watches" },
    ];
    Ok(work)
}

/// Reads until it has as many events as `total` announces. With `epoch`, it records each event's time since its write was sent.
async fn receive(mut watch: Watch, mut total: watch::Receiver<Option<u64>>, epoch: Option<Instant>) -> Result<Received> {
    let (mut events, mut latencies) = (0, Vec::new());
    let mut expected = None;
    let announced = async { total.wait_for(Option::is_some).await.map(|total| *total) };
    tokio::pin!(announced);
    while expected.is_none_or(|expected| events < expected) {
        let next = watch.receive(|event| {
            events += 1;
            if let Some(epoch) = epoch {
                latencies.extend(number_after(event, SENT_AT).map(|sent| epoch.elapsed().saturating_sub(Duration::from_micros(sent))));
            }
        });
        tokio::select! {
            biased;
            received = next => received?,
            total = &mut announced, if expected.is_none() => expected = total?,
        }
    }
    Ok(Received { watch, events, latencies })
}
