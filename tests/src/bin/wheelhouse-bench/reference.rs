//! Measures the machine's speed during a load.
//!
//! A virtual core that shares its physical one with another machine is sometimes half as fast, for seconds or minutes, and CPU times follow. So a
//! thread times a fixed task throughout. The task fits the first-level cache and is warmed up, so the servers' own cache misses do not slow it.
//! For the same reason it misses other machines' use of the shared cache and memory.

use std::hint::black_box;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use anyhow::Result;
use rustix::time::{ClockId, clock_gettime};
use serde_json::{Value, json};

/// The task then takes under 1 % of a core.
const INTERVAL: Duration = Duration::from_millis(50);
const WARM_UP_ROUNDS: usize = 4;
const TIMED_ROUNDS: usize = 16;

/// Runs `load`, and returns the task's typical time while the servers worked. `cpu` reads their CPU time so far.
pub fn during<T>(cpu: impl Fn() -> Result<Duration> + Send, load: impl FnOnce() -> Result<T>) -> Result<(T, Duration)> {
    let (running, ended) = mpsc::channel::<()>();
    std::thread::scope(|scope| {
        let sampler = scope.spawn(move || {
            let (mut samples, mut before) = (Vec::new(), cpu()?);
            while ended.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                let now = cpu()?;
                samples.push((now.saturating_sub(before), time_task()?));
                before = now;
            }
            anyhow::Ok(typical(&samples))
        });
        let output = load();
        drop(running);
        let typical = sampler.join().expect("the sampler does not panic");
        Ok((output?, typical?))
    })
}

/// Encodes and decodes a small object, as the servers mostly do.
fn time_task() -> Result<Duration> {
    let container = json!({"name": "main", "image": "app:1", "env": [{"name": "A", "value": "1"}], "ports": [{"containerPort": 80}]});
    let object = json!({"metadata": {"name": "reference", "labels": {"app": "reference"}}, "spec": {"containers": [&container, &container]}});
    let rounds =
        |count| (0..count).try_for_each(|_| serde_json::from_str::<Value>(&black_box(&object).to_string()).map(|read| drop(black_box(read))));
    let thread_time = || Duration::try_from(clock_gettime(ClockId::ThreadCPUTime));
    rounds(WARM_UP_ROUNDS)?;
    let began = thread_time()?;
    rounds(TIMED_ROUNDS)?;
    Ok(thread_time()?.saturating_sub(began))
}

/// Takes the servers' CPU time and the task's time in each interval. The result is their whole CPU time, divided by the tasks that it was worth.
fn typical(samples: &[(Duration, Duration)]) -> Duration {
    let tasks: f64 = samples.iter().map(|(cpu, task)| cpu.div_duration_f64(*task)).sum();
    let cpu: Duration = samples.iter().map(|(cpu, _)| *cpu).sum();
    if tasks > 0.0 { cpu.div_f64(tasks) } else { Duration::ZERO }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_intervals_in_which_the_servers_worked_count() {
        let samples = [(10, 1), (20, 2), (0, 9)].map(|(cpu, task)| (Duration::from_secs(cpu), Duration::from_secs(task)));
        assert_eq!([typical(&samples), typical(&[])], [Duration::from_millis(1500), Duration::ZERO]);
    }
}
