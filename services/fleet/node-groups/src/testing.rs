//! Groups and clusters in memory, for tests of providers: everything around a provider, without a service.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_client::{ClientError, TransportError};
use wheelhouse_kinds::core::persistentvolume::copies::departure::Progress;
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::{FINALIZER, NodeGroupKind, NodeGroupStatus};
use wheelhouse_kinds::kind::TypedKind;
use wheelhouse_kinds::plan::EventNote;
use wheelhouse_kinds::view::Key;
use wheelhouse_meta::Status;
use wheelhouse_tenant_types::consent::{self, Request};
use wheelhouse_tenant_types::provider_grants::{ALL, Grants};

use crate::cluster::{Clusters, Join, TenantCluster};
use crate::data::{Holdings, Volume};
use crate::records::Records;
use crate::world::{BudgetSeen, ClusterSeen, NodeSeen, PodSeen};

/// A group as a tenant would make it: `<cluster>.<group>` with `spec` and every default, of the tenant `t`.
pub fn group(name: &str, uid: &str, spec: serde_json::Value) -> NodeGroup {
    let metadata = serde_json::json!({"name": name, "namespace": "tenant-t", "uid": uid, "generation": 1, "resourceVersion": "1"});
    let object = serde_json::json!({"metadata": metadata, "spec": spec});
    let mut group: NodeGroup = serde_json::from_value(object).expect("a test's group has the group's shape");
    NodeGroupKind::default(&mut group);
    group
}

/// The system control plane's groups, with its rule that a stale write loses.
#[derive(Clone, Default)]
pub struct MemoryRecords(Arc<Mutex<BTreeMap<Key, NodeGroup>>>);

impl MemoryRecords {
    pub fn put(&self, group: NodeGroup) -> Key {
        let key = Key::new(group.namespace(), group.name());
        self.0.lock().insert(key.clone(), group);
        key
    }

    pub fn get(&self, key: &Key) -> Option<NodeGroup> {
        self.0.lock().get(key).cloned()
    }

    pub fn remove(&self, key: &Key) {
        self.0.lock().remove(key);
    }

    /// As a tenant changes it: with a new generation.
    pub fn edit(&self, key: &Key, edit: impl FnOnce(&mut NodeGroup)) {
        if let Some(group) = self.0.lock().get_mut(key) {
            edit(group);
            group.metadata.generation = group.metadata.generation.map(|generation| generation + 1);
            raise(group);
        }
    }

    /// Sets the size as the tenant API does: with the record of the volumes that the last reconcile saw.
    pub fn resize(&self, key: &Key, size: i64) {
        self.edit(key, |group| {
            if size != group.spec.wanted() {
                consent::record(group, Request::Size(size));
            }
            group.spec.desired = Some(size);
        });
    }

    /// Deletes the group, with such a record.
    pub fn delete(&self, key: &Key) {
        self.edit(key, |group| {
            consent::record(group, Request::Deletion);
            group.metadata.deletion_timestamp = Some(wheelhouse_kinds::time::api_time(Timestamp::default()));
        });
    }

    fn write(&self, read: &NodeGroup, write: impl FnOnce(&mut NodeGroup)) -> Result<(), ClientError> {
        let key = Key::new(read.namespace(), read.name());
        let mut all = self.0.lock();
        let stale = || {
            let resource = wheelhouse_meta::gvk::GroupResource::new(wheelhouse_kinds::fleet::GROUP, "nodegroups");
            ClientError::Status(Box::new(Status::optimistic_lock(&resource, read.name())))
        };
        let group = all.get_mut(&key).filter(|group| group.metadata.resource_version == read.metadata.resource_version).ok_or_else(stale)?;
        write(group);
        raise(group);
        if group.is_deleting() && group.metadata.finalizers.iter().flatten().next().is_none() {
            all.remove(&key);
        }
        Ok(())
    }
}

fn raise(group: &mut NodeGroup) {
    let version: u64 = group.metadata.resource_version.as_deref().unwrap_or_default().parse().unwrap_or(0);
    group.metadata.resource_version = Some((version + 1).to_string());
}

#[async_trait]
impl Records for MemoryRecords {
    async fn of_provider(&self, provider: &str) -> Result<Vec<NodeGroup>, ClientError> {
        Ok(self.0.lock().values().filter(|group| group.spec.provider == provider).cloned().collect())
    }

    async fn find(&self, key: &Key) -> Result<Option<NodeGroup>, ClientError> {
        Ok(self.get(key))
    }

    async fn write_status(&self, group: &NodeGroup, status: &NodeGroupStatus) -> Result<(), ClientError> {
        self.write(group, |stored| {
            stored.status = Some(status.clone());
            stored.metadata.annotations.clone_from(&group.metadata.annotations);
        })
    }

    async fn hold(&self, group: &NodeGroup, on: bool) -> Result<(), ClientError> {
        self.write(group, |group| group.metadata.finalizers = on.then(|| vec![FINALIZER.to_owned()]))
    }

    /// Every account may use every provider.
    async fn grants(&self) -> Result<Grants, ClientError> {
        let mut grants = Grants::default();
        grants.allow(ALL, ALL);
        Ok(grants)
    }
}

/// One tenant's cluster.
#[derive(Clone, Default)]
pub struct MemoryCluster(Arc<Mutex<ClusterState>>);

#[derive(Default)]
pub struct ClusterState {
    pub nodes: BTreeMap<String, NodeSeen>,
    pub pods: BTreeMap<String, PodSeen>,
    pub budgets: Vec<BudgetSeen>,
    /// The claims on each node that holds volumes.
    pub claims: BTreeMap<String, Vec<String>>,
    /// Further volumes, with their details.
    pub volumes: Holdings,
    /// Listing the volumes fails.
    pub volumes_unlisted: bool,
    /// It does not answer.
    pub away: bool,
    /// It was deleted.
    pub gone: bool,
    /// It was deleted, and serves for last copies.
    pub closing: bool,
    pub suspended: bool,
    pub has_rotated: bool,
    /// The provider ID and labels of each node that was initialized.
    pub initialized: BTreeMap<String, (String, BTreeMap<&'static str, String>)>,
    /// Tokens that were made.
    pub tokens: usize,
    /// Ids of the tokens that were revoked.
    pub revoked_tokens: Vec<String>,
    /// The moment, for tokens' ends.
    pub now: Timestamp,
}

impl MemoryCluster {
    pub fn change<T>(&self, change: impl FnOnce(&mut ClusterState) -> T) -> T {
        change(&mut self.0.lock())
    }

    fn answer<T>(&self, answer: impl FnOnce(&mut ClusterState) -> T) -> Result<T, ClientError> {
        let mut state = self.0.lock();
        if state.away { Err(TransportError::Timeout(Duration::ZERO).into()) } else { Ok(answer(&mut state)) }
    }
}

#[async_trait]
impl Clusters for MemoryCluster {
    async fn open(&self, _: &NodeGroup) -> Result<Box<dyn TenantCluster>, ClusterSeen> {
        if self.0.lock().suspended {
            return Err(ClusterSeen::Suspended);
        }
        if self.0.lock().gone { Err(ClusterSeen::Gone) } else { Ok(Box::new(self.clone())) }
    }
}

#[async_trait]
impl TenantCluster for MemoryCluster {
    fn has_rotated_since(&self, _: Timestamp) -> bool {
        self.change(|state| state.has_rotated)
    }

    fn is_closing(&self) -> bool {
        self.change(|state| state.closing)
    }

    async fn look(&self, _: &str, _: bool) -> ClusterSeen {
        let seen = self.answer(|state| {
            let mut holdings = state.volumes.clone();
            for (node, claims) in &state.claims {
                let volumes = claims.iter().map(|claim| Volume { name: claim.clone(), label: claim.clone(), may_get_copy: false });
                holdings.entry(node.clone()).or_default().extend(volumes);
            }
            let (nodes, pods) = (state.nodes.values().cloned().collect(), state.pods.values().cloned().collect());
            ClusterSeen::of(nodes, pods, state.budgets.clone(), (!state.volumes_unlisted).then_some(holdings))
        });
        seen.unwrap_or_else(|error| ClusterSeen::Unreachable(error.to_string()))
    }

    async fn cordon(&self, node: &str, reason: &str, since: Timestamp) -> Result<(), ClientError> {
        self.answer(|state| {
            if let Some(node) = state.nodes.get_mut(node) {
                node.unschedulable = true;
                node.drain = Some((since.as_secs(), reason.to_owned()));
            }
        })
    }

    async fn request_last_copy(&self, node: &str) -> Result<(), ClientError> {
        self.answer(|state| {
            state.nodes.entry(node.to_owned()).and_modify(|node| node.last_copy = Some(Progress::Requested));
        })
    }

    async fn uncordon(&self, node: &str, include: bool) -> Result<(), ClientError> {
        self.answer(|state| {
            if let Some(node) = state.nodes.get_mut(node) {
                node.unschedulable = false;
                node.drain = None;
                node.last_copy = None;
                node.excluded_from_load_balancers &= !include;
            }
        })
    }

    async fn evict(&self, namespace: &str, pod: &str) -> Result<bool, ClientError> {
        self.answer(|state| {
            let covering: Vec<String> = state.pods.get(pod).into_iter().flat_map(|pod| pod.budgets.iter().cloned()).collect();
            let of = |budget: &&mut BudgetSeen| budget.namespace == namespace && covering.contains(&budget.name);
            for budget in state.budgets.iter_mut().filter(of) {
                if budget.allowed <= 0 {
                    return false;
                }
                budget.allowed -= 1;
            }
            state.pods.remove(pod);
            true
        })
    }

    async fn delete_node(&self, node: &str) -> Result<(), ClientError> {
        self.answer(|state| {
            state.nodes.remove(node);
        })
    }

    async fn initialize(&self, node: &str, provider_id: &str, labels: &BTreeMap<&'static str, String>) -> Result<(), ClientError> {
        self.answer(|state| {
            state.nodes.entry(node.to_owned()).and_modify(|node| node.uninitialized = false);
            state.initialized.insert(node.to_owned(), (provider_id.to_owned(), labels.clone()));
        })
    }

    async fn exclude_from_load_balancers(&self, node: &str) -> Result<(), ClientError> {
        self.answer(|state| {
            state.nodes.entry(node.to_owned()).and_modify(|node| node.excluded_from_load_balancers = true);
        })
    }

    async fn record(&self, _: &EventNote) -> Result<(), ClientError> {
        self.answer(|_| ())
    }

    async fn token(&self, _: &str, life: Duration) -> Result<Join, ClientError> {
        self.answer(|state| {
            state.tokens += 1;
            Join {
                endpoint: "api.example.com:443".into(),
                server_name: "c-aaaaaaaaaa.example.com".into(),
                token: format!("abc{:03}.0123456789abcdef", state.tokens % 1000),
                ca_cert_hash: format!("sha256:{}", "0".repeat(64)),
                ca: String::new(),
                expires: state.now.plus(life),
            }
        })
    }

    async fn lacks_token(&self, id: &str) -> Result<bool, ClientError> {
        self.answer(|state| state.revoked_tokens.iter().any(|revoked| revoked == id))
    }
}

/// A clock that follows the real one, and can be put forward.
#[derive(Default)]
pub struct Shifted(Mutex<Duration>);

impl Shifted {
    pub fn advance(&self, by: Duration) {
        *self.0.lock() += by;
    }
}

impl Clock for Shifted {
    fn now(&self) -> Timestamp {
        wheelhouse_base::SystemClock.now().plus(*self.0.lock())
    }
}
