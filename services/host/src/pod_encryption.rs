//! Lowers the encryption that is published to a cluster's nodes, once the system cluster confirms this replica's setting.
//!
//! A host that was off or cut off may lead the cluster with old settings. Without the confirmation it would turn encryption off.

use std::time::Duration;

use anyhow::ensure;
use serde_json::Value;
use wheelhouse_apiserver::bootstrap::published_encryption;
use wheelhouse_base::Backoff;
use wheelhouse_client::{Client, Identity};
use wheelhouse_kinds::fleet::cluster::settings::table::POD_ENCRYPTION;
use wheelhouse_kinds::fleet::cluster::settings::{ClusterSettings, PodEncryption};
use wheelhouse_kinds::fleet::{ControlPlaneReplica, GROUP, SYSTEM_NAMESPACE, VERSION};

use crate::replica::Replica;

const RETRY: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(15) };

/// Runs until it is dropped. `client` makes a client of the cluster that is fenced to this leadership.
pub(crate) async fn lower_when_confirmed(client: impl Fn() -> Client, system: &Client, replica: &Replica) {
    let mut settings = replica.settings.subscribe();
    let name = ControlPlaneReplica::object_name(&replica.id.cluster, replica.id.replica);
    loop {
        let (wanted, mut failures) = (settings.borrow_and_update().read(&POD_ENCRYPTION), 0);
        let lowering = async {
            // Boxed, so that an idle leader does not hold its state.
            while let Err(error) = Box::pin(lower(client(), system, &name, wanted)).await {
                tracing::info!(cluster = %replica.id.cluster, error = format!("{error:#}"), "failed to publish podEncryption; retrying");
                tokio::time::sleep(RETRY.delay(failures)).await;
                failures += 1;
            }
            std::future::pending().await
        };
        tokio::select! {
            () = lowering => {}
            true = async { settings.wait_for(|settings| settings.read(&POD_ENCRYPTION) != wanted).await.is_ok() } => {}
        }
    }
}

/// `replica` names this replica's object in the system cluster.
async fn lower(client: Client, system: &Client, replica: &str, wanted: PodEncryption) -> anyhow::Result<()> {
    let client = client.identity(Identity::loopback()).user_agent("wheelhouse-host");
    let published = published_encryption(&client).await?;
    if published.encryption <= wanted {
        return Ok(());
    }
    let ordered: Value = system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE).get(replica).await?;
    ensure!(ClusterSettings::annotated_in(&ordered).read(&POD_ENCRYPTION) == wanted, "this host has not received the latest setting yet");
    Ok(published.lower(&client, wanted).await?)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bytes::Bytes;
    use http::{Method, Request, Response};
    use parking_lot::Mutex;
    use serde_json::json;
    use wheelhouse_client::{ResponseBody, Transport, TransportError, full_body};

    use super::*;

    /// Serves one object, or is unreachable without one. It records the patches.
    struct OneObject(Option<Value>, Mutex<Vec<Value>>);

    #[async_trait::async_trait]
    impl Transport for OneObject {
        async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            self.1.lock().extend((request.method() == Method::PATCH).then(|| serde_json::from_slice(request.body()).unwrap()));
            Ok(Response::new(full_body(self.0.as_ref().ok_or(TransportError::Stopped)?.to_string())))
        }
    }

    /// The patches of a leader whose own setting is `off`, if nodes have `required` and the system cluster has `ordered`.
    async fn patches(ordered: Option<&str>) -> Vec<Value> {
        let published = json!({"metadata": {"resourceVersion": "7"}, "data": {"podEncryption": "required"}});
        let replica = ordered.map(|value| json!({"metadata": {"annotations": {"settings.fleet.wheelhouse.dev/podEncryption": value}}}));
        let [cluster, system] = [Some(published), replica].map(|object| Arc::new(OneObject(object, Mutex::default())));
        let lowered = lower(Client::new(cluster.clone()), &Client::new(system), "replica", PodEncryption::Off).await;
        let patches = cluster.1.lock().clone();
        assert_eq!(lowered.is_err(), patches.is_empty(), "an unconfirmed setting is tried again");
        patches
    }

    #[tokio::test]
    async fn a_leader_lowers_encryption_only_if_the_system_cluster_confirms_its_setting() {
        for ordered in [Some("required"), Some("preferred"), None] {
            assert_eq!(patches(ordered).await, [Value::Null; 0], "{ordered:?}");
        }
        assert_eq!(patches(Some("off")).await, [json!({"metadata": {"resourceVersion": "7"}, "data": {"podEncryption": null}})]);
    }
}
