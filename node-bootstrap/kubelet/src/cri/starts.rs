//! Counts how the starts of sandboxes go, so that the agent notices a broken runtime without starting sandboxes of its own all the time.

use std::pin::pin;
use std::time::Duration;

use parking_lot::Mutex;

/// Several times what a sandbox takes on an idle machine.
const SLOW: Duration = Duration::from_secs(3);

/// What has become of the sandboxes that a client and its clones have asked for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SandboxStarts {
    pub succeeded: u64,
    pub failed: u64,
    /// Those that were slow while no other one started. Each may still succeed or fail.
    pub stalled: u64,
}

pub(super) async fn count<T, E>(starts: &Mutex<SandboxStarts>, start: impl Future<Output = Result<T, E>>) -> Result<T, E> {
    let (mut start, succeeded) = (pin!(start), starts.lock().succeeded);
    let result = match tokio::time::timeout(SLOW, &mut start).await {
        Ok(result) => result,
        Err(_) => {
            if starts.lock().succeeded == succeeded {
                starts.lock().stalled += 1;
            }
            start.await
        }
    };
    let mut starts = starts.lock();
    match result {
        Ok(_) => starts.succeeded += 1,
        Err(_) => starts.failed += 1,
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn after(seconds: u64, result: Result<(), ()>) -> Result<(), ()> {
        tokio::time::sleep(Duration::from_secs(seconds)).await;
        result
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_start_is_a_stall_at_once_unless_another_one_succeeds() {
        let starts = Mutex::default();
        let ended = tokio::join!(count(&starts, after(60, Ok(()))), count(&starts, after(1, Ok(()))));
        assert_eq!((ended, *starts.lock()), ((Ok(()), Ok(())), SandboxStarts { succeeded: 2, failed: 0, stalled: 0 }));

        let hanging = tokio::time::timeout(SLOW * 2, count(&starts, after(60, Ok(()))));
        let (hanging, failing) = tokio::join!(hanging, count(&starts, after(1, Err(()))));
        assert!(hanging.is_err());
        assert_eq!((failing, *starts.lock()), (Err(()), SandboxStarts { succeeded: 2, failed: 1, stalled: 1 }));
    }
}
