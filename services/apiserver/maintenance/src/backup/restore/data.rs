//! Keeps workloads from starting without their data, and reports the claims that lack it.
//!
//! A workload is checked against the present just before it is written, when all claims have had
//! their turn. So it does not matter why a claim is not back: it may be terminating, refused, bound
//! to another volume, or deleted by another request than the one that is undone.

use std::collections::{BTreeMap, HashSet};

use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_kinds::framework::restore::{MissingData, Present};
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;

use super::{Action, Outcome, rules};
use crate::backup::state::Stored;

/// The past objects that stand for data, by namespace and name.
pub struct Claims {
    by_namespace: BTreeMap<String, BTreeMap<String, Stored>>,
    /// The keys of those that get the files of a copy, or their earlier volume.
    refilled: Mutex<HashSet<Bytes>>,
}

impl Claims {
    pub fn among<'a>(objects: impl Iterator<Item = &'a Stored>) -> Self {
        let mut by_namespace: BTreeMap<String, BTreeMap<String, Stored>> = BTreeMap::new();
        for claim in objects.filter(|object| object.of.backup.restore().missing_data.is_some() && rules::is_restored(object)) {
            by_namespace.entry(claim.namespace().to_owned()).or_default().insert(claim.name().to_owned(), claim.clone());
        }
        Self { by_namespace, refilled: Mutex::default() }
    }

    pub fn refilled(&self, claim: &Stored) {
        self.refilled.lock().insert(claim.record.key.clone());
    }

    pub fn forget_refills(&self) {
        self.refilled.lock().clear();
    }

    pub fn is_refilled(&self, claim: &Stored) -> bool {
        self.refilled.lock().contains(&claim.record.key)
    }

    /// The claim as it was, if `object` is one.
    pub fn past_of(&self, object: &Stored) -> Option<&Stored> {
        self.by_namespace.get(object.namespace())?.get(object.name()).filter(|claim| claim.record.key == object.record.key)
    }

    /// Fails if writing `object` in place of `live` would start pods without their old data.
    ///
    /// A claim whose data is unknown holds nothing back: it waits for its volume, and so do its pods.
    pub fn check_workload(&self, stored: &Stored, object: &Value, live: Option<&Value>, now: &dyn Present) -> Answer<()> {
        let Some(claims) = self.by_namespace.get(stored.namespace()) else { return Ok(()) };
        let mounts = stored.of.backup.restore().mounts;
        let is_new_operand = live.is_none() && stored.of.builtin.is_none();
        for (name, claim) in claims {
            let is_started = mounts(object, name) && !live.is_some_and(|live| mounts(live, name));
            // An operator creates the claims that its object owned, and pods for them.
            let is_owned = || claim.decode().is_some_and(|claim| claim.owner_references().any(|owner| owner.uid == object.uid()));
            if !(is_started || (is_new_operand && is_owned())) {
                continue;
            }
            let advice = match self.missing(claim, now) {
                None | Some(MissingData::Unknown) => continue,
                Some(MissingData::Gone) => "is gone. To start without it, pass --without-data".to_owned(),
                Some(_) => {
                    let kind = [stored.of.plural.as_str(), stored.of.group.as_str()].join(".");
                    let alone = format!("--namespace {} --kind {}/{}", stored.namespace(), kind.trim_end_matches('.'), stored.name());
                    format!("is not back. Restore the claim, and repeat this command. To start without the data, restore only {alone}")
                }
            };
            return Err(Status::plain(format!("held back: the data of the claim {name:?} {advice}")).into());
        }
        Ok(())
    }

    /// Makes the outcome of a claim a failure unless it is on its old data.
    pub fn judge(&self, claim: &Stored, outcome: &mut Outcome, now: &dyn Present) {
        if self.missing(claim, now).is_some() {
            outcome.action = Action::Failed;
            if outcome.notes.is_empty() {
                outcome.notes.push("it is not on its old data; repeat the restore".to_owned());
            }
        }
    }

    fn missing(&self, claim: &Stored, now: &dyn Present) -> Option<MissingData> {
        (claim.of.backup.restore().missing_data.filter(|_| !self.is_refilled(claim))?)(&claim.decode()?, now)
    }
}
