//! The suites that start a service and join nodes to it, in one test binary.

#[path = "autoscaling/main.rs"]
mod autoscaling;
#[path = "csi/main.rs"]
mod csi;
#[path = "devices/main.rs"]
mod devices;
#[path = "node.rs"]
mod node;
#[path = "node_groups.rs"]
mod node_groups;
#[path = "rotation/main.rs"]
mod rotation;
#[path = "runtimes/main.rs"]
mod runtimes;
#[path = "stock.rs"]
mod stock;
#[path = "traffic/main.rs"]
mod traffic;
#[path = "tunnel.rs"]
mod tunnel;
#[path = "vms.rs"]
mod vms;
#[path = "workloads/main.rs"]
mod workloads;
