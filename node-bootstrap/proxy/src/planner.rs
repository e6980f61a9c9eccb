//! From changes of objects to changes of rules: pure, and by one service at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use wheelhouse_net::{Family, KernelSupport, Patch, Ruleset};

use crate::announce::{Announceable, Declared};
use crate::claims::Claims;
use crate::facts::{NodeFacts, Protocol, ServiceFacts, ServiceName, SliceFacts};
use crate::resolve::{ResolvedPort, resolve};
use crate::rules::{self, Frontends, PortId};

/// Knows every service and slice, and what rules follow. Two planners that know the same plan the same, in whatever order they learned it
/// (but for ids of ports whose names hash alike).
pub struct Planner {
    node: NodeFacts,
    /// Addresses that this node answers at itself: they get no rules, whatever service has them.
    own: BTreeSet<IpAddr>,
    services: BTreeMap<ServiceName, Known>,
    ids: BTreeSet<PortId>,
    dirty: BTreeSet<ServiceName>,
    claims: [Claims; 2],
}

/// One service with its slices; either may be known first.
#[derive(Default)]
struct Known {
    facts: Option<ServiceFacts>,
    slices: BTreeMap<String, SliceFacts>,
    planned: Option<Planned>,
}

/// What the rules in the claims were made from.
struct Planned {
    facts: ServiceFacts,
    ports: Vec<(PortId, ResolvedPort)>,
}

/// A flow that conntrack may still send to where nothing answers any more: UDP to `address` (none: any address of this node) and `port` that
/// is answered from `from`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StaleFlow {
    pub address: Option<IpAddr>,
    pub port: u16,
    pub from: IpAddr,
}

/// What to do about the changes since the last commit.
pub struct Commit {
    /// For IPv4 and IPv6.
    pub patches: [Patch; 2],
    /// To be removed after the patches are in force.
    pub stale_flows: BTreeSet<StaleFlow>,
    /// Endpoints that a Service no longer sends TCP connections to.
    pub removed_tcp_endpoints: BTreeSet<IpAddr>,
}

impl Planner {
    /// `pods` are the networks of all pods of the cluster, in CIDR notation. It leaves out the rules that the kernel does not support.
    pub fn new(kernel: &KernelSupport, node: NodeFacts, pods: &[String], own: BTreeSet<IpAddr>) -> Self {
        let claims = Family::BOTH.map(|family| {
            let features = kernel.features(family);
            Claims::new(family, features, rules::frame(family, features, &of_family(pods, family)))
        });
        Self { node, own, services: BTreeMap::new(), ids: BTreeSet::new(), dirty: BTreeSet::new(), claims }
    }

    /// Replaces the networks of all pods. No patch carries this change: load the whole [`Planner::rulesets`] after it.
    pub fn set_pod_ranges(&mut self, pods: &[String]) {
        for (family, claims) in Family::BOTH.into_iter().zip(&mut self.claims) {
            claims.frame = rules::frame(family, claims.features, &of_family(pods, family));
        }
    }

    /// A changed zone changes what topology hints mean for every service.
    pub fn set_node(&mut self, node: NodeFacts) {
        if self.node != node {
            self.node = node;
            self.dirty.extend(self.services.keys().cloned());
        }
    }

    pub fn set_service(&mut self, name: ServiceName, facts: Option<ServiceFacts>) {
        let known = self.services.entry(name.clone()).or_default();
        if known.facts != facts {
            known.facts = facts;
            self.dirty.insert(name);
        } else if known.is_unused() {
            self.services.remove(&name);
        }
    }

    /// `slice` is the EndpointSlice's own name.
    pub fn set_slice(&mut self, service: ServiceName, slice: String, facts: Option<SliceFacts>) {
        let known = self.services.entry(service.clone()).or_default();
        if known.slices.get(&slice) == facts.as_ref() {
            return;
        }
        match facts {
            Some(facts) => known.slices.insert(slice, facts),
            None => known.slices.remove(&slice),
        };
        self.dirty.insert(service);
    }

    /// Forgets all services that are not in `listed`.
    pub fn retain_services(&mut self, listed: &BTreeSet<ServiceName>) {
        let gone: Vec<ServiceName> =
            self.services.iter().filter(|(name, known)| known.facts.is_some() && !listed.contains(name)).map(|(n, _)| n.clone()).collect();
        for name in gone {
            self.set_service(name, None);
        }
    }

    /// Forgets all slices that are not in `listed`, which holds services and names of slices.
    pub fn retain_slices(&mut self, listed: &BTreeSet<(ServiceName, String)>) {
        let known = self.services.iter().flat_map(|(name, known)| known.slices.keys().map(|slice| (name.clone(), slice.clone())));
        let gone: Vec<_> = known.filter(|pair| !listed.contains(pair)).collect();
        for (service, slice) in gone {
            self.set_slice(service, slice, None);
        }
    }

    pub fn is_dirty(&self) -> bool {
        !self.dirty.is_empty()
    }

    /// Plans what changed. The answer is to be carried out, or followed by a whole [`Planner::rulesets`].
    pub fn commit(&mut self) -> Commit {
        let (mut stale_flows, mut removed_tcp_endpoints) = (BTreeSet::new(), BTreeSet::new());
        for name in std::mem::take(&mut self.dirty) {
            let before = self.tcp_endpoints(&name);
            self.plan(&name, &mut stale_flows);
            removed_tcp_endpoints.extend(before.difference(&self.tcp_endpoints(&name)));
        }
        Commit { patches: self.claims.each_mut().map(Claims::take_patch), stale_flows, removed_tcp_endpoints }
    }

    fn tcp_endpoints(&self, name: &ServiceName) -> BTreeSet<IpAddr> {
        let ports = self.services.get(name).and_then(|known| known.planned.as_ref()).into_iter().flat_map(|planned| &planned.ports);
        let tcp = ports.filter(|(_, port)| port.port.protocol == Protocol::Tcp);
        tcp.flat_map(|(_, port)| port.cluster.iter().chain(&port.local)).map(|endpoint| endpoint.ip()).collect()
    }

    fn plan(&mut self, name: &ServiceName, stale_flows: &mut BTreeSet<StaleFlow>) {
        let Some(known) = self.services.get_mut(name) else { return };
        let before = known.planned.take();
        let resolved = known.facts.as_ref().map(|facts| resolve(facts, known.slices.values(), &self.node)).unwrap_or_default();
        for (id, port) in before.iter().flat_map(|planned| &planned.ports) {
            let facts = &before.as_ref().expect("ports come from it").facts;
            let claims = claims(&mut self.claims, port.family);
            claims.remove(name, rules::fragment(facts, port, *id, &self.own, claims.features));
            self.ids.remove(id);
        }
        let mut ports = Vec::with_capacity(resolved.len());
        if let Some(facts) = &known.facts {
            for port in resolved {
                // Both families may share an id, but distinct ones are simpler, and there are four thousand million.
                let mut id = rules::preferred_id(facts, &port);
                while !self.ids.insert(id) {
                    id = id % (PortId::MAX - 1) + 1;
                }
                let claims = claims(&mut self.claims, port.family);
                claims.add(name, rules::fragment(facts, &port, id, &self.own, claims.features));
                ports.push((id, port));
            }
        }
        let planned = known.facts.clone().map(|facts| Planned { facts, ports });
        collect_stale(before.as_ref(), planned.as_ref(), &self.own, stale_flows);
        known.planned = planned;
        if known.is_unused() {
            self.services.remove(name);
        }
    }

    /// The whole tables, of what was committed.
    pub fn rulesets(&self) -> [Ruleset; 2] {
        self.claims.each_ref().map(Claims::ruleset)
    }

    /// Services with a health check port: the port, and the number of ready pods on this node.
    ///
    /// Terminating pods still receive traffic but do not count, so that load balancers drain the node (KEP-1669).
    pub fn health_checks(&self) -> BTreeMap<u16, (ServiceName, usize)> {
        let checks = self.services.iter().filter_map(|(name, known)| {
            let port = Some(known.planned.as_ref()?.facts.health_check_port).filter(|port| *port != 0)?;
            let (v4, v6): (BTreeSet<IpAddr>, BTreeSet<IpAddr>) = known.ready_on(&self.node).partition(IpAddr::is_ipv4);
            Some((port, (name.clone(), v4.len().max(v6.len()))))
        });
        checks.collect()
    }

    /// The load balancer addresses that this node can announce. With the traffic policy Local it needs a ready pod.
    pub fn announceable(&self) -> Announceable {
        let served = self.services.values().filter_map(|known| {
            let facts = &known.planned.as_ref()?.facts;
            let assignment = facts.assignment.as_ref().filter(|_| !facts.external_local || known.ready_on(&self.node).next().is_some())?;
            Some(facts.load_balancer_ips.iter().map(|address| (*address, assignment.clone())))
        });
        served.flatten().collect()
    }

    /// The ports at each external address. Several Services may share one.
    pub fn declared(&self) -> Declared {
        let mut declared = Declared::default();
        for facts in self.planned() {
            for address in facts.load_balancer_ips.iter().chain(&facts.external_ips) {
                declared.ports.entry(*address).or_default().extend(facts.ports.iter().map(|port| (port.protocol.keyword(), port.port)));
                if facts.health_check_port != 0 {
                    declared.health_checks.entry(*address).or_default().insert((Protocol::Tcp.keyword(), facts.health_check_port));
                }
            }
        }
        declared
    }

    /// The cluster IPs that the rules translate.
    pub fn cluster_ips(&self) -> BTreeSet<IpAddr> {
        self.planned().flat_map(|facts| &facts.cluster_ips).filter(|address| !self.own.contains(address)).copied().collect()
    }

    fn planned(&self) -> impl Iterator<Item = &ServiceFacts> {
        self.services.values().filter_map(|known| Some(&known.planned.as_ref()?.facts))
    }
}

fn of_family(cidrs: &[String], family: Family) -> Vec<String> {
    cidrs.iter().filter(|cidr| cidr.contains(':') == (family == Family::V6)).cloned().collect()
}

impl Known {
    fn ready_on(&self, node: &NodeFacts) -> impl Iterator<Item = IpAddr> {
        let endpoints = self.slices.values().flat_map(|slice| &slice.endpoints);
        endpoints.filter(|endpoint| endpoint.is_ready && endpoint.node.as_ref() == Some(&node.name)).map(|endpoint| endpoint.address)
    }

    fn is_unused(&self) -> bool {
        self.facts.is_none() && self.slices.is_empty() && self.planned.is_none()
    }
}

fn claims(both: &mut [Claims; 2], family: Family) -> &mut Claims {
    match family {
        Family::V4 => &mut both[0],
        Family::V6 => &mut both[1],
    }
}

/// UDP has no connections that end: flows to endpoints that left, and flows that went nowhere before there was an endpoint, are ended here.
fn collect_stale(before: Option<&Planned>, after: Option<&Planned>, own: &BTreeSet<IpAddr>, out: &mut BTreeSet<StaleFlow>) {
    let answers = |planned: Option<&Planned>| {
        let mut answers: BTreeMap<(Option<IpAddr>, u16), BTreeSet<SocketAddr>> = BTreeMap::new();
        if let Some(planned) = planned {
            for (_, port) in &planned.ports {
                for target in rules::flow_targets(port, &Frontends::of(&planned.facts, port, own)) {
                    answers.entry(target).or_default().extend(port.cluster.iter().chain(&port.local).copied());
                }
            }
        }
        answers
    };
    let (before, after) = (answers(before), answers(after));
    let none = BTreeSet::new();
    for ((address, port), old) in &before {
        let new = after.get(&(*address, *port)).unwrap_or(&none);
        out.extend(old.difference(new).map(|from| StaleFlow { address: *address, port: *port, from: from.ip() }));
    }
    for ((address, port), new) in &after {
        let had = before.get(&(*address, *port)).is_some_and(|old| !old.is_empty());
        if let (false, false, Some(address)) = (had, new.is_empty(), address) {
            out.insert(StaleFlow { address: Some(*address), port: *port, from: *address });
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::facts::{EndpointFacts, PortFacts, SlicePort};

    /// Services 0 to 4, of which some share an external address, with their slices.
    #[derive(Clone, Debug)]
    enum Step {
        Service { number: u8, shape: u8 },
        NoService(u8),
        Slice { number: u8, slice: u8, endpoints: u8 },
        NoSlice { number: u8, slice: u8 },
        Commit,
    }

    fn step() -> impl Strategy<Value = Step> {
        prop_oneof![
            (0..5u8, 0..32u8).prop_map(|(number, shape)| Step::Service { number, shape }),
            (0..5u8).prop_map(Step::NoService),
            (0..5u8, 0..2u8, 0..16u8).prop_map(|(number, slice, endpoints)| Step::Slice { number, slice, endpoints }),
            (0..5u8, 0..2u8).prop_map(|(number, slice)| Step::NoSlice { number, slice }),
            Just(Step::Commit),
        ]
    }

    fn name(number: u8) -> ServiceName {
        ServiceName { namespace: "d".into(), name: format!("s{number}") }
    }

    fn service(number: u8, shape: u8) -> ServiceFacts {
        let has = |bit: u8| shape & bit != 0;
        ServiceFacts {
            name: name(number),
            ports: vec![PortFacts {
                name: "p".into(),
                protocol: Protocol::Udp,
                port: 80,
                node_port: if has(1) { 30_000 + u16::from(number) } else { 0 },
            }],
            cluster_ips: vec![IpAddr::from([10, 96, 0, number + 1])],
            external_ips: if has(2) { vec![IpAddr::from([192, 0, 2, 1])] } else { vec![] },
            load_balancer_ips: vec![],
            assignment: None,
            source_ranges: vec![],
            affinity: has(4).then_some(60),
            internal_local: has(8),
            external_local: has(16),
            health_check_port: 0,
        }
    }

    fn slice(number: u8, endpoints: u8) -> SliceFacts {
        let endpoint = |bit: u8| EndpointFacts {
            // Services share pods, which then are claimed by several.
            address: IpAddr::from([10, 244, number / 2, bit + 1]),
            node: Some(if bit.is_multiple_of(2) { "n1".into() } else { "n2".into() }),
            is_ready: true,
            is_serving: true,
            is_terminating: false,
            zone_hints: BTreeSet::new(),
            node_hints: BTreeSet::new(),
        };
        SliceFacts {
            ports: vec![SlicePort { name: "p".into(), protocol: Protocol::Udp, port: 8080 }],
            endpoints: (0..4).filter(|bit| endpoints & (1 << bit) != 0).map(endpoint).collect(),
        }
    }

    fn planner() -> Planner {
        Planner::new(&KernelSupport::default(), NodeFacts { name: "n1".into(), zone: None }, &["10.244.0.0/16".to_owned()], BTreeSet::new())
    }

    proptest! {
        /// However services came to be what they are: the tables are those that a fresh start would write, and a patch is empty exactly when they stay.
        #[test]
        fn changes_lead_where_a_fresh_start_leads(steps in prop::collection::vec(step(), 1..40)) {
            let mut changing = planner();
            let mut services: BTreeMap<u8, ServiceFacts> = BTreeMap::new();
            let mut slices: BTreeMap<(u8, u8), SliceFacts> = BTreeMap::new();
            let mut last = changing.rulesets();
            for step in steps.into_iter().chain([Step::Commit]) {
                match step {
                    Step::Service { number, shape } => {
                        services.insert(number, service(number, shape));
                        changing.set_service(name(number), Some(service(number, shape)));
                    }
                    Step::NoService(number) => {
                        services.remove(&number);
                        changing.set_service(name(number), None);
                    }
                    Step::Slice { number, slice: which, endpoints } => {
                        slices.insert((number, which), slice(number, endpoints));
                        changing.set_slice(name(number), which.to_string(), Some(slice(number, endpoints)));
                    }
                    Step::NoSlice { number, slice: which } => {
                        slices.remove(&(number, which));
                        changing.set_slice(name(number), which.to_string(), None);
                    }
                    Step::Commit => {
                        let commit = changing.commit();
                        let now = changing.rulesets();
                        for ((patch, now), last) in commit.patches.iter().zip(&now).zip(&last) {
                            prop_assert_eq!(patch.render(), now.diff(last).render());
                        }
                        last = now;
                    }
                }
            }
            let mut fresh = planner();
            for (number, facts) in services {
                fresh.set_service(name(number), Some(facts));
            }
            for ((number, which), facts) in slices {
                fresh.set_slice(name(number), which.to_string(), Some(facts));
            }
            fresh.commit();
            prop_assert_eq!(fresh.rulesets(), changing.rulesets());
        }
    }

    #[test]
    fn health_check_does_not_count_terminating_endpoints() {
        use serde_json::{from_value, json};
        let spec = json!({"type": "LoadBalancer", "clusterIP": "10.96.0.9", "externalTrafficPolicy": "Local", "healthCheckNodePort": 30000,
            "ports": [{"port": 80}]});
        let service = ServiceFacts::of(&from_value(json!({"spec": spec})).unwrap()).unwrap();
        let mut planner = Planner::new(&KernelSupport::default(), NodeFacts { name: "n".into(), zone: None }, &[], BTreeSet::new());
        planner.set_service(service.name.clone(), Some(service.clone()));
        for (ready, expected) in [(true, 1), (false, 0)] {
            let endpoint =
                json!({"addresses": ["10.244.0.2"], "nodeName": "n", "conditions": {"ready": ready, "serving": true, "terminating": !ready}});
            let slice = from_value(json!({"addressType": "IPv4", "ports": [{"port": 80}], "endpoints": [endpoint]})).unwrap();
            planner.set_slice(service.name.clone(), "s".into(), Some(SliceFacts::of(&slice)));
            planner.commit();
            assert_eq!(planner.health_checks()[&30000].1, expected);
        }
    }

    #[test]
    fn a_changed_target_port_makes_udp_flows_stale() {
        let mut planner = planner();
        let mut endpoints = slice(0, 1);
        planner.set_service(name(0), Some(service(0, 1)));
        planner.set_slice(name(0), "s".into(), Some(endpoints.clone()));
        planner.commit();
        endpoints.ports[0].port = 9090;
        planner.set_slice(name(0), "s".into(), Some(endpoints));
        let stale = |address, port| StaleFlow { address, port, from: IpAddr::from([10, 244, 0, 1]) };
        assert_eq!(planner.commit().stale_flows, BTreeSet::from([stale(None, 30_000), stale(Some(IpAddr::from([10, 96, 0, 1])), 80)]));
    }
}
