//! Measures how late a tokio runtime runs its tasks.
//!
//! A worker that computes does not poll timers or sockets, so the overshoot of a short sleep is the delay that every task on that runtime sees.

use std::time::Duration;

use crate::{Metrics, Stop, ticks};

/// Short enough to catch a stall that clients notice, long enough to cost an idle process almost nothing.
const INTERVAL: Duration = Duration::from_millis(200);

const BOUNDS: &[f64] = &[0.005, 0.02, 0.05, 0.1, 0.25, 0.5, 1.0, 2.0, 5.0];

/// Records `wheelhouse_runtime_delay_seconds` for the runtime that polls this future, until stopped.
pub async fn measure(metrics: Metrics, runtime: &'static str, mut stop: Stop) {
    let delays = metrics.histogram("wheelhouse_runtime_delay_seconds", "How late a timer's task ran.", BOUNDS, &[("runtime", runtime)]);
    loop {
        let due = ticks::next(INTERVAL);
        if stop.or(tokio::time::sleep_until(due)).await.is_none() {
            return;
        }
        delays.observe(due.elapsed().as_secs_f64());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Tasks;

    #[tokio::test(start_paused = true)]
    async fn a_stall_is_recorded_with_its_length() {
        let metrics = Metrics::default();
        let tasks = Tasks::new("test");
        tasks.spawn("delay", measure(metrics.clone(), "api", tasks.stop_signal()));
        tokio::task::yield_now().await;
        tokio::time::advance(INTERVAL + Duration::from_millis(750)).await;
        tokio::task::yield_now().await;
        let text = metrics.render();
        assert!(text.contains("wheelhouse_runtime_delay_seconds_sum{runtime=\"api\"} 0.75\n"), "{text}");
    }
}
