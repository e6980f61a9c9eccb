//! Who wrote the objects of a diff, from the receipts between its two moments.

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use serde_json::{Value, json};
use wheelhouse_access::audit::Receipt;
use wheelhouse_base::{Revision, rfc3339};
use wheelhouse_mvcc::KeyValue;
use wheelhouse_runtime::budget::Charge;

use super::Request;
use crate::audit::Committed;
use crate::audit::receipts::{receipt_of, replay};
use crate::request::Answer;
use crate::server::ApiServer;
use crate::transit;

/// The latest authors that a diff names for each object.
const MAX_AUTHORS: usize = 10;

/// What holding one costs besides its receipt.
const BYTES_PER_AUTHOR: usize = 64;

/// Authors need every segment between the two moments, which for a busy cluster is far more than the two states.
const TIMEOUT: Duration = Duration::from_secs(15);

/// The last writes of each key, oldest first.
pub struct Authors(HashMap<Bytes, VecDeque<Committed>>);

impl Authors {
    /// Reads the writes of `keys` between two revisions, in either order. Also returns the charge for their memory.
    ///
    /// A diff is of use without authors, so a failure is only a warning. A partial result would pass for the latest writes.
    pub async fn read(request: &Request<'_>, keys: Vec<Bytes>, from: Revision, to: Revision) -> (Self, Charge) {
        let why = match tokio::time::timeout(TIMEOUT, Self::try_read(request.server, keys, from, to)).await {
            Ok(Ok(read)) => return read,
            Ok(Err(status)) => status.message,
            Err(_) => "reading them took too long; compare moments that are closer".to_owned(),
        };
        request.warnings.lock().push(format!("the diff names no authors: {why}"));
        (Self(HashMap::new()), request.server.transit().charge(0))
    }

    async fn try_read(server: &ApiServer, keys: Vec<Bytes>, from: Revision, to: Revision) -> Answer<(Self, Charge)> {
        let mut writes: HashMap<Bytes, VecDeque<Committed>> = keys.into_iter().map(|key| (key, VecDeque::new())).collect();
        let mut charge = server.transit().charge(0);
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
                        refusal = Some(transit::too_many_requests(exhausted));
                        return false;
                    }
                    latest.push_back(write);
                }
                true
            };
            replay(server, from.min(to), from.max(to), visit).await?;
        }
        refusal.map_or(Ok((Self(writes), charge)), Err)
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
