//! The protocol between the node-disk provisioner and the node agent.
//!
//! ```text
//! provisioner writes   create      delete      discard
//! agent replies        created     deleted     deleted      or "<request>: <error>" while it retries
//! ```
//!
//! Each pending request is one annotation on the Node, which the provisioner removes after the reply. A node can modify only its own Node, so it needs
//! no permission on claims or volumes and cannot affect those of another node.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

/// The `provisioner` of StorageClasses whose volumes are directories on a node.
pub const PROVISIONER: &str = "wheelhouse.dev/node-disk";
/// Node label, `true` if the node accepts new volumes.
pub const ENABLED_LABEL: &str = "storage.wheelhouse.dev/node-disk";
/// Node annotation with the absolute path of the directory that holds the volumes.
pub const DIRECTORY_ANNOTATION: &str = "storage.wheelhouse.dev/directory";
const REQUEST_PREFIX: &str = "volumes.wheelhouse.dev/";
pub(crate) const VOLUME_PREFIX: &str = "pvc-";

/// The state of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Create,
    Created,
    /// Move the directory to the node's [trash](super::trash).
    Delete,
    /// Remove the directory only if it is empty: the claim disappeared before it had a volume.
    Discard,
    Deleted,
}

impl Step {
    const ALL: [Self; 5] = [Self::Create, Self::Created, Self::Delete, Self::Discard, Self::Deleted];

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Created => "created",
            Self::Delete => "delete",
            Self::Discard => "discard",
            Self::Deleted => "deleted",
        }
    }

    /// The annotation value that reports a failed attempt at this step.
    pub fn failed(self, error: &str) -> String {
        format!("{}: {error}", self.as_str())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Request<'a> {
    pub step: Step,
    /// Why the agent's last attempt failed.
    pub error: Option<&'a str>,
}

/// The name of a claim's PersistentVolume and of its directory.
pub fn volume_name(claim_uid: &str) -> String {
    format!("{VOLUME_PREFIX}{claim_uid}")
}

/// The inverse of [`volume_name`].
pub fn claim_uid(volume: &str) -> Option<&str> {
    volume.strip_prefix(VOLUME_PREFIX)
}

/// Whether [`volume_name`] can return this name. Such a name is a single path component.
pub fn is_volume_name(name: &str) -> bool {
    claim_uid(name).is_some_and(|uid| uid.len() <= 36 && uid.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-'))
}

/// The key of the Node annotation that holds a volume's request.
pub fn request_key(volume: &str) -> String {
    format!("{REQUEST_PREFIX}{volume}")
}

/// A Node's requests by volume name, without malformed ones.
pub fn requests(node: &ObjectMeta) -> BTreeMap<&str, Request<'_>> {
    let parsed = node.annotations.iter().flatten().filter_map(|(key, value)| {
        let volume = key.strip_prefix(REQUEST_PREFIX).filter(|name| is_volume_name(name))?;
        let (word, error) = value.split_once(": ").map_or((value.as_str(), None), |(word, error)| (word, Some(error)));
        let step = Step::ALL.into_iter().find(|step| step.as_str() == word)?;
        Some((volume, Request { step, error }))
    });
    parsed.collect()
}
