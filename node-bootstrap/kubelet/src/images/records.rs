//! Records which pull secrets fetched each image, so that a pod without them cannot run it from the node's cache (KEP-2535).
//!
//! An image without a record was preloaded, and every pod may use it. An image appears in the runtime before its pull returns, so each pull with a
//! secret first writes an intent. Unrecorded images of a repository with an intent must be pulled again, also after a crash.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::{fs, io};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use wheelhouse_base::Timestamp;
use wheelhouse_runtime::{files, ignore_not_found};

use super::keyring::{Credential, repository};
use crate::cri::Image;

/// Proofs kept per image. A secret whose proof was dropped costs one more request to the registry.
const MAX_PROOFS: usize = 200;

pub struct Records {
    path: PathBuf,
    state: Mutex<State>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct State {
    /// The file was unreadable once, so an image without a record may be private.
    damaged: bool,
    /// The number of unfinished pulls by repository.
    intents: BTreeMap<String, u64>,
    /// By image id.
    images: BTreeMap<String, Record>,
}

#[derive(Default, Serialize, Deserialize)]
struct Record {
    public: bool,
    proofs: Vec<String>,
    /// Seconds since the epoch.
    updated: i64,
}

impl Records {
    pub fn open(path: PathBuf) -> Self {
        let state = ignore_not_found(fs::read(&path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?))).unwrap_or_else(|error| {
            tracing::error!(file = %path.display(), %error, "failed to read the image pull records; every image is pulled again");
            State { damaged: true, ..State::default() }
        });
        Self { path, state: Mutex::new(state) }
    }

    /// Whether a pod with these credentials may use the image without a pull.
    pub fn allow(&self, image: &Image, credentials: &[Credential]) -> bool {
        let state = self.state.lock();
        match state.images.get(&image.id) {
            Some(record) => record.public || credentials.iter().flat_map(|credential| &credential.proofs).any(|proof| record.proofs.contains(proof)),
            None => state.is_preloaded(image),
        }
    }

    /// Writes the intent. The pull must not start if this fails.
    pub fn begin(&self, name: &str, credential: &Credential) -> io::Result<()> {
        if credential.proofs.is_empty() {
            return Ok(());
        }
        let mut state = self.state.lock();
        *state.intents.entry(repository(name)).or_default() += 1;
        self.save(&state).inspect_err(|_| state.remove_intent(name))
    }

    /// Replaces the intent with the result: the image, or `None` if the registry refused the pull.
    pub fn finish(&self, name: &str, credential: &Credential, pulled: Option<&Image>, now: Timestamp) {
        let mut state = self.state.lock();
        if let Some(image) = pulled {
            let public = state.is_preloaded(image);
            let record = state.images.entry(image.id.clone()).or_insert(Record { public, ..Record::default() });
            record.public |= credential.proofs.is_empty();
            record.proofs.retain(|proof| !credential.proofs.contains(proof));
            record.proofs.splice(..0, credential.proofs.iter().cloned());
            record.proofs.truncate(MAX_PROOFS);
            record.updated = now.as_secs();
        }
        if !credential.proofs.is_empty() {
            state.remove_intent(name);
        }
        if let Err(error) = self.save(&state) {
            tracing::warn!(file = %self.path.display(), %error, "failed to save the image pull records");
        }
    }

    /// Drops the records of images that are missing from a list requested at `listed`. The next pull saves the change.
    pub fn prune(&self, images: &[Image], listed: Timestamp) {
        let present: BTreeSet<&String> = images.iter().map(|image| &image.id).collect();
        self.state.lock().images.retain(|id, record| present.contains(id) || record.updated >= listed.as_secs());
    }

    fn save(&self, state: &State) -> io::Result<()> {
        files::replace(&self.path, serde_json::to_vec(state)?, files::PRIVATE)
    }
}

impl State {
    /// Whether an image without a record reached the node in some other way than by an unfinished pull.
    fn is_preloaded(&self, image: &Image) -> bool {
        let mut names = image.tags.iter().chain(&image.digests);
        !self.damaged && (self.intents.is_empty() || names.any(|name| !self.intents.contains_key(&repository(name))))
    }

    fn remove_intent(&mut self, name: &str) {
        self.intents.entry(repository(name)).and_modify(|count| *count = count.saturating_sub(1));
        self.intents.retain(|_, count| *count > 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_secs(100);

    fn image(name: &str) -> Image {
        Image { id: name.into(), tags: vec![repository(name) + ":1"], digests: Vec::new(), size: 1, user: Default::default(), pinned: false }
    }

    fn secret(hash: &str, uid: &str) -> Credential {
        Credential { auth: None, proofs: vec![hash.into(), uid.into()] }
    }

    #[test]
    fn private_image_needs_the_same_login_or_secret_across_restarts() {
        let directory = tempfile::tempdir().unwrap();
        let reopen = || Records::open(directory.path().join("records"));
        let (records, app) = (reopen(), image("app"));
        records.begin("app:1", &secret("h", "u")).unwrap();
        assert!(!reopen().allow(&app, &[]), "a crash during the pull");
        assert!(reopen().allow(&image("preloaded"), &[]));
        records.finish("app:1", &secret("h", "u"), Some(&app), NOW);
        records.prune(&[], NOW);
        assert!(!records.allow(&app, &[]), "the list may predate the pull");
        let allowed = [secret("h", "copy"), secret("rotated", "u"), secret("x", "y")].map(|credential| reopen().allow(&app, &[credential]));
        assert_eq!(allowed, [true, true, false]);
        records.finish("app:1", &Credential::default(), Some(&app), NOW);
        assert!(reopen().allow(&app, &[]), "an anonymous pull makes it public");
    }

    #[test]
    fn refused_pull_restricts_nothing_and_damaged_file_restricts_everything() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("records");
        let records = Records::open(path.clone());
        records.begin("app", &secret("h", "u")).unwrap();
        records.finish("app", &secret("h", "u"), None, NOW);
        assert!(records.allow(&image("app"), &[]));
        fs::write(&path, "{").unwrap();
        assert!(!Records::open(path).allow(&image("app"), &[]));
    }
}
