//! Checks that the bucket has every file of a copy.
//!
//! restic uploads nothing that one of its indexes names, so a copy relies on the data files of earlier ones. A copy counts as whole if the bucket
//! has all data files of all its indexes. The host reads each index once, and seals what it has learnt next to the manifest. A later check then
//! costs that object and one listing. Without the object, as for a copy of 0.5.0, the indexes are read again.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use futures::{StreamExt, stream};
use serde::{Deserialize, Serialize};
use wheelhouse_archive::{ArchiveError, Repository, ResticFile};
use wheelhouse_kinds::core::persistentvolume::copies::CopyId;
use wheelhouse_maintenance::backup::RecallError;

use super::quota::MAX_FILES;
use super::restic::MasterKey;
use super::{Manifest, read_password};
use crate::keys::encode;
use crate::past::for_tenant;

/// With a copy's number, the sealed object with its [`Inventory`].
const PREFIX: &str = "packs-";
const CONCURRENT_READS: usize = 4;

/// The data files that some indexes of a repository name.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Inventory {
    /// Saves deriving it from the password again.
    key: Option<MasterKey>,
    indexes: BTreeSet<ResticFile>,
    /// With the size that each has at least.
    packs: BTreeMap<ResticFile, u64>,
}

/// Why a copy is not known to be whole.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CheckError {
    /// A retry would fail too. The message is for the tenant.
    #[error("{0}")]
    Incomplete(String),
    #[error(transparent)]
    Bucket(#[from] ArchiveError),
}

impl Manifest {
    /// The manifest of a copy that should exist.
    pub(super) async fn required(repository: &Repository, id: &CopyId) -> Result<Self, CheckError> {
        let manifest = match Self::of(repository, id).await {
            Err(error) if error.is_corrupt() => None,
            read => read?,
        };
        manifest.ok_or_else(|| lost("the copy's manifest"))
    }

    /// Fails unless the bucket has all that a restore of this copy may read.
    pub(super) async fn check(&self, repository: &Repository) -> Result<Inventory, CheckError> {
        let mut inventory = Inventory::read(repository, self.copy.id.number).await?;
        inventory.check(repository, &self.files, &repository.files().await?).await?;
        Ok(inventory)
    }
}

impl Inventory {
    /// That of the copy `number`, or else an empty one.
    pub async fn read(repository: &Repository, number: i64) -> Result<Self, ArchiveError> {
        match repository.get_sealed(&format!("{PREFIX}{number}")).await {
            Err(error) if error.is_corrupt() => Ok(Self::default()),
            read => Ok(read?.and_then(|body| serde_json::from_slice(&body).ok()).unwrap_or_default()),
        }
    }

    pub async fn write(&self, repository: &Repository, number: i64) -> Result<(), ArchiveError> {
        repository.put_sealed(&format!("{PREFIX}{number}"), &encode(self)).await
    }

    pub fn packs(&self) -> impl Iterator<Item = &ResticFile> {
        self.packs.keys()
    }

    /// Becomes the inventory of the indexes among `files`. Fails unless the bucket has `files`, their data files, and what opens the repository.
    pub async fn check(&mut self, repository: &Repository, files: &[ResticFile], listed: &BTreeMap<ResticFile, u64>) -> Result<(), CheckError> {
        let password = match read_password(repository).await {
            Err(error) if error.is_corrupt() => None,
            read => read?,
        };
        let password = password.ok_or_else(|| lost("the repository's password"))?;
        for file in files.iter().chain([&ResticFile::config()]) {
            require(repository, listed, file, 1).await?;
        }
        self.read_indexes(repository, files, &password).await?;
        for (pack, size) in &self.packs {
            require(repository, listed, pack, *size).await?;
        }
        Ok(())
    }

    async fn read_indexes(&mut self, repository: &Repository, files: &[ResticFile], password: &str) -> Result<(), CheckError> {
        let key = match self.key {
            Some(key) => key,
            None => {
                let file = files.iter().find(|file| file.folder() == "keys").ok_or_else(|| lost("the repository's key"))?;
                let (file, body) = download(repository, file.clone()).await?;
                *self.key.insert(repository.compute(|| MasterKey::open(&body, password)).await.ok_or_else(|| unreadable(&file))?)
            }
        };
        let wanted: BTreeSet<ResticFile> = files.iter().filter(|file| file.folder() == "index").cloned().collect();
        if !self.indexes.is_subset(&wanted) {
            *self = Self { key: self.key, ..Self::default() };
        }
        let new: Vec<ResticFile> = wanted.difference(&self.indexes).cloned().collect();
        let mut downloads = stream::iter(new).map(|file| download(repository, file)).buffered(CONCURRENT_READS);
        while let Some((file, body)) = downloads.next().await.transpose()? {
            self.packs.extend(repository.compute(|| key.packs(&body)).await.ok_or_else(|| unreadable(&file))?);
            if self.packs.len() as u64 > MAX_FILES {
                return Err(unreadable(&file));
            }
            self.indexes.insert(file);
        }
        Ok(())
    }
}

impl From<CheckError> for RecallError {
    fn from(error: CheckError) -> Self {
        match error {
            CheckError::Incomplete(cause) => Self::Unreachable(format!("the copy is incomplete: {cause}")),
            CheckError::Bucket(error) => for_tenant(error),
        }
    }
}

/// A listing may lack recent files, so the bucket is asked for one that is not in it.
async fn require(repository: &Repository, listed: &BTreeMap<ResticFile, u64>, file: &ResticFile, size: u64) -> Result<(), CheckError> {
    match listed.get(file) {
        Some(found) if *found < size => Err(lost(format!("the end of {file}"))),
        None if repository.get(file, Some(0..1)).await?.is_none() => Err(lost(file)),
        _ => Ok(()),
    }
}

async fn download(repository: &Repository, file: ResticFile) -> Result<(ResticFile, Bytes), CheckError> {
    let body = repository.get(&file, None).await?.ok_or_else(|| lost(&file))?;
    Ok((file, body))
}

pub(super) fn lost(what: impl std::fmt::Display) -> CheckError {
    CheckError::Incomplete(format!("the archive has lost {what}"))
}

fn unreadable(file: &ResticFile) -> CheckError {
    CheckError::Incomplete(format!("{file} is damaged, or not in restic's repository format 2"))
}
