//! `apps/v1`.

pub mod controllerrevision;
pub mod daemonset;
pub mod deployment;
pub mod replicaset;
pub mod statefulset;
pub(crate) mod workload;
#[cfg(test)]
mod write_tests;
