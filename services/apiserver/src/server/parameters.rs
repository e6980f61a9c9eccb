//! The flags of kube-apiserver that a tenant can change while the cluster runs.

use std::time::Duration;

use tokio::sync::watch;
use wheelhouse_kinds::fleet::cluster::settings::table::{EVENT_TTL, IPV6_CIDRS, NODE_PORT_RANGE, POD_ENCRYPTION};
use wheelhouse_kinds::fleet::cluster::settings::{ClusterSettings, Ipv6Ranges, PodEncryption};
use wheelhouse_kinds::framework::service_network::ServiceNetwork;

use super::ApiServer;

impl ApiServer {
    /// Takes the node port range and the lifetime of events from the cluster's settings from now on. A second call changes nothing.
    pub fn follow_settings(&self, settings: watch::Receiver<ClusterSettings>) {
        self.host.settings.get_or_init(|| settings);
    }

    pub(crate) fn service_network(&self) -> ServiceNetwork {
        let Some(settings) = self.host.settings.get() else { return self.config.services.clone() };
        let ports = settings.borrow().read(&NODE_PORT_RANGE);
        ServiceNetwork { first_node_port: ports.first, last_node_port: ports.last, ..self.config.services }
    }

    pub(crate) fn ipv6_ranges(&self) -> Option<Ipv6Ranges> {
        self.host.settings.get()?.borrow().read(&IPV6_CIDRS).0
    }

    pub(crate) fn pod_encryption(&self) -> PodEncryption {
        self.host.settings.get().map(|settings| settings.borrow().read(&POD_ENCRYPTION)).unwrap_or_default()
    }

    /// `None` for a server without settings.
    pub(crate) fn event_ttl(&self) -> Option<Duration> {
        Some(self.host.settings.get()?.borrow().read(&EVENT_TTL))
    }
}
