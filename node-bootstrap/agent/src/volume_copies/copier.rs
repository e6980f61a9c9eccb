//! Carries out the orders on the Node, one volume at a time, and owns the mirrors.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use bytes::Bytes;
use http::Method;
use serde::de::DeserializeOwned;
use tokio::time::{sleep, timeout};
use wheelhouse_client::{ClientError, TransportError};
use wheelhouse_kinds::core::persistentvolume::copies::protocol::{self, Done, PATH, Report, Ticket};
use wheelhouse_kinds::core::persistentvolume::node_disk::{claim_uid, volume_name};

use super::mirror::{Disturbed, Mirror};
use super::pause::{Freezer, Pause, Pods};
use super::relay::Relay;
use super::restic::{self, Restic};
use super::room::Room;
use super::{MIRROR_PREFIX, OwnNode, RETRY, TREE, VolumeCopies, blocking, create_private, directories, remove};

/// Between two looks at the disk while there are mirrors. The trash's sweeper has the same.
const SWEEP_INTERVAL: Duration = Duration::from_secs(2);
/// For beginning and ending. No mirror is removed meanwhile, so it is short, and the request is repeated.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Pauses for one copy. A pod that starts during one is not paused, and is in the next.
const MAX_PAUSES: usize = 3;

pub struct Copier<'a> {
    parts: &'a VolumeCopies,
    node: OwnNode,
    /// By volume, the last order that needs nothing more.
    answered: BTreeMap<String, u64>,
    mirrors: BTreeMap<String, Mirror>,
    /// A result that the cluster has not received yet.
    unreported: Option<(String, Report)>,
    /// The last volume that had its turn.
    last: String,
    /// Mirrors that could not be removed. They must not hold back evictions for ever.
    stuck: BTreeSet<PathBuf>,
}

/// A mirror that is ready for restic.
struct Captured {
    at: Instant,
    bytes: u64,
    pause: Duration,
}

impl<'a> Copier<'a> {
    pub fn new(parts: &'a VolumeCopies, node: OwnNode) -> Self {
        Self { parts, node, answered: BTreeMap::new(), mirrors: BTreeMap::new(), unreported: None, last: String::new(), stuck: BTreeSet::new() }
    }

    pub async fn run(mut self) {
        // The last agent and its guard may both have been killed during a pause.
        for (volume, _) in self.on_disk() {
            self.parts.pods().using(&volume).unwrap_or_default().iter().for_each(Freezer::thaw);
        }
        loop {
            let orders = self.node.borrow_and_update().as_ref().map(protocol::orders);
            let has_mirrors = self.sweep(orders.as_ref()).await;
            match self.step(&orders.unwrap_or_default()).await {
                Ok(true) => {}
                Ok(false) => tokio::select! {
                    _ = self.node.changed() => {}
                    () = sleep(SWEEP_INTERVAL), if has_mirrors => {}
                },
                Err(error) => {
                    tracing::warn!(volume = self.last, %error, "failed to reach the cluster about a copy; retrying");
                    sleep(RETRY).await;
                }
            }
        }
    }

    /// Returns false if there is nothing to do. An error passes.
    async fn step(&mut self, orders: &BTreeMap<String, u64>) -> Result<bool, ClientError> {
        if let Some((volume, report)) = &self.unreported {
            self.post::<()>(volume, "end", serde_json::json!(report).to_string().into()).await?;
            self.unreported = None;
            return Ok(true);
        }
        self.answered.retain(|volume, _| orders.contains_key(volume));
        let open = || orders.iter().filter(|(volume, order)| self.answered.get(*volume) != Some(*order));
        let Some((volume, order)) = open().find(|(volume, _)| **volume > self.last).or_else(|| open().next()) else { return Ok(false) };
        self.last.clone_from(volume);
        if let Some(ticket) = self.post::<Option<Ticket>>(volume, "begin", Bytes::new()).await?.flatten() {
            let result = self.copy(volume, &ticket).await;
            match &result {
                Ok(done) => {
                    tracing::info!(volume, bytes = done.bytes, uploaded = done.uploaded_bytes, pause_ms = done.pause_millis, "copied a volume")
                }
                Err(error) => tracing::warn!(volume, error, "failed to copy a volume"),
            }
            self.unreported = Some((volume.clone(), Report { order: ticket.order, result }));
        }
        self.answered.insert(volume.clone(), *order);
        Ok(true)
    }

    /// `None` if the cluster refuses for good, as for a volume that is gone.
    async fn post<T: DeserializeOwned>(&self, volume: &str, action: &str, body: Bytes) -> Result<Option<T>, ClientError> {
        let path = format!("{PATH}copy/{volume}/{action}");
        match timeout(REQUEST_TIMEOUT, self.parts.client.request(Method::POST, &path, Some("application/json"), body)).await {
            Err(_) => Err(TransportError::Timeout(REQUEST_TIMEOUT).into()),
            Ok(Err(error)) if matches!(error.code(), 400 | 404 | 413) || (error.code() == 403 && !self.is_ordered(volume)) => {
                tracing::warn!(volume, action, %error, "the cluster has refused a request about a copy");
                Ok(None)
            }
            Ok(answer) => answer.map(Some),
        }
    }

    fn is_ordered(&self, volume: &str) -> bool {
        self.node.borrow().as_ref().is_some_and(|node| protocol::orders(node).contains_key(volume))
    }

    async fn copy(&mut self, volume: &str, ticket: &Ticket) -> Result<Done, String> {
        restic::version().await?;
        let (root, room) = (&self.parts.owners.directory, self.parts.room());
        if !root.join(volume).is_dir() || !self.parts.owners.may_delete(volume) {
            return Err(format!("the node does not have the directory {}", root.join(volume).display()));
        }
        let directory = root.join(format!("{MIRROR_PREFIX}{}", claim_uid(volume).unwrap_or_default()));
        let relay = Relay::bind(self.parts.transfer_client()?, format!("{PATH}copy/{volume}/")).await;
        let relay = relay.map_err(|error| format!("failed to listen on loopback for restic: {error}"))?;
        self.parts.sweeper.trash.set_mirrored(true);
        let captured = match self.capture(volume, &directory, ticket.is_live).await {
            Ok(captured) => captured,
            Err(error) => {
                if error.kind() == ErrorKind::StorageFull {
                    self.remove(volume, directory).await;
                }
                return Err(error.to_string());
            }
        };
        let restic = Restic { relay: &relay, password: &ticket.password, directory: &directory, room: &room };
        let uploading = async {
            if ticket.is_new {
                restic.init().await?;
            }
            restic.backup(volume).await
        };
        let mut node = self.node.clone();
        let is_withdrawn = async { drop(node.wait_for(|node| node.as_ref().is_some_and(|node| !protocol::orders(node).contains_key(volume))).await) };
        tokio::select! {
            uploaded = uploading => uploaded?,
            () = is_withdrawn => return Err("the order was withdrawn".to_owned()),
        }
        let (mut done, progress) = (Done::default(), relay.progress());
        (done.files, done.uploaded_bytes, done.bytes) = (progress.files.into_iter().collect(), progress.uploaded_bytes, captured.bytes);
        done.pause_millis = u64::try_from(captured.pause.as_micros().div_ceil(1000)).unwrap_or(u64::MAX);
        done.age_seconds = captured.at.elapsed().as_secs();
        Ok(done)
    }

    async fn capture(&mut self, volume: &str, directory: &Path, is_live: bool) -> io::Result<Captured> {
        // Somebody may have removed it to free the disk.
        let known = self.mirrors.remove(volume).filter(|_| directory.join(TREE).is_dir());
        let mut mirror = known.unwrap_or_else(|| Mirror::new(&self.parts.owners.directory.join(volume), &directory.join(TREE)));
        let (name, directory, pods, room) = (volume.to_owned(), directory.to_owned(), self.parts.pods(), self.parts.room());
        // The thread stops, and thaws the pods, once this future is dropped.
        let running = Arc::new(());
        let is_wanted = Arc::downgrade(&running);
        let (mirror, captured) = blocking(move || {
            let is_stopping = || is_wanted.strong_count() == 0;
            let captured = prepare(&directory).and_then(|()| capture(&mut mirror, (!is_live).then_some((&pods, &name)), &room, &is_stopping));
            Ok((mirror, captured))
        })
        .await?;
        self.mirrors.insert(volume.to_owned(), mirror);
        captured
    }

    /// Removes the mirrors that no order needs, and all of them if the disk is short. Returns whether any are left.
    async fn sweep(&mut self, orders: Option<&BTreeMap<String, u64>>) -> bool {
        self.parts.sweeper.trash.set_mirrored(!self.on_disk().is_empty());
        for (volume, directory) in self.on_disk() {
            if self.parts.room().is_short() || orders.is_some_and(|orders| !orders.contains_key(&volume)) {
                self.remove(&volume, directory).await;
            }
        }
        let has_mirrors = !self.on_disk().is_empty();
        self.parts.sweeper.trash.set_mirrored(has_mirrors);
        has_mirrors
    }

    async fn remove(&mut self, volume: &str, directory: PathBuf) {
        self.mirrors.remove(volume);
        let (root, path) = (self.parts.owners.directory.clone(), directory.clone());
        if let Err(error) = blocking(move || remove(&root, &path)).await {
            tracing::warn!(volume, %error, "failed to remove a volume's mirror");
            self.stuck.insert(directory);
        }
    }

    /// The volumes that have mirrors, with their directories.
    fn on_disk(&self) -> Vec<(String, PathBuf)> {
        let named = |path: PathBuf| Some((volume_name(path.file_name()?.to_str()?.strip_prefix(MIRROR_PREFIX)?), path));
        directories(&self.parts.owners.directory, MIRROR_PREFIX).into_iter().filter(|path| !self.stuck.contains(path)).filter_map(named).collect()
    }
}

/// restic's cache has a folder for each repository, and keeps those of past weeks.
fn prepare(directory: &Path) -> io::Result<()> {
    create_private(directory)?;
    let cache = directory.join("cache");
    if directories(&cache, "").iter().filter(|path| path.is_dir()).count() > 1 { remove(directory, &cache) } else { Ok(()) }
}

/// Brings the mirror to one moment, at which it pauses the pods of the named volume. Without them, it makes one pass over the live files.
fn capture(mirror: &mut Mirror, paused: Option<(&Pods, &str)>, room: &Room, is_stopping: &dyn Fn() -> bool) -> io::Result<Captured> {
    let check = || if is_stopping() { Err(io::Error::new(ErrorKind::Interrupted, "the agent is stopping")) } else { room.check(0) };
    let (at, bytes) = (Instant::now(), mirror.approach(&check)?);
    let Some((pods, volume)) = paused else { return Ok(Captured { at, bytes, pause: Duration::ZERO }) };
    let mut pauses = 0;
    loop {
        // The first pass may have taken minutes, and the pause pays for what has changed since the last one.
        mirror.approach(&check)?;
        let pause = Pause::begin(pods.using(volume)?)?;
        let at = Instant::now();
        let captured = mirror.capture(SystemTime::now(), &|| pause.as_ref().map_or(Ok(()), Pause::check).and_then(|()| check()));
        let pause = pause.map_or(Duration::ZERO, |pause| pause.began.elapsed());
        pauses += 1;
        match captured {
            Err(error) if Disturbed::is(&error) && pauses < MAX_PAUSES => {}
            captured => return Ok(Captured { at, bytes: captured?, pause }),
        }
    }
}
