//! Gives a claim other files than it has: those of a copy, or those that such a restore has replaced.
//!
//! One write puts a new claim in place of the present one, so a StatefulSet never finds the name free and creates an empty claim. The old volume is
//! then released like that of a deleted claim, and goes to its node's trash. The claim's pods are deleted, and their successors wait for the new volume.

use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_kinds::TypedKind;
use wheelhouse_kinds::core::persistentvolume::copies::{self, CopyId};
use wheelhouse_kinds::core::persistentvolume::trash::{KEEP_ANNOTATION, NODE_ANNOTATION};
use wheelhouse_kinds::core::persistentvolumeclaim::PersistentVolumeClaimKind;
use wheelhouse_kinds::core::persistentvolumeclaim::backup::volume_name;
use wheelhouse_kinds::core::persistentvolumeclaim::refill::{PastClaim, Refill, must_stop};
use wheelhouse_kinds::framework::deletion::Propagation;
use wheelhouse_kinds::time::timestamp;
use wheelhouse_meta::object::Object;
use wheelhouse_meta::table::age;
use wheelhouse_meta::{Reason, Status};
use wheelhouse_mvcc::{KeyRange, Snapshot};

use super::object::Attempt;
use super::{Action, Outcome};
use crate::backup::RecallError;
use crate::backup::state::Stored;
use crate::backup::volumes::{self, NODES_PREFIX, VOLUMES_PREFIX};

/// What a restore does about the files of its claims.
pub struct Files<'a> {
    /// Has the PersistentVolumes of the restored moment.
    pub then: &'a Snapshot,
    /// The user has asked for the files of the copies.
    pub are_wanted: bool,
    /// An undo succeeds only with the very files that were deleted.
    pub is_undo: bool,
}

/// The result of [`Attempt::refill`].
pub enum Refilled {
    Done(Outcome),
    /// The object is to be restored as usual, with this note.
    No(Option<String>),
}

impl Files<'_> {
    /// Fails if the files are wanted and none of the objects has a copy.
    pub fn check(&self, objects: &[Stored]) -> Answer<()> {
        let has_copy = |claim: Value| PastClaim::new(&claim, self.volume_of(&claim).as_ref()).copy().is_some();
        if !self.are_wanted || objects.iter().filter(|object| is_claim(object)).filter_map(Stored::decode).any(has_copy) {
            return Ok(());
        }
        let message = "no selected claim had a copy of its volume at that moment; `wheelhouse cluster backups --volumes` lists the last copies";
        Err(RecallError::Unreachable(message.to_owned()).into())
    }

    fn volume_of(&self, claim: &Value) -> Option<Value> {
        volumes::object(self.then, VOLUMES_PREFIX, volume_name(claim)?)
    }
}

fn is_claim(object: &Stored) -> bool {
    object.of.group.is_empty() && object.of.plural == PersistentVolumeClaimKind::INFO.plural
}

impl Attempt<'_> {
    pub(super) async fn refill(&self, live: Option<&Value>) -> Answer<Refilled> {
        let files = &self.restorer.files;
        // A claim has a second turn if its owner came later.
        let has_had_turn = || self.restorer.claims.is_refilled(self.stored);
        if !is_claim(self.stored) || has_had_turn() || (!files.are_wanted && live.is_some_and(Object::is_being_deleted)) {
            return Ok(Refilled::No(None));
        }
        let volume = files.volume_of(&self.past);
        let past = PastClaim::new(&self.past, volume.as_ref());
        let outcome = match if files.are_wanted { past.with_files(live) } else { past.as_object(live, !files.is_undo, self) } {
            Refill::From(copy) => match self.describe(&copy).await? {
                Ok(note) => self.put(past.filled_from(&copy), live, note).await?,
                Err(cause) if files.are_wanted => return Ok(Refilled::Done(Outcome::failed(cause))),
                Err(cause) => return Ok(Refilled::No(Some(cause))),
            },
            Refill::Begun(copy) => {
                let mut notes = vec![self.describe(&copy).await?.unwrap_or_else(|cause| cause)];
                if live.is_some_and(|live| volume_name(live).is_none()) {
                    notes.extend(self.stop_pods(false).await?);
                }
                Outcome { notes, ..Outcome::default() }
            }
            Refill::Back => self.put(self.past.clone(), live, "it gets its earlier volume back".to_owned()).await?,
            Refill::Lacking => return Ok(Refilled::Done(Outcome::failed("its volume had no copy at that moment".to_owned()))),
            Refill::No(note) => return Ok(Refilled::No(note.map(str::to_owned))),
            _ => return Ok(Refilled::No(None)),
        };
        self.restorer.claims.refilled(self.stored);
        Ok(Refilled::Done(outcome))
    }

    /// How old the copy is, or why it cannot be restored.
    async fn describe(&self, id: &CopyId) -> Answer<Result<String, String>> {
        let request = self.restorer.request;
        let copy = match request.past.ok_or_else(|| Status::plain("this service has no archive"))?.copy(id).await {
            Err(RecallError::Unreachable(cause)) => return Ok(Err(cause)),
            found => found?,
        };
        let age = age(Some(timestamp(&copy.time)), request.cluster.clock.now());
        Ok(Ok(format!("its files return from the copy of {}, which is {age} old", copy.time.0)))
    }

    async fn put(&self, claim: Value, live: Option<&Value>, note: String) -> Answer<Outcome> {
        let attempt = Attempt { past: claim, resource: self.resource.clone(), snapshot: self.snapshot.clone(), ..*self };
        let mut outcome = attempt.write_new(None, live).await?;
        outcome.notes.insert(0, note);
        let Some(live) = live else { return Ok(outcome) };
        outcome.notes.extend(self.stop_pods(true).await?);
        outcome.notes.extend(self.fate_of_files(live));
        Ok(Outcome { action: Action::Replace, ..outcome })
    }

    /// Deletes the pods that use the replaced claim, and returns a note for each.
    async fn stop_pods(&self, is_fresh: bool) -> Answer<Vec<String>> {
        let (request, state) = (self.restorer.request, self.restorer.snapshot().await?);
        let resource = request.catalogue.stored("", "pods").ok_or_else(Status::path_not_found)?;
        let claim = self.stored.name();
        let range = KeyRange::prefix(resource.key_prefix(self.stored.namespace()));
        let mention = format!(r#""claimName":"{claim}""#);
        let users = state.records(&range).filter(|record| std::str::from_utf8(&record.value).is_ok_and(|text| text.contains(&mention)));
        let pods: Vec<Value> = users.map(|record| volumes::decode(record)).filter(|pod| must_stop(pod, claim, is_fresh)).collect();
        let mut notes = Vec::new();
        for pod in pods {
            let node = pod["spec"]["nodeName"].as_str();
            // Such a node would never confirm the deletion, and a StatefulSet waits for that.
            let lost = node.filter(|node| volumes::object(&state, NODES_PREFIX, node).is_none_or(|node| copies::is_unreachable(&node)));
            let deleted = match lost {
                _ if self.restorer.dry_run => Ok(()),
                Some(_) => request.registry.force_delete(resource, &pod).await,
                None => request.registry.delete(resource, &pod, Propagation::Background).await,
            };
            match deleted {
                Err(status) if status.is(Reason::NotFound) || status.is(Reason::Conflict) => {}
                Err(mut status) => {
                    status.message =
                        format!("the claim was replaced, but pod {} still uses the old volume; delete it: {}", pod.name(), status.message);
                    return Err(status);
                }
                Ok(()) => {}
            }
            let how = lost.map(|node| format!(" without waiting for node {node}")).unwrap_or_default();
            let successor = if pod.controller().is_none() { ", and no controller creates it again" } else { "" };
            notes.push(format!("pod {} is deleted{how}{successor}", pod.name()));
        }
        Ok(notes)
    }

    fn fate_of_files(&self, live: &Value) -> Option<String> {
        let volume = volumes::object(&self.snapshot, VOLUMES_PREFIX, volume_name(live)?)?;
        let node = volume.annotation(NODE_ANNOTATION)?;
        volumes::object(&self.snapshot, NODES_PREFIX, node)?;
        if volume.annotation(KEEP_ANNOTATION) == Some("false") && volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete" {
            return Some("its present files are erased, because the volume has keepDeleted: false".to_owned());
        }
        let undo = format!("restore --at {} --namespace {} --kind pvc/{} --replace", self.restorer.began, live.namespace(), live.name());
        let can_undo = !self.restorer.dry_run && self.restorer.files.are_wanted;
        Some(format!("node {node} keeps its present files{}", if can_undo { format!(", and `{undo}` brings them back") } else { String::new() }))
    }
}
