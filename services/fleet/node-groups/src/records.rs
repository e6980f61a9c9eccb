//! The groups themselves, in the system control plane.

use std::time::Duration;

use async_trait::async_trait;
use serde_json::{Value, json};
use wheelhouse_base::ClusterId;
use wheelhouse_client::{Api, Client, ClientError, ListOptions, PatchKind};
use wheelhouse_kinds::fleet::node_group::{FINALIZER, NodeGroupStatus};
use wheelhouse_kinds::fleet::{self, NodeGroup};
use wheelhouse_kinds::view::Key;
use wheelhouse_tenant_types::provider_grants::{self, Grants};

/// Objects per page of a list.
const PAGE: u32 = 500;
/// Between attempts to read the service's identity.
const RETRY: Duration = Duration::from_secs(5);

#[async_trait]
pub trait Records: Send + Sync + 'static {
    /// All groups of a provider, read so that no acknowledged write is missing.
    async fn of_provider(&self, provider: &str) -> Result<Vec<NodeGroup>, ClientError>;
    async fn find(&self, key: &Key) -> Result<Option<NodeGroup>, ClientError>;
    /// Also stores the annotations of `group`. Loses with a conflict if anybody has written the group since it was read.
    async fn write_status(&self, group: &NodeGroup, status: &NodeGroupStatus) -> Result<(), ClientError>;
    /// Puts the finalizer on or takes it off, on the same condition.
    async fn hold(&self, group: &NodeGroup, on: bool) -> Result<(), ClientError>;
    /// Which accounts may use which providers.
    async fn grants(&self) -> Result<Grants, ClientError>;
}

/// Through the API.
pub struct SystemRecords {
    pub system: Client,
}

impl SystemRecords {
    /// The service's identity: the uid of the system cluster's own object, which a recovery keeps.
    pub async fn identity(&self) -> Result<String, ClientError> {
        let clusters = self.system.api(fleet::GROUP, fleet::VERSION, "clusters", fleet::SYSTEM_NAMESPACE);
        let system: fleet::Cluster = clusters.get(ClusterId::SYSTEM).await?;
        Ok(system.uid().to_owned())
    }

    /// Waits for the identity, because a controller may start before the service.
    pub async fn await_identity(&self) -> String {
        loop {
            match self.identity().await {
                Ok(identity) => return identity,
                Err(error) => tracing::warn!(%error, "failed to read the service's identity; retrying"),
            }
            tokio::time::sleep(RETRY).await;
        }
    }

    fn groups(&self, namespace: &str) -> Api<'_> {
        self.system.api(fleet::GROUP, fleet::VERSION, "nodegroups", namespace)
    }
}

#[async_trait]
impl Records for SystemRecords {
    async fn of_provider(&self, provider: &str) -> Result<Vec<NodeGroup>, ClientError> {
        let field_selector = format!("spec.provider={provider}");
        let mut options = ListOptions { limit: PAGE, field_selector, ..ListOptions::default() };
        let mut all = Vec::new();
        loop {
            let mut page: Value = self.groups("").list(&options).await?;
            // An object that does not decode would make its machines look like nobody's.
            let items: Vec<NodeGroup> = serde_json::from_value(page["items"].take()).map_err(|source| ClientError::Decode {
                method: http::Method::GET,
                path: "nodegroups".into(),
                source,
            })?;
            all.extend(items);
            match page["metadata"]["continue"].as_str() {
                Some(token) if !token.is_empty() => options.continue_token = token.to_owned(),
                _ => return Ok(all),
            }
        }
    }

    async fn find(&self, key: &Key) -> Result<Option<NodeGroup>, ClientError> {
        self.groups(&key.namespace).find(&key.name).await
    }

    async fn write_status(&self, group: &NodeGroup, status: &NodeGroupStatus) -> Result<(), ClientError> {
        let mut object = group.clone();
        object.status = Some(status.clone());
        self.groups(group.namespace()).update::<Value>(group.name(), "status", &object).await.map(drop)
    }

    async fn hold(&self, group: &NodeGroup, on: bool) -> Result<(), ClientError> {
        let mut finalizers = group.metadata.finalizers.clone().unwrap_or_default();
        finalizers.retain(|finalizer| finalizer != FINALIZER);
        if on {
            finalizers.push(FINALIZER.to_owned());
        }
        let patch = json!({"metadata": {"resourceVersion": group.metadata.resource_version, "finalizers": finalizers}});
        self.groups(group.namespace()).patch::<Value>(group.name(), "", PatchKind::Merge, "", &patch).await.map(drop)
    }

    async fn grants(&self) -> Result<Grants, ClientError> {
        let record = self.system.api("", "v1", "configmaps", fleet::SYSTEM_NAMESPACE).get(provider_grants::NAME).await?;
        Ok(Grants::of(Some(&record)))
    }
}
