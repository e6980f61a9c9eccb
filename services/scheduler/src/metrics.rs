//! What the scheduler counts, under upstream's names.

use std::time::Duration;

use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::metrics::{Gauge, Histogram};

use crate::pod::DEFAULT_SCHEDULER;
use crate::queue::Waiting;

/// Upstream's buckets: from one millisecond, doubling.
const SECONDS: &[f64] = &[0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1.024, 2.048, 4.096, 8.192, 16.384];

/// kube-scheduler's buckets for a pod's whole wait: from ten milliseconds, doubling.
const POD_SECONDS: &[f64] =
    &[0.01, 0.02, 0.04, 0.08, 0.16, 0.32, 0.64, 1.28, 2.56, 5.12, 10.24, 20.48, 40.96, 81.92, 163.84, 327.68, 655.36, 1310.72, 2621.44, 5242.88];

/// The label `attempts`, by attempts minus one.
const ATTEMPTS: [&str; 15] = ["1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12", "13", "14", "15+"];

const QUEUES: [&str; 4] = ["active", "backoff", "unschedulable", "gated"];

/// Victims of one preemption.
const VICTIMS: &[f64] = &[1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0];

/// How an attempt ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Attempt {
    Scheduled,
    Unschedulable,
    /// The binding was not written.
    Error,
}

impl Attempt {
    fn as_str(self) -> &'static str {
        match self {
            Attempt::Scheduled => "scheduled",
            Attempt::Unschedulable => "unschedulable",
            Attempt::Error => "error",
        }
    }
}

#[derive(Clone)]
pub struct SchedulerMetrics {
    metrics: Metrics,
    /// Series that the host does not export for each of its clusters.
    tenant_only: Metrics,
}

impl SchedulerMetrics {
    /// Counts into `metrics`, which belong to the cluster.
    pub fn new(metrics: Metrics) -> Self {
        Self { tenant_only: metrics.clone(), metrics }
    }

    /// Counts the series that only the tenant reads into `tenant_only`.
    #[must_use]
    pub fn with_tenant_only(self, tenant_only: Metrics) -> Self {
        Self { tenant_only, ..self }
    }

    /// Creates the histograms that recording rules read, so that the first pod shows as an increase.
    pub fn declare(&self) {
        self.attempt_duration(Attempt::Scheduled);
        self.algorithm_duration();
        self.pod_duration(1);
    }

    /// A pod was bound, `took` after its first attempt began.
    pub fn scheduled(&self, attempts: u32, took: Duration) {
        self.pod_duration(attempts).observe(took.as_secs_f64());
    }

    /// An attempt to schedule a pod, from taking it up to its binding or its refusal.
    pub fn attempted(&self, attempt: Attempt, took: Duration) {
        let labels = [("result", attempt.as_str()), ("profile", DEFAULT_SCHEDULER)];
        self.metrics.counter("scheduler_schedule_attempts_total", "Attempts to schedule pods, by result.", &labels).increment();
        self.attempt_duration(attempt).observe(took.as_secs_f64());
    }

    /// A decision about one pod.
    pub fn decided(&self, took: Duration) {
        self.algorithm_duration().observe(took.as_secs_f64());
    }

    /// Pods are to make room for another.
    pub fn preempted(&self, victims: usize) {
        self.metrics.counter("scheduler_preemption_attempts_total", "Preemption attempts.", &[]).increment();
        self.metrics.histogram("scheduler_preemption_victims", "Victims selected per preemption.", VICTIMS, &[]).observe(victims as f64);
    }

    pub fn waiting(&self, waiting: Waiting) {
        let Waiting { active, backoff, unschedulable, gated } = waiting;
        for (queue, pods) in QUEUES.into_iter().zip([active, backoff, unschedulable, gated]) {
            self.queue(queue).set(pods as f64);
        }
    }

    /// The pods in all queues, as last reported.
    pub fn pending_pods(&self) -> u32 {
        QUEUES.into_iter().map(|queue| self.queue(queue).value() as u32).sum()
    }

    fn queue(&self, queue: &str) -> Gauge {
        self.metrics.gauge("scheduler_pending_pods", "Pending pods, by queue.", &[("queue", queue)])
    }

    fn attempt_duration(&self, attempt: Attempt) -> Histogram {
        let labels = [("result", attempt.as_str()), ("profile", DEFAULT_SCHEDULER)];
        let help = "Latency of a scheduling attempt in seconds, including binding.";
        self.metrics.histogram("scheduler_scheduling_attempt_duration_seconds", help, SECONDS, &labels)
    }

    fn algorithm_duration(&self) -> Histogram {
        let help = "Latency of the scheduling algorithm in seconds.";
        self.metrics.histogram("scheduler_scheduling_algorithm_duration_seconds", help, SECONDS, &[])
    }

    fn pod_duration(&self, attempts: u32) -> Histogram {
        let labels = [("attempts", ATTEMPTS[(attempts as usize).clamp(1, ATTEMPTS.len()) - 1])];
        let help = "Time from a pod's first scheduling attempt to its binding, in seconds.";
        self.tenant_only.histogram("scheduler_pod_scheduling_sli_duration_seconds", help, POD_SECONDS, &labels)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attempts_and_queues_are_told_under_upstreams_names() {
        let all = Metrics::default();
        let metrics = SchedulerMetrics::new(all.clone());
        metrics.attempted(Attempt::Scheduled, Duration::from_millis(3));
        metrics.waiting(Waiting { active: 2, backoff: 0, unschedulable: 1, gated: 0 });
        metrics.scheduled(40, Duration::from_secs(2));
        let text = all.render();
        assert!(text.contains("scheduler_pod_scheduling_sli_duration_seconds_sum{attempts=\"15+\"} 2\n"), "{text}");
        assert_eq!(metrics.pending_pods(), 3);
        assert!(text.contains("scheduler_schedule_attempts_total{result=\"scheduled\",profile=\"default-scheduler\"} 1"), "{text}");
        assert!(text.contains("scheduler_pending_pods{queue=\"active\"} 2"), "{text}");
    }
}
