//! Gives a clone its own files of the copies that its claims wait for.
//!
//! The bucket duplicates them into the clone's folder, under the same names, and the clone seals their passwords and manifests with its own key.
//! From then on the source may expire its copies, or be purged. A clone of the clone, and an undelete, find them like any other copy.
//!
//! A reference to the source's files would cost less. But it would keep a purged cluster's keys alive, and count against the wrong quota.

use std::collections::BTreeMap;

use futures::{StreamExt, TryStreamExt, stream};
use serde_json::Value;
use wheelhouse_archive::{Repository, ResticFile};
use wheelhouse_base::Revision;
use wheelhouse_kinds::core::persistentvolume::copies::CopyId;
use wheelhouse_maintenance::backup::RecallError;
use wheelhouse_maintenance::volume_copies::CLAIMS_PREFIX;
use wheelhouse_meta::object::Object;
use wheelhouse_objects::stored;

use super::inventory::{CheckError, lost};
use super::{Manifest, PASSWORD, VolumeBackups, manifest_name, read_password};
use crate::keys::encode;
use crate::past::for_tenant;
use crate::rules::Records;

/// Half of a host's large transfers.
const CONCURRENT_COPIES: usize = 8;

/// Copies that claims rely on, by their names and their claims' namespaces.
#[derive(Default)]
pub(crate) struct Sources(BTreeMap<(String, String), CopyId>);

impl Sources {
    /// Those of a clone's first state.
    pub fn of(records: &Records) -> Self {
        let claims = records.iter().filter(|(key, _)| key.starts_with(CLAIMS_PREFIX.as_bytes()));
        let mut sources = Self::default();
        claims.for_each(|(_, record)| sources.add(&stored::decode(&record.value, "v1", "Object", 0).unwrap_or_default()));
        sources
    }

    pub fn add(&mut self, claim: &Value) {
        self.0.extend(CopyId::source_of(claim).map(|id| ((id.to_string(), claim.namespace().to_owned()), id)));
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn ids(&self) -> impl Iterator<Item = &CopyId> {
        self.0.values()
    }
}

impl VolumeBackups {
    /// Adopts those of `sources` that the source of this clone had at the revision `cloned_at`. It is idempotent, and fails only if a retry may
    /// succeed. A claim whose copy is gone stays Pending, and learns the cause when a node asks for it.
    pub(crate) async fn adopt(&self, sources: &Sources, cloned_at: Revision) -> Result<(), RecallError> {
        let cluster = self.orders.borrow().cluster_id.clone();
        for ((_, namespace), id) in sources.0.iter().filter(|(_, id)| id.cluster != cluster) {
            match self.adopt_one(id, namespace, cloned_at).await {
                Err(RecallError::Unreachable(cause)) => tracing::debug!(%cluster, copy = %id, cause, "cannot give a clone its own files of a copy"),
                adopted => adopted?,
            }
        }
        Ok(())
    }

    async fn adopt_one(&self, id: &CopyId, namespace: &str, cloned_at: Revision) -> Result<(), RecallError> {
        let Some(archive) = &self.archive else { return Ok(()) };
        let (own, (theirs, manifest)) = (archive.repository(&id.volume, id.repository), self.locate(id, cloned_at).await?);
        if theirs.folder() == own.folder() || manifest.namespace != namespace {
            return Ok(());
        }
        archive.note_repositories().await.map_err(for_tenant)?;
        Ok(duplicate(&manifest, &theirs, &own).await?)
    }
}

/// The manifest goes last, so an interrupted attempt leaves no copy. The next one continues it.
async fn duplicate(manifest: &Manifest, from: &Repository, to: &Repository) -> Result<(), CheckError> {
    let (inventory, present) = (manifest.check(from).await?, to.files().await?);
    let password = read_password(from).await?.ok_or_else(|| lost("the repository's password"))?;
    match read_password(to).await? {
        None => to.put_sealed(PASSWORD, password.as_bytes()).await?,
        Some(other) if other != password => return Err(CheckError::Incomplete("the clone has another repository of this name".to_owned())),
        Some(_) => {}
    }
    let mut files: Vec<ResticFile> = inventory.packs().chain(&manifest.files).cloned().chain([ResticFile::config()]).collect();
    files.retain(|file| !present.contains_key(file));
    let copy = |file: ResticFile| async move { if to.copy_from(from, &file).await? { Ok(()) } else { Err(lost(file)) } };
    stream::iter(files).map(copy).buffer_unordered(CONCURRENT_COPIES).try_collect::<()>().await?;
    let number = manifest.copy.id.number;
    inventory.write(to, number).await?;
    Ok(to.put_sealed(&manifest_name(number), &encode(manifest)).await?)
}
