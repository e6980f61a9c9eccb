//! The suites of this crate, in one test binary.

#[path = "golden.rs"]
mod golden;
#[path = "packets.rs"]
mod packets;
