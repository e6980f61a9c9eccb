//! The host's part in the copies of node-disk volumes.
//!
//! ```text
//! leader.rs    orders copies, wakes the nodes, and reports the condition      expiry.rs     deletes repositories, and finds lost copies
//! upload.rs    any replica takes a node's files, and writes a manifest        retention.rs  decides which repositories go
//! download.rs  any replica serves one copy to the node of a waiting claim     quota.rs      counts what the cluster stores
//! history.rs   finds a copy, and lists those of a claim                       inventory.rs  checks that a copy is whole, with restic.rs
//! adoption.rs  gives a clone its own files of its source's copies             locate.rs and verify.rs serve an operator's commands
//! pass.rs      plans what the leader writes                                   departure.rs  plans the last copies of a node that is to go
//! ```
//!
//! A volume gets a new restic repository each week, after a loss, and when its old copies crowd the quota. Each has a random password that is
//! sealed next to it. Nothing is pruned, so no host runs restic and no lock is needed. A copy exists once its manifest does. The manifest names
//! the files that restic had used by then, and a restore sees only those, so nothing that a node uploads later can spoil it.

mod adoption;
mod departure;
mod download;
mod expiry;
mod history;
mod inventory;
mod leader;
pub mod locate;
mod pass;
#[cfg(test)]
mod pass_tests;
mod quota;
mod restic;
mod retention;
#[cfg(test)]
mod tests;
mod upload;
mod verify;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use wheelhouse_apiserver::volumes::{VolumeRequest, VolumeRoutes};
use wheelhouse_apiserver::{ApiServer, InProcess};
use wheelhouse_archive::{Archive, ArchiveError, MANIFEST_PREFIX, Repository, ResticFile};
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_client::{Client, ClientError, Identity, PatchKind};
use wheelhouse_kinds::core::persistentvolume::copies::protocol::MAX_FILE_BYTES;
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, Volume, VolumeCopy};
use wheelhouse_kinds::core::persistentvolume::node_disk::is_volume_name;
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_meta::{Reason, Status};
use wheelhouse_mvcc::Snapshot;
use wheelhouse_store::Store;

pub(crate) use self::adoption::Sources;
pub use self::leader::Health;
pub(crate) use self::leader::{Leader, MARKER};
pub(crate) use self::verify::verify;
use crate::{NO_ARCHIVE, Replica, Service};

/// How long a repository takes new copies. Its first copy uploads everything again.
const REPOSITORY_SPAN: Duration = Duration::from_secs(7 * 86_400);
/// The sealed object with a repository's password.
const PASSWORD: &str = "password";
const USER_AGENT: &str = "wheelhouse-volume-copies";

type Answer<T> = Result<T, Box<Status>>;

/// One replica's access to its cluster's copies. The API server keeps it, so it must not hold the server.
pub(crate) struct VolumeBackups {
    service: Arc<Service>,
    store: Arc<dyn Store>,
    orders: watch::Receiver<ReplicaSpec>,
    settings: watch::Receiver<ClusterSettings>,
    archive: Option<Archive>,
    usage: quota::Usage,
    /// The copies that nodes have lately restored.
    opened: Mutex<Vec<Arc<download::Opened>>>,
}

/// What the bucket says about one copy.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Manifest {
    copy: VolumeCopy,
    namespace: String,
    claim: String,
    /// That of the copy's own cluster, when the copy was complete. A clone of an earlier revision may not read it.
    revision: Revision,
    /// Its snapshot, keys and indexes.
    files: Vec<ResticFile>,
}

impl VolumeBackups {
    pub(crate) fn new(service: &Arc<Service>, replica: &Replica, archive: Option<Archive>) -> Arc<Self> {
        Arc::new(Self {
            service: Arc::clone(service),
            store: Arc::clone(&replica.store),
            orders: replica.orders(),
            settings: replica.settings.clone(),
            archive,
            usage: quota::Usage::default(),
            opened: Mutex::default(),
        })
    }

    fn archive(&self) -> Answer<&Archive> {
        self.archive.as_ref().ok_or_else(|| Status::service_unavailable(NO_ARCHIVE).into())
    }

    /// A follower's own state may lack the order or the claim that the node has seen.
    async fn newest_state(&self) -> Answer<Snapshot> {
        self.store.barrier().await.map_err(|error| Status::service_unavailable(error.to_string()).into())
    }
}

#[async_trait]
impl VolumeRoutes for VolumeBackups {
    async fn serve(&self, request: VolumeRequest<'_>) -> Answer<Bytes> {
        match request.path.splitn(3, '/').collect::<Vec<_>>()[..] {
            ["copy", volume, rest] if is_volume_name(volume) => self.upload(&request, volume, rest).await,
            ["restore", volume, rest] if is_volume_name(volume) => self.download(&request, volume, rest).await,
            _ => Err(Status::path_not_found().into()),
        }
    }
}

impl Manifest {
    async fn read(repository: &Repository, name: &str) -> Result<Option<Self>, ArchiveError> {
        let Some(body) = repository.get_sealed(name).await? else { return Ok(None) };
        serde_json::from_slice(&body).map(Some).map_err(|_| ArchiveError::damaged(name, ArchiveError::MALFORMED))
    }

    /// A clone's folder also has manifests of other clusters' copies, so the whole name must match.
    async fn of(repository: &Repository, id: &CopyId) -> Result<Option<Self>, ArchiveError> {
        Ok(Self::read(repository, &manifest_name(id.number)).await?.filter(|manifest| manifest.copy.id == *id))
    }

    fn snapshot(&self) -> &str {
        self.files.iter().find_map(|file| (file.folder() == "snapshots").then(|| file.name())).unwrap_or_default()
    }
}

fn manifest_name(number: i64) -> String {
    format!("{MANIFEST_PREFIX}{number}")
}

/// Whether a repository of this second of creation may get further copies. One from the future was named by a wrong clock.
fn takes_copies(created: i64, now: Timestamp) -> bool {
    now.as_secs().abs_diff(created) < REPOSITORY_SPAN.as_secs()
}

async fn read_password(repository: &Repository) -> Result<Option<String>, ArchiveError> {
    Ok(repository.get_sealed(PASSWORD).await?.map(|password| String::from_utf8_lossy(&password).into_owned()))
}

/// A file of restic's, or the part that the request asks for.
async fn read_file(request: &VolumeRequest<'_>, repository: &Repository, file: &ResticFile) -> Answer<Bytes> {
    let number = |name: &str| {
        let text = request.query.first(name);
        text.map(str::parse::<u64>).transpose().map_err(|_| Box::new(Status::bad_request(format!("{name} must be a whole number"))))
    };
    let range = match (number("offset")?.unwrap_or(0), number("length")?) {
        (0, None) => None,
        (offset, length) => Some(offset..offset.saturating_add(length.unwrap_or(MAX_FILE_BYTES as u64))),
    };
    repository.get(file, range).await.map_err(unavailable)?.ok_or_else(|| Status::path_not_found().into())
}

fn client(server: &Arc<ApiServer>) -> Client {
    Client::new(Arc::new(InProcess(Arc::clone(server)))).identity(Identity::loopback()).user_agent(USER_AGENT)
}

/// Fails with a conflict if the PersistentVolume has changed since `volume` was read.
async fn store_copies(client: &Client, volume: &Volume) -> Result<(), ClientError> {
    let volumes = client.api("", "v1", "persistentvolumes", "");
    volumes.patch::<serde_json::Value>(&volume.name, "", PatchKind::Merge, "", &volume.patch()).await.map(drop)
}

/// Saves decoding the records that cannot have an annotation or a field.
fn mentions(value: &[u8], text: &str) -> bool {
    memchr::memmem::find(value, text.as_bytes()).is_some()
}

fn refusal(message: impl Into<String>) -> Box<Status> {
    Status::failure(403, Reason::Forbidden, message, None).into()
}

/// The node retries. Only the log gets the details of the operator's bucket.
fn unavailable(error: ArchiveError) -> Box<Status> {
    tracing::warn!(error = error.detailed(), "failed to transfer a copy of a volume");
    Status::service_unavailable(error.to_string()).into()
}
