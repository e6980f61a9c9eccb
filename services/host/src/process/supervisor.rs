//! The thread that guards the process against its clusters.
//!
//! A cluster that runs away may occupy every worker of the API's runtime, so the memory guard and the watch for runaways have their own.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use wheelhouse_runtime::StopHandle;
use wheelhouse_runtime::shutdown::stop_pair;

use crate::host::{Host, memory};
use crate::runaways::watch;

/// Dropping it ends the thread.
pub(super) struct Supervisor {
    stop: StopHandle,
    thread: Option<JoinHandle<()>>,
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        self.stop.stop();
        // The thread shares the database, which must not close while the process exits.
        self.thread.take().map(JoinHandle::join);
    }
}

/// Starts the thread. It ends the process if a controller's thread is lost.
pub(super) fn start(host: Arc<Host>, drain: Duration) -> std::io::Result<Supervisor> {
    let (stop, stopped) = stop_pair();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let supervising = async move {
        tokio::select! {
            biased;
            () = memory::guard::run(Arc::clone(&host), stopped) => {}
            () = watch::store_strikes(Arc::clone(&host)) => {}
            () = watch::until_restart(&host) => {
                tracing::error!("a controller does not return; exiting so that a restart frees its thread and its memory");
                super::drain(&host, drain).await;
            }
        }
        host.runaways.suspect(None);
        host.runaways.has_lost_thread()
    };
    let run = move || {
        // The runtime's shutdown would wait for a lost thread. And after a panic here, nothing would guard the memory.
        if catch_unwind(AssertUnwindSafe(|| runtime.block_on(supervising))).unwrap_or(true) {
            std::process::exit(1);
        }
    };
    let thread = std::thread::Builder::new().name("supervisor".to_owned()).spawn(run)?;
    Ok(Supervisor { stop, thread: Some(thread) })
}
