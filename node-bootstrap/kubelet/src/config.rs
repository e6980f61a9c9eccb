//! What a kubelet is told at its start. Every path is a setting, so that several nodes can live on one machine.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use crate::images::ImageSettings;
use crate::node::eviction;
use crate::observed::Container;
use crate::pinning::{PinningSettings, Policy};
use crate::shutdown::ShutdownSettings;
use crate::spec::meta;
use crate::spec::settings::ContainerSettings;

/// Upstream's `--max-pods`.
pub const MAX_PODS: u32 = 110;
/// How often the node's lease is renewed: a quarter of the 40 s after which a node is given up.
pub const LEASE_EVERY: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub struct KubeletConfig {
    pub node_name: String,
    /// Empty: the address that leads to the API server.
    pub node_ips: Vec<IpAddr>,
    pub labels: Vec<(String, String)>,
    pub taints: Vec<k8s_openapi::api::core::v1::Taint>,
    /// Volumes and what else pods have on disk, `/var/lib/kubelet`.
    pub root: PathBuf,
    /// Containers' logs, `/var/log/pods`.
    pub logs: PathBuf,
    /// The runtime's socket.
    pub socket: PathBuf,
    /// Manifests of static pods; none is watched when unset.
    pub manifests: Option<PathBuf>,
    /// Cgroup below which pods lie, `/kubepods`.
    pub cgroup_root: String,
    pub cluster_dns: Vec<IpAddr>,
    pub cluster_domain: String,
    pub resolv_conf: PathBuf,
    pub max_pods: u32,
    /// Per cent of the disk, and half as much of its inodes, below which the node is short of it and evicts.
    pub disk_reserve: u64,
    /// Where the kubelet serves logs, exec and metrics.
    pub bind_address: IpAddr,
    pub port: u16,
    /// PEM of the cluster's CA: whose client certificates count.
    pub authority: String,
    pub images: ImageSettings,
    pub containers: ContainerSettings,
    pub pinning: PinningSettings,
    pub shutdown: ShutdownSettings,
}

/// Adds the fields of each object in `parts` to the object `config`.
pub fn add_fields(config: &mut Value, parts: impl IntoIterator<Item = Value>) {
    for part in parts {
        if let (Value::Object(config), Value::Object(fields)) = (&mut *config, part) {
            config.extend(fields);
        }
    }
}

impl KubeletConfig {
    /// What `/configz` shows: upstream's `KubeletConfiguration` as far as this kubelet has the setting or keeps to the value.
    pub fn configz(&self) -> Value {
        let hard = json!({"memory.available": "100Mi", "nodefs.available": format!("{}%", self.disk_reserve),
            "nodefs.inodesFree": format!("{}%", self.disk_reserve / 2),
            "imagefs.available": format!("{}%", eviction::image_reserve(self.disk_reserve)), "imagefs.inodesFree": format!("{}%", self.disk_reserve / 2)});
        let mut config = json!({
            "address": self.bind_address, "port": self.port, "readOnlyPort": 0,
            "authentication": {"anonymous": {"enabled": false}, "webhook": {"enabled": true, "cacheTTL": "2m0s"}},
            "authorization": {"mode": "Webhook", "webhook": {"cacheAuthorizedTTL": "5m0s", "cacheUnauthorizedTTL": "30s"}},
            "serverTLSBootstrap": true, "rotateCertificates": true,
            "staticPodPath": self.manifests, "cgroupRoot": self.cgroup_root,
            "containerRuntimeEndpoint": format!("unix://{}", self.socket.display()), "resolvConf": self.resolv_conf,
            "clusterDNS": self.cluster_dns, "clusterDomain": self.cluster_domain, "maxPods": self.max_pods,
            "nodeStatusUpdateFrequency": "10s", "nodeStatusReportFrequency": "5m0s", "nodeLeaseDurationSeconds": 40,
            "containerLogMaxSize": "10Mi", "containerLogMaxFiles": 5,
            "imageMinimumGCAge": "2m0s", "imageGCHighThresholdPercent": 85, "imageGCLowThresholdPercent": 80,
            "serializeImagePulls": false, "maxParallelImagePulls": self.images.max_parallel_pulls,
            "evictionHard": hard, "evictionPressureTransitionPeriod": "5m0s",
        });
        let more = json!({
            "healthzBindAddress": "127.0.0.1", "healthzPort": 10248, "shutdownGracePeriod": format!("{}s", self.shutdown.grace_period_seconds),
            "shutdownGracePeriodCriticalPods": format!("{}s", self.shutdown.critical_pods_seconds),
            "cpuManagerPolicy": self.pinning.cpu_policy, "reservedSystemCPUs": self.pinning.reserved_cpus.to_string(),
            "memoryManagerPolicy": if self.pinning.memory_policy == Policy::Static { "Static" } else { "None" },
            "topologyManagerPolicy": "none", "cpuCFSQuotaPeriod": "100ms", "crashLoopBackOff": {"maxContainerRestartPeriod": "5m0s"},
            "imageMaximumGCAge": "0s", "enableSystemLogQuery": false,
        });
        add_fields(&mut config, [more, self.containers.kubelet_configuration(), crate::traces::kubelet_configuration()]);
        config
    }

    pub fn pod_folder(&self, uid: &str) -> PathBuf {
        self.root.join("pods").join(uid)
    }

    /// The node's `/var/log`: the parent of a log directory that ends in `log/pods`, otherwise the log directory itself.
    pub fn log_root(&self) -> &Path {
        self.logs.parent().filter(|_| self.logs.ends_with("log/pods")).unwrap_or(&self.logs)
    }

    pub fn container_log(&self, pod: &Pod, container: &Container) -> PathBuf {
        let pod = &pod.metadata;
        self.pod_logs(meta(&pod.namespace), meta(&pod.name), meta(&pod.uid)).join(&container.name).join(format!("{}.log", container.attempt))
    }

    pub fn pod_logs(&self, namespace: &str, name: &str, uid: &str) -> PathBuf {
        self.logs.join(format!("{namespace}_{name}_{uid}"))
    }
}
