//! Power cuts and full disks, under the store, a host's files and whole hosts.
//!
//! `WHEELHOUSE_SEEDS=0..100` runs more seeds, and a failure names its seed. A seed fixes the workload, the sync at which the power fails and the
//! luck of the unsynced writes. It does not fix how threads interleave, so a failure may need several runs to repeat.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod files;
mod full;
mod hosts;
mod model;
mod mount;
mod restore;
mod store;

use std::ops::Range;

fn seeds(default: Range<u64>) -> Range<u64> {
    let Ok(text) = std::env::var("WHEELHOUSE_SEEDS") else { return default };
    let range = text.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    range.expect("WHEELHOUSE_SEEDS is a range such as 0..100")
}
