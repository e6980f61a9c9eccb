//! Reads a cluster's own API to find what a rotation's next step would break. A cluster that cannot be read counts as an obstacle.

use std::time::Duration;

use anyhow::Context;
use serde_json::Value;
use wheelhouse_access::authn::credential;
use wheelhouse_access::token::{Issuer, SigningKey};
use wheelhouse_base::Timestamp;
use wheelhouse_client::{Client, ListOptions, kubeconfig};
use wheelhouse_kinds::core::secret::{bootstrap_token, types};
use wheelhouse_pki::{CertificateInfo, ClusterBundle, KeyKind, Subject, certificates_from_pem, spki_hash};

use super::dependents;
use crate::cluster::Settings;
use crate::effects::issue_kubeconfig;
use crate::names::{CLUSTER_ADMINS_GROUP, OPERATORS_GROUP};

const USER: &str = "wheelhouse:key-rotation";
/// Covers one inspection and the difference between clocks.
const CERTIFICATE_LIFE: Duration = Duration::from_secs(600);
/// Enough to page through the pods of a large cluster.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Outlasts the restart of a replica for another key's rotation.
const RETRY_FOR: Duration = Duration::from_secs(10);
const PAGE: u32 = 250;
/// Objects of one kind that are named; the rest are counted. The status must fit the 256 KiB of a Secret's annotations.
const MAX_NAMED: usize = 50;

pub(super) struct Inspector<'a> {
    pub bundle: &'a ClusterBundle,
    pub settings: &'a Settings,
    pub suspended: bool,
    pub now: Timestamp,
}

impl Inspector<'_> {
    /// What does not trust the staged key yet.
    pub async fn distrust(&self, kind: KeyKind) -> Vec<String> {
        match kind {
            KeyKind::Ca => self.read(self.distrusting_nodes()).await,
            // No extension server can be reached in a suspended cluster, and its next leader publishes the CA.
            KeyKind::FrontProxyCa if !self.suspended => self.read(self.unpublished_front_proxy_ca()).await,
            KeyKind::FrontProxyCa | KeyKind::ServiceAccount | KeyKind::Data => Vec::new(),
        }
    }

    /// The nodes that have not replaced their certificates since the new CA began to sign.
    pub async fn outdated_nodes(&self) -> Vec<String> {
        let nodes = async {
            let ca = self.bundle.authority()?.hash();
            find(&self.client()?, "nodes", "", None, |node| dependents::node(node, &ca)).await
        };
        self.read(nodes).await
    }

    /// What stops working when the old key is retired.
    pub async fn dependents(&self, kind: KeyKind, active_since: Timestamp) -> Vec<String> {
        match kind {
            KeyKind::Ca => self.read(self.ca_dependents(active_since)).await,
            KeyKind::ServiceAccount => self.read(self.token_dependents(active_since)).await,
            KeyKind::FrontProxyCa | KeyKind::Data => Vec::new(),
        }
    }

    async fn read(&self, reading: impl Future<Output = anyhow::Result<Vec<String>>>) -> Vec<String> {
        if self.suspended {
            return vec!["the cluster's nodes and clients, which cannot be checked while it is suspended".to_owned()];
        }
        let found = tokio::time::timeout(TIMEOUT, reading).await.context("request timed out").and_then(|found| found);
        found.unwrap_or_else(|error| vec![format!("the cluster's nodes and clients, which cannot be checked: {error:#}")])
    }

    async fn distrusting_nodes(&self) -> anyhow::Result<Vec<String>> {
        let staged = spki_hash(&self.other_ca()?)?;
        find(&self.client()?, "nodes", "", None, |node| dependents::distrusting_node(node, &staged)).await
    }

    async fn unpublished_front_proxy_ca(&self) -> anyhow::Result<Vec<String>> {
        const NAME: &str = "extension-apiserver-authentication";
        let published: Value = self.client()?.api("", "v1", "configmaps", "kube-system").get(NAME).await?;
        let stale = published["data"]["requestheader-client-ca-file"] != self.bundle.trusted_front_proxy_cas();
        Ok(Vec::from_iter(stale.then(|| format!("ConfigMap kube-system/{NAME}, which lacks the new CA"))))
    }

    async fn ca_dependents(&self, active_since: Timestamp) -> anyhow::Result<Vec<String>> {
        let (client, ca) = (self.client()?, self.bundle.authority()?.hash());
        let old = self.other_ca()?;
        let (old_hash, old_since) = (spki_hash(&old)?, CertificateInfo::parse(&old)?.validity.not_before);
        let kubeconfig = |secret: &Value| dependents::kubeconfig(secret, &old_hash, old_since, self.now);
        let mut found = find(&client, "secrets", "kube-system", Some(credential::SECRET_TYPE), kubeconfig).await?;
        let token = |secret: &Value| dependents::node_token(secret, active_since, self.now);
        found.extend(find(&client, "secrets", "kube-system", Some(bootstrap_token::TYPE), token).await?);
        found.extend(find(&client, "nodes", "", None, |node| dependents::node(node, &ca)).await?);
        found.extend(find(&client, "pods", "", None, |pod| dependents::pod_with_ca(pod, active_since)).await?);
        Ok(found)
    }

    async fn token_dependents(&self, active_since: Timestamp) -> anyhow::Result<Vec<String>> {
        let client = self.client()?;
        let mut found = find(&client, "pods", "", None, |pod| dependents::pod_with_token(pod, active_since, self.now)).await?;
        if let Some(key) = self.bundle.other_service_account_key() {
            let old = Issuer { url: String::new(), audiences: Vec::new(), signing: SigningKey::from_pem(key.as_bytes())?, retired: Vec::new() };
            let token = |secret: &Value| dependents::token_secret(secret, &old);
            found.extend(find(&client, "secrets", "", Some(types::SERVICE_ACCOUNT_TOKEN), token).await?);
        }
        Ok(found)
    }

    /// DER of the CA that is trusted but does not sign.
    fn other_ca(&self) -> anyhow::Result<Vec<u8>> {
        certificates_from_pem(&self.bundle.trusted_cas()).into_iter().nth(1).context("the CA is not being rotated")
    }

    fn client(&self) -> anyhow::Result<Client> {
        let cluster = &self.bundle.cluster;
        let group = if cluster.is_system() { OPERATORS_GROUP } else { CLUSTER_ADMINS_GROUP };
        let server_name = format!("{cluster}.{}", self.settings.base_domain);
        let config = issue_kubeconfig(self.bundle, Subject::new(USER, &[group]), CERTIFICATE_LIFE, self.now, &self.settings.endpoint, server_name)?;
        Ok(kubeconfig::client(&config)?.user_agent("wheelhouse-key-rotation").patient(RETRY_FOR))
    }
}

/// The lines that `describe` returns for the objects of a core resource. Holds one page at a time.
async fn find(
    client: &Client,
    plural: &str,
    namespace: &str,
    secret_type: Option<&str>,
    describe: impl Fn(&Value) -> Option<String>,
) -> anyhow::Result<Vec<String>> {
    let field_selector = secret_type.map(|wanted| format!("type={wanted}")).unwrap_or_default();
    let mut options = ListOptions { field_selector, limit: PAGE, ..ListOptions::default() };
    let (mut found, mut unnamed) = (Vec::new(), 0);
    loop {
        let page: Value = client.api("", "v1", plural, namespace).list(&options).await?;
        found.extend(page["items"].as_array().into_iter().flatten().filter_map(&describe));
        unnamed += found.len().saturating_sub(MAX_NAMED);
        found.truncate(MAX_NAMED);
        match page["metadata"]["continue"].as_str() {
            Some(token) if !token.is_empty() => options.continue_token = token.to_owned(),
            _ => break,
        }
    }
    found.extend((unnamed > 0).then(|| format!("and {unnamed} more like these")));
    Ok(found)
}
