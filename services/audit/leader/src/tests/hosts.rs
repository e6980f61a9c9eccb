//! Hosts that run one replica each, and the calls between them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use tempfile::TempDir;
use tokio::sync::watch;
use wheelhouse_base::{ClusterId, HostName};
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_kinds::fleet::{AuditPolicy, Destinations, Object};
use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::egress::Egress;

use super::proxy::Proxy;
use super::world::{MemoryGroup, World};
use crate::calls::{Call, CallError, Peers};
use crate::{Accounts, HostAudit, ReplicaAudit, Replicas};

#[derive(Default)]
pub struct Network {
    pub proxy: Arc<Proxy>,
    hosts: Mutex<BTreeMap<HostName, Weak<Host>>>,
    is_partitioned: AtomicBool,
}

pub struct Host {
    pub audit: Arc<HostAudit>,
    running: Mutex<Option<Arc<ReplicaAudit>>>,
    leading: Mutex<Option<Tasks>>,
    data_dir: TempDir,
}

struct Link {
    network: Arc<Network>,
    from: HostName,
}

/// Accounts without a policy and without destinations.
struct Defaults(watch::Sender<Arc<AuditPolicy>>, watch::Sender<Arc<Destinations>>);

impl Network {
    pub fn add(self: &Arc<Self>, world: &World, name: &str, has_archive: bool) -> Arc<Host> {
        self.add_in(tempfile::tempdir().unwrap(), world, name, has_archive)
    }

    /// Replaces a stopped host by one whose data directory is a copy.
    pub fn add_copy(self: &Arc<Self>, world: &World, name: &str, original: &Host) -> Arc<Host> {
        let data_dir = tempfile::tempdir().unwrap();
        let copied = std::process::Command::new("cp").arg("-aT").args([original.data_dir.path(), data_dir.path()]).status().unwrap();
        assert!(copied.success());
        self.add_in(data_dir, world, name, true)
    }

    fn add_in(self: &Arc<Self>, data_dir: TempDir, world: &World, name: &str, has_archive: bool) -> Arc<Host> {
        let link = Arc::new(Link { network: Arc::clone(self), from: name.parse().unwrap() });
        let policy = Object::new("AuditPolicy", "", "", Default::default());
        let accounts = Arc::new(Defaults(watch::Sender::new(Arc::new(policy)), watch::Sender::new(Arc::new(Destinations::empty("a")))));
        let service = if has_archive {
            world.service_with(data_dir.path(), Some(self.proxy.to(&world.bucket())))
        } else {
            world.service(data_dir.path(), false)
        };
        let audit = HostAudit::new(service, link, accounts, Egress::default(), Tasks::new(name), Box::new(|| u64::MAX));
        let host = Arc::new(Host { audit, running: Mutex::default(), leading: Mutex::default(), data_dir });
        self.hosts.lock().insert(name.parse().unwrap(), Arc::downgrade(&host));
        host
    }

    /// In a partition, each host reaches only itself.
    pub fn set_partitioned(&self, is_partitioned: bool) {
        self.is_partitioned.store(is_partitioned, Ordering::Relaxed);
    }
}

impl Host {
    pub async fn start(&self, group: &Arc<MemoryGroup>, spec: ReplicaSpec) {
        let replica = ReplicaAudit::open(Arc::clone(&self.audit), group.join(watch::Sender::new(spec)), Tasks::new("replica")).await.unwrap();
        replica.start();
        *self.running.lock() = Some(replica);
    }

    /// Leads a new term.
    pub fn lead(&self, group: &MemoryGroup) {
        self.replica().lead(group.elect(), self.leading.lock().insert(Tasks::new("leader")));
    }

    pub async fn stop(&self) {
        self.leading.lock().take();
        let Some(replica) = self.running.lock().take() else { return };
        replica.tasks.stop(Duration::ZERO).await;
        replica.stop().await;
    }

    pub fn replica(&self) -> Arc<ReplicaAudit> {
        self.running.lock().clone().unwrap()
    }
}

impl Replicas for Host {
    fn running(&self, cluster: &ClusterId) -> Vec<Arc<ReplicaAudit>> {
        self.running.lock().iter().filter(|audit| audit.replica.id.cluster == *cluster).cloned().collect()
    }

    fn is_stored(&self, _: &str) -> bool {
        false
    }
}

#[async_trait]
impl Peers for Link {
    async fn call(&self, to: &HostName, path: &'static str, cluster: &ClusterId, body: Bytes, _: Duration) -> Result<Bytes, CallError> {
        let is_reached = *to == self.from || !self.network.is_partitioned.load(Ordering::Relaxed);
        let host = self.network.hosts.lock()[to].upgrade().filter(|_| is_reached).ok_or(CallError::TimedOut)?;
        Ok(host.audit.answer(&*host, path, Call { from: self.from.clone(), cluster: cluster.clone(), body }).await?)
    }
}

impl Accounts for Defaults {
    fn audit_policy(&self, _: &str, _: &ClusterId) -> watch::Receiver<Arc<AuditPolicy>> {
        self.0.subscribe()
    }

    fn destinations(&self, _: &str) -> watch::Receiver<Arc<Destinations>> {
        self.1.subscribe()
    }
}
