//! The reconciler that removes audit policies, destinations and meters once they have no use.
//!
//! | Object | Goes |
//! |---|---|
//! | AuditPolicy | When its cluster is gone and cannot be undeleted. An owner reference would lose it at the deletion |
//! | A removed destination, with its secrets | When it has had its last events |
//! | Meter | `KEPT_MONTHS` after its month |
//!
//! A key does not say which kind it names, so each kind is tried. Memory: none.

use serde_json::json;
use wheelhouse_base::{ClusterId, Timestamp};
use wheelhouse_kinds::fleet::cluster::backup::DeletedCluster;
use wheelhouse_kinds::fleet::meter::{KEPT_MONTHS, MONTH_LABEL, Month};
use wheelhouse_kinds::fleet::{Cluster, Destinations, SYSTEM_NAMESPACE};
use wheelhouse_kinds::plan::{DeleteOptions, Operation, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, ObjectChange, Record, View};

use crate::cluster::custody::DELETED_AT_LABEL;
use crate::names::{AUDIT_POLICIES, CLUSTERS, CONFIG_MAPS, DESTINATIONS, METERS, SECRETS, bundle_name};

pub struct LeftoverReconciler;

impl Reconciler for LeftoverReconciler {
    type Memory = ();

    fn name(&self) -> &'static str {
        "fleet-leftover-controller"
    }

    fn service_account(&self) -> &'static str {
        crate::expiry::SERVICE_ACCOUNT
    }

    fn field_manager(&self) -> Option<&'static str> {
        Some("fleet-leftover-controller")
    }

    fn triggers(&self) -> Vec<Trigger> {
        let removals = [CLUSTERS, CONFIG_MAPS].map(|resource| Trigger { resource, keys: policy_of_removed });
        [AUDIT_POLICIES, DESTINATIONS, METERS].map(Trigger::itself).into_iter().chain(removals).collect()
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, (): &mut ()) -> Plan {
        let mut plan = Plan::default();
        if let Some(meter) = view.record(&METERS, key)
            && let Some(month) = meter.label(MONTH_LABEL).and_then(|month| month.parse::<Month>().ok())
        {
            match month.plus(KEPT_MONTHS).end() {
                expiry if cx.now < expiry => plan.requeue_at = Some(expiry),
                _ => plan.operations.extend(delete(meter)),
            }
        }
        if let Some(policy) = view.record(&AUDIT_POLICIES, key)
            && !key.name.parse::<ClusterId>().is_ok_and(|id| exists_or_may_return(view, &key.namespace, &id))
        {
            plan.operations.extend(delete(policy));
        }
        if let Some(destinations) = view.get::<Destinations>(&key.namespace, &key.name) {
            drop_removed(&destinations, cx.now, &mut plan);
        }
        plan
    }
}

fn delete(record: &Record) -> Option<Operation> {
    let options = DeleteOptions { uid: record.meta.uid.clone(), ..DeleteOptions::default() };
    (!record.deleting()).then(|| Operation::Delete { resource: record.resource.clone(), key: record.key.clone(), options })
}

/// The policy of a Cluster that is gone, or of an offer to undelete one.
fn policy_of_removed(_: &View, change: &ObjectChange) -> Vec<Key> {
    let (Some(old), None) = (&change.old, &change.new) else { return Vec::new() };
    let id = if old.resource == CLUSTERS {
        old.typed::<Cluster>().map(|cluster| cluster.cluster_id().to_string())
    } else {
        old.key.name.strip_prefix("deleted-").map(str::to_owned)
    };
    id.map(|id| Key::new(old.key.namespace.clone(), id)).into_iter().collect()
}

/// A deletion writes its offer before the Cluster goes, and an undelete withdraws it after the Cluster is back.
fn exists_or_may_return(view: &View, namespace: &str, id: &ClusterId) -> bool {
    // The keys answer for nearly every cluster, without a search.
    let has_keys = view.record(&SECRETS, &Key::new(SYSTEM_NAMESPACE, bundle_name(id))).is_some_and(|keys| keys.label(DELETED_AT_LABEL).is_none());
    let may_be_it = |record: &Record| record.typed::<Cluster>().is_none_or(|cluster| cluster.cluster_id() == *id);
    has_keys
        || view.record(&CONFIG_MAPS, &Key::new(namespace, DeletedCluster::config_map_name(id))).is_some()
        || view.records(&CLUSTERS, Some(namespace)).any(|record| may_be_it(record))
}

fn drop_removed(all: &Destinations, now: Timestamp, plan: &mut Plan) {
    let kept: Vec<_> = all.spec.destinations.iter().filter(|entry| entry.ends_at().is_none_or(|end| now < end)).collect();
    plan.requeue_at = kept.iter().filter_map(|entry| entry.ends_at()).min();
    if kept.len() < all.spec.destinations.len() {
        plan.operations.push(Operation::patch::<Destinations>(&all.metadata, json!({"spec": {"destinations": kept}})));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use wheelhouse_kinds::fleet::audit_policy::AuditPolicySpec;
    use wheelhouse_kinds::fleet::cluster::ClusterSpec;
    use wheelhouse_kinds::fleet::destinations::{Destination, NAME};
    use wheelhouse_kinds::fleet::meter::MeterSpec;
    use wheelhouse_kinds::fleet::{AuditPolicy, Meter};

    use super::*;
    use crate::testing::{plan_at, put, remove};

    /// What the plan does, and the second at which it wants to run again.
    fn outcome(view: &View, key: &Key, second: i64) -> Value {
        let plan = plan_at(&LeftoverReconciler, key, view, Timestamp::from_secs(second), &mut ());
        let action = match plan.operations.as_slice() {
            [] => json!("nothing"),
            [Operation::Delete { key: deleted, .. }] if deleted == key => json!("delete"),
            [Operation::Patch { patch, .. }] => patch["spec"]["destinations"].as_array().unwrap().iter().map(|kept| kept["name"].clone()).collect(),
            other => panic!("unexpected: {other:?}"),
        };
        json!([action, plan.requeue_at.map(Timestamp::as_secs)])
    }

    #[test]
    fn policy_stays_while_its_cluster_can_be_undeleted_and_a_namesake_does_not_keep_it() {
        let (mut view, mut shop) = (View::default(), Cluster::new("Cluster", "tenant-t", "shop", ClusterSpec::default()));
        let (id, offer) = (shop.cluster_id(), DeletedCluster::of(&shop, Timestamp::default()).config_map("tenant-t"));
        let key = Key::new("tenant-t", id.as_str());
        put(&mut view, AUDIT_POLICIES, &json!(AuditPolicy::of("t", &id, AuditPolicySpec::default())));
        put(&mut view, CLUSTERS, &json!(shop));
        assert_eq!(outcome(&view, &key, 0), json!(["nothing", null]));

        put(&mut view, CONFIG_MAPS, &offer);
        let deletion = remove(&mut view, CLUSTERS, Key::new("tenant-t", "shop"));
        assert_eq!(outcome(&view, &key, 0), json!(["nothing", null]));

        shop.metadata.uid = Some("another".into());
        put(&mut view, CLUSTERS, &json!(shop));
        let expiry = remove(&mut view, CONFIG_MAPS, Key::new("tenant-t", DeletedCluster::config_map_name(&id)));
        assert_eq!(outcome(&view, &key, 0), json!(["delete", null]));
        assert_eq!([deletion, expiry].map(|change| policy_of_removed(&view, &change)), [[key.clone()], [key]]);
    }

    #[test]
    fn removed_destination_goes_after_an_hour() {
        let (mut view, mut all, key) = (View::default(), Destinations::empty("t"), Key::new("tenant-t", NAME));
        for (name, removed) in [("old", Some(Timestamp::from_secs(100))), ("live", None)] {
            all.spec.destinations.push(Destination { name: name.into(), removed, ..Destination::default() });
        }
        put(&mut view, DESTINATIONS, &json!(all));
        assert_eq!([3699, 3700].map(|second| outcome(&view, &key, second)), [json!(["nothing", 3700]), json!([["live"], null])]);
    }

    #[test]
    fn meter_is_kept_for_thirteen_more_months() {
        let (mut view, meter) =
            (View::default(), Meter::of(MeterSpec { tenant: "t".into(), month: "2027-01".parse().unwrap(), ..MeterSpec::default() }));
        put(&mut view, METERS, &json!(meter));
        let (key, expiry) = (Key::new(SYSTEM_NAMESPACE, meter.name()), "2028-03".parse::<Month>().unwrap().start().as_secs());
        assert_eq!([expiry - 1, expiry].map(|second| outcome(&view, &key, second)), [json!(["nothing", expiry]), json!(["delete", null])]);
    }
}
