//! Power cuts and full disks, under the store, a host's files and whole hosts.
//!
//! `WHEELHOUSE_SEEDS=0..100` runs more seeds, and a failure names its seed. A seed fixes the workload, the sync at which the power fails and the
//! luck of the unsynced writes. It does not fix how threads interleave, so a failure may need several runs to repeat.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod files;
mod full;
mod hosts;
mod hung;
mod model;
mod mount;
mod restore;
mod store;

use wheelhouse_test_support::seeds;
