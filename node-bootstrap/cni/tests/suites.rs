//! The suites of this crate, in one test binary.

#[path = "attachments.rs"]
mod attachments;
#[path = "cluster.rs"]
mod cluster;
#[path = "mesh.rs"]
mod mesh;
#[path = "policy_golden.rs"]
mod policy_golden;
