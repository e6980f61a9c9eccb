//! What a node's agent and a replica exchange about copies. Paths are below [`PATH`], and only nodes may call them.
//!
//! | Request | Body | Response |
//! |---|---|---|
//! | `POST copy/VOLUME/begin` | | A [`Ticket`], or `null` if no order is open |
//! | `GET`, `POST copy/VOLUME/FILE` | A file of restic's | The file, or a part of it with `?offset=N&length=N` |
//! | `GET copy/VOLUME/FOLDER/` | | Its [`Listed`] files |
//! | `POST copy/VOLUME/end` | A [`Report`] | |
//! | `POST restore/VOLUME/begin` | | A [`Source`] |
//! | `GET restore/VOLUME/FILE`, `FOLDER/` | | As for a copy, but only what that copy had |
//!
//! A restore is requested like a [new volume](crate::core::persistentvolume::node_disk), with the word [`RESTORE`].

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::{Deserialize, Serialize};

use crate::core::persistentvolume::node_disk::{is_volume_name, request_key};

pub const PATH: &str = "/wheelhouse/volumes/";
/// With a volume's name, a Node annotation that has the number of its latest order. It stays while further orders will follow.
pub const ORDER_PREFIX: &str = "copy.volumes.wheelhouse.dev/";
/// The request for a volume with the files of a copy. The reply is `created`.
pub const RESTORE: &str = "restore";
/// The largest file of a repository. restic aims at 8 MiB, and exceeds that for a directory with very many entries.
pub const MAX_FILE_BYTES: usize = 64 << 20;

/// Permission to upload one copy.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Ticket {
    pub order: u64,
    pub password: String,
    /// The agent must initialize the repository.
    pub is_new: bool,
    /// Pods are not paused.
    pub is_live: bool,
    /// It is the [last copy](super::departure): it must fail if a pod uses the volume, and must not fail for lack of room for a mirror.
    #[serde(default)]
    pub is_last: bool,
}

/// The result of an order.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Report {
    pub order: u64,
    pub result: Result<Done, String>,
}

/// A copy that restic has uploaded.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Done {
    /// Its snapshot, and the keys and indexes that restic has used, such as `index/ID`.
    pub files: Vec<String>,
    pub bytes: u64,
    /// What the files took on the node's disk. An agent of 0.5.0 does not say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_bytes: Option<u64>,
    pub uploaded_bytes: u64,
    pub pause_millis: u64,
    /// The time since the volume had these files.
    pub age_seconds: u64,
}

/// Permission to download one copy.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Source {
    pub password: String,
    pub snapshot: String,
    pub bytes: u64,
}

/// An entry of a listing, as in version 2 of restic's REST protocol.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Listed {
    pub name: String,
    pub size: u64,
}

/// The number of each volume's latest order.
pub fn orders(node: &ObjectMeta) -> BTreeMap<String, u64> {
    let parse = |(key, number): (&String, &String)| {
        let volume = key.strip_prefix(ORDER_PREFIX).filter(|name| is_volume_name(name))?;
        Some((volume.to_owned(), number.parse().ok()?))
    };
    node.annotations.iter().flatten().filter_map(parse).collect()
}

/// The volumes that a Node is asked to restore, each with the reason why its last attempt failed.
pub fn restores(node: &ObjectMeta) -> BTreeMap<&str, Option<&str>> {
    let prefix = request_key("");
    let requests = node.annotations.iter().flatten().filter_map(|(key, value)| {
        let volume = key.strip_prefix(&prefix).filter(|name| is_volume_name(name))?;
        let (word, error) = value.split_once(": ").map_or((value.as_str(), None), |(word, error)| (word, Some(error)));
        (word == RESTORE).then_some((volume, error))
    });
    requests.collect()
}
