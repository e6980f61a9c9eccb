//! From a pod's spec to what the container runtime is asked for. All pure.

pub mod cgroups;
pub mod container;
pub mod env;
mod env_file;
pub mod fields;
pub mod labels;
pub mod memory;
mod resolver_limits;
pub mod resources;
pub mod sandbox;
pub mod security;
pub mod settings;
pub mod sysctls;
pub(crate) mod totals;
pub mod user_namespace;

use std::collections::BTreeMap;
use std::net::IpAddr;

use k8s_openapi::api::core::v1::{ConfigMap, Container, Pod, PodSpec, Secret};
use wheelhouse_kinds::core::pod::qos::qos_class;
use wheelhouse_schema::Minor;

use crate::cri::Profile;
use memory::HugePages;
use settings::{CgroupDriver, ContainerSettings};

/// The priority of `system-cluster-critical`.
pub(crate) const CRITICAL_PRIORITY: i32 = 2_000_000_000;

/// Objects that a pod refers to, as they were read for it. Absent is known to be absent.
#[derive(Clone, Debug, Default)]
pub struct References {
    pub config_maps: BTreeMap<String, ConfigMap>,
    pub secrets: BTreeMap<String, Secret>,
    /// What each `clusterTrustBundle` and `podCertificate` source holds, or why it holds nothing.
    pub certificates: BTreeMap<SourceId, Result<SourceFiles, String>>,
}

/// The name of a projected volume, and the index of one of its sources.
pub type SourceId = (String, usize);

/// Paths and their contents. `Debug` prints only the paths, because a content may be a private key.
#[derive(Clone)]
pub struct SourceFiles(pub Vec<(String, String)>);

impl std::fmt::Debug for SourceFiles {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.0.iter().map(|(path, _)| path)).finish()
    }
}

/// What the node gives to every pod.
#[derive(Clone, Debug, Default)]
pub struct NodeFacts {
    pub name: String,
    pub ips: Vec<IpAddr>,
    /// `cluster.local`
    pub cluster_domain: String,
    /// Empty: pods use the node's own resolver.
    pub cluster_dns: Vec<IpAddr>,
    /// The node's resolv.conf.
    pub resolver: Resolver,
    /// Milli-CPUs and bytes that pods may use: what a limit is that nobody set.
    pub allocatable_cpu_milli: i64,
    pub allocatable_memory: i64,
    pub allocatable_ephemeral_storage: i64,
    /// Bytes.
    pub memory_capacity: i64,
    pub swap_capacity: i64,
    /// The sizes of which the machine has pages.
    pub huge_pages: Vec<HugePages>,
    /// The parent of all pods as configured, e.g. `/kubepods`. [`cgroups::root`] has its path.
    pub cgroup_root: String,
    /// Whether the machine has the unified hierarchy.
    pub cgroup_v2: bool,
    /// Where profiles of seccomp lie that pods name.
    pub seccomp_folder: String,
    /// Whether the kernel confines by AppArmor.
    pub app_armor: bool,
    pub selinux: bool,
    /// Whether cgroups have `memory.swap.max`.
    pub swap_controller: bool,
    pub settings: ContainerSettings,
    /// Known before the first action of any pod.
    pub runtime: Profile,
    /// Follows the cluster's.
    pub minor: Minor,
}

impl NodeFacts {
    pub fn cgroup_driver(&self) -> CgroupDriver {
        self.runtime.cgroup_driver.unwrap_or(self.settings.cgroup_driver)
    }
}

/// The content of a resolv.conf.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Resolver {
    pub servers: Vec<String>,
    pub searches: Vec<String>,
    pub options: Vec<String>,
}

impl Resolver {
    pub fn parse(text: &str) -> Self {
        let mut resolver = Self::default();
        for line in text.lines() {
            let mut words = line.split_whitespace();
            match words.next() {
                Some("nameserver") => resolver.servers.extend(words.next().map(str::to_owned)),
                Some("domain") if !resolver.searches.is_empty() => {}
                // The last line of its kind counts.
                Some("search" | "domain") => {
                    // systemd writes `search .` for an empty list, which musl's resolver cannot read.
                    resolver.searches = words.filter(|word| *word != ".").map(|word| word.trim_end_matches('.').to_owned()).collect();
                }
                Some("options") => resolver.options.extend(words.map(str::to_owned)),
                _ => {}
            }
        }
        resolver
    }
}

/// A pod cannot be turned into what the runtime takes; the text is what upstream shows in `CreateContainerConfigError`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ConfigError(pub String);

pub(crate) fn meta(value: &Option<String>) -> &str {
    value.as_deref().unwrap_or_default()
}

/// The init containers and then the main ones, without the ephemeral ones.
pub(crate) fn containers(spec: &PodSpec) -> impl Iterator<Item = &Container> {
    spec.init_containers.iter().flatten().chain(&spec.containers)
}

/// The pod's QoS class. The API server chose it by the rules of the minor that it had then, so an upgrade moves no pod to another cgroup.
pub fn qos(pod: &Pod) -> &str {
    let chosen = pod.status.as_ref().and_then(|status| status.qos_class.as_deref());
    chosen.or_else(|| pod.spec.as_ref().map(|spec| qos_class(spec, wheelhouse_schema::Minor::NEWEST))).unwrap_or("BestEffort")
}

/// `name_namespace(uid)`, as logs and messages name a pod.
pub fn full_name(pod: &Pod) -> String {
    format!("{}_{}({})", meta(&pod.metadata.name), meta(&pod.metadata.namespace), meta(&pod.metadata.uid))
}
