//! Tries a connection's replicas in order, without waiting for one that hangs.
//!
//! A host can accept connections and send its beats while its handshakes hang. Clients give up after ten seconds, so waiting for the
//! handshake's timeout would fail them. Asking two replicas is safe: each receives only the ClientHello, and only one answer reaches the client.

use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};
use tokio::time::timeout;

/// After this time the next replica is tried as well. It is long enough that a busy replica's handshakes are rarely doubled.
const HEDGE_AFTER: Duration = Duration::from_secs(2);

pub(crate) struct Answer<T> {
    pub value: T,
    /// The attempt that succeeded.
    pub winner: usize,
    /// Earlier attempts that had not ended yet.
    pub overtaken: Vec<usize>,
}

/// Makes the attempts `0..count` until one succeeds. Each starts when all before it have failed, or, if it `may_overtake`, when they are slow.
pub(crate) async fn first_answer<T, F>(count: usize, may_overtake: impl Fn(usize) -> bool, attempt: impl Fn(usize) -> F) -> Option<Answer<T>>
where
    F: Future<Output = Option<T>>,
{
    let (mut running, mut open, mut next) = (FuturesUnordered::new(), Vec::new(), 0);
    loop {
        if next < count && (open.is_empty() || may_overtake(next)) {
            let (number, started) = (next, attempt(next));
            running.push(async move { (number, started.await) });
            open.push(number);
            next += 1;
        }
        let Ok(ended) = timeout(HEDGE_AFTER, running.next()).await else { continue };
        match ended? {
            (winner, Some(value)) => return Some(Answer { value, winner, overtaken: open.into_iter().filter(|other| *other < winner).collect() }),
            (failed, None) => open.retain(|other| *other != failed),
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, sleep};

    use super::*;

    /// Each replica takes some seconds, and then answers or fails. Returns the winner, those that it overtook, and the seconds.
    async fn race(replicas: &[(u64, bool)], may_overtake: bool) -> (Option<(usize, Vec<usize>)>, u64) {
        let began = Instant::now();
        let attempt = |number: usize| async move {
            let (seconds, answers) = replicas[number];
            sleep(Duration::from_secs(seconds)).await;
            answers.then_some(())
        };
        let answer = first_answer(replicas.len(), |_| may_overtake, attempt).await;
        (answer.map(|answer| (answer.winner, answer.overtaken)), began.elapsed().as_secs())
    }

    #[tokio::test(start_paused = true)]
    async fn a_replica_that_hangs_costs_two_seconds_if_another_is_ready() {
        assert_eq!(race(&[(1, true), (0, true)], true).await, (Some((0, vec![])), 1));
        assert_eq!(race(&[(0, false), (10, false), (0, true)], true).await, (Some((2, vec![1])), 2));
        assert_eq!(race(&[(3, true), (10, false)], true).await, (Some((0, vec![])), 3), "a slow replica can still win");
        assert_eq!(race(&[(10, false), (0, true)], false).await, (Some((1, vec![])), 10));
        assert_eq!(race(&[(10, false), (10, false)], true).await, (None, 12));
        assert_eq!(race(&[], true).await, (None, 0));
    }
}
