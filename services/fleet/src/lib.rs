//! The fleet: which replicas exist and where, decided where the system cluster is led.
//!
//! ```text
//! Tenant, Cluster, Host objects ─▶ reconcilers (pure) ─▶ plans ─▶ ControlPlaneReplicas, Secrets, status
//!                                        └─▶ effects: keys made, readiness proven
//! ```
//!
//! Everything here is an ordinary controller of the system's control plane. Hosts do the work: they watch the ControlPlaneReplicas that name them.
//! What a decision rests on is in objects, so that the next leader decides the same.

pub mod agent_upgrade;
pub mod bootstrap;
pub mod capacity;
pub mod census;
pub mod client_secrets;
pub mod cluster;
pub mod effects;
pub mod expiry;
pub mod facts;
pub mod host;
mod import;
pub mod key_pool;
mod leaders;
pub mod leftovers;
mod level;
pub mod meter;
pub mod names;
pub mod node_group_access;
pub mod notifications;
mod overdue;
pub mod placement;
pub mod rebalance;
pub mod rotation;
pub mod service_settings;
#[cfg(test)]
mod simulation;
pub mod tenant;
#[cfg(test)]
mod testing;
mod tombstones;
pub mod unattended;

use std::sync::Arc;

use wheelhouse_kinds::reconciler::AnyReconciler;

/// The fleet's controllers, to run beside Kubernetes' own at the system cluster's leader.
pub fn reconcilers(settings: cluster::Settings) -> Vec<Arc<dyn AnyReconciler>> {
    let patience = settings.patience;
    vec![
        Arc::new(cluster::ClusterReconciler { settings: settings.clone() }),
        Arc::new(host::HostReconciler { patience }),
        Arc::new(node_group_access::NodeGroupAccessReconciler { settings }),
        Arc::new(tenant::TenantReconciler),
        Arc::new(overdue::DelayOverdue(expiry::KeyReconciler)),
        Arc::new(overdue::DelayOverdue(expiry::SettingsReconciler)),
        Arc::new(overdue::DelayOverdue(leftovers::LeftoverReconciler)),
        Arc::new(meter::MeterReconciler),
        Arc::new(tombstones::TombstoneReconciler { patience }),
        Arc::new(leaders::LeaderReconciler { patience }),
        Arc::new(level::LevelReconciler),
    ]
}
