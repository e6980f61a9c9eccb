//! Lowers the encryption that a cluster's nodes are told, once the system cluster confirms this replica's setting.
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
    loop {
        let (wanted, mut failures) = (settings.borrow_and_update().read(&POD_ENCRYPTION), 0);
        let lowering = async {
            // Boxed, so that an idle leader does not hold its state.
            while let Err(error) = Box::pin(lower(client(), system, replica, wanted)).await {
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

async fn lower(client: Client, system: &Client, replica: &Replica, wanted: PodEncryption) -> anyhow::Result<()> {
    let client = client.identity(Identity::loopback()).user_agent("wheelhouse-host");
    let published = published_encryption(&client).await?;
    if published.encryption <= wanted {
        return Ok(());
    }
    let name = ControlPlaneReplica::object_name(&replica.id.cluster, replica.id.replica);
    let ordered: Value = system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE).get(&name).await?;
    ensure!(ClusterSettings::annotated_in(&ordered).read(&POD_ENCRYPTION) == wanted, "this host has not received the latest setting yet");
    Ok(published.lower(&client, wanted).await?)
}
