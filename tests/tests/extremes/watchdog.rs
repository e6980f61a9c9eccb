//! Runs a cluster on one thread, and ends the process if that thread takes too much memory or time, or if a task panics.
//!
//! A runaway reconcile cannot be cancelled, so a failure cannot be an ordinary panic of the test.

use std::cell::OnceCell;
use std::io::Write;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Once};
use std::time::Duration;

use anyhow::Result;
use parking_lot::Mutex;
use rustix::time::{ClockId, clock_gettime};
use wheelhouse_client::Client;
use wheelhouse_heap::{Account, Charged, halt_beyond};
use wheelhouse_store::{MemoryStore, Store};
use wheelhouse_tests::extremes::starts;

use crate::cluster;

/// For the cluster at rest, its plans and its requests.
const BASE_BYTES: u64 = 64 << 20;

/// Stored objects are also cached in decoded form, where a list of small structs takes many times its JSON.
const BYTES_PER_STORED_BYTE: u64 = 32;

/// The allocator halts the thread here, however much is stored and however late the watchdog is.
const MAX_BYTES: u64 = 768 << 20;

/// The clock is read before each reconcile and each request. This much processor time may pass between two readings.
const MAX_STEP: Duration = Duration::from_secs(3);

/// A seed usually takes less than a second.
const MAX_CPU_TIME: Duration = Duration::from_secs(60);

const INTERVAL: Duration = Duration::from_millis(5);

/// Unoptimised futures are large.
const STACK_BYTES: usize = 16 << 20;

thread_local! {
    /// Where the panics of this thread's tasks are recorded.
    static WATCHED: OnceCell<Arc<Watched>> = const { OnceCell::new() };
}

#[derive(Default)]
struct Watched {
    store: Arc<MemoryStore>,
    account: Account,
    readings: Arc<AtomicU64>,
    halted: Arc<AtomicBool>,
    failure: Mutex<Option<String>>,
    scenario: Arc<Mutex<String>>,
}

/// Calls `play` with a new cluster, and with a place for the scenario that a failure prints. Returns what it cost.
pub fn watch(seed: u64, play: impl AsyncFnOnce(Client, Arc<Mutex<String>>) -> Result<()> + Send + 'static) -> String {
    // Processor time is that of the process, in which `cargo test` runs all tests.
    static ALONE: Mutex<()> = Mutex::new(());
    let _alone = ALONE.lock();
    record_panics();
    LazyLock::force(&cluster::SHARED);
    starts();

    let watched = Arc::new(Watched::default());
    *watched.scenario.lock() = format!("seed {seed}, which was still being drawn");
    let own = watched.clone();
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(move || own.run(play)).expect("the thread starts");

    let began = cpu_time();
    let (mut step, mut peak, mut stored) = ((0, began), 0, 0);
    loop {
        let is_finished = thread.is_finished();
        let (now, used, readings) = (cpu_time(), watched.account.bytes(), watched.readings.load(Ordering::Relaxed));
        let memory = watched.store.snapshot().memory();
        // Caches and plans outlive a deleted object for a moment.
        stored = stored.max(memory.live);
        peak = peak.max(used);
        if readings != step.0 {
            step = (readings, now);
        }
        let budget = BASE_BYTES + BYTES_PER_STORED_BYTE * stored + 2 * memory.history;
        if let Some(failure) = watched.failure.lock().take() {
            watched.fail(seed, &failure);
        } else if used > budget || watched.halted.load(Ordering::Relaxed) {
            watched.fail(seed, &format!("the cluster takes over {} MiB, and stores {} KiB", budget.min(MAX_BYTES) >> 20, stored >> 10));
        } else if now - step.1 > MAX_STEP {
            watched.fail(seed, &format!("a reconcile or a request has computed for {MAX_STEP:?} without ending"));
        } else if now - began > MAX_CPU_TIME {
            watched.fail(seed, &format!("the controllers have not come to rest in {MAX_CPU_TIME:?} of processor time"));
        } else if is_finished {
            return format!("{} of {} MiB in {:.2?}", peak >> 20, budget >> 20, now - began);
        }
        std::thread::park_timeout(INTERVAL);
    }
}

/// Of this process. Unlike the wall clock, it does not depend on the machine's load.
pub fn cpu_time() -> Duration {
    clock_gettime(ClockId::ProcessCPUTime).try_into().expect("the time is not negative")
}

impl Watched {
    fn run(self: Arc<Self>, play: impl AsyncFnOnce(Client, Arc<Mutex<String>>) -> Result<()>) {
        WATCHED.with(|watched| drop(watched.set(self.clone())));
        self.account.charge_thread();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().expect("the runtime starts");
        let playing = async {
            let client = cluster::start(self.store.clone(), self.readings.clone()).await?;
            // The test's own objects and requests do not count. The API server bounds those by their size.
            Charged::new(None, Box::pin(play(client, self.scenario.clone()))).await
        };
        if let Err(error) = halt_beyond(MAX_BYTES, self.halted.clone(), || runtime.block_on(playing)) {
            self.failure.lock().get_or_insert(format!("{error:#}"));
        }
    }

    fn fail(&self, seed: u64, why: &str) -> ! {
        let replay = format!("WHEELHOUSE_SEEDS={seed}..{} make suite NAME=extremes", seed + 1);
        // The test harness would lose what `eprintln!` writes.
        let _ = writeln!(std::io::stderr(), "FAILED: {why:.4000}\n{}\nreplay it with: {replay}", self.scenario.lock());
        std::process::exit(1)
    }
}

/// The runtime catches a task's panic, and the controllers only log it.
fn record_panics() {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        let print = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            print(panic);
            if let Some(watched) = WATCHED.with(|watched| watched.get().cloned()) {
                watched.failure.lock().get_or_insert(panic.to_string());
            }
        }));
    });
}
