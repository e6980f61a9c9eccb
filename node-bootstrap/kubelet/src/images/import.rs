//! Puts an uploaded archive into containerd, and removes a loaded image. The CRI has no call for either, so this runs `ctr`.

use std::fs::File;
use std::io;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use serde::Deserialize;
use tokio::process::Command;
use tokio::time::Instant;
use wheelhouse_base::Timestamp;

use super::uploads::UploadError;
use super::{Credential, Images};
use crate::cri::{CriError, Image, Runtime};

/// Enough to unpack tens of gigabytes.
const CTR_TIMEOUT: Duration = Duration::from_secs(30 * 60);
/// containerd's CRI plugin learns of `ctr`'s changes from events.
const VISIBLE_TIMEOUT: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(50);

/// An image that an archive must yield.
#[derive(Debug, Deserialize)]
pub(crate) struct Expected {
    /// With its registry and tag.
    pub name: String,
    /// The digest of its configuration.
    pub id: String,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum ImportError {
    #[error("only containerd can load images, and this node runs {0}")]
    OtherRuntime(String),
    #[error("{0} was not loaded on this node")]
    NotLoaded(String),
    #[error("failed to run ctr, which comes with containerd: {0}")]
    Start(io::Error),
    #[error("{0}")]
    Ctr(String),
    #[error("containerd does not show the change of {0}")]
    Invisible(String),
    #[error("failed to save the list of loaded images: {0}")]
    Record(io::Error),
    #[error("the container runtime failed: {0}")]
    Runtime(#[from] CriError),
    #[error(transparent)]
    Upload(#[from] UploadError),
}

pub(crate) struct Importer<'a> {
    pub images: &'a Images,
    pub runtime: &'a Runtime,
    pub socket: &'a Path,
}

impl Importer<'_> {
    pub(crate) async fn check_runtime(&self) -> Result<(), ImportError> {
        let version = self.runtime.version().await?;
        if version.starts_with("containerd:") { Ok(()) } else { Err(ImportError::OtherRuntime(version)) }
    }

    /// Imports an upload. A repeated call waits for the first, and succeeds if that did.
    pub(crate) async fn import(&self, upload: &str, size: u64, expected: &[Expected], now: Timestamp) -> Result<(), ImportError> {
        let _only = self.images.importing.lock().await;
        let archive = match self.images.uploads.take(upload, size) {
            Err(UploadError::Incomplete { has: 0, .. }) if self.has_all(expected).await? => return Ok(()),
            archive => archive?,
        };
        // Before the import, because a node that is short of disk removes an unused image at once.
        let loaded = &self.images.loaded;
        let new: Vec<&String> = expected.iter().map(|image| &image.name).filter(|name| !loaded.contains(name)).collect();
        loaded.update(|names| names.extend(new.iter().copied().cloned())).map_err(ImportError::Record)?;
        if let Err(error) = self.ctr(&["import", "-"], Some(archive)).await {
            let _ = loaded.update(|names| names.retain(|name| !new.contains(&name)));
            return Err(error);
        }
        for Expected { name, id } in expected {
            let image = self.wait_for(name, |image| image.is_some_and(|image| image.id == *id)).await?;
            // Every pod may use it, even if it was once pulled with a secret.
            self.images.records.finish(name, &Credential::default(), image.as_ref(), now);
        }
        Ok(())
    }

    /// Removes the name, and the image too unless it has another name or a container.
    pub(crate) async fn remove(&self, name: &str) -> Result<(), ImportError> {
        let _only = self.images.importing.lock().await;
        if !self.images.loaded.contains(name) {
            return Err(ImportError::NotLoaded(name.to_owned()));
        }
        if let Some(image) = self.runtime.image(name).await? {
            let is_used = self.runtime.containers(None).await?.iter().any(|container| container.image_ref == image.id);
            // The CRI removes an image with all its names.
            if is_used || image.tags.len() > 1 {
                self.ctr(&["remove", "--", name], None).await?;
            } else {
                self.runtime.remove_image(&image.id).await?;
            }
            self.wait_for(name, |image| image.is_none()).await?;
        }
        self.images.loaded.update(|names| names.retain(|known| known != name)).map_err(ImportError::Record)
    }

    async fn has_all(&self, expected: &[Expected]) -> Result<bool, CriError> {
        let images = self.runtime.images().await?;
        let has = |Expected { name, id }: &Expected| images.iter().any(|image| image.id == *id && self.images.loaded.names_of(image).contains(&name));
        Ok(expected.iter().all(has))
    }

    async fn wait_for(&self, name: &str, is_right: impl Fn(Option<&Image>) -> bool) -> Result<Option<Image>, ImportError> {
        let deadline = Instant::now() + VISIBLE_TIMEOUT;
        while Instant::now() < deadline {
            let image = self.runtime.image(name).await?;
            if is_right(image.as_ref()) {
                return Ok(image);
            }
            tokio::time::sleep(POLL).await;
        }
        Err(ImportError::Invisible(name.to_owned()))
    }

    async fn ctr(&self, arguments: &[&str], input: Option<File>) -> Result<(), ImportError> {
        let mut command = Command::new("ctr");
        command.arg("--address").arg(self.socket).args(["--namespace", "k8s.io", "images"]).args(arguments);
        command.stdin(input.map_or_else(Stdio::null, Stdio::from)).kill_on_drop(true);
        let timed_out = |_| ImportError::Ctr(format!("ctr did not finish within {} minutes", CTR_TIMEOUT.as_secs() / 60));
        let ended = tokio::time::timeout(CTR_TIMEOUT, command.output()).await.map_err(timed_out)?.map_err(ImportError::Start)?;
        if ended.status.success() {
            return Ok(());
        }
        // Warnings come first.
        let errors = String::from_utf8_lossy(&ended.stderr);
        Err(ImportError::Ctr(errors.lines().rfind(|line| !line.is_empty()).map_or_else(|| format!("ctr ended with {}", ended.status), str::to_owned)))
    }
}
