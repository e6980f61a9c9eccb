//! What every cluster has from the start: upstream's post-start hooks.
//!
//! Run where the leader is, again after every change of leadership and every start: it creates what is missing, adds what a newer version
//! brings, and takes nothing away. The policy, which is the larger part, is only compared when this program's is another than the one that the cluster was
//! compared with last. `kube-root-ca.crt` belongs to a controller, and so do the signatures in `cluster-info`.
//!
//! The policy comes first, since everything else is authorized by it once others run; these writes themselves act as the server's own user.

mod add_ons;
mod encryption;
mod essentials;
mod flow_defaults;
mod ipv6;
mod pod_ranges;

use std::sync::Arc;

use bytes::Bytes;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use serde_json::{Value, json};
use wheelhouse_access::bootstrap::{Change, Operation, plan, policy_text};
use wheelhouse_client::{Client, Identity};
use wheelhouse_kinds::core::service::ranges::DEFAULT_RANGE;
pub(crate) use wheelhouse_maintenance::version::BootstrapError;
use wheelhouse_meta::GroupResource;
use wheelhouse_mvcc::{Snapshot, Txn};
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_schema::Minor;

pub use self::encryption::{Published, published_encryption};
pub use self::essentials::EssentialsController;
pub use self::flow_defaults::FlowDefaultsController;
pub use self::ipv6::{add_ipv6_services, dual_stack_range};
pub use self::pod_ranges::publish_pod_ranges;
use crate::config::Config;
use crate::connection::InProcess;
use crate::discovery::digest;
use crate::flow::bootstrap as flow;
use crate::server::ApiServer;

const NAMESPACES: [&str; 4] = ["default", "kube-node-lease", "kube-public", "kube-system"];

/// The last thing that is made: with it, everything is there.
const LAST: &[u8] = b"/registry/discovery.k8s.io/endpointslices/default/kubernetes";
const LAST_WITHOUT_SLICES: &[u8] = b"/registry/core/services/default/kubernetes";

/// Where the store notes which version of the policy the cluster has. It is no object.
const POLICY_VERSION: &[u8] = b"/registry/bootstrap/policy";

const NODE_NETWORK: &str = "wheelhouse-network";

const RBAC: &str = "rbac.authorization.k8s.io";

/// Policy objects that are written at once, so that they share log entries. A new cluster has about 150.
const POLICY_WRITES: usize = 32;

/// The domain of Services' names, which serving certificates of the API name as well.
const CLUSTER_DOMAIN: &str = "cluster.local";

/// Priorities that the control plane and node daemons run with.
const SYSTEM_PRIORITIES: [(&str, i64, &str); 2] = [
    (
        "system-cluster-critical",
        2_000_000_000,
        "Used for system critical pods that must run in the cluster, but can be moved to another node if necessary.",
    ),
    ("system-node-critical", 2_000_001_000, "Used for system critical pods that must not be moved from their current node."),
];

/// Whether a cluster has been through [`run`].
pub fn is_done(snapshot: &Snapshot) -> bool {
    snapshot.get(LAST).is_some() || snapshot.get(LAST_WITHOUT_SLICES).is_some()
}

/// Makes what is missing.
pub fn run(server: &Arc<ApiServer>) -> BoxFuture<'_, Result<(), BootstrapError>> {
    Box::pin(async move {
        let bootstrap = Bootstrap::new(server);
        for name in NAMESPACES {
            let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}});
            bootstrap.ensure("", "v1", "namespaces", "", &namespace).await?;
        }
        // With an unreadable record, the requests above have failed.
        bootstrap.policy(server.minor().unwrap_or_default()).await?;
        for (name, value, description) in SYSTEM_PRIORITIES {
            let class = json!({
                "apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": name}, "value": value, "description": description,
            });
            bootstrap.ensure("scheduling.k8s.io", "v1", "priorityclasses", "", &class).await?;
        }
        bootstrap.flow_control().await?;
        bootstrap.authentication().await?;
        bootstrap.node_network().await?;
        bootstrap.cluster_info().await?;
        bootstrap.service_range().await?;
        if let Some(ranges) = server.ipv6_ranges() {
            add_ipv6_services(server, ranges.services).await?;
        }
        bootstrap.add_ons().await;
        bootstrap.kubernetes_service().await
    })
}

/// Adds the roles and bindings of a minor that the cluster is about to have.
pub(crate) async fn add_policy(server: &Arc<ApiServer>, minor: Minor) -> Result<(), BootstrapError> {
    Bootstrap::new(server).policy(minor).await
}

struct Bootstrap<'a> {
    server: &'a ApiServer,
    client: Client,
}

impl<'a> Bootstrap<'a> {
    fn new(server: &'a Arc<ApiServer>) -> Self {
        Self { server, client: Client::new(Arc::new(InProcess(Arc::clone(server)))).user_agent("kube-apiserver").identity(Identity::loopback()) }
    }

    fn serves(&self, group: &str, version: &str, plural: &str) -> bool {
        self.server.catalogue.find(group, version, plural).is_some()
    }

    /// Creates an object if its kind is served and it is not there.
    async fn ensure(&self, group: &str, version: &str, plural: &str, namespace: &str, object: &Value) -> Result<(), BootstrapError> {
        if !self.serves(group, version, plural) {
            return Ok(());
        }
        let name = object["metadata"]["name"].as_str().unwrap_or("");
        let failed = |source| BootstrapError { what: format!("{plural} {name}"), source };
        let api = self.client.api(group, version, plural, namespace);
        if api.find::<Value>(name).await.map_err(failed)?.is_some() {
            return Ok(());
        }
        match api.create::<Value>(object).await {
            Ok(_) => Ok(()),
            Err(error) if error.is_already_exists() => Ok(()),
            Err(error) => Err(failed(error)),
        }
    }

    /// Like [`Self::ensure`], and then updates the stored object to what `correct` returns, if anything. Ignores a conflict.
    async fn ensure_corrected(
        &self,
        group: &str,
        plural: &str,
        namespace: &str,
        subresource: &str,
        object: &Value,
        correct: impl FnOnce(Value) -> Option<Value>,
    ) -> Result<(), BootstrapError> {
        if !self.serves(group, "v1", plural) {
            return Ok(());
        }
        self.ensure(group, "v1", plural, namespace, object).await?;
        let name = object["metadata"]["name"].as_str().unwrap_or("");
        let failed = |source| BootstrapError { what: format!("{plural} {name}"), source };
        let api = self.client.api(group, "v1", plural, namespace);
        let Some(corrected) = api.find::<Value>(name).await.map_err(failed)?.and_then(correct) else { return Ok(()) };
        match api.update::<Value>(name, subresource, &corrected).await {
            Err(error) if !error.is_conflict() => Err(failed(error)),
            _ => Ok(()),
        }
    }

    /// Roles and bindings of the bootstrap policy.
    async fn policy(&self, minor: Minor) -> Result<(), BootstrapError> {
        let nodes = self.server.config.node_network.is_some();
        let version = Bytes::from(digest(policy_text(minor, nodes).as_bytes()));
        let noted = self.server.storage.local().get(POLICY_VERSION).map(|record| record.value.clone());
        if noted.as_ref() == Some(&version) {
            return Ok(());
        }
        let operations = plan(minor, &self.server.security.lookups(), nodes);
        let changes: Vec<_> = operations.into_iter().map(|operation| self.change_policy(operation).boxed()).collect();
        let mut changes = futures::stream::iter(changes).buffer_unordered(POLICY_WRITES).boxed();
        while let Some(change) = changes.next().await {
            change?;
        }
        // Whoever fails to note it compares once more than needed.
        let txn = Txn::default().put(Bytes::from_static(POLICY_VERSION), version);
        if let Err(status) = self.server.storage.commit(txn, None, &GroupResource::new(RBAC, "clusterroles")).await {
            tracing::info!(error = %status, "failed to record the version of the bootstrap policy");
        }
        Ok(())
    }

    async fn change_policy(&self, operation: Operation) -> Result<(), BootstrapError> {
        let object = operation.object;
        let plural = object.kind.resource();
        let api = self.client.api(RBAC, "v1", plural, &object.namespace);
        let done = match operation.change {
            Change::Create => api.create::<Value>(&object.body).await.map(|_| ()),
            Change::Update => api.update::<Value>(&object.name, "", &object.body).await.map(|_| ()),
            Change::Replace => match api.delete(&object.name, &Default::default()).await {
                Ok(_) => api.create::<Value>(&object.body).await.map(|_| ()),
                Err(error) => Err(error),
            },
        };
        match done {
            // Another leader's run, or an administrator, was faster.
            Err(error) if error.is_already_exists() || error.is_conflict() => Ok(()),
            done => done.map_err(|source| BootstrapError { what: format!("{plural} {}", object.name), source }),
        }
    }

    /// Flow schemas and priority levels, where their kinds are served.
    async fn flow_control(&self) -> Result<(), BootstrapError> {
        let objects = flow::objects();
        // A new cluster waits for this, so they share log entries.
        let mut made = FuturesUnordered::new();
        for (plural, wanted) in &objects {
            let correct = move |stored: Value| flow_defaults::corrected(stored, wanted);
            made.push(self.ensure_corrected(flow::GROUP, plural, "", "", wanted, correct).boxed());
        }
        while let Some(one) = made.next().await {
            one?;
        }
        Ok(())
    }

    /// The range that the cluster was made with, which is ready without anybody's doing.
    async fn service_range(&self) -> Result<(), BootstrapError> {
        let network = &self.server.config.services;
        let cidr = format!("{}/{}", network.base, network.prefix);
        let object = json!({
            "apiVersion": "networking.k8s.io/v1", "kind": "ServiceCIDR", "metadata": {"name": DEFAULT_RANGE}, "spec": {"cidrs": [cidr]},
        });
        let mark_ready = |mut there: Value| {
            if there["status"]["conditions"].as_array().is_some_and(|conditions| !conditions.is_empty()) {
                return None;
            }
            there["status"] = ipv6::ready_status(self.server.clock.now());
            Some(there)
        };
        self.ensure_corrected("networking.k8s.io", "servicecidrs", "", "status", &object, mark_ready).await
    }

    /// Where extension API servers learn whom to trust. Renewed authorities are brought up to date; what others put there stays.
    async fn authentication(&self) -> Result<(), BootstrapError> {
        let object = essentials::authentication(&self.server.config);
        let data = &object["data"];
        let renew = |mut there: Value| {
            if holds(&there["data"], data) {
                return None;
            }
            for (key, value) in data.as_object().into_iter().flatten() {
                there["data"][key] = value.clone();
            }
            Some(there)
        };
        self.ensure_corrected("", "configmaps", "kube-system", "", &object, renew).await
    }

    /// `kube-system/wheelhouse-network`: what nodes set their network parts up with. It is made once; [`publish_pod_ranges`] adds to it.
    async fn node_network(&self) -> Result<(), BootstrapError> {
        let Some(object) = essentials::node_network(self.server) else { return Ok(()) };
        self.ensure("", "v1", "configmaps", "kube-system", &object).await
    }

    /// `kube-public/cluster-info`: where the cluster is and what its CA is, for whoever has a bootstrap token to check its signature with.
    async fn cluster_info(&self) -> Result<(), BootstrapError> {
        let Some(object) = essentials::cluster_info(&self.server.config) else { return Ok(()) };
        let text = object["data"]["kubeconfig"].clone();
        let renew = |mut there: Value| {
            if there["data"]["kubeconfig"] == text {
                return None;
            }
            there["data"]["kubeconfig"] = text;
            Some(there)
        };
        self.ensure_corrected("", "configmaps", "kube-public", "", &object, renew).await
    }

    /// `default/kubernetes`: the first address of the Service range, in front of the API address.
    async fn kubernetes_service(&self) -> Result<(), BootstrapError> {
        for (resource, object) in essentials::kubernetes_service(&self.server.config) {
            self.ensure(&resource.group, "v1", &resource.plural, "default", &object).await?;
        }
        Ok(())
    }
}

/// Whether everything that is wanted is there as wanted; defaults may have been added to it.
fn holds(there: &Value, wanted: &Value) -> bool {
    match (there, wanted) {
        (Value::Object(there), Value::Object(wanted)) => {
            wanted.iter().all(|(key, value)| there.get(key).map_or(value.is_null() || *value == 0 || *value == false, |there| holds(there, value)))
        }
        (Value::Array(there), Value::Array(wanted)) => there.len() == wanted.len() && there.iter().zip(wanted).all(|(t, w)| holds(t, w)),
        _ => there == wanted,
    }
}

/// What upstream publishes of its flags: the cluster's CA, and how the front proxy names the user it speaks for.
fn authentication_data(config: &Config) -> Value {
    let mut data = json!({"client-ca-file": config.client_ca_pem});
    if !config.front_proxy_ca_pem.is_empty() {
        data["requestheader-client-ca-file"] = config.front_proxy_ca_pem.as_str().into();
        data["requestheader-allowed-names"] = json!(config.front_proxy_names).to_string().into();
        for (key, list) in [
            ("requestheader-username-headers", r#"["X-Remote-User"]"#),
            ("requestheader-uid-headers", r#"["X-Remote-Uid"]"#),
            ("requestheader-group-headers", r#"["X-Remote-Group"]"#),
            ("requestheader-extra-headers-prefix", r#"["X-Remote-Extra-"]"#),
        ] {
            data[key] = list.into();
        }
    }
    data
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_front_proxys_headers_are_told_with_its_authority() {
        let config = |front_proxy: &str| Config { client_ca_pem: "ca".into(), front_proxy_ca_pem: front_proxy.into(), ..Config::default() };
        assert_eq!(authentication_data(&config("")), json!({"client-ca-file": "ca"}));
        let data = authentication_data(&config("proxy"));
        assert_eq!(
            (&data["requestheader-client-ca-file"], &data["requestheader-username-headers"]),
            (&json!("proxy"), &json!("[\"X-Remote-User\"]"))
        );
        assert_eq!(data.as_object().map(serde_json::Map::len), Some(7));
    }

    #[test]
    fn defaults_make_no_difference() {
        assert!(holds(&json!({"a": 1, "b": {"c": [1, {"d": 2, "e": 3}]}}), &json!({"b": {"c": [1, {"d": 2}]}, "zero": 0})));
        for wanted in [json!({"a": 2}), json!({"b": 1}), json!({"c": [1]})] {
            assert!(!holds(&json!({"a": 1, "c": [1, 2]}), &wanted), "{wanted}");
        }
    }
}
