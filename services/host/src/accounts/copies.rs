//! Copies of the system cluster's objects in one folder of the data directory, from which a host starts while that cluster is down.
//!
//! A copy that cannot be brought up to date is deleted, because it may list a removed member or destination.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use wheelhouse_kinds::fleet::Object;
use wheelhouse_runtime::ignore_not_found;

use crate::directory::{Directory, DirectoryError};

pub(super) struct Copies {
    directory: Directory,
    folder: &'static str,
    /// The copies on disk by key, with their resource versions; `None` for one that is unreadable.
    saved: Mutex<BTreeMap<String, Option<String>>>,
}

impl Copies {
    /// Passes each readable copy to `found`, with its key.
    pub fn load<S, T>(directory: Directory, folder: &'static str, mut found: impl FnMut(&str, Arc<Object<S, T>>)) -> Self
    where
        Object<S, T>: DeserializeOwned,
    {
        let copies = Self { directory, folder, saved: Mutex::default() };
        for entry in std::fs::read_dir(copies.directory.path(folder)).into_iter().flatten().flatten() {
            let name = entry.file_name();
            let Some(key) = name.to_str().and_then(|name| name.strip_suffix(".json")) else { continue };
            let version = match copies.directory.read_json::<Object<S, T>>(&copies.file(key)) {
                Ok(object) => {
                    let version = object.metadata.resource_version.clone();
                    found(key, Arc::new(object));
                    version
                }
                Err(error) => {
                    tracing::warn!(%error, "failed to read the copy of an account's settings; waiting for the system cluster");
                    None
                }
            };
            copies.saved.lock().insert(key.to_owned(), version);
        }
        copies
    }

    /// Writes the copies that are behind, after `trim`, and deletes those that are not wanted. One failure does not hold up the others.
    pub fn save<S, T>(&self, wanted: &BTreeMap<String, Arc<Object<S, T>>>, trim: impl Fn(&mut Object<S, T>)) -> Result<(), DirectoryError>
    where
        Object<S, T>: Clone + Serialize,
    {
        let mut saved = self.saved.lock();
        let mut outcome = Ok(());
        for key in saved.keys().chain(wanted.keys()).cloned().collect::<BTreeSet<_>>() {
            let object = wanted.get(&key).filter(|object| object.metadata.resource_version.is_some());
            if saved.get(&key) == object.map(|object| &object.metadata.resource_version) {
                continue;
            }
            if let Some(object) = object {
                let mut copy = Object::clone(object);
                trim(&mut copy);
                match self.write(&key, &copy) {
                    Ok(()) => {
                        saved.insert(key, copy.metadata.resource_version);
                        continue;
                    }
                    Err(error) => outcome = Err(error),
                }
            }
            match self.delete(&key) {
                Ok(()) => drop(saved.remove(&key)),
                Err(error) => outcome = Err(error),
            }
        }
        outcome
    }

    fn write(&self, key: &str, object: &impl Serialize) -> Result<(), DirectoryError> {
        let folder = self.directory.path(self.folder);
        wheelhouse_rocks::create_dir_durably(&folder).map_err(|source| DirectoryError::Write { path: folder, source })?;
        self.directory.write_json(&self.file(key), object)
    }

    fn delete(&self, key: &str) -> Result<(), DirectoryError> {
        let path = self.directory.path(&self.file(key));
        ignore_not_found(std::fs::remove_file(&path)).map_err(|source| DirectoryError::Write { path, source })
    }

    fn file(&self, key: &str) -> String {
        format!("{}/{key}.json", self.folder)
    }
}
