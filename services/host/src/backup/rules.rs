//! Which records a restore, a clone or a recovery ends with. Pure.
//!
//! A restore in place takes intent from then and observations from now: Deployments and Services as they were, but Pods, Nodes, volumes and
//! credentials as they are. Kubelets then restart nothing without need, and a revoked kubeconfig stays revoked.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde_json::{Value, json};
use wheelhouse_access::authn::credential;
use wheelhouse_apiserver::stored;
use wheelhouse_kinds::core::secret::bootstrap_token;
use wheelhouse_mvcc::{KeyValue, Snapshot};

use super::{keys, own_bucket};

const VOLUMES: &str = "core/persistentvolumes/";
const CLAIMS: &str = "core/persistentvolumeclaims/";
const SNAPSHOT_CONTENTS: &str = "snapshot.storage.k8s.io/volumesnapshotcontents/";

/// What nodes and controllers observe, below `/registry/`. A clone omits these: the machines and disks are the original's.
const OBSERVATIONS: [&str; 11] = [
    "core/pods/",
    "core/nodes/",
    "core/events/",
    "events.k8s.io/events/",
    "coordination.k8s.io/leases/",
    "certificates.k8s.io/certificatesigningrequests/",
    "resource.k8s.io/resourceslices/",
    "storage.k8s.io/csinodes/",
    "storage.k8s.io/volumeattachments/",
    VOLUMES,
    SNAPSHOT_CONTENTS,
];

/// They name the cluster's CAs or address. The leader creates a clone's own.
const IDENTITY: [&str; 3] = [
    "core/configmaps/kube-public/cluster-info",
    "core/configmaps/kube-system/extension-apiserver-authentication",
    "core/configmaps/kube-system/wheelhouse-proof",
];

const BINDING_ANNOTATIONS: [&str; 3] =
    ["pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller", "volume.kubernetes.io/selected-node"];

#[derive(Clone, Debug, PartialEq)]
pub struct Record {
    pub value: Bytes,
    /// It has a lease, as Events do.
    pub expires: bool,
}

pub type Records = BTreeMap<Bytes, Record>;

/// Keys that a load neither writes nor deletes.
pub fn is_untouched(key: &[u8]) -> bool {
    [keys::FROZEN, keys::FOUNDED, keys::RESTORED].iter().any(|own| key == own.as_bytes()) || key.starts_with(b"/registry/writes/")
}

/// Applying the result and calling this again gives the same result, so the next leader can continue a half-done restore.
pub fn in_place(past: &Snapshot, present: &Snapshot) -> Records {
    let stays = |record: &KeyValue| is_observation(record) || is_credential(record) || path(record).is_none();
    let mut records: Records = copied(past).filter(|record| !stays(record)).map(unchanged).collect();
    // A volume that was deleted since comes back only if its data was retained.
    let retained = copied(past).filter(|record| is_under(record, VOLUMES) && present.get(&record.key).is_none());
    records.extend(retained.filter(|volume| object(volume)["spec"]["persistentVolumeReclaimPolicy"] == "Retain").map(unchanged));
    for record in copied(present).filter(|record| stays(record) && has_namespace(record, past)) {
        records.extend([edited(record, |record| retain_if_unclaimed(record, past))]);
    }
    records
}

pub fn clone(past: &Snapshot) -> Records {
    let is_own = |record: &KeyValue| is_observation(record) || is_credential(record) || path(record).is_none_or(|path| IDENTITY.contains(&path));
    copied(past).filter(|record| !is_own(record)).map(|record| edited(record, detach)).collect()
}

pub fn recovery(past: &Snapshot) -> Records {
    copied(past).map(unchanged).collect()
}

/// Without the quota ledgers: the first write in a namespace counts again.
fn copied(state: &Snapshot) -> impl Iterator<Item = &KeyValue> {
    state.range(b"", None).map(|record| &**record).filter(|record| !is_untouched(&record.key) && !is_under(record, "ranges/quotas/"))
}

fn unchanged(record: &KeyValue) -> (Bytes, Record) {
    edited(record, |_| None)
}

fn edited(record: &KeyValue, edit: impl FnOnce(&KeyValue) -> Option<Bytes>) -> (Bytes, Record) {
    (record.key.clone(), Record { value: edit(record).unwrap_or_else(|| record.value.clone()), expires: record.lease != 0 })
}

/// The key below `/registry/`.
fn path(record: &KeyValue) -> Option<&str> {
    std::str::from_utf8(&record.key).ok()?.strip_prefix(wheelhouse_apiserver::resource::ROOT)
}

fn is_under(record: &KeyValue, prefix: &str) -> bool {
    path(record).is_some_and(|path| path.starts_with(prefix))
}

fn is_observation(record: &KeyValue) -> bool {
    // A user's own EndpointSlice, for a Service without a selector, is intent.
    let is_derived = || {
        let manager = &object(record)["metadata"]["labels"]["endpointslice.kubernetes.io/managed-by"];
        manager == "endpointslice-controller.k8s.io" || manager == "endpointslicemirroring-controller.k8s.io"
    };
    OBSERVATIONS.iter().any(|prefix| is_under(record, prefix)) || (is_under(record, "discovery.k8s.io/endpointslices/") && is_derived())
}

/// The Secrets that keep kubeconfigs and node tokens valid, and the one that opens the tenant's own bucket.
fn is_credential(record: &KeyValue) -> bool {
    let name = path(record).and_then(|path| path.strip_prefix("core/secrets/kube-system/"));
    record.key == own_bucket::SECRET_KEY
        || name.is_some_and(|name| name.starts_with(credential::SECRET_PREFIX) || name.starts_with(bootstrap_token::NAME_PREFIX))
}

/// False if the record's namespace does not exist in `past`. No controller would delete what is left in it.
fn has_namespace(record: &KeyValue, past: &Snapshot) -> bool {
    match path(record).map(|path| path.split('/').collect::<Vec<_>>()).as_deref() {
        Some([_, _, namespace, _]) => past.get(format!("/registry/core/namespaces/{namespace}").as_bytes()).is_some(),
        _ => true,
    }
}

/// A volume or a volume snapshot whose claim the restore removes must not be deleted as unused.
fn retain_if_unclaimed(record: &KeyValue, past: &Snapshot) -> Option<Bytes> {
    let (claims, reference, policy) = match path(record)? {
        path if path.starts_with(VOLUMES) => (CLAIMS, "claimRef", "persistentVolumeReclaimPolicy"),
        path if path.starts_with(SNAPSHOT_CONTENTS) => ("snapshot.storage.k8s.io/volumesnapshots/", "volumeSnapshotRef", "deletionPolicy"),
        _ => return None,
    };
    let mut volume = object(record);
    let claimed = &volume["spec"][reference];
    let claim = past.get(format!("/registry/{claims}{}/{}", claimed["namespace"].as_str()?, claimed["name"].as_str()?).as_bytes());
    if volume["spec"][policy] == "Retain" || claim.is_some_and(|claim| object(claim)["metadata"]["uid"] == claimed["uid"]) {
        return None;
    }
    volume["spec"][policy] = "Retain".into();
    // A custom resource's value names its version.
    Some(if is_under(record, VOLUMES) { stored::encode(&volume) } else { stored::encode_versioned(&volume) })
}

/// Removes what ties an object to the original: a claim's volume, a load balancer's address, a service account's token.
fn detach(record: &KeyValue) -> Option<Bytes> {
    let path = path(record)?;
    let mut copy = [CLAIMS, "core/services/", "core/secrets/"].iter().any(|prefix| path.starts_with(prefix)).then(|| object(record))?;
    if path.starts_with(CLAIMS) {
        copy.get_mut("spec")?.as_object_mut()?.remove("volumeName");
        copy["status"] = json!({"phase": "Pending"});
        if let Some(annotations) = copy["metadata"].get_mut("annotations").and_then(Value::as_object_mut) {
            annotations.retain(|name, _| !BINDING_ANNOTATIONS.contains(&name.as_str()));
        }
    } else if copy["spec"]["type"] == "LoadBalancer" {
        copy["status"] = json!({"loadBalancer": {}});
    } else if copy["type"] == "kubernetes.io/service-account-token" {
        copy.as_object_mut()?.remove("data");
    } else {
        return None;
    }
    Some(stored::encode(&copy))
}

/// `Null` for a value that is not JSON. A custom resource's own `apiVersion` replaces the placeholder.
fn object(record: &KeyValue) -> Value {
    stored::decode(&record.value, "v1", "Object", 0).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use wheelhouse_mvcc::{Command, State, Txn};

    use super::*;

    const CREDENTIAL: &str = "core/secrets/kube-system/wheelhouse-credential-a";

    fn state(objects: &[(&str, Value)]) -> Snapshot {
        let namespaces = ["web", "kube-system"].map(|name| (format!("/registry/core/namespaces/{name}"), stored::encode(&json!({}))));
        let records = objects.iter().map(|(path, object)| (format!("/registry/{path}"), stored::encode(object)));
        holding(namespaces.into_iter().chain(records).map(|(key, value)| (key.into(), value)))
    }

    fn holding(records: impl Iterator<Item = (Bytes, Bytes)>) -> Snapshot {
        let mut state = State::new();
        state.apply(&Command::Txn { txn: records.fold(Txn::default(), |txn, (key, value)| txn.put(key, value)), fence: None }, 1);
        state.snapshot()
    }

    fn get(records: &Records, path: &str) -> Value {
        let record = records.get(format!("/registry/{path}").as_bytes());
        record.map_or(Value::Null, |record| stored::decode(&record.value, "v1", "Object", 0).unwrap())
    }

    fn volume(claim_uid: &str, policy: &str) -> Value {
        json!({"spec": {"claimRef": {"namespace": "web", "name": "data", "uid": claim_uid}, "persistentVolumeReclaimPolicy": policy}})
    }

    #[test]
    fn restore_takes_intent_from_then_and_observations_from_now() {
        let at = |time: &str| json!({"at": time});
        let past = state(&[("apps/deployments/web/a", at("then")), ("core/pods/web/gone", at("then")), (CREDENTIAL, at("then"))]);
        let present = state(&[
            ("apps/deployments/web/a", at("now")),
            ("apps/deployments/web/new", at("now")),
            ("core/pods/web/new", at("now")),
            ("core/pods/new-namespace/a", at("now")),
            ("ranges/quotas/web", at("now")),
        ]);
        let records = in_place(&past, &present);
        assert_eq!((&get(&records, "apps/deployments/web/a")["at"], &get(&records, "core/pods/web/new")["at"]), (&json!("then"), &json!("now")));
        for absent in ["apps/deployments/web/new", "core/pods/web/gone", "core/pods/new-namespace/a", "ranges/quotas/web", CREDENTIAL] {
            assert_eq!(get(&records, absent), Value::Null, "{absent}");
        }
    }

    #[test]
    fn restore_never_lets_a_disk_be_deleted_and_can_be_repeated() {
        let past = state(&[
            ("core/persistentvolumeclaims/web/data", json!({"metadata": {"uid": "old"}})),
            ("core/persistentvolumes/deleted", volume("old", "Delete")),
            ("core/persistentvolumes/retained", volume("old", "Retain")),
        ]);
        let present = state(&[("core/persistentvolumes/bound", volume("old", "Delete")), ("core/persistentvolumes/newer", volume("new", "Delete"))]);
        let records = in_place(&past, &present);
        let policy = |name| get(&records, &format!("{VOLUMES}{name}"))["spec"]["persistentVolumeReclaimPolicy"].clone();
        assert_eq!(["bound", "newer", "retained", "deleted"].map(policy), [json!("Delete"), json!("Retain"), json!("Retain"), Value::Null]);
        let restored = holding(records.iter().map(|(key, record)| (key.clone(), record.value.clone())));
        assert_eq!(in_place(&past, &restored), records);
    }

    #[test]
    fn clone_has_nothing_that_belongs_to_the_original() {
        let slice = |manager: &str| json!({"metadata": {"labels": {"endpointslice.kubernetes.io/managed-by": manager}}});
        let records = clone(&state(&[
            ("core/persistentvolumeclaims/web/data", json!({"spec": {"volumeName": "a", "storageClassName": "b"}, "status": {"phase": "Bound"}})),
            ("core/persistentvolumes/a", volume("a", "Delete")),
            ("core/secrets/web/token", json!({"type": "kubernetes.io/service-account-token", "data": {"token": "a"}})),
            ("core/secrets/web/password", json!({"data": {"password": "a"}})),
            ("discovery.k8s.io/endpointslices/web/derived", slice("endpointslice-controller.k8s.io")),
            ("discovery.k8s.io/endpointslices/web/own", slice("me")),
            (CREDENTIAL, json!({})),
        ]));
        let claim = get(&records, "core/persistentvolumeclaims/web/data");
        assert_eq!((&claim["spec"], &claim["status"]), (&json!({"storageClassName": "b"}), &json!({"phase": "Pending"})));
        assert_eq!(["token", "password"].map(|name| get(&records, &format!("core/secrets/web/{name}"))["data"].is_object()), [false, true]);
        assert_eq!(["derived", "own"].map(|name| get(&records, &format!("discovery.k8s.io/endpointslices/web/{name}")).is_object()), [false, true]);
        assert_eq!((get(&records, "core/persistentvolumes/a"), get(&records, CREDENTIAL)), (Value::Null, Value::Null));
    }
}
