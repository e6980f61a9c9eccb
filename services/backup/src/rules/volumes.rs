//! Makes the claims of the past fit the volumes of the present. A restore never causes a disk to be deleted, and leaves no claim Lost.

use std::collections::HashMap;

use bytes::Bytes;
use serde_json::{Value, json};
use wheelhouse_kinds::core::persistentvolume::copies::{self, CopyId};
use wheelhouse_kinds::core::persistentvolume::trash;
use wheelhouse_kinds::core::persistentvolumeclaim::backup::{Fate, fate, unbind, volume_name};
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

/// Returns a warning for each claim that does not simply find its volume.
pub fn reconcile(records: &mut Records, past: &Snapshot) -> Vec<String> {
    // A volume that was deleted since comes back only if its data was retained, or is in a trash.
    for volume in past.records(&KeyRange::prefix(VOLUMES.prefix)) {
        let record = Record::of(volume);
        let object = record.object();
        let is_retained = !records.contains_key(&volume.key) && object["spec"][VOLUMES.policy] == "Retain";
        if is_retained || returns_from_trash(records, &object) {
            records.insert(volume.key.clone(), record);
        }
    }
    let volumes = objects(records, VOLUMES.prefix);
    let bound = volumes.iter().filter(|(_, volume)| volume["status"]["phase"] == "Bound");
    let bound: HashMap<Bytes, &str> = bound.filter_map(|(_, volume)| Some((VOLUMES.claim_key(volume)?, volume.name()))).collect();
    let mut warnings = Vec::new();
    for (key, claim) in objects(records, VOLUMES.claims) {
        let warning = reconnect(records, &key, &claim, bound.get(&key).copied(), past);
        warnings.extend(warning.map(|warning| format!("claim {}/{}: {warning}", claim.namespace(), claim.name())));
    }
    for storage in [VOLUMES, SNAPSHOTS] {
        storage.retain_unclaimed(records);
    }
    warnings
}

/// Lets the claims of a [`clone`](super::clone), which are unbound, start with the files of the copies that they had in `past`.
pub fn fill_claims(records: &mut Records, past: &Snapshot) {
    for record in past.records(&KeyRange::prefix(VOLUMES.claims)) {
        if let Some(copy) = copy_in(past, &Record::of(record).object()) {
            records.entry(record.key.clone()).and_modify(|claim| claim.edit(|claim| copy.fill(claim)));
        }
    }
}

/// The newest copy of a past claim's data.
fn copy_in(past: &Snapshot, claim: &Value) -> Option<CopyId> {
    let volume = volume_name(claim).and_then(|name| past.get(&volume_key(name))).map(|record| Record::of(record).object());
    copies::last_of(claim, volume.as_ref())
}

/// Whether a past volume is gone, its claim returns, and its node has the files or cannot say.
fn returns_from_trash(records: &Records, volume: &Value) -> bool {
    let get = |key: &[u8]| records.get(key).map(Record::object);
    let Some(node) = volume.annotation(trash::NODE_ANNOTATION) else { return false };
    let Some(claim) = VOLUMES.claim_key(volume).and_then(|key| get(&key)) else { return false };
    volume_name(&claim) == Some(volume.name())
        && fate(&claim, get(&volume_key(volume.name())).as_ref()) == Fate::VolumeGone
        && get(format!("/registry/core/nodes/{node}").as_bytes()).is_none_or(|node| trash::holds(&node, volume.name()))
}

/// `successor` is the volume that is bound to a claim of this name now.
fn reconnect(records: &mut Records, key: &Bytes, claim: &Value, successor: Option<&str>, past: &Snapshot) -> Option<String> {
    // Skip claims that name a volume but were not bound yet; the binder handles them.
    let name = volume_name(claim).filter(|_| claim.annotation("pv.kubernetes.io/bind-completed").is_some())?;
    let volume = records.get(&volume_key(name)).map(Record::object);
    let fate = fate(claim, volume.as_ref());
    let node = volume.as_ref().and_then(|volume| volume.annotation(trash::NODE_ANNOTATION)).filter(|_| !fate.is_unbound());
    let missing_node = node.filter(|node| !records.contains_key(format!("/registry/core/nodes/{node}").as_bytes()));
    let unknown = missing_node.map(|node| format!("its data is unknown: it was on node {node}, and its pods wait until that joins again"));
    let warning = unknown.or_else(|| fate.warning(name, volume.as_ref()));
    match (fate, successor) {
        (Fate::Binds, _) => warning,
        (Fate::Rebinds, _) => {
            reserve(records, name, claim);
            warning.or_else(|| Some(format!("it takes the volume {name:?} back from a later claim of its name")))
        }
        // Running pods use that volume, and would get an empty one at their next start.
        (Fate::VolumeGone | Fate::VolumeTaken(_), Some(successor)) => {
            reserve(records, successor, claim);
            records.get_mut(key)?.edit(|claim| claim["spec"]["volumeName"] = successor.into());
            Some(format!("its volume {name:?} is not available, so it keeps its present volume {successor:?}"))
        }
        (Fate::VolumeGone | Fate::VolumeTaken(_), None) => {
            // Provisioners name a volume after this uid, and an empty one must not pass for the old one.
            let digest = wheelhouse_pki::sha256_hex(format!("{}@{}", claim.uid(), past.revision()).as_bytes());
            let uid = uuid::Uuid::try_parse(&digest[..32]).expect("32 hexadecimal digits are a UUID");
            let copy = copy_in(past, claim);
            records.get_mut(key)?.edit(|claim| {
                unbind(claim);
                claim["metadata"]["uid"] = uid.to_string().into();
                copy.iter().for_each(|copy| copy.fill(claim));
            });
            copy.map(|_| format!("its volume {name:?} is not available, so it waits for the files of its last copy before that moment")).or(warning)
        }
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

fn objects(records: &Records, prefix: &'static str) -> Vec<(Bytes, Value)> {
    let under = records.range(Bytes::from_static(prefix.as_bytes())..).take_while(|(key, _)| key.starts_with(prefix.as_bytes()));
    under.map(|(key, record)| (key.clone(), record.object())).collect()
}
