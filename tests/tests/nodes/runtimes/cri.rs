//! A CRI server that responds as containerd 2 or CRI-O does, refuses what they refuse, and runs nothing.

use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::net::UnixListener;
use tonic::{Request, Response, Status};
use wheelhouse_kubelet::cri::api::image_service_server::{ImageService, ImageServiceServer};
use wheelhouse_kubelet::cri::api::runtime_service_server::{RuntimeService, RuntimeServiceServer};
use wheelhouse_kubelet::cri::api::{self, CgroupDriver, ContainerConfig, ContainerState, PodSandboxConfig, PodSandboxState};

/// A handler without user namespaces or recursive read-only mounts.
pub const PLAIN_HANDLER: &str = "plain";
pub const IMAGE_ID: &str = "sha256:1234";
/// Any time will do; in nanoseconds.
const NOW: i64 = 1_700_000_000_000_000_000;

#[derive(Clone, Copy, PartialEq)]
pub enum Flavor {
    Containerd,
    CriO,
}

/// Serves until it is dropped.
pub struct Server {
    state: Arc<Mutex<State>>,
    _runtime: tokio::runtime::Runtime,
}

impl Server {
    pub fn start(socket: &Path, flavor: Flavor) -> Self {
        let state = Arc::new(Mutex::new(State { flavor, next_id: 0, sandboxes: BTreeMap::new(), containers: BTreeMap::new() }));
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let listener = runtime.block_on(async { UnixListener::bind(socket).unwrap() });
        let connections = futures::stream::poll_fn(move |context| listener.poll_accept(context).map(|accepted| Some(accepted.map(|both| both.0))));
        let router = tonic::transport::Server::builder()
            .add_service(RuntimeServiceServer::new(Service(Arc::clone(&state))))
            .add_service(ImageServiceServer::new(Service(Arc::clone(&state))));
        runtime.spawn(router.serve_with_incoming(connections));
        Self { state, _runtime: runtime }
    }

    pub fn sandbox(&self, pod: &str) -> Option<PodSandboxConfig> {
        self.state.lock().sandboxes.values().find(|(listed, _)| is_of(pod, &listed.labels)).map(|(_, config)| config.clone())
    }

    /// The pod's newest container.
    pub fn container(&self, pod: &str) -> ContainerConfig {
        self.state.lock().containers.values().rfind(|(listed, _)| is_of(pod, &listed.labels)).unwrap().1.clone()
    }

    pub fn end_containers(&self, pod: &str) {
        for (listed, _) in self.state.lock().containers.values_mut().filter(|(listed, _)| is_of(pod, &listed.labels)) {
            listed.set_state(ContainerState::ContainerExited);
        }
    }
}

fn is_of(pod: &str, labels: &HashMap<String, String>) -> bool {
    labels["io.kubernetes.pod.name"] == pod
}

fn selects(selector: &HashMap<String, String>, labels: &HashMap<String, String>) -> bool {
    selector.iter().all(|(key, value)| labels.get(key) == Some(value))
}

pub fn sandbox_users(config: &PodSandboxConfig) -> Option<api::UserNamespace> {
    config.linux.clone()?.security_context?.namespace_options?.userns_options
}

struct State {
    flavor: Flavor,
    next_id: u32,
    sandboxes: BTreeMap<String, (api::PodSandbox, PodSandboxConfig)>,
    containers: BTreeMap<String, (api::Container, ContainerConfig)>,
}

type Reply<T> = Result<T, Status>;

impl State {
    fn new_id(&mut self) -> String {
        self.next_id += 1;
        format!("{:064x}", self.next_id)
    }

    fn sandbox(&mut self, id: &str) -> Reply<&mut (api::PodSandbox, PodSandboxConfig)> {
        self.sandboxes.get_mut(id).ok_or_else(|| Status::not_found(id))
    }

    fn container(&mut self, id: &str) -> Reply<&mut (api::Container, ContainerConfig)> {
        self.containers.get_mut(id).ok_or_else(|| Status::not_found(id))
    }

    fn version(&self, _: api::VersionRequest) -> Reply<api::VersionResponse> {
        let (name, version) = if self.flavor == Flavor::CriO { ("cri-o", "1.36.0") } else { ("containerd", "v2.2.0") };
        Ok(api::VersionResponse { runtime_name: name.into(), runtime_version: version.into(), ..Default::default() })
    }

    fn status(&self, _: api::StatusRequest) -> Reply<api::StatusResponse> {
        let mut conditions = vec![("RuntimeReady", true), ("NetworkReady", true)];
        if self.flavor == Flavor::Containerd {
            conditions.push(("ContainerdHasNoDeprecationWarnings", false));
        }
        let conditions = conditions.into_iter().map(|(kind, status)| api::RuntimeCondition { r#type: kind.into(), status, ..Default::default() });
        let handlers = [("", true), (PLAIN_HANDLER, false)].map(|(name, is_able)| api::RuntimeHandler {
            name: name.into(),
            features: Some(api::RuntimeHandlerFeatures { recursive_read_only_mounts: is_able, user_namespaces: is_able }),
        });
        Ok(api::StatusResponse {
            status: Some(api::RuntimeStatus { conditions: conditions.collect() }),
            runtime_handlers: handlers.into(),
            features: Some(api::RuntimeFeatures { supplemental_groups_policy: true, ..Default::default() }),
            ..Default::default()
        })
    }

    /// Each runtime's default.
    fn runtime_config(&self, _: api::RuntimeConfigRequest) -> Reply<api::RuntimeConfigResponse> {
        let driver = if self.flavor == Flavor::CriO { CgroupDriver::Systemd } else { CgroupDriver::Cgroupfs };
        Ok(api::RuntimeConfigResponse { linux: Some(api::LinuxRuntimeConfiguration { cgroup_driver: driver as i32 }) })
    }

    fn run_pod_sandbox(&mut self, request: api::RunPodSandboxRequest) -> Reply<api::RunPodSandboxResponse> {
        let config = request.config.unwrap();
        let parent = &config.linux.as_ref().unwrap().cgroup_parent;
        if parent.ends_with(".slice") != (self.flavor == Flavor::CriO) {
            return Err(Status::unknown(format!("the cgroup driver cannot use the parent {parent}")));
        }
        let id = self.new_id();
        let listed = api::PodSandbox {
            id: id.clone(),
            metadata: config.metadata.clone(),
            state: PodSandboxState::SandboxReady as i32,
            created_at: NOW,
            labels: config.labels.clone(),
            annotations: config.annotations.clone(),
            runtime_handler: request.runtime_handler,
        };
        self.sandboxes.insert(id.clone(), (listed, config));
        Ok(api::RunPodSandboxResponse { pod_sandbox_id: id })
    }

    fn stop_pod_sandbox(&mut self, request: api::StopPodSandboxRequest) -> Reply<api::StopPodSandboxResponse> {
        self.sandbox(&request.pod_sandbox_id)?.0.set_state(PodSandboxState::SandboxNotready);
        Ok(api::StopPodSandboxResponse {})
    }

    fn remove_pod_sandbox(&mut self, request: api::RemovePodSandboxRequest) -> Reply<api::RemovePodSandboxResponse> {
        self.containers.retain(|_, (listed, _)| listed.pod_sandbox_id != request.pod_sandbox_id);
        self.sandboxes.remove(&request.pod_sandbox_id);
        Ok(api::RemovePodSandboxResponse {})
    }

    fn pod_sandbox_status(&mut self, request: api::PodSandboxStatusRequest) -> Reply<api::PodSandboxStatusResponse> {
        let (listed, _) = self.sandbox(&request.pod_sandbox_id)?;
        let status = api::PodSandboxStatus { id: listed.id.clone(), state: listed.state, ..Default::default() };
        Ok(api::PodSandboxStatusResponse { status: Some(status), ..Default::default() })
    }

    fn list_pod_sandbox(&self, request: api::ListPodSandboxRequest) -> Reply<api::ListPodSandboxResponse> {
        let selector = request.filter.unwrap_or_default().label_selector;
        let all = self.sandboxes.values().map(|(listed, _)| listed);
        Ok(api::ListPodSandboxResponse { items: all.filter(|listed| selects(&selector, &listed.labels)).cloned().collect() })
    }

    fn create_container(&mut self, request: api::CreateContainerRequest) -> Reply<api::CreateContainerResponse> {
        let config = request.config.unwrap();
        let users = config.linux.clone().and_then(|linux| linux.security_context?.namespace_options?.userns_options);
        if users != sandbox_users(&self.sandbox(&request.pod_sandbox_id)?.1) || users != sandbox_users(&request.sandbox_config.unwrap()) {
            return Err(Status::unknown("the container's user namespace differs from the sandbox's"));
        }
        if config.mounts.iter().any(|mount| mount.image.is_some() && !(mount.readonly && mount.host_path.is_empty())) {
            return Err(Status::unknown("an image mount must be read-only and without a host path"));
        }
        let id = self.new_id();
        let listed = api::Container {
            id: id.clone(),
            pod_sandbox_id: request.pod_sandbox_id,
            metadata: config.metadata.clone(),
            labels: config.labels.clone(),
            ..Default::default()
        };
        self.containers.insert(id.clone(), (listed, config));
        Ok(api::CreateContainerResponse { container_id: id })
    }

    fn start_container(&mut self, request: api::StartContainerRequest) -> Reply<api::StartContainerResponse> {
        self.container(&request.container_id)?.0.set_state(ContainerState::ContainerRunning);
        Ok(api::StartContainerResponse {})
    }

    fn stop_container(&mut self, request: api::StopContainerRequest) -> Reply<api::StopContainerResponse> {
        self.container(&request.container_id)?.0.set_state(ContainerState::ContainerExited);
        Ok(api::StopContainerResponse {})
    }

    fn remove_container(&mut self, request: api::RemoveContainerRequest) -> Reply<api::RemoveContainerResponse> {
        self.containers.remove(&request.container_id);
        Ok(api::RemoveContainerResponse {})
    }

    fn list_containers(&self, request: api::ListContainersRequest) -> Reply<api::ListContainersResponse> {
        let selector = request.filter.unwrap_or_default().label_selector;
        let all = self.containers.values().map(|(listed, _)| listed);
        Ok(api::ListContainersResponse { containers: all.filter(|listed| selects(&selector, &listed.labels)).cloned().collect() })
    }

    fn container_status(&mut self, request: api::ContainerStatusRequest) -> Reply<api::ContainerStatusResponse> {
        let (listed, config) = self.container(&request.container_id)?.clone();
        let context = config.linux.unwrap().security_context.unwrap();
        let id = |id: Option<api::Int64Value>| id.map_or(0, |id| id.value);
        let user =
            api::LinuxContainerUser { uid: id(context.run_as_user), gid: id(context.run_as_group), supplemental_groups: context.supplemental_groups };
        let status = api::ContainerStatus {
            id: listed.id,
            metadata: listed.metadata,
            state: listed.state,
            created_at: NOW,
            started_at: NOW,
            finished_at: NOW,
            image: config.image,
            image_ref: IMAGE_ID.into(),
            annotations: config.annotations,
            user: Some(api::ContainerUser { linux: Some(user) }),
            ..Default::default()
        };
        Ok(api::ContainerStatusResponse { status: Some(status), ..Default::default() })
    }

    fn reopen_container_log(&self, _: api::ReopenContainerLogRequest) -> Reply<api::ReopenContainerLogResponse> {
        Ok(api::ReopenContainerLogResponse {})
    }

    /// Every image is present.
    fn image_status(&self, _: api::ImageStatusRequest) -> Reply<api::ImageStatusResponse> {
        Ok(api::ImageStatusResponse { image: Some(api::Image { id: IMAGE_ID.into(), size: 1, ..Default::default() }), ..Default::default() })
    }
}

struct Service(Arc<Mutex<State>>);

/// Implements a gRPC service with the methods of [`State`].
macro_rules! implement {
    ($service:ident { $($method:ident: $request:ident => $response:ident,)* } unimplemented { $($other:ident: $unread:ident => $unsent:ident,)* }) => {
        #[tonic::async_trait]
        impl $service for Service {
            $(async fn $method(&self, request: Request<api::$request>) -> Reply<Response<api::$response>> {
                self.0.lock().$method(request.into_inner()).map(Response::new)
            })*
            $(async fn $other(&self, _: Request<api::$unread>) -> Reply<Response<api::$unsent>> {
                Err(Status::unimplemented(stringify!($other)))
            })*
        }
    };
}

implement!(RuntimeService {
    version: VersionRequest => VersionResponse,
    status: StatusRequest => StatusResponse,
    runtime_config: RuntimeConfigRequest => RuntimeConfigResponse,
    run_pod_sandbox: RunPodSandboxRequest => RunPodSandboxResponse,
    stop_pod_sandbox: StopPodSandboxRequest => StopPodSandboxResponse,
    remove_pod_sandbox: RemovePodSandboxRequest => RemovePodSandboxResponse,
    pod_sandbox_status: PodSandboxStatusRequest => PodSandboxStatusResponse,
    list_pod_sandbox: ListPodSandboxRequest => ListPodSandboxResponse,
    create_container: CreateContainerRequest => CreateContainerResponse,
    start_container: StartContainerRequest => StartContainerResponse,
    stop_container: StopContainerRequest => StopContainerResponse,
    remove_container: RemoveContainerRequest => RemoveContainerResponse,
    list_containers: ListContainersRequest => ListContainersResponse,
    container_status: ContainerStatusRequest => ContainerStatusResponse,
    reopen_container_log: ReopenContainerLogRequest => ReopenContainerLogResponse,
} unimplemented {
    update_container_resources: UpdateContainerResourcesRequest => UpdateContainerResourcesResponse,
    exec_sync: ExecSyncRequest => ExecSyncResponse,
    exec: ExecRequest => ExecResponse,
    attach: AttachRequest => AttachResponse,
    port_forward: PortForwardRequest => PortForwardResponse,
    list_container_stats: ListContainerStatsRequest => ListContainerStatsResponse,
    checkpoint_container: CheckpointContainerRequest => CheckpointContainerResponse,
});

implement!(ImageService {
    image_status: ImageStatusRequest => ImageStatusResponse,
} unimplemented {
    list_images: ListImagesRequest => ListImagesResponse,
    pull_image: PullImageRequest => PullImageResponse,
    remove_image: RemoveImageRequest => RemoveImageResponse,
    image_fs_info: ImageFsInfoRequest => ImageFsInfoResponse,
});
