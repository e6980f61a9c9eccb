//! State that must outlive the agent, because neither the runtime nor the API server records who holds a device or a CPU.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use parking_lot::{Mutex, MutexGuard};
use serde::Serialize;
use serde::de::DeserializeOwned;
use wheelhouse_runtime::{files, ignore_not_found};

/// A value with a copy in `<root>/checkpoints/<name>.json`. No file exists until the value differs from its default.
pub struct Checkpoint<T> {
    path: PathBuf,
    value: Mutex<T>,
    /// What the file holds.
    saved: Mutex<Vec<u8>>,
}

impl<T: Default + Serialize + DeserializeOwned> Checkpoint<T> {
    /// A file that cannot be read is set aside, so that the node still starts.
    pub fn open(root: &Path, name: &str) -> Self {
        let path = root.join("checkpoints").join(name).with_extension("json");
        let value = ignore_not_found(fs::read(&path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?))).unwrap_or_else(|error| {
            let kept = fs::rename(&path, path.with_extension("unreadable")).is_ok();
            tracing::error!(path = %path.display(), %error, kept, "failed to read a checkpoint; drain the node, or pods may share resources");
            T::default()
        });
        let saved = serde_json::to_vec(&value).unwrap_or_default();
        Self { path, value: Mutex::new(value), saved: Mutex::new(saved) }
    }

    /// Changes are durable after [`save`](Self::save).
    pub fn lock(&self) -> MutexGuard<'_, T> {
        self.value.lock()
    }

    /// Replaces the file atomically, unless it is up to date.
    pub fn save(&self) -> Result<(), String> {
        self.write().map_err(|error| format!("failed to write {}: {error}", self.path.display()))
    }

    /// For changes that the next start would repeat, such as a release: a full disk must not keep a pod from being deleted.
    pub fn save_or_log(&self) {
        if let Err(error) = self.save() {
            tracing::warn!(error, "failed to update a checkpoint");
        }
    }

    fn write(&self) -> io::Result<()> {
        let mut saved = self.saved.lock();
        let bytes = serde_json::to_vec(&*self.lock())?;
        if *saved == bytes {
            return Ok(());
        }
        let directory = self.path.parent().ok_or(io::ErrorKind::NotFound)?;
        fs::create_dir_all(directory)?;
        files::replace(&self.path, &bytes, files::PRIVATE)?;
        *saved = bytes;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_survives_and_an_unreadable_file_is_set_aside() {
        let root = tempfile::tempdir().unwrap();
        let open = || Checkpoint::<Vec<u32>>::open(root.path(), "numbers");
        let checkpoint = open();
        checkpoint.save().unwrap();
        assert!(!root.path().join("checkpoints").exists());
        checkpoint.lock().push(7);
        checkpoint.save().unwrap();
        assert_eq!(*open().lock(), [7]);
        fs::write(&checkpoint.path, "[7").unwrap();
        assert!(open().lock().is_empty());
        assert_eq!(fs::read_to_string(root.path().join("checkpoints/numbers.unreadable")).unwrap(), "[7");
    }
}
