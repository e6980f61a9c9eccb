//! Ends connections at a shutdown, each at a moment when it carries nothing.
//!
//! The endpoint cannot see requests inside TLS, so a pause is its only sign that none is in flight. Clients such as watches never close by themselves.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;

/// The connections that opened since the last [`close_idle`](Self::close_idle). The value is the pause after which they close.
#[derive(Default)]
pub(crate) struct Drain(Mutex<watch::Sender<Option<Duration>>>);

/// Held by a connection until it ends.
pub(crate) struct Member(watch::Receiver<Option<Duration>>);

impl Drain {
    pub fn join(&self) -> Member {
        Member(self.0.lock().subscribe())
    }

    /// Closes each connection that is open now once it has been idle for `pause`, and waits up to `limit` for the last one.
    /// Connections that open meanwhile are left to the next call.
    pub async fn close_idle(&self, pause: Duration, limit: Duration) {
        let open = std::mem::take(&mut *self.0.lock());
        open.send_replace(Some(pause));
        // The caller ends the rest.
        let _ = tokio::time::timeout(limit, open.closed()).await;
    }
}

impl Member {
    /// Resolves when the connection should close. The connection sets `carried` whenever it carries bytes.
    pub async fn until_idle(&mut self, carried: &AtomicBool) {
        let pause = self.0.wait_for(Option::is_some).await.ok().and_then(|pause| *pause);
        let Some(pause) = pause else { return };
        loop {
            carried.store(false, Ordering::Relaxed);
            tokio::time::sleep(pause).await;
            if !carried.load(Ordering::Relaxed) {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, sleep};

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// A connection that carries bytes for the first `busy_seconds`. Returns after how many seconds it closed.
    fn connection(drain: &Drain, busy_seconds: u32) -> tokio::task::JoinHandle<u64> {
        let (mut member, began) = (drain.join(), Instant::now());
        tokio::spawn(async move {
            let carried = AtomicBool::new(false);
            let traffic = async {
                sleep(SECOND / 2).await;
                for _ in 0..busy_seconds {
                    carried.store(true, Ordering::Relaxed);
                    sleep(SECOND).await;
                }
            };
            tokio::join!(traffic, member.until_idle(&carried));
            began.elapsed().as_secs()
        })
    }

    #[tokio::test(start_paused = true)]
    async fn a_drain_lasts_until_the_connections_from_before_it_were_idle() {
        let (drain, began) = (Drain::default(), Instant::now());
        let (idle, busy) = (connection(&drain, 0), connection(&drain, 5));
        let ((), later) = tokio::join!(drain.close_idle(2 * SECOND, 30 * SECOND), async {
            sleep(SECOND).await;
            (connection(&drain, 0), connection(&drain, 100))
        });
        assert_eq!((idle.await.unwrap(), busy.await.unwrap(), began.elapsed().as_secs()), (2, 8, 8));

        drain.close_idle(SECOND, 3 * SECOND).await;
        assert_eq!((later.0.await.unwrap(), later.1.is_finished(), began.elapsed().as_secs()), (8, false, 11));
    }
}
