//! `namespace-controller`: empties a namespace that is being deleted, then releases it.
//!
//! Pods go first (KEP-5080), so that nothing they rely on, such as a NetworkPolicy, is taken from under them. What holds the deletion up is
//! told in the five conditions that upstream keeps. Objects behind aggregated APIs go with the rest, so a namespace waits while such an API is down.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Namespace, NamespaceCondition};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde_json::json;

use super::aggregated::{self, API_SERVICES, Left};
use crate::framework::dependency::{Dependency, same_object};
use crate::plan::{DeleteOptions, MAX_OPERATIONS, Operation, Plan, Propagation};
use crate::reconciler::{ANY, Context, Reconciler, Trigger};
use crate::time::api_time;
use crate::view::{Key, Record, ResourceName, View};

const NAMESPACES: ResourceName = ResourceName::new("", "namespaces");
const PODS: ResourceName = ResourceName::new("", "pods");
const FINALIZER: &str = "kubernetes";
/// The longest back-off, as in Kubernetes: no trigger covers the removal of a policy or webhook.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);
/// No watch reports the objects of aggregated APIs, or their return.
const AGGREGATED_INTERVAL: Duration = Duration::from_secs(5);

pub struct NamespaceController;

/// What is left in a namespace.
#[derive(Default)]
struct Remaining {
    per_resource: BTreeMap<String, usize>,
    per_finalizer: BTreeMap<String, usize>,
    undiscovered: Vec<String>,
    failures: Vec<String>,
}

impl Remaining {
    fn of(namespace: &str, view: &View) -> Self {
        let mut remaining = Self::default();
        for resource in view.resources() {
            let mut count = 0;
            for record in view.records(resource, Some(namespace)) {
                for finalizer in record.finalizers() {
                    *remaining.per_finalizer.entry(finalizer.clone()).or_default() += 1;
                }
                count += 1;
            }
            if count > 0 {
                remaining.per_resource.insert(format!("{}.{}", resource.plural, resource.group), count);
            }
        }
        remaining
    }

    fn add(&mut self, left: Left) {
        self.per_resource.extend(left.objects);
        for (finalizer, count) in left.finalizers {
            *self.per_finalizer.entry(finalizer).or_default() += count;
        }
        (self.undiscovered, self.failures) = (left.undiscovered, left.failures);
    }

    fn is_empty(&self) -> bool {
        self.per_resource.is_empty() && self.undiscovered.is_empty() && self.failures.is_empty()
    }
}

/// The next objects to delete: pods while there are any, then the rest.
fn deletions(namespace: &str, view: &View) -> Vec<Operation> {
    let pods = view.records(&PODS, Some(namespace)).next().is_some();
    let resources = view.resources().filter(|resource| !pods || **resource == PODS);
    let next = resources.flat_map(|resource| view.records(resource, Some(namespace))).filter(|record| !record.deleting());
    let delete = |record: &Arc<Record>| Operation::Delete {
        resource: record.resource.clone(),
        key: record.key.clone(),
        options: DeleteOptions { uid: record.meta.uid.clone(), propagation: Some(Propagation::Background), ..DeleteOptions::default() },
    };
    // One place is kept for the status.
    next.take(MAX_OPERATIONS - 1).map(delete).collect()
}

impl Reconciler for NamespaceController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "namespace-controller"
    }

    fn dependency(&self) -> Dependency {
        same_object
    }

    fn triggers(&self) -> Vec<Trigger> {
        let content = Trigger {
            resource: ANY,
            keys: |view, change| {
                let key = Key::cluster(change.reference.key.namespace.clone());
                let ending = view.record(&NAMESPACES, &key).is_some_and(|record| record.deleting());
                if ending { vec![key] } else { Vec::new() }
            },
        };
        let apis = Trigger {
            resource: API_SERVICES,
            keys: |view, _| view.records(&NAMESPACES, None).filter(|record| record.deleting()).map(|record| record.key.clone()).collect(),
        };
        vec![Trigger::itself(NAMESPACES), content, apis]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, _: &mut ()) -> Plan {
        let mut plan = Plan::default();
        let Some(namespace) = view.get::<Namespace>("", &key.name) else { return plan };
        let finalizers = namespace.spec.as_ref().and_then(|spec| spec.finalizers.clone()).unwrap_or_default();
        if namespace.metadata.deletion_timestamp.is_none() || !finalizers.iter().any(|f| f == FINALIZER) {
            return plan;
        }
        plan.operations = deletions(&key.name, view);
        plan.requeue_at = cx.failure.map(|_| cx.now.plus(MAX_RETRY_DELAY));
        // Counting what remains visits all of it, so that waits for the last batch or a refusal.
        if plan.operations.len() >= MAX_OPERATIONS - 1 && refusal(cx).is_none() {
            plan.requeue_at = Some(cx.now);
            return plan;
        }
        let mut remaining = Remaining::of(&key.name, view);
        // An effect runs only if the plan's deletions succeed, so a refusal is reported without it.
        if view.records(&PODS, Some(&key.name)).next().is_none() && (plan.operations.is_empty() || refusal(cx).is_none()) {
            match aggregated::left(&key.name, namespace.metadata.uid.as_deref().unwrap_or_default(), view, cx) {
                Ok(left) if left == Left::default() => {}
                Ok(left) => {
                    remaining.add(left);
                    plan.requeue_no_later_than(cx.now.plus(AGGREGATED_INTERVAL));
                }
                Err(effect) => {
                    plan.effects.push(effect);
                    return plan;
                }
            }
        }
        if remaining.is_empty() {
            let mut object = view.record(&NAMESPACES, key).map(|record| record.value()).unwrap_or_default();
            object["spec"]["finalizers"] = json!(finalizers.iter().filter(|f| *f != FINALIZER).collect::<Vec<_>>());
            plan.operations.push(Operation::Update { resource: NAMESPACES, subresource: "finalize", object });
            return plan;
        }
        // A failed deletion may end the plan, so the report of it must come first.
        let position = if refusal(cx).is_some() { 0 } else { plan.operations.len() };
        plan.operations.splice(position..position, conditions_update(&namespace, &remaining, view, key, cx));
        plan
    }
}

/// Why the last plan could not delete an object, for example because a webhook denied it.
fn refusal<'a>(cx: &Context<'a>) -> Option<&'a str> {
    cx.failure.filter(|failure| failure.resource != NAMESPACES && failure.code != 409).map(|failure| failure.message.as_str())
}

/// The five conditions, if any of them changes.
fn conditions_update(namespace: &Namespace, remaining: &Remaining, view: &View, key: &Key, cx: &Context<'_>) -> Option<Operation> {
    let mut conditions = namespace.status.as_ref().and_then(|status| status.conditions.clone()).unwrap_or_default();
    let before = conditions.clone();
    let content = (!remaining.per_resource.is_empty()).then(|| {
        let parts: Vec<String> = remaining.per_resource.iter().map(|(r, n)| format!("{r} has {n} resource instances")).collect();
        ("SomeResourcesRemain", format!("Some resources are remaining: {}", parts.join(", ")))
    });
    let finalizers = (!remaining.per_finalizer.is_empty()).then(|| {
        let parts: Vec<String> = remaining.per_finalizer.iter().map(|(f, n)| format!("{f} in {n} resource instances")).collect();
        ("SomeFinalizersRemain", format!("Some content in the namespace has finalizers remaining: {}", parts.join(", ")))
    });
    let refused = refusal(cx).or(remaining.failures.first().map(String::as_str)).map(|message| {
        // The first message stays. Refusals arrive in any order, and each new message would trigger another attempt at once.
        let reported = conditions.iter().find(|condition| condition.reason.as_deref() == Some("ContentDeletionFailed"));
        let reported = reported.and_then(|condition| condition.message.clone());
        ("ContentDeletionFailed", reported.unwrap_or_else(|| format!("Failed to delete all resource types, 1 remaining: {message}")))
    });
    let undiscovered = (!remaining.undiscovered.is_empty()).then(|| {
        let (count, causes) = (remaining.undiscovered.len(), remaining.undiscovered.join(", "));
        (
            "DiscoveryFailed",
            format!("Discovery failed for some groups, {count} failing: unable to retrieve the complete list of server APIs: {causes}"),
        )
    });
    let wanted = [
        ("NamespaceDeletionDiscoveryFailure", undiscovered, "ResourcesDiscovered", "All resources successfully discovered"),
        ("NamespaceDeletionGroupVersionParsingFailure", None, "ParsedGroupVersions", "All legacy kube types successfully parsed"),
        ("NamespaceDeletionContentFailure", refused, "ContentDeleted", "All content successfully deleted, may be waiting on finalization"),
        ("NamespaceContentRemaining", content, "ContentRemoved", "All content successfully removed"),
        ("NamespaceFinalizersRemaining", finalizers, "ContentHasNoFinalizers", "All content-preserving finalizers finished"),
    ];
    for (kind, problem, reason, message) in wanted {
        let status = if problem.is_some() { "True" } else { "False" };
        let (reason, message) = problem.unwrap_or((reason, message.to_owned()));
        set_condition(&mut conditions, kind, status, reason, &message, api_time(cx.now));
    }
    if conditions == before {
        return None;
    }
    let mut object = view.record(&NAMESPACES, key)?.value();
    object["status"]["conditions"] = serde_json::to_value(conditions).expect("conditions are plain data");
    Some(Operation::Update { resource: NAMESPACES, subresource: "status", object })
}

fn set_condition(conditions: &mut Vec<NamespaceCondition>, kind: &str, status: &str, reason: &str, message: &str, now: Time) {
    let position = conditions.iter().position(|condition| condition.type_ == kind);
    let changed = position.is_none_or(|at| conditions[at].status != status);
    let at = position.unwrap_or_else(|| {
        conditions.push(NamespaceCondition { type_: kind.to_owned(), ..NamespaceCondition::default() });
        conditions.len() - 1
    });
    let condition = &mut conditions[at];
    if changed {
        condition.last_transition_time = Some(now);
    }
    condition.status = status.to_owned();
    condition.reason = Some(reason.to_owned());
    condition.message = Some(message.to_owned());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reconciler::testing::{World, context};

    const TERMINATING: &str = r#"
        {"apiVersion":"v1","kind":"Namespace","metadata":{"name":"a","uid":"n","deletionTimestamp":"2026-01-01T00:00:00Z"},
         "spec":{"finalizers":["kubernetes"]},"status":{"phase":"Terminating"}}"#;

    fn plan(world: &World) -> Plan {
        NamespaceController.reconcile(&Key::cluster("a"), world.view(), &context(), &mut ())
    }

    fn deleted(plan: &Plan) -> Vec<String> {
        let names = plan.operations.iter().filter_map(|operation| match operation {
            Operation::Delete { resource, key, .. } => Some(format!("{resource} {key}")),
            _ => None,
        });
        names.collect()
    }

    #[test]
    fn an_empty_namespace_is_released() {
        let world = World::new().with(TERMINATING);
        let plan = plan(&world);
        let [Operation::Update { subresource: "finalize", object, .. }] = &plan.operations[..] else { panic!("{plan:?}") };
        assert_eq!(object["spec"]["finalizers"], json!([]));
    }

    #[test]
    fn a_namespace_is_released_only_when_its_aggregated_apis_have_nothing_left() {
        let mut world = World::new().with(TERMINATING);
        for (name, service) in [("v1.apps", json!(null)), ("v1.db.example.com", json!({"name": "db"}))] {
            let spec = json!({"group": &name[3..], "version": "v1", "service": service});
            world.put(json!({"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": name}, "spec": spec}));
        }
        let asked = plan(&world);
        assert_eq!((asked.operations.len(), &asked.effects[0].input["apis"]), (0, &json!([["db.example.com", "v1"]])));
        let after = |left: Left| {
            let effects = BTreeMap::from([((asked.effects[0].kind, asked.effects[0].id.clone()), Ok(json!(left)))]);
            let plan = NamespaceController.reconcile(&Key::cluster("a"), world.view(), &Context { effects: &effects, ..context() }, &mut ());
            let [Operation::Update { subresource, object, .. }] = &plan.operations[..] else { panic!("{plan:?}") };
            let conditions = object["status"]["conditions"].as_array().into_iter().flatten();
            let reasons: Vec<_> = conditions.filter(|condition| condition["status"] == "True").map(|condition| &condition["reason"]).collect();
            json!([subresource, reasons, plan.requeue_at.is_some()])
        };
        assert_eq!(after(Left::default()), json!(["finalize", [], false]));
        assert_eq!(after(Left { undiscovered: vec!["down".into()], ..Left::default() }), json!(["status", ["DiscoveryFailed"], true]));
        assert_eq!(after(Left { failures: vec!["denied".into()], ..Left::default() }), json!(["status", ["ContentDeletionFailed"], true]));
        assert_eq!(after(Left { objects: [("logins".into(), 1)].into(), ..Left::default() }), json!(["status", ["SomeResourcesRemain"], true]));
    }

    #[test]
    fn a_full_batch_of_deletions_continues_without_a_status() {
        let mut world = World::new().with(TERMINATING);
        for name in 0..MAX_OPERATIONS {
            world.put(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name.to_string(), "namespace": "a"}}));
        }
        let plan = plan(&world);
        assert_eq!((deleted(&plan).len(), plan.operations.len(), plan.requeue_at), (MAX_OPERATIONS - 1, MAX_OPERATIONS - 1, Some(context().now)));
    }

    #[test]
    fn pods_go_before_everything_else() {
        let map = r#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"m","namespace":"a","uid":"m"}}"#;
        let pod = r#"{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p","namespace":"a","uid":"p"},"spec":{"containers":[]}}"#;
        let other = r#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"m","namespace":"b","uid":"x"}}"#;
        let world = World::new().with(TERMINATING).with(map).with(other).with(pod);
        assert_eq!(deleted(&plan(&world)), ["pods a/p"]);
        let world = World::new().with(TERMINATING).with(map).with(other);
        assert_eq!(deleted(&plan(&world)), ["configmaps a/m"]);
    }

    #[test]
    fn what_holds_the_deletion_up_is_told() {
        let map = r#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"m","namespace":"a","uid":"m",
            "deletionTimestamp":"2026-01-01T00:00:00Z","finalizers":["x.io/y"]}}"#;
        let world = World::new().with(TERMINATING).with(map);
        let plan = plan(&world);
        let [Operation::Update { subresource: "status", object, .. }] = &plan.operations[..] else { panic!("{plan:?}") };
        let conditions = object["status"]["conditions"].as_array().unwrap();
        let messages: Vec<_> = conditions.iter().filter(|c| c["status"] == "True").map(|c| c["message"].as_str().unwrap()).collect();
        assert_eq!(
            messages,
            [
                "Some resources are remaining: configmaps. has 1 resource instances",
                "Some content in the namespace has finalizers remaining: x.io/y in 1 resource instances"
            ]
        );
    }

    #[test]
    fn a_refused_deletion_is_reported_once_and_retried() {
        let map = r#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"m","namespace":"a","uid":"m"}}"#;
        let mut world = World::new().with(TERMINATING).with(map);
        let after = |world: &World, message: &str| {
            let resource = ResourceName::new("", "configmaps");
            let failure = crate::reconciler::Failure { code: 403, reason: "Forbidden".into(), message: message.into(), resource };
            NamespaceController.reconcile(&Key::cluster("a"), world.view(), &Context { failure: Some(&failure), ..context() }, &mut ()).operations
        };
        let operations = after(&world, "denied");
        let [Operation::Update { object, .. }, Operation::Delete { .. }] = &operations[..] else { panic!("{operations:?}") };
        let condition = &object["status"]["conditions"][2];
        assert_eq!([&condition["status"], &condition["message"]], ["True", "Failed to delete all resource types, 1 remaining: denied"]);
        world.put(object.clone());
        assert!(matches!(after(&world, "denied again")[..], [Operation::Delete { .. }]));
    }

    #[test]
    fn a_living_namespace_is_left_alone() {
        let world =
            World::new().with(r#"{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"a","uid":"n"},"spec":{"finalizers":["kubernetes"]}}"#);
        assert!(plan(&world).is_empty());
    }
}
