//! The pods that a restore must not leave as they are: those that have another volume than their claim, and those of machines that are gone.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::persistentvolumeclaim::backup::volume_name;
use wheelhouse_kinds::core::persistentvolumeclaim::mark::Mark;
use wheelhouse_kinds::core::pod::backup::{claim_names, is_on_node, unschedule};
use wheelhouse_kinds::time::api_time;
use wheelhouse_maintenance::volume_copies::{CLAIMS_PREFIX, NODES_PREFIX, PODS_PREFIX, VOLUMES_PREFIX};
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::Snapshot;

use super::volumes::{derived_uid, is_reachable, objects, reference_of};
use super::{Record, Records};

/// Ends the pods of each claim that gets another volume, and notes them on the claim. Returns a warning for each such claim.
///
/// The present volume is the one that is still Bound. The claim may have been written already, by an earlier leader.
pub fn follow_claims(records: &mut Records, present: &Snapshot, now: Timestamp) -> Vec<String> {
    let get = |records: &Records, key: &[u8]| records.get(key).map(Record::object);
    let mut moved = BTreeSet::new();
    for (_, volume) in objects(records, VOLUMES_PREFIX).iter().filter(|(_, volume)| volume["status"]["phase"] == "Bound") {
        let Some(key) = reference_of(volume) else { continue };
        let is_other = |claim: Value| volume_name(&claim).is_some_and(|name| name != volume.name());
        moved.extend(get(records, &key).is_some_and(is_other).then_some(key));
    }
    // By claim: its pods, and whether each is still there after the restore.
    let mut old_pods: BTreeMap<Bytes, Vec<(Value, bool)>> = BTreeMap::new();
    for (key, pod) in pods_mentioning(records, "\"claimName\":") {
        let claims: Vec<Bytes> = claim_names(&pod).map(|name| format!("{CLAIMS_PREFIX}{}/{name}", pod.namespace()).into()).collect();
        // An earlier restore may still wait for the pod.
        let is_old = |claim: &Bytes| moved.contains(claim) || present.get(claim).is_some_and(|live| Mark::of(&Record::of(live).object()).names(&pod));
        let claims: Vec<Bytes> = claims.into_iter().filter(is_old).collect();
        if is_on_node(&pod) && !claims.is_empty() {
            let stays = end(records, &key, &pod, now);
            claims.into_iter().for_each(|claim| old_pods.entry(claim).or_default().push((pod.clone(), stays)));
        }
    }
    let mut warnings = Vec::new();
    for (key, claim) in objects(records, CLAIMS_PREFIX) {
        let pods = old_pods.remove(&key).unwrap_or_default();
        let uids = pods.iter().filter(|(_, stays)| *stays).map(|(pod, _)| pod.uid().to_owned()).collect();
        records.entry(key).and_modify(|record| record.edit(|claim| Mark::edit(claim, |mark| mark.old_pods = uids)));
        let names = pods.iter().map(|(pod, _)| pod.name()).collect::<Vec<_>>().join(", ");
        let warning =
            || format!("claim {}/{}: it gets its earlier volume back, so these pods are replaced: {names}", claim.namespace(), claim.name());
        warnings.extend((!pods.is_empty()).then(warning));
    }
    warnings
}

/// Removes the pods of the Nodes with these keys, which would otherwise look healthy until the garbage collector gets to them.
pub fn drop_those_on(records: &mut Records, nodes: &BTreeSet<Bytes>) {
    for (key, pod) in pods_mentioning(records, "\"nodeName\":") {
        if is_on_node(&pod) && nodes.contains(format!("{NODES_PREFIX}{}", node_of(&pod)).as_bytes()) {
            records.remove(&key);
        }
    }
}

/// Returns whether the pod stays until its node has stopped it.
fn end(records: &mut Records, key: &Bytes, pod: &Value, now: Timestamp) -> bool {
    if pod.controller().is_none() && !pod.is_being_deleted() {
        let renew = |successor: &mut Value| {
            unschedule(successor);
            successor["metadata"]["uid"] = derived_uid(pod.uid()).into();
        };
        records.entry(key.clone()).and_modify(|record| record.edit(renew));
        return false;
    }
    if !is_reachable(records, node_of(pod)) {
        records.remove(key);
        return false;
    }
    let grace = pod["spec"]["terminationGracePeriodSeconds"].as_u64().unwrap_or(30).max(1);
    let delete = |pod: &mut Value| {
        pod["metadata"]["deletionTimestamp"] = json!(api_time(now.plus(std::time::Duration::from_secs(grace))));
        pod["metadata"]["deletionGracePeriodSeconds"] = grace.into();
    };
    if !pod.is_being_deleted() {
        records.entry(key.clone()).and_modify(|record| record.edit(delete));
    }
    true
}

fn node_of(pod: &Value) -> &str {
    pod["spec"]["nodeName"].as_str().unwrap_or_default()
}

/// Decodes only the pods that contain `word`, one at a time.
fn pods_mentioning(records: &Records, word: &str) -> impl Iterator<Item = (Bytes, Value)> + use<> {
    let pods = records.range(Bytes::from_static(PODS_PREFIX.as_bytes())..).take_while(|(key, _)| key.starts_with(PODS_PREFIX.as_bytes()));
    let found: Vec<(Bytes, Record)> = pods
        .filter(|(_, record)| memchr::memmem::find(&record.value, word.as_bytes()).is_some())
        .map(|(key, record)| (key.clone(), record.clone()))
        .collect();
    found.into_iter().map(|(key, record)| (key, record.object()))
}
