//! A tenant's clusters.
//!
//! Creation answers 202 at once; `GET …?after=<resourceVersion>` waits for the next change, so that a client follows progress without polling.

pub(crate) mod allowed_addresses;
pub(crate) mod backups;
pub(crate) mod cluster_settings;
pub(crate) mod deletion_protection;
pub(crate) mod expiry;
pub(crate) mod import;
pub mod issuer;
pub(crate) mod metrics;
pub(crate) mod upgrades;
pub(crate) mod usage;

use axum::Json;
use axum::extract::{FromRequestParts, Path, Query, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock, rfc3339};
use wheelhouse_client::{ClientError, ListOptions, PatchKind};
use wheelhouse_kinds::fleet::cluster::settings::{self, table::DELETION_PROTECTION, table::EXPIRES_AT};
use wheelhouse_kinds::fleet::cluster::unattended::Author;
use wheelhouse_kinds::fleet::{self, Annotation, Cluster, Role};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_tenant_types::{Cluster as PublicCluster, ClusterPatch, ClusterRequest, ClusterState, Items, Network, parse};

use self::backups::{clone, restore};
use crate::auth::Caller;
use crate::changes::Wait;
use crate::idempotency::Idempotency;
use crate::pages::{Page, Sent, body, page};
use crate::problem::Problem;
use crate::schemas::objects::field;
use crate::schemas::types::check_types;
use crate::state::App;
use crate::{record, versions};

/// How often a conditional write is tried. Controllers update a new cluster's status several times in its first second.
pub(crate) const WRITE_ATTEMPTS: usize = 8;
/// How many restores, and how many upgrade requests, a Cluster remembers.
const HISTORY_LENGTH: usize = 32;

/// Asks for a cluster: an empty one, or a clone.
pub async fn make(app: &App, caller: &Caller, mut request: ClusterRequest, idempotency: &Idempotency) -> Result<Cluster, Problem> {
    let mut settings = request.settings.take().unwrap_or_default();
    settings.values.extend(request.deletion_protection.map(|is_on| (DELETION_PROTECTION.setting.name.to_owned(), is_on.into())));
    if let Some(from) = request.from.take() {
        return clone::make(app, caller, request, &from, &settings, idempotency).await;
    }
    versions::require_for_new_cluster(app, request.version.as_deref())?;
    record::about_cluster(&request.name);
    let mut spec = cluster_settings::checked(app, caller, &request.name, &settings)?;
    issuer::add_to_new(app, &mut spec, request.public_issuer)?;
    if let Some(list) = request.allowed_addresses.filter(|list| !list.is_empty()) {
        allowed_addresses::check_first(&list)?;
        spec["allowedAddresses"] = list.into();
    }
    let given = [
        ("replicas", json!(request.replicas)),
        ("version", json!(request.version.as_deref().map(parse::version))),
        ("network", json!(request.network)),
        ("additionalPodCIDRs", json!(request.additional_pod_cidrs)),
    ];
    for (name, value) in given.into_iter().filter(|(_, value)| !value.is_null()) {
        spec[name] = value;
    }
    expiry::add_to_new(app, caller, &mut spec, request.ttl_seconds).await?;
    submit(caller, &request.name, spec, idempotency).await
}

/// Records the caller as the author of those of `fields` that make the service act later.
pub(crate) fn sign(caller: &Caller, fields: &Value, object: &mut Value) {
    Author::new(caller.user(), &caller.key().id, SystemClock.now()).sign(fields, object);
}

/// Creates a Cluster with this spec, within the account's quota. `spec` may have any setting.
pub(crate) async fn submit(caller: &Caller, name: &str, spec: Value, idempotency: &Idempotency) -> Result<Cluster, Problem> {
    record::about_cluster(name);
    caller.require(Role::Admin, name)?;
    crate::level::require(&caller.system, &spec).await?;
    let mut object = json!({
        "apiVersion": fleet::API_VERSION, "kind": "Cluster",
        "metadata": {"name": name, "namespace": caller.namespace(), "finalizers": [fleet::cluster::FINALIZER]},
    });
    wheelhouse_meta::patch::merge_value(&mut object, settings::merge_patch(&spec));
    let mut authors = json!({});
    sign(caller, &spec, &mut authors);
    wheelhouse_meta::patch::merge_value(&mut object, authors);
    crate::clusters::backups::deleted::mark_undeleted(&mut object);
    idempotency.check_reuse(&caller.clusters(), "cluster", "").await?;
    // A retry changes nothing, so it records no settings.
    if let Some(made) = idempotency.made(&caller.clusters(), "cluster", name).await? {
        return Ok(made);
    }
    let made = idempotency.create(&caller.clusters(), name, &mut object).await.inspect(cluster_settings::record_new);
    made.map_err(|error| quota(caller, &error).unwrap_or_else(|| Problem::from_client("cluster", name, &error)))
}

type Accepted = Result<(StatusCode, Json<PublicCluster>), Problem>;

/// `POST /v1/clusters`
pub async fn create(State(app): State<App>, caller: Caller, headers: HeaderMap, sent: Sent<ClusterRequest>) -> Accepted {
    let fields = body::<Value>(&sent.bytes)?;
    // Checked first, because serde's error would not name the field.
    check_types("network", &fields["network"], &field("ClusterRequest", "network"))?;
    let mut request = sent.read()?;
    let settings = request.settings.get_or_insert_default();
    settings.values.retain(|_, value| !value.is_null());
    if let Some(name) = settings.values.keys().find(|name| !fields[*name].is_null()) {
        return Err(Problem::invalid(name, "is given twice; remove it from `settings`"));
    }
    let cluster = make(&app, &caller, request, &Idempotency::of_request(&headers, &sent.bytes)?).await?;
    Ok((StatusCode::ACCEPTED, Json(public(&app, &cluster))))
}

/// What a refusal over the quota is to the tenant. The system control plane holds the quota, so that no two processes exceed it together.
pub(crate) fn quota(caller: &Caller, error: &ClientError) -> Option<Problem> {
    if !crate::problem::exceeds_quota(error) {
        return None;
    }
    let allowed = caller.tenant.spec.quota.clusters;
    let detail = format!("cluster limit reached ({allowed}); delete one with `wheelhouse cluster delete NAME`");
    Some(Problem::new(StatusCode::FORBIDDEN, "quota-exceeded", "Quota exceeded", detail))
}

/// One page of the clusters that the caller has a role on.
pub async fn all(app: &App, caller: &Caller, query: &Page) -> Result<Items<PublicCluster>, Problem> {
    if caller.account_role().is_none() {
        // The system's `continue` token would name a cluster that the caller must not see.
        let visible = stored(caller).await?.into_iter().filter(|cluster| caller.role_on(cluster.name()).is_some());
        return query.cut(visible.map(|cluster| public(app, &cluster)).collect(), |cluster| &cluster.name);
    }
    let list: Value = caller.clusters().list(&query.options()?).await.map_err(|error| Problem::from_client("cluster", "", &error))?;
    Ok(page(&list, |item| serde_json::from_value::<Cluster>(item.clone()).ok().map(|cluster| public(app, &cluster))))
}

/// All Cluster objects of the account, whatever the caller's role. The quota bounds their number.
pub(crate) async fn stored(caller: &Caller) -> Result<Vec<Cluster>, Problem> {
    caller.clusters().items(&ListOptions::default()).await.map_err(|error| Problem::from_client("cluster", "", &error))
}

/// `GET /v1/clusters`
pub async fn list(State(app): State<App>, caller: Caller, Query(query): Query<Page>) -> Result<Json<Items<PublicCluster>>, Problem> {
    let mut listed = all(&app, &caller, &query).await?;
    backups::clone::name_sources(&caller, &mut listed.items).await;
    Ok(Json(listed))
}

/// `GET /v1/clusters/{name}`
pub async fn get(app: State<App>, caller: Caller, name: Path<String>, wait: Query<Wait>) -> Result<Json<PublicCluster>, Problem> {
    Ok(Json(described(&app, &caller, &wait.read(&caller.clusters(), "cluster", &name).await?).await))
}

/// [`public`], with the name of a clone's source.
pub(crate) async fn described(app: &App, caller: &Caller, cluster: &Cluster) -> PublicCluster {
    let mut shown = public(app, cluster);
    backups::clone::name_sources(caller, std::slice::from_mut(&mut shown)).await;
    shown
}

/// The caller's cluster of that name. One that the caller has no role on is not found.
pub async fn find(caller: &Caller, name: &str) -> Result<Cluster, Problem> {
    parse::cluster_name(name).ok().and_then(|name| caller.role_on(name)).ok_or_else(|| Problem::not_found("cluster", name))?;
    caller.clusters().get(name).await.map_err(|error| Problem::from_client("cluster", name, &error))
}

/// Extracts the caller of a REST route, and then finds the cluster that the path names.
pub(crate) struct OnCluster(pub App, pub Caller, pub Cluster);

impl FromRequestParts<App> for OnCluster {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self, Response> {
        let caller = Caller::from_request_parts(parts, app).await.map_err(IntoResponse::into_response)?;
        let Path(name) = Path::<String>::from_request_parts(parts, app).await.map_err(IntoResponse::into_response)?;
        let cluster = find(&caller, &name).await.map_err(IntoResponse::into_response)?;
        Ok(Self(app.clone(), caller, cluster))
    }
}

pub(crate) async fn add_pod_cidr(caller: &Caller, name: &str, range: &str) -> Result<Cluster, Problem> {
    let patch = ClusterPatch::adding_pod_cidr(find(caller, name).await?.additional_pod_cidrs(), range);
    patch_spec(caller, name, json!(patch.map_err(|rule| Problem::invalid("additionalPodCIDRs", rule))?)).await
}

/// Checks a patch, and merges it into the cluster's spec.
pub(crate) async fn apply_patch(app: &App, caller: &Caller, name: &str, mut patch: ClusterPatch) -> Result<Cluster, Problem> {
    let (force, public_issuer) = (patch.force.take().unwrap_or_default(), patch.public_issuer.take());
    let mut spec = json!(patch);
    if let Some(enable) = public_issuer {
        let cluster = find(caller, name).await?;
        spec["publicIssuer"] = issuer::base(app, enable, cluster.public_issuer())?.into();
    }
    if let Some(list) = &patch.allowed_addresses {
        let cluster = find(caller, name).await?;
        allowed_addresses::check(caller, name, list)?;
        if !force {
            allowed_addresses::require_nodes_pass(app, caller, &cluster, list).await?;
        }
    }
    patch_spec(caller, name, spec).await
}

/// Merges `spec` into the cluster's spec and settings.
pub(crate) async fn patch_spec(caller: &Caller, name: &str, spec: Value) -> Result<Cluster, Problem> {
    if spec == json!({}) {
        return Err(Problem::bad_request("the patch is empty; set `replicas` or `suspended`, or `deletionProtection`, or `additionalPodCIDRs`"));
    }
    let before = find(caller, name).await?.fields();
    crate::level::require(&caller.system, &spec).await?;
    let mut patch = settings::merge_patch(&spec);
    sign(caller, &spec, &mut patch);
    let patched = caller.clusters().patch::<Cluster>(name, "", PatchKind::Merge, "", &patch).await;
    if let Ok(cluster) = &patched {
        if spec.get(EXPIRES_AT.setting.name).is_some() {
            expiry::require_not_deleting(cluster)?;
        }
        let after = cluster.fields();
        for field in spec.as_object().into_iter().flat_map(|fields| fields.keys()).filter(|field| before[*field] != after[*field]) {
            record::difference(field, &settings::shown(field, &before[field]), &settings::shown(field, &after[field]));
            if ["allowedAddresses", "publicIssuer"].contains(&field.as_str()) {
                record::access_changed();
            }
        }
    }
    if let Err(ClientError::Status(status)) = &patched
        && let Some(message) = upgrades::refused_suspension(&json!(status))
    {
        return Err(Problem::conflict(message));
    }
    patched.map_err(|error| Problem::from_client("cluster", name, &error))
}

/// A merge patch of `spec` that conflicts if `cluster` has changed. It puts `entry` first in `history`, where a retry finds it.
fn order_patch(cluster: &Cluster, spec: &Value, history: &Annotation<[String]>, entry: String) -> Value {
    let entries: Vec<String> = std::iter::once(entry).chain(history.get(&cluster.metadata).unwrap_or_default()).take(HISTORY_LENGTH).collect();
    history.set_in(json!({"metadata": {"resourceVersion": cluster.metadata.resource_version}, "spec": spec}), entries.as_slice())
}

/// `PATCH /v1/clusters/{name}`
pub async fn patch(app: State<App>, caller: Caller, name: Path<String>, sent: Sent<ClusterPatch>) -> Result<Json<PublicCluster>, Problem> {
    Ok(Json(public(&app, &apply_patch(&app, &caller, &name, sent.read()?).await?)))
}

/// `shown` identifies the volumes that the client has shown, if it shows any.
pub async fn remove(caller: &Caller, name: &str, shown: Option<&str>) -> Result<(), Problem> {
    let mut attempt = 1;
    loop {
        let cluster = find(caller, name).await?;
        deletion_protection::check_cluster(&cluster)?;
        if attempt == 1 {
            crate::node_groups::check_suspended(caller, &cluster).await?;
            crate::node_groups::record_deletion(caller, |group| group.spec.cluster_ref == name, shown).await?;
        }
        let options = DeleteOptions { resource_version: cluster.metadata.resource_version, ..DeleteOptions::default() };
        match caller.clusters().delete(name, &options).await {
            Err(error) if error.is_conflict() && attempt < WRITE_ATTEMPTS => attempt += 1,
            deleted => return deleted.map(drop).map_err(|error| Problem::from_client("cluster", name, &error)),
        }
    }
}

pub async fn delete(caller: Caller, Path(name): Path<String>, headers: HeaderMap) -> Result<StatusCode, Problem> {
    remove(&caller, &name, crate::node_groups::shown_in(&headers)).await?;
    Ok(StatusCode::ACCEPTED)
}

pub(crate) fn state(cluster: &Cluster) -> ClusterState {
    if cluster.is_deleting() {
        ClusterState::Deleting
    } else if cluster.spec.suspended {
        ClusterState::Suspended
    } else if cluster.is_ready() {
        ClusterState::Ready
    } else {
        ClusterState::Pending
    }
}

pub(crate) fn ready_replicas(cluster: &Cluster) -> usize {
    // A suspended replica keeps the status that it last reported.
    cluster.status.iter().flat_map(|status| &status.members).filter(|member| member.ready && !cluster.spec.suspended).count()
}

pub fn public(app: &App, cluster: &Cluster) -> PublicCluster {
    let status = cluster.status.clone().unwrap_or_default();
    let id = cluster.cluster_id();
    let fleet::cluster::Network { pod_cidr, service_cidr, dns } = cluster.spec.network.clone();
    PublicCluster {
        name: cluster.name().to_owned(),
        state: state(cluster),
        replicas: cluster.spec.replicas,
        ready_replicas: ready_replicas(cluster),
        version: cluster.spec.version.clone(),
        version_state: cluster.minor().map(|minor| versions::describe(minor, app.today()).state).unwrap_or_default(),
        upgrade: upgrades::progress(cluster),
        rollback_until: status.rollback_until.filter(|until| until.0 >= app.now()).map(|until| until.0.to_string()),
        network: Network { pod_cidr, service_cidr, dns },
        additional_pod_cidrs: cluster.additional_pod_cidrs(),
        issuer: cluster.public_issuer_url().unwrap_or_else(|| cluster.spec.issuer.clone()),
        public_issuer: cluster.public_issuer().is_some(),
        issuer_rotation: issuer::rotation(cluster),
        allowed_addresses: cluster.allowed_addresses(),
        suspended: cluster.spec.suspended,
        held: cluster.spec.held,
        deletion_protection: cluster.spec.deletion_protection,
        restore: restore::progress(cluster),
        endpoint: format!("https://{}", app.endpoint),
        server_name: format!("{id}.{}", app.base_domain),
        id: id.to_string(),
        conditions: status.conditions,
        usage: status.usage,
        created_at: cluster.metadata.creation_timestamp.as_ref().map(|at| at.0.to_string()),
        generation: cluster.generation(),
        resource_version: cluster.metadata.resource_version.clone(),
        expires_at: cluster.expires_at().filter(|_| !cluster.spec.deletion_protection).map(rfc3339),
        auto_upgraded_from: cluster.declared_version().map(|minor| minor.to_string()),
        cloned_from: backups::clone::origin(cluster),
    }
}
