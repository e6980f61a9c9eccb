//! The system cluster of the simulation: a view that takes writes as the API server does, and a queue for each of the fleet's reconcilers.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_client::queue::WorkQueue;
use wheelhouse_kinds::plan::{EffectKind, Operation, Plan};
use wheelhouse_kinds::reconciler::{AnyReconciler, Context, Failure, Trigger};
use wheelhouse_kinds::time::api_time;
use wheelhouse_kinds::view::{Key, ObjectChange, ObjectRef, Record, ResourceName, View};
use wheelhouse_meta::patch::merge_value;

use crate::cluster::Settings;
use crate::names::REPLICAS;

/// As in the real driver, so many keys are decided before any of their writes is visible.
const IN_FLIGHT: usize = 32;

type Outcomes = BTreeMap<(EffectKind, String), Result<Value, String>>;

pub struct Api {
    pub view: View,
    pub now: Timestamp,
    /// The changes of replicas that the simulated hosts have not seen yet.
    pub changes: Vec<ObjectChange>,
    /// How often each reconciler has run for each key.
    pub reconciles: BTreeMap<&'static str, BTreeMap<Key, usize>>,
    revision: u64,
    controllers: Vec<Controller>,
}

struct Controller {
    reconciler: Arc<dyn AnyReconciler>,
    triggers: Vec<Trigger>,
    memory: Box<dyn Any + Send>,
    queue: WorkQueue<Key>,
    outcomes: BTreeMap<Key, Outcomes>,
    failures: BTreeMap<Key, Failure>,
}

impl Api {
    pub fn new() -> Self {
        let now = Timestamp::from_secs(1_800_000_000);
        let mut api = Self { view: View::default(), now, changes: Vec::new(), reconciles: BTreeMap::new(), revision: 0, controllers: Vec::new() };
        api.elect_leader();
        api
    }

    /// Starts all reconcilers without memory, and lists every object to them.
    pub fn elect_leader(&mut self) {
        let settings = Settings { base_domain: "w.test".into(), endpoint: "https://w.test".into(), patience: Default::default(), has_archive: false };
        let start = |reconciler: Arc<dyn AnyReconciler>| Controller {
            triggers: reconciler.triggers(),
            memory: reconciler.new_memory(),
            reconciler,
            queue: WorkQueue::default(),
            outcomes: BTreeMap::new(),
            failures: BTreeMap::new(),
        };
        self.controllers = crate::reconcilers(settings).into_iter().map(start).collect();
        let view = self.view.clone();
        for record in view.resources().flat_map(|resource| view.records(resource, None)) {
            self.trigger(&ObjectChange { reference: record.reference(), old: None, new: Some(Arc::clone(record)) });
        }
    }

    /// Reconciles until no key is due.
    pub fn settle(&mut self) {
        while (0..self.controllers.len()).map(|index| self.run_batch(index)).sum::<usize>() > 0 {}
    }

    pub fn create(&mut self, resource: ResourceName, mut object: Value) {
        object["metadata"]["uid"] = json!(format!("uid-{}", self.revision));
        object["metadata"]["generation"] = json!(1);
        object["metadata"]["creationTimestamp"] = json!(api_time(self.now));
        let text = |field: &str| object["metadata"][field].as_str().unwrap_or_default().to_owned();
        self.store(ObjectRef { resource, key: Key::new(text("namespace"), text("name")) }, object);
    }

    /// Returns false for an object that is gone or has another resourceVersion.
    pub fn patch(&mut self, resource: ResourceName, key: &Key, patch: Value) -> bool {
        let is_expected = |record: &&Arc<Record>| patch["metadata"]["resourceVersion"].as_str().is_none_or(|v| v == record.revision.to_string());
        let Some(mut object) = self.view.record(&resource, key).filter(is_expected).map(|record| record.value()) else { return false };
        let spec = patch.get("spec").map(|_| object["spec"].clone());
        merge_value(&mut object, patch);
        if spec.is_some_and(|spec| spec != object["spec"]) {
            object["metadata"]["generation"] = json!(object["metadata"]["generation"].as_i64().unwrap() + 1);
        }
        self.store(ObjectRef { resource, key: key.clone() }, object);
        true
    }

    pub fn delete(&mut self, resource: ResourceName, key: &Key) -> bool {
        self.patch(resource, key, json!({"metadata": {"deletionTimestamp": api_time(self.now)}}))
    }

    fn store(&mut self, reference: ObjectRef, mut object: Value) {
        self.revision += 1;
        let fields = object.as_object_mut().unwrap();
        let [mut metadata, api_version, kind] = ["metadata", "apiVersion", "kind"].map(|field| fields.remove(field).unwrap());
        metadata.as_object_mut().unwrap().remove("resourceVersion");
        let is_gone = metadata.get("deletionTimestamp").is_some() && metadata["finalizers"].as_array().is_none_or(Vec::is_empty);
        let record = (!is_gone).then(|| {
            let rest: String = fields.iter().map(|(field, value)| format!(",\"{field}\":{value}")).collect();
            let body = format!("{}{rest}}}", &metadata.to_string()[1..]);
            let [api_version, kind] = [api_version, kind].map(|text| text.as_str().unwrap().to_owned());
            Arc::new(Record::parse(reference.resource.clone(), reference.key.clone(), api_version, kind, self.revision, body.into()).unwrap())
        });
        let change = self.view.apply(reference, record);
        self.trigger(&change);
        self.changes.extend((change.reference.resource == REPLICAS).then_some(change));
    }

    fn trigger(&mut self, change: &ObjectChange) {
        for Controller { triggers, queue, .. } in &mut self.controllers {
            let matching = triggers.iter().filter(|trigger| trigger.resource == change.reference.resource);
            matching.flat_map(|trigger| (trigger.keys)(&self.view, change)).for_each(|key| queue.add(key));
        }
    }

    fn run_batch(&mut self, index: usize) -> usize {
        let controller = &mut self.controllers[index];
        let mut plans = Vec::new();
        while plans.len() < IN_FLIGHT
            && let Some(key) = controller.queue.pop(self.now)
        {
            let (failure, effects) = (controller.failures.remove(&key), controller.outcomes.remove(&key).unwrap_or_default());
            let cx = Context { now: self.now, failure: failure.as_ref(), effects: &effects };
            let plan = controller.reconciler.reconcile(&key, &self.view, &cx, controller.memory.as_mut());
            *self.reconciles.entry(controller.reconciler.name()).or_default().entry(key.clone()).or_default() += 1;
            plans.push((key, plan));
        }
        let count = plans.len();
        plans.into_iter().for_each(|(key, plan)| self.execute(index, key, plan));
        count
    }

    fn execute(&mut self, index: usize, key: Key, plan: Plan) {
        let result = plan.operations.into_iter().try_for_each(|operation| self.write(operation));
        let controller = &mut self.controllers[index];
        controller.queue.done(&key);
        match plan.requeue_at {
            Some(at) => controller.queue.add_at(key.clone(), at),
            None => controller.queue.cancel_timer(&key),
        }
        if let Err(resource) = result {
            controller.failures.insert(key.clone(), Failure { code: 409, reason: "Conflict".into(), message: String::new(), resource });
            controller.queue.add_rate_limited(key, self.now);
        } else if !plan.effects.is_empty() {
            let outcomes = plan.effects.into_iter().map(|effect| ((effect.kind, effect.id), Ok(json!("a2V5cw=="))));
            controller.outcomes.insert(key.clone(), outcomes.collect());
            controller.queue.add(key);
        } else {
            controller.queue.forget(&key);
        }
    }

    fn write(&mut self, operation: Operation) -> Result<(), ResourceName> {
        match operation {
            Operation::Create { resource, object, .. } => self.create(resource, object),
            Operation::Patch { resource, key, patch, .. } => self.patch(resource.clone(), &key, patch).then_some(()).ok_or(resource)?,
            Operation::Delete { resource, key, .. } => _ = self.delete(resource, &key),
            other => panic!("the fleet does not write {other:?}"),
        }
        Ok(())
    }
}
