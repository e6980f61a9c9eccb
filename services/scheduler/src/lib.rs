//! The default scheduler: finds a node for every unscheduled pod, as kube-scheduler of the cluster's minor does with its default profile.
//!
//! ```text
//! Feed -> driver (Scheduler) -> engine: snapshot + queue -> cycle (filters, scores) -> binding | condition, event, preemption
//! ```
//!
//! `engine` and everything below it are pure: a change or a time goes in, a step comes out. `driver` and `binder` turn steps into requests to the API server,
//! which RBAC and admission see as those of `system:kube-scheduler`. It runs where the leader is; a new leader builds everything from its view, or
//! continues with the engine that it kept up to date as a follower.
//!
//! Not here: pods that are placed as a group. Such a pod is placed by its other requirements.

pub mod binder;
mod bound_pod;
mod by_label;
pub mod change;
pub mod claims;
pub mod cycle;
pub mod diagnosis;
pub mod driver;
pub mod engine;
pub mod index;
pub mod metrics;
pub mod node;
pub mod plugins;
pub mod pod;
pub mod queue;
pub mod resources;
pub mod room;
pub mod simulation;
pub mod snapshot;
pub mod terms;
pub mod volumes;

#[cfg(test)]
mod properties;
#[cfg(test)]
mod testing;

pub use driver::Scheduler;
pub use metrics::SchedulerMetrics;
