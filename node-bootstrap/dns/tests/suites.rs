//! The suites of this crate, in one test binary.

#[path = "names.rs"]
mod names;
#[path = "sockets.rs"]
mod sockets;
