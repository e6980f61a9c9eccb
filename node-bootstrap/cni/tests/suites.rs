//! The suites of this crate, in one test binary.

#[path = "attachments.rs"]
mod attachments;
#[path = "cluster.rs"]
mod cluster;
#[path = "policy_golden.rs"]
mod policy_golden;
