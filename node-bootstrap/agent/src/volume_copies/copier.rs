//! Carries out the orders on the Node, one volume at a time.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use bytes::Bytes;
use http::Method;
use serde::de::DeserializeOwned;
use tokio::time::{sleep, timeout};
use wheelhouse_client::{ClientError, TransportError};
use wheelhouse_kinds::core::persistentvolume::copies::protocol::{self, Done, PATH, Report, Ticket};
use wheelhouse_kubelet::node::local_storage;

use super::mirror::{Check, Disturbed, Mirror};
use super::mirrors::Mirrors;
use super::pause::{Freezer, Pause, Pods};
use super::relay::Relay;
use super::restic::{self, Restic, Version};
use super::survey::Survey;
use super::{OwnNode, RETRY, VolumeCopies, blocking, create_private, directories, remove};

/// For beginning and ending. The request is then repeated.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Pauses for one copy. A pod that starts during one is not paused, and is in the next.
const MAX_PAUSES: usize = 3;
/// How long files may keep changing while no pod has mounted the volume. The kubelet applies a pod's `fsGroup` before that.
const MOUNT_TIMEOUT: Duration = Duration::from_secs(60);
const MOUNT_POLL: Duration = Duration::from_millis(500);

pub struct Copier<'a> {
    parts: &'a VolumeCopies,
    mirrors: &'a Mirrors,
    node: OwnNode,
    /// By volume, the last order that needs nothing more.
    answered: BTreeMap<String, u64>,
    /// A result that the cluster has not received yet.
    unreported: Option<(String, Report)>,
    /// The last volume that had its turn.
    last: String,
}

/// One order that is being carried out.
struct Job<'a> {
    volume: &'a str,
    ticket: &'a Ticket,
    relay: &'a Relay,
    version: Version,
}

/// The state of a volume that restic gets.
struct Captured {
    at: Instant,
    bytes: u64,
    pause: Duration,
}

impl<'a> Copier<'a> {
    pub fn new(parts: &'a VolumeCopies, mirrors: &'a Mirrors, node: OwnNode) -> Self {
        Self { parts, mirrors, node, answered: BTreeMap::new(), unreported: None, last: String::new() }
    }

    pub async fn run(mut self) {
        // The last agent and its guard may both have been killed during a pause.
        for volume in self.mirrors.volumes() {
            self.parts.pods().using(&volume).unwrap_or_default().values().flatten().for_each(Freezer::thaw);
        }
        loop {
            let orders = self.node.borrow_and_update().as_ref().map(protocol::orders);
            match self.step(&orders.unwrap_or_default()).await {
                Ok(true) => {}
                Ok(false) => drop(self.node.changed().await),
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

    async fn copy(&self, volume: &str, ticket: &Ticket) -> Result<Done, String> {
        let (version, root) = (restic::version().await?, &self.parts.owners.directory);
        if !root.join(volume).is_dir() || !self.parts.owners.may_delete(volume) {
            return Err(format!("the node does not have the directory {}", root.join(volume).display()));
        }
        let relay = Relay::bind(self.parts.transfer_client()?, format!("{PATH}copy/{volume}/")).await;
        let relay = relay.map_err(|error| format!("failed to listen on loopback for restic: {error}"))?;
        let job = Job { volume, ticket, relay: &relay, version };
        let captured = if ticket.is_last { self.copy_in_place(&job).await } else { self.copy_mirror(&job).await };
        let captured = captured.map_err(|error| error.to_string())?;
        let (mut done, progress) = (Done::default(), relay.progress());
        (done.files, done.uploaded_bytes, done.bytes) = (progress.files.into_iter().collect(), progress.uploaded_bytes, captured.bytes);
        done.pause_millis = u64::try_from(captured.pause.as_micros().div_ceil(1000)).unwrap_or(u64::MAX);
        let path = root.join(volume);
        done.disk_bytes = blocking(move || Ok(local_storage::measure(&path).bytes)).await.ok();
        done.age_seconds = captured.at.elapsed().as_secs();
        Ok(done)
    }

    async fn copy_mirror(&self, job: &Job<'_>) -> io::Result<Captured> {
        let lease = self.mirrors.lease(job.volume).await?;
        let (volume, directory, pods, is_live) = (job.volume.to_owned(), lease.directory.clone(), self.parts.pods(), job.ticket.is_live);
        // The thread stops, and thaws the pods, once this future is dropped.
        let running = Arc::new(());
        let (is_wanted, check_disk) = (Arc::downgrade(&running), lease.check());
        let check =
            move || if is_wanted.strong_count() == 0 { Err(io::Error::new(ErrorKind::Interrupted, "the agent is stopping")) } else { check_disk() };
        let fill = move |mirror: &mut Mirror| prepare(&directory).and_then(|()| capture(mirror, (!is_live).then_some((&pods, &volume)), &check));
        let captured = lease.fill(fill).await?;
        let (relay, password, version) = (job.relay, &job.ticket.password, job.version);
        self.upload(job, &Restic { relay, password, version, directory: &lease.directory, in_place: None, check_disk: &lease.check() }).await?;
        Ok(captured)
    }

    /// Writes nothing to the volumes' disk, so it works on a full one.
    async fn copy_in_place(&self, job: &Job<'_>) -> io::Result<Captured> {
        let (at, before) = (Instant::now(), self.survey(job.volume).await?);
        let (directory, path) = (self.parts.layout.run().join("last-copy"), self.parts.owners.directory.join(job.volume));
        create_private(&directory)?;
        let (relay, password, version) = (job.relay, &job.ticket.password, job.version);
        self.upload(job, &Restic { relay, password, version, directory: &directory, in_place: Some(&path), check_disk: &|| Ok(()) }).await?;
        if self.survey(job.volume).await? != before {
            return Err(io::Error::other("its files changed during its last copy, so a process on the node still writes to the volume"));
        }
        Ok(Captured { at, bytes: before.bytes, pause: Duration::ZERO })
    }

    /// Fails while a pod uses the volume.
    async fn survey(&self, volume: &str) -> io::Result<Survey> {
        let (pods, volume, path) = (self.parts.pods(), volume.to_owned(), self.parts.owners.directory.join(volume));
        let check_unused = move || match pods.using(&volume)?.into_keys().next() {
            Some(uid) => Err(io::Error::other(format!("the pod with the uid {uid} still uses the volume, so a last copy would miss its writes"))),
            None => Ok(()),
        };
        blocking(move || check_unused().and_then(|()| Survey::of(&path)).and_then(|survey| check_unused().map(|()| survey))).await
    }

    async fn upload(&self, job: &Job<'_>, restic: &Restic<'_>) -> io::Result<()> {
        let uploading = async {
            if job.ticket.is_new {
                restic.init().await?;
            }
            restic.backup(job.volume).await
        };
        let mut node = self.node.clone();
        let is_withdrawn =
            async { drop(node.wait_for(|node| node.as_ref().is_some_and(|node| !protocol::orders(node).contains_key(job.volume))).await) };
        tokio::select! {
            uploaded = uploading => uploaded.map_err(io::Error::other),
            () = is_withdrawn => Err(io::Error::other("the order was withdrawn")),
        }
    }
}

/// restic's cache has a folder for each repository, and keeps those of past weeks.
fn prepare(directory: &Path) -> io::Result<()> {
    let cache = directory.join("cache");
    if directories(&cache, "").iter().filter(|path| path.is_dir()).count() > 1 { remove(directory, &cache) } else { Ok(()) }
}

/// Brings the mirror to one moment, and pauses the pods of the named volume if they write to it. Without them, it makes one pass over the live files.
fn capture(mirror: &mut Mirror, paused: Option<(&Pods, &str)>, check: Check<'_>) -> io::Result<Captured> {
    let (at, bytes) = (Instant::now(), mirror.approach(check)?);
    let Some((pods, volume)) = paused else { return Ok(Captured { at, bytes, pause: Duration::ZERO }) };
    let (mut pauses, began) = (0, Instant::now());
    loop {
        // The first pass may have taken minutes, and the pause pays for what has changed since the last one.
        let (at, bytes) = (Instant::now(), mirror.approach(check)?);
        if mirror.is_still() {
            return Ok(Captured { at, bytes, pause: Duration::ZERO });
        }
        let pause = Pause::begin(pods.using(volume)?)?;
        let at = Instant::now();
        let captured = mirror.capture(SystemTime::now(), &|| pause.as_ref().map_or(Ok(()), Pause::check).and_then(|()| check()));
        let pause = pause.map(|pause| pause.began.elapsed());
        pauses += usize::from(pause.is_some());
        match captured {
            Err(error) if Disturbed::is(&error) && pause.is_none() && began.elapsed() < MOUNT_TIMEOUT => std::thread::park_timeout(MOUNT_POLL),
            Err(error) if Disturbed::is(&error) && pause.is_some() && pauses < MAX_PAUSES => {}
            captured => return Ok(Captured { at, bytes: captured?, pause: pause.unwrap_or_default() }),
        }
    }
}
