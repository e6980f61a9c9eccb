//! Who wrote the objects of a diff, from the receipts and restores between its two moments.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use serde_json::{Value, json};
use wheelhouse_access::Answer;
use wheelhouse_access::audit::Receipt;
use wheelhouse_base::{Moment, Revision, rfc3339};
use wheelhouse_mvcc::KeyValue;
use wheelhouse_objects::budget;
use wheelhouse_runtime::budget::Charge;

use super::Request;
use super::rewinds::Rewind;
use super::state::Stored;
use super::types::Types;
use crate::backup::receipts::{Committed, receipt_of, replay};

/// The latest authors that a diff names for each object.
const MAX_AUTHORS: usize = 10;

/// What holding one costs besides its receipt.
const BYTES_PER_AUTHOR: usize = 64;

/// Authors need every segment between the two moments, which for a busy cluster is far more than the two states.
const TIMEOUT: Duration = Duration::from_secs(15);

/// The last writes of each key, oldest first.
pub struct Authors(HashMap<Bytes, VecDeque<Committed>>);

impl Authors {
    /// Reads the writes of `objects` between two revisions, in either order. Also returns the charge for their memory.
    ///
    /// A diff is of use without authors, so a failure is only a warning. A partial result would pass for the latest writes.
    pub async fn read(request: &Request<'_>, objects: &[&Stored], from: Revision, to: Revision) -> (Self, Charge) {
        let why = match tokio::time::timeout(TIMEOUT, Self::try_read(request, objects, from, to)).await {
            Ok(Ok(read)) => return read,
            Ok(Err(status)) => status.message,
            Err(_) => "reading them took too long; compare moments that are closer".to_owned(),
        };
        request.warnings.lock().push(format!("the diff names no authors: {why}"));
        (Self(HashMap::new()), request.memory.charge(0))
    }

    async fn try_read(request: &Request<'_>, objects: &[&Stored], from: Revision, to: Revision) -> Answer<(Self, Charge)> {
        let mut writes: HashMap<Bytes, VecDeque<Committed>> = objects.iter().map(|object| (object.record.key.clone(), VecDeque::new())).collect();
        let mut charge = request.memory.charge(0);
        let mut refusal = None;
        if !writes.is_empty() {
            let visit = |revision: Revision, records: &[&KeyValue]| {
                let has_author = |value: &&[u8]| Receipt::parse(value).is_some_and(|receipt| !receipt.user.is_empty());
                let Some(receipt) = receipt_of(records).filter(has_author) else { return true };
                for record in records {
                    let Some(latest) = writes.get_mut(&record.key) else { continue };
                    let write = Committed::new(revision, &[], receipt);
                    // A pod's deletion commits twice. The first write tells which revision undoes the request.
                    if latest.back().is_some_and(|last| last.audit_id() == write.audit_id()) {
                        continue;
                    }
                    if latest.len() == MAX_AUTHORS {
                        latest.pop_front();
                    } else if let Err(exhausted) = charge.try_grow(BYTES_PER_AUTHOR + receipt.len()) {
                        refusal = Some(budget::too_many_requests(exhausted));
                        return false;
                    }
                    latest.push_back(write);
                }
                true
            };
            replay(request.cluster, request.past, from.min(to), from.max(to), visit).await?;
        }
        if let Some(refusal) = refusal {
            return Err(refusal);
        }
        let mut authors = Self(writes);
        let rewinds = Rewind::all(&request.cluster.store.snapshot());
        for rewind in &rewinds {
            if !objects.is_empty() && (from.min(to)..from.max(to)).contains(&rewind.before) {
                authors.add_restore(request, objects, rewind, &mut charge).await?;
            }
        }
        Ok((authors, charge))
    }

    /// Names a restore as an author of the objects that differed from its moment.
    async fn add_restore(&mut self, request: &Request<'_>, objects: &[&Stored], rewind: &Rewind, charge: &mut Charge) -> Answer<()> {
        let types = Types::builtin(request.cluster.catalogue_of(&request.cluster.store.snapshot())?);
        let Some((past, namespaces)) = request.past.zip(types.namespaces()) else { return Ok(()) };
        let folders: BTreeSet<String> = objects.iter().map(|object| object.of.key(object.namespace(), "")).collect();
        let prefixes: Vec<Bytes> = folders.into_iter().chain([namespaces.prefix.clone()]).map(Bytes::from).collect();
        let before = past.recall(Moment::Revision(rewind.before), &prefixes).await?;
        let target = past.recall(Moment::Revision(rewind.target.revision), &prefixes).await?;
        let receipt = rewind.receipt().encode();
        for object in objects {
            let [old, new] = [&before, &target].map(|recalled| recalled.state.get(&object.record.key).map(|record| &record.value));
            let lost_namespace = object.of.namespaced && Stored::find(namespaces, &target.state, "", object.namespace()).is_none();
            let is_written = old != new && (lost_namespace || object.meaning().is_rewound());
            let Some(latest) = self.0.get_mut(&object.record.key).filter(|_| is_written) else { continue };
            charge.try_grow(BYTES_PER_AUTHOR + receipt.len()).map_err(budget::too_many_requests)?;
            let position = latest.partition_point(|write| write.revision <= rewind.before);
            latest.insert(position, Committed::new(rewind.before + 1, &[], &receipt));
            if latest.len() > MAX_AUTHORS {
                latest.pop_front();
            }
        }
        Ok(())
    }

    /// The field `authors` of a change. `None` if no client wrote the object.
    pub fn take(&mut self, key: &[u8]) -> Option<Value> {
        self.0.remove(key).filter(|writes| !writes.is_empty()).map(|writes| writes.iter().map(author).collect())
    }
}

fn author(write: &Committed) -> Value {
    let receipt = write.receipt();
    let mut author = json!({
        "user": receipt.user, "verb": receipt.verb, "time": rfc3339(receipt.time), "auditID": receipt.audit_id, "revision": write.revision - 1,
    });
    for (field, text) in [("impersonatedUser", receipt.impersonated), ("issuedBy", receipt.issued_by), ("subresource", receipt.subresource)] {
        if !text.is_empty() {
            author[field] = text.into();
        }
    }
    author
}
