//! Reads audit logs: a cluster's from any of its replicas, and the account's from the system cluster.
//!
//! Hosts serve them only to the service, outside RBAC, so no cluster's admin can grant or deny access. The caller's role is checked here.

use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use wheelhouse_client::Client;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_tenant_types::url::with_query;
use wheelhouse_tenant_types::{AuditPage, AuditQuery};

use crate::auth::Caller;
use crate::cluster_access::availability::refuse_lasting_state;
use crate::cluster_access::{self, bundle};
use crate::host_routes::{self, HOST_PREFIX, account_path};
use crate::limits::permits::holding;
use crate::problem::Problem;
use crate::state::App;
use crate::{clusters, record};

/// Twice what a host puts on a page.
const MAX_BYTES: usize = 8 << 20;

/// Covers the longest `wait`, and ends before a client's own minute.
const TIMEOUT: Duration = Duration::from_secs(50);

/// A host that keeps no logs says so at once.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// Searches of one account in this process, followers included. Each may hold a page.
const MAX_SEARCHES: usize = 32;

/// `GET /v1/audit`
pub async fn of_account(State(app): State<App>, caller: Caller, Query(query): Query<AuditQuery>) -> Result<Response, Problem> {
    relay(&app, &caller, None, &query).await
}

/// `GET /v1/clusters/{name}/audit`
pub async fn of_cluster(
    State(app): State<App>,
    caller: Caller,
    Path(name): Path<String>,
    Query(query): Query<AuditQuery>,
) -> Result<Response, Problem> {
    relay(&app, &caller, Some(&clusters::find(&caller, &name).await?), &query).await
}

async fn relay(app: &App, caller: &Caller, cluster: Option<&Cluster>, query: &AuditQuery) -> Result<Response, Problem> {
    if query.wait.is_some_and(|seconds| seconds > 0) {
        record::follows();
    }
    Ok(([(CONTENT_TYPE, "application/json"), (CACHE_CONTROL, "no-store")], search(app, caller, cluster, query).await?).into_response())
}

/// Fails with 409 if the service keeps no audit logs. An outage of the bucket does not count, because hosts keep events meanwhile.
pub(super) async fn require_logs(app: &App, caller: &Caller) -> Result<(), Problem> {
    let (path, query) = (account_path(caller.id()), AuditQuery { limit: Some(1), ..AuditQuery::default() });
    match tokio::time::timeout(PROBE_TIMEOUT, get(&app.system, &path, &query)).await {
        Ok(Err(problem)) if problem.status == 409 => Err(Problem::conflict(format!("cannot turn strict mode on: {}", problem.detail))),
        _ => Ok(()),
    }
}

/// A page of the cluster's log, or of the account's for `None`.
pub(crate) async fn page(app: &App, caller: &Caller, cluster: Option<&Cluster>, query: &AuditQuery) -> Result<AuditPage, Problem> {
    serde_json::from_slice(&search(app, caller, cluster, query).await?).map_err(|error| failed(format!("cannot decode the page: {error}")))
}

async fn search(app: &App, caller: &Caller, cluster: Option<&Cluster>, query: &AuditQuery) -> Result<Bytes, Problem> {
    let permit = app.audit_searches.limited_to(caller.id(), MAX_SEARCHES).try_acquire_owned();
    let permit = permit.map_err(|_| Problem::too_many(format!("this account already runs {MAX_SEARCHES} searches of audit logs"), 2))?;
    let page = match cluster {
        None => get(&app.system, &account_path(caller.id()), query).await?,
        Some(cluster) => {
            caller.check_address(cluster)?;
            refuse_lasting_state(cluster)?;
            get(&cluster_access::client(app, cluster, &bundle(app, cluster).await?)?, &format!("{HOST_PREFIX}audit"), query).await?
        }
    };
    Ok(holding(page, permit))
}

async fn get(client: &Client, path: &str, query: &AuditQuery) -> Result<Bytes, Problem> {
    // An unescaped `+` of a time zone offset arrives as a space.
    let time = |time: &Option<String>| time.as_ref().map(|time| time.trim().replace(' ', "+"));
    let path = with_query(path, &AuditQuery { from: time(&query.from), to: time(&query.to), ..query.clone() }.pairs());
    let answer = tokio::time::timeout(TIMEOUT, host_routes::call(client, &path, None, MAX_BYTES)).await.ok().and_then(Result::ok);
    let (status, body) = answer.ok_or_else(|| Problem::unavailable("the host that serves the audit log did not respond; try again"))?;
    if status.is_success() {
        return Ok(body);
    }
    let message = host_routes::message(&body).unwrap_or_else(|| format!("the host returned {status}"));
    Err(match status.as_u16() {
        400 | 414 | 431 => Problem::bad_request(message),
        409 => Problem::conflict(message),
        429 => Problem::too_many(message, 2),
        503 | 504 => Problem::unavailable(message),
        _ => failed(message),
    })
}

fn failed(detail: String) -> Problem {
    Problem { title: "Cannot read the audit log", ..Problem::cluster_error(detail) }
}

#[cfg(test)]
mod tests {
    use wheelhouse_access::audit::{Policy, Receipt};
    use wheelhouse_kinds::fleet::audit_policy::MAX_POLICY_BYTES;
    use wheelhouse_tenant_types::ISSUED_BY_GROUP;

    #[test]
    fn constants_that_two_crates_define_are_equal() {
        assert_eq!(ISSUED_BY_GROUP, Receipt::ISSUED_BY_GROUP);
        assert_eq!(MAX_POLICY_BYTES, Policy::MAX_BYTES);
    }
}
