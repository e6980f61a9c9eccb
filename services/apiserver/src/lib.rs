//! The API server of one cluster's replica.
//!
//! ```text
//!  TLS connection, or a call in this process
//!         | connection.rs
//!         v
//!  pipeline.rs: authenticate -> impersonate -> limit -> authorize -> dispatch.rs
//!         |                                                |
//!  nonresource.rs: discovery, OpenAPI, health        registry/: create, update, patch, delete, scale
//!                                                    list/, watch/: streamed reads
//!                                                    connect/ --> nodes/: streams to kubelets and pods, through the nodes' tunnels
//!         '----------------------> storage.rs <------------'      one store, one transaction per write
//! ```
//!
//! Objects are `serde_json::Value`s on their way in and bytes at rest ([`stored`]); a read in the stored version copies bytes. What the
//! server knows about kinds comes from the [`resource::Catalogue`], which all clusters of one minor share ([`version`]).
//! Both are in [`wheelhouse_objects`]. Backups, imports and upgrades are in [`wheelhouse_maintenance`].

mod aggregation;
pub mod audit;
pub mod body;
pub mod bootstrap;
mod component_status;
mod compress;
pub mod config;
mod connect;
pub mod connection;
mod conversion;
mod custom;
mod discovery;
mod dispatch;
mod encode;
mod flow;
mod health;
mod heavy;
mod host;
mod leases;
mod legacy_tokens;
mod list;
mod maintenance;
mod metrics;
pub mod nodes;
mod nonresource;
mod pipeline;
mod quota;
mod registry;
mod request;
mod respond;
mod reviews;
pub mod security;
pub mod server;
mod storage;
mod subresources;
mod transit;
mod watch;
mod webhooks;
mod yaml;

/// The private parsers, for `tests/fuzz`.
#[doc(hidden)]
pub mod parsers {
    pub use crate::request::media;
    pub use crate::yaml::parse as parse_yaml;
}

/// Compares each shortcut with its general path, for `tests/fuzz`.
#[doc(hidden)]
pub mod shortcuts {
    pub use wheelhouse_objects::partial::compare as partial;
    pub use wheelhouse_objects::repair::{check, compare as intact};
    pub use wheelhouse_objects::stored::json::compare as json;

    pub use crate::encode::row_input::compare as row;
    pub use crate::encode::verbatim::compare as verbatim;
    pub use crate::list::labels::compare as labels;
    pub use crate::list::literal::compare as literals;
}

pub use config::{Config, Limits, NodeNetwork, PublicAddress};
pub use connection::{ClusterExecutor, InProcess, Origin, serve_connection};
pub use host::{downloads, volumes};
pub use maintenance::{etcd_snapshot, version};
pub use nodes::{NodeAccess, Peers};
pub use security::{AuditLog, AuditSink, ConnectionInfo, Credentials, Security, audit_log};
pub use server::{ApiServer, Shared};
