//! The reconciler that ends the wait for a host to destroy a deleted replica.
//!
//! A cluster's deletion does not wait for a host that is down. That host's ControlPlaneReplica stays behind as a tombstone: deleted, and held by its
//! finalizer. A host of any release destroys the replica when it sees that, whereas it only quarantines one whose object is missing.
//!
//! A tombstone goes without its host's confirmation when the Host is deleted. It also goes when the host is given up, and is either being evacuated
//! or has had [`KEPT`] to return.
//!
//! Memory: none.

use std::sync::Arc;
use std::time::Duration;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::{ControlPlaneReplica, Host};
use wheelhouse_kinds::plan::Plan;
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::time::timestamp;
use wheelhouse_kinds::view::{Key, ObjectChange, Record, View};

use crate::cluster::remove_finalizer;
use crate::facts;
use crate::host::Patience;
use crate::names::{HOSTS, REPLICAS};

/// Covers the repair of a machine.
pub(crate) const KEPT: Duration = Duration::from_secs(7 * 86_400);

pub(crate) struct TombstoneReconciler {
    pub patience: Patience,
}

impl Reconciler for TombstoneReconciler {
    type Memory = ();

    fn name(&self) -> &'static str {
        "fleet-tombstone-controller"
    }

    fn service_account(&self) -> &'static str {
        crate::expiry::SERVICE_ACCOUNT
    }

    fn field_manager(&self) -> Option<&'static str> {
        Some("fleet-tombstone-controller")
    }

    fn triggers(&self) -> Vec<Trigger> {
        let if_deleted = |_: &View, change: &ObjectChange| {
            let is_deleted = change.new.as_ref().is_none_or(|record| record.deleting());
            is_deleted.then(|| change.reference.key.clone()).into_iter().collect()
        };
        vec![Trigger { resource: REPLICAS, keys: if_deleted }, Trigger { resource: HOSTS, keys: tombstones_of_host }]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, (): &mut ()) -> Plan {
        let Some(replica) = view.get::<ControlPlaneReplica>(&key.namespace, &key.name) else { return Plan::default() };
        let Some(deleted_at) = replica.metadata.deletion_timestamp.as_ref().map(timestamp) else { return Plan::default() };
        let due = match facts::of_host(view, &replica.spec.host) {
            None => Some(cx.now),
            Some(host) => {
                let kept_until = if host.evacuates { Timestamp::default() } else { deleted_at.plus(KEPT) };
                host.silent_since.map(|since| since.plus(self.patience.gone_after).max(kept_until))
            }
        };
        match due {
            Some(due) if due <= cx.now => Plan { operations: remove_finalizer(&replica).into_iter().collect(), ..Plan::default() },
            requeue_at => Plan { requeue_at, ..Plan::default() },
        }
    }
}

fn tombstones_of_host(view: &View, change: &ObjectChange) -> Vec<Key> {
    let state = |record: &Option<Arc<Record>>| record.as_ref()?.typed::<Host>().map(|host| (host.is_ready(), host.evacuates()));
    if state(&change.old) == state(&change.new) {
        return Vec::new();
    }
    let is_here = |replica: Arc<ControlPlaneReplica>| replica.spec.host.as_str() == &*change.reference.key.name;
    view.records(&REPLICAS, None).filter(|record| record.deleting() && record.typed().is_some_and(is_here)).map(|record| record.key.clone()).collect()
}
