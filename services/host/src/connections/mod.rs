//! What admits, limits and closes the connections of a cluster's clients, and their etcd calls.

pub(crate) mod allowed_addresses;
pub(crate) mod endpoints;
pub(crate) mod etcd_budget;
pub(crate) mod etcd_snapshot;
pub(crate) mod handshakes;
pub(crate) mod revocation;

use wheelhouse_runtime::cpu_time::CpuBudget;

/// The budgets of a large cluster's connections, so that leases and small requests do not wait behind its controllers or each other.
pub struct ConnectionBudgets {
    pub nodes: CpuBudget,
    pub clients: CpuBudget,
}
