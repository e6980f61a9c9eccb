//! Plans the [last copies](wheelhouse_kinds::core::persistentvolume::copies::departure) of the nodes that are to go. Pure.
//!
//! All state is on the PersistentVolumes and the Node, so the next leader continues. A node's claims are replaced together, once all its volumes
//! have their copies: until then, its pods can return to files that are all there.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_base::{Backoff, Revision, Timestamp};
use wheelhouse_kinds::core::persistentvolume::copies::departure::{self, LEAVING_ANNOTATION, Progress, REQUEST_ANNOTATION};
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, Mode, Volume, VolumeCopy, is_unreachable, mounts};
use wheelhouse_kinds::core::persistentvolume::node_disk::{self, Step};
use wheelhouse_kinds::core::persistentvolume::trash::{KEEP_ANNOTATION, NODE_ANNOTATION};
use wheelhouse_kinds::core::persistentvolumeclaim::backup::volume_name;
use wheelhouse_kinds::time::timestamp;
use wheelhouse_maintenance::volume_copies::{self as volumes, CLAIMS_PREFIX, NODES_PREFIX, PODS_PREFIX, VOLUMES_PREFIX};
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, KeyValue, Snapshot, Txn};
use wheelhouse_objects::stored;

use crate::keys::FROZEN;
use crate::rules::derived_uid;

/// From the order of a last copy that has failed to the next. The pods are down meanwhile.
const RETRY: Backoff = Backoff { first: Duration::from_secs(30), max: Duration::from_secs(600) };
/// A node that has not begun by then is reported. It copies one volume at a time.
const NOT_BEGUN: Duration = Duration::from_secs(600);

/// The next writes for all nodes that are to go.
#[derive(Default)]
pub(super) struct Departures {
    /// With their new marks and orders.
    pub changed: Vec<Volume>,
    /// Pods to delete.
    pub stopped: Vec<Value>,
    pub handovers: Vec<Handover>,
    /// Each Node's name, and the patch with its reply.
    pub replies: Vec<(String, Value)>,
    /// Something may change without a write to a PersistentVolume, such as the end of a pod.
    pub is_waiting: bool,
    pub has_failed: bool,
}

/// Replaces a claim with one that waits for its last copy, and lets go of the old volume.
pub(super) struct Handover {
    pub volume: Volume,
    pub copy: CopyId,
    pub txn: Txn,
}

/// How far one volume is.
enum State {
    Working,
    Failed(String),
    Copied(VolumeCopy),
}

impl Departures {
    /// `all` has the volumes that are bound to claims. Without an archive, no volume gets a copy.
    pub fn plan(state: &Snapshot, all: &[Volume], has_archive: bool, now: Timestamp) -> Self {
        let (mut plan, mut leaving) = (Self::default(), BTreeSet::new());
        for node in containing(state, NODES_PREFIX, REQUEST_ANNOTATION).map(volumes::decode) {
            let Some(reported) = node.annotation(REQUEST_ANNOTATION) else { continue };
            let is_covered = |volume: &&Volume| has_archive && volume.node == node.name() && volume.mode != Mode::Off && !is_deleted(state, volume);
            let covered: Vec<&Volume> = all.iter().filter(is_covered).collect();
            leaving.extend(covered.iter().map(|volume| volume.name.as_str()));
            let progress = plan.advance_node(state, &node, &covered, now);
            plan.is_waiting |= progress == Progress::Copying;
            plan.has_failed |= matches!(progress, Progress::Failed(_));
            if progress.to_string() != reported {
                // The condition keeps a reply from bringing back a request that was withdrawn.
                let metadata = json!({"resourceVersion": node.resource_version(), "annotations": {REQUEST_ANNOTATION: progress.to_string()}});
                plan.replies.push((node.name().to_owned(), json!({"metadata": metadata})));
                plan.is_waiting = true;
            }
        }
        let withdrawn = all.iter().filter(|volume| volume.leaving.is_some() && !leaving.contains(volume.name.as_str()));
        plan.changed.extend(withdrawn.map(|volume| Volume { leaving: None, ..volume.clone() }));
        plan
    }

    fn advance_node(&mut self, state: &Snapshot, node: &Value, covered: &[&Volume], now: Timestamp) -> Progress {
        let (mut copied, mut failures) = (Vec::new(), Vec::new());
        for &volume in covered {
            match self.advance(state, node, volume, now) {
                State::Working => {}
                State::Failed(cause) => failures.push(format!("claim {}/{}: {cause}", volume.namespace, volume.claim)),
                State::Copied(copy) => copied.push((volume, copy)),
            }
        }
        if let Some(first) = failures.first() {
            return Progress::Failed(if failures.len() == 1 { first.clone() } else { format!("{first} (and {} more)", failures.len() - 1) });
        }
        if copied.len() == covered.len() {
            for (volume, copy) in copied {
                // They wait for the old volume, on a node that the scheduler has chosen for it.
                self.stopped.extend(users(state, volume).map(|(_, pod)| pod).filter(|pod| !pod.is_being_deleted()));
                self.handovers.extend(Handover::of(state, volume, copy));
            }
        }
        if covered.is_empty() && !is_changing(state, node) { Progress::Done } else { Progress::Copying }
    }

    fn advance(&mut self, state: &Snapshot, node: &Value, volume: &Volume, now: Timestamp) -> State {
        let mut next = volume.clone();
        // A pod that was created after the mark cannot mount the volume. An agent of 0.5.0 starts it anyway, and reports that.
        let marked_at: Revision = volume.resource_version.parse().unwrap_or(Revision::MAX);
        let may_write = |(created, pod): &(Revision, Value)| has_started(pod) || (volume.leaving == Some(0) && *created < marked_at);
        let writers: Vec<Value> = users(state, volume).filter(may_write).map(|(_, pod)| pod).collect();
        let copies = &volume.copies;
        let since_order = copies.ordered_at.as_ref().map_or(Duration::MAX, |at| now.since(timestamp(at)));
        let reached = match (volume.leaving, &copies.failure, &copies.last) {
            (Some(last), None, Some(copy)) if last > 0 && copies.ended >= last && writers.is_empty() => State::Copied(copy.clone()),
            _ if is_unreachable(node) => State::Failed(format!("its node {} has stopped reporting", volume.node)),
            (None, ..) => {
                next.leaving = Some(0);
                State::Working
            }
            _ if !writers.is_empty() => {
                next.leaving = Some(0);
                self.stopped.extend(writers.into_iter().filter(|pod| !pod.is_being_deleted()));
                State::Working
            }
            (Some(0), ..) => {
                next.copies.order(now);
                next.leaving = Some(next.copies.ordered);
                State::Working
            }
            (Some(last), ..) if copies.ended < last && copies.attempts == 0 && since_order > NOT_BEGUN => {
                State::Failed(format!("node {} has not begun the copy; it copies other volumes, or its agent is 0.4.0 or older", volume.node))
            }
            (Some(last), ..) if copies.ended < last => State::Working,
            // Without a failure, the bucket has lost the copy since.
            (Some(_), failure, _) => {
                if !copies.is_open() && (failure.is_none() || since_order >= RETRY.delay(copies.failures.saturating_sub(1))) {
                    next.copies.order(now);
                }
                failure.clone().map_or(State::Working, State::Failed)
            }
        };
        self.changed.extend((next != *volume).then_some(next));
        reached
    }
}

impl Handover {
    fn of(state: &Snapshot, volume: &Volume, copy: VolumeCopy) -> Option<Self> {
        let (claim_key, volume_key) = (claim_key(volume), format!("{VOLUMES_PREFIX}{}", volume.name));
        let (claim, record) = (state.get(claim_key.as_bytes())?, state.get(volume_key.as_bytes())?);
        let mut old = volumes::decode(record);
        let successor = departure::successor(&volumes::decode(claim), &old, &copy, &derived_uid(&copy.id.to_string()));
        if old["spec"]["persistentVolumeReclaimPolicy"] == "Retain" {
            old["metadata"]["annotations"].as_object_mut()?.remove(LEAVING_ANNOTATION);
        } else {
            // In the node's trash, the old files would count as data that no copy covers.
            old["metadata"]["annotations"][KEEP_ANNOTATION] = "false".into();
        }
        let unchanged =
            Txn::default().if_mod_revision(claim_key.clone(), claim.mod_revision).if_mod_revision(volume_key.clone(), record.mod_revision);
        let txn = unchanged.if_mod_revision(FROZEN, 0).put(claim_key, stored::encode(&successor)).put(volume_key, stored::encode(&old));
        Some(Self { volume: volume.clone(), copy: copy.id, txn })
    }
}

/// The pods on the volume's node that mount its claim and have not ended, each with the revision of its creation.
fn users<'a>(state: &'a Snapshot, volume: &'a Volume) -> impl Iterator<Item = (Revision, Value)> {
    let mention = format!(r#""claimName":"{}""#, volume.claim);
    let pods = containing(state, &format!("{PODS_PREFIX}{}/", volume.namespace), &mention);
    pods.map(|record| (record.create_revision, volumes::decode(record))).filter(|(_, pod)| {
        pod["spec"]["nodeName"] == *volume.node
            && mounts(pod, &volume.claim)
            && !matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed"))
    })
}

fn has_started(pod: &Value) -> bool {
    let mut containers = ["initContainerStatuses", "containerStatuses"].into_iter().filter_map(|list| pod["status"][list].as_array()).flatten();
    pod["status"]["phase"] == "Running" || containers.any(|container| container["containerID"].is_string())
}

/// Such a claim goes as soon as its pods have stopped, and its files are then kept like those of any deleted volume.
fn is_deleted(state: &Snapshot, volume: &Volume) -> bool {
    state.get(claim_key(volume).as_bytes()).is_none_or(|claim| volumes::decode(claim).is_being_deleted())
}

/// Whether a volume of the node is about to be bound, or the node is still erasing files that a claim has left behind. One that cannot do that keeps them.
fn is_changing(state: &Snapshot, node: &Value) -> bool {
    let reply = |volume: &Value| node.annotation(&node_disk::request_key(volume.name()));
    let is_erased = |volume: &Value| {
        let is_doomed = volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete" && volume.annotation(KEEP_ANNOTATION) == Some("false");
        is_doomed
            && volume.annotation(LEAVING_ANNOTATION).is_some()
            && !reply(volume).is_some_and(|reply| reply.starts_with(&Step::Delete.failed("")))
    };
    let mut own = containing(state, VOLUMES_PREFIX, &format!(r#""{NODE_ANNOTATION}":"{}""#, node.name())).map(volumes::decode);
    let is_new = |(key, reply): (&String, &Value)| key.starts_with(&node_disk::request_key("")) && reply == Step::Created.as_str();
    let is_binding = |volume: &Value| {
        let reference = &volume["spec"]["claimRef"];
        let path = format!("{}/{}", reference["namespace"].as_str().unwrap_or_default(), reference["name"].as_str().unwrap_or_default());
        volumes::object(state, CLAIMS_PREFIX, &path).is_some_and(|claim| reference["uid"] == claim.uid() && volume_name(&claim).is_none())
    };
    !is_unreachable(node) && (node.annotations().into_iter().flatten().any(is_new) || own.any(|volume| is_erased(&volume) || is_binding(&volume)))
}

fn claim_key(volume: &Volume) -> String {
    format!("{CLAIMS_PREFIX}{}/{}", volume.namespace, volume.claim)
}

/// Saves decoding the records that cannot match.
fn containing<'a>(state: &'a Snapshot, prefix: &str, text: &str) -> impl Iterator<Item = &'a KeyValue> + use<'a> {
    let range = KeyRange::prefix(prefix.to_owned());
    let found: Vec<&KeyValue> = state.records(&range).map(|record| &**record).filter(|record| super::mentions(&record.value, text)).collect();
    found.into_iter()
}
