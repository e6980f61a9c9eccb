//! A controller's work queue, measured under client-go's `workqueue_*` names.

use std::collections::VecDeque;
use std::ops::{Deref, DerefMut};
use std::time::Instant;

use wheelhouse_base::Timestamp;
use wheelhouse_client::queue::WorkQueue;
use wheelhouse_kinds::view::Key;
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::metrics::{Counter, Gauge, Histogram};

/// client-go's buckets: from ten nanoseconds, times ten.
const SECONDS: &[f64] = &[1e-8, 1e-7, 1e-6, 1e-5, 1e-4, 0.001, 0.01, 0.1, 1.0, 10.0];

/// The series of one controller.
pub struct QueueSeries {
    adds: Counter,
    depth: Gauge,
    waits: Histogram,
}

impl QueueSeries {
    /// Finds the series in `metrics`, or creates them at zero.
    pub fn of(metrics: &Metrics, controller: &str) -> Self {
        let labels = [("name", controller)];
        Self {
            adds: metrics.counter("workqueue_adds_total", "Keys that entered a controller's queue.", &labels),
            depth: metrics.gauge("workqueue_depth", "Keys that wait in a controller's queue.", &labels),
            waits: metrics.histogram("workqueue_queue_duration_seconds", "Time that a key waited in the queue, in seconds.", SECONDS, &labels),
        }
    }
}

/// A [`WorkQueue`] whose `add`, `pop` and `done` are measured. Its other methods do not change which keys are ready.
#[derive(Default)]
pub(crate) struct MeteredQueue {
    queue: WorkQueue<Key>,
    /// When each ready key became ready, in the queue's order.
    ready_since: VecDeque<Instant>,
    target: Option<(Metrics, &'static str)>,
    /// Created with the first key: most controllers of a small cluster never get one.
    series: Option<QueueSeries>,
}

impl MeteredQueue {
    pub fn count_into(&mut self, metrics: &Metrics, controller: &'static str) {
        self.target = Some((metrics.clone(), controller));
    }

    pub fn add(&mut self, key: Key) {
        self.queue.add(key);
        self.count_new(self.queue.len());
    }

    pub fn done(&mut self, key: &Key) {
        self.queue.done(key);
        self.count_new(self.queue.len());
    }

    pub fn pop(&mut self, now: Timestamp) -> Option<Key> {
        let key = self.queue.pop(now)?;
        // Timers that were due have added keys.
        self.count_new(self.queue.len() + 1);
        if let (Some(series), Some(since)) = (&self.series, self.ready_since.pop_front()) {
            series.depth.add(-1.0);
            series.waits.observe(since.elapsed().as_secs_f64());
        }
        Some(key)
    }

    /// Counts the keys that have brought the ready ones to `ready`.
    fn count_new(&mut self, ready: usize) {
        let new = ready.saturating_sub(self.ready_since.len());
        let Some((metrics, controller)) = self.target.as_ref().filter(|_| new > 0) else { return };
        let series = self.series.get_or_insert_with(|| QueueSeries::of(metrics, controller));
        series.adds.add(new as u64);
        series.depth.add(new as f64);
        self.ready_since.resize(ready, Instant::now());
    }
}

impl Deref for MeteredQueue {
    type Target = WorkQueue<Key>;

    fn deref(&self) -> &Self::Target {
        &self.queue
    }
}

impl DerefMut for MeteredQueue {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.queue
    }
}

/// The series outlive a leadership, and its keys do not.
impl Drop for MeteredQueue {
    fn drop(&mut self) {
        if let Some(series) = &self.series {
            series.depth.add(-(self.ready_since.len() as f64));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_that_becomes_ready_counts_once_and_the_depth_ends_with_the_queue() {
        let (metrics, mut queue, now) = (Metrics::default(), MeteredQueue::default(), Timestamp::from_secs(100));
        queue.count_into(&metrics, "a");
        let figures = || {
            let series = QueueSeries::of(&metrics, "a");
            (series.adds.value(), series.depth.value() as i64)
        };
        let key = Key::new("a", "b");
        queue.add(key.clone());
        queue.add(key.clone());
        queue.add_at(Key::new("a", "later"), now);
        assert_eq!(figures(), (1, 1));
        assert_eq!(queue.pop(now), Some(key.clone()));
        queue.add(key.clone());
        queue.done(&key);
        assert_eq!(figures(), (3, 2));
        assert!(metrics.render().contains("workqueue_queue_duration_seconds_count{name=\"a\"} 1\n"));
        drop(queue);
        assert_eq!(figures(), (3, 0));
    }
}
