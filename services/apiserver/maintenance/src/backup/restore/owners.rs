//! Makes the owner references of a restored object fit the present, so that the garbage collector does not delete it.

use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_meta::Status;
use wheelhouse_meta::object::{Object, OwnerRef};
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::stored::Meta;

use super::{Outcome, Restorer};
use crate::backup::types::ObjectType;

impl Restorer<'_> {
    /// Points each reference at the object that has the owner's name now, and drops those to owners that are gone.
    ///
    /// Fails for a workload without its controller: it would run pods that no controller updates or stops.
    pub(super) fn resolve_owners(&self, of: &ObjectType, object: &mut Value, snapshot: &Snapshot) -> Answer<Outcome> {
        let mut outcome = Outcome::default();
        let mut kept = Vec::new();
        for reference in object.meta_list("ownerReferences") {
            let owner = OwnerRef::from_value(reference);
            // The garbage collector looks up other kinds itself, and keeps the dependents of those that it cannot resolve.
            let Some(key) = self.types.by_kind(owner.api_version, owner.kind).map(|of| of.key(object.namespace(), owner.name)) else {
                kept.push(reference.clone());
                continue;
            };
            let is_pending = self.pending.contains(key.as_bytes());
            outcome.awaits_owner |= is_pending && !self.dry_run;
            let live = snapshot.get(key.as_bytes()).and_then(|record| Meta::read(&record.value).ok());
            match live.filter(|live| live.deletion_timestamp.is_none()) {
                Some(live) => {
                    let mut rewritten = reference.clone();
                    rewritten["uid"] = live.uid.into();
                    kept.push(rewritten);
                }
                None if self.dry_run && (is_pending || self.assumed.contains(key.as_bytes())) => kept.push(reference.clone()),
                None if is_pending => {}
                None if owner.controller && of.backup.restore().needs_controller => {
                    return Err(Status::plain(format!("its controller, {} {:?}, does not exist; restore that too", owner.kind, owner.name)).into());
                }
                None => outcome.notes.push(format!("its owner, {} {:?}, does not exist, so the reference is dropped", owner.kind, owner.name)),
            }
        }
        super::rules::set_list(object, "ownerReferences", kept);
        Ok(outcome)
    }
}
