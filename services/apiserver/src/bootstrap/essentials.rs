//! The objects without which nodes and pods cannot reach their cluster, and the controller that restores them.
//!
//! The controller runs only after a change, so that an idle cluster can hibernate. It restores deleted objects and deleted keys of ConfigMaps,
//! and leaves other edits alone, unless they give pod traffic less encryption than the setting does.

use std::sync::Arc;

use serde_json::{Value, json};
use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;
use wheelhouse_kinds::framework::dependency::{Dependency, same_object};
use wheelhouse_kinds::plan::{Operation, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, ObjectChange, ResourceName, View};
use wheelhouse_meta::object::Object;

use super::{CLUSTER_DOMAIN, NODE_NETWORK, RBAC, authentication_data, pod_ranges};
use crate::config::Config;
use crate::server::ApiServer;

const CONFIG_MAPS: ResourceName = ResourceName::new("", "configmaps");
const SERVICES: ResourceName = ResourceName::new("", "services");
const ENDPOINTS: ResourceName = ResourceName::new("", "endpoints");
const SLICES: ResourceName = ResourceName::new("discovery.k8s.io", "endpointslices");

const CLUSTER_INFO: &str = "cluster-info";
const AUTHENTICATION: &str = "extension-apiserver-authentication";

/// The roles and bindings with which agents read the cluster's network. To withdraw one, an administrator empties it.
const NODE_POLICY: [&str; 3] = ["wheelhouse:cluster-network", "wheelhouse:node-network", "wheelhouse:node-proxier"];

/// One key covers all objects.
pub struct EssentialsController {
    pub server: Arc<ApiServer>,
    /// All pod ranges of the cluster.
    pub pod_ranges: Vec<String>,
}

impl Reconciler for EssentialsController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "bootstrap-controller"
    }

    fn is_part_of_the_server(&self) -> bool {
        true
    }

    fn dependency(&self) -> Dependency {
        same_object
    }

    fn triggers(&self) -> Vec<Trigger> {
        let policy = ["clusterroles", "clusterrolebindings", "roles", "rolebindings"].map(|plural| ResourceName::new(RBAC, plural));
        [CONFIG_MAPS, SERVICES, ENDPOINTS, SLICES].into_iter().chain(policy).map(|resource| Trigger { resource, keys: if_essential }).collect()
    }

    fn reconcile(&self, _: &Key, view: &View, _: &Context<'_>, (): &mut ()) -> Plan {
        let operations = self.wanted().filter_map(|(resource, wanted)| match view.record(&resource, &Key::new(wanted.namespace(), wanted.name())) {
            None => Some(Operation::Create { resource, namespace: wanted.namespace().to_owned(), object: wanted }),
            Some(record) => with_missing_keys(record.value(), &wanted).map(|object| Operation::Update { resource, subresource: "", object }),
        });
        Plan { operations: operations.collect(), ..Plan::default() }
    }
}

impl EssentialsController {
    fn wanted(&self) -> impl Iterator<Item = (ResourceName, Value)> {
        let config = &self.server.config;
        let mut network = node_network(&self.server);
        if let Some(network) = network.as_mut().filter(|_| self.pod_ranges.len() > 1) {
            network["data"][pod_ranges::KEY] = self.pod_ranges.join(",").into();
        }
        let maps = [network, cluster_info(config), Some(authentication(config))].into_iter().flatten().map(|map| (CONFIG_MAPS, map));
        let policy = wheelhouse_access::bootstrap::objects().iter();
        let policy = policy.filter(|object| config.node_network.is_some() && NODE_POLICY.contains(&object.name.as_str()));
        maps.chain(kubernetes_service(config)).chain(policy.map(|object| (ResourceName::new(RBAC, object.kind.resource()), object.body.clone())))
    }
}

/// At a start, the objects that exist trigger the search for those that do not.
fn if_essential(_: &View, change: &ObjectChange) -> Vec<Key> {
    let name = &*change.reference.key.name;
    let is_essential = [NODE_NETWORK, CLUSTER_INFO, AUTHENTICATION, "kubernetes"].contains(&name) || NODE_POLICY.contains(&name);
    is_essential.then(|| Key::cluster("all")).into_iter().collect()
}

/// `None` if the stored object lacks no key of the wanted one's `data`.
fn with_missing_keys(mut stored: Value, wanted: &Value) -> Option<Value> {
    let encryption = |object: &Value| PodEncryption::published(object["data"][PodEncryption::KEY].as_str());
    let is_missing = |key: &str| stored["data"].get(key).is_none() || (key == PodEncryption::KEY && encryption(&stored) < encryption(wanted));
    let missing: Vec<_> = wanted["data"].as_object()?.iter().filter(|(key, _)| is_missing(key)).collect();
    for (key, value) in &missing {
        stored["data"][key] = (*value).clone();
    }
    (!missing.is_empty()).then_some(stored)
}

fn config_map(namespace: &str, name: &str, data: Value) -> Value {
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": namespace}, "data": data})
}

pub(super) fn node_network(server: &ApiServer) -> Option<Value> {
    let (config, encryption) = (&server.config, server.pod_encryption());
    let network = config.node_network.as_ref()?;
    let ipv6 = server.ipv6_ranges().map(|ranges| format!(",{}", ranges.services)).unwrap_or_default();
    let services = format!("{}/{}{ipv6}", config.services.base, config.services.prefix);
    let mut data = json!({"podCIDRs": network.pod_cidr, "serviceCIDRs": services, "clusterDNS": network.dns, "clusterDomain": CLUSTER_DOMAIN});
    if encryption != PodEncryption::Off {
        data[PodEncryption::KEY] = encryption.as_str().into();
    }
    Some(config_map("kube-system", NODE_NETWORK, data))
}

pub(super) fn cluster_info(config: &Config) -> Option<Value> {
    let address = config.public_address.as_ref()?;
    let kubeconfig = wheelhouse_pki::cluster_info(&address.server, &address.tls_server_name, &config.client_ca_pem);
    Some(config_map("kube-public", CLUSTER_INFO, json!({"kubeconfig": kubeconfig})))
}

pub(super) fn authentication(config: &Config) -> Value {
    config_map("kube-system", AUTHENTICATION, authentication_data(config))
}

/// In the order of their creation.
pub(super) fn kubernetes_service(config: &Config) -> [(ResourceName, Value); 3] {
    let labels = json!({"component": "apiserver", "provider": "kubernetes"});
    let service = json!({
        "apiVersion": "v1", "kind": "Service",
        "metadata": {"name": "kubernetes", "namespace": "default", "labels": labels},
        "spec": {
            "type": "ClusterIP", "clusterIP": config.services.address(1).to_string(), "sessionAffinity": "None",
            "ipFamilies": ["IPv4"], "ipFamilyPolicy": "SingleStack",
            "ports": [{"name": "https", "port": 443, "protocol": "TCP", "targetPort": config.api_port}],
        },
    });
    let mirrored = json!({"endpointslice.kubernetes.io/skip-mirror": "true"});
    let endpoints = json!({
        "apiVersion": "v1", "kind": "Endpoints",
        "metadata": {"name": "kubernetes", "namespace": "default", "labels": mirrored},
        "subsets": [{
            "addresses": [{"ip": config.api_address.to_string()}],
            "ports": [{"name": "https", "port": config.api_port, "protocol": "TCP"}],
        }],
    });
    let slice = json!({
        "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
        "metadata": {"name": "kubernetes", "namespace": "default", "labels": {"kubernetes.io/service-name": "kubernetes"}},
        "addressType": "IPv4",
        "endpoints": [{"addresses": [config.api_address.to_string()], "conditions": {"ready": true}}],
        "ports": [{"name": "https", "port": config.api_port, "protocol": "TCP"}],
    });
    [(SERVICES, service), (ENDPOINTS, endpoints), (SLICES, slice)]
}
