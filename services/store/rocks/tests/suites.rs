//! The suites of this crate, in one test binary.

#[path = "deletion.rs"]
mod deletion;
#[path = "disk.rs"]
mod disk;
#[path = "held.rs"]
mod held;
#[path = "latency.rs"]
mod latency;
#[path = "reseal.rs"]
mod reseal;
