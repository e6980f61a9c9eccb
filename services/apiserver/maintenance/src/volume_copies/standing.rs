//! Whether each claim is on its data, and what holds it up. Pure, and the last step of every kind of restore.
//!
//! A restore has succeeded once none of its claims is [`State::Waiting`] or [`State::Blocked`]. The present state is enough to tell, because a
//! restore leaves a claim without its data unbound, or says on it what is wrong ([`Mark`]).

use std::cell::LazyCell;
use std::collections::HashMap;
use std::rc::Rc;
use std::time::Duration;

use serde::Serialize;
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, is_unreachable};
use wheelhouse_kinds::core::persistentvolume::node_disk::{self, request_key};
use wheelhouse_kinds::core::persistentvolume::trash::{self, NODE_ANNOTATION};
use wheelhouse_kinds::core::persistentvolumeclaim::backup::{fate, volume_name};
use wheelhouse_kinds::core::persistentvolumeclaim::mark::Mark;
use wheelhouse_kinds::core::pod::backup::claim_names;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, Snapshot};

use super::placement::Placer;
use super::waiting::SELECTED_NODE;
use super::{CLAIMS_PREFIX, NODES_PREFIX, PODS_PREFIX, VOLUMES_PREFIX, decode, object, users};

/// A pod that has had its node for longer, and has not mounted its volumes, needs a person.
const MOUNT_TIMEOUT: Duration = Duration::from_secs(120);
const FROM_COPY: &str = "restore the claim with --volumes";

/// One claim that has a volume or waits for a copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Standing {
    pub namespace: String,
    pub claim: String,
    pub uid: String,
    pub state: State,
    /// What it waits for, or what to do. Empty if it is ready.
    pub message: String,
    /// The machine that had its files may be gone.
    #[serde(skip)]
    pub is_orphaned: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum State {
    /// It is bound to its data, and no pod has another volume for it. The pods of a node-disk volume have mounted it, or are past `Pending`.
    Ready,
    /// Its data is in a copy, which fills it when a pod needs it. No pod can start without that data.
    Deferred,
    /// Nodes and controllers are at work.
    Waiting,
    /// It needs a person, unless the cause passes by itself.
    Blocked,
}

type Verdict = (State, String);

/// By namespace and name. `namespace` is empty for all.
pub fn standings(state: &Snapshot, namespace: &str, now: Timestamp) -> Vec<Standing> {
    let placer = LazyCell::new(|| Placer::new(state, state));
    let mut judge = Judge { state, now, nodes: HashMap::new(), pods: HashMap::new(), is_orphaned: false };
    let range = KeyRange::prefix(if namespace.is_empty() { CLAIMS_PREFIX.to_owned() } else { format!("{CLAIMS_PREFIX}{namespace}/") });
    let mut all: Vec<Standing> = Vec::new();
    let mut indexed = None;
    for claim in state.records(&range).map(|record| decode(record)).filter(|claim| !claim.is_being_deleted()) {
        if indexed.as_deref() != Some(claim.namespace()) {
            judge.pods = pods_by_claim(state, claim.namespace());
            indexed = Some(claim.namespace().to_owned());
        }
        let (state, message) = match (volume_name(&claim), CopyId::source_of(&claim)) {
            (Some(volume), _) => judge.on_volume(&claim, volume).err().unwrap_or((State::Ready, String::new())),
            (None, Some(copy)) => judge.on_copy(&claim, &copy, &placer),
            (None, None) => continue,
        };
        let [namespace, name, uid] = [claim.namespace(), claim.name(), claim.uid()].map(str::to_owned);
        all.push(Standing { namespace, claim: name, uid, state, message, is_orphaned: std::mem::take(&mut judge.is_orphaned) });
    }
    all
}

struct Judge<'a> {
    state: &'a Snapshot,
    now: Timestamp,
    nodes: HashMap<String, Option<Rc<Value>>>,
    /// Those of one namespace.
    pods: HashMap<String, Vec<Rc<Pod>>>,
    /// Of the claim that was judged last.
    is_orphaned: bool,
}

/// What matters here of a pod that has not ended.
struct Pod {
    name: String,
    uid: String,
    node: Option<String>,
    is_deleted: bool,
    /// It is neither being deleted nor gated, and has not mounted its volumes.
    is_starting: bool,
    /// When it got its node.
    since: Option<Timestamp>,
    /// The scheduler's message.
    unschedulable: Option<String>,
}

impl Judge<'_> {
    fn on_volume(&mut self, claim: &Value, name: &str) -> Result<(), Verdict> {
        let mark = Mark::of(claim);
        if let Some(lost) = &mark.lost_volume {
            let advice = format!("for its earlier data, repeat the restore if that volume's node returns, or {FROM_COPY}");
            return Err(blocked(format!("it keeps its present volume, because {lost:?} is not available; {advice}")));
        }
        let volume = object(self.state, VOLUMES_PREFIX, name);
        let node = match &volume {
            Some(volume) => volume.annotation(NODE_ANNOTATION),
            None => claim.annotation(SELECTED_NODE).filter(|_| node_disk::is_volume_name(name)),
        };
        let node = node.map(|node| self.on_node(node, name)).transpose()?;
        let Some(volume) = volume.as_ref().filter(|volume| !fate(claim, Some(volume)).is_unbound()) else {
            let empty = format!("--at latest --namespace {} --kind pvc/{} --without-data", claim.namespace(), claim.name());
            let advice = format!("{FROM_COPY} to a moment when it had a copy, or accept an empty volume with {empty}");
            return Err(blocked(format!("its volume {name:?} is gone or has another claim, so its pods do not start; {advice}")));
        };
        if claim["status"]["phase"] != "Bound" {
            return Err(waiting(format!("it is being bound to the volume {name:?}")));
        }
        self.old_pods_have_stopped(claim, &mark)?;
        let Some(node) = node else { return Ok(()) };
        let Some(pod) = self.pods_of(claim).into_iter().find(|pod| pod.is_starting) else { return Ok(()) };
        self.is_orphaned = pod.node.is_some() && node.creation_timestamp() > volume.creation_timestamp();
        Err(match (&pod.node, &pod.unschedulable) {
            (None, Some(cause)) => blocked(format!("it has its data, but pod {} cannot be scheduled: {cause}", pod.name)),
            (None, None) => waiting(format!("pod {} waits for the scheduler", pod.name)),
            (Some(node), _) if self.is_orphaned => blocked(format!(
                "pod {} has not mounted its volume, which is older than node {node}; if that is a new machine of the old name, {FROM_COPY}",
                pod.name
            )),
            (Some(_), _) if pod.since.is_some_and(|since| self.now.since(since) > MOUNT_TIMEOUT) => {
                blocked(format!("pod {} has not mounted its volumes; `kubectl describe pod` shows why", pod.name))
            }
            (Some(_), _) => waiting(format!("pod {} is starting", pod.name)),
        })
    }

    /// Returns the Node once it reports, and has no work left on the volume.
    fn on_node(&mut self, name: &str, volume: &str) -> Result<Rc<Value>, Verdict> {
        let Some(node) = self.node(name) else {
            self.is_orphaned = true;
            return Err(blocked(format!("its files were on node {name}, which does not exist; join that machine again, or {FROM_COPY}")));
        };
        if is_unreachable(&node) {
            return Err(blocked(format!("its data is unknown until node {name} reports again; if that machine is lost, {FROM_COPY}")));
        }
        let request = node.annotation(&request_key(volume));
        match request.and_then(|request| request.split_once(": ")) {
            Some((_, error)) => Err(blocked(format!("node {name} failed to bring its files back, and tries again: {error}"))),
            None if request.is_some() || trash::holds(&node, volume) => Err(waiting(format!("node {name} is preparing its volume"))),
            None => Ok(node),
        }
    }

    fn on_copy(&mut self, claim: &Value, copy: &CopyId, placer: &LazyCell<Placer, impl FnOnce() -> Placer>) -> Verdict {
        let mark = Mark::of(claim);
        if let Some(cause) = &mark.broken_copy {
            return blocked(format!("{cause}; {FROM_COPY} and an earlier --copy, or delete it to start with an empty volume"));
        }
        if let Some(name) = claim.annotation(SELECTED_NODE) {
            let request = self.node(name).and_then(|node| node.annotation(&request_key(&node_disk::volume_name(claim.uid()))).map(str::to_owned));
            return match request.as_ref().and_then(|request| request.split_once(": ")) {
                Some((_, error)) => blocked(format!("node {name} failed to restore its copy, and tries again unless you cordon it: {error}")),
                None => self.old_pods_have_stopped(claim, &mark).err().unwrap_or_else(|| waiting(format!("node {name} is restoring its copy"))),
            };
        }
        if let Err((_, message)) = self.old_pods_have_stopped(claim, &mark) {
            // The leader deletes the pods that a lost node would never stop.
            return waiting(message);
        }
        let users = users::of(self.state, claim, &|_| true);
        let unschedulable =
            self.pods_of(claim).iter().find_map(|pod| Some(format!("pod {} cannot be scheduled: {}", pod.name, pod.unschedulable.as_ref()?)));
        let obstacle = placer.obstacle(claim, &users, self.state).map(|cause| format!("{cause}; it is filled as soon as one can")).or(unschedulable);
        let verdict = match (obstacle, users.first()) {
            (Some(obstacle), _) => blocked(obstacle),
            (None, Some(user)) if user.is_pod => waiting(format!("{} waits for the scheduler", user.name)),
            (None, Some(user)) => waiting(format!("it is filled when {} has created its pod", user.name)),
            (None, None) => (State::Deferred, "no pod needs it now, and it is filled from its copy when one does".to_owned()),
        };
        // A claim that waited before the restore, after a last copy or in a clone, is as it was.
        if mark.copy.as_ref() == Some(copy) { verdict } else { (State::Deferred, verdict.1) }
    }

    fn old_pods_have_stopped(&mut self, claim: &Value, mark: &Mark) -> Result<(), Verdict> {
        let Some(pod) = self.pods_of(claim).into_iter().find(|pod| mark.old_pods.contains(&pod.uid)) else { return Ok(()) };
        let (name, node) = (&pod.name, pod.node.as_deref().unwrap_or_default());
        Err(match self.node(node) {
            _ if !pod.is_deleted => blocked(format!("pod {name} still has its previous volume; repeat the restore, or delete the pod")),
            Some(found) if !is_unreachable(&found) => {
                waiting(format!("its restore waits until node {node} has stopped pod {name}, or counts as unreachable"))
            }
            _ => blocked(format!("node {node} has stopped reporting before it stopped pod {name}; repeat the restore")),
        })
    }

    fn pods_of(&self, claim: &Value) -> Vec<Rc<Pod>> {
        self.pods.get(claim.name()).cloned().unwrap_or_default()
    }

    fn node(&mut self, name: &str) -> Option<Rc<Value>> {
        self.nodes.entry(name.to_owned()).or_insert_with(|| object(self.state, NODES_PREFIX, name).map(Rc::new)).clone()
    }
}

fn pods_by_claim(state: &Snapshot, namespace: &str) -> HashMap<String, Vec<Rc<Pod>>> {
    let mut by_claim: HashMap<String, Vec<Rc<Pod>>> = HashMap::new();
    let range = KeyRange::prefix(format!("{PODS_PREFIX}{namespace}/"));
    let records = state.records(&range).filter(|record| std::str::from_utf8(&record.value).is_ok_and(|text| text.contains(r#""claimName":"#)));
    for pod in records.map(|record| decode(record)).filter(|pod| !matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed"))) {
        let outline = Rc::new(Pod::of(&pod));
        claim_names(&pod).for_each(|claim| by_claim.entry(claim.to_owned()).or_default().push(Rc::clone(&outline)));
    }
    by_claim
}

impl Pod {
    fn of(pod: &Value) -> Self {
        let condition = |kind: &str| pod["status"]["conditions"].as_array().into_iter().flatten().find(|condition| condition["type"] == kind);
        let scheduled = condition("PodScheduled").unwrap_or(&Value::Null);
        let has_mounted =
            pod["status"]["phase"] != "Pending" || condition("PodReadyToStartContainers").is_some_and(|ready| ready["status"] == "True");
        let scheduled_at = serde_json::from_value(scheduled["lastTransitionTime"].clone()).ok().map(|time| wheelhouse_kinds::time::timestamp(&time));
        let is_deleted = pod.is_being_deleted();
        Self {
            name: pod.name().to_owned(),
            uid: pod.uid().to_owned(),
            node: pod["spec"]["nodeName"].as_str().map(str::to_owned),
            is_deleted,
            is_starting: !has_mounted && !is_deleted && pod["spec"]["schedulingGates"][0].is_null(),
            since: scheduled_at.or_else(|| pod.creation_timestamp()),
            unschedulable: scheduled["message"].as_str().filter(|_| scheduled["reason"] == "Unschedulable").map(str::to_owned),
        }
    }
}

fn waiting(message: String) -> Verdict {
    (State::Waiting, message)
}

fn blocked(message: String) -> Verdict {
    (State::Blocked, message)
}
