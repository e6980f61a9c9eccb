//! States in, records out.

use serde_json::json;
use wheelhouse_access::authn::credential;
use wheelhouse_kinds::core::persistentvolume::copies::departure::LEAVING_ANNOTATION as LEAVING;
use wheelhouse_maintenance::volume_copies::standing::{State as Standing, standings};
use wheelhouse_mvcc::{Command, State, Txn};

use super::*;
use crate::own_bucket;

const NOW: Timestamp = Timestamp::from_secs(1_800_000_000);
const CLAIM: &str = "core/persistentvolumeclaims/web/data";

/// Each object gets the name and the namespace of its path.
fn state(objects: &[(&str, Value)]) -> Snapshot {
    let namespaces = [("core/namespaces/web", json!({})), ("core/namespaces/kube-system", json!({}))];
    holding(namespaces.iter().chain(objects).map(|(path, object)| {
        let mut object = object.clone();
        for (field, name) in ["name", "namespace"].into_iter().zip(path.splitn(3, '/').last().unwrap().rsplit('/')) {
            object["metadata"][field] = name.into();
        }
        (format!("{ROOT}{path}").into(), stored::encode(&object))
    }))
}

fn holding(records: impl Iterator<Item = (Bytes, Bytes)>) -> Snapshot {
    let mut state = State::new();
    state.apply(&Command::Txn { txn: records.fold(Txn::default(), |txn, (key, value)| txn.put(key, value)), fence: None }, 1);
    state.snapshot()
}

/// Also checks that the next leader comes to the same records, whichever single one was written, and after all were.
fn restore(past: &[(&str, Value)], present: &[(&str, Value)]) -> InPlace {
    let (past, present) = (state(past), state(present));
    let result = in_place(&past, &present, NOW);
    let written = || result.records.iter().map(|(key, record)| (key.clone(), record.value.clone()));
    for (key, value) in written() {
        let others = present.range(b"", None).filter(|record| record.key != key).map(|record| (record.key.clone(), record.value.clone()));
        assert_eq!(in_place(&past, &holding(others.chain([(key.clone(), value)])), NOW).records, result.records, "after {key:?}");
    }
    assert_eq!(in_place(&past, &holding(written()), NOW).records, result.records);
    result
}

fn get(records: &Records, path: &str) -> Value {
    records.get(format!("{ROOT}{path}").as_bytes()).map_or(Value::Null, Record::object)
}

fn credentials() -> [String; 2] {
    [format!("core/secrets/kube-system/{}a", credential::SECRET_PREFIX), own_bucket::SECRET_KEY[ROOT.len()..].to_owned()]
}

fn volume(claim: &str, claim_uid: &str, policy: &str) -> Value {
    let spec = json!({"claimRef": {"namespace": "web", "name": claim, "uid": claim_uid}, "persistentVolumeReclaimPolicy": policy});
    json!({"spec": spec, "status": {"phase": "Bound"}})
}

fn claim(uid: &str, volume: &str) -> Value {
    let metadata = json!({"uid": uid, "annotations": {"pv.kubernetes.io/bind-completed": "yes"}});
    json!({"metadata": metadata, "spec": {"volumeName": volume}, "status": {"phase": "Bound"}})
}

fn of_pod(mut object: Value) -> Value {
    object["metadata"]["ownerReferences"] = json!([{"apiVersion": "v1", "kind": "Pod", "name": "a", "controller": true}]);
    object
}

fn allocated(device: &str) -> Value {
    json!({"metadata": {"finalizers": ["resource.kubernetes.io/delete-protection"]}, "status": {"allocation": {"device": device}}})
}

#[test]
fn restore_takes_intent_from_then_and_observations_from_now() {
    let at = |time: &str| json!({"at": time});
    let managed = json!({"metadata": {"labels": {"endpoints.kubernetes.io/managed-by": "endpoint-controller"}}});
    let [kubeconfig, bucket] = credentials();
    let (root_ca, capacity) = ("core/configmaps/web/kube-root-ca.crt", "storage.k8s.io/csistoragecapacities/web/a");
    let past = ["apps/deployments/web/a", "core/endpoints/web/a", "core/pods/web/gone", root_ca, capacity, &kubeconfig, &bucket];
    let present =
        ["apps/deployments/web/a", "apps/deployments/web/new", "core/pods/web/new", "core/pods/new/a", "ranges/quotas/web", root_ca, capacity];
    let present: Vec<_> = present.map(|path| (path, at("now"))).into_iter().chain([("core/endpoints/web/a", managed)]).collect();
    let records = restore(&past.map(|path| (path, at("then"))), &present).records;
    let kept = ["apps/deployments/web/a", "core/endpoints/web/a", "core/pods/web/new", root_ca, capacity];
    assert_eq!(kept.map(|path| get(&records, path)["at"].clone()), ["then", "then", "now", "now", "now"]);
    for absent in ["apps/deployments/web/new", "core/pods/web/gone", "core/pods/new/a", "ranges/quotas/web", &kubeconfig, &bucket] {
        assert_eq!(get(&records, absent), Value::Null, "{absent}");
    }
}

#[test]
fn device_stays_with_the_pod_that_has_it_now() {
    let [generated, gone, named, released, newer] =
        ["generated", "gone", "named", "released", "newer"].map(|name| format!("resource.k8s.io/resourceclaims/web/{name}"));
    let past = [(&*gone, of_pod(allocated("0"))), (&*named, allocated("1")), (&*released, allocated("2"))];
    let present = [(&*generated, of_pod(allocated("0"))), (&*named, allocated("2")), (&*newer, allocated("1")), (&*released, json!({}))];
    let records = restore(&past, &present).records;
    let devices = [&generated, &named, &newer, &released].map(|path| get(&records, path)["status"]["allocation"]["device"].clone());
    assert_eq!(devices, [json!("0"), json!("2"), json!("1"), Value::Null]);
    assert_eq!(get(&records, &released)["metadata"], json!({"name": "released", "namespace": "web"}));
    assert_eq!(get(&records, &gone), Value::Null);
}

#[test]
fn ephemeral_volume_stays_with_its_pod() {
    let present = [(CLAIM, of_pod(claim("new", "disk"))), ("core/persistentvolumes/disk", volume("data", "new", "Delete"))];
    let InPlace { records, warnings } = restore(&[], &present);
    assert_eq!(get(&records, CLAIM)["spec"]["volumeName"], "disk");
    assert_eq!(get(&records, "core/persistentvolumes/disk")["spec"]["persistentVolumeReclaimPolicy"], "Delete");
    assert!(warnings.is_empty(), "{warnings:?}");
}

#[test]
fn restore_never_lets_a_disk_be_deleted() {
    let past = [
        (CLAIM, claim("old", "bound")),
        ("core/persistentvolumes/deleted", volume("a", "a", "Delete")),
        ("core/persistentvolumes/retained", volume("b", "b", "Retain")),
    ];
    let present = [
        ("core/persistentvolumes/bound", volume("data", "old", "Delete")),
        ("core/persistentvolumes/newer", volume("c", "c", "Delete")),
        ("core/persistentvolumes/second", volume("data", "old", "Delete")),
    ];
    let records = restore(&past, &present).records;
    let policy = |name| get(&records, &format!("core/persistentvolumes/{name}"))["spec"]["persistentVolumeReclaimPolicy"].clone();
    assert_eq!(["bound", "newer", "second", "retained"].map(policy), ["Delete", "Retain", "Retain", "Retain"]);
    assert_eq!(policy("deleted"), Value::Null);
}

#[test]
fn deleted_volume_returns_while_its_node_has_the_files() {
    let mut disk = volume("data", "old", "Delete");
    disk["metadata"] = json!({"annotations": {"storage.wheelhouse.dev/node": "a"}});
    let past = [(CLAIM, claim("old", "pvc-old")), ("core/persistentvolumes/pvc-old", disk)];
    for (listed, returns) in [("pvc-other,pvc-old", true), ("pvc-other", false)] {
        let node = json!({"metadata": {"annotations": {"storage.wheelhouse.dev/deleted-volumes": listed}}});
        let InPlace { records, warnings } = restore(&past, &[("core/nodes/a", node)]);
        let is_bound = get(&records, CLAIM)["status"]["phase"] == "Bound";
        assert_eq!([is_bound, get(&records, past[1].0).is_object(), warnings.is_empty()], [returns; 3]);
    }
}

#[test]
fn claim_keeps_its_volume_while_the_node_is_missing() {
    let mut disk = volume("data", "old", "Delete");
    disk["metadata"] = json!({"annotations": {"storage.wheelhouse.dev/node": "a"}});
    let InPlace { records, warnings } = restore(&[(CLAIM, claim("old", "pvc-old")), ("core/persistentvolumes/pvc-old", disk)], &[]);
    assert_eq!(get(&records, CLAIM)["spec"]["volumeName"], "pvc-old");
    assert!(warnings.concat().contains("its data is unknown: it was on node a"), "{warnings:?}");
}

#[test]
fn claim_takes_its_volume_back_from_a_later_claim_of_its_name() {
    let present = [(CLAIM, claim("new", "disk")), ("core/persistentvolumes/disk", volume("data", "new", "Delete"))];
    let InPlace { records, warnings } = restore(&[(CLAIM, claim("old", "disk"))], &present);
    let spec = &get(&records, "core/persistentvolumes/disk")["spec"];
    assert_eq!([&spec["claimRef"]["uid"], &spec["persistentVolumeReclaimPolicy"]], ["old", "Delete"]);
    assert_eq!(warnings, [r#"claim web/data: it takes the volume "disk" back from a later claim of its name"#]);
}

#[test]
fn claim_stays_pending_if_its_volume_is_gone_or_taken() {
    let taken = [("core/persistentvolumes/disk", volume("other", "other", "Delete"))];
    for (present, cause) in [(&taken[..0], "no longer exists"), (&taken[..], "now belongs to the claim web/other")] {
        let InPlace { records, warnings } = restore(&[(CLAIM, claim("old", "disk"))], present);
        let claim = get(&records, CLAIM);
        assert_eq!([&claim["status"], &claim["metadata"]["annotations"]], [&json!({"phase": "Pending"}), &Value::Null]);
        assert_eq!(claim["spec"]["volumeName"], "disk", "no provisioner gives it an empty volume");
        assert_eq!(standing(&records), Standing::Blocked);
        assert!(warnings.len() == 1 && warnings[0].contains(cause), "{warnings:?}");
    }
}

#[test]
fn claim_without_its_old_volume_keeps_the_one_that_pods_use_now() {
    let present = [(CLAIM, claim("new", "second")), ("core/persistentvolumes/second", volume("data", "new", "Delete"))];
    let InPlace { records, warnings } = restore(&[(CLAIM, claim("old", "first"))], &present);
    assert_eq!(get(&records, CLAIM)["spec"]["volumeName"], "second");
    assert_eq!(get(&records, "core/persistentvolumes/second")["spec"]["persistentVolumeReclaimPolicy"], "Delete");
    assert!(warnings.concat().contains("keeps its present volume"), "{warnings:?}");
    assert_eq!(standing(&records), Standing::Blocked);
}

fn standing(records: &Records) -> Standing {
    standings(&holding(records.iter().map(|(key, record)| (key.clone(), record.value.clone()))), "web", NOW)[0].state
}

/// The volume of the claim `old` on the node `a`.
fn copied_volume(policy: &str) -> (&'static str, Value) {
    let copy = json!({"id": "system.pvc-old.1.2", "time": "2027-01-02T03:04:05Z", "bytes": 7, "uploadedBytes": 1, "pauseMillis": 1});
    let mut disk = volume("data", "old", policy);
    let copies = json!({"last": copy}).to_string();
    disk["metadata"]["annotations"] = json!({"storage.wheelhouse.dev/node": "a", "storage.wheelhouse.dev/copies": copies, LEAVING: "3"});
    ("core/persistentvolumes/pvc-old", disk)
}

fn node_a() -> (&'static str, Value) {
    ("core/nodes/a", json!({"metadata": {"labels": {"storage.wheelhouse.dev/node-disk": "true"}}}))
}

fn pod(uid: &str, is_controlled: bool) -> Value {
    let owners = if is_controlled { json!([{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "controller": true}]) } else { json!([]) };
    let spec = json!({"nodeName": "a", "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]});
    json!({"metadata": {"uid": uid, "ownerReferences": owners}, "spec": spec, "status": {"phase": "Running"}})
}

#[test]
fn pods_follow_a_claim_to_its_earlier_volume_only_if_that_is_reachable() {
    let past = [(CLAIM, claim("old", "pvc-old")), copied_volume("Retain")];
    let (controlled, bare) = ("core/pods/web/db-0", "core/pods/web/bare");
    let present = [
        (CLAIM, claim("new", "second")),
        ("core/persistentvolumes/second", volume("data", "new", "Delete")),
        (controlled, pod("p", true)),
        (bare, pod("q", false)),
        node_a(),
    ];
    let InPlace { records, warnings } = restore(&past, &present);
    assert_eq!(get(&records, CLAIM)["spec"]["volumeName"], "pvc-old");
    assert!(warnings.concat().ends_with("these pods are replaced: bare, db-0"), "{warnings:?}");
    assert!(get(&records, controlled)["metadata"]["deletionTimestamp"].is_string());
    assert!(get(&records, bare)["metadata"]["uid"] != "q" && get(&records, bare)["spec"]["nodeName"].is_null());
    assert!(get(&records, past[1].0)["metadata"]["annotations"][LEAVING].is_null());
    assert_eq!(standing(&records), Standing::Waiting);

    let records = restore(&past, &present[..4]).records;
    assert_eq!([&get(&records, CLAIM)["spec"]["volumeName"], &get(&records, bare)["metadata"]["uid"]], ["second", "q"]);
    assert!(get(&records, controlled)["metadata"]["deletionTimestamp"].is_null());
    assert_eq!(standing(&records), Standing::Blocked);
}

#[test]
fn claim_falls_back_on_its_copy_and_says_from_when_that_is() {
    let InPlace { mut records, warnings } = restore(&[(CLAIM, claim("old", "pvc-old")), copied_volume("Delete")], &[node_a()]);
    assert!(warnings.concat().contains("its copy of 2027-01-02T03:04:05Z"), "{warnings:?}");
    let claim = get(&records, CLAIM);
    assert_eq!(claim["spec"]["dataSourceRef"]["name"], "system.pvc-old.1.2");
    assert_eq!(claim["metadata"]["annotations"]["volume.kubernetes.io/selected-node"], "a", "no pod would choose a node");
    assert_eq!(standing(&records), Standing::Waiting);
    let broken = [(awaited_copies(&records)[0].to_string(), "it lacks a file".to_owned())];
    note_broken_copies(&mut records, &broken.into());
    assert_eq!(standing(&records), Standing::Blocked);
}

#[test]
fn claim_that_has_moved_with_a_last_copy_keeps_its_newest_data() {
    let source = json!({"apiGroup": "storage.wheelhouse.dev", "kind": "VolumeCopy", "name": "system.pvc-old.1.9"});
    let metadata = json!({"uid": "new", "annotations": {"storage.wheelhouse.dev/continues": "pvc-old"}});
    let waiting = json!({"metadata": metadata, "spec": {"dataSourceRef": source}});
    let mut bound = waiting.clone();
    (bound["spec"]["volumeName"], bound["status"]["phase"]) = ("pvc-new".into(), "Bound".into());
    let volume = ("core/persistentvolumes/pvc-new", volume("data", "new", "Delete"));
    for policy in ["Delete", "Retain"] {
        for (present, expected) in
            [(vec![(CLAIM, waiting.clone())], Standing::Deferred), (vec![(CLAIM, bound.clone()), volume.clone()], Standing::Ready)]
        {
            let InPlace { records, warnings } = restore(&[(CLAIM, claim("old", "pvc-old")), copied_volume(policy)], &present);
            assert_eq!((&get(&records, CLAIM)["spec"], standing(&records), warnings.len()), (&present[0].1["spec"], expected, 0));
        }
    }
    assert!(get(&clone(&state(&[(CLAIM, bound)])), CLAIM)["metadata"]["annotations"].is_null());
}

#[test]
fn jobs_and_schedules_that_have_run_since_do_not_run_again() {
    let (job, cron_job) = ("batch/jobs/web/a", "batch/cronjobs/web/a");
    let with = |status: Value| json!({"metadata": {"uid": "u"}, "status": status});
    let past = [(job, with(json!({"active": 1}))), (cron_job, with(json!({"lastScheduleTime": "2027-01-01T00:00:00Z"})))];
    let done = json!({"succeeded": 1, "conditions": [{"type": "Complete", "status": "True"}]});
    let present = [(job, with(done)), (cron_job, with(json!({"lastScheduleTime": "2027-01-02T00:00:00Z"})))];
    let records = restore(&past, &present).records;
    assert!(present.iter().all(|(path, object)| get(&records, path)["status"] == object["status"]));
}

#[test]
fn restore_keeps_the_present_minor_and_recovery_takes_the_archived_one_without_its_journal() {
    let key = Bytes::from(wheelhouse_objects::version::KEY);
    let with = |record: &'static str| holding([(key.clone(), Bytes::from(record)), (Bytes::from(keys::UPGRADED), Bytes::from(record))].into_iter());
    let values = |records: Records| records.into_iter().map(|(key, record)| (key, record.value)).collect::<Vec<_>>();
    assert_eq!(values(in_place(&with("then"), &with("now"), NOW).records), [(key.clone(), Bytes::from("now"))]);
    assert_eq!(values(recovery(&with("then"))), [(key.clone(), Bytes::from("then"))]);
    assert!(clone(&with("then")).is_empty());
}

#[test]
fn clone_has_nothing_that_belongs_to_the_original() {
    let slice = |manager: &str| json!({"metadata": {"labels": {"endpointslice.kubernetes.io/managed-by": manager}}});
    let [kubeconfig, bucket] = credentials();
    let absent = [
        ("core/persistentvolumes/a", volume("data", "a", "Delete")),
        ("core/persistentvolumeclaims/web/ephemeral", of_pod(claim("b", "b"))),
        ("core/configmaps/web/kube-root-ca.crt", json!({})),
        ("discovery.k8s.io/endpointslices/web/derived", slice("endpointslice-controller.k8s.io")),
        (&*kubeconfig, json!({})),
        (&*bucket, json!({})),
    ];
    let copied = [
        (CLAIM, claim("a", "a")),
        ("core/secrets/web/token", json!({"type": "kubernetes.io/service-account-token", "data": {"token": "a"}})),
        ("core/secrets/web/password", json!({"data": {"password": "a"}})),
        ("core/services/web/a", json!({"spec": {"type": "LoadBalancer"}, "status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}})),
        ("discovery.k8s.io/endpointslices/web/own", slice("me")),
        ("resource.k8s.io/resourceclaims/web/gpu", allocated("0")),
    ];
    let records = clone(&state(&[&absent[..], &copied[..]].concat()));
    assert!(absent.iter().all(|(path, _)| get(&records, path).is_null()) && copied.iter().all(|(path, _)| get(&records, path).is_object()));
    assert_eq!([&get(&records, CLAIM)["spec"], &get(&records, CLAIM)["status"]], [&json!({}), &json!({"phase": "Pending"})]);
    assert_eq!(["token", "password"].map(|name| get(&records, &format!("core/secrets/web/{name}"))["data"].is_object()), [false, true]);
    assert_eq!(get(&records, "core/services/web/a")["status"], json!({"loadBalancer": {}}));
    assert_eq!(get(&records, "resource.k8s.io/resourceclaims/web/gpu")["status"], json!({}));
}

#[test]
fn clone_keeps_the_creators_of_objects_and_not_those_of_the_originals_tokens() {
    let keys = ["registry/core/secrets/web/token", "tokens/a"].map(|path| Bytes::from(format!("{}/{path}", ledger::PREFIX)));
    let records = clone(&holding(keys.iter().map(|key| (key.clone(), Bytes::from("{}")))));
    assert_eq!(records.into_keys().collect::<Vec<_>>(), keys[..1]);
}

#[test]
fn a_withdrawn_token_does_not_return_and_its_successor_stays() {
    let secret = |token: &str| {
        let annotations = json!({"kubernetes.io/service-account.name": "robot", "kubernetes.io/service-account.uid": "1"});
        json!({"metadata": {"annotations": annotations}, "type": "kubernetes.io/service-account-token", "data": {"token": token}})
    };
    let paths = ["core/secrets/web/deleted", "core/secrets/web/replaced", "core/secrets/web/of-a-namespace"];
    let past = state(&paths.map(|path| (path, secret(path))));
    let marks = paths[..2].iter().map(|path| (Bytes::from(account_token::withdrawal_key(&secret(path)).unwrap()), Bytes::from("{}")));
    let live = state(&[(paths[1], secret("new"))]);
    let present = holding(live.range(b"", None).map(|record| (record.key.clone(), record.value.clone())).chain(marks));
    let InPlace { records, warnings } = in_place(&past, &present, NOW);
    assert_eq!(paths.map(|path| get(&records, path)["data"]["token"].clone()), [Value::Null, json!("new"), json!(paths[2])]);
    assert!(warnings[0].ends_with("was deleted: web/deleted, web/replaced"), "{warnings:?}");
    assert_eq!(in_place(&past, &holding(records.iter().map(|(key, record)| (key.clone(), record.value.clone()))), NOW).records, records);
}
