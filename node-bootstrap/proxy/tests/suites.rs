//! The suites of this crate, in one test binary.

#[path = "announced.rs"]
mod announced;
#[path = "golden.rs"]
mod golden;
#[path = "packets.rs"]
mod packets;
