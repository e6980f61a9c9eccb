//! The tenants, the neighbour and the busy processes.

use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout, timeout_at};
use wheelhouse_client::{Client, PatchKind};
use wheelhouse_tests::Kubectl;

/// Between two writes on one connection: ten writes a second over three connections.
const WRITE_PAUSE: Duration = Duration::from_millis(300);

/// A write without a response counts as failed after this time.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// The duration of every operation, failed or not, and the messages of those that failed.
#[derive(Default)]
pub struct Outcomes {
    pub times: Vec<Duration>,
    pub errors: Vec<String>,
}

impl Outcomes {
    pub fn merge(parts: Vec<Self>) -> Self {
        let mut all = Self::default();
        for part in parts {
            all.times.extend(part.times);
            all.errors.extend(part.errors);
        }
        all
    }
}

/// Applies the manifest in a loop. The run that is under way at `end` is killed and not counted.
pub async fn apply_until(kubectl: &Kubectl, manifest: &Path, end: Instant) -> Result<Outcomes> {
    let mut outcomes = Outcomes::default();
    while Instant::now() < end {
        let mut command = Command::from(kubectl.command(&["apply", "--server-side", "--force-conflicts", "-f"]));
        command.arg(manifest).stdin(Stdio::null()).kill_on_drop(true);
        let began = Instant::now();
        // Starting a process blocks, which on the caller's task would be measured as the neighbour's latency.
        let running = tokio::task::spawn_blocking(move || command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn());
        let child = running.await?.context("starting kubectl")?;
        let Ok(output) = timeout_at(end.into(), child.wait_with_output()).await else { break };
        let output = output.context("waiting for kubectl")?;
        outcomes.times.push(began.elapsed());
        if !output.status.success() {
            outcomes.errors.push(String::from_utf8_lossy(&output.stderr).into_owned());
        }
    }
    Ok(outcomes)
}

pub async fn write_until(client: &Client, id: usize, end: Instant) -> Outcomes {
    let mut outcomes = Outcomes::default();
    while Instant::now() < end {
        let began = Instant::now();
        let result = write(client, id, outcomes.times.len() + 1).await;
        outcomes.times.push(began.elapsed());
        outcomes.errors.extend(result.err().map(|error| format!("{error:#}")));
        sleep(WRITE_PAUSE).await;
    }
    outcomes
}

/// Sets the ConfigMap of writer `id` to `value`.
pub async fn write(client: &Client, id: usize, value: usize) -> Result<()> {
    let name = format!("writer-{id}");
    let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"value": value.to_string()}});
    let maps = client.api("", "v1", "configmaps", "default");
    timeout(WRITE_TIMEOUT, maps.patch::<Value>(&name, "", PatchKind::Apply, "bench", &object)).await??;
    Ok(())
}

/// Starts shell loops that spin until they are dropped or this process ends.
pub fn busy_processes(count: usize) -> Result<Vec<Child>> {
    let start = |_| Command::new("sh").args(["-c", "while [ -d /proc/$PPID ]; do :; done"]).kill_on_drop(true).spawn();
    (0..count).map(start).collect::<Result<_, _>>().context("starting a busy process")
}
