//! Follows the ConfigMap `kube-system/wheelhouse-dns`. An invalid version gets a warning event, and the last valid one stays in force.
//!
//! The shared informer lists across all namespaces, but a node may read only this one ConfigMap.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::Value;
use wheelhouse_base::{Backoff, SystemClock};
use wheelhouse_client::events::EventRecorder;
use wheelhouse_client::{Client, ClientError};
use wheelhouse_kinds::plan::{EventNote, EventType};
use wheelhouse_kinds::typed;

use crate::forwarding::Forwarding;
use crate::server::Server;

const NAMESPACE: &str = "kube-system";
const NAME: &str = "wheelhouse-dns";

const RETRY: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(30) };

pub struct Follower<'a> {
    client: Client,
    server: &'a Server,
    own: &'a [IpAddr],
    recorder: EventRecorder,
    /// The resourceVersion that was last reported as invalid.
    reported: Option<String>,
}

impl<'a> Follower<'a> {
    /// `own` are the cluster's DNS addresses.
    pub fn new(client: Client, server: &'a Server, own: &'a [IpAddr]) -> Self {
        let recorder = EventRecorder::new(client.clone(), "wheelhouse-dns", Arc::new(SystemClock));
        Self { client, server, own, recorder, reported: None }
    }

    /// Runs until it is dropped.
    pub async fn run(mut self) {
        let mut delay = RETRY.first;
        loop {
            match self.list_and_watch().await {
                Ok(()) => delay = RETRY.first,
                Err(error) => {
                    self.server.zone.write().is_configured = true;
                    if delay == RETRY.first {
                        tracing::info!(%error, config_map = NAME, "failed to watch the DNS configuration; retrying");
                    }
                    delay = RETRY.after(delay);
                }
            }
            // All nodes lose their watch at the same moment.
            tokio::time::sleep(delay.mul_f64(rand::random_range(0.5..1.0))).await;
        }
    }

    /// Returns when the watch ends.
    async fn list_and_watch(&mut self) -> Result<(), ClientError> {
        let client = self.client.clone();
        let mut watcher = client.api("", "v1", "configmaps", NAMESPACE).watch_one(NAME).await?;
        self.apply(watcher.first.as_ref()).await;
        self.server.zone.write().is_configured = true;
        while let Some(object) = watcher.next().await {
            self.apply(object.as_ref()).await;
        }
        Ok(())
    }

    async fn apply(&mut self, object: Option<&Value>) {
        let map: ConfigMap = object.and_then(|object| typed::from_value(object).ok()).unwrap_or_default();
        let error = match Forwarding::parse(&map.data.unwrap_or_default(), self.server.origin.name(), self.own) {
            Ok(forwarding) => return self.server.set_forwarding(forwarding),
            Err(error) => error,
        };
        if self.reported == map.metadata.resource_version {
            return;
        }
        tracing::warn!(%error, config_map = NAME, "ignored an invalid DNS configuration");
        let message = format!("{error}. Nodes keep their previous DNS configuration.");
        let note = EventNote::about::<ConfigMap>(&map.metadata, EventType::Warning, "InvalidDNSConfig", &message);
        if self.recorder.record(&note).await.is_ok() {
            self.reported = map.metadata.resource_version;
        }
    }
}
