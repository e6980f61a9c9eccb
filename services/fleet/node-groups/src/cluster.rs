//! The tenant's cluster: what is seen of a group there, and what is done to it.
//!
//! The credential is the fleet's: a certificate of `wheelhouse:node-groups` for this one cluster, valid for a day, which the fleet's `node-group-access`
//! controller keeps in the namespace `wheelhouse-node-groups` of the system control plane. In the cluster that user may read what the scheduler reads, mark and
//! delete nodes, evict pods, record events, and create Secrets in `kube-system`, which is how node tokens are made; it can read no Secret.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use aws_lc_rs::rand::{SecureRandom, SystemRandom};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use k8s_openapi::api::core::v1::{Node, PersistentVolume, Pod};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_client::events::EventRecorder;
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_client::{Client, ClientError, ListOptions, PatchKind};
use wheelhouse_kinds::core::persistentvolume::copies::departure::{Progress, REQUEST_ANNOTATION};
use wheelhouse_kinds::core::secret::bootstrap_token::{self, BootstrapToken};
use wheelhouse_kinds::fleet::conditions::{self, READY, reason::SUSPENDED};
use wheelhouse_kinds::fleet::node_group::{FIELD_MANAGER, NODE_LABEL};
use wheelhouse_kinds::fleet::{Cluster, NodeGroup};
use wheelhouse_kinds::plan::{DeleteOptions, EventNote};
use wheelhouse_kinds::time::api_time;
use wheelhouse_pki::{CertificateInfo, SIGNING_CAS_ANNOTATION, Validity};
use wheelhouse_schema::minor_number;
use wheelhouse_tenant_types::consent;

use crate::data;
use crate::well_known::{EXCLUDE_FROM_LOAD_BALANCERS_LABEL, UNINITIALIZED_TAINT};
use crate::world::{Agent, BudgetSeen, ClusterSeen, DRAIN_ANNOTATION, NodeSeen, PodSeen};

/// Where the fleet keeps the credentials.
pub const ACCESS_NAMESPACE: &str = "wheelhouse-node-groups";
/// The key of such a Secret.
pub const ACCESS_KEY: &str = "kubeconfig";
/// A cluster that takes longer to answer is treated as one that does not.
const ANSWER: Duration = Duration::from_secs(10);
/// Objects per page of a list: what upstream's clients ask for.
const PAGE: u32 = 500;

/// What a machine joins with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Join {
    /// `host:port`
    pub endpoint: String,
    pub server_name: String,
    /// `id.secret`
    pub token: String,
    /// `sha256:…`
    pub ca_cert_hash: String,
    /// That CA, as PEM.
    pub ca: String,
    pub expires: Timestamp,
}

impl Join {
    pub fn token_id(&self) -> &str {
        self.token.split('.').next().unwrap_or_default()
    }
}

/// One cluster, for one group.
#[async_trait]
pub trait TenantCluster: Send + Sync {
    /// Nodes and volumes always; pods and budgets where `busy` says that somebody may have to move.
    async fn look(&self, group: &str, busy: bool) -> ClusterSeen;
    async fn cordon(&self, node: &str, reason: &str, since: Timestamp) -> Result<(), ClientError>;
    async fn request_last_copy(&self, node: &str) -> Result<(), ClientError>;
    /// Undoes `cordon` and `request_last_copy`, and with `include` also `exclude_from_load_balancers`.
    async fn uncordon(&self, node: &str, include: bool) -> Result<(), ClientError>;
    /// `Ok(false)`: a budget refused it.
    async fn evict(&self, namespace: &str, pod: &str) -> Result<bool, ClientError>;
    async fn delete_node(&self, node: &str) -> Result<(), ClientError>;
    /// Sets the provider ID and the labels that the node lacks, and removes its `uninitialized` taint.
    async fn initialize(&self, node: &str, provider_id: &str, labels: &BTreeMap<&'static str, String>) -> Result<(), ClientError>;
    async fn exclude_from_load_balancers(&self, node: &str) -> Result<(), ClientError>;
    async fn record(&self, event: &EventNote) -> Result<(), ClientError>;
    /// A fresh token for the nodes of this group.
    async fn token(&self, group: &str, life: Duration) -> Result<Join, ClientError>;
    /// Whether the token with this id has been revoked.
    async fn lacks_token(&self, id: &str) -> Result<bool, ClientError>;
    /// Whether the CA was rotated after `time`. Unknown counts as yes.
    fn has_rotated_since(&self, time: Timestamp) -> bool;
    /// Whether the cluster is deleted, and serves only for last copies.
    fn is_closing(&self) -> bool;
}

/// Finds a group's cluster.
#[async_trait]
pub trait Clusters: Send + Sync + 'static {
    /// `Err`: why it cannot be looked at now.
    async fn open(&self, group: &NodeGroup) -> Result<Box<dyn TenantCluster>, ClusterSeen>;
}

/// Through the system control plane.
pub struct FleetClusters {
    pub system: Client,
}

#[async_trait]
impl Clusters for FleetClusters {
    async fn open(&self, group: &NodeGroup) -> Result<Box<dyn TenantCluster>, ClusterSeen> {
        Ok(Box::new(self.connect(group).await?))
    }
}

/// Whether the tenant suspended the cluster, or the operator suspended the tenant.
pub fn is_suspended(cluster: &Cluster) -> bool {
    cluster.status.as_ref().and_then(|status| conditions::find(&status.conditions, READY)).is_some_and(|ready| ready.reason == SUSPENDED)
}

impl FleetClusters {
    /// A client of the group's cluster.
    pub async fn client(&self, group: &NodeGroup) -> Result<Client, ClusterSeen> {
        Ok(self.connect(group).await?.client)
    }

    async fn connect(&self, group: &NodeGroup) -> Result<ThroughEndpoint, ClusterSeen> {
        let unreachable = |what: &str, error: &dyn std::fmt::Display| ClusterSeen::Unreachable(format!("{what}: {error}"));
        let clusters = self.system.api(wheelhouse_kinds::fleet::GROUP, wheelhouse_kinds::fleet::VERSION, "clusters", group.namespace());
        let cluster: Option<Cluster> =
            clusters.find(&group.spec.cluster_ref).await.map_err(|error| unreachable("failed to read the Cluster", &error))?;
        let owner = group.metadata.owner_references.iter().flatten().find(|owner| owner.kind == "Cluster");
        // One of the same name that was made later is another cluster.
        let cluster = cluster.filter(|cluster| owner.is_none_or(|owner| owner.uid == cluster.uid()));
        let serves = |cluster: &Cluster| !cluster.is_deleting() || (!is_suspended(cluster) && consent::may_need_last_copy(group));
        let Some(cluster) = cluster.filter(serves) else { return Err(ClusterSeen::Gone) };
        let is_closing = cluster.is_deleting();
        if is_suspended(&cluster) {
            return Err(ClusterSeen::Suspended);
        }
        let secrets = self.system.api("", "v1", "secrets", ACCESS_NAMESPACE);
        let secret: Option<Value> =
            secrets.find(cluster.cluster_id().as_str()).await.map_err(|error| unreachable("failed to read the cluster's kubeconfig", &error))?;
        let text = secret.and_then(|secret| STANDARD.decode(secret["data"][ACCESS_KEY].as_str()?).ok());
        // The fleet takes the credential away when a deleted cluster stops serving.
        let missing = if is_closing { ClusterSeen::Gone } else { ClusterSeen::NotReady };
        let text = text.and_then(|bytes| String::from_utf8(bytes).ok()).ok_or(missing)?;
        let connection = Connection::parse(&text).map_err(|error| unreachable("invalid cluster kubeconfig", &error))?;
        let client = connection.client().map_err(|error| unreachable("invalid cluster kubeconfig", &error))?;
        let ca_cert_hash = connection.authority().and_then(|der| wheelhouse_pki::spki_hash(der).ok());
        let ca_cert_hash =
            ca_cert_hash.ok_or_else(|| ClusterSeen::Unreachable("the cluster's kubeconfig does not contain a CA certificate".into()))?;
        let authority = connection.authority().and_then(|der| CertificateInfo::parse(der).ok());
        let ca_not_before = authority.map(|authority| authority.validity.not_before);
        let (endpoint, server_name) = (connection.target.address.clone(), connection.target.server_name.clone());
        let ca = wheelhouse_pki::certificates_to_pem(connection.authority());
        let (client, clock) = (client.user_agent(FIELD_MANAGER), Arc::new(SystemClock));
        Ok(ThroughEndpoint { client, endpoint, server_name, ca_cert_hash, ca, ca_not_before, is_closing, clock })
    }
}

/// A cluster that `client` reaches without an endpoint.
#[cfg(test)]
pub(crate) fn in_process(client: Client, is_closing: bool, clock: Arc<dyn Clock>) -> Box<dyn TenantCluster> {
    let [endpoint, server_name, ca_cert_hash, ca] = Default::default();
    let ca_not_before = Some(Timestamp::default());
    Box::new(ThroughEndpoint { client: client.user_agent(FIELD_MANAGER), endpoint, server_name, ca_cert_hash, ca, ca_not_before, is_closing, clock })
}

struct ThroughEndpoint {
    client: Client,
    endpoint: String,
    server_name: String,
    ca_cert_hash: String,
    ca: String,
    ca_not_before: Option<Timestamp>,
    is_closing: bool,
    clock: Arc<dyn Clock>,
}

impl ThroughEndpoint {
    async fn all<T: DeserializeOwned>(&self, group: &str, plural: &str, options: ListOptions) -> Result<Vec<T>, ClientError> {
        self.client.api(group, "v1", plural, "").items(&ListOptions { limit: PAGE, ..options }).await
    }

    async fn see(&self, group: &str, busy: bool) -> Result<ClusterSeen, ClientError> {
        let selector = ListOptions { label_selector: format!("{NODE_LABEL}={group}"), ..ListOptions::default() };
        let mut objects: Vec<Node> = self.all("", "nodes", selector.clone()).await?;
        let version: Value = self.client.read("/version").await.unwrap_or_default();
        let minor = version["gitVersion"].as_str().and_then(minor_number);
        let seen = |node: &Node| NodeSeen {
            agent: minor.and_then(|minor| Agent::of(node, minor)),
            missed_rotation: self.ca_not_before.is_none_or(|not_before| missed_rotation(node, &self.ca_cert_hash, not_before)),
            ..NodeSeen::of(node)
        };
        let nodes: Vec<NodeSeen> = objects.iter().map(seen).collect();
        let mut budgets: Vec<PodDisruptionBudget> = Vec::new();
        let mut pods = Vec::new();
        if busy || nodes.iter().any(|node| node.drain.is_some() || node.agent.is_some_and(Agent::is_old)) {
            budgets = self.all("policy", "poddisruptionbudgets", ListOptions::default()).await?;
            for node in &nodes {
                let on_node = ListOptions { field_selector: format!("spec.nodeName={}", node.name), ..ListOptions::default() };
                let found: Vec<Pod> = self.all("", "pods", on_node).await?;
                pods.extend(found.iter().filter_map(|pod| PodSeen::of(pod, &budgets)));
            }
        }
        // Last, so that the list has the volumes of pods that have just finished. During an
        // upgrade, the cluster's role may not allow it yet.
        let volumes: Option<Vec<PersistentVolume>> = self.all("", "persistentvolumes", ListOptions::default()).await.ok();
        // A volume that was deleted since the first list of the nodes is in neither list.
        objects.extend(self.all::<Node>("", "nodes", selector).await?);
        let holdings = volumes.map(|volumes| data::holdings(&objects, &volumes));
        Ok(ClusterSeen::of(nodes, pods, budgets.iter().map(BudgetSeen::of).collect(), holdings))
    }
}

#[async_trait]
impl TenantCluster for ThroughEndpoint {
    fn has_rotated_since(&self, time: Timestamp) -> bool {
        self.ca_not_before.is_none_or(|not_before| precedes_ca(time, not_before))
    }

    fn is_closing(&self) -> bool {
        self.is_closing
    }

    async fn look(&self, group: &str, busy: bool) -> ClusterSeen {
        match tokio::time::timeout(ANSWER, self.see(group, busy)).await {
            Ok(Ok(seen)) => seen,
            Ok(Err(error)) => ClusterSeen::Unreachable(error.to_string()),
            Err(_) => ClusterSeen::Unreachable(format!("timed out after {} s", ANSWER.as_secs())),
        }
    }

    async fn cordon(&self, node: &str, reason: &str, since: Timestamp) -> Result<(), ClientError> {
        let mark = format!("{} {reason}", since.as_secs());
        let patch = json!({"metadata": {"annotations": {DRAIN_ANNOTATION: mark}}, "spec": {"unschedulable": true}});
        gone_is_fine(self.client.api("", "v1", "nodes", "").patch::<Value>(node, "", PatchKind::Merge, "", &patch).await)
    }

    async fn request_last_copy(&self, node: &str) -> Result<(), ClientError> {
        let patch = json!({"metadata": {"annotations": {REQUEST_ANNOTATION: Progress::Requested}}});
        gone_is_fine(self.client.api("", "v1", "nodes", "").patch::<Value>(node, "", PatchKind::Merge, "", &patch).await)
    }

    async fn uncordon(&self, node: &str, include: bool) -> Result<(), ClientError> {
        let mut patch = json!({"metadata": {"annotations": {DRAIN_ANNOTATION: null, REQUEST_ANNOTATION: null}}, "spec": {"unschedulable": null}});
        if include {
            patch["metadata"]["labels"] = json!({EXCLUDE_FROM_LOAD_BALANCERS_LABEL: null});
        }
        gone_is_fine(self.client.api("", "v1", "nodes", "").patch::<Value>(node, "", PatchKind::Merge, "", &patch).await)
    }

    async fn evict(&self, namespace: &str, pod: &str) -> Result<bool, ClientError> {
        let eviction = json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod, "namespace": namespace}});
        match self.client.api("", "v1", "pods", namespace).post::<Value>(pod, "eviction", &eviction).await {
            Err(error) if error.code() == 429 => Ok(false),
            other => gone_is_fine(other).map(|()| true),
        }
    }

    async fn delete_node(&self, node: &str) -> Result<(), ClientError> {
        gone_is_fine(self.client.api("", "v1", "nodes", "").delete(node, &DeleteOptions::default()).await)
    }

    async fn initialize(&self, node: &str, provider_id: &str, labels: &BTreeMap<&'static str, String>) -> Result<(), ClientError> {
        let nodes = self.client.api("", "v1", "nodes", "");
        let Some(stored) = nodes.find::<Node>(node).await? else { return Ok(()) };
        let spec = stored.spec.unwrap_or_default();
        let has_label = |key: &str| stored.metadata.labels.as_ref().is_some_and(|all| all.contains_key(key));
        let labels: BTreeMap<_, _> = labels.iter().filter(|(key, _)| !has_label(key)).collect();
        let taints: Vec<_> = spec.taints.iter().flatten().filter(|taint| taint.key != UNINITIALIZED_TAINT).collect();
        let provider_id = spec.provider_id.as_deref().filter(|id| !id.is_empty()).unwrap_or(provider_id);
        // A merge patch replaces the whole list of taints, which other controllers also write.
        let metadata = json!({"resourceVersion": stored.metadata.resource_version, "labels": labels});
        let patch = json!({"metadata": metadata, "spec": {"providerID": provider_id, "taints": taints}});
        gone_is_fine(nodes.patch::<Value>(node, "", PatchKind::Merge, "", &patch).await)
    }

    async fn exclude_from_load_balancers(&self, node: &str) -> Result<(), ClientError> {
        let patch = json!({"metadata": {"labels": {EXCLUDE_FROM_LOAD_BALANCERS_LABEL: "true"}}});
        gone_is_fine(self.client.api("", "v1", "nodes", "").patch::<Value>(node, "", PatchKind::Merge, "", &patch).await)
    }

    async fn record(&self, event: &EventNote) -> Result<(), ClientError> {
        EventRecorder::new(self.client.clone(), "node-group-controller", Arc::clone(&self.clock)).record(event).await
    }

    async fn token(&self, group: &str, life: Duration) -> Result<Join, ClientError> {
        let token = BootstrapToken::generate(|length| {
            let mut bytes = vec![0; length];
            SystemRandom::new().fill(&mut bytes).expect("the operating system's generator does not fail once it is seeded");
            bytes
        });
        let expires = self.clock.now().plus(life);
        let mut secret = token.secret(&api_time(expires).0.to_string(), &format!("node group {group}"));
        secret["metadata"]["labels"] = json!({NODE_LABEL: group});
        self.client.api("", "v1", "secrets", "kube-system").create::<Value>(&secret).await?;
        Ok(Join {
            endpoint: self.endpoint.clone(),
            server_name: self.server_name.clone(),
            token: token.text(),
            ca_cert_hash: self.ca_cert_hash.clone(),
            ca: self.ca.clone(),
            expires,
        })
    }

    /// This user cannot read Secrets, but a dry run of a creation tells whether the name is taken.
    async fn lacks_token(&self, id: &str) -> Result<bool, ClientError> {
        let name = format!("{}{id}", bootstrap_token::NAME_PREFIX);
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "type": bootstrap_token::TYPE, "metadata": {"name": name}});
        let path = "/api/v1/namespaces/kube-system/secrets?dryRun=All";
        match self.client.request::<Value>(http::Method::POST, path, Some("application/json"), secret.to_string().into()).await {
            Err(error) if error.is_already_exists() => Ok(false),
            created => created.map(|_| true),
        }
    }
}

fn precedes_ca(time: Timestamp, ca_not_before: Timestamp) -> bool {
    // Backdated like the CA's own time.
    Validity::lasting(time, Duration::ZERO).not_before < ca_not_before
}

/// Whether the node is older than the CA, and has not reported a certificate of it.
fn missed_rotation(node: &Node, ca_hash: &str, ca_not_before: Timestamp) -> bool {
    let created = node.metadata.creation_timestamp.as_ref().map_or(0, |time| time.0.as_second());
    let is_older = precedes_ca(Timestamp::from_secs(created), ca_not_before);
    let signers = node.metadata.annotations.as_ref().and_then(|all| all.get(SIGNING_CAS_ANNOTATION));
    is_older && signers.is_none_or(|signers| signers != ca_hash)
}

fn gone_is_fine(result: Result<Value, ClientError>) -> Result<(), ClientError> {
    match result {
        Err(error) if !error.is_not_found() => Err(error),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_node_from_before_the_ca_can_have_missed_its_rotation() {
        let ca = Validity::lasting(Timestamp::from_secs(5000), Duration::ZERO);
        let missed = |created: i64, signers: &str| {
            let metadata = json!({"creationTimestamp": api_time(Timestamp::from_secs(created)), "annotations": {SIGNING_CAS_ANNOTATION: signers}});
            missed_rotation(&serde_json::from_value(json!({"metadata": metadata})).unwrap(), "new", ca.not_before)
        };
        assert_eq!([missed(4999, ""), missed(4999, "old"), missed(4999, "new"), missed(5000, "")], [true, true, false, false]);
    }
}
