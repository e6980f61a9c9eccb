//! Runs a controller's large plans a few at a time.
//!
//! If thirty large Deployments grew side by side, each would take thirty times as long, and its status and endpoints would be rewritten all the
//! while. In turn they finish no later, and small plans do not queue behind all of them.

use std::time::Duration;

use tokio::sync::Semaphore;

/// A plan with this many operations is large. It fills the executor on its own.
const LARGE: usize = 100;
/// The second one keeps the executor busy while the first finishes.
const AT_ONCE: usize = 2;
/// A plan stops counting after this long, so that one behind a slow webhook does not block the others.
const MAX_TURN: Duration = Duration::from_secs(10);

/// A first-in, first-out queue of large plans.
pub struct BulkTurns(Semaphore);

impl Default for BulkTurns {
    fn default() -> Self {
        Self(Semaphore::new(AT_ONCE))
    }
}

impl BulkTurns {
    /// Runs `work`, which executes this many operations. A small plan does not wait.
    pub(super) async fn run<F: Future>(&self, operations: usize, work: F) -> F::Output {
        let mut work = std::pin::pin!(work);
        if operations >= LARGE {
            let _turn = self.0.acquire().await.expect("the semaphore is never closed");
            if let Ok(output) = tokio::time::timeout(MAX_TURN, &mut work).await {
                return output;
            }
        }
        work.await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tokio::time::{Instant, sleep};

    use super::*;

    /// Takes each plan's operations and seconds, and returns the second at which each ends.
    async fn ends(plans: &[(usize, u64)]) -> Vec<u64> {
        let (turns, began) = (Arc::new(BulkTurns::default()), Instant::now());
        let mut running = Vec::new();
        for &(operations, seconds) in plans {
            let (turns, work) = (turns.clone(), async move { sleep(Duration::from_secs(seconds)).await });
            running.push(tokio::spawn(async move {
                turns.run(operations, work).await;
                began.elapsed().as_secs()
            }));
        }
        let mut ends = Vec::new();
        for plan in running {
            ends.push(plan.await.unwrap());
        }
        ends
    }

    #[tokio::test(start_paused = true)]
    async fn large_plans_take_turns_and_small_ones_pass_them() {
        assert_eq!(ends(&[(500, 2), (500, 3), (500, 2), (LARGE, 2), (LARGE - 1, 1)]).await, [2, 3, 4, 5, 1]);
    }

    #[tokio::test(start_paused = true)]
    async fn slow_plans_finish_but_give_up_their_turns() {
        assert_eq!(ends(&[(500, 100), (500, 100), (500, 1)]).await, [100, 100, 11]);
    }
}
