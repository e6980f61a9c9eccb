//! `legacy-token-tracking-controller`: keeps the ConfigMap that says since when the use of token Secrets is tracked.

use serde_json::json;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::secret::account_token::{TRACKING_CONFIG_MAP, date, parse_date};
use wheelhouse_kinds::plan::{Operation, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, ObjectChange, ResourceName, View};

const CONFIG_MAPS: ResourceName = ResourceName::new("", "configmaps");
const NAMESPACES: ResourceName = ResourceName::new("", "namespaces");
const NAMESPACE: &str = "kube-system";

/// Has one key, the ConfigMap.
pub struct TrackingController;

impl TrackingController {
    pub const NAME: &'static str = "legacy-token-tracking-controller";
}

impl Reconciler for TrackingController {
    type Memory = ();

    fn name(&self) -> &'static str {
        Self::NAME
    }

    fn is_part_of_the_server(&self) -> bool {
        true
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![
            Trigger { resource: NAMESPACES, keys: |_, change| key_if_named(change, "", NAMESPACE) },
            Trigger { resource: CONFIG_MAPS, keys: |_, change| key_if_named(change, NAMESPACE, TRACKING_CONFIG_MAP) },
        ]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, (): &mut ()) -> Plan {
        if tracked_since(view).is_some() {
            return Plan::default();
        }
        let operation = match view.record(&CONFIG_MAPS, key).map(|record| record.value()) {
            // The update would be refused, and its retries would keep the cluster awake.
            Some(object) if object["immutable"] == true => return Plan::default(),
            Some(mut object) => {
                object["data"]["since"] = date(cx.now).into();
                Operation::Update { resource: CONFIG_MAPS, subresource: "", object }
            }
            None => {
                let metadata = json!({"name": TRACKING_CONFIG_MAP, "namespace": NAMESPACE});
                let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"since": date(cx.now)}});
                Operation::Create { resource: CONFIG_MAPS, namespace: NAMESPACE.to_owned(), object }
            }
        };
        Plan { operations: vec![operation], ..Plan::default() }
    }
}

/// The start of the day on which tracking began.
pub(super) fn tracked_since(view: &View) -> Option<Timestamp> {
    parse_date(view.record(&CONFIG_MAPS, &Key::new(NAMESPACE, TRACKING_CONFIG_MAP))?.value()["data"]["since"].as_str()?)
}

fn key_if_named(change: &ObjectChange, namespace: &str, name: &str) -> Vec<Key> {
    let changed = &change.reference.key;
    Vec::from_iter((&*changed.name == name && &*changed.namespace == namespace).then(|| Key::new(NAMESPACE, TRACKING_CONFIG_MAP)))
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::reconciler::testing::{NOW, World, context};

    use super::*;

    #[test]
    fn missing_or_malformed_date_becomes_today_and_a_valid_one_stays() {
        let written = |since: Option<&str>| {
            let mut world = World::new();
            if let Some(since) = since {
                let metadata = json!({"name": TRACKING_CONFIG_MAP, "namespace": NAMESPACE, "uid": "c"});
                world.put(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"since": since}}));
            }
            let plan = TrackingController.reconcile(&Key::new(NAMESPACE, TRACKING_CONFIG_MAP), world.view(), &context(), &mut ());
            assert_eq!(plan.requeue_at, None);
            match &plan.operations[..] {
                [Operation::Create { object, .. } | Operation::Update { object, .. }] => Some(object["data"].clone()),
                [] => None,
                other => panic!("{other:?}"),
            }
        };
        let today = Some(json!({"since": date(NOW)}));
        assert_eq!([None, Some("soon"), Some("2020-02-29")].map(written), [today.clone(), today, None]);
    }
}
