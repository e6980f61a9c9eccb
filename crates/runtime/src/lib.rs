//! What every process of Wheelhouse needs before it does its own work: supervised tasks, shutdown, TLS, logs, traces and metrics.
//!
//! ```text
//! main: parse flags -> telemetry::init -> Tasks (one tree, one stop) -> services -> shutdown::requested -> Tasks::stop
//! ```
//!
//! Nothing here is global but the log subscriber, which the `tracing` crate wants to be, the origin of the [`ticks`], and what a thread
//! knows about the task that it polls.

pub mod accept;
pub mod boxed;
pub mod budget;
pub mod certificate_expiry;
pub mod certificate_files;
mod certificate_rules;
pub mod delay;
pub mod egress;
mod fairness;
pub mod files;
pub mod first_bytes;
pub mod forward_proxy;
pub mod gather;
pub mod handover;
pub mod installed;
pub mod lenient_eof;
pub mod metrics;
mod not_found;
pub mod open_files;
pub mod problems;
pub mod proxies;
pub mod proxy;
pub mod removal;
mod self_signed;
pub mod shutdown;
pub mod status_server;
mod system_authorities;
pub mod tasks;
pub mod telemetry;
pub mod ticks;
pub mod tls;
mod trace_collector;
pub mod trace_context;
mod weak_table;

pub use certificate_files::CertificateFiles;
pub use fairness::{cpu, cpu_time, lanes, watchdog};
pub use first_bytes::first_bytes;
pub use gather::Gather;
pub use metrics::Metrics;
pub use not_found::ignore_not_found;
pub use problems::Problems;
pub use shutdown::{Stop, StopHandle};
pub use system_authorities::system_authorities;
pub use tasks::Tasks;
pub use weak_table::WeakTable;
