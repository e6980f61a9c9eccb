//! The pod resources API (`v1`), which tells exporters and network plugins which container has which devices, CPUs and memory.

use std::sync::Arc;

use async_trait::async_trait;
use k8s_openapi::api::core::v1::{Container, Pod};
use tonic::{Request, Response, Status};
use wheelhouse_kinds::core::pod::is_terminal;

use super::api::pod_resources as api;
use super::api::pod_resources::pod_resources_lister_server::PodResourcesLister;
use super::demand::{self, Lifetime};
use super::{Devices, claims};
use crate::pinning::IdSet;
use crate::spec::meta;

#[async_trait]
impl PodResourcesLister for Arc<Devices> {
    async fn list(&self, _: Request<api::ListPodResourcesRequest>) -> Result<Response<api::ListPodResourcesResponse>, Status> {
        let active = self.context.shared.pods().into_values().filter(|view| !is_terminal(&view.pod));
        Ok(Response::new(api::ListPodResourcesResponse { pod_resources: active.map(|view| self.of_pod(&view.pod)).collect() }))
    }

    async fn get(&self, request: Request<api::GetPodResourcesRequest>) -> Result<Response<api::GetPodResourcesResponse>, Status> {
        let api::GetPodResourcesRequest { pod_name, pod_namespace } = request.into_inner();
        let view = self.context.shared.named(&pod_namespace, &pod_name);
        let view = view.ok_or_else(|| Status::not_found(format!("pod {pod_name} in namespace {pod_namespace} not found")))?;
        Ok(Response::new(api::GetPodResourcesResponse { pod_resources: Some(self.of_pod(&view.pod)) }))
    }

    async fn get_allocatable_resources(
        &self,
        _: Request<api::AllocatableResourcesRequest>,
    ) -> Result<Response<api::AllocatableResourcesResponse>, Status> {
        let devices = self.plugins.inventory().allocatable().map(|(resource, id, nodes)| device(resource, id, nodes)).collect();
        let mut response = api::AllocatableResourcesResponse { devices, ..Default::default() };
        if let Some(pinning) = &self.pinning {
            response.cpu_ids = cpu_ids(&pinning.capacity().cpus);
            for (node, amounts) in &pinning.capacity().memory {
                response.memory.extend(amounts.iter().map(|(kind, size)| memory(kind, *size, &IdSet::from_iter([*node]))));
            }
        }
        Ok(Response::new(response))
    }
}

impl Devices {
    fn of_pod(&self, pod: &Pod) -> api::PodResources {
        let lasting = demand::in_start_order(pod).filter(|(_, lifetime)| *lifetime == Lifetime::Pod);
        api::PodResources {
            name: meta(&pod.metadata.name).to_owned(),
            namespace: meta(&pod.metadata.namespace).to_owned(),
            containers: lasting.map(|(container, _)| self.of_container(pod, container)).collect(),
        }
    }

    fn of_container(&self, pod: &Pod, container: &Container) -> api::ContainerResources {
        let uid = meta(&pod.metadata.uid);
        let mut resources = api::ContainerResources { name: container.name.clone(), ..Default::default() };
        for assignment in self.plugins.inventory().assignments(uid).iter().filter(|assignment| assignment.request.container == container.name) {
            resources.devices.extend(assignment.devices.iter().map(|(id, nodes)| device(&assignment.request.resource, id, nodes)));
        }
        if let Some(placement) = self.pinning.as_ref().and_then(|pinning| pinning.placement(uid)) {
            resources.cpu_ids = placement.containers.get(&container.name).map(cpu_ids).unwrap_or_default();
            let amounts = placement.memory.keys().map(|kind| (kind, demand::limit_of(container, kind))).filter(|(_, size)| *size > 0);
            resources.memory = amounts.map(|(kind, size)| memory(kind, size, &placement.memory_nodes)).collect();
        }
        // Claims that are not prepared yet have no devices to list.
        let claims = self.claims.devices(self.latest(pod).as_deref().unwrap_or(pod), container).unwrap_or_default();
        resources.dynamic_resources.extend(claims.into_iter().map(|(claim_name, devices)| api::DynamicResource {
            claim_name,
            claim_namespace: meta(&pod.metadata.namespace).to_owned(),
            claim_resources: devices.into_iter().map(claim_resource).collect(),
        }));
        resources
    }
}

fn device(resource: &str, id: &str, numa_nodes: &IdSet) -> api::ContainerDevices {
    api::ContainerDevices { resource_name: resource.to_owned(), device_ids: vec![id.to_owned()], topology: topology(numa_nodes) }
}

fn memory(kind: &str, size: u64, numa_nodes: &IdSet) -> api::ContainerMemory {
    api::ContainerMemory { memory_type: kind.to_owned(), size, topology: topology(numa_nodes) }
}

fn topology(numa_nodes: &IdSet) -> Option<api::TopologyInfo> {
    (!numa_nodes.is_empty()).then(|| api::TopologyInfo { nodes: numa_nodes.iter().map(|id| api::NumaNode { id: i64::from(*id) }).collect() })
}

fn cpu_ids(cpus: &IdSet) -> Vec<i64> {
    cpus.iter().copied().map(i64::from).collect()
}

fn claim_resource(device: claims::Device) -> api::ClaimResource {
    api::ClaimResource {
        cdi_devices: device.cdi_devices.into_iter().map(|name| api::CdiDevice { name }).collect(),
        driver_name: device.driver,
        pool_name: device.pool,
        device_name: device.name,
        share_id: device.share_id,
    }
}
