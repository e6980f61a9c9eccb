//! Drops an unused state from memory, and reads it back at its next use.
//!
//! ```text
//! Loaded ── unload: flush, wait for the disk, nothing applied meanwhile ──▶ Unloaded
//!    ▲                                                                         │
//!    └──────────── a reader, an entry to apply, a snapshot to send ────────────┘
//! ```
//!
//! Raft keeps running and does not notice. The disk's copy cannot change while the state is unloaded, because everything that changes it loads
//! the state first. Loading is what a restart does, and a replica that fails at it faults.

use std::io;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::MutexGuard;
use wheelhouse_mvcc::State;
use wheelhouse_runtime::metrics::Histogram;

use super::{Inner, Machine, position};
use crate::blocking::blocking;

/// A larger state stays in memory, because reading it back would delay a request too long.
const MAX_BYTES: u64 = 16 << 20;

/// The same for the number of records and revisions of history.
const MAX_ITEMS: usize = 16_000;

/// Where a machine's state is.
pub(super) enum Residence {
    Loaded,
    /// Loaded, and must stay so: a snapshot is replacing the disk's copy.
    Pinned,
    /// Only on disk. The machine holds an empty state in its place.
    Unloaded {
        load_seconds: Histogram,
    },
}

impl Machine {
    /// Drops the state from memory, unless it is too large or is changing. Returns whether it did.
    pub async fn unload(&self, load_seconds: Histogram) -> bool {
        let flushed = {
            let mut inner = self.0.inner.lock();
            inner.flush(&self.0.disk);
            inner.applied
        };
        let (disk, was_queued) = (self.0.disk.disk(), self.0.disk.is_all_queued());
        disk.drain().await;

        let mut inner = self.0.inner.lock();
        let root = inner.state.root();
        let is_small = root.memory().live + root.memory().history <= MAX_BYTES && root.len() + root.history_len() <= MAX_ITEMS;
        let is_on_disk = inner.applied == flushed && was_queued && !disk.has_failed();
        let is_published = *self.0.position.borrow() == position(inner.applied.as_ref(), root.revision());
        if !(matches!(inner.residence, Residence::Loaded) && is_small && is_on_disk && is_published) || self.0.hub.is_stopped() {
            return false;
        }
        let core = Arc::downgrade(&self.0);
        self.0.hub.unload(Arc::new(move || Self(core.upgrade().ok_or("the replica has stopped")?).load().map_err(|error| error.to_string())));
        inner.residence = Residence::Unloaded { load_seconds };
        let state = std::mem::take(&mut inner.state);
        drop(inner);
        drop(state);
        true
    }

    /// Reads the state back if it is unloaded. It blocks.
    pub fn load(&self) -> io::Result<()> {
        self.loaded().map(drop)
    }

    /// Locks the machine with its state in memory.
    pub(super) fn loaded(&self) -> io::Result<MutexGuard<'_, Inner>> {
        loop {
            let inner = self.0.inner.lock();
            if !matches!(inner.residence, Residence::Unloaded { .. }) {
                return Ok(inner);
            }
            drop(inner);
            blocking(|| self.memory().charge(|| self.read_back()))?;
        }
    }

    /// Reads without the machine's lock, which Raft's threads take.
    fn read_back(&self) -> io::Result<()> {
        let _loading = self.0.loading.lock();
        let (generation, load_seconds) = match &*self.0.inner.lock() {
            Inner { residence: Residence::Unloaded { load_seconds }, generation, .. } => (*generation, load_seconds.clone()),
            _ => return Ok(()),
        };
        let began = Instant::now();
        let state = self.0.disk.load(generation).map_err(|error| error.to_string()).and_then(|state| self.verified(state)).map_err(|cause| {
            let reason = format!("failed to load the state from disk: {cause}");
            self.set_fault(reason.clone());
            io::Error::other(reason)
        })?;
        load_seconds.observe(began.elapsed().as_secs_f64());
        let mut inner = self.0.inner.lock();
        self.0.hub.restore(state.snapshot());
        inner.state = state;
        inner.residence = Residence::Loaded;
        Ok(())
    }

    fn verified(&self, state: State) -> Result<State, String> {
        let outline = self.0.hub.outline();
        let expected = (outline.revision(), outline.memory().live);
        let found = (state.root().revision(), state.root().memory().live);
        if found == expected { Ok(state) } else { Err(format!("expected revision and size {expected:?}, found {found:?}")) }
    }
}
