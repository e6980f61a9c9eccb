//! The host process: replicas of many clusters on one disk, one set of ports and one connection to each other host.
//!
//! ```text
//!            clients port (PROXY v2, server name)      peers port (mutual TLS, protocol name)
//!                        │                               │ raft   routes   join   system API
//!                        ▼                               ▼
//!   Serving: cluster ─▶ ApiServer            MtlsTransport ─▶ GroupManager ─▶ HostDisk (RocksDB)
//!                        │                                          │
//!                        └───── Replica (store + API server + leader's controllers) ─────┘
//!                                       ▲ start, stop, destroy
//!   disk: replicas/*.json ──▶ plan ──▶ Host::reconcile ◀── ControlPlaneReplicas of the system API
//! ```
//!
//! A host needs nobody to start what lies on its disk. The system API tells it what to change, and is told how the replicas are.

mod accounts;
pub mod agents;
pub mod backup;
pub mod clients;
pub mod config;
mod connections;
pub mod directory;
pub mod etcd;
pub mod host;
pub mod identity;
pub mod init;
pub mod join;
pub mod leader;
mod ledger;
mod limited_signing;
pub mod membership;
mod membership_checks;
pub mod node_peers;
pub mod older_programs;
pub mod peer_calls;
pub mod peers;
pub mod plan;
mod pod_encryption;
pub mod process;
pub mod program;
pub mod registration;
pub mod replica;
pub mod report;
pub mod routes;
mod runaways;
pub mod service_settings;
pub mod store_only;
pub mod system;
pub mod token;
pub mod transport;

pub use host::memory;
