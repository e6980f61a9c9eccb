//! The name of a copy, and the claims that ask to be filled from one.
//!
//! A claim names the copy as its `dataSourceRef`, like any volume populator's object. A provisioner of an earlier release refuses every data
//! source, so it cannot give such a claim an empty volume.

use std::str::FromStr;

use serde_json::{Value, json};
use wheelhouse_base::ClusterId;

use super::filling::BYTES_ANNOTATION;
use crate::core::persistentvolume::node_disk::is_volume_name;
use crate::framework::backup::remove;

/// The `apiGroup` of a claim's data source that is a copy.
pub const SOURCE_GROUP: &str = "storage.wheelhouse.dev";
/// Its `kind`. The API serves no such objects.
pub const SOURCE_KIND: &str = "VolumeCopy";

/// As text: `CLUSTER.VOLUME.REPOSITORY.NUMBER`.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{cluster}.{volume}.{repository}.{number}")]
pub struct CopyId {
    pub cluster: ClusterId,
    pub volume: String,
    pub repository: i64,
    /// The microsecond of its completion.
    pub number: i64,
}

wheelhouse_base::serde_as_text!(CopyId);

impl CopyId {
    pub fn new(cluster: ClusterId, volume: &str, repository: i64, number: i64) -> Self {
        Self { cluster, volume: volume.to_owned(), repository, number }
    }

    /// The copy that a claim is filled from.
    pub fn source_of(claim: &Value) -> Option<Self> {
        let source = &claim["spec"]["dataSourceRef"];
        source["name"].as_str().filter(|_| source["apiGroup"] == SOURCE_GROUP && source["kind"] == SOURCE_KIND)?.parse().ok()
    }

    /// Makes a new, unbound claim wait for the files of this copy.
    pub fn fill(&self, claim: &mut Value) {
        Self::remove_from(claim);
        for field in ["dataSource", "dataSourceRef"] {
            claim["spec"][field] = json!({"apiGroup": SOURCE_GROUP, "kind": SOURCE_KIND, "name": self});
        }
    }

    /// Reverses [`CopyId::fill`]. Other data sources stay.
    pub(crate) fn remove_from(claim: &mut Value) {
        if Self::source_of(claim).is_some() {
            remove(claim, "/spec", &["dataSource", "dataSourceRef"]);
            remove(claim, "/metadata/annotations", &[BYTES_ANNOTATION]);
        }
    }
}

impl FromStr for CopyId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let [cluster, volume, repository, number] = text.split('.').collect::<Vec<_>>()[..] else { return None };
            Some(Self::new(cluster.parse().ok()?, volume, repository.parse().ok()?, number.parse().ok()?)).filter(|_| is_volume_name(volume))
        };
        parse().ok_or_else(|| format!("{text:?} is not the name of a copy"))
    }
}
