//! Where the data of a past claim is now: it exists, it is gone, or that is unknown.
//!
//! A node-disk volume is named after its claim's uid. A claim that returns without its data
//! therefore gets a new uid, and an empty volume never has the name of the old one.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::NodeSelector;
use serde::Deserialize;
use serde_json::Value;
use wheelhouse_meta::object::Object;

use super::backup::{Fate, fate};
use crate::core::node::NodeKind;
use crate::core::node::affinity::NodeTerm;
use crate::core::persistentvolume::node_disk::{self, Step};
use crate::core::persistentvolume::{PersistentVolumeKind, copies, trash};
use crate::framework::restore::Present;
use crate::kind::{KindInfo, TypedKind};

pub(super) const NODES: &KindInfo = &NodeKind::INFO;
pub(super) const VOLUMES: &KindInfo = &PersistentVolumeKind::INFO;
pub(super) const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";
const PROVISIONER: &str = "volume.kubernetes.io/storage-provisioner";

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Data {
    /// The PersistentVolume exists, and the claim can bind to it.
    OnVolume,
    /// This node has the files in its trash, or is taking them out.
    InTrash(String),
    /// This node had the files, and has not reported its volumes since.
    OnMissingNode(String),
    /// The volume is on the disk of a node that it selects, and no Node matches.
    WithoutNode,
    /// The volume is released, and its provisioner may be erasing it.
    Reclaimed,
    /// Only a preview: the PersistentVolume returns with the claim, and says nothing about storage.
    Assumed,
    Gone,
}

/// `name` is the volume that the past `claim` names.
pub(super) fn locate(claim: &Value, name: &str, now: &dyn Present) -> Data {
    let volume = now.get(VOLUMES, "", name);
    let fate = fate(claim, volume.as_ref());
    if matches!(fate, Fate::VolumeGone | Fate::Binds)
        && let Some(node) = keeper(claim, name, now)
    {
        return Data::InTrash(node);
    }
    match volume {
        Some(volume) if !fate.is_unbound() => match volume.annotation(trash::NODE_ANNOTATION) {
            Some(node) if now.uid_of(NODES, "", node).is_none() => Data::OnMissingNode(node.to_owned()),
            // The node moves the files to its trash, and back for the claim.
            Some(_) if volume.annotation(trash::KEEP_ANNOTATION) != Some("false") => Data::OnVolume,
            _ if volume["status"]["phase"] == "Released" && volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete" => Data::Reclaimed,
            None if local_selector(&volume).is_some_and(|selector| first_selected(&selector, now).is_none()) => Data::WithoutNode,
            _ => Data::OnVolume,
        },
        _ if now.is_assumed(VOLUMES, "", name) => Data::Assumed,
        _ => silent_node(claim, name, now).filter(|_| fate == Fate::VolumeGone).map_or(Data::Gone, Data::OnMissingNode),
    }
}

/// The node with the data of the volume `name`, if it has stopped reporting.
pub(super) fn unreachable_node(name: &str, data: &Data, now: &dyn Present) -> Option<String> {
    let node = match data {
        Data::InTrash(node) => node.clone(),
        Data::OnVolume => {
            let volume = now.get(VOLUMES, "", name)?;
            volume.annotation(trash::NODE_ANNOTATION).map(str::to_owned).or_else(|| first_selected(&local_selector(&volume)?, now))?
        }
        _ => return None,
    };
    is_unreachable(&node, now).then_some(node)
}

/// The node affinity of a `local` or `hostPath` volume. A network disk outlives the nodes that it selects.
fn local_selector(volume: &Value) -> Option<NodeSelector> {
    let spec = &volume["spec"];
    NodeSelector::deserialize(spec.pointer("/nodeAffinity/required").filter(|_| spec["local"].is_object() || spec["hostPath"].is_object())?).ok()
}

/// Most selectors contain their node's name, which saves reading every Node.
fn first_selected(selector: &NodeSelector, now: &dyn Present) -> Option<String> {
    let terms: Vec<NodeTerm> = selector.node_selector_terms.iter().map(NodeTerm::parse).collect();
    let is_selected = |name: &String| {
        now.get(NODES, "", name).is_some_and(|node| {
            let labels = BTreeMap::<String, String>::deserialize(&node["metadata"]["labels"]).unwrap_or_default();
            terms.iter().any(|term| term.matches(name, &labels))
        })
    };
    let requirements = selector.node_selector_terms.iter().flat_map(|term| term.match_fields.iter().chain(&term.match_expressions).flatten());
    let mut values = requirements.flat_map(|requirement| requirement.values.iter().flatten()).cloned();
    values.find(&is_selected).or_else(|| now.names(NODES, "", "").into_iter().find(&is_selected))
}

/// Whether the node has stopped reporting, so that what it last said may be out of date.
fn is_unreachable(node: &str, now: &dyn Present) -> bool {
    now.get(NODES, "", node).is_some_and(|node| copies::is_unreachable(&node))
}

/// The node that has the volume in its trash. A claim that was bound by hand does not name a node.
fn keeper(claim: &Value, volume: &str, now: &dyn Present) -> Option<String> {
    let candidates = match claim.annotation(SELECTED_NODE) {
        _ if !node_disk::is_volume_name(volume) => return None,
        Some(node) => vec![node.to_owned()],
        // Another provisioner's claim, which need not cost a search.
        None if volume == node_disk::volume_name(claim.uid()) => return None,
        None => now.names(NODES, "", ""),
    };
    // The volume leaves the list before the provisioner creates its PersistentVolume.
    let request = node_disk::request_key(volume);
    let is_returning = |node: &Value| [Step::Create, Step::Created].iter().any(|step| node.annotation(&request) == Some(step.as_str()));
    candidates.into_iter().find(|name| now.get(NODES, "", name).is_some_and(|node| trash::holds(&node, volume) || is_returning(&node)))
}

/// The node of a node-disk claim, unless it lists its trash. An agent publishes its directory and
/// that list in one patch.
fn silent_node(claim: &Value, volume: &str, now: &dyn Present) -> Option<String> {
    // A claim that an earlier restore has brought back names no provisioner.
    let is_node_disk = node_disk::is_volume_name(volume) && claim.annotation(PROVISIONER).is_none_or(|name| name == node_disk::PROVISIONER);
    let node = claim.annotation(SELECTED_NODE).filter(|_| is_node_disk)?;
    now.get(NODES, "", node).is_none_or(|node| node.annotation(node_disk::DIRECTORY_ANNOTATION).is_none()).then(|| node.to_owned())
}
