//! Ends the hold of a clone, and lists what that starts.
//!
//! The clone's CronJobs and unfinished Jobs were suspended when it was loaded, so a release needs nothing from the cluster unless it resumes them.

use axum::Json;
use serde_json::{Value, json};
use wheelhouse_client::PatchKind;
use wheelhouse_kinds::batch::SUSPENDED_BY_CLONE;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_meta::object::Object;
use wheelhouse_meta::uri::escape;
use wheelhouse_tenant_types::{Cluster as PublicCluster, ReleaseItem, ReleasePlan, ReleaseRequest};

use crate::auth::Caller;
use crate::cluster_access::reader::ClusterReader;
use crate::cluster_access::{bundle, client_as};
use crate::clusters::{self, OnCluster, public};
use crate::pages::Sent;
use crate::problem::Problem;
use crate::record;
use crate::state::App;

/// The kinds that a hold keeps from acting, with their paths.
const KINDS: [(&str, &str); 10] = [
    ("CronJob", "/apis/batch/v1/cronjobs"),
    ("Job", "/apis/batch/v1/jobs"),
    ("Deployment", "/apis/apps/v1/deployments"),
    ("StatefulSet", "/apis/apps/v1/statefulsets"),
    ("DaemonSet", "/apis/apps/v1/daemonsets"),
    ("ReplicaSet", "/apis/apps/v1/replicasets"),
    ("ReplicationController", "/api/v1/replicationcontrollers"),
    ("Service", "/api/v1/services"),
    ("MutatingWebhookConfiguration", "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations"),
    ("ValidatingWebhookConfiguration", "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"),
];
/// Whole objects of up to 80 KiB fit the reader's limit.
const PAGE: u32 = 100;
/// For each kind. The tenant decides how many objects there are.
const MAX_PAGES: usize = 50;

/// Fails with 409 unless the cluster is ready.
pub async fn plan(app: &App, caller: &Caller, cluster: &Cluster) -> Result<ReleasePlan, Problem> {
    let (reader, mut plan) = (ClusterReader::open(app, caller, cluster).await?, ReleasePlan::default());
    for (kind, path) in KINDS {
        let mut next = String::new();
        for _ in 0..MAX_PAGES {
            let page: Value = reader.json(&format!("{path}?limit={PAGE}&continue={}", escape(&next)), "application/json").await?;
            plan.items.extend(page["items"].as_array().into_iter().flatten().filter_map(|object| item(kind, object)));
            page["metadata"]["continue"].as_str().unwrap_or_default().clone_into(&mut next);
            if next.is_empty() {
                break;
            }
        }
        plan.truncated |= !next.is_empty();
    }
    Ok(plan)
}

/// Lets a held cluster act outside itself. A cluster that is not held stays as it is, apart from its Jobs.
pub async fn lift_hold(app: &App, caller: &Caller, cluster: &Cluster, request: &ReleaseRequest) -> Result<Cluster, Problem> {
    // First, because the cluster's webhooks have no pods yet, and refuse writes once they are called.
    if request.resume_jobs {
        record::describe("release with its CronJobs and Jobs".to_owned());
        resume_jobs(app, caller, cluster).await?;
    }
    clusters::patch_spec(caller, cluster.name(), json!({"held": false})).await
}

/// `GET /v1/clusters/{name}/release`
pub async fn get(OnCluster(app, caller, cluster): OnCluster) -> Result<Json<ReleasePlan>, Problem> {
    plan(&app, &caller, &cluster).await.map(Json)
}

/// `POST /v1/clusters/{name}/release`
pub async fn post(OnCluster(app, caller, cluster): OnCluster, sent: Sent<ReleaseRequest>) -> Result<Json<PublicCluster>, Problem> {
    Ok(Json(public(&app, &lift_hold(&app, &caller, &cluster, &sent.read()?).await?)))
}

/// `None` for an object that does nothing, or whose owner is listed.
fn item(kind: &str, object: &Value) -> Option<ReleaseItem> {
    let (spec, is_labelled) = (&object["spec"], !object["metadata"]["labels"][SUSPENDED_BY_CLONE].is_null());
    let mut conditions = object["status"]["conditions"].as_array().into_iter().flatten();
    let is_idle = match kind {
        "Job" if conditions.any(|found| found["status"] == "True" && (found["type"] == "Complete" || found["type"] == "Failed")) => true,
        "CronJob" | "Job" => spec["suspend"] == true && !is_labelled,
        "ReplicaSet" if object.controller().is_some() => true,
        "Service" => spec["type"] != "LoadBalancer",
        _ => spec["replicas"] == 0,
    };
    let (namespace, name) = (object.namespace().to_owned(), object.name().to_owned());
    (!is_idle).then(|| ReleaseItem { kind: kind.to_owned(), namespace, name, suspended: spec["suspend"] == true })
}

/// Each patch removes the label, so a repeated request continues where this one has stopped.
async fn resume_jobs(app: &App, caller: &Caller, cluster: &Cluster) -> Result<(), Problem> {
    let (reader, client) = (ClusterReader::open(app, caller, cluster).await?, client_as(app, caller, cluster, &bundle(app, cluster).await?)?);
    let resume = json!({"metadata": {"labels": {SUSPENDED_BY_CLONE: null}}, "spec": {"suspend": false}});
    for plural in ["jobs", "cronjobs"] {
        let path = format!("/apis/batch/v1/{plural}?limit={PAGE}&labelSelector={}", escape(SUSPENDED_BY_CLONE));
        for pages in 0.. {
            let page: Value = reader.json(&path, "application/json").await?;
            let Some(objects) = page["items"].as_array().filter(|objects| !objects.is_empty()) else { break };
            if pages == MAX_PAGES {
                return Err(Problem::conflict(format!("the cluster has more {plural} than one request resumes; repeat it")));
            }
            for object in objects {
                match client.api("batch", "v1", plural, object.namespace()).patch::<Value>(object.name(), "", PatchKind::Merge, "", &resume).await {
                    Err(error) if !error.is_not_found() => {
                        return Err(Problem::cluster_error(format!("failed to resume {}/{}: {error}", object.namespace(), object.name())));
                    }
                    _ => {}
                }
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_would_act_is_listed_and_the_clones_suspension_is_told_from_the_users() {
        let (labelled, owned) = (json!({"labels": {SUSPENDED_BY_CLONE: "true"}}), json!({"ownerReferences": [{"controller": true}]}));
        for (kind, object, expected) in [
            ("CronJob", json!({"metadata": labelled, "spec": {"suspend": true}}), Some("stays suspended")),
            ("CronJob", json!({"metadata": labelled, "spec": {"suspend": false}}), Some("starts")),
            ("CronJob", json!({"spec": {"suspend": true}}), None),
            ("Job", json!({"spec": {}}), Some("starts")),
            ("Job", json!({"spec": {}, "status": {"conditions": [{"type": "Failed", "status": "True"}]}}), None),
            ("Deployment", json!({"spec": {"replicas": 2}}), Some("starts")),
            ("Deployment", json!({"spec": {"replicas": 0}}), None),
            ("ReplicaSet", json!({"metadata": owned, "spec": {"replicas": 2}}), None),
            ("Service", json!({"spec": {"type": "ClusterIP"}}), None),
            ("Service", json!({"spec": {"type": "LoadBalancer"}}), Some("starts")),
        ] {
            assert_eq!(item(kind, &object).map(|item| item.fate(false)), expected, "{kind} {object}");
        }
    }
}
