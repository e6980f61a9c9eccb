//! The routes that a cluster's own API server answers: what can be restored, exports, diffs, and restores of single objects.
//!
//! Queries and bodies are checked and rebuilt here, and no header is forwarded.

use axum::Json;
use axum::body::Bytes;
use axum::extract::Query;
use axum::http::Method;
use serde_json::json;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_meta::uri::escape;
use wheelhouse_tenant_types::{Backup, Change, Diff, RestoreObjectsRequest, UndoRequest};

use super::past_moment;
use super::relay::{self, Relayed};
use crate::auth::Caller;
use crate::cluster_access::bundle;
use crate::cluster_access::reader::{ClusterReader, require_ready};
use crate::clusters::OnCluster;
use crate::pages::Sent;
use crate::problem::Problem;
use crate::record;
use crate::state::App;

const BASE: &str = "/wheelhouse/backup";

/// A list, because `kind` may repeat.
type Parameters = Vec<(String, String)>;

/// Fails with 409 unless the cluster is ready.
pub async fn status(app: &App, caller: &Caller, cluster: &Cluster) -> Result<Backup, Problem> {
    require_ready(cluster)?;
    ClusterReader::as_service(app, caller, cluster, &bundle(app, cluster).await?)?.json(BASE, "application/json").await
}

/// `GET /v1/clusters/{name}/backup`
pub async fn get(OnCluster(app, caller, cluster): OnCluster) -> Result<Json<Backup>, Problem> {
    status(&app, &caller, &cluster).await.map(Json)
}

/// `GET /v1/clusters/{name}/backup/export`
pub async fn export(OnCluster(app, caller, cluster): OnCluster, Query(given): Query<Parameters>) -> Result<Relayed, Problem> {
    let path = format!("{BASE}/export?{}", query(&given, &["at"], app.clock.now())?);
    relay::send(&app, &caller, &cluster, Method::GET, &path, Bytes::new()).await
}

/// `GET /v1/clusters/{name}/backup/diff`
pub async fn diff(OnCluster(app, caller, cluster): OnCluster, Query(given): Query<Parameters>) -> Result<Relayed, Problem> {
    let path = format!("{BASE}/diff?{}", query(&given, &["from", "to"], app.clock.now())?);
    relay::send(&app, &caller, &cluster, Method::GET, &path, Bytes::new()).await
}

/// Who has written the objects of a namespace since a revision.
pub(crate) async fn changes_since(app: &App, caller: &Caller, cluster: &Cluster, from: u64, namespace: &str) -> Result<Vec<Change>, Problem> {
    let path = format!("{BASE}/diff?from={from}&namespace={}", escape(namespace));
    Ok(relay::send(app, caller, cluster, Method::GET, &path, Bytes::new()).await?.json::<Diff>().await?.changes)
}

pub async fn put_back(app: &App, caller: &Caller, cluster: &Cluster, request: RestoreObjectsRequest) -> Result<Relayed, Problem> {
    let request = RestoreObjectsRequest { at: past_moment("at", &request.at, app.clock.now())?.to_string(), ..request };
    record::describe(format!("restore of objects to {}", request.at));
    record::dry_run(request.dry_run);
    relay::send(app, caller, cluster, Method::POST, &format!("{BASE}/restore"), json!(request).to_string().into()).await
}

/// `POST /v1/clusters/{name}/backup/restore-objects`
pub async fn restore_objects(OnCluster(app, caller, cluster): OnCluster, sent: Sent<RestoreObjectsRequest>) -> Result<Relayed, Problem> {
    put_back(&app, &caller, &cluster, sent.read()?).await
}

/// `POST /v1/clusters/{name}/backup/undo`
pub async fn undo(OnCluster(app, caller, cluster): OnCluster, sent: Sent<UndoRequest>) -> Result<Relayed, Problem> {
    let UndoRequest { request, revision, through, replace, without_data, dry_run } = sent.read()?;
    record::describe(format!("undo of the request after revision {revision}"));
    record::dry_run(dry_run);
    let mut body = json!({"at": revision.to_string(), "undo": {"auditID": request, "through": through}, "replace": replace, "dryRun": dry_run});
    // A host of 0.5.0 refuses the field.
    if without_data {
        body["withoutData"] = true.into();
    }
    relay::send(&app, &caller, &cluster, Method::POST, &format!("{BASE}/restore"), body.to_string().into()).await
}

/// The query for the cluster. An unknown parameter is refused: a misspelt filter would select everything.
fn query(given: &Parameters, moments: &[&str], now: Timestamp) -> Result<String, Problem> {
    let pairs = given.iter().map(|(name, value)| match name.as_str() {
        "namespace" | "kind" => Ok(format!("{name}={}", escape(value))),
        _ if moments.contains(&name.as_str()) => {
            // An unescaped `+` of a time zone offset arrives as a space.
            let repaired = if value.contains('T') { value.trim().replace(' ', "+") } else { value.clone() };
            Ok(format!("{name}={}", escape(&past_moment(name, &repaired, now)?.to_string())))
        }
        _ => Err(Problem::bad_request(format!("unknown query parameter {name:?}; use {}, namespace or kind", moments.join(", ")))),
    });
    Ok(pairs.collect::<Result<Vec<_>, _>>()?.join("&"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rebuilt(given: &str) -> Result<String, u16> {
        let given = serde_urlencoded::from_str(given).expect("a query");
        query(&given, &["at"], Timestamp::from_secs(60)).map_err(|problem| problem.status.as_u16())
    }

    #[test]
    fn values_stay_values() {
        assert_eq!(rebuilt("at=7&kind=cm&kind=a%26to%3D1&namespace=web"), Ok("at=7&kind=cm&kind=a%26to%3D1&namespace=web".into()));
        assert_eq!(rebuilt("at=1970-01-01T01:00:07+01:00"), Ok("at=1970-01-01T00%3A00%3A07Z".into()));
    }

    #[test]
    fn unknown_parameters_and_bad_moments_are_refused() {
        assert_eq!(["namespaces=web", "from=1", "at=soon", "at=2999-01-01T00:00:00Z"].map(rebuilt), [Err(400), Err(400), Err(422), Err(422)]);
    }
}
