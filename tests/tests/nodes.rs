//! The suites that start a service and join nodes to it, in one test binary.

#[path = "nodes/autoscaling/main.rs"]
mod autoscaling;
#[path = "nodes/csi/main.rs"]
mod csi;
#[path = "nodes/devices/main.rs"]
mod devices;
#[path = "nodes/dual_stack.rs"]
mod dual_stack;
#[path = "nodes/mesh.rs"]
mod mesh;
#[path = "node.rs"]
mod node;
#[path = "node_groups.rs"]
mod node_groups;
#[path = "nodes/rotation/main.rs"]
mod rotation;
#[path = "nodes/runtimes/main.rs"]
mod runtimes;
#[path = "stock.rs"]
mod stock;
#[path = "nodes/traffic/main.rs"]
mod traffic;
#[path = "tunnel.rs"]
mod tunnel;
#[path = "vms.rs"]
mod vms;
#[path = "nodes/workloads/main.rs"]
mod workloads;
