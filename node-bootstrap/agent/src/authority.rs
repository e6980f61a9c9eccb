//! Follows a rotation of the cluster's CA.
//!
//! ```text
//! kube-public/cluster-info differs from ca.crt ─▶ a verified handshake confirms it ─▶ ca.crt, client, kubelet
//! a certificate is not from the first CA in ca.crt ─▶ renewal
//! two CAs are trusted ─▶ annotations on the Node tell the control plane how far this node is
//! ```
//!
//! The ConfigMap is only a hint. Writing it takes far fewer rights than commanding every kubelet, which a forged CA would allow. The node
//! therefore accepts only the CAs that the API server itself sends in its certificate chain.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::ServerName;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio_rustls::TlsConnector;
use wheelhouse_client::{Client, PatchKind};
use wheelhouse_kubelet::server::Server;
use wheelhouse_pki::{SIGNING_CAS_ANNOTATION, TRUSTED_CAS_ANNOTATION, certificates_from_pem, is_signed_by, spki_hash};
use wheelhouse_runtime::{Stop, tls};

use crate::layout::{Layout, NodeFile};
use crate::stock;
use crate::transport::{NodeTransport, anonymous};

/// As often as the node renews its Lease. The bootstrap policy does not allow a watch.
const POLL: Duration = Duration::from_secs(10);
/// After a change, the next step of the rotation usually follows within seconds.
const FAST_POLL: Duration = Duration::from_secs(1);
const FAST_POLLS: u32 = 30;
const TIMEOUT: Duration = Duration::from_secs(30);

pub struct Follower {
    pub layout: Layout,
    pub file: NodeFile,
    pub client: Client,
    pub transport: Arc<NodeTransport>,
    /// `None` with the stock kubelet.
    pub kubelet: Option<Server>,
    /// Wakes the renewal of the node's certificates.
    pub renew: watch::Sender<()>,
}

impl Follower {
    /// Runs until stopped.
    pub async fn run(self, mut stop: Stop) {
        let mut fast_polls = 0_u32;
        let mut logged = String::new();
        while let Some(result) = stop.or(tokio::time::timeout(TIMEOUT, self.sync())).await {
            let changed = result.context("request timed out").and_then(|synced| synced).unwrap_or_else(|error| {
                let error = format!("{error:#}");
                if error != logged {
                    tracing::info!(error, "failed to check the cluster's CA; retrying");
                    logged = error;
                }
                false
            });
            fast_polls = if changed { FAST_POLLS } else { fast_polls.saturating_sub(1) };
            if stop.or(tokio::time::sleep(if fast_polls > 0 { FAST_POLL } else { POLL })).await.is_none() {
                return;
            }
        }
    }

    /// Returns whether the CAs have changed.
    async fn sync(&self) -> anyhow::Result<bool> {
        let mut trusted = self.layout.text(&self.layout.ca())?;
        let mut changed = false;
        if let Some(published) =
            self.published(&trusted).await?.filter(|published| certificates_from_pem(published) != certificates_from_pem(&trusted))
        {
            let chain = self.server_chain(&trusted).await.context("failed to read the API server's certificates")?;
            anyhow::ensure!(confirms(&chain, &certificates_from_pem(&published)), "the API server does not confirm the CAs in cluster-info");
            self.trust(&published).await?;
            trusted = published;
            changed = true;
        }
        if self.file.stock {
            stock::renew_certificates(&self.layout, &self.file).await?;
        }
        let (cas, certificates) = (certificates_from_pem(&trusted), self.certificates());
        if certificates.iter().any(|certificate| !is_current(certificate, &trusted)) {
            self.renew.send_replace(());
        }
        if cas.len() > 1 {
            self.report(&cas, &certificates).await?;
        }
        Ok(changed)
    }

    /// As with kubeadm, the bootstrap policy grants `cluster-info` to anonymous clients only.
    async fn published(&self, trusted: &str) -> anyhow::Result<Option<String>> {
        let info: Option<Value> = anonymous(self.file.target(), trusted)?.api("", "v1", "configmaps", "kube-public").find("cluster-info").await?;
        let kubeconfig = info.as_ref().and_then(|info| info["data"]["kubeconfig"].as_str()).unwrap_or_default();
        let data = kubeconfig.lines().find_map(|line| line.trim().strip_prefix("certificate-authority-data: "));
        Ok(data.and_then(|data| String::from_utf8(STANDARD.decode(data).ok()?).ok()))
    }

    /// The chain of an API server that the CAs in `trusted` authenticate, leaf first.
    async fn server_chain(&self, trusted: &str) -> anyhow::Result<Vec<Vec<u8>>> {
        let connector = TlsConnector::from(tls::client_config(trusted, None, &[b"http/1.1"])?);
        let name = ServerName::try_from(self.file.server_name.clone())?;
        let stream = connector.connect(name, wheelhouse_client::dial(&self.file.endpoint).await?).await?;
        Ok(stream.get_ref().1.peer_certificates().unwrap_or_default().iter().map(|certificate| certificate.to_vec()).collect())
    }

    async fn trust(&self, published: &str) -> anyhow::Result<()> {
        // Only the certificates were confirmed, not the text around them.
        let cas = wheelhouse_pki::certificates_to_pem(certificates_from_pem(published).iter().map(Vec::as_slice));
        self.transport.trust(&cas)?;
        self.layout.save(&self.layout.ca(), &cas)?;
        match &self.kubelet {
            Some(kubelet) => kubelet.trust(&cas),
            None => stock::restart(&self.layout, &self.file).await,
        }
        tracing::info!(cas = hashes(certificates_from_pem(&cas).iter()), "updated the trusted CAs");
        Ok(())
    }

    /// PEM of the certificates that the node has.
    fn certificates(&self) -> Vec<String> {
        let others = if self.file.stock { stock::certificate_files(&self.layout).to_vec() } else { vec![self.layout.serving()] };
        others.iter().chain([&self.layout.client()]).filter_map(|path| self.layout.text(path).ok()).collect()
    }

    async fn report(&self, cas: &[Vec<u8>], certificates: &[String]) -> anyhow::Result<()> {
        let signing = cas.iter().filter(|ca| certificates.iter().any(|certificate| is_from(certificate, ca)));
        let annotations = [(TRUSTED_CAS_ANNOTATION, hashes(cas.iter())), (SIGNING_CAS_ANNOTATION, hashes(signing))];
        let nodes = self.client.api("", "v1", "nodes", "");
        let node: Value = nodes.get(&self.file.node_name).await?;
        for (name, value) in annotations.into_iter().filter(|(name, value)| node["metadata"]["annotations"][name] != *value) {
            let patch = json!({"metadata": {"annotations": {name: value}}});
            nodes.patch::<Value>(&self.file.node_name, "", PatchKind::Merge, "", &patch).await?;
        }
        Ok(())
    }
}

/// Whether a certificate is from the CA that signs, which is the first of `trusted`. Both are PEM.
pub fn is_current(certificate: &str, trusted: &str) -> bool {
    certificates_from_pem(trusted).first().is_none_or(|ca| is_from(certificate, ca))
}

/// [`is_current`] for the CAs that the node has saved.
pub fn is_current_on(layout: &Layout, certificate: &str) -> bool {
    is_current(certificate, &layout.text(&layout.ca()).unwrap_or_default())
}

fn is_from(certificate: &str, ca: &[u8]) -> bool {
    certificates_from_pem(certificate).first().is_some_and(|leaf| is_signed_by(leaf, ca))
}

/// Whether a server's chain holds exactly the published CAs, and the first of them signed its certificate.
fn confirms(chain: &[Vec<u8>], published: &[Vec<u8>]) -> bool {
    let (Some((leaf, sent)), Some(signing)) = (chain.split_first(), published.first()) else { return false };
    // A cross-certificate in the chain has the key of a published CA.
    is_signed_by(leaf, signing) && published.iter().all(|ca| sent.contains(ca)) && hashes(sent.iter()) == hashes(published.iter())
}

fn hashes<'a>(cas: impl Iterator<Item = &'a Vec<u8>>) -> String {
    Vec::from_iter(cas.filter_map(|ca| spki_hash(ca).ok()).collect::<BTreeSet<_>>()).join(",")
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::{ClusterId, Timestamp};
    use wheelhouse_pki::{ClusterBundle, KeyKind, RsaKey, SERVING_LIFE};

    use super::*;

    #[test]
    fn server_confirms_only_its_own_cas() {
        let now = Timestamp::from_secs(1_800_000_000);
        let create = || ClusterBundle::create(ClusterId::from_random(1), &RsaKey::generate().unwrap(), now).unwrap();
        let mut steps = vec![create(); 4];
        steps[1].stage(KeyKind::Ca, now).unwrap();
        steps[2] = steps[1].clone();
        steps[2].activate(KeyKind::Ca);
        steps[3] = steps[2].clone();
        steps[3].retire(KeyKind::Ca);

        let foreign = create().ca_certificate;
        for server in &steps {
            let chain = certificates_from_pem(&server.issue_serving("test", [10, 96, 0, 1].into(), &[], SERVING_LIFE, now).unwrap().0);
            for published in &steps {
                assert_eq!(confirms(&chain, &certificates_from_pem(&published.trusted_cas())), published == server);
            }
            assert!(!confirms(&chain, &certificates_from_pem(&(server.trusted_cas() + &foreign))));
            assert!(!confirms(&chain, &[]));
        }
    }
}
