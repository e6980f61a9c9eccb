//! How long writes stand still when the host of a cluster's leader dies or is stopped, and how long a stopped host takes to exit.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_tests::{Process, Service, Writer};

use crate::account::Operator;
use crate::figure::{Figure, percentile};

/// Of each kind.
const ROUNDS: usize = 20;

/// Between two looks at who leads.
const LOOK: Duration = Duration::from_millis(200);

/// Until all three replicas are ready again, the killed host's restart included.
const WHOLE_LIMIT: Duration = Duration::from_secs(40);

/// All replicas were ready and the leader the same for this long: what was reported is no longer from before the last fault.
const STEADY: Duration = Duration::from_secs(2);

/// After a fault: longer than any gap that is a gap and not an outage.
const WATCHED: Duration = Duration::from_secs(5);

/// The resolution of a host's time to exit.
const EXIT_POLL: Duration = Duration::from_millis(10);

const REPLICAS: usize = 3;

/// Kills, then planned stops, of the host that leads the cluster `id`.
pub async fn run(service: &Service, operator: &Operator, id: &str, connection: Connection) -> Result<()> {
    let writer = Writer::start(connection)?;
    for (name, signal, target) in [("write_gap_kill", "KILL", "<= 1000"), ("write_gap_handover", "TERM", "<= 150")] {
        let (mut gaps, mut exits) = (Vec::new(), Vec::new());
        for _ in 0..ROUNDS {
            let leader = steady_leader(service, operator, id).await?;
            let process = Process::of_host(&service.data(), &leader).with_context(|| format!("{leader} does not run"))?;
            let at = Instant::now();
            process.signal(signal)?;
            exits.push(time_to_exit(process, at).await?);
            tokio::time::sleep(WATCHED.saturating_sub(at.elapsed())).await;
            gaps.push(writer.longest_gap_after(at)?);
        }
        eprintln!("{name}: {gaps:?}");
        Figure::time(format!("{name}_p50"), percentile(&gaps, 50)).print();
        Figure::time(format!("{name}_p99"), percentile(&gaps, 99)).print();
        Figure::time(format!("{name}_max"), percentile(&gaps, 100)).target(target).print();
        if signal == "TERM" {
            Figure::time("host_drain_p50", percentile(&exits, 50)).print();
            Figure::time("host_drain_max", percentile(&exits, 100)).target("<= 5000").print();
        }
    }
    writer.stop();
    Ok(())
}

/// Waits until a process has exited, and returns the time since it got its signal.
async fn time_to_exit(process: Process, signalled: Instant) -> Result<Duration> {
    // A zombie has an empty command line.
    while process.command_line().is_ok_and(|words| !words.is_empty()) {
        if signalled.elapsed() > WHOLE_LIMIT {
            bail!("the host did not exit within {WHOLE_LIMIT:?}");
        }
        tokio::time::sleep(EXIT_POLL).await;
    }
    Ok(signalled.elapsed())
}

/// The leader's host, once the cluster is whole and has not changed its leader for a while.
async fn steady_leader(service: &Service, operator: &Operator, id: &str) -> Result<String> {
    let started = Instant::now();
    let mut steady: Option<(String, Instant)> = None;
    while started.elapsed() < WHOLE_LIMIT {
        let whole = Process::hosts(&service.data()).is_ok();
        match operator.leadership(id).await {
            Some((leader, REPLICAS)) if whole => match &steady {
                Some((known, since)) if *known == leader && since.elapsed() >= STEADY => return Ok(leader),
                Some((known, _)) if *known == leader => {}
                _ => steady = Some((leader, Instant::now())),
            },
            _ => steady = None,
        }
        tokio::time::sleep(LOOK).await;
    }
    bail!("the cluster was not whole again within {WHOLE_LIMIT:?}")
}
