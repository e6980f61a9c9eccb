//! The few fields of a pod that most triggers and controllers read.
//!
//! A decoded `Pod` is many times the size of its JSON and slow to build, so code that runs for every pod reads [`PodFacts`] instead.

use std::net::IpAddr;
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::Deserialize;
use serde::de::IgnoredAny;
use wheelhouse_base::Timestamp;

use crate::time::timestamp;

/// What [`Record::pod`](crate::view::Record::pod) returns.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PodFacts {
    /// Empty until the pod is bound.
    pub node: String,
    /// Whether the phase is `Succeeded` or `Failed`.
    pub has_ended: bool,
    /// Whether it failed because its kubelet evicted it.
    pub is_evicted: bool,
    pub is_ready: bool,
    /// The last transition of the `Ready` condition.
    pub readiness_changed: Option<Time>,
    pub is_disruption_target: bool,
    /// Those of `status.podIPs` that parse.
    pub addresses: Box<[IpAddr]>,
    /// Whether `status.podIP` or `status.podIPs` is set.
    pub has_address: bool,
    pub hostname: String,
    pub subdomain: String,
    /// The named ports of containers, then those of sidecars.
    pub ports: Box<[NamedPort]>,
    /// The names of its PersistentVolumeClaims, including those of ephemeral volumes.
    pub claims: Box<[String]>,
    /// Whether its spec or status names a ResourceClaim.
    pub has_resource_claims: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub struct NamedPort {
    pub name: String,
    pub protocol: Option<String>,
    pub number: i32,
}

impl PodFacts {
    /// `Ok` if the pod has been ready for `min_ready_seconds`. Otherwise when it will have been, if it is ready.
    pub fn availability(&self, min_ready_seconds: i32, now: Timestamp) -> Result<(), Option<Timestamp>> {
        if !self.is_ready {
            return Err(None);
        }
        let Ok(seconds @ 1..) = u64::try_from(min_ready_seconds) else { return Ok(()) };
        let at = timestamp(self.readiness_changed.as_ref().ok_or(None)?).plus(Duration::from_secs(seconds));
        if at <= now { Ok(()) } else { Err(Some(at)) }
    }

    pub(super) fn new(name: &str, pod: Fields) -> Self {
        let (spec, status) = (pod.spec.unwrap_or_default(), pod.status.unwrap_or_default());
        let condition = |kind: &str| status.conditions.iter().flatten().find(|condition| condition.kind == kind);
        let is_true = |kind: &str| condition(kind).is_some_and(|condition| condition.status == "True");
        let sidecars = spec.init_containers.into_iter().flatten().filter(|container| container.restart_policy.as_deref() == Some("Always"));
        let ports = spec.containers.into_iter().flatten().chain(sidecars).flat_map(|container| container.ports.unwrap_or_default());
        let claims = spec.volumes.into_iter().flatten().filter_map(|volume| match volume.persistent_volume_claim {
            Some(source) => Some(source.claim_name),
            None => volume.ephemeral.map(|_| format!("{name}-{}", volume.name)),
        });
        let ips = status.pod_ips.as_deref().unwrap_or_default();
        Self {
            node: spec.node_name.unwrap_or_default(),
            has_ended: matches!(status.phase.as_deref(), Some("Succeeded" | "Failed")),
            is_evicted: status.phase.as_deref() == Some("Failed") && status.reason.as_deref() == Some("Evicted"),
            is_ready: is_true("Ready"),
            readiness_changed: condition("Ready").and_then(|ready| ready.last_transition_time.clone()),
            is_disruption_target: is_true("DisruptionTarget"),
            addresses: ips.iter().filter_map(|entry| entry.ip.parse().ok()).collect(),
            has_address: !ips.is_empty() || status.pod_ip.as_ref().is_some_and(|ip| !ip.is_empty()),
            hostname: spec.hostname.unwrap_or_default(),
            subdomain: spec.subdomain.unwrap_or_default(),
            ports: ports.filter_map(|port| Some(NamedPort { name: port.name?, protocol: port.protocol, number: port.container_port })).collect(),
            claims: claims.collect(),
            has_resource_claims: spec.resource_claims.is_some() || status.extended_resource_claim_status.is_some(),
        }
    }
}

#[derive(Default, Deserialize)]
pub(super) struct Fields {
    spec: Option<Spec>,
    status: Option<Status>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Spec {
    node_name: Option<String>,
    hostname: Option<String>,
    subdomain: Option<String>,
    containers: Option<Vec<Container>>,
    init_containers: Option<Vec<Container>>,
    volumes: Option<Vec<Volume>>,
    resource_claims: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Container {
    ports: Option<Vec<Port>>,
    restart_policy: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Port {
    name: Option<String>,
    protocol: Option<String>,
    container_port: i32,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Volume {
    name: String,
    persistent_volume_claim: Option<ClaimSource>,
    ephemeral: Option<IgnoredAny>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct ClaimSource {
    claim_name: String,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    phase: Option<String>,
    reason: Option<String>,
    conditions: Option<Vec<Condition>>,
    #[serde(rename = "podIP")]
    pod_ip: Option<String>,
    #[serde(rename = "podIPs")]
    pod_ips: Option<Vec<Address>>,
    extended_resource_claim_status: Option<IgnoredAny>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Condition {
    #[serde(rename = "type")]
    kind: String,
    status: String,
    last_transition_time: Option<Time>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Address {
    ip: String,
}
