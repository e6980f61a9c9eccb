//! A second archive in a bucket of the tenant's, which it can read without this service.
//!
//! The tenant orders it with a Secret in its cluster. The copy has keys of its own, escrowed for the tenant's recovery key, and none of the cluster's
//! CAs. Restores do not read it, so nothing that the tenant puts there reaches a store.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use wheelhouse_archive::{Archive, ArchiveError, Archiver, Bucket, Escrow, TenantBucket};
use wheelhouse_base::ClusterId;
use wheelhouse_kinds::fleet::cluster::backup::OriginKind;
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_mvcc::KeyValue;
use wheelhouse_objects::stored;
use wheelhouse_pki::SealingKey;

use crate::{Backups, ReplicaBackup, keys};

pub const SECRET_KEY: &str = "/registry/core/secrets/kube-system/wheelhouse-backup-bucket";

const PAUSED: &str = "not written while the recovered cluster is held";

/// Between two clients, however fast the Secret changes. Building one reads the system's certificates.
const REOPEN_PAUSE: Duration = Duration::from_secs(1);

/// Between attempts to read who owns a bucket that does not answer.
const FOLLOW_RETRY: Duration = Duration::from_secs(30);

/// What the tenant's recovery key opens.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CopyKeys {
    pub archive_keys: Vec<[u8; 32]>,
}

/// Archives as the Secret says, until it is dropped.
pub async fn run(backups: &Backups, backup: &ReplicaBackup) {
    let replica = &backup.replica;
    let mut orders = replica.orders();
    loop {
        let state = replica.store.snapshot();
        let (secret, revision) = (state.get(SECRET_KEY.as_bytes()).cloned(), state.revision());
        drop(state);
        let paused = is_paused(&orders.borrow_and_update());
        let opened = secret.map(|secret| if paused { Err(PAUSED.to_owned()) } else { open(backups, backup, &secret) });
        *backup.copy.lock() = opened.clone().map(|opened| opened.map(|(archiver, _)| archiver));
        let is_recovered = orders.borrow().origin.as_ref().is_some_and(|origin| origin.kind == OriginKind::Recovery);
        let archiving = async {
            if let Some(Ok((archiver, bucket))) = &opened {
                let following = async {
                    while is_recovered && follow_new_ca(bucket, &backups.service, &replica.id.cluster).await.is_err() {
                        tokio::time::sleep(FOLLOW_RETRY).await;
                    }
                };
                Box::pin(async { tokio::join!(archiver.run(), following) }).await;
            }
            std::future::pending().await
        };
        tokio::select! {
            () = archiving => {}
            () = async { drop(orders.wait_for(|orders| is_paused(orders) != paused).await) } => {}
            () = keys::changed(&*replica.store, SECRET_KEY, revision) => tokio::time::sleep(REOPEN_PAUSE).await,
        }
    }
}

/// After `--new-ca`, the bucket still names the old CA as its owner. One with this cluster's archive cannot be another service's.
async fn follow_new_ca(bucket: &Bucket, service: &str, cluster: &ClusterId) -> Result<(), ArchiveError> {
    if bucket.owner().await?.is_some_and(|owner| owner != service) && bucket.clusters().await?.contains(cluster) {
        bucket.transfer_to(service).await?;
    }
    Ok(())
}

/// A rehearsal holds the clusters that it recovers. They have the ids of the real ones, whose copies they would take over.
fn is_paused(orders: &ReplicaSpec) -> bool {
    orders.held && orders.origin.as_ref().is_some_and(|origin| origin.kind == OriginKind::Recovery)
}

fn open(backups: &Backups, backup: &ReplicaBackup, secret: &KeyValue) -> Result<(Arc<Archiver>, Bucket), String> {
    let secret = stored::decode(&secret.value, "v1", "Secret", 0).map_err(|error| error.to_string())?;
    let [url, region, endpoint, access_key_id, secret_access_key, recipient] =
        ["url", "region", "endpoint", "accessKeyID", "secretAccessKey", "recoveryPublicKey"].map(|field| {
            let bytes = STANDARD.decode(secret["data"][field].as_str().unwrap_or_default()).unwrap_or_default();
            // Values that come from files end with a line break.
            wheelhouse_base::text::decode_lossy(&bytes).trim().to_owned()
        });
    let recipient = recipient.parse().map_err(|error| format!("recoveryPublicKey: {error}"))?;
    let named =
        TenantBucket { url: &url, region: &region, endpoint: &endpoint, access_key_id: &access_key_id, secret_access_key: &secret_access_key };
    let bucket = named.open(&backups.tenant_endpoints, backups.runtime.clone()).map_err(|error| error.to_string())?;

    let replica = &backup.replica;
    let derive = |key: [u8; 32]| *SealingKey::from_bytes(&key).expect("the key has 32 bytes").derive("the tenant's copy").as_bytes();
    let copy_keys = CopyKeys { archive_keys: replica.bundle.archive_keys().into_iter().map(derive).collect() };
    let uplink = backups.tenant_uplink.for_tenant(&replica.orders().borrow().cluster_ref.namespace);
    let archive = Archive::new(bucket.clone().sharing(uplink), replica.id.cluster.clone(), &copy_keys.archive_keys);
    let escrow = Escrow { service: backups.service.clone(), recipient, secrets: Box::new(move || keys::encode(&copy_keys).to_vec().into()) };
    Ok((Arc::new(backups.archiver(backup, archive.charged_to(replica.server.cpu().clone(), replica.server.metrics()), escrow)), bucket))
}
