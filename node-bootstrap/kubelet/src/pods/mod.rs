//! Pods on this node: who is to run, and one worker for each.

mod affinity;
mod back_off;
mod certificates;
pub mod cgroup;
pub(crate) mod cgroup_details;
pub(crate) mod cgroup_limits;
mod events;
mod executor;
pub mod files;
mod id_ranges;
mod images;
mod manager;
pub mod pauses;
pub mod pressure;
mod pull;
mod references;
mod remembered;
mod resize_events;
mod sandbox_queue;
mod services;
mod slices;
mod stop_order;
#[cfg(test)]
mod stop_tests;
mod trust_bundles;
pub mod usage;
mod worker;

pub use executor::Executor;
pub use manager::{ApiPods, Command, Manager, PodView, ProbeCounts, Probed, Shared, is_static};
pub use services::Services;
pub use slices::is_systemd_running;
