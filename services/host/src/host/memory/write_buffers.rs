//! Flushes the database's memtables when writes have died down. Otherwise they keep the last burst in memory until the next one fills them.
//! A host that is short of memory does not wait for that.

use std::sync::Arc;
use std::time::{Duration, Instant};

use wheelhouse_runtime::Stop;
use wheelhouse_runtime::ticks::tick;

use crate::host::Host;

const INTERVAL: Duration = Duration::from_secs(10);

/// How often memory pressure is checked.
const PRESSURE_INTERVAL: Duration = Duration::from_millis(500);

/// Less is not worth a table file.
const MIN_BYTES: u64 = 8 << 20;

/// Memtables that grow faster than this per interval soon fill up and are flushed anyway.
const QUIET_GROWTH: u64 = 256 << 10;

/// Runs until stopped.
pub(crate) async fn release(host: Arc<Host>, mut stop: Stop) {
    let (disk, mut before, mut compared) = (host.groups.disk(), 0, Instant::now());
    while stop.or(tick(PRESSURE_INTERVAL)).await.is_some() {
        let bytes = disk.buffered_bytes();
        // On a large host, the memtables are too small a share to be worth early flushes.
        let mut is_due = host.vitals.borrow().memory_pressure && bytes >= host.memory.limit() / 50;
        if compared.elapsed() >= INTERVAL {
            compared = Instant::now();
            is_due |= bytes.abs_diff(std::mem::replace(&mut before, bytes)) <= QUIET_GROWTH;
        }
        if is_due && bytes >= MIN_BYTES && !disk.is_low_on_space() {
            let disk = Arc::clone(disk);
            if let Ok(Err(error)) = tokio::task::spawn_blocking(move || disk.flush_buffers()).await {
                tracing::warn!(%error, "failed to flush the database's write buffers; retrying");
            }
        }
    }
}
