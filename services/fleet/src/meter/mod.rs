//! The reconciler that keeps each account's `Meter`. Its key is the tenant's id, also after the tenant is deleted.
//!
//! ```text
//! Clusters, NodeGroups ─▶ levels ─▶ differ from the Meter's? ─▶ settle, set the levels, write conditionally
//!                         a new month ─▶ create its Meter with the open rows; readers end the old one at midnight
//! ```
//!
//! Comparing and writing take time in proportion to the account's clusters, so the pause until the next comparison grows with them too. A change
//! is counted from the comparison that sees it.
//!
//! Memory: the end of each account's pause. A new leader compares at once.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::annotations::{ARCHIVED_GIB, AUDIT_GIB};
use wheelhouse_kinds::fleet::meter::{Amounts, KEPT_MONTHS, MeterSpec, Month, Row, add, level};
use wheelhouse_kinds::fleet::{Cluster, Meter, NodeGroup, SYSTEM_NAMESPACE, Tenant, tenant_namespace, tenant_of_namespace};
use wheelhouse_kinds::plan::{Operation, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, ObjectChange, View};

use crate::names::{CLUSTERS, METERS, NODE_GROUPS, TENANTS};

/// An account causes about 1 kB of writes a second at most.
const PAUSE_PER_ROW: Duration = Duration::from_millis(300);
const MIN_PAUSE: Duration = Duration::from_secs(1);
/// Reached at 1,000 clusters.
const MAX_PAUSE: Duration = Duration::from_secs(5 * 60);

pub struct MeterReconciler;

impl Reconciler for MeterReconciler {
    type Memory = BTreeMap<Key, Timestamp>;

    fn name(&self) -> &'static str {
        "fleet-meter-controller"
    }

    fn service_account(&self) -> &'static str {
        crate::expiry::SERVICE_ACCOUNT
    }

    fn field_manager(&self) -> Option<&'static str> {
        Some("fleet-meter-controller")
    }

    fn triggers(&self) -> Vec<Trigger> {
        let of_namespace =
            |_: &View, change: &ObjectChange| tenant_of_namespace(&change.reference.key.namespace).map(Key::cluster).into_iter().collect();
        let of_meter = |_: &View, change: &ObjectChange| {
            change.reference.key.name.rsplit_once('.').map(|(tenant, _)| Key::cluster(tenant)).into_iter().collect()
        };
        vec![
            Trigger::itself(TENANTS),
            Trigger { resource: CLUSTERS, keys: of_namespace },
            Trigger { resource: NODE_GROUPS, keys: of_namespace },
            Trigger { resource: METERS, keys: of_meter },
        ]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, pauses: &mut Self::Memory) -> Plan {
        // A pause that seems longer than the longest began before the clock was set back.
        if let Some(until) = pauses.get(key).filter(|until| cx.now < **until && until.since(cx.now) <= MAX_PAUSE) {
            return Plan { requeue_at: Some(*until), ..Plan::default() };
        }
        pauses.remove(key);
        let month = Month::of(cx.now);
        let stored = latest(view, &key.name, month).filter(|meter| meter.spec.month >= month || meter.spec.is_open());
        if let Some(ended) = stored.as_ref().filter(|meter| meter.spec.month < month) {
            return Plan { operations: vec![create(ended.spec.carried_over())], ..Plan::default() };
        }

        let empty = || MeterSpec { tenant: key.name.to_string(), month, since: month.start(), ..MeterSpec::default() };
        let mut before = stored.as_ref().map_or_else(empty, |meter| meter.spec.clone());
        before.settle(cx.now);
        let (mut after, tenant) = (before.clone(), view.get::<Tenant>("", &key.name));
        let clusters = levels(view, &tenant_namespace(&key.name), tenant.as_ref().is_some_and(|tenant| tenant.spec.suspended));
        let size = u32::try_from(clusters.len().max(before.rows.len())).unwrap_or(u32::MAX);
        after.set_levels(clusters);
        if let Some(tenant) = &tenant {
            after.display_name.clone_from(&tenant.spec.display_name);
            after.email.clone_from(&tenant.spec.email);
        }
        if size > 0 && (tenant.is_some() || after.is_open()) {
            pauses.insert(key.clone(), cx.now.plus(PAUSE_PER_ROW.saturating_mul(size).clamp(MIN_PAUSE, MAX_PAUSE)));
        }
        let requeue_at = after.is_open().then(|| after.month.end());
        let operation = match stored {
            _ if after == before || after.rows.is_empty() => None,
            Some(meter) => Some(Operation::patch::<Meter>(&meter.metadata, json!({"spec": after}))),
            None => Some(create(after)),
        };
        Plan { operations: operation.into_iter().collect(), requeue_at, ..Plan::default() }
    }
}

/// The account's newest Meter. It is next month's if the last leader's clock was ahead.
fn latest(view: &View, tenant: &str, month: Month) -> Option<Arc<Meter>> {
    (-KEPT_MONTHS..=1).rev().find_map(|offset| view.get::<Meter>(SYSTEM_NAMESPACE, &Meter::object_name(tenant, month.plus(offset))))
}

fn create(spec: MeterSpec) -> Operation {
    Operation::Create { resource: METERS, namespace: SYSTEM_NAMESPACE.to_owned(), object: json!(Meter::of(spec)) }
}

/// A row without totals for each cluster of the namespace.
fn levels(view: &View, namespace: &str, is_tenant_suspended: bool) -> Vec<Row> {
    let mut nodes: BTreeMap<String, Amounts> = BTreeMap::new();
    for group in view.list::<NodeGroup>(Some(namespace)) {
        let of_cluster = nodes.entry(group.spec.cluster_ref.clone()).or_default();
        for machine in group.status.iter().flat_map(|status| &status.instances).filter(|machine| machine.state != "Stopped") {
            let instance_type = if machine.instance_type.is_empty() { &group.spec.provider } else { &machine.instance_type };
            add(of_cluster, &format!("{}{instance_type}", level::NODES_PREFIX), 1);
        }
    }
    let row = |cluster: Arc<Cluster>| {
        let mut levels = nodes.remove(cluster.name()).unwrap_or_default();
        // A deletion that the service is slow to finish costs the tenant nothing.
        if !cluster.is_deleting() {
            let replicas = if is_tenant_suspended || cluster.spec.suspended { level::SUSPENDED_REPLICAS } else { level::RUNNING_REPLICAS };
            // Neither a replica that waits for a host counts, nor the extra one of a move.
            add(&mut levels, replicas, cluster.spec.replicas.unsigned_abs().min(cluster.spec.members.len() as u64));
            add(&mut levels, level::STORED_GIB, cluster.status.as_ref().and_then(|status| status.stored_bytes).unwrap_or(0) >> 30);
            add(&mut levels, level::ARCHIVED_GIB, ARCHIVED_GIB.get(&cluster.metadata).unwrap_or(0));
            add(&mut levels, level::AUDIT_GIB, AUDIT_GIB.get(&cluster.metadata).unwrap_or(0));
        }
        Row { id: cluster.cluster_id().to_string(), name: cluster.name().to_owned(), levels, totals: Amounts::new() }
    };
    view.list::<Cluster>(Some(namespace)).map(row).collect()
}
