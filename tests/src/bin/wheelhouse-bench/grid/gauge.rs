//! Measures short loads, without the CPU time that the servers use when they are idle.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use wheelhouse_tests::Process;

use crate::api::meter::Meter;
use crate::go_load::GoLoad;

/// The idle rate is the median of this many seconds, so that a garbage collection does not raise it.
const IDLE_SECONDS: usize = 5;
/// Servers have settled when they use at most `QUIET` more than their idle rate in one `WINDOW`.
const WINDOW: Duration = Duration::from_millis(80);
const QUIET: Duration = Duration::from_millis(20);
/// Ends a load that mostly waits, and the wait for servers that stay busy.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The resolution of the kernel's counters.
const TICK: Duration = Duration::from_millis(10);
/// The idle rate varies by about this share, so a smaller remainder is not a reading.
const IDLE_ERROR: f64 = 0.25;

pub struct Gauge {
    meter: Meter,
    /// In cores.
    idle: f64,
}

/// The start of a measurement.
#[derive(Clone, Copy)]
pub struct Mark {
    at: Instant,
    cpu: Duration,
}

impl Gauge {
    /// Measures the idle rate.
    pub fn calibrate(label: &str, processes: Vec<Process>) -> Result<Self> {
        let ids: Vec<_> = processes.iter().map(|process| process.id().to_string()).collect();
        let mut gauge = Self { meter: Meter { label: label.to_owned(), processes }, idle: 0.0 };
        gauge.meter.settle()?;
        let mut rates = [0.0; IDLE_SECONDS];
        for rate in &mut rates {
            let start = Instant::now();
            *rate = gauge.used_in(Duration::from_secs(1))?.div_duration_f64(start.elapsed());
        }
        rates.sort_by(f64::total_cmp);
        gauge.idle = rates[IDLE_SECONDS / 2];
        eprintln!("{label}: idle at {:.0} millicores; processes {}", gauge.idle * 1e3, ids.join(","));
        Ok(gauge)
    }

    pub fn recalibrated(&self) -> Result<Self> {
        Self::calibrate(&self.meter.label, self.meter.processes.clone())
    }

    pub fn mark(&self) -> Result<Mark> {
        Ok(Mark { at: Instant::now(), cpu: self.meter.cpu()? })
    }

    /// Waits for the servers' deferred work.
    pub fn settle(&self) -> Result<Mark> {
        let start = Instant::now();
        while self.used_in(WINDOW)? > QUIET && start.elapsed() < TIMEOUT {}
        self.mark()
    }

    /// Repeats a step until the servers have used `cpu`, or until it has nothing left to do. Returns
    /// its operations. So a reading is equally precise on a fast, a slow and a busy machine.
    pub fn spend(&self, cpu: Duration, load: &mut GoLoad, step: &str) -> Result<u64> {
        let start = self.mark()?;
        let mut operations = 0;
        loop {
            let more = load.flawless_step(step)?.operations;
            operations += more;
            if more == 0 || self.used_since(start)? >= cpu || start.at.elapsed() > TIMEOUT {
                return Ok(operations);
            }
        }
    }

    /// Microseconds for each of the operations since `start`.
    pub fn cost(&self, start: Mark, operations: u64) -> Result<f64> {
        ensure!(operations > 0, "no request completed on {}", self.meter.label);
        self.settle()?;
        let used = self.used_since(start)?;
        let noise = start.at.elapsed().mul_f64(self.idle * IDLE_ERROR).max(TICK);
        ensure!(used >= noise, "the load used too little CPU time to tell it from idling; raise the scale, or use a quieter machine");
        Ok(used.as_secs_f64() * 1e6 / operations as f64)
    }

    fn used_in(&self, window: Duration) -> Result<Duration> {
        let start = self.mark()?;
        #[expect(clippy::disallowed_methods, reason = "the main thread drives the load, outside the runtime")]
        std::thread::sleep(window);
        self.used_since(start)
    }

    fn used_since(&self, start: Mark) -> Result<Duration> {
        Ok(self.meter.cpu()?.saturating_sub(start.cpu + start.at.elapsed().mul_f64(self.idle)))
    }
}
