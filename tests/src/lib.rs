//! Suites that look at the whole: the workspace's own rules, and the service as its users meet it.
//!
//! [`Service`] is `wheelhouse up` on ports and directories of its own, driven by the real `wheelhouse`, `kubectl` and `curl` alone.

pub mod agents;
pub mod clock;
pub mod console;
pub mod disaster;
pub mod extremes;
mod history;
pub mod hollow;
mod https;
pub mod identity;
pub mod images;
mod machine;
pub mod process;
mod proxy;
mod service;
pub mod sickness;
pub mod site;
pub mod sites;
mod stream;
mod terraform;
mod traffic;
pub mod trail;
pub mod unattended;
mod vm;
pub mod volumes;
mod wait;
pub mod webhook;
pub mod workload;
mod writer;

pub use history::{Load, Settled};
pub use https::{Answer, Https, Request};
pub use machine::{Endpoint, Machine};
pub use process::{Process, Resume, Spawned};
pub use proxy::Wire;
pub use service::{Kubectl, Options, Ran, Running, Service, Tenant, binary, free_port, has_reason, holds, keep_default_timers, string};
pub use stream::{Ended, exec};
pub use terraform::Terraform;
pub use traffic::{Faults, Traffic};
pub use vm::{Lan, Vm, can_run, fetch};
pub use wait::{observe, until};
pub use wheelhouse_runtime::open_files;
pub use writer::Writer;
