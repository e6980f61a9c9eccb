//! The simulated hosts. They send heartbeats, run each cluster's Raft group in outline, and report only through objects.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use serde_json::{Value, json};
use wheelhouse_base::{ClusterId, ReplicaId, Timestamp};
use wheelhouse_kinds::fleet::annotations::TRANSFER_LEADERSHIP;
use wheelhouse_kinds::fleet::cluster::ClusterSpec;
use wheelhouse_kinds::fleet::conditions::{self, READY, Reading, reason};
use wheelhouse_kinds::fleet::control_plane_replica::{ReplicaStatus, Role};
use wheelhouse_kinds::fleet::host::HostSpec;
use wheelhouse_kinds::fleet::limits::{Limit, Usage};
use wheelhouse_kinds::fleet::tenant::TenantSpec;
use wheelhouse_kinds::fleet::{Cluster, ControlPlaneReplica, Host, SYSTEM_NAMESPACE, Tenant, tenant_namespace};
use wheelhouse_kinds::time::api_time;
use wheelhouse_kinds::view::Key;

use super::api::Api;
use crate::names::{CLUSTERS, HOSTS, REPLICAS, TENANTS};

const CLUSTERS_PER_TENANT: usize = 50;

pub struct Service {
    pub api: Api,
    /// Hosts that do nothing at all.
    pub down: BTreeSet<String>,
    /// Hosts that are Ready, and never finish a copy.
    pub stuck: BTreeSet<String>,
    /// Clusters that no client watches.
    pub idle: BTreeSet<Key>,
    /// The cluster and the receiving host of every copy, in the order of their starts.
    pub copies: Vec<(Key, String)>,
    /// The most copies that one host has received at once.
    pub most_copies: usize,
    /// The time, the cluster and the two hosts of every transfer of a leadership.
    pub transfers: Vec<(Timestamp, Key, [String; 2])>,
    groups: BTreeMap<ClusterId, Group>,
    /// Groups that have something to do in the next second.
    active: BTreeSet<ClusterId>,
    copying: BTreeMap<String, usize>,
    created: usize,
    dice: StdRng,
}

#[derive(Default)]
struct Group {
    objects: BTreeSet<Key>,
    voters: Vec<ReplicaId>,
    leader: Option<ReplicaId>,
    term: u64,
    /// With the time at which each has its copy.
    learners: BTreeMap<ReplicaId, Timestamp>,
}

pub fn host_name(number: usize) -> String {
    format!("h{number:03}")
}

impl Service {
    /// With Ready hosts, which take turns in the zones.
    pub fn new(hosts: usize, zones: usize) -> Self {
        let mut service = Self {
            api: Api::new(),
            down: BTreeSet::new(),
            stuck: BTreeSet::new(),
            idle: BTreeSet::new(),
            copies: Vec::new(),
            most_copies: 0,
            transfers: Vec::new(),
            groups: BTreeMap::new(),
            active: BTreeSet::new(),
            copying: BTreeMap::new(),
            created: 0,
            dice: StdRng::seed_from_u64(1),
        };
        (0..hosts).for_each(|number| service.add_host(number, number % zones));
        service
    }

    pub fn add_host(&mut self, number: usize, zone: usize) {
        let spec = HostSpec { zone: format!("z{zone}"), ..HostSpec::default() };
        self.api.create(HOSTS, json!(Host::new("Host", "", &host_name(number), spec)));
        self.beat(&host_name(number));
    }

    /// Creates the clusters at once, before any of them is reconciled.
    pub fn add_clusters(&mut self, count: usize, replicas: i64) -> Vec<Key> {
        let numbers = self.created..self.created + count;
        self.created += count;
        let add = |number| {
            let tenant = format!("t{}", number / CLUSTERS_PER_TENANT);
            if number % CLUSTERS_PER_TENANT == 0 {
                let spec = TenantSpec { display_name: String::new(), email: String::new(), quota: Default::default(), suspended: false };
                self.api.create(TENANTS, json!(Tenant::new("Tenant", "", &tenant, spec)));
            }
            let key = Key::new(tenant_namespace(&tenant), format!("c{number}"));
            self.add_cluster(&key, replicas);
            key
        };
        numbers.map(add).collect()
    }

    pub fn add_cluster(&mut self, key: &Key, replicas: i64) {
        self.api.create(CLUSTERS, json!(Cluster::new("Cluster", &key.namespace, &key.name, ClusterSpec { replicas, ..ClusterSpec::default() })));
    }

    pub fn patch_host(&mut self, name: &str, patch: Value) {
        assert!(self.api.patch(HOSTS, &Key::cluster(name), patch));
    }

    /// Stops a host, or starts it again.
    pub fn set_down(&mut self, name: &str, is_down: bool) {
        _ = if is_down { self.down.insert(name.to_owned()) } else { self.down.remove(name) };
        self.active.extend(self.replicas_on(name).iter().map(|replica| replica.spec.cluster_id.clone()));
    }

    pub fn replicas_on(&self, host: &str) -> Vec<Arc<ControlPlaneReplica>> {
        self.api.view.list::<ControlPlaneReplica>(None).filter(|replica| replica.spec.host.as_str() == host).collect()
    }

    pub fn run(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.api.now = self.api.now.plus(Duration::from_secs(1));
            if self.api.now.as_secs() % 10 == 0 {
                let hosts = self.api.view.records(&HOSTS, None).map(|record| record.key.name.to_string());
                hosts.filter(|name| !self.down.contains(name)).collect::<Vec<_>>().iter().for_each(|name| self.beat(name));
            }
            self.api.settle();
            self.watch_replicas();
            std::mem::take(&mut self.active).iter().for_each(|id| self.step(id));
            self.api.settle();
            self.watch_replicas();
        }
    }

    /// The heartbeat never counts the replicas, like one that is too old to show them.
    fn beat(&mut self, name: &str) {
        let mut conditions = self.api.view.get::<Host>("", name).unwrap().status.clone().unwrap_or_default().conditions;
        conditions::set(
            &mut conditions,
            Reading { kind: READY, status: Some(true), reason: reason::HEARTBEAT, message: String::new() },
            1,
            self.api.now,
        );
        self.patch_host(name, json!({"status": {"conditions": conditions, "lastHeartbeat": api_time(self.api.now)}}));
    }

    fn watch_replicas(&mut self) {
        for change in std::mem::take(&mut self.api.changes) {
            let id = change.new.as_ref().or(change.old.as_ref()).unwrap().typed::<ControlPlaneReplica>().unwrap().spec.cluster_id.clone();
            self.groups.entry(id.clone()).or_default().objects.insert(change.reference.key);
            self.active.insert(id);
        }
    }

    fn step(&mut self, id: &ClusterId) {
        let mut group = self.groups.remove(id).unwrap();
        let objects = group.objects.iter().filter_map(|key| self.api.view.get::<ControlPlaneReplica>(&key.namespace, &key.name));
        let (deleted, running): (Vec<_>, Vec<_>) = objects.filter(|r| !self.down.contains(r.spec.host.as_str())).partition(|r| r.is_deleting());
        for replica in deleted {
            self.api.patch(REPLICAS, &Key::new(SYSTEM_NAMESPACE, replica.name()), json!({"metadata": {"finalizers": null}}));
        }
        if let Some(founder) = running.iter().find(|replica| replica.spec.founder && group.voters.is_empty()) {
            group.voters = founder.spec.members.iter().map(|member| member.replica_id).collect();
        }
        if let Some(leader) = self.elect(&mut group, &running) {
            self.change_members(&mut group, &leader, &running);
        }
        running.iter().for_each(|replica| self.report(&group, replica));
        self.groups.insert(id.clone(), group);
    }

    /// The voter on the first host wins an election, so leaders pile up.
    fn elect(&mut self, group: &mut Group, running: &[Arc<ControlPlaneReplica>]) -> Option<Arc<ControlPlaneReplica>> {
        let voters: Vec<_> = running.iter().filter(|replica| group.voters.contains(&replica.spec.replica_id)).collect();
        let find = |id: ReplicaId| voters.iter().copied().find(|replica| replica.spec.replica_id == id);
        let old = group.leader.and_then(find);
        let heir = old.and_then(|old| TRANSFER_LEADERSHIP.get(&old.metadata)).filter(|(term, _)| *term == group.term).and_then(|(_, to)| find(to));
        if let Some((old, heir)) = old.zip(heir) {
            self.transfers.push((self.api.now, cluster_of(old), [old, heir].map(|replica| replica.spec.host.to_string())));
        }
        let first = voters.iter().copied().min_by_key(|replica| &replica.spec.host);
        let leader = heir.or(old).or(first).filter(|_| voters.len() > group.voters.len() / 2).cloned();
        let id = leader.as_ref().map(|leader| leader.spec.replica_id);
        group.term += u64::from(std::mem::replace(&mut group.leader, id) != id);
        leader
    }

    /// A copy takes one to eight seconds.
    fn change_members(&mut self, group: &mut Group, leader: &ControlPlaneReplica, running: &[Arc<ControlPlaneReplica>]) {
        let ordered: Vec<ReplicaId> = leader.spec.members.iter().map(|member| member.replica_id).collect();
        for replica in running.iter().filter(|replica| ordered.contains(&replica.spec.replica_id)) {
            let (id, host) = (replica.spec.replica_id, replica.spec.host.to_string());
            if group.voters.contains(&id) {
                continue;
            }
            let copying = self.copying.entry(host.clone()).or_default();
            let done_at = *group.learners.entry(id).or_insert_with(|| {
                *copying += 1;
                self.copies.push((cluster_of(replica), host.clone()));
                self.api.now.plus(Duration::from_secs(1 + self.dice.next_u64() % 8))
            });
            self.most_copies = self.most_copies.max(*copying);
            if done_at <= self.api.now && !self.stuck.contains(&host) {
                *copying -= 1;
                group.voters.push(id);
            }
            self.active.insert(replica.spec.cluster_id.clone());
        }
        if ordered.iter().all(|id| group.voters.contains(id)) {
            group.voters = ordered;
        }
    }

    fn report(&mut self, group: &Group, replica: &ControlPlaneReplica) {
        let id = replica.spec.replica_id;
        let mut status = ReplicaStatus {
            role: match group.leader {
                None => Role::Unknown,
                Some(leader) if leader == id => Role::Leader,
                Some(_) if group.voters.contains(&id) => Role::Follower,
                Some(_) => Role::Learner,
            },
            term: group.term,
            voters: group.voters.clone(),
            observed_generation: replica.spec.generation,
            usage: vec![Usage::of(Limit::Streams, u64::from(!self.idle.contains(&cluster_of(replica))), 100)],
            ..replica.status.clone().unwrap_or_default()
        };
        let serves = matches!(status.role, Role::Leader | Role::Follower);
        let reason = if serves { reason::SERVING } else { reason::STARTING };
        conditions::set(&mut status.conditions, Reading { kind: READY, status: Some(serves), reason, message: String::new() }, 1, self.api.now);
        if replica.status.as_ref() != Some(&status) {
            self.api.patch(REPLICAS, &Key::new(SYSTEM_NAMESPACE, replica.name()), json!({"status": status}));
        }
    }
}

pub fn cluster_of(replica: &ControlPlaneReplica) -> Key {
    Key::new(replica.spec.cluster_ref.namespace.as_str(), replica.spec.cluster_ref.name.as_str())
}
