//! A first-in, first-out limit on concurrent work, which slow work cannot block.

use std::time::Duration;

use tokio::sync::Semaphore;

pub(super) struct Turns {
    permits: Semaphore,
    max_turn: Duration,
}

impl Turns {
    /// Work stops counting towards `at_once` after `max_turn`.
    pub fn new(at_once: usize, max_turn: Duration) -> Self {
        Self { permits: Semaphore::new(at_once), max_turn }
    }

    /// Waits for a turn, and then runs the work that `start` returns to its end.
    pub async fn run<F: Future>(&self, start: impl FnOnce() -> F) -> F::Output {
        let turn = self.permits.acquire().await.expect("the semaphore is never closed");
        let mut work = Box::pin(start());
        if let Ok(output) = tokio::time::timeout(self.max_turn, &mut work).await {
            return output;
        }
        drop(turn);
        work.await
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use tokio::time::{Instant, sleep};

    use super::*;

    /// Takes the seconds that each piece of work needs, and returns the second at which each ends.
    async fn ends(seconds: &[u64]) -> Vec<u64> {
        let (turns, began) = (Turns::new(2, Duration::from_secs(10)), Instant::now());
        let work = async |seconds: &u64| {
            turns.run(|| sleep(Duration::from_secs(*seconds))).await;
            began.elapsed().as_secs()
        };
        join_all(seconds.iter().map(work)).await
    }

    #[tokio::test(start_paused = true)]
    async fn work_starts_in_order_when_a_turn_is_free() {
        assert_eq!(ends(&[2, 3, 2, 2]).await, [2, 3, 4, 5]);
    }

    #[tokio::test(start_paused = true)]
    async fn slow_work_finishes_but_gives_up_its_turn() {
        assert_eq!(ends(&[100, 100, 1]).await, [100, 100, 11]);
    }
}
