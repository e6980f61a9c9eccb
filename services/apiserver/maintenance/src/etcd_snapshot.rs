//! A cluster's objects as kube-apiserver stores them in etcd, for snapshots.
//!
//! ```text
//! /registry/core/nodes/a   "name":"a"},"spec":{…}}
//! /registry/minions/a      {"kind":"Node","apiVersion":"v1","metadata":{"name":"a"},"spec":{…}}
//! ```
//!
//! kube-apiserver recognises JSON in any served version, so no object is converted. It takes the resource version from etcd, as this server does.
//! The version record keeps its key outside `/registry/`, so that an import finds the minor. Otherwise only objects that the Kubernetes API serves
//! are exported:
//!
//! | Left out | Because |
//! |---|---|
//! | Node ports in `/registry/ranges/` | kube-apiserver keeps one bitmap there, which it rebuilds from the Services |
//! | Quota ledgers, write receipts, the policy's version, usage history | Only this server reads them. A ResourceQuota has its usage in its status |
//! | The Secrets that keep kubeconfigs valid | kube-apiserver ignores them, and a revoked kubeconfig must not return with a restore |
//! | Custom resources without a definition | Their kind is unknown |
//! | Values that are not JSON | Lists skip them too, and one would fail kube-apiserver's list |

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use wheelhouse_access::Answer;
use wheelhouse_access::authn::credential;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::{KeyRange, KeyValue, Snapshot};
use wheelhouse_objects::definition::{self, Definition};
use wheelhouse_objects::resource::{Catalogue, ROOT, Resource, api_version};
use wheelhouse_objects::{repair, stored, version};

/// Translates the records of one state.
pub struct Export {
    /// By the prefix of their keys.
    builtin: HashMap<String, Arc<Resource>>,
    /// The stored CustomResourceDefinitions of the same state, by their keys. They are large, so each is parsed at its first object.
    definitions: HashMap<Bytes, (Bytes, OnceLock<Option<Definition>>)>,
}

/// A key and a value of kube-apiserver's etcd.
pub struct Exported {
    pub key: Bytes,
    pub value: Bytes,
}

impl Export {
    /// `catalogue` must be that of the state's minor. The objects of kinds that it lacks are left out.
    pub fn new(catalogue: &Catalogue, state: &Snapshot) -> Self {
        let definitions = state.records(&KeyRange::prefix(definition::PREFIX));
        Self {
            builtin: catalogue.stored_kinds().map(|resource| (resource.key_prefix(""), Arc::clone(resource))).collect(),
            definitions: definitions.map(|record| (record.key.clone(), (record.value.clone(), OnceLock::new()))).collect(),
        }
    }

    /// `None` for a record that is left out.
    pub fn record(&mut self, record: &KeyValue) -> Option<Exported> {
        let key = std::str::from_utf8(&record.key).ok()?;
        if key == version::KEY {
            return Some(Exported { key: record.key.clone(), value: record.value.clone() });
        }
        let (group, rest) = key.strip_prefix(ROOT)?.split_once('/')?;
        let (plural, path) = rest.split_once('/')?;
        let exported = match self.builtin.get(&key[..key.len() - path.len()]) {
            Some(resource) if is_credential(resource, path, record) => return None,
            Some(resource) => builtin(resource, path, record),
            None => custom(group, self.definition(group, plural)?, record),
        };
        exported.inspect_err(|error| tracing::warn!(key, %error, "left an unreadable record out of a snapshot")).ok()
    }

    fn definition(&self, group: &str, plural: &str) -> Option<&Definition> {
        let (value, parsed) = self.definitions.get(&definition::key(plural, group))?;
        parsed.get_or_init(|| Definition::parse(value)).as_ref()
    }
}

/// `path` is `namespace/name`, or the name alone.
fn builtin(resource: &Resource, path: &str, record: &KeyValue) -> Answer<Exported> {
    let readable = repair::readable(resource, &record.value)?.value;
    let mut value = Vec::new();
    stored::push_object(&mut value, &resource.stored_api_version, resource.info().kind, 0, &readable);
    Ok(Exported { key: (resource.etcd_prefix() + path).into(), value: value.into() })
}

/// Custom resources have the same keys in Kubernetes. Each keeps the version that it was written in, so no conversion webhook is called.
fn custom(group: &str, definition: &Definition, record: &KeyValue) -> Answer<Exported> {
    let version = definition.storage_version().ok_or_else(|| Status::internal_error("its definition has no storage version"))?;
    let storage_version = api_version(group, version);
    let readable = repair::readable_custom(&record.value, &storage_version, &definition.names.kind)?;
    let mut value = Vec::new();
    if stored::api_version(&readable).is_some() {
        let kind = serde_json::to_string(&definition.names.kind).map_err(Status::internal_error)?;
        value = [b"{\"kind\":", kind.as_bytes(), b",\"metadata\":{", &readable].concat();
    } else {
        stored::push_object(&mut value, &storage_version, &definition.names.kind, 0, &readable);
    }
    Ok(Exported { key: record.key.clone(), value: value.into() })
}

pub(crate) fn is_credential(resource: &Resource, path: &str, record: &KeyValue) -> bool {
    resource.is("", "secrets")
        && path.strip_prefix("kube-system/").is_some_and(|name| name.starts_with(credential::SECRET_PREFIX))
        && stored::decode(&record.value, "v1", "Secret", 0).is_ok_and(|secret| secret["type"] == credential::SECRET_TYPE)
}
