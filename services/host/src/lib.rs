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
mod advertise;
mod allowed_addresses;
pub mod assignments;
mod audit;
pub mod backup;
mod capacity;
mod claim;
pub mod clients;
pub mod config;
mod consensus_runtime;
mod destinations;
pub mod directory;
mod disk;
mod enrolment;
pub mod etcd;
mod etcd_budget;
mod etcd_snapshot;
mod handshakes;
pub mod host;
pub mod identity;
pub mod init;
pub mod inventory;
pub mod join;
pub mod leader;
mod limits;
pub mod membership;
pub mod memory;
pub mod node_peers;
mod notify;
mod operator_key;
pub mod peer_calls;
pub mod peers;
pub mod plan;
pub mod process;
pub mod program;
pub mod registration;
pub mod replica;
mod replica_metrics;
pub mod report;
mod restarts;
mod revocation;
pub mod routes;
pub mod service_settings;
mod standby;
mod storage;
pub mod store_only;
pub mod system;
pub mod token;
pub mod transport;
mod unload;
mod upgrade;
mod usage;
pub mod witness;
