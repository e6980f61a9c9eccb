//! The selected objects of a cluster at one moment.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_base::{Moment, Point};
use wheelhouse_kinds::backup::Meaning;
use wheelhouse_mvcc::{KeyValue, Snapshot};
use wheelhouse_objects::reads::linearizable;
use wheelhouse_objects::{budget, definition, repair, stored, version};
use wheelhouse_runtime::budget::{Account, Charge};

use super::selection::Selection;
use super::types::{ObjectType, Types};
use super::{RecallError, Recalled, Request};
use crate::etcd_snapshot::is_credential;

/// What a request holds for each object besides its record: a place in a list, and its uid and owners while the list is sorted.
const BYTES_PER_OBJECT: usize = 256;

pub struct State {
    pub point: Point,
    pub snapshot: Snapshot,
    /// Lacks custom resources if the selection cannot include any.
    pub types: Types,
    /// The memory of a snapshot from the archive. One from the store shares its records with the store.
    charge: Option<Charge>,
}

impl State {
    pub async fn current(request: &Request<'_>, selection: &Selection) -> Answer<Self> {
        let snapshot = linearizable(request.cluster.store).await?.without_history();
        let builtin = Types::builtin(request.cluster.catalogue_of(&snapshot)?);
        let types = if selection.needs_definitions(&builtin) { builtin.with_definitions(&snapshot) } else { builtin };
        Ok(Self { point: Point { revision: snapshot.revision(), time: request.cluster.clock.now() }, snapshot, types, charge: None })
    }

    /// Reads the selection, and the keys under `extra`, from the archive.
    ///
    /// The kinds follow from the minor and the definitions of that moment. Those of `now` are nearly always the same, so one read suffices.
    pub async fn recall(request: &Request<'_>, moment: Moment, selection: &Selection, now: &Types, extra: &[Bytes]) -> Answer<Self> {
        let disabled = || RecallError::Unreachable("this service has no archive, so past states cannot be read".to_owned());
        let past = request.past.ok_or_else(disabled)?;
        let builtin = Types::builtin(request.cluster.catalogue_of(&request.cluster.store.snapshot())?);
        let record = [Bytes::from_static(version::KEY.as_bytes())];
        let definitions = selection.needs_definitions(&builtin).then(|| Bytes::from_static(definition::PREFIX.as_bytes()));
        let prefixes = |types: &Types| -> BTreeSet<Bytes> {
            selection
                .ranges(types)
                .into_iter()
                .map(|(_, range)| range.start)
                .chain(definitions.clone())
                .chain(extra.iter().cloned())
                .chain(record.clone())
                .collect()
        };

        let guessed = prefixes(now);
        let mut recalled = past.recall(moment, &Vec::from_iter(guessed.iter().cloned())).await?;
        let builtin = Types::builtin(request.cluster.catalogue_of(&recalled.state)?);
        let types = if definitions.is_some() { builtin.with_definitions(&recalled.state) } else { builtin };
        let needed = prefixes(&types);
        if !needed.is_subset(&guessed) {
            let same = Moment::Revision(recalled.point.revision);
            drop(recalled);
            recalled = past.recall(same, &Vec::from_iter(needed)).await?;
        }
        let Recalled { point, state, charge } = recalled;
        Ok(Self { point, snapshot: state, types, charge })
    }

    /// The selected objects by kind and name, without kubeconfig credentials, and a charge for the list.
    pub fn objects(&self, selection: &Selection, account: &Account) -> Answer<(Vec<Stored>, Charge)> {
        let ranges = selection.ranges(&self.types);
        let count: usize = ranges.iter().map(|(_, range)| self.snapshot.records(range).count()).sum();
        if count * BYTES_PER_OBJECT > account.limit() {
            return Err(
                RecallError::TooLarge(format!("{count} objects exceed the cluster's memory budget; select a namespace or fewer kinds")).into()
            );
        }
        let charge = account.try_charge(count * BYTES_PER_OBJECT).map_err(budget::too_many_requests)?;
        let objects = ranges.iter().flat_map(|(of, range)| self.snapshot.records(range).map(|record| Stored::new(of, record)));
        Ok((objects.filter(|object| !object.is_credential()).collect(), charge))
    }

    /// Drops the snapshot, and returns a charge for `kept`. A slow client keeps them in memory after the store has replaced them.
    pub fn into_charge<'a>(self, kept: impl Iterator<Item = &'a Stored>, account: &Account) -> Charge {
        self.charge.unwrap_or_else(|| budget::charge_records(kept.map(|object| object.record.value.len()).sum(), account))
    }
}

/// An object as the store holds it.
#[derive(Clone)]
pub struct Stored {
    pub of: Arc<ObjectType>,
    pub record: Arc<KeyValue>,
}

impl Stored {
    pub fn new(of: &Arc<ObjectType>, record: &Arc<KeyValue>) -> Self {
        Self { of: Arc::clone(of), record: Arc::clone(record) }
    }

    pub fn find(of: &Arc<ObjectType>, snapshot: &Snapshot, namespace: &str, name: &str) -> Option<Self> {
        snapshot.get(of.key(namespace, name).as_bytes()).map(|record| Self::new(of, record))
    }

    /// Empty for a cluster-scoped object.
    pub fn namespace(&self) -> &str {
        self.path().split_once('/').map_or("", |(namespace, _)| namespace)
    }

    pub fn name(&self) -> &str {
        self.path().split_once('/').map_or(self.path(), |(_, name)| name)
    }

    /// A custom resource keeps the version that it was written in, so no conversion webhook is called.
    pub fn api_version(&self) -> &str {
        stored::api_version(&self.record.value).unwrap_or(&self.of.api_version)
    }

    /// The whole object. `None` for a value that is not JSON, which lists skip too.
    pub fn decode(&self) -> Option<Value> {
        let readable = match &self.of.builtin {
            Some(resource) => repair::readable(resource, &self.record.value).map(|readable| readable.value),
            None => repair::readable_custom(&self.record.value, &self.of.api_version, &self.of.kind),
        };
        let object = readable.ok().and_then(|value| stored::decode(&value, &self.of.api_version, &self.of.kind, self.record.mod_revision).ok());
        if object.is_none() {
            tracing::warn!(key = %String::from_utf8_lossy(&self.record.key), "skipped an unreadable record");
        }
        object
    }

    pub fn meaning(&self) -> Meaning {
        stored::meaning(&self.of.backup, &self.record.value)
    }

    fn is_credential(&self) -> bool {
        self.of.builtin.as_ref().is_some_and(|resource| is_credential(resource, self.path(), &self.record))
    }

    /// `namespace/name`, or the name alone.
    fn path(&self) -> &str {
        std::str::from_utf8(&self.record.key[self.of.prefix.len()..]).unwrap_or_default()
    }
}
