//! What of a Pod matters to policies.

use std::collections::BTreeMap;
use std::net::IpAddr;

use k8s_openapi::api::core::v1::Pod;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PodFacts {
    pub namespace: String,
    pub name: String,
    /// As the runtime knows it: for a mirror pod, the uid of its static pod.
    pub uid: String,
    pub node: String,
    pub labels: Option<BTreeMap<String, String>>,
    pub addresses: Vec<IpAddr>,
    /// Named container ports.
    pub ports: Vec<PortFacts>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PortFacts {
    pub name: String,
    /// `tcp`, `udp` or `sctp`.
    pub protocol: String,
    pub port: u16,
}

impl PodFacts {
    pub(crate) fn id(&self) -> String {
        crate::gate::pod_id(&self.namespace, &self.name, &self.uid)
    }

    /// None for a pod that has ended or is in the host's network.
    pub fn of(pod: &Pod) -> Option<Self> {
        let (spec, status) = (pod.spec.as_ref()?, pod.status.as_ref()?);
        let has_ended = matches!(status.phase.as_deref(), Some("Succeeded" | "Failed"));
        if has_ended || spec.host_network == Some(true) {
            return None;
        }
        let mut addresses: Vec<IpAddr> = status.pod_ips.iter().flatten().filter_map(|ip| ip.ip.parse().ok()).collect();
        if addresses.is_empty() {
            addresses.extend(status.pod_ip.as_ref().and_then(|ip| ip.parse::<IpAddr>().ok()));
        }
        let static_uid = pod.metadata.annotations.as_ref().and_then(|all| all.get("kubernetes.io/config.mirror"));
        // Sidecars are init containers that go on.
        let containers = spec.containers.iter().chain(spec.init_containers.iter().flatten());
        let ports = containers.flat_map(|container| container.ports.iter().flatten()).filter_map(|port| {
            let protocol = port.protocol.as_deref().unwrap_or("TCP").to_ascii_lowercase();
            Some(PortFacts { name: port.name.clone()?, protocol, port: u16::try_from(port.container_port).ok()? })
        });
        Some(Self {
            namespace: pod.metadata.namespace.clone().unwrap_or_default(),
            name: pod.metadata.name.clone().unwrap_or_default(),
            uid: static_uid.or(pod.metadata.uid.as_ref()).cloned().unwrap_or_default(),
            node: spec.node_name.clone().unwrap_or_default(),
            labels: pod.metadata.labels.clone(),
            addresses,
            ports: ports.collect(),
        })
    }
}
