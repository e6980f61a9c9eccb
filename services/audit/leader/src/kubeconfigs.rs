//! Warns an account a week before one of a cluster's kubeconfigs expires.
//!
//! Only the cluster stores its kubeconfigs, so the fleet cannot watch them as it does API keys. The
//! leader remembers them while its store is unloaded, and the ledger has those that were announced.

use std::collections::BTreeSet;
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use wheelhouse_access::authn::credential::{SECRET_PREFIX, SECRET_TYPE};
use wheelhouse_archive::ArchiveError;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::time::{api_time, timestamp};
use wheelhouse_mvcc::{KeyRange, KeyValue};
use wheelhouse_objects::stored;

use crate::notify::Occurrence;
use crate::{Leading, Owner};

/// Well below the hour after which an idle store unloads.
const INTERVAL: Duration = Duration::from_secs(600);
const WARNING: Duration = Duration::from_secs(7 * 86_400);

/// A kubeconfig that lives for a day or less is meant to expire.
const SHORT_LIFE: Duration = Duration::from_secs(86_400);

/// Bounds the memory and the ledger. Those that expire first are kept.
const MAX_WATCHED: usize = 256;
const MAX_NAMED: usize = 5;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Kubeconfig {
    expires: Timestamp,
    id: String,
}

impl Leading {
    /// Runs until it is dropped.
    pub(super) async fn warn_of_kubeconfigs(&self) {
        let mut watched = Vec::new();
        loop {
            let now = self.host.now();
            if let Some(state) = self.replica.store.snapshot_if_loaded() {
                let secrets = KeyRange::prefix(format!("/registry/core/secrets/kube-system/{SECRET_PREFIX}"));
                let sorted: BTreeSet<_> = state.records(&secrets).filter_map(|record| Kubeconfig::long_lived(record)).collect();
                watched = sorted.into_iter().filter(|kubeconfig| now < kubeconfig.expires).take(MAX_WATCHED).collect();
            }
            let due: Vec<&Kubeconfig> = watched.iter().filter(|kubeconfig| (now..=now.plus(WARNING)).contains(&kubeconfig.expires)).collect();
            if !due.is_empty()
                && let Err(error) = Box::pin(self.announce_expiry(&due)).await
            {
                tracing::info!(cluster = %self.replica.id.cluster, %error, "failed to announce expiring kubeconfigs; retrying");
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    async fn announce_expiry(&self, due: &[&Kubeconfig]) -> Result<(), ArchiveError> {
        let announced = self.ledger().await?.expiring;
        let mut new: Vec<String> = due.iter().filter(|one| !announced.contains(&one.id)).map(|one| one.describe()).collect();
        if new.is_empty() {
            return Ok(());
        }
        if new.len() > MAX_NAMED {
            let rest = new.split_off(MAX_NAMED).len();
            new.push(format!("and {rest} more within a week"));
        }
        let subject = self.subject(Owner::Cluster);
        self.host.notices.raise(Occurrence::KubeconfigExpiring, subject.account(), subject.cluster.as_deref().unwrap_or_default(), new.join(", "));
        self.edit_ledger(|ledger| ledger.expiring = due.iter().map(|one| one.id.clone()).collect()).await.map(drop)
    }
}

impl Kubeconfig {
    fn long_lived(record: &KeyValue) -> Option<Self> {
        let secret: Secret = serde_json::from_value(stored::decode(&record.value, "v1", "Secret", 0).ok()?).ok()?;
        let expires = wheelhouse_meta::time::parse(std::str::from_utf8(&secret.data.as_ref()?.get("expires")?.0).ok()?)?;
        let life = expires.since(timestamp(secret.metadata.creation_timestamp.as_ref()?));
        let id = secret.metadata.name?.strip_prefix(SECRET_PREFIX)?.to_owned();
        (secret.type_.as_deref() == Some(SECRET_TYPE) && life > SHORT_LIFE).then_some(Self { expires, id })
    }

    fn describe(&self) -> String {
        format!("kubeconfig {} expires at {}", self.id, api_time(self.expires).0)
    }
}
