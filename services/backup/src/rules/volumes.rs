//! Makes the claims of the past fit the volumes of the present. A restore never causes a disk to be deleted, leaves no claim Lost, and gives none
//! an empty volume in place of its old one.
//!
//! | The claim's old volume | Result |
//! |---|---|
//! | Has moved with a last copy | The present claim stays |
//! | Exists, or is in a trash | The claim gets it back |
//! | Is not available, and the claim has another now | The present claim stays, and is marked |
//! | Is gone | The claim waits for its last copy, or else stays Pending |

use std::cell::{LazyCell, RefCell};
use std::collections::{BTreeMap, HashSet};

use bytes::Bytes;
use serde_json::{Value, json};
use wheelhouse_kinds::core::persistentvolume::copies::departure::{LEAVING_ANNOTATION, POLICY_ANNOTATION};
use wheelhouse_kinds::core::persistentvolume::copies::{self, CopyId, VolumeCopy, filling};
use wheelhouse_kinds::core::persistentvolume::trash;
use wheelhouse_kinds::core::persistentvolumeclaim::backup::{
    Fate, detach, fate, has_files_of, hold, is_continued, keep_storage_annotations, volume_name,
};
use wheelhouse_kinds::core::persistentvolumeclaim::mark::Mark;
use wheelhouse_kinds::framework::restore::{keep, keep_annotations};
use wheelhouse_maintenance::volume_copies::placement::{Placer, Scene};
use wheelhouse_maintenance::volume_copies::{NODES_PREFIX, PODS_PREFIX};
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, Snapshot};

use super::{Record, Records};

/// A kind that stands for storage, and the kind that claims it.
struct Storage {
    prefix: &'static str,
    claims: &'static str,
    /// The fields of `spec` that name the claim, and that say what happens without it.
    reference: &'static str,
    policy: &'static str,
}

const VOLUMES: Storage = Storage {
    prefix: "/registry/core/persistentvolumes/",
    claims: "/registry/core/persistentvolumeclaims/",
    reference: "claimRef",
    policy: "persistentVolumeReclaimPolicy",
};

const SNAPSHOTS: Storage = Storage {
    prefix: "/registry/snapshot.storage.k8s.io/volumesnapshotcontents/",
    claims: "/registry/snapshot.storage.k8s.io/volumesnapshots/",
    reference: "volumeSnapshotRef",
    policy: "deletionPolicy",
};

/// Why a claim keeps the data that it has now.
enum Kept {
    /// That is its data, or it had none.
    Same,
    /// An earlier restore has given it this copy.
    Filled(VolumeCopy),
    /// This volume is not available. Its pods would otherwise be stopped for nothing.
    Lacking(String),
}

/// Returns a warning for each claim that does not simply find its volume.
pub fn reconcile(records: &mut Records, past: &Snapshot, present: &Snapshot) -> Vec<String> {
    let mut warnings = Vec::new();
    let mut warn = |claim: &Value, warning: String| warnings.push(format!("claim {}/{}: {warning}", claim.namespace(), claim.name()));
    let mut kept = HashSet::new();
    for (key, claim) in objects(records, VOLUMES.claims) {
        let live = present.get(&key).map(|live| Record::of(live).object());
        let verdict = live.as_ref().and_then(|live| Some((live, keeps(records, &claim, live, past)?)));
        let lost = match verdict.as_ref().map(|(_, why)| why) {
            Some(Kept::Lacking(name)) => {
                warn(&claim, format!("its volume {name:?} is not available, so it keeps its present volume"));
                Some(name.clone())
            }
            Some(Kept::Filled(copy)) => {
                warn(&claim, from_copy(&claim, copy));
                None
            }
            Some(Kept::Same) | None => None,
        };
        edit(records, &key, |claim| {
            verdict.iter().for_each(|(live, _)| adopt(claim, live));
            Mark::edit(claim, |mark| (mark.lost_volume, mark.broken_copy) = (lost, None));
        });
        kept.extend(verdict.map(|_| key));
    }
    // A volume that was deleted since comes back only if its data was retained, or is in a trash.
    for volume in past.records(&KeyRange::prefix(VOLUMES.prefix)) {
        let mut record = Record::of(volume);
        let object = record.object();
        let is_retained = !records.contains_key(&volume.key) && object["spec"][VOLUMES.policy] == "Retain";
        if is_retained || returns_from_trash(records, &object) {
            let is_unclaimed = VOLUMES.claim_key(&object).is_some_and(|claim| kept.contains(&claim));
            record.edit(|volume| {
                keep_annotations(volume, &Value::Null, &[LEAVING_ANNOTATION]);
                if is_unclaimed {
                    volume["status"]["phase"] = "Released".into();
                }
            });
            records.insert(volume.key.clone(), record);
        }
    }
    let placer = LazyCell::new(|| RefCell::new(Placer::new(present, past)));
    let scene = Scene { now: present, then: past, returns: &|key| !key.starts_with(PODS_PREFIX.as_bytes()), fills_all: false };
    for (key, claim) in objects(records, VOLUMES.claims).into_iter().filter(|(key, _)| !kept.contains(key)) {
        // No pod is stopped for a claim that has no node yet, and its standing says why it waits.
        let place = |claim: &mut Value, copy: &VolumeCopy| drop(placer.borrow_mut().place(claim, copy, &scene));
        reconnect(records, &key, &claim, past, place).into_iter().for_each(|warning| warn(&claim, warning));
    }
    for storage in [VOLUMES, SNAPSHOTS] {
        storage.retain_unclaimed(records);
    }
    warnings
}

/// The copies that claims wait for.
pub fn awaited_copies(records: &Records) -> Vec<CopyId> {
    objects(records, VOLUMES.claims).iter().filter_map(|(_, claim)| awaited(claim)).collect()
}

/// Marks the claims that wait for a copy that is not whole. `broken` has the causes, by the copies' names.
pub fn note_broken_copies(records: &mut Records, broken: &BTreeMap<String, String>) {
    for (key, claim) in objects(records, VOLUMES.claims) {
        if let Some(cause) = awaited(&claim).and_then(|copy| broken.get(&copy.to_string())) {
            edit(records, &key, |claim| Mark::edit(claim, |mark| mark.broken_copy = Some(cause.clone())));
        }
    }
}

fn awaited(claim: &Value) -> Option<CopyId> {
    CopyId::source_of(claim).filter(|_| volume_name(claim).is_none())
}

/// Lets the claims of a [`clone`](super::clone), which are unbound, start with the files of the copies that they had in `past`.
pub fn fill_claims(records: &mut Records, past: &Snapshot) {
    for record in past.records(&KeyRange::prefix(VOLUMES.claims)) {
        if let Some(copy) = copy_in(past, &Record::of(record).object()) {
            edit(records, &record.key, |claim| copy.fill(claim));
        }
    }
}

/// The newest copy of a past claim's data.
fn copy_in(past: &Snapshot, claim: &Value) -> Option<VolumeCopy> {
    filling::last_copy(claim, volume_in(past, claim).as_ref())
}

fn volume_in(past: &Snapshot, claim: &Value) -> Option<Value> {
    past.get(&volume_key(volume_name(claim)?)).map(|record| Record::of(record).object())
}

fn from_copy(claim: &Value, copy: &VolumeCopy) -> String {
    let name = volume_name(claim).unwrap_or_default();
    format!("its volume {name:?} is not available, so it has the files of its copy of {}, and lacks what was written after that", copy.time.0)
}

/// `None` if the past `claim` takes the place of `live`.
fn keeps(records: &Records, claim: &Value, live: &Value, past: &Snapshot) -> Option<Kept> {
    if is_continued(claim, live) {
        return Some(Kept::Same);
    }
    let get = |name: &str| records.get(&volume_key(name)).map(Record::object);
    let has_volume = volume_name(live).and_then(get).is_some_and(|volume| volume["spec"][VOLUMES.reference]["uid"] == live.uid());
    let copy = copy_in(past, claim);
    let is_filled = copy.as_ref().is_some_and(|copy| has_files_of(live, &copy.id)) && (has_volume || volume_name(live).is_none());
    let Some(name) = volume_name(claim) else {
        let lacking = copy.filter(|_| !is_filled).map(|copy| Kept::Lacking(copy.id.volume));
        return has_volume.then(|| lacking.unwrap_or(Kept::Same));
    };
    if volume_name(live) == Some(name) {
        return None;
    }
    let returning = || volume_in(past, claim).filter(|volume| volume["spec"][VOLUMES.policy] == "Retain" || returns_from_trash(records, volume));
    let volume = get(name).filter(|volume| fate(claim, Some(volume)) != Fate::VolumeGone).or_else(returning);
    let is_on_reachable_node = |volume: &Value| volume.annotation(trash::NODE_ANNOTATION).is_none_or(|node| is_reachable(records, node));
    match copy {
        _ if volume.is_some_and(|volume| !fate(claim, Some(&volume)).is_unbound() && is_on_reachable_node(&volume)) => None,
        Some(copy) if is_filled => Some(Kept::Filled(copy)),
        _ => has_volume.then(|| Kept::Lacking(name.to_owned())),
    }
}

/// Gives a past claim the identity and the data of `live`.
fn adopt(claim: &mut Value, live: &Value) {
    keep_storage_annotations(claim, live);
    ["uid", "creationTimestamp"].into_iter().for_each(|field| keep(&mut claim["metadata"], &live["metadata"], field));
    ["deletionTimestamp", "deletionGracePeriodSeconds"].into_iter().for_each(|field| keep(&mut claim["metadata"], &Value::Null, field));
    ["spec", "status"].into_iter().for_each(|field| keep(claim, live, field));
}

/// Whether a past volume is gone, its claim returns, and its node has the files or cannot say.
fn returns_from_trash(records: &Records, volume: &Value) -> bool {
    let get = |key: &[u8]| records.get(key).map(Record::object);
    let Some(node) = volume.annotation(trash::NODE_ANNOTATION) else { return false };
    let Some(claim) = VOLUMES.claim_key(volume).and_then(|key| get(&key)) else { return false };
    volume_name(&claim) == Some(volume.name())
        && fate(&claim, get(&volume_key(volume.name())).as_ref()) == Fate::VolumeGone
        && get(format!("{NODES_PREFIX}{node}").as_bytes()).is_none_or(|node| trash::holds(&node, volume.name()))
}

fn reconnect(records: &mut Records, key: &Bytes, claim: &Value, past: &Snapshot, place: impl FnOnce(&mut Value, &VolumeCopy)) -> Option<String> {
    // Skip claims that name a volume but were not bound yet; the binder handles them.
    let name = volume_name(claim).filter(|_| claim.annotation("pv.kubernetes.io/bind-completed").is_some())?;
    let volume = records.get(&volume_key(name)).map(Record::object);
    let fate = fate(claim, volume.as_ref());
    let node = volume.as_ref().and_then(|volume| volume.annotation(trash::NODE_ANNOTATION)).filter(|_| !fate.is_unbound());
    let missing_node = node.filter(|node| !records.contains_key(format!("{NODES_PREFIX}{node}").as_bytes()));
    let unknown = missing_node.map(|node| format!("its data is unknown: it was on node {node}, and its pods wait until that joins again"));
    let warning = unknown.or_else(|| fate.warning(name, volume.as_ref()));
    match (fate, copy_in(past, claim)) {
        (Fate::Binds, _) => warning,
        (Fate::Rebinds, _) => {
            reserve(records, name, claim);
            warning.or_else(|| Some(format!("it takes the volume {name:?} back from a later claim of its name")))
        }
        (Fate::VolumeGone | Fate::VolumeTaken(_), None) => {
            edit(records, key, hold);
            warning
        }
        (Fate::VolumeGone | Fate::VolumeTaken(_), Some(copy)) => {
            // Provisioners name a volume after this uid, and another one must not pass for the old one.
            let uid = derived_uid(&format!("{}@{}", claim.uid(), past.revision()));
            let is_retained = volume_in(past, claim).is_some_and(|volume| volume["spec"][VOLUMES.policy] == "Retain");
            edit(records, key, |claim| {
                detach(claim);
                claim["metadata"]["uid"] = uid.into();
                copy.fill(claim);
                Mark::edit(claim, |mark| mark.copy = Some(copy.id.clone()));
                if is_retained {
                    claim["metadata"]["annotations"][POLICY_ANNOTATION] = "Retain".into();
                }
                place(claim, &copy);
            });
            Some(from_copy(claim, &copy))
        }
    }
}

/// Every leader that continues a restore comes to the same uid.
pub fn derived_uid(seed: &str) -> String {
    let digest = wheelhouse_pki::sha256_hex(seed.as_bytes());
    uuid::Uuid::try_parse(&digest[..32]).expect("32 hexadecimal digits are a UUID").to_string()
}

pub(super) fn is_reachable(records: &Records, node: &str) -> bool {
    records.get(format!("{NODES_PREFIX}{node}").as_bytes()).is_some_and(|node| !copies::is_unreachable(&node.object()))
}

/// The key of the claim that a PersistentVolume names.
pub(super) fn reference_of(volume: &Value) -> Option<Bytes> {
    VOLUMES.claim_key(volume)
}

fn edit(records: &mut Records, key: &[u8], edit: impl FnOnce(&mut Value)) {
    if let Some(record) = records.get_mut(key) {
        record.edit(edit);
    }
}

fn reserve(records: &mut Records, volume: &str, claim: &Value) {
    let reference =
        json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "namespace": claim.namespace(), "name": claim.name(), "uid": claim.uid()});
    if let Some(record) = records.get_mut(&volume_key(volume)) {
        record.edit(|volume| volume["spec"][VOLUMES.reference] = reference);
    }
}

impl Storage {
    fn claim_key(&self, object: &Value) -> Option<Bytes> {
        let claim = &object["spec"][self.reference];
        Some(format!("{}{}/{}", self.claims, claim["namespace"].as_str()?, claim["name"].as_str()?).into())
    }

    /// Storage whose claim the restore removes, or gives another volume, must not be deleted as unused.
    fn retain_unclaimed(&self, records: &mut Records) {
        for (key, object) in objects(records, self.prefix) {
            let Some(claim) = self.claim_key(&object) else { continue };
            let uses_it = |claim: Value| {
                claim["metadata"]["uid"] == object["spec"][self.reference]["uid"] && volume_name(&claim).is_none_or(|name| name == object.name())
            };
            if !records.get(&claim).map(Record::object).is_some_and(uses_it) {
                records.entry(key).and_modify(|record| record.edit(|object| object["spec"][self.policy] = "Retain".into()));
            }
        }
    }
}

fn volume_key(name: &str) -> Bytes {
    format!("{}{name}", VOLUMES.prefix).into()
}

pub(super) fn objects(records: &Records, prefix: &'static str) -> Vec<(Bytes, Value)> {
    let under = records.range(Bytes::from_static(prefix.as_bytes())..).take_while(|(key, _)| key.starts_with(prefix.as_bytes()));
    under.map(|(key, record)| (key.clone(), record.object())).collect()
}
