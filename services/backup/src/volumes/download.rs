//! Serves a copy to the node that the scheduler has selected for a claim that waits for it.

use std::sync::Arc;

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_apiserver::volumes::VolumeRequest;
use wheelhouse_archive::{Archive, Repository, ResticFile};
use wheelhouse_base::ClusterId;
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

use super::{Answer, Manifest, VolumeBackups, manifest_name, read_file, read_password, refusal, unavailable};
use crate::NO_ARCHIVE;
use crate::keys::{self, FOUNDED, Founded, encode};
use crate::past::for_tenant;

/// Copies whose manifests a replica remembers. A restore makes a request for each 8 MiB.
const MAX_OPENED: usize = 8;

pub(super) struct Opened {
    repository: Repository,
    pub manifest: Manifest,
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
        let is_part = |file: &ResticFile| matches!(file.folder(), "" | "data") || manifest.files.contains(&file.to_string());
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

    /// A copy that this cluster may read, as the bucket has it now.
    pub(super) async fn open(&self, id: &CopyId) -> Result<Arc<Opened>, RecallError> {
        let gone = || RecallError::Unreachable(format!("the copy {id} has expired, or the archive has lost it"));
        let is_own = id.cluster == self.orders.borrow().cluster_id;
        let own = self.archive.clone().ok_or_else(|| RecallError::Unreachable(NO_ARCHIVE.to_owned()))?;
        let archive = if is_own { own } else { self.archive_of_source(&id.cluster, &own).await?.ok_or_else(gone)? };
        let repository = archive.repository(&id.volume, id.repository);
        let manifest = Manifest::read(&repository, &manifest_name(id.number)).await.map_err(for_tenant)?.ok_or_else(gone)?;
        let cloned_at = || keys::read::<Founded>(&self.store.snapshot(), FOUNDED).map_or(0, |founded| founded.from.revision);
        if !is_own && manifest.revision > cloned_at() {
            return Err(RecallError::Unreachable("the copy is newer than the moment that this cluster was cloned from".to_owned()));
        }
        let opened = Arc::new(Opened { repository, manifest });
        let mut known = self.opened.lock();
        known.retain(|other| other.manifest.copy.id != *id);
        known.insert(0, Arc::clone(&opened));
        known.truncate(MAX_OPENED);
        Ok(opened)
    }

    /// Fails unless this cluster is a clone of `cluster`. `None` once that is purged.
    async fn archive_of_source(&self, cluster: &ClusterId, own: &Archive) -> Result<Option<Archive>, RecallError> {
        let origin = self.orders.borrow().origin.clone();
        if !origin.is_some_and(|origin| origin.kind == OriginKind::Clone && origin.source.as_ref() == Some(cluster)) {
            return Err(RecallError::Unreachable("the copy belongs to another cluster than this one and its source".to_owned()));
        }
        let failed = |cause: String| RecallError::Unavailable(format!("failed to read the keys of the clone's source: {cause}"));
        let secrets = self.service.system.api("", "v1", "secrets", SYSTEM_NAMESPACE);
        let Some(secret) = secrets.find::<Value>(&bundle_name(cluster)).await.map_err(|error| failed(error.to_string()))? else { return Ok(None) };
        let bundle = unwrap_bundle(&secret, cluster, &self.service.operator_key.get()).map_err(failed)?;
        Ok(Some(own.of_other(cluster.clone(), &bundle.archive_keys())))
    }
}
