//! Closes client connections to a host whose process has stopped responding.
//!
//! The kernel of a frozen process still acknowledges TCP keepalives, so its watches would stay open and empty for ever. The host's routes stream
//! does time out. That alone is no proof, since only the control network may have failed: a connection stays if the host sends anything on it, and
//! all stay if the host completes a handshake or its stream comes back.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use wheelhouse_base::HostName;

/// Time for the routes stream to reconnect. With the stream's timeout and the spread, connections close 10 to 15 s after the host fell silent.
const GRACE: Duration = Duration::from_secs(5);

/// Connections close at random times within this span, so that their clients do not all reconnect at once.
const SPREAD_MILLIS: u64 = 5000;

/// Which hosts are silent.
#[derive(Default)]
pub struct SilentHosts(Mutex<HashMap<HostName, watch::Sender<bool>>>);

impl SilentHosts {
    pub fn set(&self, host: &HostName, silent: bool) {
        self.0.lock().entry(host.clone()).or_default().send_if_modified(|state| std::mem::replace(state, silent) != silent);
    }

    /// Resolves when a connection to `host` should be closed. The connection sets `received` whenever the host sends on it.
    pub async fn until_dead(&self, host: &HostName, received: &AtomicBool) {
        let mut silent = self.0.lock().entry(host.clone()).or_default().subscribe();
        while silent.wait_for(|silent| *silent).await.is_ok() {
            received.store(false, Ordering::Relaxed);
            let grace = GRACE + Duration::from_millis(RandomState::new().hash_one(host) % SPREAD_MILLIS);
            if tokio::time::timeout(grace, silent.changed()).await.is_err() && !received.load(Ordering::Relaxed) {
                return;
            }
        }
    }

    /// Drops the entries that no connection uses, except those of other silent hosts.
    pub fn forget(&self, forgotten: &HostName) {
        self.0.lock().retain(|host, state| state.receiver_count() > 0 || (host != forgotten && *state.borrow()));
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    const LONGEST: Duration = Duration::from_secs(10);

    #[tokio::test(start_paused = true)]
    async fn a_connection_closes_only_while_both_it_and_its_host_are_silent() {
        let hosts = SilentHosts::default();
        let host: HostName = "a".parse().unwrap();
        let received = AtomicBool::new(false);
        let mut dead = Box::pin(hosts.until_dead(&host, &received));
        hosts.set(&"b".parse().unwrap(), true);
        assert!(timeout(2 * LONGEST, &mut dead).await.is_err(), "another host is silent");

        hosts.set(&host, true);
        for _ in 0..10 {
            assert!(timeout(GRACE / 2, &mut dead).await.is_err(), "the connection carries data");
            received.store(true, Ordering::Relaxed);
        }
        hosts.set(&host, false);
        assert!(timeout(3 * LONGEST, &mut dead).await.is_err(), "the host is back");

        hosts.set(&host, true);
        hosts.forget(&host);
        assert!(timeout(GRACE / 2, &mut dead).await.is_err(), "a forgotten host's connections get the same time");
        assert!(timeout(LONGEST, &mut dead).await.is_ok());

        drop(dead);
        ["a", "b"].into_iter().for_each(|name| hosts.forget(&name.parse().unwrap()));
        assert!(hosts.0.lock().is_empty());
    }
}
