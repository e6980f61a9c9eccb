//! The typed calls for audit logs and a cluster's audit policy.

use http::Method;
use wheelhouse_tenant_types::url::with_query;
use wheelhouse_tenant_types::{AuditPage, AuditPolicy, AuditPolicyRequest, AuditQuery};

use crate::routes::{One, of_cluster};
use crate::{Api, ApiError};

const POLICY: &str = "/audit-policy";

impl Api {
    /// One page of a cluster's log, or of the account's if `cluster` is `None`.
    pub async fn audit(&self, cluster: Option<&str>, query: &AuditQuery) -> Result<AuditPage, ApiError> {
        let path = cluster.map_or_else(|| Ok("/v1/audit".to_owned()), |cluster| of_cluster(cluster, "/audit"))?;
        let text = self.text(&with_query(&path, &query.pairs())).await?;
        serde_json::from_str(&text).map_err(|error| ApiError::Answer(format!("the response is not a page of events: {error}")))
    }

    pub async fn audit_policy(&self, cluster: &str) -> One<AuditPolicy> {
        self.read(&of_cluster(cluster, POLICY)?).await
    }

    pub async fn set_audit_policy(&self, cluster: &str, request: &AuditPolicyRequest) -> One<AuditPolicy> {
        self.write(Method::PUT, &of_cluster(cluster, POLICY)?, request).await
    }

    /// Returns the cluster to the default policy, and turns `strict` off.
    pub async fn reset_audit_policy(&self, cluster: &str) -> Result<(), ApiError> {
        self.delete(&of_cluster(cluster, POLICY)?).await
    }
}
