//! The shells of the fleet's effects: making a cluster's keys, proving that a cluster answers its tenant, and giving the controllers of node groups their
//! credential for a cluster.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;
use serde_json::{Value, json};
use wheelhouse_base::{Clock, ClusterId, Revision, Timestamp};
use wheelhouse_client::{Client, HttpsTransport, PatchKind, Target, TlsOptions};
use wheelhouse_controllers::effects::EffectHandler;
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_kinds::plan::{Effect, EffectKind};
use wheelhouse_pki::{AuthorityError, ClusterBundle, Credential, Kubeconfig, SealingKey, SharedKey, Subject};

use crate::import::SealedKeys;
use crate::key_pool::KeyPool;
use crate::names::{BUNDLE_KEY, CLUSTER_ADMINS_GROUP, NODE_GROUPS_USER, OPERATORS_GROUP, bundle_name};
use crate::node_group_access::LIFE as ACCESS_LIFE;

/// A proof's credential lives just long enough for it, clocks' differences included.
const PROOF_LIFE: Duration = Duration::from_secs(600);

/// A proof that takes longer has failed; a cluster that answers does so in milliseconds.
const PROOF_TIME: Duration = Duration::from_secs(10);

/// The object that proofs write, in `kube-system`.
const PROOF_OBJECT: &str = "wheelhouse-proof";

/// What the fleet's effects need.
pub struct FleetEffects {
    /// Reads bundles.
    pub system: Client,
    pub operator_key: SharedKey,
    pub keys: Arc<KeyPool>,
    pub clock: Arc<dyn Clock>,
}

#[async_trait]
impl EffectHandler for FleetEffects {
    async fn run(&self, effect: &Effect) -> Result<Value, String> {
        match effect.kind {
            EffectKind::IssueClusterKeys => self.issue(&effect.input).await,
            EffectKind::IssueNodeGroupAccess => self.issue_access(&effect.input).await,
            EffectKind::ProveReady => {
                tokio::time::timeout(PROOF_TIME, self.prove(&effect.input)).await.unwrap_or_else(|_| Err("readiness probe timed out".to_owned()))
            }
            kind => Err(format!("unsupported effect {kind:?}")),
        }
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct IssueInput {
    #[serde(rename = "clusterID")]
    cluster: ClusterId,
    imported: Option<SealedKeys>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Reach {
    #[serde(rename = "clusterID")]
    cluster: ClusterId,
    server_name: String,
    /// `https://host:port`
    endpoint: String,
}

impl FleetEffects {
    async fn issue(&self, input: &Value) -> Result<Value, String> {
        let input = IssueInput::deserialize(input).map_err(text)?;
        let bundle = match input.imported {
            Some(keys) => keys.bundle(input.cluster, &self.operator_key.get(), self.clock.now()).map_err(text)?,
            None => ClusterBundle::create(input.cluster, &self.keys.take().await.map_err(text)?, self.clock.now()).map_err(text)?,
        };
        wrap_bundle(&bundle, &self.operator_key.get())
    }

    async fn issue_access(&self, input: &Value) -> Result<Value, String> {
        let input = Reach::deserialize(input).map_err(text)?;
        let bundle = self.bundle(&input.cluster).await?;
        let now = self.clock.now();
        let subject = Subject::new(NODE_GROUPS_USER, &[]);
        let config = issue_kubeconfig(&bundle, subject, ACCESS_LIFE, now, &input.endpoint, input.server_name).map_err(text)?;
        Ok(json!({"kubeconfig": STANDARD.encode(config), "expires": now.plus(ACCESS_LIFE).as_secs()}))
    }

    async fn prove(&self, input: &Value) -> Result<Value, String> {
        let input = Reach::deserialize(input).map_err(text)?;
        let bundle = self.bundle(&input.cluster).await?;
        write_proof(&bundle, &input.endpoint, input.server_name, self.clock.now()).await.map(Value::from)
    }

    async fn bundle(&self, cluster: &ClusterId) -> Result<ClusterBundle, String> {
        let secret: Value = self.system.api("", "v1", "secrets", SYSTEM_NAMESPACE).get(&bundle_name(cluster)).await.map_err(text)?;
        unwrap_bundle(&secret, cluster, &self.operator_key.get())
    }
}

/// Writes a fresh value through the endpoint under a tenant's credential and reads it back. Returns its revision.
pub async fn write_proof(bundle: &ClusterBundle, endpoint: &str, server_name: String, now: Timestamp) -> Result<Revision, String> {
    let group = if bundle.cluster.is_system() { OPERATORS_GROUP } else { CLUSTER_ADMINS_GROUP };
    let subject = Subject::new("wheelhouse:proof", &[group]);
    let (certificate, key) = bundle.issue_client(subject, PROOF_LIFE, now).map_err(text)?;
    let address = endpoint.strip_prefix("https://").unwrap_or(endpoint).to_owned();
    let target = Target { address, server_name };
    let tls = TlsOptions::from_pem(&bundle.trusted_cas(), Some(&(certificate + &key))).ok_or("the cluster's certificates are not PEM")?;
    let transport = HttpsTransport::new(target, tls).map_err(text)?;
    let client = Client::new(Arc::new(transport)).user_agent("wheelhouse-proof");

    let configmaps = client.api("", "v1", "configmaps", "kube-system");
    let stamp = now.as_micros().to_string();
    let body =
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": PROOF_OBJECT, "namespace": "kube-system"}, "data": {"written": stamp}});
    let written: Result<Value, _> = configmaps.patch(PROOF_OBJECT, "", PatchKind::Merge, "", &body).await;
    if let Err(error) = written {
        if !error.is_not_found() {
            return Err(format!("readiness probe failed to write: {}", text(error)));
        }
        configmaps.create::<Value>(&body).await.map_err(|e| format!("readiness probe failed to write: {}", text(e)))?;
    }
    let read: Value = configmaps.get(PROOF_OBJECT).await.map_err(|e| format!("readiness probe failed to read: {}", text(e)))?;
    if read["data"]["written"] != stamp.as_str() {
        return Err("readiness probe read a different value than it wrote".to_owned());
    }
    read["metadata"]["resourceVersion"].as_str().unwrap_or_default().parse().map_err(text)
}

/// Issues a client certificate of the bundle's cluster, and returns a kubeconfig with it.
pub fn issue_kubeconfig(
    bundle: &ClusterBundle,
    subject: Subject,
    life: Duration,
    now: Timestamp,
    endpoint: &str,
    tls_server_name: String,
) -> Result<String, AuthorityError> {
    let user = subject.common_name.clone();
    let (certificate, key) = bundle.issue_client(subject, life, now)?;
    let credential = Credential::Certificate { certificate, key };
    let name = bundle.cluster.to_string();
    Ok(Kubeconfig { name, user, server: endpoint.to_owned(), tls_server_name, ca_certificate: bundle.trusted_cas(), credential }.render())
}

/// A bundle as its Secret holds it.
pub fn wrap_bundle(bundle: &ClusterBundle, operator_key: &SealingKey) -> Result<Value, String> {
    Ok(Value::from(STANDARD.encode(bundle.wrap(operator_key).map_err(text)?)))
}

/// The bundle in a Secret that was written from the effect's answer.
pub fn unwrap_bundle(secret: &Value, cluster: &ClusterId, operator_key: &SealingKey) -> Result<ClusterBundle, String> {
    let wrapped = secret["data"][BUNDLE_KEY].as_str().ok_or("key bundle Secret is empty")?;
    let wrapped = STANDARD.decode(wrapped).map_err(text)?;
    ClusterBundle::unwrap(&wrapped, cluster, operator_key).map_err(text)
}

/// An error with its sources, which this crate's callers show in a condition.
fn text(error: impl Into<anyhow::Error>) -> String {
    let error: anyhow::Error = error.into();
    format!("{error:#}")
}
