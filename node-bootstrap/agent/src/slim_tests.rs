//! Every part of the agent computes the same from a feed's slim objects as from whole ones. A part that starts to read a field needs it set here.

use k8s_openapi::api::core::v1::{Namespace, Node, Pod, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use wheelhouse_client::feed::Fields;
use wheelhouse_cni::daemon::NodeNetwork;
use wheelhouse_cni::policy::PodFacts;
use wheelhouse_dns::{Endpoint, ServiceRecord};
use wheelhouse_kubelet::spec::env::of_services;
use wheelhouse_proxy::{ServiceFacts, SliceFacts};
use wheelhouse_tenant_types::mesh;

fn assert_same<T, F>(yaml: &str, facts: impl Fn(&T) -> F)
where
    T: k8s_openapi::Resource + serde::de::DeserializeOwned + PartialEq,
    F: PartialEq + std::fmt::Debug,
{
    let json = serde_norway::from_str::<serde_json::Value>(yaml).unwrap().to_string();
    let slim = Fields::of(T::GROUP, T::VERSION, T::URL_PATH_SEGMENT).unwrap().slim(json.as_bytes()).unwrap();
    let [whole, slim] = [json.as_bytes(), &slim].map(|json| serde_json::from_slice::<T>(json).unwrap());
    assert!(whole != slim, "nothing was left out of {yaml}");
    assert_eq!(facts(&slim), facts(&whole));
}

#[test]
fn services_give_the_same_rules_names_and_variables() {
    let balanced = "spec: {type: LoadBalancer, clusterIP: 10.96.0.5, clusterIPs: [10.96.0.5, 'fd00::5'], selector: {a: b}, externalIPs: [192.0.2.7],
        ports: [{name: dns, protocol: UDP, port: 53, nodePort: 30053, targetPort: 5353, appProtocol: dns}], loadBalancerSourceRanges: [192.0.2.0/24],
        sessionAffinity: ClientIP, sessionAffinityConfig: {clientIP: {timeoutSeconds: 7}}, internalTrafficPolicy: Local, externalTrafficPolicy: Local,
        healthCheckNodePort: 30054, ipFamilies: [IPv4, IPv6], publishNotReadyAddresses: true, trafficDistribution: PreferSameZone},
        status: {loadBalancer: {ingress: [{ip: 192.0.2.8, ipMode: VIP}, {ip: 192.0.2.9, ipMode: Proxy}, {hostname: lb.example}]},
          conditions: [{type: wheelhouse.dev/AddressAssigned, status: 'True', reason: R, message: m, lastTransitionTime: '2026-01-01T00:00:00Z'}]}";
    let other_proxy = "service.kubernetes.io/service-proxy-name: other";
    for (labels, rest) in
        [("a: b", balanced), (other_proxy, balanced), ("", "spec: {clusterIP: None}"), ("", "spec: {type: ExternalName, externalName: example.org}")]
    {
        let yaml = format!("{{metadata: {{namespace: n, name: s, uid: u, labels: {{{labels}}}}}, {rest}}}");
        assert_same(&yaml, |service: &Service| (ServiceFacts::of(service), ServiceRecord::of(service), of_services([service].into_iter())));
    }
}

#[test]
fn slices_give_the_same_endpoints() {
    for label in ["a", "service.kubernetes.io/headless"] {
        let yaml = format!(
            "{{metadata: {{namespace: n, name: s-1, labels: {{kubernetes.io/service-name: s, {label}: ''}},
                annotations: {{endpoints.kubernetes.io/last-change-trigger-time: '2026-01-01T00:00:00Z'}}}},
              addressType: IPv4, ports: [{{name: dns, protocol: UDP, port: 53}}], endpoints: [
                {{addresses: [10.244.0.2], hostname: h, nodeName: a, zone: z, targetRef: {{name: p}}, hints: {{forZones: [{{name: z}}], forNodes: [{{name: a}}]}}}},
                {{addresses: [10.244.0.3], conditions: {{ready: false, serving: true, terminating: true}}}}]}}"
        );
        assert_same(&yaml, |slice: &EndpointSlice| {
            (
                slice.metadata.name.clone(),
                slice.metadata.annotations.clone(),
                SliceFacts::service_of(slice),
                SliceFacts::of(slice),
                Endpoint::of(slice),
            )
        });
    }
}

#[test]
fn nodes_give_the_same_routes() {
    for cidrs in ["podCIDR: 10.244.1.0/24", "podCIDRs: [10.244.1.0/24, 'fd00:1::/64']"] {
        let status = "addresses: [{type: InternalIP, address: 192.0.2.1}], capacity: {pods: '110'}";
        assert_same::<Node, _>(&format!("{{metadata: {{name: a}}, spec: {{{cidrs}}}, status: {{{status}}}}}"), NodeNetwork::of);
    }
}

#[test]
fn nodes_give_the_same_mesh() {
    let labels = format!("{}: store, {}: 'true', a: b", mesh::SITE, mesh::RELAY);
    let annotations = format!("{}: {}=, {}: '203.0.113.7:1', {}: '2', a: b", mesh::KEY, "E".repeat(43), mesh::ENDPOINT, mesh::PORT);
    let yaml = format!(
        "{{metadata: {{name: a, creationTimestamp: '2027-01-01T00:00:00Z', labels: {{{labels}}}, annotations: {{{annotations}}}}},
          spec: {{podCIDR: 10.244.1.0/24, taints: [{{key: node.kubernetes.io/unreachable, effect: NoSchedule}}]}},
          status: {{addresses: [{{type: InternalIP, address: 10.0.0.1}}]}}}}"
    );
    assert_same::<Node, _>(&yaml, mesh::MeshNode::of);
}

#[test]
fn pods_namespaces_and_policies_give_the_same_peers() {
    for (annotations, host_network, status) in [
        ("a: b", false, "phase: Running, podIP: 10.244.0.2, podIPs: [{ip: 10.244.0.2}, {ip: 'fd00::2'}]"),
        ("kubernetes.io/config.mirror: static", false, "podIP: 10.244.0.2"),
        ("", true, "podIP: 192.0.2.1"),
        ("", false, "phase: Succeeded, podIP: 10.244.0.2"),
    ] {
        let yaml = format!(
            "{{metadata: {{namespace: n, name: p, uid: u, labels: {{a: b}}, annotations: {{{annotations}}}}}, status: {{{status}}},
              spec: {{nodeName: a, hostNetwork: {host_network}, containers: [{{name: c, ports: [{{name: dns, protocol: UDP, containerPort: 53}}]}}],
                initContainers: [{{name: i, ports: [{{name: web, containerPort: 80}}]}}]}}}}"
        );
        assert_same::<Pod, _>(&yaml, PodFacts::of);
    }
    assert_same("{metadata: {name: n, uid: u, labels: {a: b}}}", |namespace: &Namespace| {
        (namespace.metadata.name.clone(), namespace.metadata.labels.clone())
    });
    let policy = "{metadata: {namespace: n, name: p, uid: u}, spec: {podSelector: {}, ingress: [{from: [{namespaceSelector: {}}]}]}}";
    assert_same(policy, |policy: &NetworkPolicy| (policy.metadata.namespace.clone(), policy.metadata.name.clone(), policy.spec.clone()));
}
