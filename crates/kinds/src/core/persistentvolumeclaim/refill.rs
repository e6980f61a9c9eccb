//! Decides whether a restore of objects gives a claim other files than it has: those of a copy, or those that such a restore has replaced.
//!
//! The old volume is released like that of a deleted claim, and goes to its node's trash. The claim's pods are deleted, and their successors wait
//! for the new volume.

use serde_json::Value;
use wheelhouse_meta::object::Object;

use super::backup::{unbind, volume_name};
use super::data::{Data, NODES, VOLUMES, locate, unreachable_node};
use crate::core::persistentvolume::copies::{self, CopyId, Mode, Volume};
use crate::core::persistentvolume::node_disk::VOLUME_PREFIX;
use crate::core::persistentvolume::trash::{KEEP_ANNOTATION, NODE_ANNOTATION};
use crate::core::pod::PodKind;
use crate::framework::backup::remove;
use crate::framework::refill::{Leftover, Refill, Refiller, Stop, Wish};
use crate::framework::restore::{Present, pod_mounts};
use crate::kind::TypedKind;

pub(super) const HOOKS: Refiller = Refiller {
    records: (VOLUMES, VOLUME_PREFIX),
    record_of: volume_name,
    has_copy: |claim, volume| copies::last_of(claim, volume).is_some(),
    plan,
    users: (&PodKind::INFO, "claimName"),
    stop,
    leftover,
};

fn plan(claim: &Value, volume: Option<&Value>, live: Option<&Value>, wish: Wish<'_>, now: &dyn Present) -> Refill {
    let last = copies::last_of(claim, volume);
    let is_copied = || volume.and_then(|volume| Volume::of(volume, claim)).is_some_and(|volume| volume.mode != Mode::Off);
    match (wish, last) {
        (Wish::Undo | Wish::Objects, last) => as_object(claim, last, live, wish == Wish::Objects, now),
        (Wish::Copy(name), _) => name.parse().map_or(Refill::Lacking("that is not the name of a copy"), |copy| with_files(claim, &copy, live)),
        (Wish::LastCopy, Some(copy)) => with_files(claim, &copy, live),
        (Wish::LastCopy, None) if is_copied() => Refill::Lacking("its volume had no copy at that moment"),
        (Wish::LastCopy, None) => Refill::No(volume_name(claim).map(|_| "its volume has no copies, so its files stay as they are")),
    }
}

fn with_files(claim: &Value, copy: &CopyId, live: Option<&Value>) -> Refill {
    if live.is_some_and(|live| volume_name(live).is_none() && CopyId::source_of(live).as_ref() == Some(copy)) {
        return Refill::Begun { copy: copy.to_string(), is_waiting: true };
    }
    // A new uid gives it a volume of another name.
    let mut object = claim.clone();
    unbind(&mut object);
    remove(&mut object, "/metadata", &["uid"]);
    copy.fill(&mut object);
    Refill::From { copy: copy.to_string(), object }
}

/// Takes a copy only for a claim that would otherwise return empty, and only if `may_fill`.
fn as_object(claim: &Value, copy: Option<CopyId>, live: Option<&Value>, may_fill: bool, now: &dyn Present) -> Refill {
    let source = live.and_then(CopyId::source_of);
    let Some(old) = volume_name(claim).filter(|_| source.is_some() || copy.is_some()) else { return Refill::No(None) };
    let data = locate(claim, old, now);
    let is_kept = matches!(data, Data::OnVolume | Data::InTrash(_)) && unreachable_node(old, &data, now).is_none();
    let is_replaced = source.is_some() && live.is_some_and(|live| volume_name(live) != Some(old));
    match copy {
        _ if is_kept && is_replaced && now.may_replace() => Refill::Back("it gets its earlier volume back"),
        _ if is_kept && is_replaced => Refill::No(Some("pass --replace to stop its pods and give it that volume back")),
        Some(copy) if data == Data::Gone && may_fill && live.is_none() => with_files(claim, &copy, None),
        Some(copy) if data == Data::Gone && may_fill && is_replaced && source.as_ref() == Some(&copy) => {
            Refill::Begun { copy: copy.to_string(), is_waiting: live.is_some_and(|live| volume_name(live).is_none()) }
        }
        Some(_) if !is_kept => Refill::No(Some("its volume had a copy, which a restore of the claim with --volumes brings back")),
        Some(_) if may_fill && live.is_some() && now.is_dry_run() => {
            Refill::No(Some("its files stay as they are, unless you pass --volumes for those of its copy"))
        }
        _ => Refill::No(None),
    }
}

/// The scheduler may be binding a pod by the old claim at this moment, so `is_fresh` also selects those that a controller will create again.
fn stop(pod: &Value, claim: &str, is_fresh: bool, now: &dyn Present) -> Option<Stop> {
    let (node, has_ended) = (pod["spec"]["nodeName"].as_str(), matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed")));
    if !pod_mounts(pod, claim) || has_ended || !(node.is_some() || (is_fresh && pod.controller().is_some())) {
        return None;
    }
    // Such a node would never confirm the deletion, and a StatefulSet waits for that.
    let lost = node.filter(|node| now.get(NODES, "", node).is_none_or(|node| copies::is_unreachable(&node)));
    let how = lost.map(|node| format!(" without waiting for node {node}")).unwrap_or_default();
    let successor = if pod.controller().is_none() { ", and no controller creates it again" } else { "" };
    Some(Stop { is_forced: lost.is_some(), note: format!("pod {} is deleted{how}{successor}", pod.name()) })
}

fn leftover(claim: &Value, now: &dyn Present) -> Option<Leftover> {
    let volume = now.get(VOLUMES, "", volume_name(claim)?)?;
    let node = volume.annotation(NODE_ANNOTATION).filter(|node| now.uid_of(NODES, "", node).is_some())?;
    if volume.annotation(KEEP_ANNOTATION) == Some("false") && volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete" {
        return Some(Leftover { note: "its present files are erased, because the volume has keepDeleted: false".to_owned(), selection: None });
    }
    Some(Leftover { note: format!("node {node} keeps its present files"), selection: Some(format!("pvc/{}", claim.name())) })
}
