//! Binds the addresses, keeps the zone, serves.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Namespace, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use tokio::sync::{mpsc, watch};
use wheelhouse_client::informer::{Change, Resource, follow};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_net::Cidr;
use wheelhouse_net::program::ProgramError;
use wheelhouse_runtime::{Metrics, Stop, Tasks};

use crate::answer::{Origin, OriginError};
use crate::config_map::Follower;
use crate::forward::Upstreams;
use crate::interface;
use crate::ports::Ports;
use crate::server::Server;
use crate::zone::{Endpoint, ServiceName, ServiceRecord};

/// Changes that wait; more hold the watches up.
const CHANGES: usize = 64;

/// Time for questions under way at the end.
const STOP_GRACE: Duration = Duration::from_secs(2);

const NAMESPACES: Resource = Resource { group: "", version: "v1", plural: "namespaces" };
const SERVICES: Resource = Resource { group: "", version: "v1", plural: "services" };
const SLICES: Resource = Resource { group: "discovery.k8s.io", version: "v1", plural: "endpointslices" };

#[derive(Clone, Debug)]
pub struct Config {
    /// The cluster's domain, usually `cluster.local`.
    pub domain: String,
    /// The DNS service's addresses: put on an interface of their own.
    pub addresses: Vec<IpAddr>,
    /// Another address to serve, which the node already has.
    pub local_address: Option<IpAddr>,
    /// Networks of the cluster's pods and services, in CIDR notation: names of their addresses are asked of nobody else.
    pub cluster_networks: Vec<String>,
    /// The file with the node's own resolvers, usually `/etc/resolv.conf`.
    pub resolv_conf: PathBuf,
}

#[derive(Debug, thiserror::Error)]
pub enum DnsError {
    #[error(transparent)]
    Origin(#[from] OriginError),
    #[error("failed to create the DNS interface")]
    Interface(#[from] ProgramError),
    #[error("cannot listen on {0}")]
    Listen(SocketAddr, #[source] std::io::Error),
}

/// Runs until stopped. `open` chooses the ports, and the server stops if it fails. All other errors are retried.
///
/// Each change of `pod_ranges` adds to [`Config::cluster_networks`].
pub async fn run<Opening: Future<Output = Result<(), DnsError>>>(
    client: Client,
    config: Config,
    mut pod_ranges: watch::Receiver<Vec<Cidr>>,
    metrics: &Metrics,
    open: impl FnOnce(Ports) -> Opening,
    mut stop: Stop,
) -> Result<(), DnsError> {
    let origin = Origin::new(&config.domain, config.addresses.clone(), &config.cluster_networks)?;
    interface::ensure(&config.addresses).await?;
    let upstreams = Upstreams::new(config.resolv_conf.clone(), config.addresses.clone());
    let server = Arc::new(Server::new(origin, upstreams, metrics));
    let tasks = Tasks::new("dns");
    let addresses = config.addresses.iter().copied().chain(config.local_address).collect();
    let serving = open(Ports { server: Arc::clone(&server), addresses, tasks: tasks.clone() });
    let (services, mut service_changes) = mpsc::channel(CHANGES);
    let (slices, mut slice_changes) = mpsc::channel(CHANGES);
    let (namespaces, mut namespace_changes) = mpsc::channel(CHANGES);
    let following = async {
        tokio::join!(
            follow::<Namespace>(client.clone(), NAMESPACES, ListOptions::default(), namespaces),
            follow::<Service>(client.clone(), SERVICES, ListOptions::default(), services),
            follow::<EndpointSlice>(client.clone(), SLICES, ListOptions::default(), slices),
        )
    };
    let learning = async {
        let mut slice_owners = SliceOwners::new();
        loop {
            tokio::select! {
                Some(change) = service_changes.recv() => learn_service(&server, change),
                Some(change) = slice_changes.recv() => learn_slice(&server, &mut slice_owners, change),
                Some(change) = namespace_changes.recv() => learn_namespace(&server, change),
                Ok(()) = pod_ranges.changed() => server.origin.add_networks(&pod_ranges.borrow_and_update()),
                else => return,
            }
        }
    };
    let configuring = Follower::new(client.clone(), &server, &config.addresses).run();
    let ended = tokio::select! {
        Err(error) = serving => Err(error),
        _ = stop.or(async { tokio::join!(following, learning, configuring, interface::keep(&config.addresses)) }) => Ok(()),
    };
    tasks.stop(STOP_GRACE).await;
    ended
}

/// The zone does not wait for this list: only names in namespaces without Services depend on it.
fn learn_namespace(server: &Server, change: Change<Namespace>) {
    let name = |namespace: &Namespace| namespace.metadata.name.clone().unwrap_or_default();
    let mut state = server.zone.write();
    match change {
        Change::Listed(namespaces) => state.zone.set_namespaces(namespaces.iter().map(name).collect()),
        Change::Stored(namespace) => state.zone.add_namespace(name(&namespace)),
        Change::Deleted(namespace) => state.zone.remove_namespace(&name(&namespace)),
    }
}

fn learn_service(server: &Server, change: Change<Service>) {
    let mut state = server.zone.write();
    match change {
        Change::Listed(services) => {
            let records: Vec<_> = services.iter().map(ServiceRecord::of).collect();
            state.zone.retain_services(&records.iter().map(|(name, _)| name.clone()).collect());
            for (name, record) in records {
                state.zone.set_service(name, record);
            }
            state.has_services = true;
        }
        Change::Stored(service) => {
            let (name, record) = ServiceRecord::of(&service);
            state.zone.set_service(name, record);
        }
        Change::Deleted(service) => state.zone.set_service(ServiceRecord::of(&service).0, None),
    }
}

/// The Service of each slice, by namespace and name. One event can take a slice from one Service to another.
type SliceOwners = BTreeMap<(String, String), ServiceName>;

fn learn_slice(server: &Server, owners: &mut SliceOwners, change: Change<EndpointSlice>) {
    let name = |slice: &EndpointSlice| slice.metadata.name.clone().unwrap_or_default();
    let mut state = server.zone.write();
    match change {
        Change::Listed(slices) => {
            let known: Vec<_> =
                slices.iter().filter_map(|slice| Endpoint::of(slice).map(|(service, endpoints)| (service, name(slice), endpoints))).collect();
            state.zone.retain_slices(&known.iter().map(|(service, name, _)| (service.clone(), name.clone())).collect());
            owners.clear();
            for (service, name, endpoints) in known {
                owners.insert((service.namespace.clone(), name.clone()), service.clone());
                state.zone.set_slice(service, &name, Some(endpoints));
            }
            state.has_slices = true;
        }
        Change::Stored(ref slice) | Change::Deleted(ref slice) => {
            let key = (slice.metadata.namespace.clone().unwrap_or_default(), name(slice));
            if let Some(previous) = owners.remove(&key) {
                state.zone.set_slice(previous, &key.1, None);
            }
            if let (Change::Stored(_), Some((service, endpoints))) = (&change, Endpoint::of(slice)) {
                state.zone.set_slice(service.clone(), &key.1, Some(endpoints));
                owners.insert(key, service);
            }
        }
    }
}
