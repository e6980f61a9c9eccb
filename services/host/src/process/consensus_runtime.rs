//! The tokio runtime reserved for Raft, the failure detector and the connections between hosts.
//!
//! tokio cannot preempt a task, but the kernel can preempt a thread. On their own threads, heartbeats stay on time however long a tenant's request
//! computes. Nothing that decodes or validates API objects may run here.

use std::io;
use std::num::NonZero;
use std::time::Duration;

use rustix::process::{getpriority_process, setpriority_process};
use tokio::runtime::{Builder, Handle, Runtime};

/// With more than one thread, most wake-ups of a task also wake a second thread, which costs more than the task. Long work, such as a compaction,
/// hands the runtime to a spare thread meanwhile.
const CORES_PER_THREAD: usize = 2;

/// Added to the process's nice value: three times the scheduler weight of its other threads.
const NICE_OFFSET: i32 = -5;

/// How long dropping the runtime waits for a thread that is still loading a snapshot.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// Shuts down when dropped, also inside another runtime.
pub struct ConsensusRuntime {
    handle: Handle,
    runtime: Option<Runtime>,
}

impl ConsensusRuntime {
    pub fn start() -> io::Result<Self> {
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        let nice = getpriority_process(None)? + NICE_OFFSET;
        let runtime = Builder::new_multi_thread()
            .worker_threads((cores / CORES_PER_THREAD).max(1))
            .thread_name("consensus")
            .on_thread_start(move || {
                // On Linux this affects only the calling thread. It needs CAP_SYS_NICE or RLIMIT_NICE.
                if let Err(error) = setpriority_process(None, nice) {
                    tracing::debug!(%error, "consensus thread keeps the default priority");
                }
            })
            .enable_all()
            .build()?;
        Ok(Self { handle: runtime.handle().clone(), runtime: Some(runtime) })
    }

    pub fn handle(&self) -> &Handle {
        &self.handle
    }

    /// Calls `build` with this runtime as the current one, so that the tasks and sockets it creates belong to it.
    pub fn enter<T>(&self, build: impl FnOnce() -> T) -> T {
        let _entered = self.handle.enter();
        build()
    }
}

impl Drop for ConsensusRuntime {
    fn drop(&mut self) {
        let Some(runtime) = self.runtime.take() else { return };
        // tokio refuses to wait for a shutdown on a thread that runs async code.
        std::thread::scope(|scope| {
            scope.spawn(|| runtime.shutdown_timeout(SHUTDOWN_TIMEOUT));
        });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use wheelhouse_base::{ClusterId, HostName, ReplicaId, SystemClock};
    use wheelhouse_mvcc::{Command, Txn};
    use wheelhouse_replication::{GroupManager, HostParts, MemoryNetwork, ReplicaSpec, Start};
    use wheelhouse_rocks::MemoryDisk;
    use wheelhouse_rocks::{DataKey, HostDisk};
    use wheelhouse_store::Store;

    use super::*;

    #[tokio::test]
    async fn a_group_leaves_no_task_on_the_runtime_that_starts_and_uses_it() {
        let consensus = ConsensusRuntime::start().unwrap();
        let host: HostName = "a".parse().unwrap();
        let groups = consensus.enter(|| {
            let disk = HostDisk::simulated(&MemoryDisk::default());
            let transport = MemoryNetwork::default().host(host.clone());
            GroupManager::new(HostParts { host: host.clone(), disk, transport, clock: Arc::new(SystemClock) })
        });
        let start = Start::Found { voters: vec![(ReplicaId(1), host)] };
        let spec = ReplicaSpec { cluster: ClusterId::system(), replica: ReplicaId(1), key: DataKey::random(), start };
        let store = groups.start(spec).await.unwrap();
        store.commit(Command::Txn { txn: Txn::default().put("/a", "1"), fence: None }).await.unwrap();
        assert_eq!(store.barrier().await.unwrap().len(), 1);
        assert_eq!(Handle::current().metrics().num_alive_tasks(), 0);
        groups.shutdown().await;
    }
}
