//! Deleted clusters, and undeleting them.
//!
//! The fleet keeps a ConfigMap for each in the tenant's namespace, and removes it when the cluster is undeleted or its time is over.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::Value;
use wheelhouse_base::{ClusterId, Moment, Timestamp};
use wheelhouse_client::{Api, ListOptions};
use wheelhouse_kinds::fleet::cluster::backup::{DELETED_LABEL, DeletedCluster, Origin, OriginKind};
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::{Cluster, Role, annotations};
use wheelhouse_tenant_types::{DeletedCluster as PublicDeleted, DeletedClusters, Items, UndeleteRequest};

use super::{claim, require_on_both};
use crate::auth::Caller;
use crate::clusters::{self, Accepted, public};
use crate::idempotency::{Idempotency, reused};
use crate::pages::{OptionalPage, Page, Sent};
use crate::problem::Problem;
use crate::state::App;

const WHAT: &str = "deleted cluster";

/// The clusters that can be undeleted now and that the caller may view, newest first. `None` selects all of them.
pub async fn visible(app: &App, caller: &Caller, page: Option<&Page>) -> Result<Items<PublicDeleted>, Problem> {
    let mut deleted = stored(caller).await?;
    let in_use: BTreeSet<ClusterId> = clusters::stored(caller).await?.iter().map(Cluster::cluster_id).collect();
    let now = app.clock.now();
    deleted.retain(|deleted| now < deleted.expires_at() && !in_use.contains(&deleted.id) && caller.may(Role::Viewer, &deleted.name));
    newest_first(&deleted, page)
}

/// The token names a place in that order, so deletions and undeletes between two pages neither repeat nor hide another cluster.
fn newest_first(deleted: &[DeletedCluster], page: Option<&Page>) -> Result<Items<PublicDeleted>, Problem> {
    let place = |deleted: &DeletedCluster| format!("{:019}-{}", i64::MAX.saturating_sub(deleted.deleted_at.as_micros()), deleted.id);
    let mut sorted: Vec<(String, &DeletedCluster)> = deleted.iter().map(|deleted| (place(deleted), deleted)).collect();
    sorted.sort_by(|a, b| a.0.cmp(&b.0));
    let Items { items, next } = match page {
        Some(page) => {
            page.check_token(|token| token.split_once('-').is_some_and(|(time, _)| time.len() == 19 && time.parse::<u64>().is_ok()))?;
            page.cut(sorted, |(place, _)| place)?
        }
        None => Items { items: sorted, next: None },
    };
    let time = |at: Timestamp| Moment::Time(Timestamp::from_secs(at.as_secs())).to_string();
    let listed = items.into_iter().map(|(_, deleted)| PublicDeleted {
        name: deleted.name.clone(),
        id: deleted.id.to_string(),
        deleted_at: time(deleted.deleted_at),
        expires_at: time(deleted.expires_at()),
    });
    Ok(Items { items: listed.collect(), next })
}

/// The address list of the last deleted cluster of this name. Empty if there is no record of one.
pub(crate) async fn addresses_of_namesake(caller: &Caller, name: &str) -> Result<Vec<String>, Problem> {
    let last = stored(caller).await?.into_iter().filter(|deleted| deleted.name == name).max_by_key(|deleted| deleted.deleted_at);
    Ok(last.and_then(|deleted| deleted.spec.allowed_addresses).unwrap_or_default())
}

/// `GET /v1/deleted-clusters`
pub async fn list(State(app): State<App>, caller: Caller, Query(query): Query<OptionalPage>) -> Result<Json<DeletedClusters>, Problem> {
    let Items { items, next } = visible(&app, &caller, query.page().as_ref()).await?;
    Ok(Json(DeletedClusters { items, next }))
}

/// `POST /v1/deleted-clusters/{id}/undelete`
pub async fn undelete(State(app): State<App>, caller: Caller, Path(id): Path<String>, headers: HeaderMap, sent: Sent<UndeleteRequest>) -> Accepted {
    let request = sent.read()?;
    let cluster = bring_back(&app, &caller, &id, request.name.as_deref(), &Idempotency::of_request(&headers, &sent.bytes)?).await?;
    Ok((StatusCode::ACCEPTED, Json(public(&app, &cluster))))
}

/// Creates a Cluster with the deleted one's id and keys. `name` defaults to the old name.
pub async fn bring_back(app: &App, caller: &Caller, id: &str, name: Option<&str>, idempotency: &Idempotency) -> Result<Cluster, Problem> {
    let id: ClusterId = id.parse().map_err(|_| Problem::not_found(WHAT, id))?;
    // In this order: the record disappears only after the undeleted cluster exists.
    let record = records(caller).find::<ConfigMap>(&DeletedCluster::config_map_name(&id)).await;
    let record = record.map_err(|error| Problem::from_client(WHAT, id.as_str(), &error))?;
    if let Some(made) = already_undeleted(caller, &id, idempotency).await? {
        return Ok(made);
    }
    let deleted = record.as_ref().and_then(DeletedCluster::read).filter(|deleted| deleted.id == id && app.clock.now() < deleted.expires_at());
    let deleted = deleted.filter(|deleted| caller.role_on(&deleted.name).is_some()).ok_or_else(|| Problem::not_found(WHAT, id.as_str()))?;
    let name = name.unwrap_or(&deleted.name);
    require_on_both(caller, &deleted.name, name)?;
    crate::versions::minor("version", &deleted.spec.version)?;
    let settings = record.map(|record| ClusterSettings::annotated(&record.metadata)).unwrap_or_default();
    let mut fields = deleted.undeleted(&caller.namespace(), name).with_settings(&settings).fields();
    clusters::expiry::add_maximum(app, caller, &mut fields)?;
    claim::acquire(app, caller, &id, name).await?;
    let created = create(caller, &deleted, name, fields, idempotency).await;
    // After a timeout the Cluster may still appear.
    if !created.as_ref().is_err_and(|problem| problem.status == StatusCode::GATEWAY_TIMEOUT) {
        claim::release(app, caller, &id).await;
    }
    created
}

/// Annotates a new Cluster that continues an old one, so that its leader can tell this from a
/// recovery, in which the node groups' machines still run.
pub(crate) fn mark_undeleted(cluster: &mut Value) {
    let origin = cluster.pointer("/spec/origin").and_then(|origin| serde_json::from_value::<Origin>(origin.clone()).ok());
    if let Some(origin) = origin.filter(|origin| origin.kind == OriginKind::Recovery) {
        annotations::UNDELETED.set(cluster, origin.id().as_str());
    }
}

/// Needs the claim.
async fn create(caller: &Caller, deleted: &DeletedCluster, name: &str, fields: Value, idempotency: &Idempotency) -> Result<Cluster, Problem> {
    if let Some(made) = already_undeleted(caller, &deleted.id, idempotency).await? {
        return Ok(made);
    }
    match clusters::submit(caller, name, fields, idempotency).await {
        Ok(cluster) if cluster.cluster_id() != deleted.id => Err(reused()),
        Err(problem) if problem.status == StatusCode::CONFLICT => Err(Problem::conflict(format!("{}; undelete under another name", problem.detail))),
        created => created,
    }
}

/// The cluster that an earlier request with the same key undeleted. Fails with 409 if any other cluster has the id.
async fn already_undeleted(caller: &Caller, id: &ClusterId, idempotency: &Idempotency) -> Result<Option<Cluster>, Problem> {
    let Some(cluster) = clusters::stored(caller).await?.into_iter().find(|cluster| cluster.cluster_id() == *id) else { return Ok(None) };
    if caller.role_on(cluster.name()).is_none() {
        return Err(Problem::not_found(WHAT, id.as_str()));
    }
    if cluster.is_deleting() {
        return Err(Problem::conflict(format!("cluster {:?} is still being deleted; try again when it is gone", cluster.name())));
    }
    let made = idempotency.made(&caller.clusters(), "cluster", cluster.name()).await?;
    made.map(Some).ok_or_else(|| Problem::conflict(format!("cluster {id} is not deleted; its name is {:?}", cluster.name())))
}

pub(super) async fn stored(caller: &Caller) -> Result<Vec<DeletedCluster>, Problem> {
    let options = ListOptions { label_selector: DELETED_LABEL.to_owned(), ..ListOptions::default() };
    let records: Vec<ConfigMap> = records(caller).items(&options).await.map_err(|error| Problem::from_client(WHAT, "", &error))?;
    Ok(records.iter().filter_map(DeletedCluster::read).collect())
}

fn records(caller: &Caller) -> Api<'_> {
    caller.client().api("", "v1", "configmaps", &caller.namespace())
}

#[cfg(test)]
mod tests {
    use wheelhouse_tenant_types::PageQuery;

    use super::*;

    #[test]
    fn foreign_token_is_refused() {
        assert!(newest_first(&[], Some(&Page::from(PageQuery { limit: None, continue_token: "x".to_owned() }))).is_err());
    }

    #[test]
    fn pages_are_newest_first_and_survive_changes_between_them() {
        let cluster = |number: u64, second| DeletedCluster {
            name: number.to_string(),
            id: ClusterId::from_random(number),
            deleted_at: Timestamp::from_secs(second),
            spec: Default::default(),
        };
        let names = |page: &Items<PublicDeleted>| page.items.iter().map(|deleted| deleted.name.as_str()).collect::<String>();
        let two = |token: Option<String>| Page::from(PageQuery { limit: Some(2), continue_token: token.unwrap_or_default() });
        let mut deleted = vec![cluster(1, 9), cluster(2, 20), cluster(3, 20), cluster(4, 100)];
        let all = names(&newest_first(&deleted, None).unwrap());
        assert!(all == "4231" || all == "4321", "{all}");

        let first = newest_first(&deleted, Some(&two(None))).unwrap();
        deleted.retain(|deleted| deleted.name != first.items[1].name);
        deleted.push(cluster(5, 200));
        let second = newest_first(&deleted, Some(&two(first.next.clone()))).unwrap();
        assert_eq!((names(&first) + &names(&second), second.next), (all, None));
    }
}
