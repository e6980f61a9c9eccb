//! Node groups on the machine at hand: what EC2 is to a cloud, for one computer.
//!
//! ```text
//! NodeGroup ─▶ wheelhouse-node-groups' controller ─▶ Local: a folder for each machine ◀─ keeper: boots what should run, ends what is to go
//!                                                                                          │
//!   this machine: bridge 198.18.n.1 ──┬── workers-1: eth0 198.18.n.2   wheelhouse-node, its containerd, pods   ◀──┘
//!                                     └── workers-2: eth0 198.18.n.3
//! ```
//!
//! A machine is a folder and a first process with namespaces of its own for processes, mounts, host name and network (`machine.sh`). Whatever runs on it ends
//! with that process, whatever it mounted and every interface too, so ending a machine is one signal and removing the folder. The folder is
//! written before the machine is started, and its name follows from the group and the ordinal: asking again answers the same machine.
//!
//! Machines outlive this program, as instances outlive a controller. They are switched off when it is asked to stop, and boot again as the same nodes when it
//! is started the next time.

pub mod config;
pub mod directory;
pub mod keeper;
pub mod link;
pub mod machine;
mod numbers;
pub mod program;
pub mod provider;
