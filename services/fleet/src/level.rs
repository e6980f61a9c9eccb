//! The reconciler that moves the [service's level](wheelhouse_kinds::fleet::level).
//!
//! Memory: when this leader may raise a level that is due. A new leader starts that wait again.

use std::sync::Arc;

use k8s_openapi::api::core::v1::ConfigMap;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::level::{NAME, ServiceLevel, older_programs};
use wheelhouse_kinds::fleet::{Host, SYSTEM_NAMESPACE};
use wheelhouse_kinds::plan::{Operation, PatchStrategy, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, ObjectChange, Record, View};

use crate::names::{CONFIG_MAPS, HOSTS};
use crate::overdue::earliest_deletion;

pub(crate) fn of(view: &View) -> ServiceLevel {
    ServiceLevel::of(view.get::<ConfigMap>(SYSTEM_NAMESPACE, NAME).as_deref())
}

pub(crate) struct LevelReconciler;

impl Reconciler for LevelReconciler {
    type Memory = Option<Timestamp>;

    fn name(&self) -> &'static str {
        "fleet-level-controller"
    }

    fn service_account(&self) -> &'static str {
        crate::expiry::SERVICE_ACCOUNT
    }

    fn field_manager(&self) -> Option<&'static str> {
        Some("fleet-level-controller")
    }

    fn triggers(&self) -> Vec<Trigger> {
        let if_level = |_: &View, change: &ObjectChange| Some(level_key()).filter(|key| *key == change.reference.key).into_iter().collect();
        vec![Trigger { resource: CONFIG_MAPS, keys: if_level }, Trigger { resource: HOSTS, keys: if_other_programs }]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, earliest_rise: &mut Self::Memory) -> Plan {
        let Some(stored) = view.get::<ConfigMap>(&key.namespace, &key.name) else { return Plan::default() };
        let present = ServiceLevel::of(Some(&stored));
        let hosts: Vec<Arc<Host>> = view.list::<Host>(None).collect();
        let settled = present.settled(&older_programs(hosts.iter().map(|host| &**host)));
        let waiting = ServiceLevel { upgraded_since: present.upgraded_since.or(Some(cx.now)), ..present };

        let due = waiting.rises_at().filter(|_| present.level < settled.level);
        // A clock that has jumped ahead must not end the time for a rollback.
        *earliest_rise = due.filter(|due| *due <= cx.now).map(|due| earliest_rise.unwrap_or_else(|| earliest_deletion(due, cx.now)));
        let is_settled = present.level >= settled.level || earliest_rise.is_some_and(|earliest| earliest <= cx.now);
        let next = if is_settled { settled } else { waiting };

        let mut plan = Plan { requeue_at: earliest_rise.or(due).filter(|_| !is_settled), ..Plan::default() };
        if next != present {
            let patch = next.patch(&stored);
            plan.operations.push(Operation::Patch {
                resource: CONFIG_MAPS,
                key: key.clone(),
                subresource: "",
                strategy: PatchStrategy::Merge,
                patch,
            });
        }
        plan
    }
}

fn level_key() -> Key {
    Key::new(SYSTEM_NAMESPACE, NAME)
}

/// Most changes of a Host are heartbeats.
fn if_other_programs(_: &View, change: &ObjectChange) -> Vec<Key> {
    let older = |record: &Option<Arc<Record>>| older_programs(record.as_ref().and_then(|record| record.typed::<Host>()).as_deref());
    if older(&change.old) == older(&change.new) { Vec::new() } else { vec![level_key()] }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::{Value, json};
    use wheelhouse_kinds::fleet::annotations::MACHINE;
    use wheelhouse_kinds::view::ResourceName;

    use super::*;

    const DAY: i64 = 86_400;

    #[derive(Default)]
    struct Service {
        view: View,
        memory: Option<Timestamp>,
    }

    impl Service {
        fn at(level: ServiceLevel, version: &str) -> Self {
            let mut service = Self::default();
            service.store(level.data());
            service.run(version);
            service
        }

        fn put(&mut self, resource: ResourceName, key: Key, api_version: &'static str, kind: &'static str, mut object: Value) {
            let metadata = object.as_object_mut().unwrap().remove("metadata").unwrap().to_string();
            let body = format!("{},{}", &metadata[1..], &object.to_string()[1..]);
            let record = Record::parse(resource, key, api_version, kind, 1, body.into()).unwrap();
            self.view.apply(record.reference(), Some(Arc::new(record)));
        }

        fn store(&mut self, data: Value) {
            self.put(CONFIG_MAPS, level_key(), "v1", "ConfigMap", json!({"metadata": {"name": NAME}, "data": data}));
        }

        fn run(&mut self, version: &str) {
            let host =
                MACHINE.set_in(json!({"metadata": {"name": "a"}, "status": {"incarnation": "i"}}), &json!({"incarnation": "i", "version": version}));
            self.put(HOSTS, Key::cluster("a"), wheelhouse_kinds::fleet::API_VERSION, "Host", host);
        }

        /// Returns the level after a pass at this second, and the second of the next pass.
        fn reconcile(&mut self, second: i64) -> (String, Option<i64>) {
            let cx = Context { now: Timestamp::from_secs(second), failure: None, effects: &BTreeMap::new() };
            let plan = LevelReconciler.reconcile(&level_key(), &self.view, &cx, &mut self.memory);
            if let Some(Operation::Patch { patch, .. }) = plan.operations.first() {
                self.store(patch["data"].clone());
            }
            (of(&self.view).level.to_string(), plan.requeue_at.map(|at| at.as_secs()))
        }
    }

    #[test]
    fn level_rises_a_day_after_the_last_older_program_and_falls_when_one_returns() {
        let mut service = Service::at(ServiceLevel::OLDEST, "0.5.0");
        assert_eq!(service.reconcile(5 * DAY), ("0.5.0".into(), None));
        service.run("0.6.0");
        assert_eq!(service.reconcile(6 * DAY), ("0.5.0".into(), Some(7 * DAY)));
        service.memory = None;
        assert_eq!(service.reconcile(7 * DAY - 1), ("0.5.0".into(), Some(7 * DAY)), "the next leader continues the day");
        assert_eq!(service.reconcile(7 * DAY), ("0.6.0".into(), None));
        service.run("0.5.0");
        assert_eq!(service.reconcile(8 * DAY), ("0.5.0".into(), None));
    }

    #[test]
    fn older_program_starts_the_day_again() {
        let mut service = Service::at(ServiceLevel::OLDEST, "0.6.0");
        service.reconcile(0);
        for (version, second) in [("0.5.0", 10), ("0.6.0", 20)] {
            service.run(version);
            service.reconcile(second);
        }
        assert_eq!(service.reconcile(DAY), ("0.5.0".into(), Some(DAY + 20)));
    }

    #[test]
    fn held_level_does_not_rise() {
        let mut service = Service::at(ServiceLevel { held: true, ..ServiceLevel::OLDEST }, "0.6.0");
        assert_eq!([0, 9 * DAY].map(|second| service.reconcile(second)), [("0.5.0".into(), None), ("0.5.0".into(), None)]);
    }

    #[test]
    fn clock_that_jumps_ahead_has_an_hour_to_return() {
        let mut service = Service::at(ServiceLevel::OLDEST, "0.6.0");
        service.reconcile(0);
        assert_eq!(service.reconcile(400 * DAY), ("0.5.0".into(), Some(400 * DAY + 3600)));
        assert_eq!(service.reconcile(60), ("0.5.0".into(), Some(DAY)));
        service.reconcile(2 * DAY);
        assert_eq!(service.reconcile(2 * DAY + 3600), ("0.6.0".into(), None));
    }
}
