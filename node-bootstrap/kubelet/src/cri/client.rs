//! Calls of the runtime, with the deadlines that a hung one must not exceed.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use tonic::Code;
use tonic::transport::Channel;

use super::api::image_service_client::ImageServiceClient;
use super::api::runtime_service_client::RuntimeServiceClient;
use super::api::{self, AuthConfig, ContainerConfig, PodSandboxConfig};
use super::{Profile, SandboxStarts, starts};
use crate::server::instruments::{Instruments, MeasuredChannel};
use crate::socket::within;

/// Upstream's `--runtime-request-timeout`.
const CALL: Duration = Duration::from_secs(120);
/// Lists and statuses: a runtime that needs longer is as good as gone.
const LOOK: Duration = Duration::from_secs(10);
/// A sandbox waits for the network plugin.
const SANDBOX: Duration = Duration::from_secs(240);
/// An exec's output beyond this is of no use to a probe or hook; upstream's limit of messages.
const MAX_MESSAGE: usize = 16 << 20;

#[derive(Debug, thiserror::Error)]
pub enum CriError {
    /// The message alone is what users see.
    #[error("{}", .0.message())]
    Refused(Box<tonic::Status>),
    #[error("the container runtime returned an empty {0} response")]
    Empty(&'static str),
}

impl CriError {
    pub fn is_not_found(&self) -> bool {
        matches!(self, CriError::Refused(status) if status.code() == Code::NotFound)
    }

    pub fn is_timeout(&self) -> bool {
        matches!(self, CriError::Refused(status) if status.code() == Code::DeadlineExceeded)
    }

    pub fn is_unimplemented(&self) -> bool {
        matches!(self, CriError::Refused(status) if status.code() == Code::Unimplemented)
    }
}

impl From<tonic::Status> for CriError {
    fn from(status: tonic::Status) -> Self {
        CriError::Refused(Box::new(status))
    }
}

/// An image that is here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Image {
    pub id: String,
    pub tags: Vec<String>,
    pub digests: Vec<String>,
    pub size: u64,
    pub user: crate::spec::security::ImageUser,
    pub pinned: bool,
}

/// Where the runtime stores its data.
#[derive(Clone, Debug, Default)]
pub struct Folders {
    pub images: Option<PathBuf>,
    /// Containers' writable layers. A runtime that does not report them keeps them with the images.
    pub layers: Option<PathBuf>,
}

/// What a container uses.
#[derive(Clone, Debug, PartialEq)]
pub struct Usage {
    pub container_id: String,
    pub name: String,
    pub pod_uid: String,
    /// Nanoseconds since its start, all CPUs together.
    pub cpu_nanos: u64,
    pub memory_working_set: u64,
    pub memory_usage: u64,
    pub memory_rss: u64,
    pub disk_used: u64,
    pub inodes_used: u64,
    /// Nanoseconds since the epoch.
    pub at: i64,
}

/// What the runtime says of itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RuntimeState {
    /// Conditions that do not hold, as texts; empty when the runtime and its network are ready.
    pub unready: Vec<String>,
    pub profile: Arc<Profile>,
}

/// A way of running containers that a RuntimeClass may name. The default one has an empty name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Handler {
    pub name: String,
    pub recursive_read_only: bool,
    pub user_namespaces: bool,
}

/// The runtime. Cloning is cheap; calls run side by side.
#[derive(Clone)]
pub struct Runtime {
    runtime: RuntimeServiceClient<MeasuredChannel>,
    images: ImageServiceClient<MeasuredChannel>,
    pub instruments: Instruments,
    /// From the latest call of `state`.
    profile: Arc<ArcSwapOption<Profile>>,
    sandbox_starts: Arc<Mutex<SandboxStarts>>,
}

impl Runtime {
    /// Connects when first used, and again when the runtime was restarted.
    pub fn new(socket: &Path) -> Self {
        Self::over(crate::socket::channel(socket))
    }

    pub(crate) fn over(channel: Channel) -> Self {
        let instruments = Instruments::default();
        let channel = MeasuredChannel::new(channel, instruments.clone());
        Self {
            runtime: RuntimeServiceClient::new(channel.clone()).max_decoding_message_size(MAX_MESSAGE),
            images: ImageServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE),
            instruments,
            profile: Arc::default(),
            sandbox_starts: Arc::default(),
        }
    }

    /// `containerd://1.6.20`
    pub async fn version(&self) -> Result<String, CriError> {
        let request = within(api::VersionRequest { version: "v1".into() }, LOOK);
        let answer = self.runtime.clone().version(request).await?.into_inner();
        Ok(format!("{}://{}", answer.runtime_name, answer.runtime_version.trim_start_matches('v')))
    }

    /// Whether the runtime and its network are ready, and what it can do.
    pub async fn state(&self) -> Result<RuntimeState, CriError> {
        let mut client = self.runtime.clone();
        let version = client.version(within(api::VersionRequest { version: "v1".into() }, LOOK)).await?.into_inner();
        let status = client.status(within(api::StatusRequest { verbose: false }, LOOK)).await?.into_inner();
        let config = match client.runtime_config(within(api::RuntimeConfigRequest {}, LOOK)).await {
            Err(status) if status.code() == Code::Unimplemented => None,
            answer => answer?.into_inner().linux,
        };
        let profile = Arc::new(Profile::new(version, &status, config));
        self.profile.store(Some(Arc::clone(&profile)));
        Ok(RuntimeState { unready: unready(&status.status.unwrap_or_default().conditions), profile })
    }

    /// What the runtime supports. The heartbeat keeps it current, so that an upgrade of the runtime takes effect by itself.
    pub async fn profile(&self) -> Result<Arc<Profile>, CriError> {
        match self.profile.load_full() {
            Some(profile) => Ok(profile),
            None => Ok(self.state().await?.profile),
        }
    }

    pub async fn sandboxes(&self, pod_uid: Option<&str>) -> Result<Vec<api::PodSandbox>, CriError> {
        let filter = pod_uid.map(|uid| api::PodSandboxFilter { label_selector: by_uid(uid), ..api::PodSandboxFilter::default() });
        let answer = self.runtime.clone().list_pod_sandbox(within(api::ListPodSandboxRequest { filter }, LOOK)).await?;
        Ok(answer.into_inner().items)
    }

    pub async fn containers(&self, pod_uid: Option<&str>) -> Result<Vec<api::Container>, CriError> {
        let filter = pod_uid.map(|uid| api::ContainerFilter { label_selector: by_uid(uid), ..api::ContainerFilter::default() });
        let answer = self.runtime.clone().list_containers(within(api::ListContainersRequest { filter }, LOOK)).await?;
        Ok(answer.into_inner().containers)
    }

    pub async fn sandbox_status(&self, id: &str) -> Result<api::PodSandboxStatus, CriError> {
        let request = within(api::PodSandboxStatusRequest { pod_sandbox_id: id.to_owned(), verbose: false }, LOOK);
        let answer = self.runtime.clone().pod_sandbox_status(request).await?.into_inner();
        answer.status.ok_or(CriError::Empty("PodSandboxStatus"))
    }

    /// The network namespace of a running sandbox. CRI has no field for it, but containerd and
    /// CRI-O both name the sandbox's process in their verbose status.
    pub async fn sandbox_network(&self, id: &str) -> Result<PathBuf, CriError> {
        let request = within(api::PodSandboxStatusRequest { pod_sandbox_id: id.to_owned(), verbose: true }, LOOK);
        let answer = self.runtime.clone().pod_sandbox_status(request).await?.into_inner();
        let info = answer.info.get("info").and_then(|info| serde_json::from_str::<serde_json::Value>(info).ok());
        let pid = info.and_then(|info| info["pid"].as_u64()).filter(|pid| *pid > 0).ok_or(CriError::Empty("verbose PodSandboxStatus"))?;
        Ok(format!("/proc/{pid}/ns/net").into())
    }

    pub async fn container_status(&self, id: &str) -> Result<api::ContainerStatus, CriError> {
        let request = within(api::ContainerStatusRequest { container_id: id.to_owned(), verbose: false }, LOOK);
        let answer = self.runtime.clone().container_status(request).await?.into_inner();
        answer.status.ok_or(CriError::Empty("ContainerStatus"))
    }

    /// `handler` is what a RuntimeClass names; empty for the runtime's default.
    pub async fn run_sandbox(&self, config: PodSandboxConfig, handler: String) -> Result<String, CriError> {
        let request = within(api::RunPodSandboxRequest { config: Some(config), runtime_handler: handler }, SANDBOX);
        let started = starts::count(&self.sandbox_starts, self.runtime.clone().run_pod_sandbox(request)).await?;
        Ok(started.into_inner().pod_sandbox_id)
    }

    pub fn sandbox_starts(&self) -> SandboxStarts {
        *self.sandbox_starts.lock()
    }

    pub async fn stop_sandbox(&self, id: &str) -> Result<(), CriError> {
        let request = within(api::StopPodSandboxRequest { pod_sandbox_id: id.to_owned() }, CALL);
        gone_is_fine(self.runtime.clone().stop_pod_sandbox(request).await.map(drop))
    }

    pub async fn remove_sandbox(&self, id: &str) -> Result<(), CriError> {
        let request = within(api::RemovePodSandboxRequest { pod_sandbox_id: id.to_owned() }, CALL);
        gone_is_fine(self.runtime.clone().remove_pod_sandbox(request).await.map(drop))
    }

    pub async fn create_container(&self, sandbox: &str, config: ContainerConfig, sandbox_config: PodSandboxConfig) -> Result<String, CriError> {
        let request = api::CreateContainerRequest { pod_sandbox_id: sandbox.to_owned(), config: Some(config), sandbox_config: Some(sandbox_config) };
        Ok(self.runtime.clone().create_container(within(request, CALL)).await?.into_inner().container_id)
    }

    pub async fn start_container(&self, id: &str) -> Result<(), CriError> {
        let request = within(api::StartContainerRequest { container_id: id.to_owned() }, CALL);
        self.runtime.clone().start_container(request).await?;
        Ok(())
    }

    /// SIGTERM, and SIGKILL after `grace`; answers when the container is down.
    pub async fn stop_container(&self, id: &str, grace: Duration) -> Result<(), CriError> {
        // CRI counts whole seconds. What is left of a grace period a moment after it began is rounded up: nobody is killed early.
        let timeout = i64::try_from(grace.as_millis().div_ceil(1000)).unwrap_or(i64::MAX);
        let request = within(api::StopContainerRequest { container_id: id.to_owned(), timeout }, grace + CALL);
        gone_is_fine(self.runtime.clone().stop_container(request).await.map(drop))
    }

    /// Changes the cgroup of a running container.
    pub async fn update_resources(&self, id: &str, resources: api::LinuxContainerResources) -> Result<(), CriError> {
        let request = api::UpdateContainerResourcesRequest { container_id: id.to_owned(), linux: Some(resources), ..Default::default() };
        self.runtime.clone().update_container_resources(within(request, LOOK)).await?;
        Ok(())
    }

    pub async fn remove_container(&self, id: &str) -> Result<(), CriError> {
        let request = within(api::RemoveContainerRequest { container_id: id.to_owned() }, CALL);
        gone_is_fine(self.runtime.clone().remove_container(request).await.map(drop))
    }

    /// Runs a command in a container: exit code and all output. A fraction of a second counts as one.
    pub async fn exec_sync(&self, id: &str, command: &[String], limit: Duration) -> Result<(i32, String), CriError> {
        let seconds = i64::try_from(limit.as_millis().div_ceil(1000).max(1)).unwrap_or(i64::MAX);
        let request = api::ExecSyncRequest { container_id: id.to_owned(), cmd: command.to_vec(), timeout: seconds };
        let answer = self.runtime.clone().exec_sync(within(request, limit + LOOK)).await?.into_inner();
        let output = [answer.stdout, answer.stderr].concat();
        Ok((answer.exit_code, String::from_utf8_lossy(&output).into_owned()))
    }

    /// Where the runtime serves a stream for this command.
    pub async fn exec(&self, request: api::ExecRequest) -> Result<String, CriError> {
        Ok(self.runtime.clone().exec(within(request, CALL)).await?.into_inner().url)
    }

    pub async fn attach(&self, request: api::AttachRequest) -> Result<String, CriError> {
        Ok(self.runtime.clone().attach(within(request, CALL)).await?.into_inner().url)
    }

    pub async fn port_forward(&self, sandbox: &str, ports: Vec<i32>) -> Result<String, CriError> {
        let request = api::PortForwardRequest { pod_sandbox_id: sandbox.to_owned(), port: ports };
        Ok(self.runtime.clone().port_forward(within(request, CALL)).await?.into_inner().url)
    }

    pub async fn reopen_log(&self, id: &str) -> Result<(), CriError> {
        self.runtime.clone().reopen_container_log(within(api::ReopenContainerLogRequest { container_id: id.to_owned() }, LOOK)).await?;
        Ok(())
    }

    /// Writes a running container's state to the archive `location`.
    pub async fn checkpoint(&self, id: &str, location: &str, limit: Duration) -> Result<(), CriError> {
        let timeout = i64::try_from(limit.as_secs()).unwrap_or(i64::MAX);
        let request = api::CheckpointContainerRequest { container_id: id.to_owned(), location: location.to_owned(), timeout };
        self.runtime.clone().checkpoint_container(within(request, limit + LOOK)).await?;
        Ok(())
    }

    pub async fn usage(&self) -> Result<Vec<Usage>, CriError> {
        let answer = self.runtime.clone().list_container_stats(within(api::ListContainerStatsRequest { filter: None }, LOOK)).await?;
        Ok(answer.into_inner().stats.into_iter().filter_map(usage).collect())
    }

    /// The image that a name, digest or id stands for, if it is here.
    pub async fn image(&self, name: &str) -> Result<Option<Image>, CriError> {
        let request = within(api::ImageStatusRequest { image: Some(image_spec(name)), verbose: false }, LOOK);
        let answer = self.images.clone().image_status(request).await?.into_inner();
        Ok(answer.image.map(image))
    }

    /// Answers the image's reference.
    ///
    /// A pull has no deadline, as in Kubernetes' kubelet: the runtime would start each layer again, so a slow link would never finish.
    pub async fn pull(&self, name: &str, auth: Option<AuthConfig>, sandbox: PodSandboxConfig) -> Result<String, CriError> {
        let request = api::PullImageRequest { image: Some(image_spec(name)), auth, sandbox_config: Some(sandbox) };
        Ok(self.images.clone().pull_image(request).await?.into_inner().image_ref)
    }

    pub async fn images(&self) -> Result<Vec<Image>, CriError> {
        let answer = self.images.clone().list_images(within(api::ListImagesRequest { filter: None }, LOOK)).await?;
        Ok(answer.into_inner().images.into_iter().map(image).collect())
    }

    pub async fn remove_image(&self, id: &str) -> Result<(), CriError> {
        gone_is_fine(self.images.clone().remove_image(within(api::RemoveImageRequest { image: Some(image_spec(id)) }, CALL)).await.map(drop))
    }

    pub async fn folders(&self) -> Result<Folders, CriError> {
        let answer = self.images.clone().image_fs_info(within(api::ImageFsInfoRequest {}, LOOK)).await?.into_inner();
        let first = |all: Vec<api::FilesystemUsage>| all.into_iter().find_map(|usage| usage.fs_id).map(|id| PathBuf::from(id.mountpoint));
        Ok(Folders { images: first(answer.image_filesystems), layers: first(answer.container_filesystems) })
    }
}

/// CRI requires these two conditions. Others, such as containerd's deprecation warnings, are informative.
fn unready(conditions: &[api::RuntimeCondition]) -> Vec<String> {
    let required = [("RuntimeReady", "container runtime"), ("NetworkReady", "container runtime network")];
    let unmet = required.into_iter().filter_map(|(kind, subject)| {
        let condition = conditions.iter().find(|condition| condition.r#type == kind).cloned().unwrap_or_default();
        (!condition.status).then(|| format!("{subject} not ready: {kind}=false reason:{} message:{}", condition.reason, condition.message))
    });
    unmet.collect()
}

fn by_uid(uid: &str) -> std::collections::HashMap<String, String> {
    [(crate::spec::labels::POD_UID.to_owned(), uid.to_owned())].into()
}

fn image_spec(name: &str) -> api::ImageSpec {
    api::ImageSpec { image: name.to_owned(), ..api::ImageSpec::default() }
}

fn gone_is_fine(answer: Result<(), tonic::Status>) -> Result<(), CriError> {
    match answer {
        Err(status) if status.code() != Code::NotFound => Err(status.into()),
        _ => Ok(()),
    }
}

fn image(image: api::Image) -> Image {
    let user = crate::spec::security::ImageUser { uid: image.uid.map(|uid| uid.value), name: image.username };
    Image { id: image.id, tags: image.repo_tags, digests: image.repo_digests, size: image.size, user, pinned: image.pinned }
}

fn usage(stats: api::ContainerStats) -> Option<Usage> {
    let attributes = stats.attributes?;
    let (cpu, memory, disk) = (stats.cpu.unwrap_or_default(), stats.memory.unwrap_or_default(), stats.writable_layer.unwrap_or_default());
    let value = |value: Option<api::UInt64Value>| value.map_or(0, |value| value.value);
    Some(Usage {
        container_id: attributes.id,
        name: attributes.metadata.map(|metadata| metadata.name).unwrap_or_default(),
        pod_uid: attributes.labels.get(crate::spec::labels::POD_UID).cloned().unwrap_or_default(),
        cpu_nanos: value(cpu.usage_core_nano_seconds),
        memory_working_set: value(memory.working_set_bytes),
        memory_usage: value(memory.usage_bytes),
        memory_rss: value(memory.rss_bytes),
        disk_used: value(disk.used_bytes),
        inodes_used: value(disk.inodes_used),
        at: cpu.timestamp,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_pull_outlasts_a_day_while_other_calls_have_a_deadline() {
        let folder = tempfile::tempdir().unwrap();
        let listener = tokio::net::UnixListener::bind(folder.path().join("socket")).unwrap();
        let runtime = Runtime::new(&folder.path().join("socket"));
        let mut pull = std::pin::pin!(runtime.pull("large", None, PodSandboxConfig::default()));
        let connected = async {
            let (silent, _) = listener.accept().await.unwrap();
            silent.readable().await.unwrap();
            silent
        };
        let _silent = tokio::select! {
            silent = connected => silent,
            ended = &mut pull => panic!("the pull ended with {ended:?}"),
        };
        tokio::time::pause();
        let day = Duration::from_secs(24 * 3600);
        let (pull, list) = tokio::join!(tokio::time::timeout(day, pull), tokio::time::timeout(day, runtime.images()));
        assert!(pull.is_err(), "{pull:?}");
        assert_eq!(list.unwrap().unwrap_err().to_string(), "Timeout expired");
    }

    #[test]
    fn only_required_conditions_make_the_runtime_unready() {
        let conditions = [("RuntimeReady", true), ("ContainerdHasNoDeprecationWarnings", false), ("NetworkReady", true)]
            .map(|(kind, status)| api::RuntimeCondition { r#type: kind.into(), status, ..Default::default() });
        assert!(unready(&conditions).is_empty());
        assert_eq!(unready(&conditions[..2]), ["container runtime network not ready: NetworkReady=false reason: message:"]);
    }
}
