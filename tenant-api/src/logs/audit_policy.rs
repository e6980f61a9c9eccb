//! A cluster's audit policy. It is an object of the system cluster, named by the cluster's id, and only owners change it.

use axum::Json;
use axum::http::StatusCode;
use wheelhouse_access::audit::Policy;
use wheelhouse_kinds::fleet::audit_policy::{AuditPolicySpec, PLURAL};
use wheelhouse_kinds::fleet::{AuditPolicy as Stored, Cluster};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_tenant_types::{AuditPolicy, AuditPolicyRequest};

use crate::auth::Caller;
use crate::clusters::{OnCluster, WRITE_ATTEMPTS};
use crate::pages::Sent;
use crate::problem::Problem;
use crate::record;
use crate::state::App;

const WHAT: &str = "audit policy";

async fn stored(caller: &Caller, cluster: &Cluster) -> Result<Option<Stored>, Problem> {
    caller.objects(PLURAL).find(cluster.cluster_id().as_str()).await.map_err(|error| Problem::from_client(WHAT, cluster.name(), &error))
}

fn public(spec: AuditPolicySpec) -> AuditPolicy {
    AuditPolicy { custom: spec.policy.is_some(), policy: spec.policy.unwrap_or_else(Policy::default_document), strict: spec.strict }
}

pub(crate) async fn read(caller: &Caller, cluster: &Cluster) -> Result<AuditPolicy, Problem> {
    Ok(public(stored(caller, cluster).await?.map(|stored| stored.spec).unwrap_or_default()))
}

/// Replaces the policy and `strict`. The default of both is stored as no object.
pub(crate) async fn set(app: &App, caller: &Caller, cluster: &Cluster, request: AuditPolicyRequest) -> Result<AuditPolicy, Problem> {
    if let Some(document) = &request.policy {
        Policy::parse(document).map_err(|error| Problem::invalid("policy", error.to_string()))?;
    }
    let (id, spec) = (cluster.cluster_id(), AuditPolicySpec { policy: request.policy, strict: request.strict });
    let is_default = spec == AuditPolicySpec::default();
    let mut attempt = 1;
    loop {
        let old = stored(caller, cluster).await?;
        let before = old.as_ref().map(|old| old.spec.clone()).unwrap_or_default();
        if before == spec {
            return Ok(public(spec));
        }
        if spec.strict {
            super::audit::require_logs(app, caller).await?;
        }
        // Conditional, so that the recorded difference is the one that was made.
        let written = match old {
            None => caller.objects(PLURAL).create::<Stored>(&Stored::of(caller.id(), &id, spec.clone())).await.map(drop),
            Some(old) if is_default => {
                let options = DeleteOptions { resource_version: old.metadata.resource_version, ..DeleteOptions::default() };
                caller.objects(PLURAL).delete(id.as_str(), &options).await.map(drop)
            }
            Some(mut old) => {
                old.spec = spec.clone();
                caller.objects(PLURAL).update::<Stored>(id.as_str(), "", &old).await.map(drop)
            }
        };
        match written {
            Err(error) if matches!(error.code(), 404 | 409) && attempt < WRITE_ATTEMPTS => attempt += 1,
            Err(error) => return Err(Problem::from_client(WHAT, cluster.name(), &error)),
            Ok(()) => {
                let after = public(spec);
                record::difference("audit", &public(before), &after);
                record::access_changed();
                return Ok(after);
            }
        }
    }
}

/// `GET /v1/clusters/{name}/audit-policy`
pub async fn get(OnCluster(_, caller, cluster): OnCluster) -> Result<Json<AuditPolicy>, Problem> {
    read(&caller, &cluster).await.map(Json)
}

/// `PUT /v1/clusters/{name}/audit-policy`
pub async fn put(OnCluster(app, caller, cluster): OnCluster, sent: Sent<AuditPolicyRequest>) -> Result<Json<AuditPolicy>, Problem> {
    set(&app, &caller, &cluster, sent.read()?).await.map(Json)
}

/// `DELETE /v1/clusters/{name}/audit-policy`
pub async fn delete(OnCluster(app, caller, cluster): OnCluster) -> Result<StatusCode, Problem> {
    set(&app, &caller, &cluster, AuditPolicyRequest::default()).await.map(|_| StatusCode::NO_CONTENT)
}
