//! Limits how fast elections start, so that one verdict or a flapping host does not overload the remaining hosts.
//!
//! Pacing only delays a candidacy. Raft's own timers keep running, so a group with a quorum elects a leader whatever happens here.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit, watch};
use tokio::time::Instant;
use wheelhouse_runtime::shutdown::{Stop, StopHandle, stop_pair};

use crate::raft_types::Vote;

/// Elections that one host runs at a time for groups that no client is waiting for. They share disk syncs, so a batch takes milliseconds.
const IDLE_ELECTIONS: usize = 8;

/// Wait before replacing a leader that is only suspected, by the number of recent leader changes. Raft's timers would cut a longer wait short.
const BACKOFF_MILLIS: [u64; 4] = [0, 500, 1000, 2000];

/// How long a leader change counts as recent.
const RECENT: Duration = Duration::from_secs(60);

/// One host's queue of elections. Clones share it.
#[derive(Clone)]
pub struct ElectionQueue(Arc<Semaphore>);

impl Default for ElectionQueue {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(IDLE_ELECTIONS)))
    }
}

/// One replica's pacing state.
pub struct Pacing {
    queue: ElectionQueue,
    /// The group was hibernated when its leader failed, and no request has needed a leader since.
    idle: watch::Sender<bool>,
    leader_changes: Mutex<VecDeque<Instant>>,
    /// The leadership that the latest campaign set out to replace.
    campaign: Mutex<Option<(Vote, StopHandle)>>,
}

impl Pacing {
    pub fn new(queue: ElectionQueue) -> Self {
        Self { queue, idle: watch::Sender::new(false), leader_changes: Mutex::default(), campaign: Mutex::default() }
    }

    /// Registers a campaign against the leader of `vote` and stops the previous campaign.
    pub fn begin_campaign(&self, vote: Vote) -> Stop {
        let (handle, superseded) = stop_pair();
        *self.campaign.lock() = Some((vote, handle));
        superseded
    }

    pub fn has_campaigned_against(&self, vote: Vote) -> bool {
        self.campaign.lock().as_ref().is_some_and(|(latest, _)| *latest == vote)
    }

    pub fn set_idle(&self, idle: bool) {
        self.idle.send_replace(idle);
    }

    /// Waits in the host's queue while the group is idle. A group in use skips the queue and gets no permit.
    pub async fn admit(&self) -> Option<SemaphorePermit<'_>> {
        let mut idle = self.idle.subscribe();
        tokio::select! {
            biased;
            _ = idle.wait_for(|idle| !idle) => None,
            permit = self.queue.0.acquire() => permit.ok(),
        }
    }

    pub fn record_leader_change(&self) {
        let mut changes = self.leader_changes.lock();
        changes.push_front(Instant::now());
        changes.truncate(BACKOFF_MILLIS.len() - 1);
    }

    /// How long a suspected leader gets to come back.
    pub fn backoff(&self) -> Duration {
        let recent = self.leader_changes.lock().iter().filter(|at| at.elapsed() < RECENT).count();
        Duration::from_millis(BACKOFF_MILLIS[recent])
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_backoff_grows_with_leader_changes_and_expires() {
        let pacing = Pacing::new(ElectionQueue::default());
        for expected in [0, 500, 1000, 2000, 2000] {
            assert_eq!(pacing.backoff().as_millis(), expected);
            pacing.record_leader_change();
        }
        tokio::time::advance(RECENT).await;
        assert_eq!(pacing.backoff(), Duration::ZERO);
    }

    #[tokio::test]
    async fn an_idle_group_waits_in_a_full_queue_until_a_request_arrives() {
        let pacing = Pacing::new(ElectionQueue::default());
        pacing.set_idle(true);
        let _running: Vec<_> = (0..IDLE_ELECTIONS).map(|_| pacing.admit().now_or_never().flatten().unwrap()).collect();
        let mut waiting = Box::pin(pacing.admit());
        assert!(waiting.as_mut().now_or_never().is_none());
        pacing.set_idle(false);
        assert!(matches!(waiting.now_or_never(), Some(None)));
    }
}
