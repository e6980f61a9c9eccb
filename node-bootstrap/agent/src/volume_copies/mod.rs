//! Copies node-disk volumes to the cluster's archive, and fills new volumes from such copies.
//!
//! ```text
//! copier:    order on the Node ─▶ mirror, twice ─▶ pause the pods, mirror once more ─▶ restic ─▶ relay ─▶ a replica ─▶ the bucket
//! restorer:  request on the Node ─▶ restic ◀─ relay ◀─ a replica ─▶ a directory beside the volumes ─▶ one rename
//! ```
//!
//! restic takes minutes for what a pause of seconds must capture, so it reads a mirror of the volume. To a database, the mirror looks like a crash.
//! Live files would not do: restic reads each at another moment, and a database starts from such a copy without noticing that it is damaged.
//!
//! A mirror is only a cache (`mirrors`). The last copy before a machine goes needs none, because the volume's pods have stopped (`survey`).

mod copier;
mod mirror;
mod mirrors;
mod pause;
mod relay;
mod report;
mod restic;
mod restorer;
mod room;
mod sparse;
mod survey;

use std::fs;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use tokio::sync::watch;
use wheelhouse_client::informer::{Objects, Resource, keep};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_kinds::core::persistentvolume::disk::Disk;
use wheelhouse_runtime::Stop;
use wheelhouse_runtime::removal::{self, Loss};

use self::copier::Copier;
use self::mirrors::Mirrors;
use self::pause::Pods;
use self::restorer::Restorer;
use self::room::Room;
use crate::layout::{Layout, NodeFile};
use crate::own_files::names;
use crate::transport::NodeTransport;
use crate::trash_sweeper::Sweeper;
use crate::volume_owners::Owners;

/// With a claim's uid, the directory that has its volume's mirror and restic's cache.
const MIRROR_PREFIX: &str = "mirror.";
/// With a claim's uid and a number, the directory that a copy is restored into.
const STAGING_PREFIX: &str = "restoring.";
/// The volume's own directory, in a mirror and so in every snapshot.
const TREE: &str = "volume";

/// Delay before a failed request or watch is retried.
const RETRY: Duration = Duration::from_secs(5);
const NODES: Resource = Resource { group: "", version: "v1", plural: "nodes" };

/// The Node's metadata, once it is known.
type OwnNode = watch::Receiver<Option<ObjectMeta>>;

pub(crate) struct VolumeCopies {
    pub layout: Layout,
    pub file: NodeFile,
    pub client: Client,
    pub owners: Owners,
    /// Knows how much of the volumes' disk must stay free.
    pub sweeper: Sweeper,
    /// Receives what the Node is to report.
    pub report: watch::Sender<Option<Disk>>,
}

impl VolumeCopies {
    pub async fn run(self, mut stop: Stop) {
        let (sender, node) = watch::channel(None);
        let own = ListOptions { field_selector: format!("metadata.name={}", self.file.node_name), ..ListOptions::default() };
        let publish = move |nodes: &Objects<Node>| drop(sender.send_replace(nodes.values().next().map(|node| node.metadata.clone())));
        let informer = keep(self.client.clone(), NODES, own, RETRY, publish);
        let mirrors = Mirrors::new(&self.owners.directory, self.room(), Arc::clone(&self.sweeper.trash));
        let (copier, restorer) = (Copier::new(&self, &mirrors, node.clone()), Restorer::new(&self, &mirrors, node.clone()));
        let reporting = async {
            // The previous build may return, and would leave a report that it cannot keep.
            crate::upgrade::trial_ended(&self.layout).await;
            report::measure(&self.room(), &mirrors, &self.report).await;
        };
        stop.or(async { tokio::join!(informer, Box::pin(copier.run()), Box::pin(restorer.run()), mirrors.sweep(node), reporting) }).await;
    }

    fn room(&self) -> Room {
        Room::new(&self.owners.directory, self.sweeper.reserve())
    }

    fn pods(&self) -> Pods {
        Pods::new(&self.layout.kubelet_root(), &self.file.cgroup_root)
    }

    /// A client with a connection of its own, so that a transfer on a slow link does not delay the node's heartbeats.
    fn transfer_client(&self) -> Result<Client, String> {
        let connect = || {
            let (authority, identity) = (self.layout.text(&self.layout.ca())?, self.layout.text(&self.layout.client())?);
            anyhow::Ok(Client::new(NodeTransport::new(self.file.target(), authority, &identity)?).user_agent("wheelhouse-node"))
        };
        connect().map_err(|error| format!("failed to load the node's certificate: {error:#}"))
    }
}

/// Removes the mirrors and unfinished restores in a directory of volumes. It blocks.
pub(crate) fn remove_caches(root: &Path) -> io::Result<()> {
    [MIRROR_PREFIX, STAGING_PREFIX].iter().flat_map(|prefix| directories(root, prefix)).try_for_each(|path| remove(root, &path))
}

fn directories(root: &Path, prefix: &str) -> Vec<PathBuf> {
    names(root).unwrap_or_default().into_iter().filter(|name| name.starts_with(prefix)).map(|name| root.join(name)).collect()
}

/// The directory keeps the machine's other users out.
fn create_private(path: &Path) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(path)
}

fn remove(root: &Path, directory: &Path) -> io::Result<()> {
    removal::permit(root, directory, Loss::OwnFiles)?.run()
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> io::Result<T> {
    tokio::task::spawn_blocking(work).await?
}
