//! Plans the attachments of one node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{AttachedVolume, Node, Pod};
use k8s_openapi::api::storage::v1::VolumeAttachment;
use serde_json::json;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::plan::{EventNote, EventType, Operation, PatchStrategy, Plan};
use wheelhouse_kinds::reconciler::Context;
use wheelhouse_kinds::time::timestamp;
use wheelhouse_kinds::validation::text;
use wheelhouse_kinds::view::{Key, Term, View};

use super::node::NodeState;
use super::volume::{self, Demand, VolumeId};
use super::{ATTACHMENTS, NODES};

/// How long a node that is not ready gets to unmount a volume, as in Kubernetes.
const MAX_WAIT_FOR_UNMOUNT: Duration = Duration::from_mins(6);
/// Pods get a warning if the external attacher has not answered by then, as in Kubernetes.
const ATTACH_TIMEOUT: Duration = Duration::from_mins(2);
/// A blocked volume is checked this often, because no trigger covers changed access modes or a second PersistentVolume with the same handle.
const RECHECK_BLOCKED: Duration = Duration::from_mins(1);
/// Another node's plan takes milliseconds to execute.
const RECHECK_RESERVED: Duration = Duration::from_secs(1);
/// Each waiting pod gets its own copy of a warning, so these bound the pods that it names and the bytes of its cause.
const MAX_NAMED_PODS: usize = 10;
const MAX_CAUSE_BYTES: usize = 1024;

#[derive(Default)]
pub struct NodeMemory {
    /// Outlives the Node.
    state: Option<NodeState>,
    /// When each attached volume lost its last pod.
    unneeded_since: BTreeMap<VolumeId, Timestamp>,
    /// Volumes that the last plan attaches. Plans run concurrently, so other nodes' views may not have these VolumeAttachments yet.
    reserved: BTreeSet<VolumeId>,
    /// Pod uid and message of the warnings that are recorded and still apply.
    warnings: BTreeSet<(String, String)>,
}

pub struct Planner<'a> {
    name: &'a str,
    view: &'a View,
    cx: &'a Context<'a>,
    node: Option<Arc<Node>>,
    previous: NodeMemory,
    next: NodeMemory,
    other_nodes: &'a BTreeMap<Arc<str>, NodeMemory>,
    plan: Plan,
}

impl<'a> Planner<'a> {
    pub fn new(
        name: &'a str,
        view: &'a View,
        cx: &'a Context<'a>,
        mut previous: NodeMemory,
        other_nodes: &'a BTreeMap<Arc<str>, NodeMemory>,
    ) -> Self {
        let node = view.get::<Node>("", name);
        let state = node.as_deref().map(NodeState::of).or_else(|| previous.state.take().map(NodeState::deleted));
        Self { name, view, cx, node, previous, next: NodeMemory { state, ..NodeMemory::default() }, other_nodes, plan: Plan::default() }
    }

    /// Returns the plan, and what to remember if the node has volumes.
    pub fn run(mut self) -> (Plan, Option<NodeMemory>) {
        let demands = volume::demands(self.view, self.name);
        let attachments = self.attachments();
        let mut usable = BTreeSet::new();
        for (id, attachment) in attachments.iter().filter(|(_, attachment)| attachment.metadata.deletion_timestamp.is_none()) {
            if !demands.contains_key(id) && self.may_detach(id) {
                self.plan.operations.push(Operation::delete::<VolumeAttachment>(&attachment.metadata));
            } else if attachment.status.as_ref().is_some_and(|status| status.attached) {
                usable.insert(id);
            }
        }
        for (id, demand) in &demands {
            match attachments.get(id) {
                Some(_) if usable.contains(id) => {}
                Some(attachment) => self.explain_delay(id, demand, attachment),
                None if self.next.state.as_ref().is_some_and(|state| state.is_managed) => self.attach(id, demand),
                None => {}
            }
        }
        self.report(&usable, &demands);
        let has_volumes = !demands.is_empty() || !attachments.is_empty();
        (self.plan, has_volumes.then_some(self.next))
    }

    /// The VolumeAttachments of this controller on this node.
    fn attachments(&self) -> BTreeMap<VolumeId, Arc<VolumeAttachment>> {
        let here = self.view.indexed(&ATTACHMENTS, Term::Node(self.name)).filter_map(|record| record.typed::<VolumeAttachment>());
        let identify = |attachment: &VolumeAttachment| {
            // The Node's status still names a volume whose PersistentVolume was removed by force.
            let reported = self.next.state.iter().flat_map(|state| &state.attached).filter_map(|volume| VolumeId::parse(&volume.name));
            let mut candidates = VolumeId::of_attachment(attachment, self.view).into_iter().chain(reported);
            candidates.find(|id| id.driver == attachment.spec.attacher && id.attachment_name(self.name) == text(&attachment.metadata.name))
        };
        here.filter_map(|attachment| Some((identify(&attachment)?, attachment))).collect()
    }

    /// Whether a volume that no pod needs may be detached now. If the Node was deleted before this leader saw it, the volume counts as mounted.
    fn may_detach(&mut self, id: &VolumeId) -> bool {
        let state = self.next.state.as_ref();
        if state.is_some_and(|state| state.is_out_of_service || !state.in_use.contains(&id.unique_name())) {
            return true;
        }
        let since = self.previous.unneeded_since.get(id).copied().unwrap_or(self.cx.now);
        self.next.unneeded_since.insert(id.clone(), since);
        !state.is_some_and(|state| state.is_ready) && self.has_passed(since.plus(MAX_WAIT_FOR_UNMOUNT))
    }

    /// Requeues the node for a deadline that has not passed.
    fn has_passed(&mut self, deadline: Timestamp) -> bool {
        if self.cx.now < deadline {
            self.plan.requeue_no_later_than(deadline);
        }
        self.cx.now >= deadline
    }

    fn attach(&mut self, id: &VolumeId, demand: &Demand) {
        if !demand.allows_multi_attach() {
            let holders = self.holders(id);
            if !holders.is_empty() {
                self.warn_of_multi_attach(id, demand, &holders);
                return self.plan.requeue_no_later_than(self.cx.now.plus(RECHECK_BLOCKED));
            }
            if self.other_nodes.values().any(|other| other.reserved.contains(id)) {
                return self.plan.requeue_no_later_than(self.cx.now.plus(RECHECK_RESERVED));
            }
        }
        if let Some(failure) = self.cx.failure.filter(|failure| failure.resource == ATTACHMENTS && self.previous.reserved.contains(id)) {
            self.warn_of_failure(demand, &failure.message);
        }
        let object = json!({
            "apiVersion": "storage.k8s.io/v1", "kind": "VolumeAttachment", "metadata": {"name": id.attachment_name(self.name)},
            "spec": {"attacher": id.driver, "nodeName": self.name, "source": {"persistentVolumeName": demand.volume_name()}},
        });
        self.plan.operations.push(Operation::Create { resource: ATTACHMENTS, namespace: String::new(), object });
        self.next.reserved.insert(id.clone());
    }

    /// Other nodes to which the volume may be attached. A failed or unfinished attach or detach counts too.
    fn holders(&self, id: &VolumeId) -> Vec<String> {
        let elsewhere = self.view.list::<VolumeAttachment>(None).filter(|attachment| attachment.spec.node_name != self.name);
        let is_of_volume = |attachment: &VolumeAttachment| match VolumeId::of_attachment(attachment, self.view) {
            Some(attached) => attached == *id,
            None => id.attachment_name(&attachment.spec.node_name) == text(&attachment.metadata.name),
        };
        elsewhere.filter(|attachment| is_of_volume(attachment)).map(|attachment| attachment.spec.node_name.clone()).collect()
    }

    /// Updates `status.volumesAttached`, ahead of all other operations. Entries that are not CSI volumes stay.
    fn report(&mut self, usable: &BTreeSet<&VolumeId>, demands: &BTreeMap<VolumeId, Demand>) {
        let (Some(node), Some(state)) = (&self.node, &self.next.state) else { return };
        let mut attached = state.attached.clone();
        attached.retain(|volume| VolumeId::parse(&volume.name).is_none_or(|id| usable.contains(&id)));
        for id in usable {
            let name = id.unique_name();
            if attached.iter().any(|volume| volume.name == name) {
                continue;
            }
            attached.push(AttachedVolume { name, device_path: String::new() });
            if let Some(demand) = demands.get(*id) {
                let message = format!("AttachVolume.Attach succeeded for volume {:?}", demand.volume_name());
                let event = |pod: &Arc<Pod>| EventNote::about::<Pod>(&pod.metadata, EventType::Normal, "SuccessfulAttachVolume", &message);
                self.plan.events.extend(demand.pods.iter().map(event));
            }
        }
        if attached != state.attached {
            let patch = json!({
                "metadata": {"uid": node.metadata.uid, "resourceVersion": node.metadata.resource_version},
                "status": {"volumesAttached": (!attached.is_empty()).then_some(attached)},
            });
            let key = Key::cluster(self.name);
            self.plan.operations.insert(0, Operation::Patch { resource: NODES, key, subresource: "status", strategy: PatchStrategy::Merge, patch });
        }
    }

    /// Tells the pods why an existing VolumeAttachment is not usable.
    fn explain_delay(&mut self, id: &VolumeId, demand: &Demand, attachment: &VolumeAttachment) {
        let status = attachment.status.as_ref();
        if attachment.metadata.deletion_timestamp.is_some() {
            if let Some(error) = status.and_then(|status| status.detach_error.as_ref()) {
                self.warn_of_failure(demand, &format!("volume attachment is being deleted: {}", text(&error.message)));
            }
        } else if let Some(error) = status.and_then(|status| status.attach_error.as_ref()) {
            self.warn_of_failure(demand, text(&error.message));
        } else if attachment.metadata.creation_timestamp.as_ref().is_some_and(|created| self.has_passed(timestamp(created).plus(ATTACH_TIMEOUT))) {
            self.warn_of_failure(
                demand,
                &format!("timed out waiting for external-attacher of {} CSI driver to attach volume {}", id.driver, id.handle),
            );
        }
    }

    fn warn_of_failure(&mut self, demand: &Demand, cause: &str) {
        let cause = &cause[..cause.floor_char_boundary(MAX_CAUSE_BYTES)];
        for pod in &demand.pods {
            self.warn(pod, format!("AttachVolume.Attach failed for volume {:?} : {cause}", demand.volume_name()));
        }
    }

    /// Names only pods of the same namespace: the event's readers may lack access to other namespaces.
    fn warn_of_multi_attach(&mut self, id: &VolumeId, demand: &Demand, holders: &[String]) {
        let holders: BTreeSet<&String> = holders.iter().collect();
        let users: Vec<Arc<Pod>> =
            holders.into_iter().filter_map(|node| volume::demands(self.view, node).remove(id)).flat_map(|held| held.pods).collect();
        for pod in &demand.pods {
            let neighbours = users.iter().filter(|user| user.metadata.namespace == pod.metadata.namespace);
            let names: Vec<&str> = neighbours.map(|user| text(&user.metadata.name)).collect();
            let listed: Vec<&str> = names.iter().copied().take(MAX_NAMED_PODS).chain((names.len() > MAX_NAMED_PODS).then_some("...")).collect();
            let cause = match (listed.join(", ").as_str(), users.len() - names.len()) {
                ("", 0) => "exclusively attached to one node and can't be attached to another".to_owned(),
                ("", others) => format!("used by {others} pod(s) in different namespaces"),
                (names, 0) => format!("used by pod(s) {names}"),
                (names, others) => format!("used by pod(s) {names} and {others} pod(s) in different namespaces"),
            };
            self.warn(pod, format!("Multi-Attach error for volume {:?} Volume is already {cause}", demand.volume_name()));
        }
    }

    fn warn(&mut self, pod: &Pod, message: String) {
        let warning = (text(&pod.metadata.uid).to_owned(), message);
        if !self.previous.warnings.contains(&warning) {
            self.plan.events.push(EventNote::about::<Pod>(&pod.metadata, EventType::Warning, "FailedAttachVolume", &warning.1));
        }
        self.next.warnings.insert(warning);
    }
}
