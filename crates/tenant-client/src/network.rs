//! The calls for the mesh and for dual-stack clusters.

use wheelhouse_tenant_types::{Import, NetworkPaths, NewImportRequest};

use crate::Api;
use crate::routes::{One, of_cluster};
use crate::url::with_query;

impl Api {
    /// How the cluster's nodes reach each other, or one node each of the others.
    pub async fn paths(&self, cluster: &str, node: Option<&str>) -> One<NetworkPaths> {
        let query = Vec::from_iter(node.map(|node| ("node", node.to_owned())));
        self.read(&with_query(&of_cluster(cluster, "/paths")?, &query)).await
    }

    /// [`Api::create_import`] with the IPv6 ranges of a dual-stack source.
    pub async fn create_dual_stack_import(&self, request: &NewImportRequest) -> One<Import> {
        self.create("/v1/imports", request).await
    }
}
