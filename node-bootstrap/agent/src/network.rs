//! A node's network parts: pods' interfaces and routes, services, DNS.
//!
//! ```text
//! kube-system/wheelhouse-network --> what the cluster's networks are      kept in network.json, so that a reboot during an outage finds them
//!                                     |-> cni daemon   bridge, routes or VXLAN, policies, the runtime's network configuration
//!                                     |-> kube-proxy   services
//!                                     '-> dns          on the cluster's DNS address, on this machine
//! containerd --CNI--> <state>/cni/bin/wheelhouse-cni: a link to this very program
//! ```
//!
//! Ranges and the DNS address are nowhere among the API's objects: upstream's parts get them as flags, kubeadm's nodes from ConfigMaps of its own. Here
//! the control plane publishes them in one ConfigMap that nodes may read. The agent follows its changes in [`crate::pod_ranges`].

use std::net::IpAddr;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot, watch};
use wheelhouse_client::{Client, ClientError};
use wheelhouse_cni::daemon::{NetworkError, Report, Routing, Settings};
use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;
use wheelhouse_net::{Cidr, CidrError, Family, Feature, Holder, KernelSupport, MissingFeature};
use wheelhouse_runtime::{Metrics, Tasks};

use crate::added_addresses::{self, AddedAddresses};
use crate::dns_port::{self, Redirect};
use crate::kernel::{self, Components};
use crate::layout::{Layout, LayoutError, NodeFile};
use crate::stock::{self, host_dns};
use crate::{pod_ranges, proxy_metrics, upgrade};

pub(crate) const NAMESPACE: &str = "kube-system";
pub(crate) const NAME: &str = "wheelhouse-network";
/// Between attempts to read it.
const RETRY: Duration = Duration::from_secs(1);
/// Where kube-proxy answers `/healthz`; upstream's port.
pub const HEALTH_PORT: u16 = 10256;
pub(crate) const DNS_PORT: u16 = 53;
/// Names under which the runtime starts plugins: the network's own, and the one that every runtime asks for beside it.
const PLUGINS: [&str; 2] = [wheelhouse_cni::PLUGIN, "loopback"];

/// What the cluster's networks are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterNetwork {
    /// The pod ranges in use.
    #[serde(rename = "podCIDRs")]
    pub pods: Vec<String>,
    /// Pod ranges that are listed, but that no Node has been seen in.
    #[serde(rename = "sparePodCIDRs", default, skip_serializing_if = "Vec::is_empty")]
    pub spare_pods: Vec<String>,
    #[serde(rename = "serviceCIDRs")]
    pub services: Vec<String>,
    #[serde(rename = "clusterDNS")]
    pub dns: Vec<IpAddr>,
    #[serde(rename = "clusterDomain")]
    pub domain: String,
    /// As the ConfigMap spells it.
    #[serde(rename = "podEncryption", default, skip_serializing_if = "Option::is_none")]
    pub pod_encryption: Option<String>,
}

#[derive(Debug, thiserror::Error)]
pub enum NetworkFactsError {
    #[error("failed to read ConfigMap {NAMESPACE}/{NAME}")]
    Ask(#[from] ClientError),
    #[error("ConfigMap {NAMESPACE}/{NAME} has the invalid value {0:?} for {1}")]
    Malformed(String, &'static str),
}

/// A part that ended by itself.
#[derive(Debug, thiserror::Error)]
pub enum PartError {
    #[error("invalid pod CIDR")]
    Cidr(#[from] CidrError),
    #[error("failed to link the CNI plugin at {path}")]
    Plugin {
        path: std::path::PathBuf,
        #[source]
        source: std::io::Error,
    },
    #[error("kube-proxy failed")]
    Proxy(#[from] wheelhouse_proxy::ProxyError),
    #[error("the DNS server failed")]
    Dns(#[from] wheelhouse_dns::DnsError),
}

impl ClusterNetwork {
    /// Asks the API server; what it said last counts while it is away.
    pub async fn of_cluster(client: &Client, layout: &Layout) -> Self {
        loop {
            match Self::ask(client).await {
                Ok(mut network) => {
                    let used = Self::kept(layout).unwrap_or_default().pods;
                    network.pods.extend(network.spare_pods.extract_if(.., |range| used.contains(range)));
                    network.cache(layout);
                    return network;
                }
                Err(error) => {
                    if let Some(kept) = Self::kept(layout) {
                        tracing::info!(error = &error as &dyn std::error::Error, "using the cached network configuration");
                        return kept;
                    }
                    tracing::warn!(error = &error as &dyn std::error::Error, "failed to get the cluster's network configuration; retrying");
                    tokio::time::sleep(RETRY).await;
                }
            }
        }
    }

    pub(crate) async fn ask(client: &Client) -> Result<Self, NetworkFactsError> {
        let map: ConfigMap = client.api("", "v1", "configmaps", NAMESPACE).get(NAME).await?;
        Self::parse(&map)
    }

    pub(crate) fn parse(map: &ConfigMap) -> Result<Self, NetworkFactsError> {
        let text = |key: &str| map.data.as_ref().and_then(|data| data.get(key)).map(String::as_str).unwrap_or_default();
        let list = |key: &'static str| text(key).split(',').map(str::trim).filter(|part| !part.is_empty()).map(str::to_owned).collect::<Vec<_>>();
        let ranges = |key: &'static str| {
            let ranges = list(key);
            let is_good = !ranges.is_empty() && ranges.iter().all(|range| range.parse::<Cidr>().is_ok());
            if is_good { Ok(ranges) } else { Err(NetworkFactsError::Malformed(text(key).to_owned(), key)) }
        };
        let dns: Result<Vec<IpAddr>, _> = list("clusterDNS").iter().map(|address| address.parse()).collect();
        let pods = ranges("podCIDRs")?;
        let listed = if text("allPodCIDRs").is_empty() { Vec::new() } else { ranges("allPodCIDRs")? };
        Ok(Self {
            spare_pods: listed.into_iter().filter(|range| !pods.contains(range)).collect(),
            pods,
            services: ranges("serviceCIDRs")?,
            dns: dns.ok().filter(|dns| !dns.is_empty()).ok_or_else(|| NetworkFactsError::Malformed(text("clusterDNS").to_owned(), "clusterDNS"))?,
            domain: match text("clusterDomain") {
                "" => return Err(NetworkFactsError::Malformed(String::new(), "clusterDomain")),
                domain => domain.to_owned(),
            },
            pod_encryption: map.data.as_ref().and_then(|data| data.get(PodEncryption::KEY)).cloned(),
        })
    }

    pub(crate) fn encryption(&self) -> PodEncryption {
        PodEncryption::published(self.pod_encryption.as_deref())
    }

    pub(crate) fn cache(&self, layout: &Layout) {
        if let Err(error) = self.keep(layout) {
            tracing::warn!(error = &error as &dyn std::error::Error, "failed to cache the cluster's network configuration");
        }
    }

    fn keep(&self, layout: &Layout) -> Result<(), LayoutError> {
        let text = serde_json::to_string_pretty(self).map_err(|source| LayoutError::Malformed { path: layout.network_file(), source })?;
        layout.save(&layout.network_file(), &text)
    }

    /// The CIDRs that pods have their addresses in: the cluster's, unless another CNI plugin assigns its own.
    pub(crate) fn pod_cidrs(&self, file: &NodeFile) -> Vec<String> {
        file.network.pod_cidr.as_ref().map_or_else(|| self.pods.clone(), |cidrs| cidrs.split(',').map(str::to_owned).collect())
    }

    pub(crate) fn dns_config(&self, file: &NodeFile) -> wheelhouse_dns::Config {
        wheelhouse_dns::Config {
            domain: self.domain.clone(),
            addresses: self.dns.clone(),
            local_address: file.stock.then_some(host_dns::ADDRESS),
            cluster_networks: self.pod_cidrs(file).iter().chain(&self.services).cloned().collect(),
            resolv_conf: file.resolv_conf.clone(),
        }
    }

    pub(crate) fn kept(layout: &Layout) -> Option<Self> {
        serde_json::from_str(&layout.text(&layout.network_file()).ok()?).ok()
    }
}

/// Links this program into the folder where the runtime looks for plugins.
pub fn link_plugins(folder: &Path) -> Result<(), PartError> {
    let failed = |path: &Path| {
        let path = path.to_owned();
        move |source| PartError::Plugin { path, source }
    };
    std::fs::create_dir_all(folder).map_err(failed(folder))?;
    let own = std::env::current_exe().map_err(failed(folder))?;
    for name in PLUGINS {
        let path = folder.join(name);
        crate::cni_dirs::link(&own, &path).map_err(failed(&path))?;
    }
    Ok(())
}

/// What the parts are started with.
pub struct Parts<'a> {
    pub layout: &'a Layout,
    pub file: &'a NodeFile,
    pub network: &'a ClusterNetwork,
    pub client: &'a Client,
    pub metrics: &'a Metrics,
    pub tasks: &'a Tasks,
    /// Where a part that ends by itself says why.
    pub failures: &'a mpsc::Sender<PartError>,
}

impl Parts<'_> {
    /// Starts them as tasks. Returns the missing features of the IP families that the cluster uses.
    pub async fn start(
        &self,
        holder: Holder,
        dns_listening: oneshot::Sender<()>,
        report: watch::Sender<Report>,
    ) -> Result<Vec<MissingFeature>, PartError> {
        let components = Components::of(self.layout, self.file);
        let support = components.probe().await.unwrap_or_else(|error| {
            tracing::warn!(error = &error as &dyn std::error::Error, "failed to probe the kernel; loading all network rules");
            KernelSupport::default()
        });
        let cidrs: Vec<Cidr> = self.network.pods.iter().chain(&self.network.services).filter_map(|cidr| cidr.parse().ok()).collect();
        let missing = support.losses().filter(|missing| cidrs.iter().any(|cidr| cidr.family() == missing.family)).cloned().collect();
        let holder = if support.features(Family::V4).has(Feature::OwnedTables) { holder } else { Holder::default() };
        self.tasks.spawn_until_stopped("added addresses", AddedAddresses::guard(&self.network.dns, &holder).await.keep());
        kernel::tune_conntrack().await;
        self.tasks.spawn("conntrack", kernel::keep_conntrack_tuned(self.tasks.stop_signal()));
        let settings = self.daemon_settings();
        let ranges = self.follow_pod_ranges(settings.clone());
        if components.cni {
            self.attach_pods(support.clone(), holder.clone(), ranges.clone(), settings.subscribe(), report)?;
        }
        if components.proxy {
            self.serve_services(support, holder, ranges.clone());
        } else if let Err(error) = wheelhouse_proxy::remove(&holder).await {
            tracing::warn!(%error, "failed to remove the built-in kube-proxy's rules");
        }
        self.answer_names(ranges, dns_listening);
        Ok(missing)
    }

    fn daemon_settings(&self) -> watch::Sender<Settings> {
        let settings = watch::Sender::new(Settings {
            encryption: self.network.encryption(),
            service_cidrs: pod_ranges::parse(&self.network.services),
            key_file: self.layout.mesh_key(),
            is_on_trial: upgrade::is_on_trial(self.layout),
            control_plane: self.file.endpoint.parse::<SocketAddr>().ok().map(|endpoint| endpoint.ip()),
            doubt: None,
        });
        let (layout, after_trial) = (self.layout.clone(), settings.clone());
        self.tasks.spawn_until_stopped("end of the trial", async move {
            upgrade::trial_ended(&layout).await;
            after_trial.send_if_modified(|settings| std::mem::take(&mut settings.is_on_trial));
        });
        settings
    }

    /// The pod ranges in use. They never change if another CNI plugin assigns its own.
    fn follow_pod_ranges(&self, settings: watch::Sender<Settings>) -> watch::Receiver<Vec<Cidr>> {
        let (sender, ranges) = watch::channel(pod_ranges::parse(&self.network.pods));
        if self.file.network.pod_cidr.is_some() {
            return ranges;
        }
        let (layout, file, tasks) = (self.layout.clone(), self.file.clone(), self.tasks.clone());
        let of_doubts = settings.clone();
        let doubted =
            move |doubt: Option<String>| _ = of_doubts.send_if_modified(|settings| std::mem::replace(&mut settings.doubt, doubt.clone()) != doubt);
        let changed = move |network: &ClusterNetwork| {
            settings
                .send_modify(|settings| (settings.encryption, settings.service_cidrs) = (network.encryption(), pod_ranges::parse(&network.services)));
            let ranges = pod_ranges::parse(&network.pods);
            let has_grown = sender.send_if_modified(|known| std::mem::replace(known, ranges.clone()) != ranges);
            if file.stock && has_grown {
                tasks.spawn("kube-proxy's configuration", stock::reconfigure_proxy(layout.clone(), file.clone(), network.clone()));
            }
        };
        let following = pod_ranges::follow(self.client.clone(), self.layout.clone(), self.network.clone(), changed, doubted);
        self.tasks.spawn_until_stopped("pod ranges", following);
        ranges
    }

    fn attach_pods(
        &self,
        support: KernelSupport,
        holder: Holder,
        ranges: watch::Receiver<Vec<Cidr>>,
        settings: watch::Receiver<Settings>,
        report: watch::Sender<Report>,
    ) -> Result<(), PartError> {
        let Self { layout, file, network, .. } = self;
        let config = wheelhouse_cni::daemon::Config {
            node_name: file.node_name.clone(),
            cluster_cidrs: network.pods.iter().map(|range| range.parse()).collect::<Result<_, _>>()?,
            routing: if file.always_tunnel { Routing::Tunnel } else { Routing::Auto },
            mtu: file.network.mtu,
            cni_directory: layout.cni_config(),
            data_directory: layout.cni_data(),
            dns: network.dns.clone(),
            holder,
        };
        let (client, stop) = (self.client.clone(), self.tasks.stop_signal());
        self.tasks.spawn("network", wheelhouse_cni::daemon::run(support, client, config, ranges, settings, report, stop));
        Ok(())
    }

    fn serve_services(&self, support: KernelSupport, holder: Holder, ranges: watch::Receiver<Vec<Cidr>>) {
        let config = wheelhouse_proxy::Config {
            node_name: self.file.node_name.clone(),
            cluster: self.file.server_name.split('.').next().unwrap_or_default().to_owned(),
            cluster_cidrs: self.network.pod_cidrs(self.file),
            own_addresses: self.network.dns.iter().copied().collect(),
            health_listen: Some(SocketAddr::from((Ipv4Addr::UNSPECIFIED, HEALTH_PORT))),
            holder,
        };
        let (client, metrics, failed, stop) = (self.client.clone(), self.metrics.clone(), self.failures.clone(), self.tasks.stop_signal());
        self.tasks.spawn("metrics", proxy_metrics::serve(self.file.network.metrics_address(), metrics.clone(), self.tasks.clone()));
        self.tasks.spawn("kube-proxy", async move {
            if let Err(error) = wheelhouse_proxy::run(support, client, config, ranges, &metrics, stop).await {
                let _ = failed.send(error.into()).await;
            }
        });
    }

    fn answer_names(&self, ranges: watch::Receiver<Vec<Cidr>>, listening: oneshot::Sender<()>) {
        let config = self.network.dns_config(self.file);
        let redirect = Redirect::new(self.layout, self.file, &self.network.dns);
        let open = move |ports| redirect.serve(ports, listening);
        let (client, metrics, failed, stop) = (self.client.clone(), self.metrics.clone(), self.failures.clone(), self.tasks.stop_signal());
        self.tasks.spawn("dns", async move {
            if let Err(error) = wheelhouse_dns::run(client, config, ranges, &metrics, open, stop).await {
                let _ = failed.send(error.into()).await;
            }
        });
    }
}

/// Why something of the network is still on the machine.
#[derive(Debug, thiserror::Error)]
pub enum RemoveError {
    #[error("the pod network")]
    Pods(#[source] NetworkError),
    #[error("the Service rules")]
    Services(#[source] wheelhouse_net::nft::NftError),
    #[error("the DNS interface")]
    Dns(#[source] wheelhouse_net::program::ProgramError),
    #[error("the DNS rules")]
    DnsRules(#[source] wheelhouse_net::nft::NftError),
    #[error("the rules of the DNS and API addresses")]
    AddressRules(#[source] wheelhouse_net::nft::NftError),
    #[error("the held copies of the network rules")]
    Held(#[source] std::io::Error),
}

/// Removes what the parts wrote to the kernel; one that fails does not keep the others from it.
pub async fn remove(layout: &Layout) -> Vec<RemoveError> {
    let held = Holder::release(&layout.held_tables()).await.map_err(RemoveError::Held);
    let pods = wheelhouse_cni::daemon::remove().await.map_err(RemoveError::Pods);
    let services = wheelhouse_proxy::remove(&Holder::default()).await.map_err(RemoveError::Services);
    let dns = wheelhouse_dns::remove_interface().await.map_err(RemoveError::Dns);
    let dns_rules = dns_port::remove().await.map_err(RemoveError::DnsRules);
    wheelhouse_tunnel::remove_address().await;
    let address_rules = added_addresses::remove().await.map_err(RemoveError::AddressRules);
    [held, pods, services, dns, dns_rules, address_rules].into_iter().filter_map(Result::err).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Place;

    fn map(data: &[(&str, &str)]) -> ConfigMap {
        ConfigMap { data: Some(data.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()), ..ConfigMap::default() }
    }

    #[test]
    fn the_clusters_networks_are_read_and_kept() {
        let good =
            [("podCIDRs", "10.1.0.0/16, fd00:1::/48"), ("serviceCIDRs", "10.2.0.0/16"), ("clusterDNS", "10.2.0.10"), ("clusterDomain", "c.local")];
        let network = ClusterNetwork::parse(&map(&good)).unwrap();
        assert_eq!((network.pods.len(), network.services[0].as_str(), network.domain.as_str()), (2, "10.2.0.0/16", "c.local"));
        for (at, bad) in [(0, "10.1.0.0"), (1, ""), (2, "dns"), (3, "")] {
            let mut data = good;
            data[at].1 = bad;
            let error = ClusterNetwork::parse(&map(&data)).unwrap_err();
            assert!(matches!(&error, NetworkFactsError::Malformed(_, key) if *key == good[at].0), "{error}");
        }
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(&Place { state_dir: folder.path().into(), run_dir: folder.path().into() });
        assert_eq!(ClusterNetwork::kept(&layout), None);
        network.keep(&layout).unwrap();
        assert_eq!(ClusterNetwork::kept(&layout), Some(network));
    }

    #[test]
    fn plugins_are_links_to_this_program() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("loopback"), "of an older release").unwrap();
        for _ in 0..2 {
            link_plugins(folder.path()).unwrap();
            for name in ["wheelhouse-cni", "loopback"] {
                assert_eq!(std::fs::read_link(folder.path().join(name)).unwrap(), std::env::current_exe().unwrap());
            }
        }
    }
}
