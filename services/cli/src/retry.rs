//! Retries a call at a fixed interval.

use std::time::{Duration, Instant};

/// Repeats `call` after each error that `is_temporary` accepts, until `timeout` has passed. Returns the last result. A running call is not cancelled.
pub async fn within<T, E, F>(timeout: Duration, pause: Duration, call: impl Fn() -> F, is_temporary: impl Fn(&E) -> bool) -> Result<T, E>
where
    F: Future<Output = Result<T, E>>,
{
    let started = Instant::now();
    loop {
        match call().await {
            Err(error) if is_temporary(&error) && started.elapsed() < timeout => tokio::time::sleep(pause).await,
            result => return result,
        }
    }
}
