//! CPU fairness between the clusters of one host: one cluster's work must not delay another's requests.
//!
//! | Module | Acts on | By |
//! |---|---|---|
//! | [`cpu`] | A long computation | Running it in a slot, off the shared workers; clusters take turns |
//! | [`cpu_time`] | A cluster over its CPU budget | Charging each poll, and moving the cluster's tasks to a lane |
//! | [`lanes`] | Those tasks | Running them on threads of a lower priority |
//! | `headroom` | All lanes of a saturated machine | Pausing them while a quiet neighbour works |
//! | `overrun` | One poll that does not return | Lowering its thread's priority from a timer |
//! | [`watchdog`] | A controller that runs away | Reporting it, so that the host can hold its cluster |
//!
//! None of them refuses work. Memory has its own [budgets](crate::budget).

pub mod cpu;
pub mod cpu_time;
mod headroom;
pub mod lanes;
mod overrun;
pub mod watchdog;
