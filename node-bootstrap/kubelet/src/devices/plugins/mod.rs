//! Device plugins (API `v1beta1`).
//!
//! ```text
//! plugin --Register--> connect --ListAndWatch--> Inventory --> the Node's capacity, the pods' device health
//! pod --> Inventory::offer --GetPreferredAllocation, Allocate--> checkpoint --PreStartContainer--> container
//! ```
//!
//! Kubernetes' kubelet allocates during admission, so a plugin that is slow or restarting stalls all pods or fails one for good. Here admission
//! only counts. Allocation is part of preparing the pod, and is retried.

mod connection;
mod inventory;
mod registration;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use k8s_openapi::api::core::v1::{NodeStatus, Pod, PodStatus, ResourceHealth, ResourceStatus};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use parking_lot::{Mutex, MutexGuard};
use wheelhouse_kinds::core::pod::is_terminal;
use wheelhouse_kinds::plan::{EventNote, EventType};
use wheelhouse_runtime::shutdown::{StopHandle, stop_pair};

use self::connection::Connection;
use self::inventory::{Assignment, Health, Inventory, Request};
use self::registration::Registrar;
use super::api::device_plugin::registration_server::RegistrationServer;
use super::checkpoint::Checkpoint;
use crate::cri::api::ContainerConfig;
use crate::locks::KeyedLocks;
use crate::managers::Context;
use crate::node::admit::Refused;
use crate::pinning::IdSet;
use crate::pods::Command;
use crate::spec::meta;

pub struct DevicePlugins {
    context: Context,
    inventory: Checkpoint<Inventory>,
    /// By resource. Dropping the handle ends the plugin's watch. Locked before the inventory.
    connections: Mutex<BTreeMap<String, (Arc<Connection>, StopHandle)>>,
    /// One allocation at a time for each resource.
    allocating: KeyedLocks,
}

/// The plugins' side.
impl DevicePlugins {
    pub fn start(context: &Context) -> Arc<Self> {
        let inventory = Checkpoint::<Inventory>::open(&context.config.root, "devices");
        inventory.lock().forget_expired();
        let plugins = Arc::new(Self { context: context.clone(), inventory, connections: Mutex::default(), allocating: KeyedLocks::default() });
        let registrar = Registrar { plugins: Arc::clone(&plugins), directory: context.config.root.join("device-plugins") };
        super::serve::serve(&context.tasks, &registrar.directory, RegistrationServer::new(registrar.clone()));
        context.plugins.handle("DevicePlugin", Arc::new(registrar));
        plugins
    }

    /// Replaces the resource's previous plugin, if there is one.
    async fn connect(self: &Arc<Self>, resource: &str, endpoint: &Path) -> Result<(), String> {
        let connection = Arc::new(Connection::open(resource, endpoint).await?);
        tracing::info!(resource, endpoint = %endpoint.display(), "device plugin registered");
        let (handle, mut replaced) = stop_pair();
        let mut connections = self.connections.lock();
        connections.insert(resource.to_owned(), (Arc::clone(&connection), handle));
        // Pods wait for the new plugin's first list.
        let changes = self.inventory.lock().register(resource, connection.needs_pre_start());
        let plugins = Arc::clone(self);
        self.context.tasks.spawn_until_stopped("watch devices", async move {
            plugins.publish(&connection.resource, changes).await;
            if let Some(Err(status)) = replaced.or(plugins.watch(&connection)).await {
                tracing::warn!(resource = connection.resource, error = status.message(), "failed to watch a device plugin");
            }
            plugins.disconnect(&connection.resource, |current| Arc::ptr_eq(current, &connection)).await;
        });
        Ok(())
    }

    async fn watch(&self, connection: &Arc<Connection>) -> Result<(), tonic::Status> {
        let mut lists = connection.watch().await?;
        while let Some(list) = lists.message().await? {
            let changes = match self.connections.lock().get(&connection.resource) {
                Some((current, _)) if Arc::ptr_eq(current, connection) => {
                    self.inventory.lock().update(&connection.resource, Some(connection::devices(list)))
                }
                _ => break,
            };
            self.publish(&connection.resource, changes).await;
        }
        Ok(())
    }

    /// Does nothing if another plugin has taken the resource over.
    async fn disconnect(&self, resource: &str, is_meant: impl Fn(&Arc<Connection>) -> bool) {
        let changes = {
            let mut connections = self.connections.lock();
            if !connections.get(resource).is_some_and(|(current, _)| is_meant(current)) {
                return;
            }
            connections.remove(resource);
            self.inventory.lock().update(resource, None)
        };
        tracing::info!(resource, "device plugin disconnected");
        self.publish(resource, changes).await;
    }

    /// Updates the status of the Node, and of the pods whose devices changed their health.
    async fn publish(&self, resource: &str, changes: BTreeSet<(String, String, Health)>) {
        self.inventory.save_or_log();
        self.context.status_changed.notify_one();
        for (uid, id, health) in changes {
            if let (Some(view), Some(message)) = (self.context.shared.pod(&uid), problem(resource, &id, health)) {
                self.context.events.push(EventNote::about::<Pod>(&view.pod.metadata, EventType::Warning, "DeviceUnhealthy", message));
            }
            // Fails only when the kubelet is stopping.
            let _ = self.context.commands.send(Command::Refresh { uid }).await;
        }
    }

    fn connection(&self, resource: &str) -> Option<Arc<Connection>> {
        self.connections.lock().get(resource).map(|(connection, _)| Arc::clone(connection))
    }

    pub fn inventory(&self) -> MutexGuard<'_, Inventory> {
        self.inventory.lock()
    }

    pub fn report(&self, status: &mut NodeStatus) {
        let totals = self.inventory.lock().totals(self.context.clock.now());
        for (resource, capacity, healthy) in totals {
            status.capacity.get_or_insert_default().insert(resource.clone(), Quantity(capacity.to_string()));
            status.allocatable.get_or_insert_default().insert(resource, Quantity(healthy.to_string()));
        }
        self.inventory.save_or_log();
    }
}

/// The pods' side.
impl DevicePlugins {
    pub fn admit(&self, pod: &Pod) -> Result<(), Refused> {
        if self.inventory.lock().requests(pod).is_empty() {
            return Ok(());
        }
        // A pod that is being deleted will free its devices, and the new one waits for that.
        let shared = &self.context.shared;
        let active = shared.pods().into_iter().filter(|(_, view)| !is_terminal(&view.pod)).filter_map(|(uid, _)| shared.latest(&uid));
        let others: Vec<Arc<Pod>> = active.filter(|other| other.metadata.deletion_timestamp.is_none()).collect();
        self.inventory.lock().admit(pod, &others.iter().map(Arc::as_ref).collect::<Vec<_>>())
    }

    /// Gives each container the devices that it does not have yet, from one of `numa_nodes` if possible.
    pub async fn allocate(&self, pod: &Pod, numa_nodes: &IdSet) -> Result<(), String> {
        let uid = meta(&pod.metadata.uid);
        let requests = self.inventory.lock().requests(pod);
        if requests.is_empty() {
            return Ok(());
        }
        if self.inventory.lock().is_restored(uid) {
            let running = super::is_running(&self.context, uid).await?;
            self.inventory.lock().confirm(uid, running);
        }
        let numa_node = self.inventory.lock().numa_node_for(pod, numa_nodes);
        for request in requests {
            self.serve(uid, request, numa_node).await?;
        }
        self.inventory.save()
    }

    async fn serve(&self, uid: &str, request: Request, numa_node: Option<u32>) -> Result<(), String> {
        let offer = || {
            let mut inventory = self.inventory.lock();
            inventory.drop_broken(uid, &request.resource);
            inventory.offer(uid, &request, numa_node)
        };
        // A pod that has its devices does not queue behind a slow call.
        if offer()?.is_none() {
            return Ok(());
        }
        let _turn = self.allocating.lock(&request.resource).await;
        let Some(offer) = offer()? else { return Ok(()) };
        let connection = self.connection(&request.resource).ok_or_else(|| inventory::absent(&request.resource))?;
        let ids = offer.choose(&connection.preferred(&offer).await?);
        let edits = connection.allocate(&ids).await?;
        self.inventory.lock().assign(uid, request, ids, edits);
        Ok(())
    }

    /// A container can restart while its plugin is absent, unless the plugin requires `PreStartContainer`.
    pub async fn configure(&self, pod: &Pod, container: &str, config: &mut ContainerConfig) -> Result<(), String> {
        // The plugin may have registered for the first time since the pod was prepared.
        self.allocate(pod, &IdSet::default()).await?;
        let assignments = self.inventory.lock().assignments(meta(&pod.metadata.uid)).to_vec();
        for Assignment { request, devices, edits, .. } in assignments.into_iter().filter(|assignment| assignment.request.container == container) {
            let resource = &request.resource;
            if let Some(id) = devices.keys().find(|id| self.inventory.lock().health(resource, id) == Health::Gone) {
                return Err(format!("device {id} of {resource} is gone; delete the pod to get another device"));
            }
            match self.connection(resource) {
                Some(connection) => connection.pre_start(devices.into_keys().collect()).await?,
                None if self.inventory.lock().needs_pre_start(resource) => return Err(inventory::absent(resource)),
                None => {}
            }
            edits.ok_or_else(|| inventory::absent(resource))?.apply(config);
        }
        Ok(())
    }

    pub fn release(&self, uid: &str) {
        if self.inventory.lock().release(uid) {
            self.inventory.save_or_log();
        }
    }

    /// The NUMA nodes of the pod's devices.
    pub fn numa_nodes(&self, uid: &str) -> IdSet {
        let inventory = self.inventory.lock();
        inventory.assignments(uid).iter().flat_map(|assignment| assignment.devices.values()).flat_map(|nodes| nodes.iter().copied()).collect()
    }

    /// Fills in `allocatedResourcesStatus` (KEP-4680).
    pub fn report_pod(&self, uid: &str, status: &mut PodStatus) {
        let inventory = self.inventory.lock();
        for container in status.init_container_statuses.iter_mut().chain(&mut status.container_statuses).flatten() {
            let assignments = inventory.assignments(uid).iter().filter(|assignment| assignment.request.container == container.name);
            let resources = assignments.map(|Assignment { request, devices, .. }| {
                let devices = devices.keys().map(|id| resource_health(id, inventory.health(&request.resource, id)));
                ResourceStatus { name: request.resource.clone(), resources: Some(devices.collect()) }
            });
            container.allocated_resources_status = Some(resources.collect::<Vec<_>>()).filter(|resources| !resources.is_empty());
        }
    }
}

fn resource_health(id: &str, health: Health) -> ResourceHealth {
    let health = match health {
        Health::Healthy => "Healthy",
        Health::Unhealthy | Health::Gone => "Unhealthy",
        Health::Unknown => "Unknown",
    };
    ResourceHealth { resource_id: id.to_owned(), health: Some(health.to_owned()), ..ResourceHealth::default() }
}

fn problem(resource: &str, id: &str, health: Health) -> Option<String> {
    match health {
        Health::Unhealthy => Some(format!("Device {id} of {resource} is unhealthy")),
        Health::Gone => Some(format!("Device {id} of {resource} is gone")),
        Health::Healthy | Health::Unknown => None,
    }
}
