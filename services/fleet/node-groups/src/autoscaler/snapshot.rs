//! A bounded copy of the objects of a tenant's cluster that a decision needs.

use std::collections::BTreeSet;
use std::sync::Arc;

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::{Node, PersistentVolume, Pod};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_json::value::RawValue;
use wheelhouse_client::{Client, ClientError, ListOptions};
use wheelhouse_kinds::core::pod::state;
use wheelhouse_kinds::typed;
use wheelhouse_kinds::validation::{items, text};
use wheelhouse_scheduler::simulation::{INPUTS, Input, Simulation, TAINT_RULES};

use crate::data;

/// Selects the pods that wait for a node.
pub const UNBOUND_PODS: &str = "spec.nodeName=,status.phase=Pending";
const BOUND_PODS: &str = "spec.nodeName!=,status.phase!=Succeeded,status.phase!=Failed";
const UNSCHEDULABLE: &str = "Unschedulable";

/// Objects per page.
const PAGE: u32 = 250;
/// JSON of everything but pending pods: about 10,000 running pods. A larger cluster is not autoscaled.
const MAX_BYTES: usize = 96 << 20;
/// JSON of pending pods: about 4,000. The others wait for a later decision.
const MAX_PENDING_BYTES: usize = 16 << 20;
/// Pods below this priority never add or keep a node. It is cluster-autoscaler's `--expendable-pods-priority-cutoff`.
const EXPENDABLE_BELOW: i32 = -10;

const PODS: Input = Input { group: "", version: "v1", plural: "pods", kind: "Pod" };
const DAEMON_SETS: Input = Input { group: "apps", version: "v1", plural: "daemonsets", kind: "DaemonSet" };
const BUDGETS: Input = Input { group: "policy", version: "v1", plural: "poddisruptionbudgets", kind: "PodDisruptionBudget" };

#[derive(Debug, thiserror::Error)]
pub enum ListError {
    #[error("failed to list {0}")]
    Request(&'static str, #[source] ClientError),
    #[error("the cluster's objects exceed the autoscaler's limit of {} MiB", MAX_BYTES >> 20)]
    TooLarge,
}

/// Objects as they were listed. Decoding them is left to a blocking thread.
#[derive(Default)]
pub struct Listed {
    objects: Vec<(Input, Box<RawValue>)>,
    /// Whether any pod may be unschedulable.
    pub has_pending: bool,
}

#[derive(Deserialize)]
struct Page {
    metadata: Value,
    items: Option<Vec<Box<RawValue>>>,
}

impl Listed {
    /// Lists the unschedulable pods, up to [`MAX_PENDING_BYTES`].
    pub async fn pending(client: &Client) -> Result<Self, ListError> {
        let (mut listed, mut budget) = (Self::default(), MAX_PENDING_BYTES);
        match listed.extend(client, PODS, UNBOUND_PODS, &mut budget, |json| json.contains(UNSCHEDULABLE)).await {
            Ok(()) | Err(ListError::TooLarge) => Ok(Self { has_pending: !listed.objects.is_empty(), ..listed }),
            Err(error) => Err(error),
        }
    }

    /// Lists everything else. A pod that is bound meanwhile is in both lists, and is never missed.
    pub async fn complete(mut self, client: &Client) -> Result<Self, ListError> {
        let mut budget = MAX_BYTES;
        for input in INPUTS.iter().copied().chain([DAEMON_SETS, BUDGETS]) {
            let selector = if input == PODS { BOUND_PODS } else { "" };
            match self.extend(client, input, selector, &mut budget, |_| true).await {
                Err(ListError::Request(_, error)) if input == TAINT_RULES && error.is_not_found() => {}
                listed => listed?,
            }
        }
        Ok(self)
    }

    async fn extend(&mut self, client: &Client, input: Input, selector: &str, budget: &mut usize, keep: fn(&str) -> bool) -> Result<(), ListError> {
        let api = client.api(input.group, input.version, input.plural, "");
        let mut options = ListOptions { field_selector: selector.to_owned(), limit: PAGE, ..ListOptions::default() };
        loop {
            let page: Page = api.list(&options).await.map_err(|error| ListError::Request(input.plural, error))?;
            for item in page.items.into_iter().flatten().filter(|item| keep(item.get())) {
                *budget = budget.checked_sub(item.get().len()).ok_or(ListError::TooLarge)?;
                self.objects.push((input, item));
            }
            match page.metadata["continue"].as_str() {
                Some(token) if !token.is_empty() => token.clone_into(&mut options.continue_token),
                _ => return Ok(()),
            }
        }
    }

    pub fn decode(self) -> Snapshot {
        Snapshot::new(self.objects.into_iter().filter_map(|(input, json)| Some((input, serde_json::from_str(json.get()).ok()?))))
    }
}

#[derive(Default)]
pub struct Snapshot {
    pub nodes: Vec<Node>,
    /// Pods that have a node.
    pub bound: Vec<Pod>,
    /// Unschedulable pods that a new node may help.
    pub pending: Vec<Arc<Pod>>,
    pub daemon_sets: Vec<DaemonSet>,
    pub budgets: Vec<PodDisruptionBudget>,
    /// The nodes with [`data`].
    pub volume_hosts: BTreeSet<String>,
    /// The filters' other inputs.
    others: Vec<(Input, Value)>,
}

impl Snapshot {
    pub fn new(objects: impl Iterator<Item = (Input, Value)>) -> Self {
        let mut snapshot = Self::default();
        let (mut pods, mut volumes) = (Vec::<Pod>::new(), Vec::<PersistentVolume>::new());
        for (input, mut object) in objects {
            object["metadata"].as_object_mut().and_then(|metadata| metadata.remove("managedFields"));
            match input.kind {
                "Node" => snapshot.nodes.extend(decode(&object)),
                "Pod" => pods.extend(decode(&object)),
                "DaemonSet" => snapshot.daemon_sets.extend(decode(&object)),
                "PodDisruptionBudget" => snapshot.budgets.extend(decode(&object)),
                "PersistentVolume" => {
                    volumes.extend(decode(&object));
                    snapshot.others.push((input, object));
                }
                _ => snapshot.others.push((input, object)),
            }
        }
        let (unbound, bound): (Vec<Pod>, Vec<Pod>) = pods.into_iter().partition(|pod| state::node(pod).is_empty());
        let bound_uids: BTreeSet<&str> = bound.iter().map(|pod| text(&pod.metadata.uid)).collect();
        let waits = |pod: &Pod| needs_node(pod) && !bound_uids.contains(text(&pod.metadata.uid));
        snapshot.pending = unbound.into_iter().filter(waits).map(Arc::new).collect();
        Self { bound, volume_hosts: data::holdings(&snapshot.nodes, &volumes).into_keys().collect(), ..snapshot }
    }

    /// The cluster without its pending pods, and without the expendable pods that others would preempt.
    pub fn simulation(&self) -> Simulation {
        let mut simulation = Simulation::default();
        self.others.iter().for_each(|(input, object)| simulation.load(input, object));
        self.nodes.iter().for_each(|node| simulation.insert(node));
        self.bound.iter().filter(|pod| !is_expendable(pod)).for_each(|pod| simulation.insert(pod));
        simulation
    }
}

fn decode<T: DeserializeOwned>(object: &Value) -> Option<T> {
    typed::from_value(object).ok()
}

/// Whether a watched pod is worth a decision.
pub fn is_unschedulable(pod: &Value) -> bool {
    pod["status"]["conditions"].as_array().into_iter().flatten().any(|condition| condition["reason"] == UNSCHEDULABLE)
}

fn needs_node(pod: &Pod) -> bool {
    let unschedulable = state::condition(pod, "PodScheduled").is_some_and(|condition| text(&condition.reason) == UNSCHEDULABLE);
    let is_preempting = pod.status.as_ref().is_some_and(|status| !text(&status.nominated_node_name).is_empty());
    unschedulable && !is_preempting && pod.metadata.deletion_timestamp.is_none() && !is_tied_to_node(pod) && !is_expendable(pod)
}

/// Whether the pod belongs to a DaemonSet or mirrors a static pod.
pub fn is_tied_to_node(pod: &Pod) -> bool {
    let is_mirror = pod.metadata.annotations.as_ref().is_some_and(|all| all.contains_key("kubernetes.io/config.mirror"));
    is_mirror || items(&pod.metadata.owner_references).iter().any(|owner| owner.kind == "DaemonSet")
}

pub fn is_expendable(pod: &Pod) -> bool {
    priority(pod) < EXPENDABLE_BELOW
}

pub fn priority(pod: &Pod) -> i32 {
    pod.spec.as_ref().and_then(|spec| spec.priority).unwrap_or(0)
}
