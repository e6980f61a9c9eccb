//! Keeps the kubelet's work on a pod and the pause for a copy of its volume apart.
//!
//! On cgroup v1, runc refuses to create, start or enter a container below a frozen cgroup. On both versions, a probe of a frozen pod times out.
//! So that work waits for the end of a pause, and a pause waits a limited time for work that has begun.

use std::sync::LazyLock;
use std::time::Duration;

use tokio::sync::{OwnedRwLockReadGuard, OwnedRwLockWriteGuard, RwLock};
use wheelhouse_runtime::WeakTable;

/// How long a pause waits for the runtime to start a sandbox or a container.
pub(crate) const START: Duration = Duration::from_secs(20);
/// How long it waits for what a user can prolong: a probe, a hook, a command or a stop. Only their beginning needs a thawed pod.
pub(crate) const COMMAND: Duration = Duration::from_secs(2);

/// By pod uid. Global, like the cgroups that it guards.
static LOCKS: LazyLock<WeakTable<String, RwLock<()>>> = LazyLock::new(WeakTable::default);

/// While it exists, the kubelet begins no work on the pod.
pub struct Paused {
    _lock: OwnedRwLockWriteGuard<()>,
}

/// While it exists, no pause of the pod begins.
pub(crate) struct Thawed {
    _lock: OwnedRwLockReadGuard<()>,
}

/// Waits for the work that has begun on a pod.
pub async fn begin(uid: &str) -> Paused {
    Paused { _lock: LOCKS.share(uid, RwLock::new(())).write_owned().await }
}

/// Waits for the end of a pod's pause.
pub(crate) async fn thawed(uid: &str) -> Thawed {
    Thawed { _lock: LOCKS.share(uid, RwLock::new(())).read_owned().await }
}

impl Thawed {
    /// Runs `work` to its end, and holds off pauses for at most `limit`.
    pub(crate) async fn run<T>(self, limit: Duration, work: impl Future<Output = T>) -> T {
        let mut work = std::pin::pin!(work);
        if let Ok(done) = tokio::time::timeout(limit, &mut work).await {
            return done;
        }
        drop(self);
        work.await
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_pause_waits_for_the_beginning_of_a_command_and_delays_only_its_own_pod() {
        let (start, seconds) = (Instant::now(), Duration::from_secs);
        let shell = thawed("a").await.run(COMMAND, sleep(seconds(100)));
        let pause = async {
            let _paused = begin("a").await;
            let began = start.elapsed();
            sleep(seconds(3)).await;
            began
        };
        let probe = async |uid| {
            sleep(seconds(1)).await;
            thawed(uid).await.run(COMMAND, async { start.elapsed() }).await
        };
        let ((), paused, own, other) = tokio::join!(shell, pause, probe("a"), probe("b"));
        assert_eq!([paused, own, other], [2, 5, 1].map(seconds));
    }
}
