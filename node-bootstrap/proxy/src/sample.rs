//! Sample Services that use every kind of rule, for probing the kernel.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use wheelhouse_net::{Family, Feature, Features, Ruleset};

use crate::claims::Claims;
use crate::facts::{PortFacts, Protocol, ServiceFacts, ServiceName};
use crate::resolve::ResolvedPort;
use crate::rules;

/// The table that the proxy writes for the sample Services on a kernel with these features, if it writes one.
pub fn sample_rules(family: Family, features: Features) -> Option<Ruleset> {
    if !features.has(Feature::Services) {
        return None;
    }
    let network = family.sample_network().to_string();
    let endpoints = vec![SocketAddr::new(family.sample_address(100), 8080)];
    let mut claims = Claims::new(family, features, rules::frame(family, features, std::slice::from_ref(&network)));
    for (id, affinity, endpoints) in [(1, None, endpoints.clone()), (2, Some(60), endpoints), (3, None, Vec::new())] {
        let port = PortFacts { name: String::new(), protocol: Protocol::Tcp, port: 80, node_port: 30_000 + u16::from(id) };
        let service = ServiceFacts {
            name: ServiceName { namespace: "sample".into(), name: id.to_string() },
            ports: vec![port.clone()],
            cluster_ips: vec![family.sample_address(id)],
            external_ips: Vec::new(),
            load_balancer_ips: vec![family.sample_address(10 + id)],
            assignment: None,
            source_ranges: vec![network.clone()],
            affinity,
            internal_local: false,
            external_local: true,
            health_check_port: 0,
        };
        let resolved = ResolvedPort { family, port, cluster: endpoints.clone(), local: endpoints.clone(), on_this_node: endpoints };
        claims.add(&service.name, rules::fragment(&service, &resolved, id.into(), &BTreeSet::new(), features));
    }
    Some(claims.ruleset())
}
