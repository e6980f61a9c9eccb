//! Node groups: from NodeGroup objects to machines that are nodes of the tenant's cluster.
//!
//! ```text
//! NodeGroup, its machines, its nodes, pods and budgets ─▶ planner (pure) ─▶ actions ─▶ Provider: ec2 (a crate of its own), local, a driver
//!      ▲                                                                        ├─▶ the tenant's cluster: cordon, evict, token
//!      └────────────── status, written before what depends on it ◀──────────────┘
//! ```
//!
//! A controller is an ordinary client of the system control plane and keeps no state. All that must outlive it is in the group's status, in tags of the machines
//! and in annotations of the nodes. Of several controllers of one provider a Lease chooses the one that is at work. Safety does not hang on it: a status is
//! written on condition that nobody else wrote it, and requests mean the same whoever makes them.

pub mod action;
mod addresses;
pub mod autoscaler;
pub mod cluster;
pub mod controller;
pub mod data;
pub mod driver;
pub mod election;
pub mod external;
pub mod externalgrpc;
pub mod gate;
pub mod planner;
pub mod provider;
pub mod records;
#[cfg(test)]
mod simulation;
mod sweep;
pub mod testing;
pub mod user_data;
pub mod well_known;
pub mod world;
