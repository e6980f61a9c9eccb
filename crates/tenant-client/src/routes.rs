//! The typed calls for the account, clusters, node groups and backups. Lists return all their pages. Use [`Api::once`] for a POST that may be repeated.

use std::time::Duration;

use http::Method;
use serde_json::{Value, json};
use wheelhouse_tenant_types::offer::Offers;
use wheelhouse_tenant_types::url::with_query;
use wheelhouse_tenant_types::{
    ApiKey, ApiKeyRequest, Backup, Cluster, ClusterPatch, ClusterRequest, Credential, CredentialRequest, DeletedCluster, DiffQuery, ExportQuery,
    Import, ImportAttempt, ImportBatch, ImportReport, ImportRequest, ImportStart, MonthQuery, MonthlyUsage, NewApiKey, NewKubeconfig, NewNodeToken,
    NewTenant, NodeGroup, NodeGroupPatch, NodeGroupRequest, NodeTokenRequest, RestoreObjectsRequest, RestoreRequest, RestoredObjects, SettingValues,
    SignUp, Tenant, UndeleteRequest, UndoRequest, UpgradeRequest, UpgradeResult, Versions,
};
use wheelhouse_tenant_types::{CopyVolumesRequest, ExtendRequest, Maintenance, NetworkPaths, RestoreVolumesRequest, VolumeBackups, VolumeCopies};
use wheelhouse_tenant_types::{ReleasePlan, ReleaseRequest};

use crate::url::item;
use crate::{Api, ApiError, Download, Reply};

pub(crate) type One<T> = Result<Reply<T>, ApiError>;
pub(crate) type All<T> = Result<Vec<Reply<T>>, ApiError>;

const ACCOUNT: &str = "/v1/tenants/me";
pub(crate) const API_KEYS: &str = "/v1/api-keys";
const CLUSTERS: &str = "/v1/clusters";
const DELETED_CLUSTERS: &str = "/v1/deleted-clusters";

pub(crate) fn of_cluster(name: &str, rest: &str) -> Result<String, ApiError> {
    Ok(item(CLUSTERS, "cluster", name)? + rest)
}

fn of_group(cluster: &str, name: &str) -> Result<String, ApiError> {
    item(&of_cluster(cluster, "/node-groups")?, "node group", name)
}

/// The service and the account.
impl Api {
    /// Succeeds if the tenant API reaches the system cluster.
    pub async fn readyz(&self) -> Result<(), ApiError> {
        self.text("/readyz").await.map(drop)
    }

    pub async fn versions(&self) -> One<Versions> {
        self.read("/v1/versions").await
    }

    pub async fn providers(&self) -> One<Offers> {
        self.read("/v1/providers").await
    }

    pub async fn monthly_usage(&self, query: &MonthQuery) -> One<MonthlyUsage> {
        self.read(&with_query("/v1/usage", &query.pairs())).await
    }

    /// Needs no API key.
    pub async fn sign_up(&self, request: &SignUp) -> One<NewTenant> {
        self.create("/v1/tenants", request).await
    }

    pub async fn account(&self) -> One<Tenant> {
        self.read(ACCOUNT).await
    }

    pub async fn delete_account(&self) -> Result<(), ApiError> {
        self.delete(ACCOUNT).await
    }

    pub async fn create_api_key(&self, request: &ApiKeyRequest) -> One<NewApiKey> {
        self.create(API_KEYS, request).await
    }

    pub async fn api_keys(&self) -> All<ApiKey> {
        self.read_all(API_KEYS).await
    }

    pub async fn revoke_api_key(&self, id: &str) -> Result<(), ApiError> {
        self.delete(&item(API_KEYS, "API key", id)?).await
    }
}

/// Clusters and their credentials.
impl Api {
    pub async fn create_cluster(&self, request: &ClusterRequest) -> One<Cluster> {
        self.create(CLUSTERS, request).await
    }

    pub async fn clusters(&self) -> All<Cluster> {
        self.read_all(CLUSTERS).await
    }

    pub async fn cluster(&self, name: &str) -> One<Cluster> {
        self.read(&of_cluster(name, "")?).await
    }

    /// A name takes precedence over another cluster's ID.
    pub async fn cluster_by_name_or_id(&self, name_or_id: &str) -> One<Cluster> {
        match self.cluster(name_or_id).await {
            Err(error) if error.code() == 404 && name_or_id.starts_with("c-") => {
                self.clusters().await?.into_iter().find(|cluster| cluster.id == name_or_id).ok_or(error)
            }
            found => found,
        }
    }

    pub async fn patch_cluster(&self, name: &str, patch: &ClusterPatch) -> One<Cluster> {
        self.write(Method::PATCH, &of_cluster(name, "")?, patch).await
    }

    pub async fn cluster_settings(&self, name: &str) -> One<SettingValues> {
        self.read(&of_cluster(name, "/settings")?).await
    }

    /// Returns all settings.
    pub async fn patch_cluster_settings(&self, name: &str, changes: &SettingValues) -> One<SettingValues> {
        self.write(Method::PATCH, &of_cluster(name, "/settings")?, changes).await
    }

    /// Gives a cluster a new time to live.
    pub async fn extend_cluster(&self, name: &str, request: &ExtendRequest) -> One<Cluster> {
        self.create(&of_cluster(name, "/extend")?, request).await
    }

    /// What the cluster's next maintenance window will do, and what the last one did.
    pub async fn maintenance(&self, name: &str) -> One<Maintenance> {
        self.read(&of_cluster(name, "/maintenance")?).await
    }

    /// How the cluster's nodes reach each other, or one node each of the others.
    pub async fn paths(&self, cluster: &str, node: Option<&str>) -> One<NetworkPaths> {
        let query = Vec::from_iter(node.map(|node| ("node", node.to_owned())));
        self.read(&with_query(&of_cluster(cluster, "/paths")?, &query)).await
    }

    pub async fn delete_cluster(&self, name: &str) -> Result<(), ApiError> {
        self.delete(&of_cluster(name, "")?).await
    }

    /// `Api::follow` for a cluster.
    pub async fn follow_cluster(
        &self,
        name: &str,
        limit: Duration,
        what: &str,
        progress: impl FnMut(&Reply<Cluster>),
        done: impl Fn(Option<&Reply<Cluster>>) -> bool,
    ) -> Result<Option<Reply<Cluster>>, ApiError> {
        self.follow(&of_cluster(name, "")?, limit, what, progress, done).await
    }

    /// Checks and orders an upgrade. [`Api::follow_upgrade`] waits for it.
    pub async fn upgrade(&self, cluster: &str, request: &UpgradeRequest) -> One<UpgradeResult> {
        self.create(&of_cluster(cluster, "/upgrade")?, request).await
    }

    /// Checks and orders a rollback. [`Api::follow_upgrade`] waits for it.
    pub async fn rollback(&self, cluster: &str, request: &UpgradeRequest) -> One<UpgradeResult> {
        self.create(&of_cluster(cluster, "/rollback")?, request).await
    }

    pub async fn create_kubeconfig(&self, cluster: &str, request: &CredentialRequest) -> One<NewKubeconfig> {
        self.create(&of_cluster(cluster, "/kubeconfigs")?, request).await
    }

    pub async fn kubeconfigs(&self, cluster: &str) -> All<Credential> {
        self.read_all(&of_cluster(cluster, "/kubeconfigs")?).await
    }

    pub async fn revoke_kubeconfig(&self, cluster: &str, id: &str) -> Result<(), ApiError> {
        self.delete(&item(&of_cluster(cluster, "/kubeconfigs")?, "kubeconfig", id)?).await
    }

    pub async fn create_node_token(&self, cluster: &str, request: &NodeTokenRequest) -> One<NewNodeToken> {
        self.create(&of_cluster(cluster, "/node-tokens")?, request).await
    }

    pub async fn node_tokens(&self, cluster: &str) -> All<Credential> {
        self.read_all(&of_cluster(cluster, "/node-tokens")?).await
    }

    pub async fn revoke_node_token(&self, cluster: &str, id: &str) -> Result<(), ApiError> {
        self.delete(&item(&of_cluster(cluster, "/node-tokens")?, "node token", id)?).await
    }
}

/// Node groups.
impl Api {
    pub async fn create_node_group(&self, cluster: &str, request: &NodeGroupRequest) -> One<NodeGroup> {
        self.create(&of_cluster(cluster, "/node-groups")?, request).await
    }

    pub async fn node_groups(&self, cluster: &str) -> All<NodeGroup> {
        self.read_all(&of_cluster(cluster, "/node-groups")?).await
    }

    pub async fn node_group(&self, cluster: &str, name: &str) -> One<NodeGroup> {
        self.read(&of_group(cluster, name)?).await
    }

    pub async fn patch_node_group(&self, cluster: &str, name: &str, patch: &NodeGroupPatch) -> One<NodeGroup> {
        self.write(Method::PATCH, &of_group(cluster, name)?, patch).await
    }

    /// Replaces the machines that the group has now.
    pub async fn roll_node_group(&self, cluster: &str, name: &str) -> One<NodeGroup> {
        self.create(&format!("{}/roll", of_group(cluster, name)?), &json!({})).await
    }

    /// Keeps the machines that a roll has not replaced yet.
    pub async fn cancel_node_group_roll(&self, cluster: &str, name: &str) -> Result<(), ApiError> {
        self.delete(&format!("{}/roll", of_group(cluster, name)?)).await
    }

    pub async fn delete_node_group(&self, cluster: &str, name: &str) -> Result<(), ApiError> {
        self.delete(&of_group(cluster, name)?).await
    }

    /// `Api::follow` for a node group.
    pub async fn follow_node_group(
        &self,
        cluster: &str,
        name: &str,
        limit: Duration,
        what: &str,
        progress: impl FnMut(&Reply<NodeGroup>),
        done: impl Fn(Option<&Reply<NodeGroup>>) -> bool,
    ) -> Result<Option<Reply<NodeGroup>>, ApiError> {
        self.follow(&of_group(cluster, name)?, limit, what, progress, done).await
    }
}

/// Backups and imports.
impl Api {
    pub async fn backup(&self, cluster: &str) -> One<Backup> {
        self.read(&of_cluster(cluster, "/backup")?).await
    }

    /// The body is an [`Export`](wheelhouse_tenant_types::Export), which can be as large as the cluster.
    pub async fn export(&self, cluster: &str, query: &ExportQuery) -> Result<Download, ApiError> {
        self.download(&with_query(&of_cluster(cluster, "/backup/export")?, &query.pairs()), None).await
    }

    /// The body is a [`Diff`](wheelhouse_tenant_types::Diff), which can be as large as the cluster.
    pub async fn diff(&self, cluster: &str, query: &DiffQuery) -> Result<Download, ApiError> {
        self.download(&with_query(&of_cluster(cluster, "/backup/diff")?, &query.pairs()), None).await
    }

    pub async fn undo(&self, cluster: &str, request: &UndoRequest) -> One<RestoredObjects> {
        Reply::decode(self.download(&of_cluster(cluster, "/backup/undo")?, Some(&json!(request))).await?.json().await?)
    }

    pub async fn restore_objects(&self, cluster: &str, request: &RestoreObjectsRequest) -> One<RestoredObjects> {
        Reply::decode(self.download(&of_cluster(cluster, "/backup/restore-objects")?, Some(&json!(request))).await?.json().await?)
    }

    /// Like [`Api::restore_objects`], and the selected claims get the files of their last copies.
    pub async fn restore_volumes(&self, cluster: &str, request: &RestoreVolumesRequest) -> One<RestoredObjects> {
        Reply::decode(self.download(&of_cluster(cluster, "/backup/restore-volumes")?, Some(&json!(request))).await?.json().await?)
    }

    pub async fn volume_backups(&self, cluster: &str) -> One<VolumeBackups> {
        self.read(&of_cluster(cluster, "/backup/volumes")?).await
    }

    /// `claim` is `NAMESPACE/NAME`.
    pub async fn volume_copies(&self, cluster: &str, claim: &str) -> One<VolumeCopies> {
        let path = with_query(&of_cluster(cluster, "/backup/volume-copies")?, &[("claim", claim.to_owned())]);
        Reply::decode(self.download(&path, None).await?.json().await?)
    }

    /// Returns the claims whose copies it has ordered.
    pub async fn copy_volumes(&self, cluster: &str, request: &CopyVolumesRequest) -> One<VolumeBackups> {
        Reply::decode(self.download(&of_cluster(cluster, "/backup/volumes")?, Some(&json!(request))).await?.json().await?)
    }

    /// Starts a restore in place. [`Api::follow_restore`] waits for it.
    pub async fn restore(&self, cluster: &str, request: &RestoreRequest) -> One<Cluster> {
        self.create(&of_cluster(cluster, "/restore")?, request).await
    }

    pub async fn release_plan(&self, cluster: &str) -> One<ReleasePlan> {
        self.read(&of_cluster(cluster, "/release")?).await
    }

    pub async fn release(&self, cluster: &str, request: &ReleaseRequest) -> One<Cluster> {
        self.create(&of_cluster(cluster, "/release")?, request).await
    }

    pub async fn deleted_clusters(&self) -> All<DeletedCluster> {
        self.read_all(DELETED_CLUSTERS).await
    }

    pub async fn undelete(&self, id: &str, request: &UndeleteRequest) -> One<Cluster> {
        self.create(&(item(DELETED_CLUSTERS, "deleted cluster", id)? + "/undelete"), request).await
    }

    pub async fn create_import(&self, request: &ImportRequest) -> One<Import> {
        self.create("/v1/imports", request).await
    }

    pub async fn start_import(&self, cluster: &str, request: &ImportStart) -> One<ImportAttempt> {
        self.create(&of_cluster(cluster, "/import/start")?, request).await
    }

    pub async fn import_objects(&self, cluster: &str, batch: &ImportBatch) -> One<ImportReport> {
        self.create(&of_cluster(cluster, "/import/objects")?, batch).await
    }

    pub async fn finish_import(&self, cluster: &str, attempt: &ImportAttempt) -> Result<(), ApiError> {
        self.create::<Value>(&of_cluster(cluster, "/import/finish")?, attempt).await.map(drop)
    }
}
