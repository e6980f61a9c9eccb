//! Cluster-autoscaler's `externalgrpc` cloud provider, for tenants who run their own autoscaler.
//!
//! ```text
//! cluster-autoscaler ─gRPC on loopback─▶ this server ─HTTPS with the tenant's API key─▶ tenant API
//! ```
//!
//! It is an ordinary client of the tenant API, so it can do nothing that the tenant cannot. It offers the groups whose built-in autoscaling is off.

mod group;

use tokio::net::TcpListener;
use tokio::sync::Mutex;
use tonic::transport::Server;
use tonic::{Code, Request, Response, Status};
use wheelhouse_runtime::accept;
use wheelhouse_tenant_client::{Api, ApiError};

use api::cloud_provider_server::{CloudProvider, CloudProviderServer};
use api::{
    DeltaRequest, Empty, GpuLabelResponse, GroupRequest, NodeGroupDeleteNodesRequest, NodeGroupForNodeRequest, NodeGroupForNodeResponse,
    NodeGroupNodesResponse, NodeGroupTargetSizeResponse, NodeGroupsResponse,
};
use group::Group;
use wheelhouse_tenant_types::NodeGroupPatch;

/// Compiled from `proto/` by `make generate`, and checked in.
#[allow(clippy::all, clippy::unwrap_used)]
pub mod api {
    include!("../generated/clusterautoscaler.cloudprovider.v1.externalgrpc.rs");
}

/// The label that NVIDIA's GPU feature discovery sets.
const GPU_LABEL: &str = "nvidia.com/gpu.product";

/// Serves the node groups of `cluster` until `stop`. Connections are not authenticated, so `listener` must be on loopback.
pub async fn serve(api: Api, cluster: &str, listener: TcpListener, stop: impl Future<Output = ()>) -> Result<(), tonic::transport::Error> {
    let provider = Provider { api, cluster: cluster.to_owned(), groups: Mutex::default() };
    Server::builder().add_service(CloudProviderServer::new(provider)).serve_with_incoming_shutdown(accept::incoming(listener), stop).await
}

struct Provider {
    api: Api,
    cluster: String,
    /// As of the last `Refresh`, with the writes since. Cluster-autoscaler asks about every node in every loop.
    groups: Mutex<Option<Vec<Group>>>,
}

type Reply<T> = Result<Response<T>, Status>;

impl Provider {
    async fn groups(&self) -> Result<Vec<Group>, Status> {
        let mut cached = self.groups.lock().await;
        if cached.is_none() {
            let listed = self.api.node_groups(&self.cluster).await.map_err(status)?;
            let groups: Vec<Group> = listed.into_iter().map(|group| Group::decode(group.json)).collect::<Result<_, _>>()?;
            *cached = Some(groups.into_iter().filter(Group::is_offered).collect());
        }
        Ok(cached.clone().unwrap_or_default())
    }

    async fn group(&self, id: &str) -> Result<Group, Status> {
        self.groups().await?.into_iter().find(|group| group.name == id).ok_or_else(|| not_offered(id))
    }

    /// Patches a group with what `change` returns for its current state. The lock serialises cluster-autoscaler's concurrent deletions.
    async fn update(&self, id: &str, change: impl FnOnce(&Group) -> Result<NodeGroupPatch, Status>) -> Reply<Empty> {
        let name = self.group(id).await?.name;
        let mut cached = self.groups.lock().await;
        *cached = None;
        let current = Group::decode(self.api.node_group(&self.cluster, &name).await.map_err(status)?.json)?;
        if !current.is_offered() {
            return Err(not_offered(id));
        }
        self.api.patch_node_group(&self.cluster, &name, &change(&current)?).await.map_err(status)?;
        Ok(Response::new(Empty {}))
    }
}

#[tonic::async_trait]
impl CloudProvider for Provider {
    async fn refresh(&self, _: Request<Empty>) -> Reply<Empty> {
        *self.groups.lock().await = None;
        self.groups().await.map(|_| Response::new(Empty {}))
    }

    async fn node_groups(&self, _: Request<Empty>) -> Reply<NodeGroupsResponse> {
        Ok(Response::new(NodeGroupsResponse { node_groups: self.groups().await?.iter().map(Group::message).collect() }))
    }

    async fn node_group_for_node(&self, request: Request<NodeGroupForNodeRequest>) -> Reply<NodeGroupForNodeResponse> {
        let node = request.into_inner().node.unwrap_or_default();
        let group = self.groups().await?.iter().find(|group| group.machine(&node).is_some()).map(Group::message);
        // An empty id tells cluster-autoscaler to leave the node alone.
        Ok(Response::new(NodeGroupForNodeResponse { node_group: Some(group.unwrap_or_default()) }))
    }

    async fn node_group_target_size(&self, request: Request<GroupRequest>) -> Reply<NodeGroupTargetSizeResponse> {
        Ok(Response::new(NodeGroupTargetSizeResponse { target_size: self.group(&request.get_ref().id).await?.desired }))
    }

    async fn node_group_nodes(&self, request: Request<GroupRequest>) -> Reply<NodeGroupNodesResponse> {
        Ok(Response::new(NodeGroupNodesResponse { instances: self.group(&request.get_ref().id).await?.instance_messages() }))
    }

    async fn node_group_increase_size(&self, request: Request<DeltaRequest>) -> Reply<Empty> {
        let DeltaRequest { id, delta } = request.into_inner();
        self.update(&id, |group| group.increase(delta)).await
    }

    async fn node_group_decrease_target_size(&self, request: Request<DeltaRequest>) -> Reply<Empty> {
        let DeltaRequest { id, delta } = request.into_inner();
        self.update(&id, |group| group.decrease(delta)).await
    }

    async fn node_group_delete_nodes(&self, request: Request<NodeGroupDeleteNodesRequest>) -> Reply<Empty> {
        let NodeGroupDeleteNodesRequest { id, nodes } = request.into_inner();
        self.update(&id, |group| group.delete(&nodes)).await
    }

    async fn gpu_label(&self, _: Request<Empty>) -> Reply<GpuLabelResponse> {
        Ok(Response::new(GpuLabelResponse { label: GPU_LABEL.to_owned() }))
    }

    /// GPU types only label cluster-autoscaler's metrics.
    async fn get_available_gpu_types(&self, _: Request<Empty>) -> Reply<Empty> {
        Ok(Response::new(Empty {}))
    }

    async fn cleanup(&self, _: Request<Empty>) -> Reply<Empty> {
        Ok(Response::new(Empty {}))
    }
}

fn not_offered(id: &str) -> Status {
    Status::not_found(format!("node group {id:?} not found, or its built-in autoscaling is on"))
}

fn status(error: ApiError) -> Status {
    let code = match error.code() {
        401 => Code::Unauthenticated,
        403 => Code::PermissionDenied,
        404 => Code::NotFound,
        400 | 422 => Code::FailedPrecondition,
        _ => Code::Unavailable,
    };
    Status::new(code, error.to_string())
}
