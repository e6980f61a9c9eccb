//! What a decision about one group rests on: everything that was seen, at one moment.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{Node, PersistentVolume, Pod};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use serde::{Deserialize, Serialize};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::node::NEWEST_ANNOTATION;
use wheelhouse_kinds::core::persistentvolume::copies::departure::{Progress, REQUEST_ANNOTATION};
use wheelhouse_kinds::core::persistentvolume::trash;
use wheelhouse_kinds::core::pod::state::{is_ready, phase};
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::Blocker;
use wheelhouse_kinds::validation::{items, selects, text};
use wheelhouse_schema::minor_number;

use crate::cluster::Join;
use crate::data::Holdings;
use crate::well_known::{EXCLUDE_FROM_LOAD_BALANCERS_LABEL, UNINITIALIZED_TAINT};

/// On a node that is to go: when that was decided and why, `<seconds since 1970> <reason>`. It outlives the controller, so that a drain goes on.
pub const DRAIN_ANNOTATION: &str = "wheelhouse.dev/drain";

/// A machine, as its provider sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Instance {
    pub id: String,
    pub ordinal: i64,
    /// Of the spec that it was made from.
    pub fingerprint: String,
    /// The name of the node that it is, or will be.
    pub node: String,
    pub phase: Phase,
    /// Seconds since 1970.
    pub launched: i64,
    pub instance_type: String,
    pub zone: String,
    pub region: String,
    /// The provider may reclaim it, and cannot stop it.
    pub spot: bool,
    /// It is switched off, or is shutting down, and keeps its disks.
    pub stopped: bool,
    pub notice: Option<Notice>,
    /// Why the machine stopped or terminated, if the provider reports it.
    pub state_reason: String,
    /// The provider can keep it stopped with a deadline, instead of terminating it.
    pub can_retain: bool,
    /// It was removed from its group, and keeps its disks until then. Seconds since 1970.
    pub retained_until: Option<i64>,
    /// The provider cannot stop any machine.
    pub always_on: bool,
    /// Why its creation failed. Unless it has joined, it is given up before its join deadline.
    pub failure: Option<Blocker>,
    /// The provider's list lacks it, and it is known only from the group's status.
    pub unlisted: bool,
    /// It is ending, but the call that deletes it may still fail. So it counts toward `max`.
    pub may_survive: bool,
    /// A problem with this machine that the group reports.
    pub problem: Option<Blocker>,
    /// `FIRST-LAST`, if the provider has reserved addresses of its subnet for the cluster's LoadBalancer Services.
    pub load_balancer_addresses: String,
}

impl Instance {
    pub(crate) fn exists(&self) -> bool {
        matches!(self.phase, Phase::Pending | Phase::Running)
    }

    /// Whether it counts toward its group's size.
    pub(crate) fn is_active(&self) -> bool {
        self.exists() && self.retained_until.is_none()
    }

    /// Whether it has left its group: it is terminated, or retained and stopped.
    pub(crate) fn has_left(&self) -> bool {
        self.phase == Phase::Gone || (self.retained_until.is_some() && self.stopped)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Phase {
    /// It was accepted and does not run yet.
    #[default]
    Pending,
    Running,
    /// It is on its way out, whoever asked for that; it will not run again.
    Ending,
    /// It is no more; the provider still remembers it.
    Gone,
}

/// The provider will take the machine away, or restart it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Notice {
    /// For people: `spot interruption`, `instance-retirement` …
    pub what: String,
    /// Seconds since 1970.
    pub at: i64,
    /// The machine only reboots, so its replacement never overrides `maxUnavailable` or a disruption budget.
    pub survives: bool,
}

/// A node of the group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct NodeSeen {
    pub name: String,
    pub uid: String,
    /// False while it has the `uninitialized` taint.
    pub ready: bool,
    pub unschedulable: bool,
    /// Seconds since 1970.
    pub created: i64,
    /// [`DRAIN_ANNOTATION`]: since when it is to go, and why.
    pub drain: Option<(i64, String)>,
    /// It lacks a provider ID, or has the `uninitialized` taint.
    pub uninitialized: bool,
    /// It may be a target of a cloud's load balancers.
    pub in_cloud: bool,
    pub excluded_from_load_balancers: bool,
    /// `None` for a stock kubelet, or if either version is unknown.
    pub agent: Option<Agent>,
    /// When its kubelet last reported its status, in seconds since 1970.
    pub heartbeat: Option<i64>,
    /// It never had a certificate of the cluster's current CA.
    pub missed_rotation: bool,
    /// It keeps deleted volumes that an undo can bring back.
    pub has_trash: bool,
    /// The deadline of its agent's upgrade, in seconds since 1970.
    pub upgrading_until: Option<i64>,
    /// Set once the last copies of its volumes were requested.
    pub last_copy: Option<Progress>,
}

/// A node's agent and its cluster, as minors: the 36 of v1.36.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agent {
    /// The newest that the agent knows. It may report a lower one for a minute after an upgrade.
    pub newest: u32,
    pub cluster: u32,
}

/// A pod on one of the group's nodes that has to move before the node may go.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodSeen {
    pub namespace: String,
    pub name: String,
    pub node: String,
    /// It has been asked to end.
    pub ending: bool,
    /// It is not ready, so the Eviction API may let it go although its budget is used up.
    pub unhealthy: bool,
    /// Names of the budgets of its namespace that select it.
    pub budgets: BTreeSet<String>,
}

/// A PodDisruptionBudget: how many of its pods may be evicted now, and why not more.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct BudgetSeen {
    pub namespace: String,
    pub name: String,
    pub allowed: i32,
    pub healthy: i32,
    pub desired: i32,
}

/// The tenant's cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ClusterSeen {
    /// It has never been ready, so no machine could join it.
    NotReady,
    /// It did not answer; the text says how.
    Unreachable(String),
    /// It is being deleted, or is no more: there is nothing left to drain for.
    Gone,
    /// Its tenant or the operator suspended it.
    Suspended,
    Seen {
        nodes: Vec<NodeSeen>,
        /// Of the group's nodes, and only those that have to move.
        pods: Vec<PodSeen>,
        budgets: Vec<BudgetSeen>,
        /// The nodes with [data](crate::data). `None` if the volumes were not listed.
        #[serde(default, rename = "volumeHosts")]
        volume_hosts: Option<BTreeSet<String>>,
        /// The label of each volume, by node.
        #[serde(default)]
        claims: BTreeMap<String, Vec<String>>,
        #[serde(default)]
        volumes: Holdings,
    },
}

/// What a controller remembers of a group, in process alone. Empty after a restart: then everything is simply tried once more.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Memory {
    /// Outcomes of launches that the status does not show yet, by ordinal and attempt.
    pub launches: BTreeMap<i64, (i64, Outcome)>,
    /// A template that was made and is not in the status yet.
    pub template: Option<wheelhouse_kinds::fleet::node_group::Template>,
    /// The end of the console of machines that did not join.
    pub consoles: BTreeMap<String, String>,
    /// What the provider or the cluster answered when something failed, and when to try again (seconds since 1970).
    pub trouble: Option<(Blocker, i64)>,
    /// Failures in a row; each doubles the wait.
    pub failures: u32,
    /// No place had room; launches rest until then.
    pub crowded_until: Option<i64>,
    /// The provider's last capacity or quota error.
    pub capacity_error: String,
    /// Since when each machine has been NotReady, in seconds since 1970.
    pub not_ready_since: BTreeMap<String, i64>,
    /// Since when each drained node has been excluded from load balancers.
    pub excluded_since: BTreeMap<String, i64>,
    /// When a machine was last asked to stop.
    pub stopped_at: Option<i64>,
    /// Nodes that held no volume when the cluster was last read.
    pub without_volumes: BTreeSet<String>,
    /// Since when each retained machine has been seen past its deadline.
    pub expired_since: BTreeMap<String, i64>,
    /// Since when the group has had the record of a deletion, without being deleted.
    pub deletion_awaited_since: Option<i64>,
    /// Since when the request for each node's last copies has had no reply.
    pub unanswered_since: BTreeMap<String, i64>,
    /// Machines whose termination has failed since the last plan.
    pub failed_terminations: BTreeSet<String>,
    /// When each machine was stopped to get a new token.
    pub restarted_at: BTreeMap<String, i64>,
    /// Machines that were launched under the cluster's current CA.
    pub of_current_ca: BTreeSet<String>,
    /// The last [`Instance::failure`] that was counted.
    pub creation_failure: Option<Blocker>,
    /// The last token for machines that join again.
    #[serde(skip)]
    pub rejoin: Option<Join>,
    /// The id of a template's token that was found revoked.
    #[serde(skip)]
    pub revoked_token: Option<String>,
}

/// What a provider answered to a launch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Outcome {
    /// The machine's id.
    Started(String),
    /// There is no room in this place.
    Crowded(String),
    /// It will never be done as it was asked.
    Refused(String),
    /// An earlier request created the machine, and it has terminated since.
    Terminated(String),
}

/// Everything at once.
pub struct World<'a> {
    pub group: &'a NodeGroup,
    pub cluster: &'a ClusterSeen,
    /// The cluster is deleted, and serves only until the group's volumes have their last copies.
    pub is_closing: bool,
    /// Every machine that the provider knows to be the group's, those that are no more included. `None`: the provider did not answer, and nothing
    /// that depends on it is decided.
    pub instances: Option<&'a [Instance]>,
    /// Combinations of instance type and subnet that a launch can be tried in.
    pub places: i64,
    /// Whether the provider can show a machine's console.
    pub has_console: bool,
    pub now: Timestamp,
}

impl ClusterSeen {
    pub(crate) fn claims(&self, node: &str) -> &[String] {
        match self {
            ClusterSeen::Seen { claims, .. } => claims.get(node).map(Vec::as_slice).unwrap_or_default(),
            _ => &[],
        }
    }

    /// Whether `node` has [data](crate::data) that can still come back. `None` if that is unknown.
    pub fn holds_volumes(&self, node: &str) -> Option<bool> {
        match self {
            ClusterSeen::Seen { volume_hosts, .. } => volume_hosts.as_ref().map(|hosts| hosts.contains(node)),
            _ => None,
        }
    }
}

/// The names in the node affinity of volumes. Each driver of local volumes has its own topology key, but all use the
/// node's name as the value.
pub fn volume_hosts(volumes: &[PersistentVolume]) -> BTreeSet<String> {
    let specs = volumes.iter().filter_map(|volume| volume.spec.as_ref());
    let terms = specs.filter_map(|spec| spec.node_affinity.as_ref()?.required.as_ref()).flat_map(|selector| &selector.node_selector_terms);
    let requirements = terms.flat_map(|term| items(&term.match_expressions).iter().chain(items(&term.match_fields)));
    requirements.filter(|requirement| requirement.operator == "In").flat_map(|requirement| items(&requirement.values)).cloned().collect()
}

pub fn has_taint(node: &Node, key: &str) -> bool {
    node.spec.as_ref().is_some_and(|spec| items(&spec.taints).iter().any(|taint| taint.key == key))
}

impl NodeSeen {
    pub fn of(node: &Node) -> Self {
        let ready = node.status.as_ref().is_some_and(|s| s.conditions.iter().flatten().any(|c| c.type_ == "Ready" && c.status == "True"));
        let drain = node.metadata.annotations.as_ref().and_then(|all| all.get(DRAIN_ANNOTATION)).map(|value| {
            let (at, reason) = value.split_once(' ').unwrap_or((value, ""));
            (at.parse().unwrap_or(0), reason.to_owned())
        });
        let condition = node.status.iter().flat_map(|status| items(&status.conditions)).find(|condition| condition.type_ == "Ready");
        let tainted = has_taint(node, UNINITIALIZED_TAINT);
        let provider_id = node.spec.as_ref().map_or("", |spec| text(&spec.provider_id));
        Self {
            name: text(&node.metadata.name).to_owned(),
            uid: text(&node.metadata.uid).to_owned(),
            ready: ready && !tainted,
            uninitialized: tainted || provider_id.is_empty(),
            in_cloud: provider_id.starts_with("aws://"),
            excluded_from_load_balancers: node.metadata.labels.as_ref().is_some_and(|all| all.contains_key(EXCLUDE_FROM_LOAD_BALANCERS_LABEL)),
            unschedulable: node.spec.as_ref().and_then(|spec| spec.unschedulable).unwrap_or(false),
            created: node.metadata.creation_timestamp.as_ref().map_or(0, |t| t.0.as_second()),
            drain,
            agent: None,
            heartbeat: condition.and_then(|condition| condition.last_heartbeat_time.as_ref()).map(|time| time.0.as_second()),
            missed_rotation: false,
            upgrading_until: wheelhouse_tenant_types::agent_protocol::AgentNode::of(node).upgrading_until(),
            last_copy: node.metadata.annotations.as_ref().and_then(|all| all.get(REQUEST_ANNOTATION)?.parse().ok()),
            has_trash: trash::listed(&node.metadata).next().is_some(),
        }
    }
}

impl Agent {
    pub fn of(node: &Node, cluster: u32) -> Option<Self> {
        let reported = &node.status.as_ref()?.node_info.as_ref()?.kubelet_version;
        let announced = node.metadata.annotations.as_ref().and_then(|all| minor_number(all.get(NEWEST_ANNOTATION)?));
        let newest = minor_number(reported).max(announced).filter(|_| reported.contains("-wheelhouse."))?;
        Some(Self { newest, cluster })
    }

    pub fn is_old(self) -> bool {
        self.newest < self.cluster
    }
}

impl PodSeen {
    /// `None` for what stays where it is: ended pods, pods of DaemonSets and pods from a node's own files.
    pub fn of(pod: &Pod, budgets: &[PodDisruptionBudget]) -> Option<Self> {
        let daemon = items(&pod.metadata.owner_references).iter().any(|owner| owner.kind == "DaemonSet");
        let mirror = pod.metadata.annotations.as_ref().is_some_and(|all| all.contains_key("kubernetes.io/config.mirror"));
        if daemon || mirror || matches!(phase(pod), "Succeeded" | "Failed") {
            return None;
        }
        let namespace = text(&pod.metadata.namespace);
        let covers = |budget: &&PodDisruptionBudget| {
            let selector = budget.spec.as_ref().and_then(|spec| spec.selector.as_ref());
            text(&budget.metadata.namespace) == namespace && selector.is_some_and(|selector| selects(selector, &pod.metadata.labels))
        };
        Some(Self {
            namespace: namespace.to_owned(),
            name: text(&pod.metadata.name).to_owned(),
            node: pod.spec.as_ref().map_or("", |spec| text(&spec.node_name)).to_owned(),
            ending: pod.metadata.deletion_timestamp.is_some(),
            unhealthy: !is_ready(pod),
            budgets: budgets.iter().filter(covers).map(|budget| text(&budget.metadata.name).to_owned()).collect(),
        })
    }
}

impl BudgetSeen {
    pub fn of(budget: &PodDisruptionBudget) -> Self {
        let status = budget.status.clone().unwrap_or_default();
        // A budget that its controller has not looked at since it was changed allows nothing, as the eviction itself has it.
        let stale = status.observed_generation.unwrap_or(0) < budget.metadata.generation.unwrap_or(0);
        Self {
            namespace: text(&budget.metadata.namespace).to_owned(),
            name: text(&budget.metadata.name).to_owned(),
            allowed: if stale { 0 } else { status.disruptions_allowed.unwrap_or(0) },
            healthy: status.current_healthy.unwrap_or(0),
            desired: status.desired_healthy.unwrap_or(0),
        }
    }
}
