//! A process of the old build that kills a new build which hangs.

use std::io;

use rustix::process::{Pid, Signal, kill_process};
use tokio::time::{Instant, sleep};
use wheelhouse_tenant_types::agent_protocol::trial_limit_seconds;

use super::{POLL_INTERVAL, launch};
use crate::args::Place;
use crate::layout::Layout;

/// Call it after recording the trial.
pub(super) fn start(layout: &Layout) -> io::Result<()> {
    launch::detached(layout, "guard-trial").spawn().map(drop)
}

/// `wheelhouse-node guard-trial`. Exits with the trial, or with the agent.
pub async fn run(place: &Place) -> anyhow::Result<()> {
    let layout = Layout::new(place);
    let Some(trial) = launch::open(&layout).state.trial else { return Ok(()) };
    let Some(agent) = Pid::from_raw(trial.process.try_into()?) else { return Ok(()) };
    let started = Instant::now();
    // While the agent is the parent, its id cannot belong to another process.
    while launch::open(&layout).state.trial.as_ref() == Some(&trial) && rustix::process::getppid() == Some(agent) {
        if started.elapsed().as_secs() >= u64::from(trial_limit_seconds(trial.seconds)) {
            tracing::error!(sha256 = trial.sha256, "the new agent did not pass its trial in time; killing it");
            return Ok(kill_process(agent, Signal::KILL)?);
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
