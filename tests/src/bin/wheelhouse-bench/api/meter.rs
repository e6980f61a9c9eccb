//! Measures the CPU time that a side's servers spend on a load.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use wheelhouse_tests::Process;

use crate::go_load::Step;
use crate::reference;

/// Servers are idle when they use at most `IDLE` in one `WINDOW`. Idle kube-apiservers and etcd members need about half of that.
const WINDOW: Duration = Duration::from_millis(400);
const IDLE: Duration = Duration::from_millis(100);
/// Servers that are still busy after this long are measured as they are.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(10);

pub struct Reading {
    pub work: Step,
    /// User and system time of all servers. The kernel reports it in steps of 10 ms, so a load must take seconds.
    pub cpu: Duration,
    /// How long the [`reference`](mod@reference) task took meanwhile.
    pub reference: Duration,
}

pub struct Meter {
    /// The row and the side, for progress messages.
    pub label: String,
    pub processes: Vec<Process>,
}

impl Meter {
    /// Runs `load` between two idle periods. The messages on standard error tell a profiler when to record, and which processes.
    pub fn measure(&self, load: impl FnOnce() -> Result<Step>) -> Result<Reading> {
        let before = self.settle()?;
        let ids: Vec<_> = self.processes.iter().map(|process| process.id().to_string()).collect();
        eprintln!("{}: started; processes {}", self.label, ids.join(","));
        let (work, reference) = reference::during(|| self.cpu(), load)?;
        let cpu = self.settle()?.saturating_sub(before);
        eprintln!("{}: finished", self.label);
        Ok(Reading { work, cpu, reference })
    }

    /// Waits until the servers are idle, and returns their CPU time.
    pub fn settle(&self) -> Result<Duration> {
        let started = Instant::now();
        let mut before = self.cpu()?;
        loop {
            #[expect(clippy::disallowed_methods, reason = "the main thread drives the load, outside the runtime")]
            std::thread::sleep(WINDOW);
            let now = self.cpu()?;
            if now.saturating_sub(before) <= IDLE {
                return Ok(now);
            }
            if started.elapsed() > SETTLE_TIMEOUT {
                eprintln!("{}: the servers are still busy after {SETTLE_TIMEOUT:?}", self.label);
                return Ok(now);
            }
            before = now;
        }
    }

    pub fn cpu(&self) -> Result<Duration> {
        self.processes.iter().map(|process| process.cpu().context("a server has exited")).sum()
    }
}
