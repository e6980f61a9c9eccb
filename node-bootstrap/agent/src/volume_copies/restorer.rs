//! Creates the volumes that the provisioner requests with the files of a copy.
//!
//! restic writes beside the volumes, and one rename gives the whole result the volume's name. So a volume that exists is complete.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep_until};
use wheelhouse_base::{Backoff, Clock, SystemClock};
use wheelhouse_client::PatchKind;
use wheelhouse_kinds::core::persistentvolume::copies::protocol::{self, PATH, RESTORE, Source};
use wheelhouse_kinds::core::persistentvolume::node_disk::{self, Step, claim_uid};
use wheelhouse_kubelet::node::local_storage::Footprint;

use super::mirrors::Mirrors;
use super::relay::Relay;
use super::restic::{self, Restic};
use super::{OwnNode, RETRY, STAGING_PREFIX, TREE, VolumeCopies, blocking, create_private, directories, remove, sparse};
use crate::volume_owners::Owners;

/// Between the attempts at one volume. Each downloads the whole copy.
const BACKOFF: Backoff = Backoff { first: RETRY, max: Duration::from_secs(300) };

pub struct Restorer<'a> {
    parts: &'a VolumeCopies,
    mirrors: &'a Mirrors,
    node: OwnNode,
    /// By volume: the time of its next attempt, and the delay that led to it.
    waiting: BTreeMap<String, (Instant, Duration)>,
}

impl<'a> Restorer<'a> {
    pub fn new(parts: &'a VolumeCopies, mirrors: &'a Mirrors, node: OwnNode) -> Self {
        Self { parts, mirrors, node, waiting: BTreeMap::new() }
    }

    pub async fn run(mut self) {
        loop {
            self.remove_leftovers().await;
            let requested: Vec<String> = self.node.borrow_and_update().iter().flat_map(protocol::restores).map(|(name, _)| name.to_owned()).collect();
            self.waiting.retain(|volume, _| requested.contains(volume));
            let due = |volume: &String| self.waiting.get(volume).map(|(at, _)| *at);
            match requested.iter().min_by_key(|volume| due(volume)).map(|volume| (volume, due(volume))) {
                None => drop(self.node.changed().await),
                Some((_, Some(at))) if at > Instant::now() => tokio::select! {
                    () = sleep_until(at) => {}
                    _ = self.node.changed() => {}
                },
                Some((volume, _)) => self.attempt(volume).await,
            }
        }
    }

    async fn attempt(&mut self, volume: &str) {
        let mut node = self.node.clone();
        let is_withdrawn =
            async { drop(node.wait_for(|node| node.as_ref().is_some_and(|node| !protocol::restores(node).contains_key(volume))).await) };
        let result = tokio::select! {
            result = self.restore(volume) => result,
            () = is_withdrawn => return,
        };
        let reply = result.map_or_else(|error| format!("{RESTORE}: {error}"), |()| Step::Created.as_str().to_owned());
        tracing::info!(volume, reply, "handled a request to restore a volume");
        let patch = json!({"metadata": {"annotations": {node_disk::request_key(volume): reply}}});
        let nodes = self.parts.client.api("", "v1", "nodes", "");
        if let Err(error) = nodes.patch::<Value>(&self.parts.file.node_name, "", PatchKind::Merge, "", &patch).await {
            tracing::warn!(volume, %error, "failed to report a restore; retrying");
        }
        // Also after a success, which the Node shows a moment later.
        let delay = self.waiting.get(volume).map_or(BACKOFF.first, |(_, delay)| BACKOFF.after(*delay));
        self.waiting.insert(volume.to_owned(), (Instant::now() + delay, delay));
    }

    async fn restore(&self, volume: &str) -> Result<(), String> {
        let (owners, room) = (&self.parts.owners, self.parts.room());
        let path = owners.directory.join(volume);
        let failed = |error: io::Error| format!("{}: {error}", path.display());
        owners.claim(volume).map_err(failed)?;
        if fs::read_dir(&path).is_ok_and(|mut entries| entries.next().is_some()) {
            let root = owners.directory.clone();
            return blocking(move || sync_names(&root)).await.map_err(failed);
        }
        let version = restic::version().await?;
        let (client, base) = (self.parts.transfer_client()?, format!("{PATH}restore/{volume}/"));
        let source: Source = client.request(Method::POST, &format!("{base}begin"), None, Bytes::new()).await.map_err(|error| error.to_string())?;
        self.mirrors.give_way(source.bytes).await;
        // With holes, the files may take much less than their size.
        let bytes = if restic::restores_holes(version) { 0 } else { source.bytes };
        room.check_for(Footprint { bytes, inodes: 0 }).map_err(|error| error.to_string())?;
        // The restic of an agent that was killed may still write to its own directory.
        let name = format!("{STAGING_PREFIX}{}.{}", claim_uid(volume).unwrap_or_default(), SystemClock.now().as_micros());
        let staging = owners.directory.join(name);
        create_private(&staging).map_err(failed)?;
        let relay = Relay::bind(client, base).await.map_err(|error| format!("failed to listen on loopback for restic: {error}"))?;
        // Every mirror goes by itself once this check would fail.
        let check_disk = &|| if self.mirrors.exist() { Ok(()) } else { room.check() };
        Restic { relay: &relay, password: &source.password, version, directory: &staging, in_place: None, check_disk }
            .restore(&source.snapshot)
            .await?;
        let tree = staging.join(TREE);
        let flushed = tree.clone();
        blocking(move || finish(&flushed)).await.map_err(failed)?;
        // Not in that thread, which would go on if the request is withdrawn and its directory removed.
        publish(owners, volume, &tree).map_err(failed)?;
        let root = owners.directory.clone();
        blocking(move || sync_names(&root)).await.map_err(failed)
    }

    async fn remove_leftovers(&self) {
        let root = &self.parts.owners.directory;
        for path in directories(root, STAGING_PREFIX) {
            let root = root.clone();
            if let Err(error) = blocking(move || remove(&root, &path)).await {
                tracing::warn!(%error, "failed to remove an unfinished restore");
            }
        }
    }
}

/// Afterwards a power cut cannot take a part of the tree.
fn finish(tree: &Path) -> io::Result<()> {
    if !tree.symlink_metadata()?.is_dir() {
        return Err(io::Error::other("the copy has no directory of a volume"));
    }
    sparse::dig_holes(tree)?;
    Ok(rustix::fs::syncfs(File::open(tree)?)?)
}

fn publish(owners: &Owners, volume: &str, tree: &Path) -> io::Result<()> {
    fs::set_permissions(&owners.directory, Permissions::from_mode(0o700))?;
    fs::rename(tree, owners.directory.join(volume))
}

fn sync_names(root: &Path) -> io::Result<()> {
    root.ancestors().take(2).try_for_each(|directory| File::open(directory)?.sync_all())
}
