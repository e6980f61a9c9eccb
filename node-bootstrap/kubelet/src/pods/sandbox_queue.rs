//! Limits how many sandboxes are created at once, in order of arrival.

use std::time::Duration;

use tokio::sync::Semaphore;

/// A creation that takes longer continues without its slot, so that sandboxes that hang do not block the node.
const MAX_HOLD: Duration = Duration::from_secs(5);

/// Waits for a slot, and then runs `create` to its end.
pub(super) async fn run<T>(slots: &Semaphore, create: impl Future<Output = T>) -> T {
    let mut create = std::pin::pin!(create);
    let slot = slots.acquire().await;
    if let Ok(created) = tokio::time::timeout(MAX_HOLD, &mut create).await {
        return created;
    }
    drop(slot);
    create.await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_long_queue_keeps_its_order_and_passes_a_hanging_sandbox() {
        let slots = Semaphore::new(1);
        let start = tokio::time::Instant::now();
        let creations = [4, 4, 100, 4].map(|seconds| {
            run(&slots, async move {
                tokio::time::sleep(Duration::from_secs(seconds)).await;
                start.elapsed().as_secs()
            })
        });
        assert_eq!(futures::future::join_all(creations).await, [4, 8, 108, 17]);
    }
}
