//! A process that serves DNS and the API address to pods while the agent restarts.
//!
//! ```text
//! old agent   ── SIGTERM, start ──┤
//! stand-in                     ├─────────────────────────┤
//! new agent                            keep ··· ├── release ──────
//! ```
//!
//! The processes overlap on the ports with `SO_REUSEPORT`. Passing the sockets on is not enough: resolvers time out before the next agent reads them.
//! A permanent second process would cost memory on every node, and would need the same overlap for its own upgrade.
//!
//! The stand-in exits when the pid file names a process that has not asked to keep it. So it also frees the ports for `leave`.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::sync::{oneshot, watch};
use wheelhouse_client::{Client, Transport};
use wheelhouse_runtime::{Metrics, Tasks};

use crate::args::Place;
use crate::dns_port::Redirect;
use crate::layout::{Layout, LayoutError};
use crate::network::ClusterNetwork;
use crate::processes;
use crate::transport::NodeTransport;
use crate::upgrade::launch;

/// An agent that is not back by then was stopped, not restarted.
const LIFETIME: Duration = Duration::from_secs(300);
/// How long the agent delays its exit. Without an API server the stand-in cannot load the zone.
const START_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for requests in flight.
const STOP_GRACE: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Keeps a stand-in running beside this process. Call it before writing the pid file.
pub fn keep(layout: &Layout) -> Result<(), LayoutError> {
    layout.save(&request_file(layout), &std::process::id().to_string())
}

/// Makes the stand-in exit, if there is one.
pub fn release(layout: &Layout) {
    let _ = fs::remove_file(request_file(layout));
}

/// Starts a stand-in and waits until it listens.
pub async fn start(layout: &Layout) -> anyhow::Result<()> {
    start_within(layout, START_TIMEOUT).await
}

pub(crate) async fn start_within(layout: &Layout, timeout: Duration) -> anyhow::Result<()> {
    keep(layout)?;
    let log = layout.run().join("stand-in.log");
    let mut child = launch::detached(layout, "stand-in").stdout(Stdio::piped()).stderr(File::create(&log)?).spawn()?;
    let mut lines = BufReader::new(child.stdout.take().expect("standard output is piped")).lines();
    let line = tokio::time::timeout(timeout, lines.next_line()).await;
    anyhow::ensure!(matches!(line, Ok(Ok(Some(_)))), "the stand-in is not listening; see {}", log.display());
    Ok(())
}

/// `wheelhouse-node stand-in`. Prints one line when it listens.
pub async fn run(place: &Place) -> anyhow::Result<()> {
    let layout = Layout::new(place);
    let file = layout.read()?;
    let network = ClusterNetwork::kept(&layout).context("the cluster's network configuration is not cached")?;
    let transport = NodeTransport::new(file.target(), layout.text(&layout.ca())?, &layout.text(&layout.client())?)?;
    let client = Client::new(transport as Arc<dyn Transport>).user_agent("wheelhouse-node").with_node_informers();

    let tasks = Tasks::new("stand-in");
    let (api_listening, api) = oneshot::channel();
    let (dns_listening, dns) = oneshot::channel();
    tasks.spawn("api-port", wheelhouse_tunnel::serve_api(Arc::new(layout.tunnel(&file, client.clone())), api_listening, tasks.clone()));
    let config = network.dns_config(&file);
    let open = move |ports| Redirect::stand_in(ports, dns_listening);
    let stop = tasks.stop_signal();
    tasks.spawn("dns", async move {
        let metrics = Metrics::default();
        if let Err(error) = wheelhouse_dns::run(client, config, watch::channel(Vec::new()).1, &metrics, open, stop).await {
            tracing::error!(error = &error as &dyn std::error::Error, "failed to serve DNS");
        }
    });
    tasks.spawn("readiness", async move {
        if dns.await.is_ok() && api.await.is_ok() {
            // The agent may have stopped waiting.
            let _ = io::Write::write_all(&mut io::stdout(), b"listening\n");
        }
    });

    let started = tokio::time::Instant::now();
    while is_needed(&layout) && started.elapsed() < LIFETIME {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    tasks.stop(STOP_GRACE).await;
    Ok(())
}

fn is_needed(layout: &Layout) -> bool {
    let agent = processes::agent(layout);
    fs::read_to_string(request_file(layout)).is_ok_and(|requester| agent.is_none_or(|agent| agent.ends_with(requester)))
}

/// Holds the id of the agent that needs a stand-in.
fn request_file(layout: &Layout) -> PathBuf {
    layout.run().join("stand-in.request")
}
