//! The suites of this crate, in one test binary.

#[path = "disk.rs"]
mod disk;
#[path = "held.rs"]
mod held;
#[path = "reseal.rs"]
mod reseal;
