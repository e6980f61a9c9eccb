//! Syncs files without occupying a worker of the runtime. A few syncs on a hung disk would otherwise stop every task, the heartbeat included.

use tokio::runtime::{Handle, RuntimeFlavor};

/// Runs `work` on this thread, after moving the thread's other tasks to another one.
pub(super) fn blocking<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ => work(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_while_the_only_worker_waits_for_the_disk() {
        let waiting = tokio::spawn(async {
            let (recover, recovered) = std::sync::mpsc::channel();
            tokio::spawn(async move { recover.send(()) });
            blocking(|| recovered.recv())
        });
        waiting.await.unwrap().unwrap();
    }
}
