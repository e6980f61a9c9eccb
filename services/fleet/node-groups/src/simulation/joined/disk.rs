//! A machine's directory of volumes, with the agent's real code on it.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use k8s_openapi::api::core::v1::Node;
use serde_json::json;
use tempfile::TempDir;
use wheelhouse_base::Revision;
use wheelhouse_client::Client;
use wheelhouse_kinds::core::persistentvolume::node_disk::Step;
use wheelhouse_kinds::view::{Key, ResourceName};
use wheelhouse_kubelet::volumes::trash::Trash;
use wheelhouse_node::node_disk::NodeDisk;
use wheelhouse_node::volume_owners::Owners;

use super::control_plane::{ControlPlane, settle};

/// The file that a database writes into an empty volume. It holds a [`Marker`].
pub const MARKER_FILE: &str = "marker";
/// The node label that hand-made volumes select. Its value is `of-NODE`.
pub const DISK_LABEL: &str = "disk";

/// Identifies one database's files, wherever they are.
pub type Marker = usize;

/// A volume's directory, live or deleted.
pub struct Folder {
    pub volume: String,
    pub marker: Option<Marker>,
}

pub struct Disk {
    pub root: PathBuf,
    /// Erases `root` with the machine.
    _directory: TempDir,
    agent: NodeDisk,
    /// How long the machine has run. Its trash counts only that time.
    uptime_seconds: i64,
    /// The revision of the Node that the agent has reconciled.
    reconciled: Revision,
}

impl Disk {
    pub fn new(node: &str, plane: &ControlPlane) -> Self {
        // The agent syncs each directory that it changes, which is slow on a real disk.
        let directory = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
        let root = directory.path().to_owned();
        let agent = start_agent(&root, node, plane.id, &plane.client, 0);
        Self { root, _directory: directory, agent, uptime_seconds: 0, reconciled: 0 }
    }

    pub fn is_in(&self, plane: &ControlPlane) -> bool {
        self.agent.cluster == plane.id
    }

    /// The machine leaves its cluster with its volumes, and joins another.
    pub fn join(&mut self, plane: &ControlPlane) {
        Owners::join(&self.root, plane.id).unwrap();
        self.run_for(0, plane);
    }

    /// Lets time pass, and erases the deleted volumes that are due.
    pub fn run_for(&mut self, seconds: i64, plane: &ControlPlane) {
        self.uptime_seconds += seconds;
        self.agent = start_agent(&self.root, &self.agent.node_name, plane.id, &plane.client, self.uptime_seconds);
        self.reconciled = 0;
    }

    /// Registers the Node if it is missing, and executes its requests. Returns whether it had changed.
    pub async fn serve(&mut self, plane: &ControlPlane) -> bool {
        let name = &self.agent.node_name;
        let find = || plane.view().record(&ResourceName::of::<Node>(), &Key::cluster(name.as_str())).cloned();
        if find().is_none() {
            let metadata = json!({"name": name, "labels": {DISK_LABEL: format!("of-{name}")}});
            plane.post("/api/v1/nodes", &json!({"metadata": metadata, "status": {"conditions": [{"type": "Ready", "status": "True"}]}})).await;
            settle().await;
        }
        let node = find().unwrap();
        if std::mem::replace(&mut self.reconciled, node.revision) == node.revision {
            return false;
        }
        self.agent.reconcile(&node.meta, &[Step::Create, Step::Discard, Step::Delete]).await.unwrap();
        super::copies::serve(plane, &node.meta, &Owners { directory: self.agent.root.clone(), cluster: self.agent.cluster.clone() }).await;
        settle().await;
        true
    }

    /// The volumes of all clusters.
    pub fn folders(&self) -> Vec<Folder> {
        folders(&self.root)
    }
}

/// As `wheelhouse-node run` does. A trash reads the real monotonic clock, so virtual time reaches it
/// through the file in which it saves its uptime.
pub fn start_agent(root: &Path, node: &str, cluster: &str, client: &Client, uptime_seconds: i64) -> NodeDisk {
    let owners = Owners::of(root, cluster);
    owners.adopt().unwrap();
    let sweep = |directory: &Path| {
        fs::write(directory.join("deleted.clock"), (uptime_seconds * 1000).to_string()).unwrap();
        let trash = Trash::open(directory, cluster);
        while let Some(erasure) = trash.sweep(false) {
            erasure.result.unwrap();
        }
        Arc::new(trash)
    };
    for directory in owners.other_directories(root) {
        sweep(&directory);
    }
    let trash = sweep(&owners.directory);
    let report = tokio::sync::watch::channel(None).1;
    NodeDisk { client: client.clone(), node_name: node.to_owned(), root: owners.directory, trash, cluster: owners.cluster, report }
}

fn folders(directory: &Path) -> Vec<Folder> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).unwrap().map(Result::unwrap).filter(|entry| entry.file_type().unwrap().is_dir()) {
        let name = entry.file_name().into_string().unwrap();
        if name.starts_with("cluster.") {
            found.extend(folders(&entry.path()));
        } else {
            found.push(Folder { volume: name.rsplit('.').next().unwrap().to_owned(), marker: read_marker(&entry.path()) });
        }
    }
    found
}

pub fn read_marker(volume: &Path) -> Option<Marker> {
    fs::read_to_string(volume.join(MARKER_FILE)).ok().map(|text| text.parse().unwrap())
}
