//! The suites of this crate, in one test binary.

mod common;

#[path = "differential.rs"]
mod differential;
#[path = "etcdctl.rs"]
mod etcdctl;
