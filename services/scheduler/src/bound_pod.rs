//! Reads a pod that has a node, without decoding all of it.
//!
//! Such a pod matters only through what it uses of its node and what it demands of other pods. A new leader reads every one of them before it
//! binds its first pod, and keeps them all.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use k8s_openapi::api::core::v1 as core;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::Deserialize;
use serde::de::IgnoredAny;
use wheelhouse_kinds::view::Record;

use crate::pod::PodInfo;

/// The result has an empty [`PodInfo::pod`], and nothing that only the search for a node reads.
pub fn parse(record: &Arc<Record>) -> Option<PodInfo> {
    static EMPTY: LazyLock<Arc<core::Pod>> = LazyLock::new(Arc::default);
    let Pod { spec, status } = record.fields()?;
    let pod = core::Pod { spec: spec.map(Into::into), status: status.map(Into::into), ..core::Pod::default() };
    let info = PodInfo::parse(record.key.clone(), record.revision, Arc::new(pod));
    Some(PodInfo { uid: record.uid().to_owned(), pod: EMPTY.clone(), record: Some(record.clone()), ..info })
}

type ResourceList = BTreeMap<String, Quantity>;

#[derive(Deserialize)]
struct Pod {
    spec: Option<Spec>,
    status: Option<Status>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Spec {
    priority: Option<i32>,
    containers: Option<Vec<Container>>,
    init_containers: Option<Vec<Container>>,
    resources: Option<Requests>,
    overhead: Option<ResourceList>,
    affinity: Option<Affinity>,
    volumes: Option<Vec<Volume>>,
}

#[derive(Deserialize)]
struct Requests {
    requests: Option<ResourceList>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Container {
    name: Option<String>,
    resources: Option<Requests>,
    ports: Option<Vec<core::ContainerPort>>,
    restart_policy: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Affinity {
    pod_affinity: Option<core::PodAffinity>,
    pod_anti_affinity: Option<core::PodAntiAffinity>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Volume {
    name: Option<String>,
    persistent_volume_claim: Option<core::PersistentVolumeClaimVolumeSource>,
    ephemeral: Option<IgnoredAny>,
    gce_persistent_disk: Option<core::GCEPersistentDiskVolumeSource>,
    aws_elastic_block_store: Option<core::AWSElasticBlockStoreVolumeSource>,
    iscsi: Option<core::ISCSIVolumeSource>,
    rbd: Option<core::RBDVolumeSource>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    start_time: Option<Time>,
    conditions: Option<Vec<Condition>>,
    container_statuses: Option<Vec<ContainerStatus>>,
    init_container_statuses: Option<Vec<ContainerStatus>>,
}

#[derive(Deserialize)]
struct Condition {
    #[serde(rename = "type")]
    kind: Option<String>,
    reason: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ContainerStatus {
    name: Option<String>,
    resources: Option<Requests>,
    allocated_resources: Option<ResourceList>,
}

fn convert<T, U: From<T>>(list: Option<Vec<T>>) -> Option<Vec<U>> {
    list.map(|list| list.into_iter().map(U::from).collect())
}

impl From<Spec> for core::PodSpec {
    fn from(spec: Spec) -> Self {
        let affinity = |Affinity { pod_affinity, pod_anti_affinity }| core::Affinity { pod_affinity, pod_anti_affinity, node_affinity: None };
        Self {
            priority: spec.priority,
            containers: convert(spec.containers).unwrap_or_default(),
            init_containers: convert(spec.init_containers),
            resources: spec.resources.map(Into::into),
            overhead: spec.overhead,
            affinity: spec.affinity.map(affinity),
            volumes: convert(spec.volumes),
            ..Self::default()
        }
    }
}

impl From<Requests> for core::ResourceRequirements {
    fn from(Requests { requests }: Requests) -> Self {
        Self { requests, ..Self::default() }
    }
}

impl From<Container> for core::Container {
    fn from(Container { name, resources, ports, restart_policy }: Container) -> Self {
        Self { name: name.unwrap_or_default(), resources: resources.map(Into::into), ports, restart_policy, ..Self::default() }
    }
}

impl From<Volume> for core::Volume {
    fn from(Volume { name, persistent_volume_claim, ephemeral, gce_persistent_disk, aws_elastic_block_store, iscsi, rbd }: Volume) -> Self {
        let (name, ephemeral) = (name.unwrap_or_default(), ephemeral.map(|_| core::EphemeralVolumeSource::default()));
        Self { name, persistent_volume_claim, ephemeral, gce_persistent_disk, aws_elastic_block_store, iscsi, rbd, ..Self::default() }
    }
}

impl From<Status> for core::PodStatus {
    fn from(status: Status) -> Self {
        Self {
            start_time: status.start_time,
            conditions: convert(status.conditions),
            container_statuses: convert(status.container_statuses),
            init_container_statuses: convert(status.init_container_statuses),
            ..Self::default()
        }
    }
}

impl From<Condition> for core::PodCondition {
    fn from(Condition { kind, reason }: Condition) -> Self {
        Self { type_: kind.unwrap_or_default(), reason, ..Self::default() }
    }
}

impl From<ContainerStatus> for core::ContainerStatus {
    fn from(ContainerStatus { name, resources, allocated_resources }: ContainerStatus) -> Self {
        Self { name: name.unwrap_or_default(), resources: resources.map(Into::into), allocated_resources, ..Self::default() }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::simulation::{INPUTS, record};
    use crate::testing::pod_value;

    #[test]
    fn a_bound_pod_counts_as_if_it_were_decoded_in_full() {
        let cpu = |amount: &str| json!({"requests": {"cpu": amount, "example.com/gpu": "1"}, "limits": {"cpu": "9"}});
        let term = json!({"topologyKey": "zone", "labelSelector": {"matchLabels": {"app": "a"}}});
        let terms = json!({
            "requiredDuringSchedulingIgnoredDuringExecution": [term],
            "preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 3, "podAffinityTerm": term}],
        });
        let spec = json!({
            "nodeName": "n", "priority": 7, "overhead": {"cpu": "10m"}, "resources": {"requests": {"memory": "1Gi"}},
            "containers": [{"name": "c", "image": "i", "resources": cpu("1"), "ports": [{"containerPort": 1, "hostPort": 80}]}, {"name": "d"}],
            "initContainers": [{"name": "s", "restartPolicy": "Always", "resources": cpu("2"), "ports": [{"containerPort": 1, "hostPort": 81}]}],
            "affinity": {"podAffinity": terms, "podAntiAffinity": terms},
            "volumes": [
                {"name": "a", "persistentVolumeClaim": {"claimName": "data"}}, {"name": "b", "ephemeral": {}}, {"name": "c", "emptyDir": {}},
                {"name": "d", "gcePersistentDisk": {"pdName": "x"}}, {"name": "e", "awsElasticBlockStore": {"volumeID": "x"}},
                {"name": "f", "iscsi": {"iqn": "x", "lun": 0, "targetPortal": "p"}}, {"name": "g", "rbd": {"image": "x", "monitors": ["m"]}},
            ],
        });
        let read = |pod: &PodInfo| {
            let used = (&pod.requests, pod.scored_requests, &pod.host_ports, &pod.claims, &pod.disks);
            let terms = (&pod.affinity, &pod.anti_affinity, &pod.preferred_pods);
            format!("{:?}", (pod.meta(), &pod.uid, pod.node(), pod.ended(), pod.priority, pod.started(), used, terms))
        };
        for reason in ["Deferred", "Infeasible"] {
            let status = json!({
                "phase": "Running", "startTime": "2026-01-01T00:00:00Z", "conditions": [{"type": "PodResizePending", "status": "True", "reason": reason}],
                "containerStatuses": [{"name": "c", "resources": cpu("500m"), "allocatedResources": {"cpu": "3"}}],
                "initContainerStatuses": [{"name": "s", "resources": cpu("4")}],
            });
            let object = pod_value("p", json!({"metadata": {"labels": {"app": "a"}}, "spec": spec, "status": status}));
            let stored = Arc::new(record(INPUTS.iter().find(|input| input.kind == "Pod").unwrap(), &object).unwrap());
            let full = PodInfo::parse(stored.key.clone(), stored.revision, stored.typed().unwrap());
            assert_eq!(read(&parse(&stored).unwrap()), read(&full));
        }
    }
}
