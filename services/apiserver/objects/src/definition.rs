//! Stored CustomResourceDefinitions: their keys, and what they say apart from their schemas.

use bytes::Bytes;
use serde::Deserialize;

use crate::stored;

pub const PREFIX: &str = "/registry/apiextensions.k8s.io/customresourcedefinitions/";

/// The key of a resource's definition.
pub fn key(plural: &str, group: &str) -> Bytes {
    format!("{PREFIX}{plural}.{group}").into()
}

#[derive(Deserialize)]
pub struct Definition {
    pub group: String,
    pub scope: String,
    pub names: Names,
    pub versions: Vec<Version>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Names {
    pub kind: String,
    pub plural: String,
    pub singular: Option<String>,
    pub short_names: Option<Vec<String>>,
    pub categories: Option<Vec<String>>,
}

#[derive(Deserialize)]
pub struct Version {
    pub name: String,
    #[serde(default)]
    storage: bool,
}

impl Definition {
    /// Parses a stored definition, without its schemas.
    pub fn parse(value: &[u8]) -> Option<Self> {
        #[derive(Deserialize)]
        struct Stored {
            spec: Definition,
        }
        let mut json = Vec::new();
        stored::push_item(&mut json, 0, value);
        serde_json::from_slice::<Stored>(&json).ok().map(|stored| stored.spec)
    }

    /// This version need not be served, so the catalogue cannot name it.
    pub fn storage_version(&self) -> Option<&str> {
        self.versions.iter().find(|version| version.storage).map(|version| version.name.as_str())
    }
}
