//! Follows the ConfigMap `kube-system/wheelhouse-network`, which tenants can edit, as they can the role that lets nodes read it.
//!
//! A deleted or invalid version changes nothing, except that it may raise `podEncryption`: a mistake in another key must not keep traffic plain.

use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::Value;
use tokio::sync::watch;
use wheelhouse_base::Backoff;
use wheelhouse_client::{Api, Client, ClientError};
use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;

use crate::network::{ClusterNetwork, NAME, NAMESPACE};

/// Lets nodes read the ConfigMap.
const ROLE: &str = "wheelhouse:cluster-network";
/// Between watches.
const REWATCH: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(15) };
/// After repeated refusals, each of which is an audit event.
const AFTER_REFUSAL: Duration = Duration::from_secs(120);
/// A starting API server may refuse a node before it has read the roles.
const PASSING_REFUSALS: u32 = 3;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Published {
    pub network: ClusterNetwork,
    /// Why the node may miss a change of `podEncryption`, and the remedy.
    pub doubt: Option<String>,
}

/// Keeps `published` current. Runs until it is dropped.
pub(crate) async fn keep(client: &Client, published: &watch::Sender<Published>) {
    let api = client.api("", "v1", "configmaps", NAMESPACE);
    let mut failures = 0;
    loop {
        let delay = match watch_changes(&api, published).await {
            Ok(()) => REWATCH.delay(std::mem::take(&mut failures)),
            Err(error) if error.code() == 403 && failures > PASSING_REFUSALS => {
                let doubt = format!(
                    "this node misses changes of podEncryption, because it may not read ConfigMap {NAMESPACE}/{NAME}; \
                     delete Role and RoleBinding {NAMESPACE}/{ROLE}, which the control plane then restores"
                );
                published.send_modify(|published| published.doubt = Some(doubt));
                AFTER_REFUSAL
            }
            Err(error) => {
                if failures == 0 {
                    tracing::info!(%error, "failed to watch the cluster's network configuration; retrying");
                }
                failures += 1;
                REWATCH.delay(failures)
            }
        };
        // All nodes lose their watch at the same moment.
        tokio::time::sleep(delay.mul_f64(rand::random_range(0.5..1.0))).await;
    }
}

/// Returns when the watch ends.
async fn watch_changes(api: &Api<'_>, published: &watch::Sender<Published>) -> Result<(), ClientError> {
    let mut watcher = api.watch_one(NAME).await?;
    let mut next = Some(watcher.first.take());
    while let Some(object) = next {
        if let Some(object) = object {
            published.send_modify(|published| published.update(&object));
        }
        next = watcher.next().await;
    }
    Ok(())
}

impl Published {
    fn update(&mut self, object: &Value) {
        let map: ConfigMap = wheelhouse_kinds::typed::from_value(object).unwrap_or_default();
        let error = match ClusterNetwork::parse(&map) {
            Ok(network) => return *self = Self { network, doubt: None },
            Err(error) => error,
        };
        tracing::warn!(%error, "ignored an invalid network configuration");
        let listed = object["data"][PodEncryption::KEY].as_str();
        if PodEncryption::published(listed) > self.network.encryption() {
            self.network.pod_encryption = listed.map(str::to_owned);
        }
        let encryption = self.network.encryption();
        self.doubt = (encryption != PodEncryption::Off).then(|| {
            format!("this node keeps podEncryption={}, because {error}; remove that key, which the control plane then restores", encryption.as_str())
        });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bytes::Bytes;
    use http::{Request, Response};
    use serde_json::json;
    use wheelhouse_client::{ResponseBody, Transport, TransportError, full_body};

    use super::*;

    fn config_map(dns: &str, encryption: &str) -> Value {
        json!({"data": {"podCIDRs": "10.244.0.0/16", "serviceCIDRs": "10.96.0.0/16", "clusterDNS": dns, "clusterDomain": "c", "podEncryption": encryption}})
    }

    fn unknown() -> Published {
        Published { network: ClusterNetwork::default(), doubt: None }
    }

    #[test]
    fn an_invalid_version_raises_encryption_never_lowers_it_and_is_reported() {
        let mut published = unknown();
        published.update(&config_map("10.96.0.10", "preferred"));
        for listed in ["required", "preferred"] {
            published.update(&config_map("typo", listed));
            assert_eq!((published.network.encryption(), published.network.dns.len()), (PodEncryption::Required, 1));
            assert!(published.doubt.as_ref().unwrap().contains("invalid value \"typo\" for clusterDNS"));
        }
        published.update(&config_map("10.96.0.10", "preferred"));
        assert_eq!((published.network.encryption(), published.doubt), (PodEncryption::Preferred, None));
    }

    /// Lists its object, and refuses all requests while it has none.
    struct Server(watch::Receiver<Option<Value>>);

    #[async_trait::async_trait]
    impl Transport for Server {
        async fn send(&self, _: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            let object = self.0.borrow().clone();
            let (code, body) = object.map_or((403, String::new()), |object| (200, json!({"items": [object]}).to_string()));
            Ok(Response::builder().status(code).body(full_body(body)).unwrap())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_may_not_watch_says_so_until_it_may() {
        let (stored, served) = watch::channel(None);
        let (sender, mut published) = watch::channel(unknown());
        tokio::spawn(async move { keep(&Client::new(Arc::new(Server(served))), &sender).await });
        assert!(published.wait_for(|published| published.doubt.is_some()).await.unwrap().doubt.as_ref().unwrap().contains("may not read"));
        stored.send_replace(Some(config_map("10.96.0.10", "required")));
        assert_eq!(published.wait_for(|published| published.doubt.is_none()).await.unwrap().network.encryption(), PodEncryption::Required);
    }
}
