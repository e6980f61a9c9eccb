//! Resource managers give pods what the container runtime does not: CSI volumes, devices, exclusive CPUs.
//!
//! ```text
//! admit -> prepare -> mount -> configure, for each container -> release
//! ```
//!
//! A restarted agent calls `prepare` again for running pods, and `release` for pods that it never prepared, so both must be idempotent.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use arc_swap::ArcSwap;
use async_trait::async_trait;
use k8s_openapi::api::core::v1::{Container, NodeStatus, PersistentVolume, Pod, PodStatus};
use tokio::sync::{Notify, mpsc};
use wheelhouse_base::Clock;
use wheelhouse_client::Client;
use wheelhouse_client::events::EventQueue;
use wheelhouse_runtime::Tasks;

use crate::config::KubeletConfig;
use crate::cri::Runtime;
use crate::cri::api::ContainerConfig;
use crate::node::admit::Refused;
use crate::node::machine::Space;
use crate::plugins::Plugins;
use crate::pods::{Command, Shared};
use crate::server::instruments::Instruments;
use crate::shutdown::Shutdown;
use crate::spec::NodeFacts;

/// A failure that becomes an event, after which the kubelet repeats the step. In contrast, [`Refused`] is final.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct Retry {
    /// The event's reason, if it is not the step's usual one, such as `FailedMount`.
    pub reason: Option<&'static str>,
    pub message: String,
}

impl From<String> for Retry {
    fn from(message: String) -> Self {
        Self { reason: None, message }
    }
}

#[async_trait]
pub trait ResourceManager: Send + Sync {
    /// Decides whether the node takes a new pod.
    fn admit(&self, _pod: &Pod) -> Result<(), Refused> {
        Ok(())
    }

    /// Decides whether a running pod may be resized.
    fn admit_resize(&self, _pod: &Pod) -> Result<(), Refused> {
        Ok(())
    }

    /// Runs before the pod's sandbox is created.
    async fn prepare(&self, _pod: &Pod) -> Result<(), Retry> {
        Ok(())
    }

    /// Runs after `prepare`, with the PersistentVolumes of the pod's claims by volume name.
    async fn mount(&self, _pod: &Pod, _claimed: &BTreeMap<String, PersistentVolume>) -> Result<(), Retry> {
        Ok(())
    }

    /// Amends a container before it is created.
    async fn configure(&self, _pod: &Pod, _container: &Container, _config: &mut ContainerConfig) -> Result<(), Retry> {
        Ok(())
    }

    /// Runs when the pod's containers have ended for good. Of an orphaned pod only name, namespace and uid are known.
    async fn release(&self, _pod: &Pod) -> Result<(), Retry> {
        Ok(())
    }

    /// Amends the Node's status before it is written.
    fn report(&self, _status: &mut NodeStatus) {}

    /// Amends a pod's status before it is written.
    fn report_pod(&self, _pod: &Pod, _status: &mut PodStatus) {}

    async fn volume_usage(&self, _pod: &Pod) -> Vec<VolumeUsage> {
        Vec::new()
    }
}

pub struct VolumeUsage {
    /// The volume's name in the pod.
    pub name: String,
    pub claim: Option<String>,
    pub space: Space,
    /// Set if the volume is one directory of that filesystem, whose other files are not its own.
    pub directory: Option<PathBuf>,
}

/// The parts of the kubelet that a manager can use.
#[derive(Clone)]
pub struct Context {
    pub config: Arc<KubeletConfig>,
    pub client: Client,
    pub runtime: Runtime,
    pub clock: Arc<dyn Clock>,
    pub events: EventQueue,
    pub facts: Arc<ArcSwap<NodeFacts>>,
    pub shared: Arc<Shared>,
    pub commands: mpsc::Sender<Command>,
    pub plugins: Plugins,
    pub instruments: Instruments,
    /// Makes the kubelet write the Node's status now.
    pub status_changed: Arc<Notify>,
    pub tasks: Tasks,
}

/// All managers of a node, called in order.
#[derive(Clone, Default)]
pub struct Managers(Arc<[Arc<dyn ResourceManager>]>);

impl Managers {
    pub fn start(context: &Context, shutdown: Arc<Shutdown>) -> Self {
        let shutdown: Arc<dyn ResourceManager> = shutdown;
        Self([vec![shutdown], crate::csi::start(context), crate::devices::start(context)].concat().into())
    }

    pub fn admit(&self, pod: &Pod) -> Result<(), Refused> {
        self.0.iter().try_for_each(|manager| manager.admit(pod))
    }

    pub fn admit_resize(&self, pod: &Pod) -> Result<(), Refused> {
        self.0.iter().try_for_each(|manager| manager.admit_resize(pod))
    }

    pub async fn prepare(&self, pod: &Pod) -> Result<(), Retry> {
        for manager in self.0.iter() {
            manager.prepare(pod).await?;
        }
        Ok(())
    }

    pub async fn mount(&self, pod: &Pod, claimed: &BTreeMap<String, PersistentVolume>) -> Result<(), Retry> {
        for manager in self.0.iter() {
            manager.mount(pod, claimed).await?;
        }
        Ok(())
    }

    pub async fn configure(&self, pod: &Pod, container: &Container, config: &mut ContainerConfig) -> Result<(), Retry> {
        for manager in self.0.iter() {
            manager.configure(pod, container, config).await?;
        }
        Ok(())
    }

    /// Calls every manager, so that one dead driver does not keep the resources of the others. Returns the first failure.
    pub async fn release(&self, pod: &Pod) -> Result<(), Retry> {
        let mut result = Ok(());
        for manager in self.0.iter().rev() {
            result = result.and(manager.release(pod).await);
        }
        result
    }

    pub fn report(&self, status: &mut NodeStatus) {
        for manager in self.0.iter() {
            manager.report(status);
        }
    }

    pub fn report_pod(&self, pod: &Pod, status: &mut PodStatus) {
        for manager in self.0.iter() {
            manager.report_pod(pod, status);
        }
    }

    pub async fn volume_usage(&self, pod: &Pod) -> Vec<VolumeUsage> {
        let mut usage = Vec::new();
        for manager in self.0.iter() {
            usage.extend(manager.volume_usage(pod).await);
        }
        usage
    }
}
