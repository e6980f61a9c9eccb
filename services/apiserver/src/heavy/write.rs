//! Lets the write of one custom object finish without a CPU slot.
//!
//! ```text
//! in a slot: decode, validate, admit --decided--> on a worker: wait for the store, respond
//!                      ^-----------------resume------------------' after a conflict
//! ```
//!
//! Each poll in a slot moves the worker to another thread, which costs more than the response.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;

use wheelhouse_objects::resource::Resource;
use wheelhouse_runtime::cpu::{CpuShare, HEAVY_BYTES};

use super::CUSTOM_RESOURCE;

tokio::task_local! {
    static NEEDS_SLOT: Cell<bool>;
}

/// Like [`CpuShare::run`], but takes no slot between [`decided`] and [`resume`].
pub async fn run<F: Future>(cpu: &CpuShare, mut work: Pin<&mut F>) -> F::Output {
    let phases = async move {
        loop {
            if let Some(output) = cpu.run(CUSTOM_RESOURCE, phase(work.as_mut(), true)).await {
                return output;
            }
            if let Some(output) = phase(work.as_mut(), false).await {
                return output;
            }
        }
    };
    NEEDS_SLOT.scope(Cell::new(true), phases).await
}

/// Reports that the write only has to wait for the store, and to respond with `value`.
pub fn decided(resource: &Resource, value: &[u8]) {
    if resource.is_custom() && value.len() < HEAVY_BYTES {
        set_needs_slot(false);
    }
}

/// Returns to a slot, if the write has left it.
pub async fn resume() {
    if set_needs_slot(true) == Some(false) {
        tokio::task::yield_now().await;
    }
}

/// Returns the previous value, or `None` outside [`run`].
fn set_needs_slot(is_needed: bool) -> Option<bool> {
    NEEDS_SLOT.try_with(|needs_slot| needs_slot.replace(is_needed)).ok()
}

/// Polls `work` until it is done, or until its need for a slot differs from `has_slot`.
async fn phase<F: Future>(mut work: Pin<&mut F>, has_slot: bool) -> Option<F::Output> {
    poll_fn(|cx| match work.as_mut().poll(cx) {
        Poll::Pending if NEEDS_SLOT.with(Cell::get) != has_slot => Poll::Ready(None),
        polled => polled.map(Some),
    })
    .await
}

#[cfg(test)]
mod tests {
    use tokio::task::yield_now;
    use wheelhouse_runtime::Metrics;
    use wheelhouse_runtime::cpu::CpuPool;

    use super::*;

    #[tokio::test]
    async fn each_attempt_takes_one_slot_however_long_its_commit_waits() {
        let metrics = Metrics::default();
        let cpu = CpuPool::default().share(metrics.clone());
        let write = std::pin::pin!(async {
            for _attempt in 0..3 {
                resume().await;
                // Nested work is counted only if it has to take a slot itself.
                cpu.compute("unprotected", || set_needs_slot(false)).await;
                yield_now().await;
                yield_now().await;
            }
        });
        run(&cpu, write).await;
        let page = metrics.render();
        assert!(page.contains("wheelhouse_cpu_slot_seconds_count{reason=\"custom_resource\"} 3\n") && !page.contains("unprotected"), "{page}");
    }
}
