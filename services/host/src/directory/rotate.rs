//! Replaces `host.key` or `operator.key`, together with the files that it encrypts.
//!
//! The old key is first copied to `NAME.old`, which is the key's fallback for as long as it exists. It is destroyed once every file has the new
//! key. So a host that crashes in between opens all its files, and the next replacement first finishes the interrupted one.

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::time::SystemTime;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use wheelhouse_pki::SealingKey;

use super::{Directory, DirectoryError, HostKeys, ReplicaFile};
use crate::directory::inventory::{ACTIVE, QUARANTINED};
use crate::plan::Place;

const HOST_KEY: &str = "host.key";
const OPERATOR_KEY: &str = "operator.key";

/// Encrypts the files of one key again, from the keys on disk.
type Rewrap = fn(&Directory, &HostKeys) -> Result<(), DirectoryError>;

impl Directory {
    /// Generates a new host key. The caller holds the directory's lock. Changes nothing if a replica's file cannot be decrypted.
    pub fn rotate_host_key(&self) -> Result<(), DirectoryError> {
        self.rewrapped_replicas(&self.keys()?)?;
        let new = SealingKey::generate().map_err(|error| self.malformed(HOST_KEY, error))?;
        self.replace_key(HOST_KEY, &new, Self::rewrap_replicas)
    }

    /// Fails unless this process's user owns the host's key. Files are readable by their owner only, so the host could not read those of root.
    pub fn check_owner(&self) -> anyhow::Result<()> {
        let owner = self.path(HOST_KEY).metadata()?.uid();
        anyhow::ensure!(
            owner == rustix::process::geteuid().as_raw(),
            "{} belongs to user {owner}; run the command as that user",
            self.root().display()
        );
        Ok(())
    }

    /// Makes `new` the operator key on disk, unless it already is.
    pub(crate) fn install_operator_key(&self, new: &SealingKey) -> Result<(), DirectoryError> {
        self.replace_key(OPERATOR_KEY, new, |directory, keys| directory.write_authority_key(&directory.authority(keys)?, keys))
    }

    /// A key, with the fallback of an interrupted replacement.
    pub(super) fn key(&self, name: &str) -> Result<SealingKey, DirectoryError> {
        let key = self.key_file(name)?;
        // It does not parse if the crash came while it was being overwritten, and then it is not needed.
        Ok(self.key_file(&old(name)).map_or_else(|_| key.clone(), |old| key.with_fallback(&old)))
    }

    fn key_file(&self, name: &str) -> Result<SealingKey, DirectoryError> {
        let bytes = STANDARD.decode(self.text(name)?.trim()).map_err(|error| self.malformed(name, error))?;
        SealingKey::from_bytes(&bytes).map_err(|error| self.malformed(name, error))
    }

    fn replace_key(&self, name: &str, new: &SealingKey, rewrap: Rewrap) -> Result<(), DirectoryError> {
        let finish = || rewrap(self, &self.keys()?).and_then(|()| self.shred_drafts(name)).and_then(|()| self.shred(&old(name)));
        if self.path(&old(name)).exists() {
            finish()?;
        }
        if self.key_file(name)?.as_bytes() == new.as_bytes() {
            return Ok(());
        }
        self.write_text(&old(name), &self.text(name)?)?;
        self.write_text(name, &STANDARD.encode(new.as_bytes()))?;
        finish()
    }

    fn rewrap_replicas(&self, keys: &HostKeys) -> Result<(), DirectoryError> {
        for (name, file) in self.rewrapped_replicas(keys)? {
            // The modification time is the start of a quarantine.
            let path = self.path(&name);
            let failed = |source| DirectoryError::Write { path: path.clone(), source };
            let modified = path.metadata().and_then(|metadata| metadata.modified()).map_err(failed)?;
            self.write_json(&name, &file)?;
            File::open(&path).and_then(|file| file.set_modified(modified)).map_err(failed)?;
        }
        Ok(())
    }

    /// Every replica's file under the current host key, by relative path.
    fn rewrapped_replicas(&self, keys: &HostKeys) -> Result<Vec<(String, ReplicaFile)>, DirectoryError> {
        let mut files = Vec::new();
        for (name, item) in self.inventory(SystemTime::now())? {
            let name = format!("{}/{name}.json", if item.place == Place::Active { ACTIVE } else { QUARANTINED });
            let file = item.file.map_err(|error| self.malformed(&name, error))?;
            let bundle = file.bundle(keys).map_err(|error| self.malformed(&name, error))?;
            let file = file.with_bundle(&bundle, keys).map_err(|error| self.malformed(&name, error))?;
            files.push((name, file));
        }
        Ok(files)
    }
}

fn old(name: &str) -> String {
    format!("{name}.old")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use wheelhouse_base::{Clock, ClusterId, ReplicaId, SystemClock};
    use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
    use wheelhouse_pki::{ClusterBundle, RsaKey};

    use super::*;

    /// `system-r1` is active, and `system-r2` has been in quarantine since 1970.
    fn directory() -> (tempfile::TempDir, Directory, ClusterBundle) {
        let temp = tempfile::tempdir().unwrap();
        let directory = Directory::new(temp.path());
        let keys = HostKeys { operator: SealingKey::generate().unwrap().into(), host: SealingKey::generate().unwrap() };
        let bundle = ClusterBundle::create(ClusterId::system(), &RsaKey::generate().unwrap(), SystemClock.now()).unwrap();
        directory.create().unwrap();
        directory.write_keys(&bundle.authority().unwrap(), &keys).unwrap();
        for id in [1, 2] {
            let spec = ReplicaSpec { replica_id: ReplicaId(id), ..ReplicaSpec::default() };
            directory.write_replica(&format!("system-r{id}"), &ReplicaFile::new(spec, String::new(), &bundle, &keys).unwrap()).unwrap();
        }
        directory.quarantine("system-r2", SystemTime::UNIX_EPOCH + Duration::from_secs(1)).unwrap();
        (temp, directory, bundle)
    }

    /// The state after a crash right after the key file was replaced.
    fn interrupt(directory: &Directory, name: &str) -> SealingKey {
        let new = SealingKey::generate().unwrap();
        directory.replace_key(name, &new, |directory, _| Err(directory.malformed("", "crash"))).unwrap_err();
        new
    }

    #[test]
    fn host_key_rotation_covers_quarantine_and_finishes_an_interrupted_one() {
        let (_temp, directory, bundle) = directory();
        let before = directory.keys().unwrap();
        interrupt(&directory, HOST_KEY);
        assert_eq!(directory.replicas().unwrap()["system-r1"].bundle(&directory.keys().unwrap()).unwrap(), bundle);

        directory.rotate_host_key().unwrap();
        assert!(!directory.path("host.key.old").exists());
        let inventory = directory.inventory(SystemTime::now()).unwrap();
        assert_eq!(inventory["system-r2"].place, Place::Quarantined { expired: true });
        for file in inventory.into_values().map(|item| item.file.unwrap()) {
            assert_eq!(file.bundle(&directory.keys().unwrap()).unwrap(), bundle);
            assert!(file.bundle(&before).is_err());
        }
    }

    #[test]
    fn host_key_stays_if_a_replica_file_is_unreadable() {
        let (_temp, directory, _) = directory();
        let before = directory.text(HOST_KEY).unwrap();
        directory.write_text("replicas/system-r3.json", r#"{"format": 99}"#).unwrap();
        assert!(directory.rotate_host_key().unwrap_err().to_string().contains("system-r3"));
        assert_eq!(directory.text(HOST_KEY).unwrap(), before);
    }

    #[test]
    fn operator_ca_opens_during_and_after_an_interrupted_installation() {
        let (_temp, directory, _) = directory();
        let before = directory.keys().unwrap();
        let new = interrupt(&directory, OPERATOR_KEY);
        directory.authority(&directory.keys().unwrap()).unwrap();

        directory.install_operator_key(&new).unwrap();
        assert!(directory.keys().unwrap().operator.get().fallback().is_none());
        directory.authority(&directory.keys().unwrap()).unwrap();
        assert!(directory.authority(&before).is_err());
    }
}
