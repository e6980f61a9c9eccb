//! The copies of a cluster's volumes: restic repositories in restic's own layout, so that stock restic reads them from the bucket.
//!
//! ```text
//! wheelhouse/1/volumes/<cluster>/<volume>/<created>/config, keys/, data/, index/, snapshots/     restic's, encrypted by restic
//!                                                  /wheelhouse/<name>                            ours, sealed with the cluster's archive key
//! wheelhouse/1/cluster/<cluster>/has-volumes                                                     empty; without it, usage needs no second listing
//! ```
//!
//! Nothing in a repository is ever replaced by other content or deleted alone.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use wheelhouse_base::{ClusterId, Timestamp};
use wheelhouse_pki::sha256_hex;

use crate::bucket::{ROOT, cluster_folder};
use crate::{Archive, ArchiveError, Listed};

/// The folder of a repository that holds sealed objects. restic ignores it.
const SEALED: &str = "wheelhouse";
/// The folders whose files restic names by their SHA-256.
const FOLDERS: [&str; 4] = ["data", "index", "keys", "snapshots"];
const CONFIG: &str = "config";
/// With a copy's number, the sealed object whose existence makes it a copy.
pub const MANIFEST_PREFIX: &str = "copy-";

/// A file of restic's, as its REST protocol names it: `config`, or `FOLDER/SHA256`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
pub struct ResticFile(String);

wheelhouse_base::serde_as_text!(ResticFile);

/// One repository, which need not exist.
pub struct Repository {
    archive: Archive,
    folder: String,
}

/// What a listing says about a repository.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RepositoryListing {
    pub volume: String,
    pub created: i64,
    pub bytes: u64,
    pub files: u64,
    /// What was written up to its first copy. 0 without a copy.
    pub first_bytes: u64,
    pub first_files: u64,
    /// What was written after its last copy.
    pub pending_bytes: u64,
    /// The last write, by the bucket's clock.
    pub written: Timestamp,
    /// The names of its sealed objects.
    pub sealed: Vec<String>,
}

impl RepositoryListing {
    /// The numbers of its copies.
    pub fn copies(&self) -> impl Iterator<Item = i64> {
        self.sealed.iter().filter_map(|name| name.strip_prefix(MANIFEST_PREFIX)?.parse().ok())
    }

    pub fn has_copy(&self) -> bool {
        self.copies().next().is_some()
    }

    /// `objects` are all of its objects, with their paths inside it.
    fn of(volume: &str, created: i64, objects: &[(&str, &Listed)]) -> Self {
        let sealed = || objects.iter().filter_map(|(path, object)| Some((path.strip_prefix(SEALED)?.strip_prefix('/')?, object.written)));
        let copied = || sealed().filter(|(name, _)| name.starts_with(MANIFEST_PREFIX)).map(|(_, written)| Some(written));
        let (first, last) = (copied().min().flatten(), copied().max().flatten());
        let mut listing = Self { volume: volume.to_owned(), created, sealed: sealed().map(|(name, _)| name.to_owned()).collect(), ..Self::default() };
        for (_, object) in objects {
            listing.bytes += object.bytes;
            listing.files += 1;
            listing.written = listing.written.max(object.written);
            if Some(object.written) <= first {
                listing.first_bytes += object.bytes;
                listing.first_files += 1;
            } else if Some(object.written) > last {
                listing.pending_bytes += object.bytes;
            }
        }
        listing
    }
}

impl std::str::FromStr for ResticFile {
    type Err = String;

    fn from_str(path: &str) -> Result<Self, String> {
        Self::parse(path).ok_or_else(|| format!("{path:?} is not a file of restic's"))
    }
}

impl ResticFile {
    pub fn parse(path: &str) -> Option<Self> {
        let is_digest = |name: &str| name.len() == 64 && name.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        let is_valid = path == CONFIG || path.split_once('/').is_some_and(|(folder, name)| FOLDERS.contains(&folder) && is_digest(name));
        is_valid.then(|| Self(path.to_owned()))
    }

    pub fn config() -> Self {
        Self(CONFIG.to_owned())
    }

    /// Empty for `config`.
    pub fn folder(&self) -> &str {
        self.0.split_once('/').map_or("", |(folder, _)| folder)
    }

    pub fn name(&self) -> &str {
        self.0.split_once('/').map_or(&self.0, |(_, name)| name)
    }
}

impl Archive {
    /// `volume` must be one component of a path.
    pub fn repository(&self, volume: &str, created: i64) -> Repository {
        Repository { archive: self.clone(), folder: format!("{}/{volume}/{created}", volumes_folder(&self.cluster)) }
    }

    /// Makes the cluster's repositories count as its usage. Call it before the first one is written.
    pub async fn note_repositories(&self) -> Result<(), ArchiveError> {
        self.put_again(&volumes_marker(&self.cluster), Bytes::new()).await
    }

    /// All repositories of the cluster, from one listing, ordered by volume and creation.
    pub async fn repositories(&self) -> Result<Vec<RepositoryListing>, ArchiveError> {
        let folder = volumes_folder(&self.cluster);
        let listed = self.bucket.objects.list(&folder).await?;
        let group = || {
            let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
            for object in &listed {
                let mut parts = object.name.strip_prefix(&folder).unwrap_or_default().splitn(4, '/').skip(1);
                let (Some(volume), Some(Ok(created)), Some(file)) = (parts.next(), parts.next().map(str::parse), parts.next()) else { continue };
                found.entry((volume, created)).or_default().push((file, object));
            }
            found.into_iter().map(|((volume, created), objects)| RepositoryListing::of(volume, created, &objects)).collect()
        };
        Ok(self.compute(group).await)
    }

    /// Writes an object that may exist with this body already. A bucket with a lock refuses to replace it.
    async fn put_again(&self, name: &str, body: Bytes) -> Result<(), ArchiveError> {
        let Err(error) = self.bucket.objects.put(name, body.clone()).await else { return Ok(()) };
        if self.bucket.objects.get(name).await.is_ok_and(|existing| existing == Some(body)) { Ok(()) } else { Err(error) }
    }
}

impl Repository {
    /// Where restic finds it, relative to the archive's location.
    pub fn folder(&self) -> &str {
        &self.folder
    }

    /// Returns false, and writes nothing, if the body is not what the name stands for: its SHA-256, or the `config` that exists.
    pub async fn put(&self, file: &ResticFile, body: Bytes) -> Result<bool, ArchiveError> {
        let Archive { bucket, cluster, .. } = &self.archive;
        if file.folder().is_empty() {
            if let Some(existing) = self.get(file, None).await? {
                return Ok(existing == body);
            }
        } else if self.archive.compute(|| sha256_hex(&body)).await != file.name() {
            return Ok(false);
        }
        // A cluster sends one large file at a time, and takes turns with the others.
        let uplink = bucket.uplink.for_tenant(cluster.as_str());
        let _turn = uplink.send(body.len()).await;
        self.archive.put_again(&self.path(file), body).await.map(|()| true)
    }

    pub async fn get(&self, file: &ResticFile, range: Option<Range<u64>>) -> Result<Option<Bytes>, ArchiveError> {
        let (objects, path) = (&self.archive.bucket.objects, self.path(file));
        match range {
            Some(range) => objects.get_range(&path, range).await,
            None => objects.get(&path).await,
        }
    }

    /// The files of one of restic's folders other than `data`, with their sizes.
    pub async fn list(&self, folder: &str) -> Result<Vec<(ResticFile, u64)>, ArchiveError> {
        let listed = self.archive.bucket.objects.list(&format!("{}/{folder}", self.folder)).await?;
        let file = |path: &str| ResticFile::parse(path.strip_prefix(&self.folder)?.strip_prefix('/')?);
        Ok(listed.iter().filter_map(|object| Some((file(&object.name)?, object.bytes))).collect())
    }

    /// All of restic's files, with their sizes. Recent ones may be missing.
    pub async fn files(&self) -> Result<BTreeMap<ResticFile, u64>, ArchiveError> {
        let listed = self.archive.bucket.objects.list(&self.folder).await?;
        let file = |name: &str| {
            let path = name.strip_prefix(&self.folder)?.strip_prefix('/')?;
            let pack = path.strip_prefix("data/").and_then(|rest| rest.split_once('/')).map(|(_, pack)| format!("data/{pack}"));
            ResticFile::parse(pack.as_deref().unwrap_or(path)).filter(|file| self.path(file) == name)
        };
        Ok(self.compute(|| listed.iter().filter_map(|object| Some((file(&object.name)?, object.bytes))).collect()).await)
    }

    /// Duplicates a file of another repository in the same bucket. Returns false if that lacks it.
    pub async fn copy_from(&self, other: &Self, file: &ResticFile) -> Result<bool, ArchiveError> {
        self.archive.bucket.objects.copy(&other.path(file), &self.path(file)).await
    }

    /// Runs `work` in one of the cluster's CPU slots.
    pub async fn compute<T>(&self, work: impl FnOnce() -> T) -> T {
        self.archive.compute(work).await
    }

    pub async fn put_sealed(&self, name: &str, body: &[u8]) -> Result<(), ArchiveError> {
        let path = format!("{}/{SEALED}/{name}", self.folder);
        self.archive.bucket.objects.put(&path, self.archive.compute(|| self.archive.envelope.seal(&path, body)).await).await
    }

    pub async fn get_sealed(&self, name: &str) -> Result<Option<Bytes>, ArchiveError> {
        let path = format!("{}/{SEALED}/{name}", self.folder);
        let Some(object) = self.archive.bucket.objects.get(&path).await? else { return Ok(None) };
        self.archive.compute(|| self.archive.envelope.open(&path, &object)).await.map(Some)
    }

    /// The sealed objects go first, so that an interrupted deletion leaves no copy that seems whole.
    pub async fn delete(&self) -> Result<(), ArchiveError> {
        let bucket = &self.archive.bucket;
        for folder in [format!("{}/{SEALED}", self.folder), self.folder.clone()] {
            bucket.delete_all(bucket.objects.list(&folder).await?.into_iter().map(|object| object.name).collect()).await?;
        }
        Ok(())
    }

    fn path(&self, file: &ResticFile) -> String {
        match file.folder() {
            "data" => format!("{}/data/{}/{}", self.folder, &file.name()[..2], file.name()),
            _ => format!("{}/{file}", self.folder),
        }
    }
}

pub(crate) fn volumes_folder(cluster: &ClusterId) -> String {
    format!("{ROOT}/volumes/{cluster}")
}

pub(crate) fn volumes_marker(cluster: &ClusterId) -> String {
    format!("{}/has-volumes", cluster_folder(cluster))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Bucket;

    fn file(folder: &str, body: &str) -> ResticFile {
        ResticFile::parse(&format!("{folder}/{}", sha256_hex(body.as_bytes()))).unwrap()
    }

    #[tokio::test]
    async fn stored_file_cannot_be_replaced_and_goes_with_its_cluster() {
        let folder = tempfile::tempdir().unwrap();
        let bucket = Bucket::open(folder.path().to_str().unwrap()).unwrap();
        let archive = Archive::new(bucket.clone(), ClusterId::system(), &[[1; 32]]);
        let repository = archive.repository("pvc-a", 7);
        archive.note_repositories().await.unwrap();
        for file in [ResticFile::config(), file("data", "rows")] {
            for (body, is_taken) in [("rows", true), ("other", false), ("rows", true)] {
                assert_eq!(repository.put(&file, body.into()).await.unwrap(), is_taken, "{file} {body}");
            }
            assert_eq!(repository.get(&file, Some(1..3)).await.unwrap().unwrap(), "ow");
        }
        repository.put_sealed("password", b"secret").await.unwrap();
        archive.repository("pvc-a", 70).put(&file("index", "i"), "i".into()).await.unwrap();
        let listed = archive.repositories().await.unwrap();
        assert_eq!(Vec::from_iter(listed.iter().map(|one| (one.created, one.files, one.sealed.len()))), [(7, 3, 1), (70, 1, 0)]);

        assert_eq!(Vec::from_iter(repository.files().await.unwrap()), [(ResticFile::config(), 4), (file("data", "rows"), 4)]);
        repository.delete().await.unwrap();
        assert_eq!(archive.repository("pvc-a", 70).list("index").await.unwrap(), [(file("index", "i"), 1)]);
        assert_eq!(bucket.archived_bytes(&ClusterId::system()).await.unwrap(), 1);
        bucket.purge(&ClusterId::system()).await.unwrap();
        assert_eq!(archive.repositories().await.unwrap(), []);
    }

    #[test]
    fn only_restics_own_names_are_files() {
        let digest = sha256_hex(b"");
        for path in ["", "data/", "data/ab", "wheelhouse/password", "../config", &format!("locks/{digest}"), &format!("data/../{}", &digest[3..])] {
            assert_eq!(ResticFile::parse(path), None, "{path}");
        }
    }
}
