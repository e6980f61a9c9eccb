//! The clusters' keys in the bucket, sealed for the recovery key.
//!
//! A file's name is `<time>-<recipient>-<content>`, where the last two are fingerprints. Earlier builds omit the recipient. Files for the present
//! recovery key are kept, so that a writer with outdated keys cannot hide newer ones. All others are deleted: a replaced key must open nothing.

use std::collections::BTreeSet;

use wheelhouse_base::{ClusterId, Timestamp};
use zeroize::Zeroizing;

use crate::bucket::keys_folder;
use crate::envelope::fingerprint;
use crate::{ArchiveError, Bucket, RecoveryKey, RecoveryPublicKey};

/// The number of a cluster's key files, by their recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyFiles {
    pub for_recipient: usize,
    pub for_others: usize,
}

/// What a recovery key opens of a cluster's key files.
pub struct Opened {
    /// Oldest first.
    pub secrets: Vec<Zeroizing<Vec<u8>>>,
    /// The files that it does not open.
    pub others: usize,
}

impl Bucket {
    /// Stores `secrets` for the recovery key, unless they are the newest that the bucket has, and deletes the files for other keys.
    pub async fn escrow(&self, cluster: &ClusterId, recipient: &RecoveryPublicKey, secrets: &[u8], now: Timestamp) -> Result<(), ArchiveError> {
        let tag = tag(recipient);
        let suffix = format!("{tag}{:016x}", u64::from_be_bytes(fingerprint(&[recipient.to_string().as_bytes(), secrets])));
        let mut names = self.key_file_names(cluster).await?;
        if !names.last().is_some_and(|name| name.ends_with(&suffix)) {
            // The new name must sort last even if an earlier host's clock was ahead.
            let previous = names.last().and_then(|name| name.rsplit_once('/')?.1.split_once('-')?.0.parse::<i64>().ok());
            let name = format!("{}/{:020}{suffix}", keys_folder(cluster), now.as_micros().max(previous.unwrap_or(0).saturating_add(1)));
            let sealed = recipient.seal(&name, secrets).map_err(|error| ArchiveError::Bucket(error.into()))?;
            self.objects.put(&name, sealed.into()).await?;
        }
        names.retain(|name| !name.contains(&tag));
        // A bucket that forbids deletions must still get backups.
        if let Err(error) = self.delete_all(names).await {
            tracing::warn!(%cluster, error = error.detailed(), "failed to delete the key files for an earlier recovery key");
        }
        Ok(())
    }

    pub async fn key_files(&self, cluster: &ClusterId, recipient: &RecoveryPublicKey) -> Result<KeyFiles, ArchiveError> {
        let (names, tag) = (self.key_file_names(cluster).await?, tag(recipient));
        let for_recipient = names.iter().filter(|name| name.contains(&tag)).count();
        Ok(KeyFiles { for_recipient, for_others: names.len() - for_recipient })
    }

    /// Tries every key file of a cluster. Fails if there are some, and `key` opens none.
    pub async fn open_escrow(&self, cluster: &ClusterId, key: &RecoveryKey) -> Result<Opened, ArchiveError> {
        let (names, mut secrets) = (self.key_file_names(cluster).await?, Vec::new());
        for name in &names {
            secrets.extend(key.open(name, &self.objects.get(name).await?.unwrap_or_default()));
        }
        match names.last() {
            Some(name) if secrets.is_empty() => Err(ArchiveError::damaged(name, "does not open with this recovery key")),
            _ => Ok(Opened { others: names.len() - secrets.len(), secrets }),
        }
    }

    /// Oldest first.
    async fn key_file_names(&self, cluster: &ClusterId) -> Result<Vec<String>, ArchiveError> {
        let names = self.objects.list(&keys_folder(cluster)).await?.into_iter().map(|object| object.name);
        Ok(names.collect::<BTreeSet<_>>().into_iter().collect())
    }
}

fn tag(recipient: &RecoveryPublicKey) -> String {
    format!("-{:016x}-", u64::from_be_bytes(fingerprint(&[recipient.to_string().as_bytes()])))
}
