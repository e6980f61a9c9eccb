//! Decides whether a restore of objects gives a claim other files than it has: those of a copy, or those that such a restore has replaced.
//!
//! The old volume is released like that of a deleted claim, and goes to its node's trash. The claim's pods are deleted or created again, and their
//! successors wait for the new volume.

use serde_json::Value;
use wheelhouse_meta::object::Object;

use super::backup::{has_files_of, is_continued, volume_name};
use super::data::{Data, NODES, VOLUMES, locate, unreachable_node};
use super::mark::Mark;
use super::restore::start_over;
use crate::core::persistentvolume::copies::departure::POLICY_ANNOTATION;
use crate::core::persistentvolume::copies::{self, CopyId, Mode, Volume};
use crate::core::persistentvolume::node_disk::VOLUME_PREFIX;
use crate::core::persistentvolume::trash::{KEEP_ANNOTATION, NODE_ANNOTATION};
use crate::core::pod::PodKind;
use crate::core::pod::backup::{as_submitted, is_on_node, unschedule};
use crate::framework::refill::{Ending, Leftover, Refill, Refiller, Stop, Wish};
use crate::framework::restore::{Present, pod_mounts};
use crate::kind::TypedKind;
use crate::view::BIND_COMPLETED;

pub(super) const HOOKS: Refiller = Refiller {
    records: (VOLUMES, VOLUME_PREFIX),
    record_of: volume_name,
    has_copy: |claim, volume| copies::last_of(claim, volume).is_some(),
    awaited: |claim| CopyId::source_of(claim).filter(|_| volume_name(claim).is_none()).map(|copy| copy.to_string()),
    plan,
    users: (&PodKind::INFO, "claimName"),
    note_users,
    has_old_users: |claim| !Mark::of(claim).old_pods.is_empty(),
    stop,
    leftover,
};

fn plan(claim: &Value, volume: Option<&Value>, live: Option<&Value>, wish: Wish<'_>, now: &dyn Present) -> Refill {
    let last = copies::last_of(claim, volume);
    let is_copied = || volume.and_then(|volume| Volume::of(volume, claim)).is_some_and(|volume| volume.mode != Mode::Off);
    let asked_for = |copy: CopyId| match live {
        Some(live) if is_repeat(claim, &copy, live, now) => begun(&copy, live),
        _ => with_files(claim, volume, &copy, live, now),
    };
    match (wish, last) {
        (Wish::Undo | Wish::Objects, last) => as_object(claim, volume, last, live, wish == Wish::Objects, now),
        (Wish::Copy(name), _) => name.parse().map_or(Refill::Lacking("that is not the name of a copy"), asked_for),
        (Wish::LastCopy, Some(copy)) => asked_for(copy),
        (Wish::LastCopy, None) if is_copied() => Refill::Lacking("its volume had no copy at that moment"),
        (Wish::LastCopy, None) => Refill::No(volume_name(claim).map(|_| "its volume has no copies, so its files stay as they are")),
    }
}

/// Whether `live` waits for `copy`, or a restore has given it that copy already. A second one would discard the writes since, which takes
/// `--replace` and a moment after the first, so that this command can be repeated too.
fn is_repeat(past: &Value, copy: &CopyId, live: &Value, now: &dyn Present) -> bool {
    let is_waiting = volume_name(live).is_none() && CopyId::source_of(live).as_ref() == Some(copy);
    let is_wanted_again = now.may_replace() && past.uid() == live.uid();
    !live.is_being_deleted() && (is_waiting || (Mark::of(live).copy.as_ref() == Some(copy) && !is_wanted_again && !lacks_volume(live, now)))
}

/// Whether a claim names a volume whose data it cannot use now.
fn lacks_volume(live: &Value, now: &dyn Present) -> bool {
    volume_name(live).is_some_and(|name| !is_kept(name, &locate(live, name, now), now))
}

fn is_kept(volume: &str, data: &Data, now: &dyn Present) -> bool {
    matches!(data, Data::OnVolume | Data::InTrash(_)) && unreachable_node(volume, data, now).is_none()
}

fn begun(copy: &CopyId, live: &Value) -> Refill {
    Refill::Begun { copy: copy.to_string(), is_waiting: volume_name(live).is_none() && CopyId::source_of(live).as_ref() == Some(copy) }
}

fn with_files(claim: &Value, volume: Option<&Value>, copy: &CopyId, live: Option<&Value>, now: &dyn Present) -> Refill {
    let mut object = claim.clone();
    start_over(&mut object);
    copy.fill(&mut object);
    Mark::edit(&mut object, |mark| mark.copy = Some(copy.clone()));
    let present = live.and_then(volume_name).and_then(|name| now.get(VOLUMES, "", name));
    let is_retained = [present.as_ref(), volume].into_iter().flatten().any(|volume| volume["spec"]["persistentVolumeReclaimPolicy"] == "Retain");
    let waits_to_retain = |claim: &Value| volume_name(claim).is_none() && claim.annotation(POLICY_ANNOTATION) == Some("Retain");
    if is_retained || live.into_iter().chain([claim]).any(waits_to_retain) {
        object["metadata"]["annotations"][POLICY_ANNOTATION] = "Retain".into();
    }
    Refill::From { copy: copy.to_string(), object }
}

/// Takes a copy only for a claim whose data is gone, and only if `may_fill`.
fn as_object(claim: &Value, volume: Option<&Value>, copy: Option<CopyId>, live: Option<&Value>, may_fill: bool, now: &dyn Present) -> Refill {
    let Some(old) = volume_name(claim).filter(|_| !live.is_some_and(|live| is_continued(claim, live))) else { return Refill::No(None) };
    let data = locate(claim, old, now);
    let (is_kept, is_gone) = (is_kept(old, &data, now), data == Data::Gone);
    let replacement = live.filter(|live| CopyId::source_of(live).is_some() && volume_name(live) != Some(old));
    let is_held = live.is_some_and(|live| volume_name(live) == Some(old) && live.annotation(BIND_COMPLETED).is_none());
    match (copy, replacement) {
        (_, Some(_)) if is_kept && now.may_replace() => Refill::Other { object: claim.clone(), note: "it gets its earlier volume back" },
        (_, Some(_)) if is_kept => Refill::No(Some("pass --replace to stop its pods and give it that volume back")),
        (Some(copy), _) if is_gone && may_fill && (live.is_none() || is_held) => with_files(claim, volume, &copy, live, now),
        (Some(copy), Some(live)) if is_gone && may_fill && has_files_of(live, &copy) => begun(&copy, live),
        _ if is_gone && is_held && now.accepts_loss() => {
            let mut object = claim.clone();
            start_over(&mut object);
            Refill::Other { object, note: "its data is gone, and it starts empty" }
        }
        (Some(_), _) if !is_kept => Refill::No(Some("its volume had a copy, which a restore of the claim with --volumes brings back")),
        (Some(_), _) if may_fill && live.is_some() && now.is_dry_run() => {
            Refill::No(Some("its files stay as they are, unless you pass --volumes for those of its copy"))
        }
        _ => Refill::No(None),
    }
}

fn note_users(claim: &mut Value, pods: &[Value]) {
    let old_pods = pods.iter().filter(|pod| pod_mounts(pod, claim.name()) && is_on_node(pod)).map(|pod| pod.uid().to_owned()).collect();
    Mark::edit(claim, |mark| mark.old_pods = old_pods);
}

/// The scheduler may be binding a pod by the old claim at this moment, so `is_fresh` also selects those that a controller will create again.
fn stop(pod: &Value, claim: &Value, is_fresh: bool, now: &dyn Present) -> Option<Stop> {
    let node = pod["spec"]["nodeName"].as_str();
    let is_old = if is_fresh { is_on_node(pod) || (node.is_none() && pod.controller().is_some()) } else { Mark::of(claim).names(pod) };
    if !pod_mounts(pod, claim.name()) || !is_old {
        return None;
    }
    if pod.controller().is_none() && !pod.is_being_deleted() {
        let mut successor = pod.clone();
        as_submitted(&mut successor);
        unschedule(&mut successor);
        return Some(Stop { ending: Ending::Replace(successor), note: format!("pod {} is created again", pod.name()) });
    }
    // Such a node would never confirm the deletion, and a StatefulSet waits for that.
    Some(match node.filter(|node| now.get(NODES, "", node).is_none_or(|node| copies::is_unreachable(&node))) {
        Some(lost) => Stop { ending: Ending::Force, note: format!("pod {} is deleted without waiting for node {lost}", pod.name()) },
        None => Stop { ending: Ending::Delete, note: format!("pod {} is deleted", pod.name()) },
    })
}

fn leftover(claim: &Value, pods: &[Value], now: &dyn Present) -> Option<Leftover> {
    let noted = |note: String| Some(Leftover { note, selection: None });
    let Some(volume) = volume_name(claim) else { return noted(format!("it no longer waits for the copy {}", CopyId::source_of(claim)?)) };
    let volume = now.get(VOLUMES, "", volume)?;
    let node = now.get(NODES, "", volume.annotation(NODE_ANNOTATION)?)?;
    let is_mounted = pods.iter().any(|pod| pod_mounts(pod, claim.name()) && pod["status"]["phase"] == "Running");
    if node.creation_timestamp() > volume.creation_timestamp() && !is_mounted {
        return noted(format!("node {} has joined since its volume was created, and may never have had its present files", node.name()));
    }
    if volume.annotation(KEEP_ANNOTATION) == Some("false") && volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete" {
        return noted("its present files are erased, because the volume has keepDeleted: false".to_owned());
    }
    Some(Leftover { note: format!("node {} keeps its present files", node.name()), selection: Some(format!("pvc/{}", claim.name())) })
}
