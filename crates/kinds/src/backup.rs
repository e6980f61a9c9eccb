//! Finds a kind's [`Backup`] rules by name, for code that reads stored keys or manifests and has no registry.

use std::collections::HashMap;
use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::Value;
use wheelhouse_meta::object::{Object, ObjectMeta};
use wheelhouse_schema::Minor;

use crate::framework::backup::remove;
pub use crate::framework::backup::{Backup, Meaning, Rank};
use crate::framework::external_addresses::forget;
use crate::reconciler::group_of;
use crate::registry::Registry;

const CUSTOM: Backup = Backup::intent(Rank::Custom);

/// The CSI snapshotter's custom resource stands for storage, as a PersistentVolume does.
const SNAPSHOT_CONTENT: Backup = Backup::new(Meaning::External, Rank::Custom).portable_by(reserve_snapshot);

const ADDRESS_POOL: Backup = Backup::new(Meaning::AddressPool, Rank::Custom);

/// The custom resources that are not plain intent: group, plural, kind and rules.
const KNOWN: [(&str, &str, &str, Backup); 4] = [
    ("snapshot.storage.k8s.io", "volumesnapshotcontents", "VolumeSnapshotContent", SNAPSHOT_CONTENT),
    ("metallb.io", "ipaddresspools", "IPAddressPool", ADDRESS_POOL),
    ("cilium.io", "ciliumloadbalancerippools", "CiliumLoadBalancerIPPool", ADDRESS_POOL),
    ("gateway.networking.k8s.io", "gateways", "Gateway", CUSTOM.detached_by(forget).portable_by(forget)),
];

/// By group and plural, and by group and kind. A plural has no capital letter, so the two cannot collide.
static RULES: LazyLock<HashMap<(&str, &str), Backup>> = LazyLock::new(|| {
    let mut rules = HashMap::new();
    for entry in Minor::all().flat_map(|minor| Registry::builtin(minor).entries()) {
        if let Some(backup) = entry.kind().and_then(|kind| kind.strategy().backup) {
            rules.extend([entry.info().plural, entry.info().kind].map(|name| ((entry.group, name), backup)));
        }
    }
    rules.extend(KNOWN.into_iter().flat_map(|(group, plural, kind, backup)| [((group, plural), backup), ((group, kind), backup)]));
    rules
});

/// `name` is a plural or a kind. Whatever is not built in counts as intent.
pub fn of(group: &str, name: &str) -> Backup {
    // Shortens the keys' lifetime to that of the arguments.
    let rules: &HashMap<(&str, &str), Backup> = &RULES;
    rules.get(&(group, name)).copied().unwrap_or(CUSTOM)
}

/// The rules of a whole object's kind.
pub fn of_object(object: &Value) -> Backup {
    of(group_of(object.api_version()), object.kind())
}

pub fn meaning(object: &Value) -> Meaning {
    of_object(object).meaning_of(&ObjectMeta::deserialize(&object["metadata"]).unwrap_or_default())
}

/// With an old uid, the snapshotter takes the content for abandoned.
fn reserve_snapshot(content: &mut Value) {
    remove(content, "/spec/volumeSnapshotRef", &["uid", "resourceVersion"]);
    if let Some(policy) = content.pointer_mut("/spec/deletionPolicy") {
        *policy = "Retain".into();
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::framework::deletion::Propagation;

    fn object(api_version: &str, kind: &str, path: &str, metadata: Value) -> Value {
        let mut object = json!({"apiVersion": api_version, "kind": kind, "metadata": metadata});
        let (namespace, name) = path.split_once('/').unwrap_or(("", path));
        object["metadata"]["namespace"] = namespace.into();
        object["metadata"]["name"] = name.into();
        object
    }

    fn portable(mut object: Value) -> Value {
        of_object(&object).make_portable.expect("the kind has a hook")(&mut object);
        object
    }

    fn cloned(mut object: Value) -> Value {
        of_object(&object).detach.expect("the kind has a hook")(&mut object);
        object
    }

    #[test]
    fn a_clone_and_an_export_have_no_external_address_and_no_pool() {
        let annotations = json!({"annotations": {"metallb.io/loadBalancerIPs": "192.0.2.7", "team": "a"}});
        let ingress = json!({"loadBalancer": {"ingress": [{"ip": "192.0.2.7"}]}});
        for (api_version, kind, spec, status) in [
            ("v1", "Service", json!({"type": "LoadBalancer", "loadBalancerIP": "192.0.2.7"}), ingress.clone()),
            ("v1", "Service", json!({"type": "ClusterIP", "externalIPs": ["192.0.2.7"], "externalTrafficPolicy": "Local"}), json!({})),
            ("networking.k8s.io/v1", "Ingress", json!({}), ingress),
            (
                "gateway.networking.k8s.io/v1",
                "Gateway",
                json!({"addresses": [{"value": "192.0.2.7"}]}),
                json!({"addresses": [{"value": "192.0.2.7"}]}),
            ),
        ] {
            let mut original = object(api_version, kind, "shop/web", annotations.clone());
            (original["spec"], original["status"]) = (spec, status);
            for copy in [cloned(original.clone()), portable(original)].map(|copy| copy.to_string()) {
                assert!(!copy.contains("192.0.2.7") && !copy.contains("Local") && copy.contains("team"), "{copy}");
            }
        }
        for (api_version, kind, path) in [("v1", "ConfigMap", "kube-system/wheelhouse-load-balancer"), ("metallb.io/v1beta1", "IPAddressPool", "a/b")]
        {
            let pool = meaning(&object(api_version, kind, path, json!({})));
            assert!(!pool.is_cloned() && pool.is_rewound() && pool.is_restored_alone(), "{kind}");
        }
    }

    #[test]
    fn a_clone_suspends_and_labels_only_the_jobs_that_would_run() {
        let done = json!({"conditions": [{"type": "Complete", "status": "True"}]});
        for (kind, was_suspended, status, expected) in [
            ("CronJob", false, json!({}), [true, true]),
            ("CronJob", true, json!({}), [true, false]),
            ("Job", false, json!({"active": 1}), [true, true]),
            ("Job", false, done, [false, false]),
        ] {
            let clone = cloned(json!({"apiVersion": "batch/v1", "kind": kind, "metadata": {}, "spec": {"suspend": was_suspended}, "status": status}));
            let is_labelled = !clone["metadata"]["labels"][crate::batch::SUSPENDED_BY_CLONE].is_null();
            assert_eq!([clone["spec"]["suspend"] == true, is_labelled], expected, "{clone}");
        }
    }

    #[test]
    fn every_kind_has_chosen_what_it_means_to_a_backup() {
        let kinds = Minor::all().flat_map(|minor| Registry::builtin(minor).kinds());
        let silent: Vec<&str> = kinds.filter(|kind| kind.strategy().backup.is_none()).map(|kind| kind.info().kind).collect();
        assert!(silent.is_empty(), "set `backup` in the strategy of {silent:?}; see framework/backup.rs");
    }

    #[test]
    fn a_restore_never_replaces_what_holds_data_and_cascades_only_to_pods_and_endpoints() {
        let replaced_by = |propagation: Option<Propagation>| {
            let kinds = Registry::builtin(Minor::UNRECORDED).kinds().map(|kind| kind.info());
            let mut names: Vec<&str> =
                kinds.filter(|info| of(info.group, info.plural).restore().replacement == propagation).map(|info| info.kind).collect();
            names.sort_unstable();
            names
        };
        assert_eq!(replaced_by(None), ["CustomResourceDefinition", "Namespace", "PersistentVolume", "PersistentVolumeClaim"]);
        assert_eq!(replaced_by(Some(Propagation::Background)), ["DaemonSet", "Deployment", "Job", "ReplicaSet", "ReplicationController", "Service"]);
    }

    #[test]
    fn an_import_skips_what_the_old_control_plane_kept_for_itself() {
        let mirror = |tier: &str| json!({"labels": {"tier": tier}, "annotations": {"kubernetes.io/config.mirror": "a"}});
        let labelled = |name: &str| json!({"labels": {name: "a"}});
        for (api_version, kind, path, metadata, is_skipped) in [
            ("v1", "Pod", "kube-system/a", mirror("control-plane"), true),
            ("v1", "Pod", "kube-system/a", mirror("node"), false),
            ("v1", "Pod", "web/a", mirror("control-plane"), false),
            ("coordination.k8s.io/v1", "Lease", "kube-system/a", labelled("apiserver.kubernetes.io/identity"), true),
            ("coordination.k8s.io/v1", "Lease", "kube-system/a", json!({}), false),
            ("apiregistration.k8s.io/v1", "APIService", "a", labelled("kube-aggregator.kubernetes.io/automanaged"), true),
            ("apiregistration.k8s.io/v1", "APIService", "a", json!({}), false),
            ("certificates.k8s.io/v1", "PodCertificateRequest", "web/a", json!({}), true),
            ("rbac.authorization.k8s.io/v1", "ClusterRoleBinding", "wheelhouse:cluster-admins", json!({}), true),
            ("rbac.authorization.k8s.io/v1", "ClusterRoleBinding", "a", json!({}), false),
        ] {
            let object = object(api_version, kind, path, metadata);
            assert_eq!((of_object(&object).import().skip)(&object).is_some(), is_skipped, "{object}");
        }
    }

    #[test]
    fn meaning_follows_the_kind_the_name_and_the_controller() {
        let owned = |api_version: &str, kind: &str| json!({"ownerReferences": [{"apiVersion": api_version, "kind": kind, "controller": true}]});
        let slice = |manager: &str| json!({"labels": {"endpointslice.kubernetes.io/managed-by": manager}});
        let plain = || json!({});
        for (api_version, kind, path, metadata, expected) in [
            ("apps/v1", "Deployment", "a/b", owned("example.com/v1", "Widget"), Meaning::Intent),
            ("apps/v1", "ReplicaSet", "a/b", owned("apps/v1", "Deployment"), Meaning::Generated),
            ("batch/v1", "Job", "a/b", plain(), Meaning::Intent),
            ("v1", "Pod", "a/b", plain(), Meaning::External),
            ("v1", "Pod", "a/b", owned("apps/v1", "ReplicaSet"), Meaning::Observation),
            ("v1", "PersistentVolumeClaim", "a/b", owned("v1", "Pod"), Meaning::FollowsPod),
            ("resource.k8s.io/v1", "ResourceClaim", "a/b", owned("v1", "Pod"), Meaning::FollowsPod),
            ("example.com/v1", "Widget", "a/b", owned("v1", "Pod"), Meaning::FollowsPod),
            ("example.com/v1", "Node", "b", plain(), Meaning::Intent),
            ("events.k8s.io/v1", "Event", "a/b", plain(), Meaning::Observation),
            ("storage.k8s.io/v1", "CSIStorageCapacity", "a/b", plain(), Meaning::Observation),
            ("snapshot.storage.k8s.io/v1", "VolumeSnapshotContent", "b", plain(), Meaning::External),
            ("discovery.k8s.io/v1", "EndpointSlice", "a/b", slice("endpointslice-controller.k8s.io"), Meaning::Observation),
            ("discovery.k8s.io/v1", "EndpointSlice", "a/b", slice("me"), Meaning::Intent),
            ("v1", "Endpoints", "a/b", json!({"labels": {"endpoints.kubernetes.io/managed-by": "endpoint-controller"}}), Meaning::Observation),
            ("v1", "Endpoints", "default/kubernetes", plain(), Meaning::Identity),
            ("v1", "Service", "default/kubernetes", plain(), Meaning::Allocation),
            ("v1", "ConfigMap", "a/kube-root-ca.crt", plain(), Meaning::Identity),
            ("v1", "ConfigMap", "a/cluster-info", plain(), Meaning::Intent),
            ("v1", "Secret", "kube-system/wheelhouse-backup-bucket", plain(), Meaning::Credential),
            ("v1", "Secret", "kube-system/bootstrap-token-abcdef", owned("v1", "Pod"), Meaning::Credential),
            ("v1", "Secret", "a/wheelhouse-backup-bucket", plain(), Meaning::Intent),
        ] {
            assert_eq!(meaning(&object(api_version, kind, path, metadata)), expected, "{kind} {path}");
        }
    }

    #[test]
    fn portable_volume_is_reserved_by_name_and_cannot_delete_its_disk() {
        let reference = json!({"namespace": "a", "name": "b", "uid": "u", "resourceVersion": "7"});
        let spec = json!({"claimRef": reference, "persistentVolumeReclaimPolicy": "Delete"});
        let volume = portable(json!({"apiVersion": "v1", "kind": "PersistentVolume", "spec": spec}));
        assert_eq!(volume["spec"], json!({"claimRef": {"namespace": "a", "name": "b"}, "persistentVolumeReclaimPolicy": "Retain"}));

        let spec = json!({"volumeSnapshotRef": reference, "deletionPolicy": "Delete"});
        let content = portable(json!({"apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshotContent", "spec": spec}));
        assert_eq!(content["spec"], json!({"volumeSnapshotRef": {"namespace": "a", "name": "b"}, "deletionPolicy": "Retain"}));

        let metadata = json!({"annotations": {"pv.kubernetes.io/bind-completed": "yes", "own": "kept"}});
        let claim = portable(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": {"volumeName": "v"}}));
        assert_eq!([&claim["metadata"]["annotations"], &claim["spec"]], [&json!({"own": "kept"}), &json!({"volumeName": "v"})]);
    }

    #[test]
    fn portable_objects_name_no_old_uid() {
        let labels = json!({"app": "a", "controller-uid": "old-uid", "batch.kubernetes.io/controller-uid": "old-uid"});
        let spec = json!({"selector": {"matchLabels": {"controller-uid": "old-uid"}}, "template": {"metadata": {"labels": labels}}});
        let job = portable(json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"labels": labels}, "spec": spec}));
        assert_eq!(job["spec"], json!({"template": {"metadata": {"labels": {"app": "a"}}}}));
        assert_eq!(job["metadata"]["labels"], json!({"app": "a"}));

        let metadata = json!({"annotations": {"kubernetes.io/service-account.name": "ci", "kubernetes.io/service-account.uid": "old-uid"}});
        let kind = "kubernetes.io/service-account-token";
        let token = portable(json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "type": kind, "data": {"token": "old-uid"}}));
        assert!(!token.to_string().contains("old-uid") && token.to_string().contains("ci"), "{token}");
    }

    #[test]
    fn portable_pod_has_nothing_that_its_creation_would_refuse() {
        let merged = json!([{"key": "tier", "operator": "Exists"}, {"key": "app", "operator": "In", "values": ["a"]}]);
        let spread = json!([{"matchLabelKeys": ["app"], "labelSelector": {"matchExpressions": merged}}]);
        let spec = json!({"ephemeralContainers": [{"name": "debug"}], "topologySpreadConstraints": spread});
        let pod = portable(json!({"apiVersion": "v1", "kind": "Pod", "spec": spec}));
        let spread = json!([{"matchLabelKeys": ["app"], "labelSelector": {"matchExpressions": [merged[0]]}}]);
        assert_eq!(pod["spec"], json!({"topologySpreadConstraints": spread}));
    }
}
