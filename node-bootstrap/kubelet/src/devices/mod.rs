//! Gives pods hardware: the devices of device plugins, exclusive CPUs and memory ([`crate::pinning`]), and the devices of ResourceClaims.
//!
//! ```text
//! prepare:   NUMA nodes with room for the pod -> devices on one of them -> CPUs and memory near the devices -> claims
//! configure: each adds its part to the container -> cdi::ensure
//! ```
//!
//! One manager drives all three, because that order aligns them. The alignment is best effort: a pod that fits on no single NUMA node still runs.
//! Without plugins and policies, all that runs here is two listening sockets.

pub mod api;
mod authority;
mod cdi;
pub(crate) mod checkpoint;
mod claims;
pub(crate) mod demand;
mod edits;
mod plugins;
mod pod_resources;
mod serve;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use k8s_openapi::api::core::v1::{Container, NodeStatus, Pod, PodStatus};
use wheelhouse_base::Backoff;

use self::api::pod_resources::pod_resources_lister_server::PodResourcesListerServer;
use self::claims::Claims;
use self::plugins::DevicePlugins;
use crate::cri::api::ContainerConfig;
use crate::managers::{Context, ResourceManager, Retry};
use crate::node::admit::Refused;
use crate::pinning::Pinning;
use crate::spec::meta;

/// Between attempts to release what pods held that vanished while the agent was down.
const SWEEP_RETRY: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(30) };

pub fn start(context: &Context) -> Vec<Arc<dyn ResourceManager>> {
    let devices = Devices {
        context: context.clone(),
        plugins: DevicePlugins::start(context),
        pinning: Pinning::start(context),
        claims: Claims::start(context),
    };
    let devices = Arc::new(devices);
    serve::serve(&context.tasks, &context.config.root.join("pod-resources"), PodResourcesListerServer::new(Arc::clone(&devices)));
    context.tasks.spawn_until_stopped("release vanished pods", Arc::clone(&devices).sweep(devices.holders()));
    vec![devices]
}

struct Devices {
    context: Context,
    plugins: Arc<DevicePlugins>,
    pinning: Option<Arc<Pinning>>,
    claims: Claims,
}

#[async_trait]
impl ResourceManager for Devices {
    fn admit(&self, pod: &Pod) -> Result<(), Refused> {
        self.plugins.admit(pod)?;
        self.pinning.as_ref().map_or(Ok(()), |pinning| pinning.admit(pod))
    }

    fn admit_resize(&self, pod: &Pod) -> Result<(), Refused> {
        let admitted = self.pinning.as_ref().map_or(Ok(()), |pinning| pinning.admit_resize(pod));
        admitted.map_err(|message| Refused { reason: "Infeasible".to_owned(), message })
    }

    async fn prepare(&self, pod: &Pod) -> Result<(), Retry> {
        let retry = |reason: &'static str, message| Retry { reason: Some(reason), message };
        let latest = self.latest(pod);
        let latest = latest.as_deref().unwrap_or(pod);
        let roomy = self.pinning.as_ref().map(|pinning| pinning.numa_nodes_with_room(pod)).unwrap_or_default();
        self.plugins.allocate(latest, &roomy).await.map_err(|message| retry("FailedAllocateDevices", message))?;
        if let Some(pinning) = &self.pinning {
            let near = self.plugins.numa_nodes(meta(&pod.metadata.uid));
            pinning.prepare(pod, &near).await.map_err(|message| retry("FailedPinning", message))?;
        }
        self.claims.prepare(latest).await.map_err(|message| retry("FailedPrepareDynamicResources", message))
    }

    async fn configure(&self, pod: &Pod, container: &Container, config: &mut ContainerConfig) -> Result<(), Retry> {
        let latest = self.latest(pod);
        let latest = latest.as_deref().unwrap_or(pod);
        self.plugins.configure(latest, &container.name, config).await?;
        let claimed = self.claims.devices(latest, container)?;
        edits::add_cdi_devices(config, claimed.into_values().flatten().flat_map(|device| device.cdi_devices));
        cdi::ensure(&self.context, config).await?;
        if let Some(pinning) = &self.pinning {
            pinning.configure(meta(&pod.metadata.uid), &container.name, config);
        }
        Ok(())
    }

    async fn release(&self, pod: &Pod) -> Result<(), Retry> {
        Ok(self.release_all(meta(&pod.metadata.uid)).await?)
    }

    fn report(&self, status: &mut NodeStatus) {
        self.plugins.report(status);
        if let Some(pinning) = &self.pinning {
            pinning.report(status);
        }
    }

    fn report_pod(&self, pod: &Pod, status: &mut PodStatus) {
        self.plugins.report_pod(meta(&pod.metadata.uid), status);
        if pod.spec.as_ref().is_some_and(|spec| spec.resource_claims.is_some()) {
            self.claims.report_pod(self.latest(pod).as_deref().unwrap_or(pod), status);
        }
    }
}

impl Devices {
    /// The pod as the API server has it. Only that status names the claims that were generated for the pod.
    fn latest(&self, pod: &Pod) -> Option<Arc<Pod>> {
        self.context.shared.latest(meta(&pod.metadata.uid))
    }

    async fn release_all(&self, uid: &str) -> Result<(), String> {
        self.plugins.release(uid);
        if let Some(pinning) = &self.pinning {
            pinning.release(uid);
        }
        self.claims.release(uid).await
    }

    /// The uids of the pods in the checkpoints.
    fn holders(&self) -> BTreeSet<String> {
        let pinned = self.pinning.iter().flat_map(|pinning| pinning.holders());
        let with_devices = self.plugins.inventory().holders();
        pinned.chain(with_devices).chain(self.claims.holders()).collect()
    }

    /// Releases those of `holders` that neither the API server nor the runtime knows. No worker would do it.
    async fn sweep(self: Arc<Self>, mut holders: BTreeSet<String>) {
        let shared = &self.context.shared;
        let mut delay = Duration::ZERO;
        while !holders.is_empty() {
            delay = SWEEP_RETRY.after(delay);
            tokio::time::sleep(delay).await;
            if !shared.is_complete() {
                continue;
            }
            for uid in std::mem::take(&mut holders).into_iter().filter(|uid| shared.pod(uid).is_none()) {
                if let Err(error) = self.release_all(&uid).await {
                    tracing::info!(uid, error, "failed to release the devices of a vanished pod; retrying");
                    holders.insert(uid);
                }
            }
        }
    }
}

/// Whether the pod has a sandbox or a container that may be using its devices.
async fn is_running(context: &Context, uid: &str) -> Result<bool, String> {
    let pod = context.runtime.pod(uid).await.map_err(|error| format!("failed to get the pod's runtime status: {error}"))?;
    Ok(pod.ready_sandbox().is_some() || pod.containers.iter().any(|container| container.is_running()))
}
