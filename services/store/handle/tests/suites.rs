//! The suites of this crate, in one test binary.

#[path = "memory.rs"]
mod memory;
#[path = "random.rs"]
mod random;
