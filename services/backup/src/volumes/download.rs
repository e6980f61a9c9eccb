//! Serves a copy to the node that the scheduler has selected for a claim that waits for it.

use std::sync::Arc;

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_apiserver::volumes::VolumeRequest;
use wheelhouse_archive::{Archive, Repository, ResticFile};
use wheelhouse_base::{ClusterId, Revision};
use wheelhouse_fleet::effects::unwrap_bundle;
use wheelhouse_fleet::names::bundle_name;
use wheelhouse_kinds::core::persistentvolume::copies::CopyId;
use wheelhouse_kinds::core::persistentvolume::copies::protocol::{Listed, Source};
use wheelhouse_kinds::core::persistentvolume::node_disk::claim_uid;
use wheelhouse_kinds::core::persistentvolumeclaim::backup::volume_name;
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_kinds::fleet::cluster::backup::OriginKind;
use wheelhouse_maintenance::backup::RecallError;
use wheelhouse_maintenance::volume_copies::waiting::SELECTED_NODE;
use wheelhouse_maintenance::volume_copies::{self as volumes, CLAIMS_PREFIX};
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::KeyRange;
use wheelhouse_objects::stored::Meta;

use super::{Answer, Manifest, VolumeBackups, read_file, read_password, refusal, unavailable};
use crate::NO_ARCHIVE;
use crate::keys::{self, FOUNDED, Founded, encode};
use crate::past::for_tenant;

/// Copies whose manifests a replica remembers. A restore makes a request for each 8 MiB.
const MAX_OPENED: usize = 8;

pub(super) struct Opened {
    repository: Repository,
    manifest: Manifest,
}

impl VolumeBackups {
    pub(super) async fn download(&self, request: &VolumeRequest<'_>, volume: &str, path: &str) -> Answer<Bytes> {
        let claim = self.waiting_claim(request.node, volume).await?;
        let id = CopyId::source_of(&claim).ok_or_else(|| refusal("the claim's dataSourceRef is not the name of a copy"))?;
        let is_begin = request.method == "POST" && path == "begin";
        let known = self.opened.lock().iter().find(|opened| opened.manifest.copy.id == id && !is_begin).cloned();
        let opened = match known {
            Some(opened) => opened,
            None => self.open(&id).await.map_err(|error| match error {
                RecallError::Unreachable(cause) => refusal(format!("{cause}; delete the claim to start with an empty volume")),
                error => error.into(),
            })?,
        };
        let Opened { repository, manifest } = &*opened;
        // Anyone who may create claims in one namespace can name any copy.
        if manifest.namespace != claim.namespace() {
            return Err(refusal("the copy is of a claim in another namespace"));
        }
        if is_begin {
            let password = read_password(repository).await.map_err(unavailable)?.ok_or_else(|| refusal("the copy has lost its password"))?;
            return Ok(encode(&Source { password, snapshot: manifest.snapshot().to_owned(), bytes: manifest.copy.bytes }));
        }
        if request.method != "GET" {
            return Err(Status::method_not_allowed().into());
        }
        let is_part = |file: &ResticFile| matches!(file.folder(), "" | "data") || manifest.files.contains(file);
        if let Some(folder @ ("keys" | "index" | "snapshots")) = path.strip_suffix('/') {
            let files = repository.list(folder).await.map_err(unavailable)?;
            let files: Vec<Listed> =
                files.iter().filter(|(file, _)| is_part(file)).map(|(file, size)| Listed { name: file.name().to_owned(), size: *size }).collect();
            return Ok(encode(&files));
        }
        read_file(request, repository, &ResticFile::parse(path).filter(is_part).ok_or_else(Status::path_not_found)?).await
    }

    /// The unbound claim that is to get `volume` on `node`.
    async fn waiting_claim(&self, node: &str, volume: &str) -> Answer<Value> {
        let (state, uid) = (self.newest_state().await?, claim_uid(volume).unwrap_or_default());
        let range = KeyRange::prefix(CLAIMS_PREFIX);
        let has_uid = |value: &[u8]| memchr::memmem::find(value, uid.as_bytes()).is_some() && Meta::read(value).is_ok_and(|meta| meta.uid == uid);
        let claim = state.records(&range).find(|record| has_uid(&record.value)).map(|record| volumes::decode(record));
        let waits = |claim: &Value| claim.annotation(SELECTED_NODE) == Some(node) && volume_name(claim).is_none();
        claim.filter(waits).ok_or_else(|| refusal(format!("no claim waits for the volume {volume} on node {node}")))
    }

    /// It does not check that the copy is whole: the lost file may be one that this copy does not use, and a claim can then still get its data.
    async fn open(&self, id: &CopyId) -> Result<Arc<Opened>, RecallError> {
        let (repository, manifest) = self.locate(id, self.cloned_at()).await?;
        let opened = Arc::new(Opened { repository, manifest });
        let mut known = self.opened.lock();
        known.retain(|other| other.manifest.copy.id != *id);
        known.insert(0, Arc::clone(&opened));
        known.truncate(MAX_OPENED);
        Ok(opened)
    }

    /// A copy that this cluster may read: one in its own folder, or one that its source had at the revision `cloned_at`.
    pub(super) async fn locate(&self, id: &CopyId, cloned_at: Revision) -> Result<(Repository, Manifest), RecallError> {
        let own = self.archive.as_ref().ok_or_else(|| RecallError::Unreachable(NO_ARCHIVE.to_owned()))?;
        let find = |repository: Repository| async move {
            Ok::<_, RecallError>(Manifest::of(&repository, id).await.map_err(for_tenant)?.map(|manifest| (repository, manifest)))
        };
        if let Some(found) = find(own.repository(&id.volume, id.repository)).await? {
            return Ok(found);
        }
        let (is_own, origin) = {
            let orders = self.orders.borrow();
            (id.cluster == orders.cluster_id, orders.origin.clone())
        };
        let source = origin.filter(|origin| origin.kind == OriginKind::Clone && !is_own).and_then(|origin| origin.source);
        let is_of_source = source.as_ref() == Some(&id.cluster);
        if let Some(source) = &source
            && let Some(archive) = self.archive_of_source(source, own).await?
            && let Some((repository, manifest)) = find(archive.repository(&id.volume, id.repository)).await?
        {
            if is_of_source && manifest.revision > cloned_at {
                return Err(RecallError::Unreachable("the copy is newer than the moment that this cluster was cloned from".to_owned()));
            }
            return Ok((repository, manifest));
        }
        Err(RecallError::Unreachable(if is_own || is_of_source {
            format!("the copy {id} has expired, or the archive has lost it")
        } else {
            format!("the copy {id} belongs to another cluster, or had expired when this one was cloned")
        }))
    }

    /// For a clone, the revision of its source that it started from.
    pub(super) fn cloned_at(&self) -> Revision {
        keys::read::<Founded>(&self.store.snapshot(), FOUNDED).map_or(0, |founded| founded.from.revision)
    }

    /// `None` once the source is purged.
    async fn archive_of_source(&self, cluster: &ClusterId, own: &Archive) -> Result<Option<Archive>, RecallError> {
        let failed = |cause: String| RecallError::Unavailable(format!("failed to read the keys of the clone's source: {cause}"));
        let secrets = self.service.system.api("", "v1", "secrets", SYSTEM_NAMESPACE);
        let Some(secret) = secrets.find::<Value>(&bundle_name(cluster)).await.map_err(|error| failed(error.to_string()))? else { return Ok(None) };
        let bundle = unwrap_bundle(&secret, cluster, &self.service.operator_key.get()).map_err(failed)?;
        Ok(Some(own.of_other(cluster.clone(), &bundle.archive_keys())))
    }
}
