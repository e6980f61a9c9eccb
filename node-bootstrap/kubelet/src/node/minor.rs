//! The Kubernetes minor that this node runs as: the cluster's, or the nearest one that this build knows.
//!
//! The node reads `/version` every minute, and at once when a pod needs a gate that is off. The result goes into the node's facts, so an upgrade
//! or a rollback restarts nothing. Until the API answers, the node runs the pods that it has as 1.36, and reports no status.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::Notify;
use tokio::time::Instant;
use wheelhouse_client::{Client, ClientError};
use wheelhouse_schema::Minor;

use super::heartbeat::answered;
use crate::spec::NodeFacts;

const PERIOD: Duration = Duration::from_secs(60);
/// Between two reads at least, whether one failed or pods keep asking.
const RETRY: Duration = Duration::from_secs(1);

/// The 36 of the cluster's `v1.36`. `None` if the API does not tell this client.
pub async fn of_cluster(client: &Client) -> Result<Option<u32>, ClientError> {
    match answered(client.read::<Value>("/version")).await {
        Ok(version) => Ok(version["gitVersion"].as_str().and_then(wheelhouse_schema::minor_number)),
        Err(error) if matches!(error.code(), 403 | 404) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Keeps [`NodeFacts::minor`] up to date.
#[derive(Default)]
pub struct ClusterMinor {
    pub facts: Arc<ArcSwap<NodeFacts>>,
    /// When the last read began that the API answered.
    read_at: Mutex<Option<Instant>>,
    wanted: Notify,
}

impl ClusterMinor {
    pub fn get(&self) -> Minor {
        self.facts.load().minor
    }

    /// Whether the minor was read after `since`. If not, a read starts.
    pub fn confirm(&self, since: Instant) -> bool {
        let is_fresh = self.read_at.lock().is_some_and(|at| at >= since);
        if !is_fresh {
            self.wanted.notify_one();
        }
        is_fresh
    }

    /// Retries until the API answers. Returns whether the minor changed.
    pub(super) async fn read(&self, client: &Client) -> bool {
        loop {
            let began = Instant::now();
            match of_cluster(client).await {
                Ok(number) => {
                    let changed = number.is_some_and(|number| self.set(number));
                    *self.read_at.lock() = Some(began);
                    return changed;
                }
                Err(error) => tracing::debug!(error = &error as &dyn std::error::Error, "failed to read the cluster's version; retrying"),
            }
            tokio::time::sleep(RETRY).await;
        }
    }

    /// Never returns. Notifies `changed` of each new minor.
    pub(super) async fn follow(&self, client: &Client, changed: &Notify) {
        loop {
            tokio::time::sleep(RETRY).await;
            let _ = tokio::time::timeout(PERIOD - RETRY, self.wanted.notified()).await;
            if self.read(client).await {
                changed.notify_one();
            }
        }
    }

    fn set(&self, cluster: u32) -> bool {
        let minor = Minor::nearest(cluster);
        if minor == self.get() {
            return false;
        }
        tracing::info!(version = %minor, "following the cluster's Kubernetes version");
        self.facts.rcu(|facts| NodeFacts { minor, ..NodeFacts::clone(facts) });
        true
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use http::{Request, Response};
    use serde_json::json;
    use tokio::time::sleep;
    use wheelhouse_client::{ResponseBody, Transport, TransportError, full_body};

    use super::*;

    /// Has a version, or is unreachable.
    struct Api(Mutex<Option<&'static str>>);

    #[async_trait::async_trait]
    impl Transport for Api {
        async fn send(&self, _: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            let version = self.0.lock().ok_or(TransportError::Stopped)?;
            Ok(Response::new(full_body(json!({"gitVersion": version}).to_string())))
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_node_follows_within_a_minute_or_when_a_pod_asks() {
        let api = Arc::new(Api(Mutex::new(Some("v1.35.6"))));
        let (client, minor, changed) = (Client::new(Arc::clone(&api) as Arc<dyn Transport>), ClusterMinor::default(), Notify::new());
        let serve = |version| *api.0.lock() = version;
        assert!(minor.read(&client).await);
        let steps = async {
            serve(Some("v1.36.2"));
            sleep(PERIOD - RETRY / 2).await;
            assert_eq!(minor.get().name(), "v1.35");
            sleep(RETRY).await;
            assert_eq!(minor.get().name(), "v1.36");

            serve(None);
            let seen = Instant::now();
            assert!(!minor.confirm(seen));
            sleep(RETRY * 5).await;
            assert_eq!((minor.confirm(seen), minor.get().name()), (false, "v1.36"), "a failed read confirms nothing");
            serve(Some("v1.99.0"));
            sleep(RETRY).await;
            assert_eq!((minor.confirm(seen), minor.get()), (true, Minor::NEWEST));
        };
        tokio::select! {
            () = minor.follow(&client, &changed) => unreachable!("it never returns"),
            () = steps => {}
        }
    }
}
