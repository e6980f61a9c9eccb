//! The scheduler's state and its two moves: take in a change, decide about the next pod. Pure; the driver around it does what it says.

use std::sync::Arc;

use k8s_openapi::api::core::v1::{Node, Pod};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::pod::state;
use wheelhouse_kinds::fleet::cluster::settings::Scoring;
use wheelhouse_kinds::owned;
use wheelhouse_kinds::view::{Key, ObjectChange, Record};
use wheelhouse_meta::selector::LabelSelector;
use wheelhouse_schema::Minor;

use crate::bound_pod;
use crate::change::Change;
use crate::claims::Written;
use crate::cycle::{Cursor, Decision, decide};
use crate::node::NodeFacts;
use crate::plugins::default_preemption::{Preemption, preempt};
use crate::plugins::dynamic_resources::{self, Action, ClaimStep, Release};
use crate::plugins::volume_binding::{self, VolumeStep};
use crate::pod::PodInfo;
use crate::queue::{Queue, Waiting};
use crate::snapshot::{Budget, Snapshot};

#[derive(Default)]
pub struct Engine {
    pub(crate) snapshot: Snapshot,
    pub(crate) queue: Queue,
    cursor: Cursor,
    random: u64,
    /// Whether pods that have a node are read only in part. A simulation moves them, so it needs all of them.
    is_sparing: bool,
}

/// What to do about one pod.
#[derive(Clone, Debug)]
pub enum Step {
    /// Bind it. Report [`Engine::bind_failed`] if that does not work; success is seen in the pod.
    /// `claims` come first and are followed by [`Engine::claims_written`]; then come `volumes`.
    Bind { pod: Arc<PodInfo>, node: Arc<str>, volumes: Vec<VolumeStep>, claims: Vec<ClaimStep> },
    /// Say that it cannot be scheduled.
    Report { pod: Arc<PodInfo>, report: Report },
}

#[derive(Clone, Debug, Default)]
pub struct Report {
    pub message: String,
    /// Whether the pod's condition says something else yet.
    pub condition_changes: bool,
    /// An earlier Event has said the same. Another one would only keep an idle cluster awake.
    pub is_repeat: bool,
    /// The node to nominate it for, empty to withdraw; `None` leaves what is there.
    pub nomination: Option<String>,
    /// Pods to evict from that node.
    pub victims: Vec<Arc<PodInfo>>,
    /// Its ResourceClaims to release, followed by [`Engine::claims_written`].
    pub releases: Vec<Release>,
}

impl Engine {
    /// `seed` decides between equally good nodes.
    pub fn new(seed: u64) -> Self {
        Self { random: seed | 1, is_sparing: true, ..Self::default() }
    }

    /// The same engine with the gates of `minor`. The default is 1.36.
    #[must_use]
    pub fn in_minor(mut self, minor: Minor) -> Self {
        self.snapshot.set_minor(minor);
        self
    }

    /// The same engine with another strategy for `NodeResourcesFit`.
    #[must_use]
    pub fn with_scoring(mut self, scoring: Scoring) -> Self {
        self.snapshot.scoring = scoring;
        self
    }

    /// Takes in a change of any object; those that do not matter are ignored.
    pub fn apply(&mut self, change: &ObjectChange, now: Timestamp) {
        let key = &change.reference.key;
        let new = change.new.as_deref();
        match (&*change.reference.resource.group, &*change.reference.resource.plural) {
            ("", "pods") => {
                let nomination = self.snapshot.nomination(key);
                self.pod_changed(key, change.new.as_ref(), now);
                self.offer_room(nomination, new.map_or("", |record| record.pod().node.as_str()), now);
            }
            ("", "nodes") => self.node_changed(key, new, now),
            ("", "namespaces") => {
                let labels = new.map(|record| record.meta.labels.clone().unwrap_or_default());
                if self.snapshot.set_namespace(&key.name, labels) {
                    self.queue.cluster_changed(&Change::NamespaceLabels, now);
                }
            }
            ("", "services") => self.snapshot.set_service(key, selector_of(new)),
            ("", "replicationcontrollers") => self.snapshot.set_owner("ReplicationController", key, selector_of(new)),
            ("apps", "replicasets") => self.snapshot.set_owner("ReplicaSet", key, selector_of(new)),
            ("apps", "statefulsets") => self.snapshot.set_owner("StatefulSet", key, selector_of(new)),
            ("policy", "poddisruptionbudgets") => {
                self.snapshot.set_budget(key, new.and_then(Record::typed::<PodDisruptionBudget>).map(|budget| read_budget(&budget)));
            }
            ("resource.k8s.io", "deviceclasses") => {
                self.snapshot.devices.set_class(&key.name, new.and_then(Record::typed));
                self.queue.cluster_changed(&Change::DeviceClass, now);
            }
            ("resource.k8s.io", "resourceslices") => {
                self.snapshot.devices.inventory.set_slice(&key.name, new.and_then(Record::typed));
                self.queue.cluster_changed(&Change::Devices, now);
            }
            ("resource.k8s.io", "devicetaintrules") => {
                if self.snapshot.devices.rules.set(&key.name, new.and_then(Record::typed)) {
                    self.queue.cluster_changed(&Change::Devices, now);
                }
            }
            ("resource.k8s.io", "resourceclaims") => {
                let freed = self.snapshot.devices.claims.set(key, new.and_then(Record::typed));
                self.claim_changed(key.clone(), freed, now);
            }
            resource => self.storage_changed(resource, key, new, now),
        }
        if let Some(record) = new {
            self.snapshot.devices.claims.observe(record.revision);
            self.end_holds(now);
        }
    }

    /// Ignores resources that are not about storage.
    fn storage_changed(&mut self, resource: (&str, &str), key: &Key, new: Option<&Record>, now: Timestamp) {
        let storage = &mut self.snapshot.storage;
        match resource {
            ("", "persistentvolumeclaims") => storage.set_claim(key, new.and_then(Record::typed)),
            ("", "persistentvolumes") => storage.set_volume(&key.name, new.and_then(Record::typed)),
            ("storage.k8s.io", "storageclasses") => storage.set_class(&key.name, new.and_then(Record::typed)),
            ("storage.k8s.io", "csinodes") => storage.set_csi_node(&key.name, new.and_then(Record::typed)),
            ("storage.k8s.io", "csidrivers") => storage.set_driver(&key.name, new.and_then(Record::typed)),
            ("storage.k8s.io", "csistoragecapacities") => storage.set_capacity(key, new.and_then(Record::typed)),
            ("storage.k8s.io", "volumeattachments") => storage.set_attachment(&key.name, new.and_then(Record::typed)),
            _ => return,
        }
        self.queue.cluster_changed(&Change::Storage, now);
    }

    fn claim_changed(&mut self, key: Key, freed_devices: bool, now: Timestamp) {
        self.queue.cluster_changed(&if freed_devices { Change::Devices } else { Change::ResourceClaim(key) }, now);
    }

    fn end_holds(&mut self, now: Timestamp) {
        while let Some((key, freed)) = self.snapshot.devices.claims.end_next_hold() {
            self.claim_changed(key, freed, now);
        }
    }

    fn node_changed(&mut self, key: &Key, new: Option<&Record>, now: Timestamp) {
        let new = new.and_then(Record::typed::<Node>).map(|node| Arc::new(NodeFacts::parse(&key.name, &node)));
        let old = self.snapshot.set_node(&key.name, new.clone());
        if old != new {
            self.queue.cluster_changed(&Change::Node { old, new }, now);
        }
    }

    fn read_pod(&self, record: &Arc<Record>) -> Option<PodInfo> {
        if record.pod().has_ended {
            None
        } else if self.is_sparing && !record.pod().node.is_empty() {
            bound_pod::parse(record)
        } else {
            Some(PodInfo::parse(record.key.clone(), record.revision, record.typed::<Pod>()?))
        }
    }

    fn pod_changed(&mut self, key: &Key, new: Option<&Arc<Record>>, now: Timestamp) {
        let new = new.and_then(|record| self.read_pod(record)).map(Arc::new);
        let old = self.snapshot.placed(key).cloned();
        if let Some(old) = &old
            && new.as_ref().is_none_or(|new| new.uid != old.uid)
        {
            self.snapshot.remove(key);
            self.queue.cluster_changed(&Change::Pod { old: Some(old.clone()), new: None }, now);
        }
        let old = old.filter(|old| new.as_ref().is_some_and(|new| new.uid == old.uid));
        // A nomination that the API server has not confirmed yet outlives other changes of its pod.
        let kept = self.snapshot.unconfirmed_nomination(key);
        self.snapshot.withdraw_nomination(key);
        let Some(new) = new else { return self.queue.remove(key) };
        if !new.node().is_empty() {
            self.queue.remove(key);
            // Its arrival was not told when it was only assumed.
            let old = old.filter(|_| !self.snapshot.is_assumed(key));
            self.snapshot.place(new.clone(), new.node());
            // Most updates are of the status, and cannot help a waiting pod.
            if old.as_ref().is_none_or(|old| (&old.requests, old.labels()) != (&new.requests, new.labels())) {
                self.queue.cluster_changed(&Change::Pod { old, new: Some(new) }, now);
            }
        } else if !new.is_ours() {
            self.queue.remove(key);
        } else {
            let nominated = if new.nominated_node().is_empty() { kept } else { Some(new.nominated_node().to_owned()) };
            if let Some(node) = nominated.filter(|_| !self.snapshot.is_assumed(key)) {
                self.snapshot.nominate(new.clone(), &node);
            }
            self.queue.offer(new, now);
        }
    }

    /// Retries the pods that waited behind an earlier nomination, unless its pod is still nominated
    /// for that node or is now `bound_to` it.
    fn offer_room(&mut self, earlier: Option<(Arc<PodInfo>, String)>, bound_to: &str, now: Timestamp) {
        let Some((pod, node)) = earlier else { return };
        if node != bound_to && self.snapshot.nomination(&pod.key).is_none_or(|(_, current)| current != node) {
            self.queue.cluster_changed(&Change::Pod { old: Some(pod), new: None }, now);
        }
    }

    /// Decides about the next pod that is due, if there is one.
    pub fn step(&mut self, now: Timestamp) -> Option<Step> {
        let pod = self.queue.pop(now)?;
        let seed = self.next_random();
        let nomination = self.snapshot.nomination(&pod.key);
        let step = match decide(&pod, &mut self.snapshot, &mut self.cursor, seed) {
            Decision::Fits { node, volumes } => {
                self.assume(&pod, &node, &volumes);
                self.offer_room(nomination, &node, now);
                let claims = dynamic_resources::steps(&self.snapshot, &node);
                for step in claims.iter().filter(|step| step.action != Action::Reserve) {
                    self.snapshot.devices.claims.hold_allocation(&dynamic_resources::key_of(&step.claim), step.allocation.clone());
                }
                Step::Bind { pod, node, volumes, claims }
            }
            Decision::Unschedulable(mut diagnosis) => {
                let mut report = Report { releases: dynamic_resources::releases(&pod, &self.snapshot.devices), ..Report::default() };
                if !report.releases.is_empty() {
                    // With other devices it may fit without victims.
                    for release in &report.releases {
                        self.snapshot.devices.claims.hold_release(&dynamic_resources::key_of(release.claim()));
                    }
                } else if diagnosis.nodes > 0 {
                    match preempt(&pod, &mut self.snapshot, &diagnosis, seed) {
                        Preemption::Evict { node, victims } => {
                            self.snapshot.withdraw_nomination(&pod.key);
                            self.snapshot.nominate(pod.clone(), &node);
                            (report.nomination, report.victims) = (Some(node.to_string()), victims);
                        }
                        Preemption::Not { message, waiting } => {
                            diagnosis.preemption = Some(message);
                            if !waiting {
                                self.snapshot.withdraw_nomination(&pod.key);
                                report.nomination = Some(String::new());
                            }
                        }
                    }
                } else {
                    report.nomination = Some(String::new());
                }
                report.nomination = report.nomination.filter(|node| node != pod.nominated_node());
                report.message = diagnosis.to_string();
                report.condition_changes = !says(&pod, &report.message);
                report.is_repeat = !report.condition_changes && (diagnosis.nodes == 0 || self.queue.is_first_attempt(&pod.key));
                self.offer_room(nomination, "", now);
                self.queue.rejected(&pod.key, diagnosis.rejected_by, now);
                Step::Report { pod, report }
            }
        };
        self.snapshot.devices.end();
        Some(step)
    }

    /// The pod that the next step decides about.
    pub(crate) fn next_pod(&mut self, now: Timestamp) -> Option<&PodInfo> {
        self.queue.peek(now)
    }

    /// Whether the next step may search for devices, which can take long.
    pub fn next_needs_devices(&mut self, now: Timestamp) -> bool {
        self.snapshot.devices.has_classes() && self.queue.peek(now).is_some_and(dynamic_resources::may_need_devices)
    }

    /// The writes to these claims are over, whatever came of them. The stored claims count instead of the holds as soon as they are seen.
    pub fn claims_written(&mut self, written: Written, now: Timestamp) {
        for (key, revision) in written {
            self.snapshot.devices.claims.end_hold_at(key, revision);
        }
        self.end_holds(now);
    }

    /// Counts a pod on its node before the binding is written, with the volumes that it gets there.
    pub(crate) fn assume(&mut self, pod: &Arc<PodInfo>, node: &str, volumes: &[VolumeStep]) {
        self.snapshot.withdraw_nomination(&pod.key);
        self.snapshot.assume(pod.clone(), node);
        for step in volumes {
            if let VolumeStep::Reserve { volume, claim } = step {
                self.snapshot.storage.promise(volume.metadata.name.as_deref().unwrap_or_default(), &volume_binding::key_of(claim));
            }
        }
    }

    /// What had to be written about volumes was not: they are free again.
    pub fn volumes_failed(&mut self, volumes: &[VolumeStep]) {
        for step in volumes {
            if let VolumeStep::Reserve { volume, .. } = step {
                self.snapshot.storage.withdraw(volume.metadata.name.as_deref().unwrap_or_default());
            }
        }
    }

    /// The binding was not written: the pod does not count on its node, and is tried again after a back-off if it still waits.
    pub fn bind_failed(&mut self, pod: &PodInfo, now: Timestamp) {
        if self.snapshot.is_assumed(&pod.key) && self.snapshot.placed(&pod.key).is_some_and(|placed| placed.uid == pod.uid) {
            let removed = self.snapshot.remove(&pod.key);
            self.queue.failed(&pod.key, now);
            if let Some((old, _)) = removed {
                self.queue.cluster_changed(&Change::Pod { old: Some(old), new: None }, now);
            }
        }
    }

    /// Not all victims could be evicted: the nomination is void and the pod looks for another way.
    pub fn eviction_failed(&mut self, pod: &PodInfo, now: Timestamp) {
        let nomination = self.snapshot.nomination(&pod.key);
        self.snapshot.withdraw_nomination(&pod.key);
        self.queue.wake(&pod.key, now);
        self.offer_room(nomination, "", now);
    }

    /// How often a waiting pod was tried, and when first.
    pub fn attempts(&self, pod: &PodInfo) -> Option<(u32, Timestamp)> {
        self.queue.attempts(&pod.key)
    }

    /// How many pods wait, and for what.
    pub fn queues(&self) -> Waiting {
        self.queue.waiting()
    }

    /// When [`Engine::step`] has something to decide next; the beginning of time for now.
    pub fn next_due(&self) -> Option<Timestamp> {
        self.queue.next_due()
    }

    /// Pods that wait, those in flight included.
    pub fn waiting(&self) -> usize {
        self.queue.len()
    }

    fn next_random(&mut self) -> u64 {
        // xorshift64: enough to spread ties.
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        self.random
    }
}

fn selector_of(record: Option<&Record>) -> Option<LabelSelector> {
    record.map(Record::selector).filter(|selector| !selector.is_nothing()).cloned()
}

/// Whether the pod's condition already reads so.
fn says(pod: &PodInfo, message: &str) -> bool {
    state::condition(&pod.pod, "PodScheduled").is_some_and(|condition| {
        condition.status == "False" && condition.reason.as_deref() == Some("Unschedulable") && condition.message.as_deref() == Some(message)
    })
}

fn read_budget(budget: &PodDisruptionBudget) -> Budget {
    let status = budget.status.as_ref();
    let disrupted = status.and_then(|status| status.disrupted_pods.as_ref());
    Budget {
        selector: budget.spec.as_ref().map_or_else(LabelSelector::nothing, |spec| owned::selector(spec.selector.as_ref())),
        allowed: status.and_then(|status| status.disruptions_allowed).unwrap_or(0),
        disrupted: disrupted.into_iter().flat_map(|pods| pods.keys().cloned()).collect(),
    }
}

#[cfg(test)]
mod tests;
