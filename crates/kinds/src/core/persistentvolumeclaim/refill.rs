//! Decides whether a restore of objects gives a claim other files than it has: those of a copy, or those that such a restore has replaced.

use serde_json::Value;
use wheelhouse_meta::object::Object;

use super::backup::{unbind, volume_name};
use super::data::{Data, locate, unreachable_node};
use crate::core::persistentvolume::copies::{self, CopyId, Mode, Volume};
use crate::framework::backup::remove;
use crate::framework::restore::{Present, pod_mounts};

/// What happens to the files of a past claim.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Refill {
    /// The claim is restored as an object only, with a note about its copies.
    No(Option<&'static str>),
    /// Its files were asked for, and no copy has them.
    Lacking,
    /// A new claim takes its name, and is filled from the copy.
    From(CopyId),
    /// The present claim waits for that copy already, or has its files.
    Begun(CopyId),
    /// It replaces a claim that was filled from a copy, and gets its own volume back.
    Back,
}

/// A claim as it was, with the PersistentVolume that it named then.
pub struct PastClaim<'a> {
    claim: &'a Value,
    volume: Option<&'a Value>,
}

impl<'a> PastClaim<'a> {
    pub fn new(claim: &'a Value, volume: Option<&'a Value>) -> Self {
        Self { claim, volume }
    }

    pub fn copy(&self) -> Option<CopyId> {
        copies::last_of(self.claim, self.volume)
    }

    /// For a user who has asked for the files of the copies.
    pub fn with_files(&self, live: Option<&Value>) -> Refill {
        let is_copied = self.volume.and_then(|volume| Volume::of(volume, self.claim)).is_some_and(|volume| volume.mode != Mode::Off);
        match self.copy() {
            Some(copy) if live.is_some_and(|live| volume_name(live).is_none() && CopyId::source_of(live).as_ref() == Some(&copy)) => {
                Refill::Begun(copy)
            }
            Some(copy) => Refill::From(copy),
            None if is_copied => Refill::Lacking,
            None => Refill::No(volume_name(self.claim).map(|_| "its volume has no copies, so its files stay as they are")),
        }
    }

    /// For any other restore. It takes a copy only for a claim that would otherwise return empty, and only if `may_fill`.
    pub fn as_object(&self, live: Option<&Value>, may_fill: bool, now: &dyn Present) -> Refill {
        let Some(old) = volume_name(self.claim) else { return Refill::No(None) };
        let source = live.and_then(CopyId::source_of);
        let copy = self.copy();
        if source.is_none() && copy.is_none() {
            return Refill::No(None);
        }
        let data = locate(self.claim, old, now);
        let is_kept = matches!(data, Data::OnVolume | Data::InTrash(_)) && unreachable_node(old, &data, now).is_none();
        let is_replaced = source.is_some() && live.is_some_and(|live| volume_name(live) != Some(old));
        match copy {
            _ if is_kept && is_replaced && now.may_replace() => Refill::Back,
            _ if is_kept && is_replaced => Refill::No(Some("pass --replace to stop its pods and give it that volume back")),
            Some(copy) if data == Data::Gone && may_fill && live.is_none() => Refill::From(copy),
            Some(copy) if data == Data::Gone && may_fill && is_replaced && source.as_ref() == Some(&copy) => Refill::Begun(copy),
            Some(_) if !is_kept => Refill::No(Some("its volume had a copy, which a restore of the claim with --volumes brings back")),
            _ => Refill::No(None),
        }
    }

    /// The claim that takes the name. It gets a new uid, and so a volume of another name.
    pub fn filled_from(&self, copy: &CopyId) -> Value {
        let mut claim = self.claim.clone();
        unbind(&mut claim);
        remove(&mut claim, "/metadata", &["uid"]);
        copy.fill(&mut claim);
        claim
    }
}

/// Whether a pod must be deleted, because the claim that it mounts was replaced.
///
/// The scheduler may be binding a pod by the old claim at this moment, so `is_fresh` also selects those that a controller will create again.
pub fn must_stop(pod: &Value, claim: &str, is_fresh: bool) -> bool {
    let has_ended = matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed"));
    pod_mounts(pod, claim) && !has_ended && (pod["spec"]["nodeName"].is_string() || (is_fresh && pod.controller().is_some()))
}
