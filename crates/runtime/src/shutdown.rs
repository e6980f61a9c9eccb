//! Asking work to end. A [`Stop`] is what work watches, a [`StopHandle`] what its owner pulls.

use tokio_util::sync::CancellationToken;

/// Resolves once its handle was pulled or dropped. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Stop(CancellationToken);

/// Dropping it stops what watches it.
#[derive(Debug)]
pub struct StopHandle(CancellationToken);

/// A handle and what it stops.
pub fn stop_pair() -> (StopHandle, Stop) {
    let token = CancellationToken::new();
    (StopHandle(token.clone()), Stop(token))
}

impl StopHandle {
    pub fn stop(&self) {
        self.0.cancel();
    }
}

impl Drop for StopHandle {
    fn drop(&mut self) {
        self.stop();
    }
}

impl Stop {
    pub fn is_stopped(&self) -> bool {
        self.0.is_cancelled()
    }

    /// Cancel-safe.
    pub async fn stopped(&mut self) {
        self.0.cancelled().await;
    }

    /// Runs `work` until it ends or is told to stop; `None` when it was stopped.
    pub async fn or<T>(&mut self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = self.stopped() => None,
            done = work => Some(done),
        }
    }
}

/// Resolves at the first SIGTERM or SIGINT.
pub async fn requested() -> std::io::Result<()> {
    listen()?.await;
    Ok(())
}

/// Like [`requested`], but handles the signals from this call on instead of from the first poll. Needs a tokio runtime.
pub fn listen() -> std::io::Result<impl Future<Output = ()>> {
    use tokio::signal::unix::{SignalKind, signal};
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    Ok(async move {
        tokio::select! {
            _ = terminate.recv() => tracing::info!(signal = "SIGTERM", "shutting down"),
            _ = interrupt.recv() => tracing::info!(signal = "SIGINT", "shutting down"),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn pulling_and_dropping_both_stop() {
        let (handle, mut stop) = stop_pair();
        assert!(!stop.is_stopped());
        handle.stop();
        stop.stopped().await;
        assert_eq!(stop.or(std::future::pending::<()>()).await, None);
        let (handle, mut stop) = stop_pair();
        assert_eq!(stop.or(async { 7 }).await, Some(7));
        drop(handle);
        stop.stopped().await;
        assert!(stop.is_stopped());
    }
}
