//! Checks that some node can fill a claim from a copy, before a restore stops a pod for it. Pure.
//!
//! A node must be able to download the copy, and must suit the claim's class, its pods and their other volumes. The claim returns to the node that
//! had its volume if its pod runs there, or if no pod needs it: that place has suited its pods before. Otherwise the scheduler chooses, because only
//! it knows about free CPUs and the affinities between pods.

use std::collections::{BTreeMap, HashMap, HashSet};

use k8s_openapi::api::core::v1::{Node, PersistentVolume, PodSpec, Taint};
use k8s_openapi::api::storage::v1::StorageClass;
use serde::Deserialize;
use serde_json::Value;
use wheelhouse_kinds::core::node::affinity::RequiredNodes;
use wheelhouse_kinds::core::node::reconcile::tolerates;
use wheelhouse_kinds::core::persistentvolume::copies::filling::{BYTES_ANNOTATION, Site, copied_by};
use wheelhouse_kinds::core::persistentvolume::copies::{self, VolumeCopy};
use wheelhouse_kinds::core::persistentvolume::matching::{self, OnNode};
use wheelhouse_kinds::core::persistentvolume::node_disk;
use wheelhouse_kinds::core::persistentvolume::trash::NODE_ANNOTATION;
use wheelhouse_kinds::core::persistentvolumeclaim::backup::volume_name;
use wheelhouse_kinds::core::pod::backup::claim_names;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, Snapshot};

use super::users::{self, User};
use super::waiting::SELECTED_NODE;
use super::{CLAIMS_PREFIX, NODES_PREFIX, VOLUMES_PREFIX, decode, object};

const CLASSES_PREFIX: &str = "/registry/storage.k8s.io/storageclasses/";
/// Nodes whose refusals a message spells out.
const MAX_NAMED: usize = 3;

/// Places the claims of one restore, which share the nodes' room.
pub struct Placer {
    nodes: Vec<Candidate>,
    /// By `namespace/name`, the node that is expected to fill a claim.
    placed: HashMap<String, String>,
}

struct Candidate {
    name: String,
    labels: BTreeMap<String, String>,
    taints: Vec<Taint>,
    site: Site,
    has_copied: bool,
}

/// The cluster around one claim of a restore.
pub struct Scene<'a> {
    pub now: &'a Snapshot,
    pub then: &'a Snapshot,
    /// Whether the restore is yet to write the past object with this key.
    pub returns: &'a dyn Fn(&[u8]) -> bool,
    /// The other claims that return get their copies too, so their present volumes do not tie a pod to a node.
    pub fills_all: bool,
}

/// No node can fill a claim.
pub struct NoNode {
    pub message: String,
    /// The claim has a volume on a node that reports, which it would give up for nothing.
    pub has_working_volume: bool,
}

/// What a claim asks of a node besides room.
struct Demands {
    class: Option<StorageClass>,
    /// With the names of their objects.
    pods: Vec<(String, PodSpec)>,
    /// The other claims of those pods that are tied to nodes.
    siblings: Vec<(String, Tie)>,
}

enum Tie {
    Volume(Box<PersistentVolume>),
    Node(String),
}

impl Placer {
    /// A node counts as one that has made a copy if a volume of either state says so.
    pub fn new(now: &Snapshot, then: &Snapshot) -> Self {
        let range = KeyRange::prefix(format!("{VOLUMES_PREFIX}{}", node_disk::volume_name("")));
        let volumes =
            now.records(&range).chain(then.records(&range)).filter_map(|record| serde_json::from_value(decode(record)["metadata"].take()).ok());
        let copiers: HashSet<String> = volumes.filter_map(|metadata| copied_by(&metadata).map(str::to_owned)).collect();
        let candidate = |node: Node| {
            let (site, name) = (Site::of(&node), node.metadata.name.unwrap_or_default());
            let taints = node.spec.and_then(|spec| spec.taints).unwrap_or_default();
            Candidate { has_copied: copiers.contains(&name), name, labels: node.metadata.labels.unwrap_or_default(), taints, site }
        };
        let nodes = now.records(&KeyRange::prefix(NODES_PREFIX)).filter_map(|record| typed(decode(record))).map(candidate).collect();
        Self { nodes, placed: HashMap::new() }
    }

    /// Notes on the new `claim` the size of its copy, and its node unless the scheduler is to choose.
    pub fn place(&mut self, claim: &mut Value, copy: &VolumeCopy, scene: &Scene<'_>) -> Result<(), NoNode> {
        let path = format!("{}/{}", claim.namespace(), claim.name());
        let node_in = |state: &Snapshot| {
            let volume = object(state, VOLUMES_PREFIX, volume_name(&object(state, CLAIMS_PREFIX, &path)?)?)?;
            self.nodes.iter().position(|node| volume.annotation(NODE_ANNOTATION) == Some(&node.name))
        };
        let present = node_in(scene.now);
        let home = present.or_else(|| node_in(scene.then));
        // Files that were larger than their disk have holes, so their size says nothing about the room that they need.
        let is_sparse =
            home.and_then(|home| self.nodes[home].site.disk.as_ref()).is_some_and(|disk| (1..copy.needed_bytes()).contains(&disk.capacity_bytes));
        let bytes = if is_sparse { 0 } else { copy.needed_bytes() };
        claim["metadata"]["annotations"][BYTES_ANNOTATION] = bytes.to_string().into();

        let (live, returning) = (users::of(scene.now, claim, &|_| true), users::of(scene.then, claim, scene.returns));
        let demands = self.demands(claim, &live, &returning, scene);
        let has_working_volume = present.is_some_and(|node| !self.nodes[node].site.is_unreachable);
        let chosen = self.choose(home, bytes, &demands).map_err(|message| NoNode { message, has_working_volume })?;
        let node = &mut self.nodes[chosen];
        let runs_there = live.iter().any(|user| user.node() == Some(&node.name));
        let is_unused = live.is_empty() && returning.is_empty();
        // The scheduler cannot know that an agent without a report has restic once the volume that it copied is gone.
        if Some(chosen) == home && (runs_there || is_unused || node.site.disk.is_none()) {
            claim["metadata"]["annotations"][SELECTED_NODE] = node.name.as_str().into();
        }
        node.site.disk.iter_mut().for_each(|disk| disk.available_bytes -= bytes);
        self.placed.insert(path, node.name.clone());
        Ok(())
    }

    /// Why no node can fill a claim that waits already.
    pub(super) fn obstacle(&self, claim: &Value, users: &[User], now: &Snapshot) -> Option<String> {
        let bytes = claim.annotation(BYTES_ANNOTATION).and_then(|bytes| bytes.parse().ok()).unwrap_or(0);
        self.choose(None, bytes, &self.demands(claim, users, &[], &Scene { now, then: now, returns: &|_| false, fills_all: false })).err()
    }

    fn demands(&self, claim: &Value, live: &[User], returning: &[User], scene: &Scene<'_>) -> Demands {
        // A pod has what admission has added to its template, and the names of a StatefulSet's claims.
        let pods: Vec<&User> = live.iter().filter(|user| user.is_pod).collect();
        let deciding =
            [returning.iter().collect(), pods.clone(), live.iter().collect()].into_iter().find(|users| !users.is_empty()).unwrap_or_default();
        let spec = |user: &&User| {
            let mut spec = PodSpec::deserialize(&user.pod["spec"]).ok()?;
            spec.node_name.take_if(|_| user.is_pod);
            Some((user.name.clone(), spec))
        };
        let others = deciding.iter().chain(&pods).flat_map(|user| claim_names(&user.pod)).filter(|name| *name != claim.name());
        let tie = |name: &str| Some((name.to_owned(), self.tie(&format!("{}/{name}", claim.namespace()), scene)?));
        let class =
            claim["spec"]["storageClassName"].as_str().and_then(|name| object(scene.now, CLASSES_PREFIX, name)).and_then(typed::<StorageClass>);
        Demands {
            class: class.filter(|class| class.provisioner == node_disk::PROVISIONER),
            pods: deciding.iter().filter_map(spec).collect(),
            siblings: others.filter_map(tie).collect(),
        }
    }

    fn tie(&self, path: &str, scene: &Scene<'_>) -> Option<Tie> {
        if let Some(node) = self.placed.get(path) {
            return Some(Tie::Node(node.clone()));
        }
        let claim = object(scene.now, CLAIMS_PREFIX, path)?;
        let volume = object(scene.now, VOLUMES_PREFIX, volume_name(&claim)?)?;
        let moves =
            scene.fills_all && (scene.returns)(format!("{CLAIMS_PREFIX}{path}").as_bytes()) && copies::last_of(&claim, Some(&volume)).is_some();
        typed(volume).filter(|_| !moves).map(Tie::Volume)
    }

    /// Prefers `home`, and then the node with the most room.
    fn choose(&self, home: Option<usize>, bytes: u64, demands: &Demands) -> Result<usize, String> {
        let refusals: Vec<Option<String>> = self.nodes.iter().map(|node| node.refusal(bytes, demands)).collect();
        let room = |index: usize| self.nodes[index].site.disk.as_ref().map(|disk| disk.available_bytes);
        let able = (0..self.nodes.len()).filter(|index| refusals[*index].is_none());
        able.max_by_key(|index| (Some(*index) == home, room(*index))).ok_or_else(|| {
            let mut causes: Vec<String> =
                self.nodes.iter().zip(refusals.iter().flatten()).take(MAX_NAMED).map(|(node, cause)| format!("node {} {cause}", node.name)).collect();
            causes.extend((self.nodes.len() > MAX_NAMED).then(|| format!("and {} more", self.nodes.len() - MAX_NAMED)));
            let causes = if causes.is_empty() { "the cluster has none".to_owned() } else { causes.join(", ") };
            format!("no node can restore its copy ({causes})")
        })
    }
}

impl Candidate {
    fn refusal(&self, bytes: u64, demands: &Demands) -> Option<String> {
        if let Some(refusal) = self.site.refusal(bytes, self.has_copied) {
            return Some(refusal.to_string());
        }
        if demands.class.as_ref().is_some_and(|class| !matching::allows(class, &self.labels)) {
            return Some("is outside the allowedTopologies of the claim's class".to_owned());
        }
        for (name, spec) in &demands.pods {
            let is_tolerated = |taint: &&Taint| spec.tolerations.iter().flatten().any(|toleration| tolerates(toleration, taint));
            if let Some(taint) = self.taints.iter().find(|taint| taint.effect != "PreferNoSchedule" && !is_tolerated(taint)) {
                return Some(format!("has the taint {}, which {name} does not tolerate", taint.key));
            }
            if !RequiredNodes::parse(spec).matches(&self.name, &self.labels) || spec.node_name.as_ref().is_some_and(|node| *node != self.name) {
                return Some(format!("does not match the selectors of {name}"));
            }
        }
        let is_elsewhere = |tie: &Tie| match tie {
            Tie::Volume(volume) => !matching::is_reachable(volume, OnNode { name: &self.name, labels: &self.labels }),
            Tie::Node(node) => *node != self.name,
        };
        demands
            .siblings
            .iter()
            .find(|(_, tie)| is_elsewhere(tie))
            .map(|(name, _)| format!("lacks the volume of the claim {name}, which the same pod uses"))
    }
}

/// [`decode`] does not know an object's kind, and the typed object checks it.
fn typed<T: serde::de::DeserializeOwned>(mut object: Value) -> Option<T> {
    object.as_object_mut()?.retain(|field, _| field != "apiVersion" && field != "kind");
    serde_json::from_value(object).ok()
}
