//! A node group's real controller, which reads and writes the cluster as it does in production.

use std::collections::BTreeMap;
use std::sync::Arc;

use async_trait::async_trait;
use parking_lot::Mutex;
use serde_json::json;
use wheelhouse_base::Clock;
use wheelhouse_client::Client;
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::view::Key;
use wheelhouse_tenant_types::consent::{self, Request};

use super::super::super::hypervisor::{Hypervisor, Rack};
use super::machine::Machine;
use crate::cluster::{Clusters, TenantCluster, in_process};
use crate::controller::Controller;
use crate::testing::{MemoryCluster, MemoryRecords, group};
use crate::world::{ClusterSeen, Instance, Memory};

pub const NAME: &str = "pool";

pub struct Group {
    pub machines: BTreeMap<String, Machine>,
    pub memory: Memory,
    pub records: MemoryRecords,
    pub key: Key,
    rack: Arc<Mutex<Rack>>,
    access: Arc<Access>,
    controller: Controller,
}

struct Access {
    client: Client,
    clock: Arc<dyn Clock>,
    is_deleted: Mutex<bool>,
}

impl Group {
    /// `number` keeps the machines of different groups apart.
    pub fn new(number: usize, size: usize, can_stop: bool, client: &Client, clock: &Arc<dyn Clock>) -> Self {
        let (records, access) =
            (MemoryRecords::default(), Arc::new(Access { client: client.clone(), clock: Arc::clone(clock), is_deleted: Mutex::new(false) }));
        let spec = json!({"clusterRef": "demo", "min": 0, "desired": size, "max": 8});
        let key = records.put(group(&format!("demo.{NAME}"), &number.to_string(), spec));
        let rack = Arc::new(Mutex::new(Rack { can_stop, ..Rack::default() }));
        let provider = Arc::new(Hypervisor { rack: Arc::clone(&rack), cluster: MemoryCluster::default() });
        let controller = Controller { records: Arc::new(records.clone()), clusters: access.clone(), provider, clock: Arc::clone(clock) };
        Self { machines: BTreeMap::new(), memory: Memory::default(), records, key, rack, access, controller }
    }

    pub fn object(&self) -> NodeGroup {
        self.records.get(&self.key).unwrap()
    }

    /// What the provider has.
    pub fn instances(&self) -> Vec<Instance> {
        self.rack.lock().truth()
    }

    pub async fn reconcile(&mut self) {
        self.rack.lock().now = self.controller.clock.now().as_secs();
        self.controller.round(&self.key, &mut self.memory).await;
    }

    /// As the tenant API does: with the volumes that the controller finds now.
    pub async fn record(&mut self, request: Request<'_>) {
        self.reconcile().await;
        self.records.edit(&self.key, |group| {
            consent::record(group, request);
            if let Request::Size(size) = request {
                group.spec.desired = Some(size);
            }
        });
    }

    pub fn delete_cluster(&self) {
        *self.access.is_deleted.lock() = true;
    }
}

#[async_trait]
impl Clusters for Access {
    async fn open(&self, group: &NodeGroup) -> Result<Box<dyn TenantCluster>, ClusterSeen> {
        let is_deleted = *self.is_deleted.lock();
        if is_deleted && !consent::may_need_last_copy(group) {
            Err(ClusterSeen::Gone)
        } else {
            Ok(in_process(self.client.clone(), is_deleted, Arc::clone(&self.clock)))
        }
    }
}
