//! Turns a record of kube-apiserver's etcd into a transaction of this store: the reverse of [`crate::etcd_snapshot`].
//!
//! ```text
//! /registry/minions/a   k8s\0…   --decode--> skip? --default--> validate --allocate-->   /registry/core/nodes/a   "name":"a"},…
//! ```
//!
//! Admission does not run, and the object keeps its uid, status and managed fields. Quota usage is not written: the first write to a namespace
//! without a ledger counts its objects.

use std::collections::HashMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use serde::Deserialize;
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_base::limits::MAX_VALUE_BYTES;
use wheelhouse_kinds::framework::cluster_state::{ClusterContext, Reservation};
use wheelhouse_kinds::framework::service_network::ServiceNetwork;
use wheelhouse_meta::Status;
use wheelhouse_meta::object::{Object, fill_system_fields};
use wheelhouse_mvcc::{Snapshot, Txn};
use wheelhouse_objects::cluster_state::State;
use wheelhouse_objects::definition::{self, Definition};
use wheelhouse_objects::definition_limit::DefinitionLimit;
use wheelhouse_objects::resource::{Catalogue, ROOT, Resource};
use wheelhouse_objects::{repair, stored};
use wheelhouse_schema::{FieldValidation, Schema, Wording, decode, decode_value, protobuf};

use super::custom::{self, check_identity};
use super::{skip, validate, versions};

/// The objects of these groups count against [`wheelhouse_objects::definition_limit`].
pub const COMPILED_GROUPS: [&str; 2] = ["admissionregistration.k8s.io", "apiextensions.k8s.io"];

/// A message may quote a whole value.
const MAX_MESSAGE_CHARS: usize = 500;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Record {
    pub key: String,
    /// Decrypted, in base64.
    value: String,
}

/// The cluster that receives the records.
#[derive(Clone, Copy)]
pub struct Target<'a> {
    pub catalogue: &'a Catalogue,
    pub services: &'a ServiceNetwork,
    pub definition_limit: &'a DefinitionLimit,
    pub now: Timestamp,
}

pub enum Outcome {
    Write(Txn),
    Skip(String),
}

/// Translates the records of one batch. Definitions, ServiceCIDRs and IPAddresses must have arrived in an earlier one.
pub struct Translator<'a> {
    target: Target<'a>,
    state: &'a Snapshot,
    /// Each stored resource with the prefix of its keys in etcd.
    builtin: Vec<(String, &'a Resource)>,
    definitions: HashMap<Bytes, Option<Definition>>,
    /// What the batch adds to the size of the cluster's definitions.
    compiled_bytes: usize,
}

impl<'a> Translator<'a> {
    pub fn new(target: Target<'a>, state: &'a Snapshot) -> Self {
        let builtin = target.catalogue.stored_kinds().map(|resource| (resource.etcd_prefix(), &**resource)).collect();
        Self { target, state, builtin, definitions: HashMap::new(), compiled_bytes: 0 }
    }

    /// Fails with the reason why the record is invalid.
    pub fn record(&mut self, record: &Record) -> Result<Outcome, String> {
        self.raw(&record.key, &STANDARD.decode(&record.value).map_err(|_| "the value is not base64")?)
    }

    /// The same for a value as it is in etcd.
    pub fn raw(&mut self, key: &str, value: &[u8]) -> Result<Outcome, String> {
        self.translate(key, value).map_err(|message| message.chars().take(MAX_MESSAGE_CHARS).collect())
    }

    fn translate(&mut self, key: &str, value: &[u8]) -> Result<Outcome, String> {
        let relative = key.strip_prefix(ROOT).ok_or(format!("the key does not start with {ROOT}"))?;
        let (folder, rest) = relative.split_once('/').unwrap_or((relative, ""));
        if let Some(reason) = skip::folder(folder) {
            return Ok(Outcome::Skip(reason.to_owned()));
        }
        if let Some((resource, path)) = self.builtin.iter().find_map(|(prefix, resource)| Some((*resource, key.strip_prefix(prefix)?))) {
            return skip::kind(resource).map_or_else(|| self.builtin(resource, path, value), |reason| Ok(Outcome::Skip(reason)));
        }
        // Only the keys of custom resources start with a group, which has a dot.
        let Some((plural, path)) = rest.split_once('/').filter(|_| folder.contains('.')) else {
            return Ok(Outcome::Skip(format!("{folder}, which this service does not serve")));
        };
        match self.definition(folder, plural) {
            Some(definition) => put(key.to_owned().into(), custom::translate(definition, path, value)?).map(Outcome::Write),
            None => Ok(Outcome::Skip(format!("{plural}.{folder}, which have no definition"))),
        }
    }

    fn definition(&mut self, group: &str, plural: &str) -> Option<&Definition> {
        // Its objects would land on the keys of the built-in kind.
        if self.target.catalogue.stored(group, plural).is_some() {
            return None;
        }
        let parse = |key: &Bytes| Definition::parse(&self.state.get(key)?.value);
        self.definitions.entry(definition::key(plural, group)).or_insert_with_key(parse).as_ref()
    }

    fn builtin(&mut self, resource: &Resource, path: &str, value: &[u8]) -> Result<Outcome, String> {
        let (object, wording) = self.decode(resource, value)?;
        if let Some(reason) = skip::object(resource, &object) {
            return Ok(Outcome::Skip(reason.to_owned()));
        }
        check_identity(&object, path)?;
        validate::check(resource, &object, self.target.now)?;

        let key = resource.key(object.namespace(), object.name());
        let value = stored::encode_worded(&object, &wording, &resource.stored_schema);
        let value = repair::prune(resource, &value).map_err(|error| error.to_string())?.unwrap_or(value);
        if COMPILED_GROUPS.contains(&resource.info().group) && self.state.get(&key).is_none() {
            self.target.definition_limit.check(resource, &key, self.compiled_bytes + value.len(), self.state).map_err(message)?;
            self.compiled_bytes += value.len();
        }
        self.allocate(resource, &object, put(key, value)?).map(Outcome::Write)
    }

    /// Returns the object in the stored version, with today's defaults.
    fn decode(&self, resource: &Resource, value: &[u8]) -> Result<(Value, Wording), String> {
        let (served, mut object, wording) = if value.starts_with(protobuf::MAGIC) {
            let envelope = protobuf::open(value).map_err(|error| error.to_string())?;
            let served = self.version(resource, &envelope.api_version, &envelope.kind)?;
            let (object, wording) = protobuf::decode_worded(envelope.raw, &served.schema).map_err(|error| error.to_string())?;
            (served, object, wording)
        } else {
            let mut object = decode(value, &Schema::Any, FieldValidation::Ignore).map_err(|error| error.to_string())?.value;
            if object["apiVersion"] == versions::DEFINITIONS_V1BETA1 {
                versions::upgrade_definition(&mut object)?;
                object["apiVersion"] = resource.api_version.as_str().into();
            }
            let served = self.version(resource, object["apiVersion"].as_str().unwrap_or_default(), object["kind"].as_str().unwrap_or_default())?;
            let object = decode_value(object, &served.schema, FieldValidation::Ignore).map_err(|error| error.to_string())?.value;
            (served, object, if served.embeds() { Wording::of_json(value, &served.schema) } else { Wording::default() })
        };
        object["apiVersion"] = served.api_version.as_str().into();
        object["kind"] = served.info().kind.into();
        served.default(&mut object);
        served.to_stored(&mut object);
        Ok((object, wording))
    }

    /// The served version that decodes a record of `resource`.
    fn version<'r>(&'r self, resource: &'r Resource, api_version: &str, kind: &str) -> Result<&'r Resource, String> {
        if kind != resource.info().kind {
            return Err(format!("it has the kind {kind:?}, and its key says {}", resource.info().kind));
        }
        let mut served = self.target.catalogue.resources().iter().filter(|served| served.storage_index == resource.storage_index);
        let served = served.find(|served| served.api_version == api_version).map(|served| &**served);
        served.or(versions::is_compatible(api_version, kind).then_some(resource)).ok_or_else(|| {
            format!("it is stored as {api_version}, which is too old; rewrite it with `kubectl get -o json | kubectl replace -f -` and save a new snapshot")
        })
    }

    /// Adds the records of the addresses and node ports that the object has. An imported IPAddress stays as it is.
    fn allocate(&self, resource: &Resource, object: &Value, mut txn: Txn) -> Result<Txn, String> {
        let Some(allocator) = resource.strategy().allocator else { return Ok(txn) };
        // The source may have had another range of node ports, and its Services keep theirs.
        let network = ServiceNetwork { first_node_port: 1, last_node_port: u16::MAX, ..self.target.services.clone() };
        let now = self.target.now;
        // The source has already decided which Service has each address and port.
        let state = State { snapshot: self.state, ignores_reservations: true };
        let cx = ClusterContext { state: &state, namespace: object.namespace(), network: &network, now, seed: 0, dry_run: false };
        let mut allocated = object.clone();
        let reservations = allocator.adopt(&mut allocated, cx).map_err(message)?;
        if allocator.release(&allocated) != allocator.release(object) {
            return Err("it lacks a cluster IP or a node port".to_owned());
        }
        for reservation in reservations {
            match reservation {
                Reservation::Acquire { key, holder } => txn = txn.put(key, holder),
                Reservation::AcquireObject { key, mut object } if self.state.get(key.as_bytes()).is_none() => {
                    fill_system_fields(&mut object, &uuid::Uuid::new_v4().to_string(), now);
                    txn = txn.put(key, stored::encode(&object));
                }
                _ => {}
            }
        }
        Ok(txn)
    }
}

fn put(key: Bytes, value: Bytes) -> Result<Txn, String> {
    match key.len() + value.len() {
        bytes if bytes > MAX_VALUE_BYTES => Err(format!("it takes {bytes} bytes as JSON, and the limit is {MAX_VALUE_BYTES}")),
        _ => Ok(Txn::default().put(key, value)),
    }
}

fn message(status: Box<Status>) -> String {
    status.message
}
