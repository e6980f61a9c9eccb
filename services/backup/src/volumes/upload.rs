//! Takes a copy from the node of its volume, while an order is open.

use std::time::Duration;

use bytes::Bytes;
use tokio::time::timeout;
use wheelhouse_apiserver::volumes::VolumeRequest;
use wheelhouse_archive::{ArchiveError, Repository, ResticFile};
use wheelhouse_kinds::core::persistentvolume::copies::protocol::{Done, Listed, Report, Ticket};
use wheelhouse_kinds::core::persistentvolume::copies::{Copies, CopyId, Mode, Volume, VolumeCopy};
use wheelhouse_maintenance::volume_copies as volumes;
use wheelhouse_meta::Status;

use super::inventory::{CheckError, Inventory};
use super::{
    Answer, Manifest, PASSWORD, USER_AGENT, VolumeBackups, manifest_name, read_file, read_password, refusal, store_copies, takes_copies, unavailable,
};
use crate::keys::encode;

/// Each attempt pauses the pods, so an agent that keeps crashing gets only this many for one order.
const MAX_ATTEMPTS: u32 = 5;
/// An upload during which the bucket has lost a file is repeated at once, unless it was this attempt.
const MAX_ATTEMPTS_AFTER_LOSS: u32 = 3;
/// A node waits 30 s for its ticket. A repository that cannot be checked in this time is replaced.
const CHECK_TIMEOUT: Duration = Duration::from_secs(15);
/// A week of copies has about a thousand indexes.
const MAX_MANIFEST_FILES: usize = 20_000;
/// The leader and users write to the same PersistentVolume.
const MAX_CONFLICTS: usize = 8;

impl VolumeBackups {
    pub(super) async fn upload(&self, request: &VolumeRequest<'_>, name: &str, path: &str) -> Answer<Bytes> {
        let volume = self.volume_of(request.node, name).await?;
        let is_post = request.method == "POST";
        match path {
            "begin" if is_post => return self.begin(request, &volume).await.map(|ticket| encode(&ticket)),
            "end" if is_post => return self.end(request, &volume).await.map(|()| encode(&())),
            _ if !is_post && request.method != "GET" => return Err(Status::method_not_allowed().into()),
            _ => {}
        }
        let created = volume.copies.repository.filter(|_| volume.copies.is_open() && volume.copies.attempts > 0);
        let created = created.ok_or_else(|| refusal("no copy of this volume is under way"))?;
        let repository = self.archive()?.repository(name, created);
        if let Some(folder @ ("keys" | "index" | "snapshots")) = path.strip_suffix('/').filter(|_| !is_post) {
            let files = repository.list(folder).await.map_err(unavailable)?;
            return Ok(encode(&Vec::from_iter(files.iter().map(|(file, size)| Listed { name: file.name().to_owned(), size: *size }))));
        }
        let file = ResticFile::parse(path).ok_or_else(Status::path_not_found)?;
        if !is_post {
            return read_file(request, &repository, &file).await;
        }
        self.charge(&volume, created, request.body.len() as u64).await?;
        match repository.put(&file, request.body.clone()).await.map_err(unavailable)? {
            true => Ok(Bytes::new()),
            false => Err(refusal(format!("the body is not the content of {file}"))),
        }
    }

    async fn volume_of(&self, node: &str, name: &str) -> Answer<Volume> {
        let volume = volumes::find(&self.newest_state().await?, name);
        volume.filter(|volume| volume.node == node).ok_or_else(|| refusal(format!("no claim is bound to a volume {name} on node {node}")))
    }

    async fn begin(&self, request: &VolumeRequest<'_>, volume: &Volume) -> Answer<Option<Ticket>> {
        let (order, now) = (volume.copies.ordered, self.service.clock.now());
        if !volume.copies.is_open() || volume.mode == Mode::Off {
            return Ok(None);
        }
        let mut ticket =
            Ticket { order, is_live: volume.mode == Mode::Live, is_last: volume.leaving.is_some_and(|last| last > 0), ..Ticket::default() };
        let opened = match volume.copies.attempts {
            MAX_ATTEMPTS.. => Err(refusal(format!("the agent of node {} began it {MAX_ATTEMPTS} times, and never reported a result", volume.node))),
            _ => self.open_repository(volume, &mut ticket).await,
        };
        // A node that got an error here could not report it, and the tenant must learn the cause.
        let created = match opened {
            Ok(created) => created,
            Err(status) => return self.edit(request, &volume.name, |copies| copies.end(order, Err(status.message.clone()), now)).await.map(|_| None),
        };
        let begin = |copies: &mut Copies| {
            copies.attempts += 1;
            copies.repository = Some(created);
            copies.ended < order
        };
        Ok(self.edit(request, &volume.name, begin).await?.then_some(ticket))
    }

    /// Returns the repository for the next copy, and puts its password on the ticket.
    async fn open_repository(&self, volume: &Volume, ticket: &mut Ticket) -> Answer<i64> {
        let (archive, now) = (self.archive()?, self.service.clock.now());
        if let Some((created, password)) = self.continued_repository(volume).await? {
            self.charge(volume, created, 0).await?;
            ticket.password = password;
            return Ok(created);
        }
        // One that restic has left without its `config` may have a key that fits no other, and so is never used again.
        let mut created = now.as_secs();
        while archive.repository(&volume.name, created).get_sealed(PASSWORD).await.map_err(unavailable)?.is_some() {
            created += 1;
        }
        self.charge(volume, created, 0).await?;
        ticket.password = [(); 2].map(|()| uuid::Uuid::new_v4().simple().to_string()).concat();
        ticket.is_new = true;
        archive.note_repositories().await.map_err(unavailable)?;
        archive.repository(&volume.name, created).put_sealed(PASSWORD, ticket.password.as_bytes()).await.map_err(unavailable)?;
        Ok(created)
    }

    /// The repository of an interrupted attempt or of the last copy, with its password, unless the volume needs a new one.
    async fn continued_repository(&self, volume: &Volume) -> Answer<Option<(i64, String)>> {
        let Copies { attempts, repository, last, failures, .. } = &volume.copies;
        let created = if *attempts > 0 { *repository } else { last.as_ref().map(|copy| copy.id.repository) };
        let Some(created) = created.filter(|created| takes_copies(*created, self.service.clock.now())) else { return Ok(None) };
        // The pods are stopped during a last copy, so it uploads no more than it must.
        let is_urgent = volume.leaving.is_some() && *failures == 0;
        if *attempts == 0 && !is_urgent && self.has_outgrown(volume).await? {
            return Ok(None);
        }
        let repository = self.archive()?.repository(&volume.name, created);
        // restic will rely on the last snapshot, and on every index that it finds, also on those of attempts that have failed.
        let check = async {
            let (mut inventory, listed) = (last_inventory(&repository, volume, created).await?, repository.files().await?);
            let mut files: Vec<ResticFile> = listed.keys().filter(|file| matches!(file.folder(), "keys" | "index")).cloned().collect();
            if let Some(copy) = last.as_ref().filter(|copy| copy.id.repository == created) {
                files.extend(Manifest::required(&repository, &copy.id).await?.files);
            }
            inventory.check(&repository, &files, &listed).await
        };
        match timeout(CHECK_TIMEOUT, check).await {
            Ok(Ok(())) => return Ok(read_password(&repository).await.map_err(unavailable)?.map(|password| (created, password))),
            Ok(Err(CheckError::Bucket(error))) => return Err(unavailable(error)),
            Ok(Err(CheckError::Incomplete(cause))) => tracing::warn!(repository = repository.folder(), cause, "replacing an incomplete repository"),
            Err(_) => tracing::info!(repository = repository.folder(), "timed out checking a repository; replacing it"),
        }
        Ok(None)
    }

    /// Succeeds for an order that has ended already, so that a node can repeat the request.
    async fn end(&self, request: &VolumeRequest<'_>, volume: &Volume) -> Answer<()> {
        let Report { order, result, .. } =
            serde_json::from_slice(&request.body).map_err(|error| Status::bad_request(format!("invalid report: {error}")))?;
        if order <= volume.copies.ended || order > volume.copies.ordered {
            return Ok(());
        }
        let (result, is_incomplete) = match result {
            Ok(done) => {
                let written = self.write_manifest(volume, done).await?;
                let is_incomplete = written.is_err();
                (written, is_incomplete)
            }
            Err(cause) => (Err(cause), false),
        };
        let now = self.service.clock.now();
        let end = |copies: &mut Copies| {
            if !is_incomplete || copies.attempts >= MAX_ATTEMPTS_AFTER_LOSS || order <= copies.ended {
                return copies.end(order, result.clone(), now);
            }
            // An agent begins again only for a higher number. Its result answers this order too, and goes into a new repository.
            copies.repository = None;
            copies.order(now);
            true
        };
        self.edit(request, &volume.name, end).await.map(drop)
    }

    /// The inner error says why the report describes no whole copy.
    async fn write_manifest(&self, volume: &Volume, done: Done) -> Answer<Result<VolumeCopy, String>> {
        let files = done.files.iter().map(|file| ResticFile::parse(file)).collect::<Option<Vec<_>>>().unwrap_or_default();
        let count = |folder: &str| files.iter().filter(|file| file.folder() == folder).count();
        let (Some(created), 1, 1.., ..=MAX_MANIFEST_FILES) = (volume.copies.repository, count("snapshots"), count("index"), files.len()) else {
            return Ok(Err("the node's report does not name one snapshot and its indexes".to_owned()));
        };
        let repository = self.archive()?.repository(&volume.name, created);
        let mut inventory = last_inventory(&repository, volume, created).await.map_err(unavailable)?;
        match inventory.check(&repository, &files, &repository.files().await.map_err(unavailable)?).await {
            Ok(()) => {}
            Err(CheckError::Bucket(error)) => return Err(unavailable(error)),
            Err(CheckError::Incomplete(cause)) => {
                tracing::warn!(repository = repository.folder(), cause, "a new copy of a volume is incomplete");
                return Ok(Err(cause));
            }
        }
        let now = self.service.clock.now();
        let copy = VolumeCopy::new(CopyId::new(self.orders.borrow().cluster_id.clone(), &volume.name, created, now.as_micros()), &done, now);
        let (namespace, claim, revision) = (volume.namespace.clone(), volume.claim.clone(), self.store.snapshot().revision());
        let manifest = Manifest { copy, namespace, claim, revision, files };
        inventory.write(&repository, manifest.copy.id.number).await.map_err(unavailable)?;
        repository.put_sealed(&manifest_name(manifest.copy.id.number), &encode(&manifest)).await.map_err(unavailable)?;
        self.note_copy(&volume.name, created).await;
        Ok(Ok(manifest.copy))
    }

    /// Stores what `change` makes of the volume's present state, unless that returns false.
    async fn edit(&self, request: &VolumeRequest<'_>, name: &str, change: impl Fn(&mut Copies) -> bool) -> Answer<bool> {
        let mut conflicts = 0;
        loop {
            let mut volume = self.volume_of(request.node, name).await?;
            if !change(&mut volume.copies) {
                return Ok(false);
            }
            match store_copies(&request.loopback.clone().user_agent(USER_AGENT), &volume).await {
                Ok(()) => return Ok(true),
                Err(error) if error.is_conflict() && conflicts < MAX_CONFLICTS => conflicts += 1,
                Err(error) => return Err(Status::service_unavailable(format!("failed to update the PersistentVolume {name}: {error}")).into()),
            }
        }
    }
}

/// That of the volume's last copy, if that is in the repository `created`. It saves reading the earlier indexes again.
async fn last_inventory(repository: &Repository, volume: &Volume, created: i64) -> Result<Inventory, ArchiveError> {
    match volume.copies.last.as_ref().filter(|copy| copy.id.repository == created) {
        Some(copy) => Inventory::read(repository, copy.id.number).await,
        None => Ok(Inventory::default()),
    }
}
