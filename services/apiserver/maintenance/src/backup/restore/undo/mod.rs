//! Narrows a restore to what one request did.
//!
//! ```text
//! receipts --`writes`--+-- a deletion --`cascade`--> missing objects return, and orphans get their owners back
//!                      '-- an update ---`merge`----> the fields that it changed
//! ```
//!
//! A request's URL does not tell its effect, and a past object lacks later writes. So the plan comes
//! from the history, and a later write always wins. What an operator deletes without an owner
//! reference cannot be told from such a write, and does not return.

mod cascade;
mod merge;
mod writes;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyValue, Snapshot};
use wheelhouse_objects::stored;

use self::cascade::{Cascade, meta};
pub use self::writes::{Target, Writes};
use super::{Action, Line, Name, Outcome, rules};
use crate::backup::state::Stored;
use crate::backup::types::Types;

const NOT_RESTORED: &str = "it is not restored: it had ended, it is a credential, or the cluster maintains it";

/// How an undo differs from a restore of its objects.
#[derive(Default)]
pub struct Plan {
    /// By key, the objects that exist and get back only some fields.
    edits: HashMap<Bytes, Edit>,
    /// The keys of objects with data that were created again. The new ones stay as they are.
    recreated: HashSet<Bytes>,
    /// What the request affected and the undo does not write, with the reason.
    left_out: Vec<(Stored, Action, String)>,
}

struct Edit {
    /// The present object that the plan started from.
    base: Stored,
    /// The paths that keep a later change.
    conflicts: Vec<String>,
}

struct Planner<'a> {
    now: &'a Snapshot,
    replace: bool,
    wanted: Vec<Stored>,
    plan: Plan,
}

impl Plan {
    /// Replaces `objects`, which are from just before the request, with those to write.
    pub fn narrow(objects: &mut Vec<Stored>, writes: &Writes, types: &Types, now: &Snapshot, replace: bool) -> Self {
        let mut planner = Planner { now, replace, wanted: Vec::new(), plan: Self::default() };
        if writes.is_deletion() {
            // The objects of a collection return as they were when the request reached them.
            objects.retain(|object| !(writes.own.contains_key(&object.record.key) && writes.concurrent.contains_key(&object.record.key)));
            for record in writes.own.keys().filter_map(|key| writes.concurrent.get(key)) {
                objects.extend(types.iter().find(|of| record.key.starts_with(of.prefix.as_bytes())).map(|of| Stored::new(of, record)));
            }
            planner.undo_deletion(objects, writes);
        } else if let Some((past, written)) = objects.iter().find_map(|object| Some((object, writes.own.get(&object.record.key)?))) {
            planner.undo_update(past, written, objects);
        }
        *objects = planner.wanted;
        planner.plan
    }

    pub fn edits(&self, object: &Stored) -> bool {
        self.edits.contains_key(&object.record.key)
    }

    pub fn keeps_recreated(&self, object: &Stored) -> bool {
        self.recreated.contains(&object.record.key)
    }

    /// Adds to `wanted` what others have written to an edited object since the plan.
    pub fn rebase(&self, object: &Stored, wanted: &mut Value, now: &Snapshot) -> Answer<()> {
        let Some(base) = self.edits.get(&object.record.key).and_then(|edit| edit.base.decode()) else { return Ok(()) };
        let live = same_object(object, now).and_then(|live| live.decode()).ok_or_else(|| Status::plain("it was deleted during the undo"))?;
        *wanted = merge::revert(wanted, &base, &live).0;
        Ok(())
    }

    pub(super) fn annotate(&self, object: &Stored, mut outcome: Outcome) -> Outcome {
        let edit = self.edits.get(&object.record.key).filter(|edit| !edit.conflicts.is_empty());
        outcome.notes.extend(edit.map(|edit| format!("changed again since, and kept: {}", edit.conflicts.join(", "))));
        outcome
    }

    pub(super) fn left_out(&self) -> impl Iterator<Item = Line<'_>> {
        self.left_out.iter().map(|(object, action, why)| Line { action: *action, object: Name::of(object), message: why.clone() })
    }
}

impl Planner<'_> {
    fn undo_deletion(&mut self, objects: &[Stored], writes: &Writes) {
        let cascade = Cascade::of(objects, writes);
        for (past, is_deleted) in objects.iter().zip(&cascade.is_deleted) {
            if writes.own.contains_key(&past.record.key) && !rules::is_restored(past) {
                self.leave_out(past, Action::Unchanged, NOT_RESTORED);
            } else if *is_deleted {
                self.bring_back(past);
            } else if meta(&past.record.value).owner_references.iter().any(|owner| cascade.uids.contains(&owner.uid)) {
                self.adopt(past, &cascade);
            }
        }
    }

    fn undo_update(&mut self, past: &Stored, written: &Arc<KeyValue>, objects: &[Stored]) {
        if past.meaning().belongs_to_cluster() {
            return self.leave_out(past, Action::Unchanged, NOT_RESTORED);
        }
        let Some(base) = same_object(past, self.now).filter(|_| !written.value.is_empty()) else {
            return self.leave_out(past, Action::Failed, "it was deleted since; undo that first");
        };
        let versions = [past, &Stored::new(&past.of, written), &base];
        let [Some(before), Some(after), Some(live)] = versions.map(|one| one.decode().filter(|_| one.api_version() == past.api_version())) else {
            return self.leave_out(past, Action::Failed, "it is unreadable or stored in another version by now; restore all of it with --kind");
        };
        let (wanted, conflicts) = merge::revert(&before, &after, &live);
        self.edit(&wanted, Edit { base, conflicts });
        if let Some((kind, collects)) = past.of.backup.restore().collects {
            let others = objects.iter().filter(|other| other.of.group == kind.group && other.of.plural == kind.plural);
            others.filter(|other| collects(&before, Some(&after), other.name())).for_each(|other| self.bring_back(other));
        }
    }

    fn bring_back(&mut self, past: &Stored) {
        if !rules::is_restored(past) {
            return;
        }
        let Some(live) = self.now.get(&past.record.key).map(|record| Stored::new(&past.of, record)) else { return self.wanted.push(past.clone()) };
        if same_object(past, self.now).is_some() {
            // It is back already, or not gone yet. The restore reports which.
            self.wanted.push(live.clone());
            self.plan.edits.insert(past.record.key.clone(), Edit { base: live, conflicts: Vec::new() });
        } else if self.replace {
            self.wanted.push(past.clone());
        } else if past.of.namespaced && past.of.backup.restore().replacement.is_none() {
            // `--replace` would not bring the data back. The restore asks the kind what does.
            self.wanted.push(past.clone());
            self.plan.recreated.insert(past.record.key.clone());
        } else {
            let describe = past.of.backup.restore().describe_update;
            let mut notes = past.decode().zip(live.decode()).map(|(past, live)| describe(&past, &live, &live)).unwrap_or_default();
            notes.insert(0, "it was created again since, and is kept unless you pass --replace".to_owned());
            self.leave_out(past, Action::Unchanged, &notes.join("; "));
        }
    }

    /// Gives a dependent that has survived the references that the garbage collector removed.
    fn adopt(&mut self, past: &Stored, cascade: &Cascade) {
        let Some(base) = same_object(past, self.now).filter(|live| rules::is_restored(past) && rules::is_restored(live)) else { return };
        let Some((before, mut wanted)) = past.decode().zip(base.decode()) else { return };
        let mut owners = wanted.meta_list("ownerReferences").to_vec();
        for (index, owner) in before.meta_list("ownerReferences").iter().enumerate() {
            let is_taken = owners.iter().any(|other| other["uid"] == owner["uid"] || (other["controller"] == true && owner["controller"] == true));
            if !is_taken && owner["uid"].as_str().is_some_and(|uid| cascade.uids.contains(uid)) {
                owners.insert(index.min(owners.len()), owner.clone());
            }
        }
        rules::set_list(&mut wanted, "ownerReferences", owners);
        self.edit(&wanted, Edit { base, conflicts: Vec::new() });
    }

    fn edit(&mut self, wanted: &Value, edit: Edit) {
        let Stored { of, record } = &edit.base;
        let value = if of.builtin.is_some() { stored::encode(wanted) } else { stored::encode_versioned(wanted) };
        self.wanted.push(Stored::new(of, &Arc::new(KeyValue { value, ..KeyValue::clone(record) })));
        self.plan.edits.insert(record.key.clone(), edit);
    }

    fn leave_out(&mut self, object: &Stored, action: Action, why: &str) {
        self.plan.left_out.push((object.clone(), action, why.to_owned()));
    }
}

/// The present object with the name and the uid of `past`, or the one that continues it.
fn same_object(past: &Stored, now: &Snapshot) -> Option<Stored> {
    let live = Stored::new(&past.of, now.get(&past.record.key)?);
    let is_continued = || Some(past.of.backup.restore().is_continued?(&past.decode()?, &live.decode()?));
    (meta(&live.record.value).uid == meta(&past.record.value).uid || is_continued() == Some(true)).then_some(live)
}
