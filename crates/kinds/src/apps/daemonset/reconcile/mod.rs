//! `daemonset-controller`: one pod of a template on every node that fits.
//!
//! ```text
//! nodes -> placement: should run, may go on, must go
//!       -> pods missing, ended or too many (manage)  -> then, once that is in order, the next step of a rolling update
//! ```
//!
//! A daemon's pod names its node by affinity and is bound by the scheduler. Rules: <https://kubernetes.io/docs/concepts/workloads/controllers/daemonset/>.

mod failures;
mod placement;
mod pods;
mod status;
mod update;

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::api::apps::v1::{ControllerRevision, DaemonSet, DaemonSetSpec, DaemonSetStatus};
use k8s_openapi::api::core::v1::{Node, Pod};
use wheelhouse_base::Timestamp;

use crate::apps::controllerrevision::history::{History, REVISION_LABEL, REVISIONS, hash_of, pods_and_revisions, revision_of};
use crate::core::pod::state;
use crate::framework::dependency::{Dependency, same_object};
use crate::owned::selector;
use crate::plan::{EventNote, EventType, MAX_OPERATIONS, Operation, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::validation::text;
use crate::view::{Key, ObjectChange, Record, ResourceName, View};

const SETS: ResourceName = ResourceName::new("apps", "daemonsets");
const PODS: ResourceName = ResourceName::new("", "pods");
const NODES: ResourceName = ResourceName::new("", "nodes");
/// Creations and deletions of one plan: upstream's `BurstReplicas`.
const MAX_CHANGES: usize = 250;

pub struct DaemonSetController;

/// One set, its pods by the node they are for, and what each node is to it.
struct Sync<'a> {
    set: &'a DaemonSet,
    spec: &'a DaemonSetSpec,
    view: &'a View,
    now: Timestamp,
    /// Ordered by name.
    nodes: Vec<(Arc<Node>, placement::Placement)>,
    /// How many nodes should run a pod.
    desired: usize,
    pods: BTreeMap<String, Vec<Arc<Pod>>>,
    /// The hash of the present template.
    hash: String,
}

/// What a step does with pods.
#[derive(Default)]
struct Changes {
    /// Names of nodes.
    create: Vec<String>,
    delete: Vec<Arc<Pod>>,
}

impl Reconciler for DaemonSetController {
    type Memory = BTreeMap<Key, failures::Failures>;

    fn name(&self) -> &'static str {
        "daemonset-controller"
    }

    fn service_account(&self) -> &'static str {
        "daemon-set-controller"
    }

    fn coalesces(&self) -> bool {
        true
    }

    fn dependency(&self) -> Dependency {
        same_object
    }

    fn triggers(&self) -> Vec<Trigger> {
        let nodes = Trigger {
            resource: NODES,
            keys: |view, change: &ObjectChange| {
                if matters(change.old.as_deref()) == matters(change.new.as_deref()) {
                    return Vec::new();
                }
                view.records(&SETS, None).map(|set| set.key.clone()).collect()
            },
        };
        let orphans = Trigger { resource: PODS, keys: |view, change| view.adopters(&SETS, change.new.as_deref()) };
        vec![Trigger::itself(SETS), Trigger::controller_of::<DaemonSet>(PODS), Trigger::controller_of::<DaemonSet>(REVISIONS), nodes, orphans]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, memory: &mut Self::Memory) -> Plan {
        let mut plan = Plan::default();
        let Some(set) = view.get::<DaemonSet>(&key.namespace, &key.name) else {
            memory.remove(key);
            return plan;
        };
        let Some(spec) = set.spec.as_ref().filter(|_| set.metadata.deletion_timestamp.is_none()) else { return plan };
        let wanted = selector(Some(&spec.selector));
        if wanted.is_everything() {
            let message = "This daemon set is selecting all pods. A non-empty selector is required.";
            plan.events.push(note(&set, EventType::Warning, "SelectingAll", message.into()));
            return plan;
        }
        let (pods, revisions) = pods_and_revisions::<DaemonSet>(view, &set.metadata, &wanted, &|_| true);
        plan.operations = pods.operations;
        plan.operations.extend(revisions.operations);
        if !plan.operations.is_empty() {
            plan.operations.truncate(MAX_OPERATIONS);
            return plan;
        }
        let history = History::new(&set.metadata, revisions.owned);
        let collisions = set.status.as_ref().and_then(|status| status.collision_count);
        let collided = |count| Operation::status(&*set, &DaemonSetStatus { collision_count: Some(count), ..set.status.clone().unwrap_or_default() });
        let current = match history.settled::<DaemonSet>(view, &spec.template, REVISION_LABEL, collisions, collided) {
            Ok(revision) => revision,
            Err(first) => {
                plan.operations.push(*first);
                return plan;
            }
        };
        // A pod that has finished and is being deleted no longer occupies its node.
        let finished = |pod: &Pod| matches!(state::phase(pod), "Failed" | "Succeeded");
        let present = pods.owned.iter().filter(|pod| pod.metadata.deletion_timestamp.is_none() || !finished(pod)).cloned().collect();
        let sync = Sync::sort_out(&set, spec, view, present, hash_of(&current, REVISION_LABEL).to_owned(), cx.now);
        let failed = memory.entry(key.clone()).or_default();
        let mut changes = pods::manage(&sync, failed, &mut plan);
        if changes.create.is_empty() && changes.delete.is_empty() {
            changes = update::step(&sync, &mut plan);
        }
        let failure = cx.failure.filter(|failure| failure.resource == PODS && !matches!(failure.code, 404 | 409));
        let was_creation = failed.limit_retries(&mut changes.create, failure.is_some());
        // The next deletion of a failed pod waits for its back-off.
        let has_failed_pod = || sync.pods.values().flatten().any(|pod| state::phase(pod) == "Failed");
        if let Some(failure) = failure.filter(|_| was_creation || !changes.delete.is_empty() || has_failed_pod()) {
            let (reason, verb) = if was_creation { ("FailedCreate", "creating") } else { ("FailedDelete", "deleting") };
            plan.events.push(note(&set, EventType::Warning, reason, format!("Error {verb}: {}", failure.message)));
        }
        status::write(&sync, &mut plan);
        pods::carry_out(&sync, changes, &mut plan);
        let live = |revision: &ControllerRevision| {
            let hash = hash_of(revision, REVISION_LABEL);
            hash == sync.hash || pods.owned.iter().any(|pod| revision_of(&pod.metadata) == hash)
        };
        // Unlike a StatefulSet's, old revisions that pods still use count towards the limit.
        let in_use = history.revisions.iter().filter(|revision| live(revision)).count().saturating_sub(1);
        let limit = spec.revision_history_limit.unwrap_or(10).saturating_sub(i32::try_from(in_use).unwrap_or(i32::MAX));
        plan.operations.extend(history.clean_up(limit.max(0), live));
        plan.operations.truncate(MAX_OPERATIONS);
        plan
    }
}

/// What about a node decides on its daemons: not its heartbeats.
fn matters(record: Option<&Record>) -> Option<(String, String)> {
    let node = record?.typed::<Node>()?;
    Some((serde_json::to_string(&node.metadata.labels).unwrap_or_default(), serde_json::to_string(&node.spec).unwrap_or_default()))
}

impl<'a> Sync<'a> {
    fn sort_out(set: &'a DaemonSet, spec: &'a DaemonSetSpec, view: &'a View, owned: Vec<Arc<Pod>>, hash: String, now: Timestamp) -> Self {
        let rule = placement::Rule::of(spec);
        let nodes: Vec<_> = view.list::<Node>(None).map(|node| (node.clone(), rule.placement(&node))).collect();
        let desired = nodes.iter().filter(|(_, placement)| *placement == placement::Placement::Run).count();
        let mut pods: BTreeMap<String, Vec<Arc<Pod>>> = BTreeMap::new();
        for pod in owned {
            if let Some(node) = placement::target(&pod) {
                pods.entry(node).or_default().push(pod);
            }
        }
        // Bound ones first, then by age.
        for pods in pods.values_mut() {
            pods.sort_by_key(|pod| {
                let created = pod.metadata.creation_timestamp.as_ref().map(|time| time.0);
                (state::node(pod).is_empty(), created, pod.metadata.name.clone())
            });
        }
        Self { set, spec, view, now, nodes, desired, pods, hash }
    }

    /// `None` for a node that does not exist.
    fn placement(&self, node: &str) -> Option<placement::Placement> {
        let at = self.nodes.binary_search_by(|(known, _)| text(&known.metadata.name).cmp(node)).ok()?;
        Some(self.nodes[at].1)
    }

    fn on(&self, node: &str) -> &[Arc<Pod>] {
        self.pods.get(node).map(Vec::as_slice).unwrap_or_default()
    }

    /// Of the present template, by hash or by the older count of the template's changes.
    fn is_updated(&self, pod: &Pod) -> bool {
        let label = |name: &str| pod.metadata.labels.as_ref().and_then(|labels| labels.get(name));
        let generation = pods::template_generation(self.set);
        revision_of(&pod.metadata) == self.hash || (generation.is_some() && label(pods::GENERATION_LABEL) == generation)
    }

    fn is_available(&self, pod: &Pod, plan: &mut Plan) -> bool {
        state::is_available(pod, self.spec.min_ready_seconds.unwrap_or(0), self.now, plan)
    }
}

fn note(set: &DaemonSet, kind_of_event: EventType, reason: &str, message: String) -> EventNote {
    EventNote::about::<DaemonSet>(&set.metadata, kind_of_event, reason, message)
}

#[cfg(test)]
mod tests;
