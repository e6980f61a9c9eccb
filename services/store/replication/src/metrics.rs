//! Counters of one host's failure detector, elections and hibernation. No series is per cluster.

use wheelhouse_runtime::Metrics;

use crate::liveness::{Verdict, Why};

#[derive(Default)]
pub struct ConsensusMetrics(Metrics);

impl ConsensusMetrics {
    pub fn all(&self) -> &Metrics {
        &self.0
    }

    pub fn verdict(&self, verdict: &Verdict) {
        let reason = match verdict {
            Verdict::Up { .. } => "up",
            Verdict::Late { .. } => "late",
            Verdict::Lost { .. } => "replica_lost",
            Verdict::Down { why: Why::Silent, .. } => "silent",
            Verdict::Down { why: Why::Unreachable, .. } => "unreachable",
            Verdict::Down { why: Why::Deaf, .. } => "deaf",
            Verdict::Down { why: Why::Restarted, .. } => "restarted",
            Verdict::Down { why: Why::Refused, .. } => "refused",
        };
        self.0.counter("wheelhouse_consensus_verdicts_total", "Verdicts of the failure detector.", &[("reason", reason)]).increment();
    }

    /// `phase` is `pre_vote` or `vote`.
    pub fn vote_requested(&self, phase: &str) {
        self.0.counter("wheelhouse_consensus_vote_requests_total", "Vote requests sent by candidates.", &[("phase", phase)]).increment();
    }

    pub fn election_won(&self) {
        self.0.counter("wheelhouse_consensus_elections_won_total", "Terms in which a replica on this host became leader.", &[]).increment();
    }

    pub fn woke(&self) {
        self.0.counter("wheelhouse_consensus_wakeups_total", "Replicas that left hibernation.", &[]).increment();
    }
}
