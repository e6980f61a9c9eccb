//! The names of the images that `wheelhouse image load` put on this node. No registry has them, so the garbage collection keeps them.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::{fs, io};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use wheelhouse_runtime::{files, ignore_not_found};

use crate::cri::Image;

pub(crate) struct Loaded {
    path: PathBuf,
    state: Mutex<State>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct State {
    names: BTreeSet<String>,
}

impl Loaded {
    pub(crate) fn open(path: PathBuf) -> Self {
        let state = ignore_not_found(fs::read(&path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?))).unwrap_or_else(|error| {
            tracing::error!(file = %path.display(), %error, "failed to read the list of loaded images; load them again to keep them");
            State::default()
        });
        Self { path, state: Mutex::new(state) }
    }

    /// The names under which `image` was loaded. An image that a newer build has replaced has none.
    pub(crate) fn names_of<'a>(&self, image: &'a Image) -> Vec<&'a String> {
        let state = self.state.lock();
        image.tags.iter().filter(|tag| state.names.contains(*tag)).collect()
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.state.lock().names.contains(name)
    }

    /// Changes nothing if the file cannot be written.
    pub(crate) fn update(&self, change: impl FnOnce(&mut BTreeSet<String>)) -> io::Result<()> {
        let mut state = self.state.lock();
        let mut next = state.clone();
        change(&mut next.names);
        files::replace(&self.path, serde_json::to_vec(&next)?, files::PRIVATE)?;
        *state = next;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_survive_a_restart_and_a_failed_write_changes_nothing() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("loaded.json");
        Loaded::open(path.clone()).update(|names| names.extend(["a:1".to_owned()])).unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), r#"{"names":["a:1"]}"#);
        let loaded = Loaded::open(path);
        let tags = vec!["a:1".to_owned(), "a:2".to_owned()];
        let image = Image { id: "x".into(), tags, digests: Vec::new(), size: 1, user: Default::default(), pinned: false };
        assert_eq!(loaded.names_of(&image), ["a:1"]);
        directory.close().unwrap();
        assert!(loaded.update(BTreeSet::clear).is_err() && loaded.contains("a:1"));
    }
}
