//! The Kubernetes records of a snapshot file, checked and decrypted.

use std::collections::BTreeMap;
use std::path::Path;

use bytes::Bytes;
use serde_json::Value;
use serde_json::value::RawValue;
use wheelhouse_base::Revision;
use wheelhouse_etcd_file::Contents;
use wheelhouse_objects::version::KEY as VERSION_KEY;
use wheelhouse_schema::{protobuf, struct_catalog};
use wheelhouse_tenant_types::parse;

use super::encryption::{Decryptor, Encrypted};
use crate::error::CliError;
use crate::output::{self, printable};

/// kube-apiserver's default `--etcd-prefix`.
const ROOT: &str = "/registry/";

/// The first bytes of files that users may take for a snapshot.
const OTHER_FORMATS: [(&[u8], &str); 3] = [
    (b"PK\x03\x04", "the file is a zip archive; unzip it first"),
    (b"\x1f\x8b", "the file is compressed; gunzip it first"),
    (b"SQLite format 3", "the file is an SQLite database; restart k3s with --cluster-init to move it to etcd, then run `k3s etcd-snapshot save`"),
];

pub struct Source {
    pub revision: Revision,
    /// By their whole keys, which start with [`ROOT`].
    pub records: BTreeMap<String, Bytes>,
    /// The number of other keys. They stay on this machine: k3s keeps its CAs there.
    pub foreign_keys: usize,
    /// The minor number in the version record of a Wheelhouse cluster.
    pub recorded_minor: Option<u32>,
}

impl Source {
    pub fn read(path: &Path, decryptor: Option<&Decryptor>) -> Result<Self, CliError> {
        let file = std::fs::read(path).map_err(|error| CliError::file(path, error))?;
        Self::parse(&file.into(), decryptor).map_err(|reason| CliError::Failed(format!("{}: {}", path.display(), printable(&reason))))
    }

    fn parse(file: &Bytes, decryptor: Option<&Decryptor>) -> Result<Self, String> {
        if let Some((_, advice)) = OTHER_FORMATS.iter().find(|(magic, _)| file.starts_with(magic)) {
            return Err((*advice).to_owned());
        }
        let Contents { revision, records, has_checksum } = Contents::read(file).map_err(|error| error.to_string())?;
        let mut source = Self { revision, records: BTreeMap::new(), foreign_keys: 0, recorded_minor: None };
        for (key, value) in records {
            if key == VERSION_KEY.as_bytes() {
                // Read as text, because a newer build may have written a version that this one does not know.
                source.recorded_minor = serde_json::from_slice::<Value>(&value).ok().and_then(|record| parse::minor(record["minor"].as_str()?));
                continue;
            }
            let Some(key) = String::from_utf8(key.into()).ok().filter(|key| key.starts_with(ROOT)) else {
                source.foreign_keys += 1;
                continue;
            };
            let value = match Encrypted::parse(&value) {
                Some(encrypted) => encrypted.decrypt(&key, decryptor, is_well_formed)?.into(),
                None if has_checksum || is_well_formed(&value) => value,
                None => return Err(format!("the file is damaged: {key} is neither JSON nor protobuf")),
            };
            source.records.insert(key, value);
        }
        if !source.records.contains_key(&format!("{ROOT}namespaces/default")) {
            return Err(format!("the snapshot is not of a Kubernetes cluster: it lacks the key {ROOT}namespaces/default"));
        }
        if !has_checksum {
            output::hint("warning: the file has no checksum, so damage may go unnoticed; prefer a file from `etcdctl snapshot save`");
        }
        Ok(source)
    }

    /// The object at a key below [`ROOT`]; null if it is missing or unreadable.
    pub fn object(&self, path: &str) -> Value {
        self.records.get(&format!("{ROOT}{path}")).and_then(|value| decode(value)).unwrap_or_default()
    }

    /// The readable objects whose keys start with `prefix`, below [`ROOT`].
    pub fn objects(&self, prefix: &str) -> impl Iterator<Item = Value> {
        let prefix = format!("{ROOT}{prefix}");
        self.records.range(prefix.clone()..).take_while(move |(key, _)| key.starts_with(&prefix)).filter_map(|(_, value)| decode(value))
    }
}

/// The kinds that this command reads have the same fields in v1 as in their beta versions.
fn decode(value: &[u8]) -> Option<Value> {
    let Ok(envelope) = protobuf::open(value) else { return serde_json::from_slice(value).ok() };
    let group = envelope.api_version.split_once('/').map_or("", |(group, _)| group);
    protobuf::decode(envelope.raw, &struct_catalog().kind(group, "v1", &envelope.kind)?.schema).ok()
}

fn is_well_formed(value: &[u8]) -> bool {
    protobuf::open(value).is_ok() || (value.starts_with(b"{") && serde_json::from_slice::<&RawValue>(value).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_formats_are_named() {
        for (file, expected) in [("PK\x03\x04…", "unzip"), ("SQLite format 3\0", "--cluster-init"), ("apiVersion: v1", "not an etcd snapshot")] {
            assert!(Source::parse(&file.into(), None).is_err_and(|error| error.contains(expected)), "{file}");
        }
    }
}
