//! Assigns addresses to LoadBalancer Services from the ranges in the ConfigMap `kube-system/wheelhouse-load-balancer`. Without it,
//! they come from the ranges that a provider has reserved, which it names in a label of its Nodes.
//!
//! The Services' statuses are the only record of assignments, and one key covers all Services, so no address is assigned twice. A condition marks the
//! addresses as ours: nodes announce only those, and Services that another controller serves are left alone.

mod pending;
mod pool;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::net::IpAddr;

use k8s_openapi::api::core::v1::{ConfigMap, LoadBalancerIngress, Node, Service, ServiceSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::node_group::LOAD_BALANCER_ADDRESSES_LABEL as LABEL;
use wheelhouse_kinds::framework::dependency::{Dependency, same_object};
use wheelhouse_kinds::plan::{EventNote, EventType, MAX_OPERATIONS, Operation, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::time::api_time;
use wheelhouse_kinds::validation::text;
use wheelhouse_kinds::view::{Key, ObjectChange, ResourceName, View};

pub use pending::PendingAddressController;
use pool::{InvalidRange, Pool};

const NAMESPACE: &str = "kube-system";
const CONFIG: &str = "wheelhouse-load-balancer";
/// The proxy on each node reads this condition.
const CONDITION: &str = "wheelhouse.dev/AddressAssigned";

pub struct LoadBalancerController;

impl Reconciler for LoadBalancerController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "service-lb-controller"
    }

    fn service_account(&self) -> &'static str {
        "service-controller"
    }

    fn dependency(&self) -> Dependency {
        same_object
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![
            Trigger { resource: ResourceName::of::<ConfigMap>(), keys: config_changed },
            Trigger { resource: ResourceName::of::<Service>(), keys: service_changed },
            Trigger { resource: ResourceName::of::<Node>(), keys: node_changed },
        ]
    }

    fn reconcile(&self, _: &Key, view: &View, cx: &Context<'_>, (): &mut ()) -> Plan {
        let mut allocator = Source::of(view).map(|source| Allocator::new(source, view));
        let is_foreign = |service: &Service| is_for_aws(service) || (!is_assigned(service) && ingress(service).next().is_some());
        let mut services: Vec<_> = view.list::<Service>(None).filter(|service| is_relevant(service)).collect();
        // Requests for a specific address go first, then the oldest Service.
        services.sort_by_key(|service| (service.spec.as_ref().and_then(requested).is_none(), service.metadata.creation_timestamp.clone()));
        let mut plan = Plan::default();
        for service in services {
            let allocator = allocator.as_mut().filter(|_| !is_foreign(&service));
            let outcome = allocator.zip(served_spec(&service)).map(|(allocator, spec)| allocator.assign(&service, spec));
            update_status(&service, outcome, cx.now, &mut plan);
            if plan.operations.len() == MAX_OPERATIONS {
                break;
            }
        }
        plan
    }
}

fn config_changed(_: &View, change: &ObjectChange) -> Vec<Key> {
    let key = &change.reference.key;
    (&*key.name == CONFIG && &*key.namespace == NAMESPACE).then(|| key.clone()).into_iter().collect()
}

fn service_changed(_: &View, change: &ObjectChange) -> Vec<Key> {
    let mut sides = change.old.iter().chain(&change.new).filter_map(|record| record.typed::<Service>());
    sides.any(|service| is_relevant(&service)).then(|| Key::new(NAMESPACE, CONFIG)).into_iter().collect()
}

fn node_changed(_: &View, change: &ObjectChange) -> Vec<Key> {
    let [old, new] = [&change.old, &change.new].map(|side| side.as_ref().and_then(|node| node.label(LABEL)));
    (old != new).then(|| Key::new(NAMESPACE, CONFIG)).into_iter().collect()
}

/// Where the ranges come from, with their text.
enum Source {
    ConfigMap(String),
    Nodes(String),
}

impl Source {
    fn of(view: &View) -> Option<Self> {
        if let Some(config) = view.get::<ConfigMap>(NAMESPACE, CONFIG) {
            return Some(Self::ConfigMap(config.data.as_ref().and_then(|data| data.get("addresses")).cloned().unwrap_or_default()));
        }
        let ranges: BTreeSet<&str> = view.records(&ResourceName::of::<Node>(), None).filter_map(|node| node.label(LABEL)).collect();
        (!ranges.is_empty()).then(|| Self::Nodes(Vec::from_iter(ranges).join(",")))
    }

    fn explain(&self, problem: &str) -> String {
        match self {
            Self::ConfigMap(_) => format!("ConfigMap {NAMESPACE}/{CONFIG}: {problem}"),
            Self::Nodes(ranges) => format!("{problem}, which defaults to the nodes' {ranges}; set it in the ConfigMap {NAMESPACE}/{CONFIG}"),
        }
    }
}

struct Allocator {
    source: Source,
    pool: Result<Pool, InvalidRange>,
    /// Addresses of nodes and Services.
    used: BTreeSet<IpAddr>,
    /// Whether IPv4 and IPv6 have run out, so that waiting Services do not search the pool again.
    exhausted: [bool; 2],
}

impl Allocator {
    fn new(source: Source, view: &View) -> Self {
        let mut used = BTreeSet::new();
        for service in view.list::<Service>(None) {
            let external = service.spec.iter().flat_map(|spec| spec.external_ips.iter().flatten());
            used.extend(ingress_ips(&service).chain(external.filter_map(|ip| ip.parse().ok())));
        }
        for node in view.list::<Node>(None) {
            let addresses = node.status.iter().flat_map(|status| status.addresses.iter().flatten());
            used.extend(addresses.filter_map(|entry| entry.address.parse::<IpAddr>().ok()));
        }
        let (Source::ConfigMap(ranges) | Source::Nodes(ranges)) = &source;
        Self { pool: ranges.parse(), source, used, exhausted: [false; 2] }
    }

    /// A provider gives the range of a cluster's former nodes to another cluster.
    fn may_keep(&self, ip: IpAddr) -> bool {
        matches!(self.source, Source::ConfigMap(_)) || self.pool.as_ref().map_or(true, |pool| pool.contains(ip))
    }

    /// One address for each IP family of the Service, or why there is none. A Service keeps its address until it gets another that it requested.
    fn assign(&mut self, service: &Service, spec: &ServiceSpec) -> Outcome {
        let mut outcome = Outcome::default();
        let families: Vec<bool> = spec.ip_families.iter().flatten().map(|family| family == "IPv6").collect();
        let wanted = requested(spec).and_then(|ip| ip.parse::<IpAddr>().ok()).filter(|ip| families.contains(&ip.is_ipv6()));
        if requested(spec).is_some() && wanted.is_none() {
            let problem = Some("loadBalancerIP is not an address of the Service's IP families".to_owned());
            return Outcome { addresses: ingress_ips(service).collect(), problem };
        }
        for ipv6 in families {
            let current = ingress_ips(service).find(|ip| ip.is_ipv6() == ipv6 && self.may_keep(*ip));
            let wanted = wanted.filter(|ip| ip.is_ipv6() == ipv6);
            let kept = current.filter(|_| wanted.is_none() || wanted == current);
            let result = kept.map_or_else(|| self.allocate(ipv6, wanted), Ok);
            outcome.addresses.extend(result.as_ref().ok().copied().or(current));
            outcome.problem = outcome.problem.or(result.err().map(|problem| self.source.explain(&problem)));
        }
        outcome
    }

    fn allocate(&mut self, ipv6: bool, wanted: Option<IpAddr>) -> Result<IpAddr, String> {
        let pool = self.pool.as_ref().map_err(ToString::to_string)?;
        let exhausted = &mut self.exhausted[usize::from(ipv6)];
        let free = match wanted {
            Some(ip) if !pool.contains(ip) => return Err(format!("loadBalancerIP {ip} is not in `addresses`")),
            Some(ip) if self.used.contains(&ip) => return Err(format!("loadBalancerIP {ip} is already in use")),
            Some(ip) => Some(ip),
            None if *exhausted => None,
            None => pool.addresses(ipv6).find(|ip| !self.used.contains(ip)),
        };
        *exhausted |= free.is_none();
        self.used.extend(free);
        free.ok_or_else(|| format!("no free {} address in `addresses`", if ipv6 { "IPv6" } else { "IPv4" }))
    }
}

#[derive(Default)]
struct Outcome {
    addresses: Vec<IpAddr>,
    problem: Option<String>,
}

/// Writes the outcome, or without one removes what this controller wrote earlier.
fn update_status(service: &Service, outcome: Option<Outcome>, now: Timestamp, plan: &mut Plan) {
    let old = condition(service);
    let new = outcome.as_ref().map(|outcome| {
        let status = if outcome.addresses.is_empty() { "False" } else { "True" };
        // Of two clusters with one address, the nodes let the one that has had it longer announce it.
        let is_same = |old: &&Condition| old.status == status && ingress_ips(service).next() == outcome.addresses.first().copied();
        Condition {
            type_: CONDITION.to_owned(),
            status: status.to_owned(),
            reason: if outcome.problem.is_some() { "SyncLoadBalancerFailed" } else { "EnsuredLoadBalancer" }.to_owned(),
            message: outcome.problem.clone().unwrap_or_else(|| "Ensured load balancer".to_owned()),
            last_transition_time: old.filter(is_same).map_or_else(|| api_time(now), |old| old.last_transition_time.clone()),
            observed_generation: None,
        }
    });
    let owns_ingress = outcome.is_some() || is_assigned(service);
    let Outcome { addresses, problem } = outcome.unwrap_or_default();
    if old == new.as_ref() && (!owns_ingress || ingress_ips(service).eq(addresses.iter().copied())) {
        return;
    }
    let severity = if problem.is_some() { EventType::Warning } else { EventType::Normal };
    plan.events.extend(new.iter().map(|new| EventNote::about::<Service>(&service.metadata, severity, &new.reason, &new.message)));
    let mut status = service.status.clone().unwrap_or_default();
    status.conditions = Some(status.conditions.into_iter().flatten().filter(|other| other.type_ != CONDITION).chain(new).collect());
    if owns_ingress {
        let entry = |ip: &IpAddr| LoadBalancerIngress { ip: Some(ip.to_string()), ip_mode: Some("VIP".to_owned()), ..Default::default() };
        status.load_balancer.get_or_insert_default().ingress = Some(addresses.iter().map(entry).collect());
    }
    plan.operations.push(Operation::status(service, &status));
}

fn served_spec(service: &Service) -> Option<&ServiceSpec> {
    service.spec.as_ref().filter(|spec| text(&spec.type_) == "LoadBalancer" && spec.load_balancer_class.is_none())
}

/// Whether the AWS load balancer controller takes this Service even though it has no class.
fn is_for_aws(service: &Service) -> bool {
    let kind = service.metadata.annotations.as_ref().and_then(|all| all.get("service.beta.kubernetes.io/aws-load-balancer-type"));
    kind.is_some_and(|kind| ["external", "nlb-ip"].contains(&kind.as_str()))
}

fn requested(spec: &ServiceSpec) -> Option<&str> {
    spec.load_balancer_ip.as_deref().filter(|ip| !ip.is_empty())
}

fn is_relevant(service: &Service) -> bool {
    served_spec(service).is_some() || condition(service).is_some()
}

fn is_assigned(service: &Service) -> bool {
    condition(service).is_some_and(|condition| condition.status == "True")
}

fn condition(service: &Service) -> Option<&Condition> {
    service.status.as_ref()?.conditions.iter().flatten().find(|condition| condition.type_ == CONDITION)
}

fn ingress(service: &Service) -> impl Iterator<Item = &LoadBalancerIngress> {
    service.status.iter().filter_map(|status| status.load_balancer.as_ref()?.ingress.as_ref()).flatten()
}

fn ingress_ips(service: &Service) -> impl Iterator<Item = IpAddr> {
    ingress(service).filter_map(|entry| entry.ip.as_ref()?.parse().ok())
}
