//! Keeps a restore that scales a StatefulSet down from deleting the volumes of the other replicas.

use serde_json::Value;
use wheelhouse_meta::object::Object;

use crate::core::persistentvolume::PersistentVolumeKind;
use crate::core::persistentvolumeclaim::PersistentVolumeClaimKind;
use crate::core::persistentvolumeclaim::backup::volume_name;
use crate::core::pod::PodKind;
use crate::framework::restore::{Casualty, Present, Restore, template_mounts};
use crate::kind::{KindInfo, TypedKind};

/// A replacement orphans its dependents, because they may include claims.
pub(super) const RULES: Restore =
    Restore { needs_controller: true, collects: Some(super::collected::CLAIMS), casualties: scaled_away, mounts, ..Restore::DEFAULT };

const CLAIMS: &KindInfo = &PersistentVolumeClaimKind::INFO;
const VOLUMES: &KindInfo = &PersistentVolumeKind::INFO;

/// With `whenScaled: Delete`, the controller deletes the claims of the pods that it removes.
fn scaled_away(set: &Value, live: Option<&Value>, now: &dyn Present) -> Vec<Casualty> {
    if set["spec"]["persistentVolumeClaimRetentionPolicy"]["whenScaled"] != "Delete" {
        return Vec::new();
    }
    let has_pod = |ordinal: i64| now.uid_of(&PodKind::INFO, set.namespace(), &format!("{}-{ordinal}", set.name())).is_some();
    let is_removed = |ordinal: i64| !wants(set, ordinal) && (live.is_some_and(|live| wants(live, ordinal)) || has_pod(ordinal));
    let mut casualties = Vec::new();
    for template in set["spec"]["volumeClaimTemplates"].as_array().into_iter().flatten() {
        let prefix = format!("{}-{}-", template.name(), set.name());
        let names = now.names(CLAIMS, set.namespace(), &prefix);
        let removed = names.iter().filter(|name| name[prefix.len()..].parse().is_ok_and(is_removed));
        casualties.extend(removed.filter_map(|name| now.get(CLAIMS, set.namespace(), name)).map(|claim| retain(&claim, now)));
    }
    casualties
}

fn mounts(set: &Value, claim: &str) -> bool {
    let templates = set["spec"]["volumeClaimTemplates"].as_array().into_iter().flatten();
    let mut ordinals = templates.filter_map(|template| claim.strip_prefix(&format!("{}-{}-", template.name(), set.name()))?.parse().ok());
    ordinals.any(|ordinal| wants(set, ordinal)) || template_mounts(set, claim)
}

fn wants(set: &Value, ordinal: i64) -> bool {
    let start = set["spec"]["ordinals"]["start"].as_i64().unwrap_or(0);
    (start..start.saturating_add(set["spec"]["replicas"].as_i64().unwrap_or(1))).contains(&ordinal)
}

fn retain(claim: &Value, now: &dyn Present) -> Casualty {
    let mut note = format!("scaling down deletes the claim {:?}", claim.name());
    let mut volume = volume_name(claim).and_then(|name| now.get(VOLUMES, "", name)).filter(|volume| volume["spec"]["claimRef"]["uid"] == claim.uid());
    if let Some(volume) = &mut volume {
        volume["spec"]["persistentVolumeReclaimPolicy"] = "Retain".into();
        note = format!("{note}, but its data stays on the volume {:?} with the policy Retain", volume.name());
    }
    Casualty { kind: CLAIMS, name: claim.name().to_owned(), note, update: volume.map(|volume| (VOLUMES, volume)) }
}
