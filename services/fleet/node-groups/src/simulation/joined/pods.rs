//! Stands in for the scheduler, the kubelets and the pod garbage collector.
//!
//! A database is a StatefulSet with one pod and one claim, and has the name of its namespace.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use k8s_openapi::api::core::v1::{Node, PersistentVolume, PersistentVolumeClaim, Pod};
use serde_json::json;
use wheelhouse_base::Clock;
use wheelhouse_kinds::validation::text;
use wheelhouse_kinds::view::{Key, ResourceName, View};

use super::control_plane::{CLASS, ControlPlane, settle};

pub const DATABASES: [&str; 2] = ["shop", "blog"];
const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";

/// A container starts with its volume mounted.
pub struct Start {
    pub database: &'static str,
    pub node: String,
    pub volume: String,
    pub path: PathBuf,
}

/// The pods of one cluster.
#[derive(Default)]
pub struct Pods {
    /// The uids of those that have started.
    started: BTreeSet<String>,
}

impl Pods {
    pub fn is_running(&self, view: &View, database: &str) -> bool {
        pod(view, database).is_some_and(|pod| pod.metadata.deletion_timestamp.is_none() && self.started.contains(text(&pod.metadata.uid)))
    }

    /// Takes each pod one step further. Kubelets run on `up`, and the scheduler prefers the first of `open`.
    pub async fn advance(&mut self, plane: &ControlPlane, up: &[String], open: &[String]) -> Vec<Start> {
        let (view, mut starts) = (plane.view(), Vec::new());
        for database in DATABASES {
            let Some(pod) = pod(&view, database) else { continue };
            let Some(node) = node_of(&pod) else {
                schedule(plane, database, open).await;
                continue;
            };
            let is_up = up.iter().any(|name| name == node);
            let has_ended = is_up && pod.metadata.deletion_timestamp.as_ref().is_some_and(|end| end.0.as_second() <= plane.time.now().as_secs());
            if has_ended || view.record(&ResourceName::of::<Node>(), &Key::cluster(node)).is_none() {
                plane.delete(&pod_path(database), Some(0)).await;
            } else if is_up && pod.metadata.deletion_timestamp.is_none() && !self.is_running(&view, database) {
                let Some(volume) = bound_volume(&view, database) else { continue };
                let path = PathBuf::from(&volume.spec.as_ref().unwrap().local.as_ref().unwrap().path);
                // Otherwise the mount fails.
                if path.is_dir() {
                    self.started.insert(text(&pod.metadata.uid).to_owned());
                    starts.push(Start { database, node: node.to_owned(), volume: text(&volume.metadata.name).to_owned(), path });
                }
            }
        }
        settle().await;
        starts
    }
}

async fn schedule(plane: &ControlPlane, database: &str, open: &[String]) {
    let view = plane.view();
    let Some(claim) = claim(&view, database) else { return };
    if let Some(volume) = bound_volume(&view, database) {
        let term = &volume.spec.as_ref().unwrap().node_affinity.as_ref().unwrap().required.as_ref().unwrap().node_selector_terms[0];
        let value = &term.match_fields.as_ref().or(term.match_expressions.as_ref()).unwrap()[0].values.as_ref().unwrap()[0];
        if let Some(node) = open.iter().find(|node| *node == value.trim_start_matches("of-")) {
            let binding = json!({"metadata": {"name": format!("{database}-0")}, "target": {"kind": "Node", "name": node}});
            plane.post(&format!("{}/binding", pod_path(database)), &binding).await;
        }
        return;
    }
    let spec = claim.spec.as_ref().unwrap();
    let has_node = claim.metadata.annotations.as_ref().is_some_and(|all| all.contains_key(SELECTED_NODE));
    if let Some(node) = open.first().filter(|_| !has_node && text(&spec.volume_name).is_empty() && text(&spec.storage_class_name) == CLASS) {
        plane.patch(&claim_path(database), &json!({"metadata": {"annotations": {SELECTED_NODE: node}}})).await;
    }
}

pub fn pod(view: &View, database: &str) -> Option<Arc<Pod>> {
    view.get(database, &format!("{database}-0"))
}

pub fn node_of(pod: &Pod) -> Option<&str> {
    pod.spec.as_ref()?.node_name.as_deref()
}

/// The database's claim, unless it is being deleted.
pub fn claim(view: &View, database: &str) -> Option<Arc<PersistentVolumeClaim>> {
    view.get::<PersistentVolumeClaim>(database, &format!("data-{database}-0")).filter(|claim| claim.metadata.deletion_timestamp.is_none())
}

fn bound_volume(view: &View, database: &str) -> Option<Arc<PersistentVolume>> {
    let claim = claim(view, database).filter(|claim| claim.status.as_ref().is_some_and(|status| text(&status.phase) == "Bound"))?;
    view.get("", text(&claim.spec.as_ref()?.volume_name))
}

pub fn pod_path(database: &str) -> String {
    format!("/api/v1/namespaces/{database}/pods/{database}-0")
}

pub fn claim_path(database: &str) -> String {
    format!("/api/v1/namespaces/{database}/persistentvolumeclaims/data-{database}-0")
}
