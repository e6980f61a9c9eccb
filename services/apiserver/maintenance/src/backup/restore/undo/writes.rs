//! Finds what one request wrote, by the audit ID in the receipts that it committed.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use bytes::Bytes;
use serde::Deserialize;
use wheelhouse_access::Answer;
use wheelhouse_access::audit::Receipt;
use wheelhouse_base::{Moment, Revision};
use wheelhouse_kinds::backup;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::KeyValue;
use wheelhouse_objects::budget;
use wheelhouse_objects::reads::linearizable;
use wheelhouse_objects::resource::ROOT;
use wheelhouse_runtime::budget::Charge;

use crate::backup::receipts::{receipt_of, replay};
use crate::backup::restore::{Options, rules};
use crate::backup::selection::Selection;
use crate::backup::{RecallError, Request};

/// The request to undo.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Target {
    #[serde(rename = "auditID")]
    audit_id: String,
    /// The revision of its last write. Only the deletion of a collection needs it.
    through: Option<Revision>,
}

/// The writes of one request. All are to one kind in one namespace.
pub struct Writes {
    verb: String,
    /// What their keys start with, without the last slash.
    folder: String,
    /// The request's first write of each key. A removed record has no value.
    pub(super) own: BTreeMap<Bytes, Arc<KeyValue>>,
    /// What others wrote while the request ran, and before it reached that key.
    pub(super) concurrent: HashMap<Bytes, Arc<KeyValue>>,
    charge: Charge,
}

impl Writes {
    /// `None` unless `options` name a request. Fails unless the history has every write of it.
    pub(in crate::backup::restore) async fn read(request: &Request<'_>, options: &Options) -> Answer<Option<Self>> {
        let Some(Target { audit_id, through }) = &options.undo else { return Ok(None) };
        let (Moment::Revision(before), None, None) = (options.at, &options.namespace, &options.kinds) else {
            return Err(Status::bad_request("an undo takes a revision, and neither a namespace nor kinds").into());
        };
        let unknown = || {
            let advice = "copy the command from `wheelhouse cluster audit`, or preview a restore with --namespace or --kind";
            RecallError::Unreachable(format!("cannot find the writes of that request after revision {before}; {advice}"))
        };
        let last = through.unwrap_or(before.saturating_add(1));
        if audit_id.is_empty() || last <= before || last > linearizable(request.cluster.store).await?.revision() {
            return Err(unknown().into());
        }

        let charge = request.memory.charge(0);
        let mut writes = Self { verb: String::new(), folder: String::new(), own: BTreeMap::new(), concurrent: HashMap::new(), charge };
        let mut reached = before;
        let mut noted = Ok(());
        let visit = |revision: Revision, records: &[&KeyValue]| {
            let author = receipt_of(records).and_then(Receipt::parse).filter(|receipt| !receipt.user.is_empty());
            let receipt = author.as_ref().filter(|receipt| receipt.audit_id == audit_id.as_str());
            if revision != reached + 1 || (receipt.is_none() && [before + 1, last].contains(&revision)) {
                return false;
            }
            reached = revision;
            // A transaction's first operation is on its object. A controller's change may follow
            // from the request, and is undone with it.
            let record = records.first().filter(|record| author.is_some() || record.version == 1);
            noted = record.map_or(Ok(()), |record| writes.note(record, receipt));
            noted.is_ok()
        };
        replay(request.cluster, request.past, before, last, visit).await?;
        noted?;
        match writes.verb.as_str() {
            _ if reached != last => Err(unknown().into()),
            "deletecollection" if through.is_none() => Err(Status::bad_request("the undo of a deletecollection needs --through").into()),
            "update" | "patch" | "delete" | "deletecollection" => Ok(Some(writes)),
            verb => Err(Status::bad_request(format!("cannot undo a request with the verb {verb:?}, only an update or a deletion")).into()),
        }
    }

    /// The objects that the request can have affected.
    pub fn selection(&self) -> Answer<Selection> {
        let mut path = self.folder.strip_prefix(ROOT).unwrap_or_default().split('/');
        let [group, plural, namespace] = [(); 3].map(|()| path.next().unwrap_or_default());
        if self.is_deletion() {
            return Ok(Selection::new(namespace, std::iter::empty())?.skipping(rules::is_observation));
        }
        let group = if group == "core" { "" } else { group };
        let collected = backup::of(group, plural).restore().collects.map(|(kind, _)| format!("{}.{}", kind.plural, kind.group));
        let own = format!("{plural}.{group}");
        Selection::new(namespace, [own.as_str()].into_iter().chain(collected.as_deref()))
    }

    /// Whether the request changed this object, and did not delete it.
    pub(in crate::backup::restore) fn updates(&self, object: &crate::backup::state::Stored) -> bool {
        !self.is_deletion() && self.own.contains_key(&object.record.key)
    }

    pub(super) fn is_deletion(&self) -> bool {
        self.verb.starts_with("delete")
    }

    /// `receipt` is `None` for the write of another request.
    fn note(&mut self, record: &KeyValue, receipt: Option<&Receipt<'_>>) -> Answer<()> {
        let (folder, _) = std::str::from_utf8(&record.key).unwrap_or_default().rsplit_once('/').unwrap_or_default();
        if let Some(receipt) = receipt.filter(|_| self.own.is_empty()) {
            receipt.verb.clone_into(&mut self.verb);
            folder.clone_into(&mut self.folder);
        }
        if folder != self.folder || self.own.contains_key(&record.key) {
            return Ok(());
        }
        self.charge.try_grow(size_of::<KeyValue>() + record.key.len() + record.value.len()).map_err(budget::too_many_requests)?;
        // Copied, so that it does not keep a segment of the archive in memory.
        let key = Bytes::copy_from_slice(&record.key);
        let copy = Arc::new(KeyValue { key: key.clone(), value: Bytes::copy_from_slice(&record.value), ..*record });
        match receipt {
            Some(_) => self.own.insert(key, copy),
            None => self.concurrent.insert(key, copy),
        };
        Ok(())
    }
}
