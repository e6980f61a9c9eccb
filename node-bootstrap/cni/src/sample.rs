//! A sample pod with host ports and a NetworkPolicy that use every kind of rule, for probing the kernel.

use std::collections::BTreeMap;

use k8s_openapi::api::networking::v1::NetworkPolicy;
use serde_json::json;
use wheelhouse_net::{Family, Feature, Features, Ruleset, alone};

use crate::policy::{self, PodFacts, PortFacts, World};
use crate::{daemon, plugin};

/// The tables that the daemon and the plugin write for the sample pod on a kernel with these features.
pub fn sample_rules(family: Family, features: Features) -> Vec<Ruleset> {
    let networks = [family.sample_network()];
    let masquerade = features.has(Feature::Masquerade).then(|| daemon::masquerade(family, &networks, &networks));
    [policy_rules(family, features), masquerade, plugin::host_port_rules(family, features)].into_iter().flatten().collect()
}

fn policy_rules(family: Family, features: Features) -> Option<Ruleset> {
    let pod = PodFacts {
        namespace: "sample".into(),
        name: "pod".into(),
        uid: String::new(),
        node: "node".into(),
        labels: None,
        addresses: vec![family.sample_address(2)],
        ports: vec![PortFacts { name: "web".into(), protocol: "tcp".into(), port: 80 }],
    };
    let block = json!({"cidr": family.sample_network().to_string(), "except": [alone(&family.sample_address(3))]});
    let peers = json!([{"podSelector": {}}, {"ipBlock": block}]);
    let ports = json!([{"port": "web"}, {"protocol": "UDP", "port": 80, "endPort": 90}, {"protocol": "SCTP"}]);
    let spec = json!({"policyTypes": ["Ingress", "Egress"], "ingress": [{"from": peers, "ports": ports}], "egress": [{"to": peers, "ports": ports}]});
    let policy: NetworkPolicy = serde_json::from_value(json!({"metadata": {"namespace": "sample"}, "spec": spec})).expect("the sample is valid");
    let world = World { policies: vec![&policy], pods: vec![&pod], namespaces: &BTreeMap::new(), node: "node", dns: &[family.sample_address(10)] };
    let [v4, v6] = policy::plan(&world);
    policy::for_kernel(if family == Family::V4 { v4 } else { v6 }, family, features)
}
