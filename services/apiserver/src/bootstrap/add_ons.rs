//! The objects of a kubeadm cluster that network plugins, meshes and charts look for.
//!
//! **`kube-system/kube-dns`** gives the DNS address its usual name. Every node answers at that address itself, so the Service's one endpoint is the
//! address again. A label tells kube-proxy and its replacements to write no rules for it: nodes of every release resolve names whether or not these
//! objects exist. A second address as the endpoint would cut off nodes that do not listen there.
//!
//! **`kube-system/kubeadm-config`** has the CIDRs, from which Calico takes its default pool. Only a new cluster gets it, because Calico's operator
//! refuses a pool outside `podSubnet`, and an existing cluster may have one.

use serde_json::{Value, json};
use wheelhouse_client::PatchKind;

use super::{Bootstrap, BootstrapError, CLUSTER_DOMAIN, holds, is_done};

const NAMESPACE: &str = "kube-system";
const DNS: &str = "kube-dns";
/// Tells these objects from a user's of the same names, also in backups.
const MANAGED_BY: &str = "app.kubernetes.io/managed-by";
const MANAGER: &str = "wheelhouse";
const PROXY_NAME: &str = "service.kubernetes.io/service-proxy-name";
const PROXY: &str = "wheelhouse-dns";

impl Bootstrap<'_> {
    /// Never fails: a tenant's webhook or quota may refuse these objects, and the controllers must start all the same. The next leader retries.
    pub(super) async fn add_ons(&self) {
        let Some(network) = &self.server.config.node_network else { return };
        let (dns, kubeadm) = futures::join!(self.dns_service(&network.dns), self.kubeadm_config(&network.pod_cidr));
        for error in [dns, kubeadm].into_iter().filter_map(Result::err) {
            tracing::info!(error = &error as &dyn std::error::Error, "skipped an optional bootstrap object");
        }
    }

    async fn kubeadm_config(&self, pod_cidr: &str) -> Result<(), BootstrapError> {
        if is_done(&self.server.storage.local()) {
            return Ok(());
        }
        let services = &self.server.config.services;
        // Calico matches `podSubnet: ` with a regular expression, so this must be block YAML without quotes.
        let networking = format!("  dnsDomain: {CLUSTER_DOMAIN}\n  podSubnet: {pod_cidr}\n  serviceSubnet: {}/{}\n", services.base, services.prefix);
        let object = json!({
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "kubeadm-config", "labels": {MANAGED_BY: MANAGER}},
            "data": {"ClusterConfiguration": format!("apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nnetworking:\n{networking}")},
        });
        self.ensure("", "v1", "configmaps", NAMESPACE, &object).await
    }

    async fn dns_service(&self, address: &str) -> Result<(), BootstrapError> {
        if !self.serves("discovery.k8s.io", "v1", "endpointslices") {
            return Ok(());
        }
        let Some(service) = self.own_dns_service(address).await? else { return Ok(()) };
        // The garbage collector deletes both with the Service, so a user's replacement does not inherit them.
        let owners = json!([{"apiVersion": "v1", "kind": "Service", "name": DNS, "uid": service["metadata"]["uid"]}]);
        let labels = json!({
            MANAGED_BY: MANAGER, PROXY_NAME: PROXY, "k8s-app": DNS, "kubernetes.io/service-name": DNS,
            "endpointslice.kubernetes.io/managed-by": PROXY,
        });
        let slice = json!({
            "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": {"name": DNS, "labels": labels, "ownerReferences": owners},
            "addressType": "IPv4", "endpoints": [{"addresses": [address], "conditions": {"ready": true}}], "ports": dns_ports(),
        });
        let labels = json!({MANAGED_BY: MANAGER, PROXY_NAME: PROXY, "k8s-app": DNS, "endpointslice.kubernetes.io/skip-mirror": "true"});
        let endpoints = json!({
            "apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": DNS, "labels": labels, "ownerReferences": owners},
            "subsets": [{"addresses": [{"ip": address}], "ports": dns_ports()}],
        });
        let (slice, endpoints) = futures::join!(self.apply("discovery.k8s.io", "endpointslices", &slice), self.apply("", "endpoints", &endpoints));
        slice.and(endpoints)
    }

    /// Finds or creates the Service. Returns `None` if a user's Service has the name or the address.
    async fn own_dns_service(&self, address: &str) -> Result<Option<Value>, BootstrapError> {
        let failed = |source| BootstrapError { what: format!("services {DNS}"), source };
        let services = self.client.api("", "v1", "services", NAMESPACE);
        if let Some(service) = services.find::<Value>(DNS).await.map_err(failed)? {
            if service["metadata"]["labels"][MANAGED_BY] != MANAGER || !service["spec"]["selector"].is_null() {
                return Ok(None);
            }
            if service["spec"]["clusterIP"] == address {
                return Ok(Some(service));
            }
            // The cluster was imported with another DNS address.
            services.delete(DNS, &Default::default()).await.map_err(failed)?;
        }
        if self.client.api("networking.k8s.io", "v1", "ipaddresses", "").find::<Value>(address).await.map_err(failed)?.is_some() {
            return Ok(None);
        }
        let service = json!({
            "apiVersion": "v1", "kind": "Service", "metadata": {"name": DNS, "labels": {MANAGED_BY: MANAGER, PROXY_NAME: PROXY, "k8s-app": DNS}},
            "spec": {"clusterIP": address, "ports": dns_ports()},
        });
        services.create(&service).await.map(Some).map_err(failed)
    }

    /// Creates the object, or patches it if it differs.
    async fn apply(&self, group: &str, plural: &str, object: &Value) -> Result<(), BootstrapError> {
        let api = self.client.api(group, "v1", plural, NAMESPACE);
        let written = match api.find::<Value>(DNS).await {
            Ok(Some(stored)) if holds(&stored, object) => Ok(stored),
            Ok(Some(_)) => api.patch(DNS, "", PatchKind::Merge, "", object).await,
            Ok(None) => api.create(object).await,
            Err(error) => Err(error),
        };
        written.map(drop).map_err(|source| BootstrapError { what: format!("{plural} {DNS}"), source })
    }
}

fn dns_ports() -> Value {
    json!([{"name": "dns", "port": 53, "protocol": "UDP"}, {"name": "dns-tcp", "port": 53, "protocol": "TCP"}])
}
