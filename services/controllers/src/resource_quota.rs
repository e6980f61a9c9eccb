//! `resourcequota-controller`: publishes what a namespace's objects use of each quota.
//!
//! It only tells: whether an object still fits is decided in its own transaction. So it may take its time, and it counts at most once a second
//! for each quota, however much happens in the namespace. A count decodes only the objects that changed since the last.
//! After a change of leadership every quota is counted once.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_access::admission::quota;
use wheelhouse_access::{Lookups, admission::resources};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::framework::follower::Follower;
use wheelhouse_kinds::plan::{Operation, Plan};
use wheelhouse_kinds::reconciler::{ANY, Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, Record, ResourceName, View};

const QUOTAS: ResourceName = ResourceName::new("", "resourcequotas");
const DEVICE_CLASSES: ResourceName = ResourceName::new("resource.k8s.io", "deviceclasses");
const CLAIMS: ResourceName = ResourceName::new("resource.k8s.io", "resourceclaims");

/// Objects that are decoded at once.
const CHUNK: usize = 64;
/// A quota remembers each object that it has counted. In a namespace with more quotas than this, they count from scratch instead.
const MAX_REMEMBERING: usize = 32;
/// Each count walks the counted objects of the namespace, and may write the status.
const NO_OFTENER_THAN: Duration = Duration::from_secs(1);

/// Keyed by the quota.
pub struct ResourceQuotaController;

/// The last count of a quota.
#[derive(Default)]
pub struct Count {
    at: Timestamp,
    /// The quota's spec. The rest is valid only for this one.
    spec: Value,
    objects: BTreeMap<(String, String), Follower>,
    used: resources::Resources,
}

impl Reconciler for ResourceQuotaController {
    type Memory = BTreeMap<Key, Count>;

    fn name(&self) -> &'static str {
        "resourcequota-controller"
    }

    fn triggers(&self) -> Vec<Trigger> {
        let content = Trigger {
            resource: ANY,
            keys: |view, change| {
                let namespace = &change.reference.key.namespace;
                if namespace.is_empty() || change.reference.resource == QUOTAS {
                    return Vec::new();
                }
                view.records(&QUOTAS, Some(namespace)).map(|quota| quota.key.clone()).collect()
            },
        };
        // A class decides which extended resource its claims count against.
        let classes = Trigger { resource: DEVICE_CLASSES, keys: |view, _| view.records(&QUOTAS, None).map(|quota| quota.key.clone()).collect() };
        vec![Trigger::itself(QUOTAS), content, classes]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, counted: &mut Self::Memory) -> Plan {
        let mut plan = Plan::default();
        let Some(record) = view.record(&QUOTAS, key).filter(|record| !record.deleting()) else {
            counted.remove(key);
            return plan;
        };
        if let Some(next) = counted.get(key).map(|count| count.at.plus(NO_OFTENER_THAN)).filter(|next| *next > cx.now) {
            plan.requeue_at = Some(next);
            return plan;
        }
        let mut object = record.value();
        let count = counted.entry(key.clone()).or_default();
        let used = count.update(&object, &key.namespace, view);
        if view.records(&QUOTAS, Some(&*key.namespace)).nth(MAX_REMEMBERING).is_some() {
            *count = Count::default();
        }
        count.at = cx.now;
        let status = json!({"hard": resources::read(&object["spec"]["hard"]), "used": used});
        let same = ["hard", "used"].iter().all(|part| resources::read(&object["status"][part]) == resources::read(&status[part]));
        if !same {
            object["status"] = status;
            plan.operations.push(Operation::Update { resource: QUOTAS, subresource: "status", object });
        }
        plan
    }
}

impl Count {
    fn update(&mut self, quota: &Value, namespace: &str, view: &View) -> resources::Resources {
        // What a ResourceClaim uses also depends on its class and its pod.
        if view.records(&CLAIMS, Some(namespace)).next().is_some() {
            *self = Self::default();
            return quota::count(quota, namespace, &Objects(view));
        }
        if self.spec != quota["spec"] {
            *self = Self { spec: quota["spec"].clone(), used: quota::count(quota, namespace, &Only(&[])), ..Self::default() };
        }
        for (group, plural) in quota::counted_resources(self.used.keys().map(String::as_str)) {
            let records = view.records(&ResourceName { group: group.clone().into(), plural: plural.clone().into() }, Some(namespace));
            let difference = self.objects.entry((group, plural)).or_default().advance(records);
            for removed in difference.removed.chunks(CHUNK) {
                let mut released = quota::count(quota, namespace, &Only(removed));
                released.values_mut().for_each(|amount| amount.neg());
                resources::add(&mut self.used, &released);
            }
            for added in difference.added.chunks(CHUNK) {
                resources::add(&mut self.used, &quota::count(quota, namespace, &Only(added)));
            }
        }
        self.used.clone()
    }
}

/// A namespace that has only these objects.
struct Only<'a>(&'a [Arc<Record>]);

impl Lookups for Only<'_> {
    fn get(&self, _: &str, _: &str, _: &str, _: &str) -> Option<Value> {
        None
    }

    fn list(&self, group: &str, resource: &str, _: &str) -> Vec<Value> {
        self.0.iter().filter(|record| record.resource.group == group && record.resource.plural == resource).map(|record| record.value()).collect()
    }
}

/// The view as decisions look things up.
struct Objects<'a>(&'a View);

impl Lookups for Objects<'_> {
    fn get(&self, group: &str, resource: &str, namespace: &str, name: &str) -> Option<Value> {
        let resource = self.0.resources().find(|known| known.group == group && known.plural == resource)?;
        Some(self.0.record(resource, &Key::new(namespace, name))?.value())
    }

    fn list(&self, group: &str, resource: &str, namespace: &str) -> Vec<Value> {
        let found = self.0.resources().find(|known| known.group == group && known.plural == resource);
        found.map(|resource| self.0.records(resource, Some(namespace)).map(|record| record.value()).collect()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wheelhouse_kinds::reconciler::testing::{World, context};

    #[test]
    fn counting_changes_agrees_with_counting_everything() {
        let (mut world, mut count) = (World::new(), Count::default());
        for step in 0..200_u64 {
            let dice = wheelhouse_base::fnv::hash64(step.to_le_bytes()) >> 8;
            let name = (dice % 7).to_string();
            let requests = json!({"cpu": format!("{}m", dice % 1_500), "memory": format!("{}Mi", dice % 99)});
            let status = json!({"phase": if dice.is_multiple_of(5) { "Failed" } else { "Running" }});
            world.put(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": "a", "name": name}, "status": status,
                "spec": {"containers": [{"name": "c", "resources": {"requests": requests}}]}}));
            if dice.is_multiple_of(3) {
                world.remove(&wheelhouse_kinds::view::ObjectRef { resource: ResourceName::new("", "pods"), key: Key::new("a", name) });
            }
            let limited = if step < 100 { "cpu" } else { "requests.memory" };
            let quota = json!({"spec": {"hard": {"pods": "9", "count/pods": "9", limited: "9"}}});
            assert_eq!(json!(count.update(&quota, "a", world.view())), json!(quota::count(&quota, "a", &Objects(world.view()))), "step {step}");
        }
    }

    #[test]
    fn usage_is_counted_and_told_when_it_differs() {
        let quota = |status: &str| {
            format!(
                r#"{{"apiVersion":"v1","kind":"ResourceQuota","metadata":{{"name":"q","namespace":"a","uid":"q"}},
                    "spec":{{"hard":{{"pods":"3","count/configmaps":"9"}}}},"status":{status}}}"#
            )
        };
        let pod = |name: &str, phase: &str| {
            format!(
                r#"{{"apiVersion":"v1","kind":"Pod","metadata":{{"name":"{name}","namespace":"a","uid":"{name}"}},
                    "spec":{{"containers":[]}},"status":{{"phase":"{phase}"}}}}"#
            )
        };
        let world = |status: &str| World::new().with(&quota(status)).with(&pod("x", "Running")).with(&pod("y", "Succeeded"));
        let mut memory = BTreeMap::new();
        let plan = ResourceQuotaController.reconcile(&Key::new("a", "q"), world("{}").view(), &context(), &mut memory);
        let [Operation::Update { object, subresource: "status", .. }] = &plan.operations[..] else { panic!("{plan:?}") };
        assert_eq!(object["status"], json!({"hard": {"pods": "3", "count/configmaps": "9"}, "used": {"pods": "1", "count/configmaps": "0"}}));
        // Again at once is too soon.
        let plan = ResourceQuotaController.reconcile(&Key::new("a", "q"), world("{}").view(), &context(), &mut memory);
        assert!(plan.operations.is_empty() && plan.requeue_at.is_some());
        // Another quota has a pace of its own.
        let two = world("{}").with(&quota("{}").replace("\"q\"", "\"r\""));
        assert_eq!(ResourceQuotaController.reconcile(&Key::new("a", "r"), two.view(), &context(), &mut memory).operations.len(), 1);
        ResourceQuotaController.reconcile(&Key::new("a", "r"), World::new().view(), &context(), &mut memory);
        assert_eq!(memory.into_keys().collect::<Vec<_>>(), [Key::new("a", "q")]);
        let told = object["status"].to_string();
        assert!(ResourceQuotaController.reconcile(&Key::new("a", "q"), world(&told).view(), &context(), &mut BTreeMap::new()).is_empty());
    }

    #[test]
    fn many_quotas_of_a_namespace_count_without_remembering_its_objects() {
        let mut world = World::new().with(r#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c","namespace":"a","uid":"c"}}"#);
        for n in 0..=MAX_REMEMBERING {
            let metadata = json!({"namespace": "a", "name": format!("q{n}")});
            world.put(json!({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": metadata, "spec": {"hard": {"count/configmaps": "9"}}}));
        }
        let key = Key::new("a", "q0");
        let mut memory: BTreeMap<Key, Count> = BTreeMap::new();
        let plan = ResourceQuotaController.reconcile(&key, world.view(), &context(), &mut memory);
        let [Operation::Update { object, .. }] = &plan.operations[..] else { panic!("{plan:?}") };
        assert_eq!(object["status"]["used"], json!({"count/configmaps": "1"}));
        assert!(memory[&key].objects.is_empty());
    }
}
