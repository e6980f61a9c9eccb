//! `wheelhouse-node`: makes a machine a node of a hosted cluster and runs the node's parts.
//!
//! ```text
//! join: trust (CA by its hash) -> credentials (CSR with the token) -> node.json -> run
//! run:  container runtime (its own containerd, or one that is there) -> not a copy? -> kubelet, pods' network, kube-proxy, DNS -> health
//! ```
//!
//! A node knows its API server's address and name, the cluster's CA and its own certificate, and nothing else of the service. All of it lies in the state
//! directory, so a reboot needs no token. Every path is a flag: several nodes may live on one kernel, each with a runtime, directories, a cgroup and a
//! network namespace of its own.
//!
//! One program with several names: as `wheelhouse-cni` and `loopback` it is the plugin that the container runtime starts for each pod.

mod added_addresses;
pub mod args;
pub mod authority;
mod changes;
pub mod check;
pub mod clock;
pub mod cni_dirs;
mod conditions;
pub mod container_flags;
pub mod containerd;
pub mod credentials;
mod dns_port;
mod doubts;
mod generation;
mod health;
mod identity;
pub mod image;
pub mod image_flags;
mod ipv6_address;
pub mod join;
pub mod kernel;
pub mod kubelet_dir;
pub mod layout;
pub mod leave;
pub mod metrics;
pub mod network;
pub mod network_flags;
pub mod node_disk;
mod overlap;
mod own_files;
pub mod pause;
pub mod pinning_flags;
mod pod_probe;
pub mod pod_ranges;
pub mod ports;
pub mod processes;
pub mod program;
pub mod program_log;
pub mod proxy_metrics;
mod published_network;
mod registration;
mod rejoin;
pub mod resolver;
pub mod run;
mod runtime_handlers;
pub mod serving;
pub mod shutdown_flags;
#[cfg(test)]
mod slim_tests;
pub mod stand_in;
pub mod stock;
mod sysctls;
pub mod transport;
mod trash_sweeper;
pub mod trust;
pub mod unit;
mod upgrade;
mod volume_copies;
#[doc(hidden)]
pub mod volume_owners;
pub mod warnings;
pub mod watchdog;
