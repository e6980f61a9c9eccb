//! Nodes: the upgrades of their agents, and the providers and the autoscaling of `node_groups`.

pub mod agents;
pub mod grants;
pub mod node_group_scaling;
pub mod paths;
pub mod providers;
