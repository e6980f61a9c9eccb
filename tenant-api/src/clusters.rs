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
pub use wheelhouse_tenant_types::{Cluster as PublicCluster, ClusterState, Restore as PublicRestore};
use wheelhouse_tenant_types::{ClusterAccessRequest, ClusterPatch, ClusterRequest, Network, NewClusterRequest, SettingValues, ShownCluster, parse};

use self::backups::{clone, restore};
use crate::auth::Caller;
use crate::changes::Wait;
use crate::idempotency::Idempotency;
use crate::pages::{Items, Page, Sent, body, page};
use crate::problem::Problem;
use crate::schemas::objects::field;
use crate::schemas::types::check_types;
use crate::state::App;
use crate::{record, versions};

/// How often a conditional write is tried. Controllers update a new cluster's status several times in its first second.
pub(crate) const WRITE_ATTEMPTS: usize = 8;
/// How many restores, and how many upgrade requests, a Cluster remembers.
const HISTORY_LENGTH: usize = 32;

/// The settings of a new cluster. The API and the console both fill it in.
#[derive(Default)]
pub struct Create {
    pub name: String,
    pub replicas: Option<i64>,
    pub version: Option<String>,
    pub network: Option<Value>,
    pub additional_pod_cidrs: Option<Vec<String>>,
}

/// Further settings of a new cluster. `None` is the default, or what a clone's source has.
#[derive(Default)]
pub(crate) struct Extras {
    pub settings: SettingValues,
    pub public_issuer: Option<bool>,
    pub allowed_addresses: Option<Vec<String>>,
    pub ttl_seconds: Option<u64>,
}

#[derive(Default)]
pub struct Patch {
    pub replicas: Option<i64>,
    pub suspended: Option<bool>,
}

/// Asks for a cluster.
pub async fn make(app: &App, caller: &Caller, request: Create, idempotency: &Idempotency) -> Result<Cluster, Problem> {
    make_empty(app, caller, request, Extras::default(), idempotency).await
}

pub(crate) async fn make_empty(app: &App, caller: &Caller, request: Create, extras: Extras, idempotency: &Idempotency) -> Result<Cluster, Problem> {
    versions::require_for_new_cluster(app, request.version.as_deref())?;
    record::about_cluster(&request.name);
    let mut spec = cluster_settings::checked(app, caller, &request.name, &extras.settings)?;
    issuer::add_to_new(app, &mut spec, extras.public_issuer)?;
    if let Some(list) = extras.allowed_addresses.filter(|list| !list.is_empty()) {
        allowed_addresses::check_first(&list)?;
        spec["allowedAddresses"] = list.into();
    }
    let version = request.version.as_deref().map(parse::version);
    let given = [("replicas", request.replicas.map(Value::from)), ("version", version.map(Value::from)), ("network", request.network)];
    for (name, value) in given.into_iter().filter_map(|(name, value)| Some((name, value?))) {
        spec[name] = value;
    }
    if let Some(ranges) = request.additional_pod_cidrs {
        spec["additionalPodCIDRs"] = ranges.into();
    }
    expiry::add_to_new(app, caller, &mut spec, extras.ttl_seconds).await?;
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

type Accepted<T = ShownCluster> = Result<(StatusCode, Json<T>), Problem>;

pub async fn create(app: State<App>, caller: Caller, headers: HeaderMap, sent: Sent<ClusterAccessRequest>) -> Accepted<PublicCluster> {
    create_with_settings(app, caller, headers, sent.cast()).await.map(|(status, Json(shown))| (status, Json(shown.cluster)))
}

/// `POST /v1/clusters`
pub(crate) async fn create_with_settings(State(app): State<App>, caller: Caller, headers: HeaderMap, sent: Sent<NewClusterRequest>) -> Accepted {
    let fields = body::<Value>(&sent.bytes)?;
    // Checked first, because serde's error would not name the field.
    let network = fields.get("network").filter(|network| !network.is_null()).cloned();
    network.iter().try_for_each(|network| check_types("network", network, &field("ClusterRequest", "network")))?;
    let NewClusterRequest { access: ClusterAccessRequest { cluster, public_issuer, allowed_addresses }, settings, ttl_seconds, .. } = sent.read()?;
    let ClusterRequest { name, replicas, version, network: _, additional_pod_cidrs, from, deletion_protection } = cluster;
    let request = Create { name, replicas, version, network, additional_pod_cidrs };
    let mut settings = settings.unwrap_or_default();
    settings.values.retain(|_, value| !value.is_null());
    if let Some(name) = settings.values.keys().find(|name| !fields[*name].is_null()) {
        return Err(Problem::invalid(name, "is given twice; remove it from `settings`"));
    }
    settings.values.extend(deletion_protection.map(|is_on| (DELETION_PROTECTION.setting.name.to_owned(), is_on.into())));
    let extras = Extras { settings, public_issuer, allowed_addresses, ttl_seconds };
    let idempotency = Idempotency::of_request(&headers, &sent.bytes)?;
    let cluster = match from {
        Some(from) => clone::make(&app, &caller, request, &from, extras, &idempotency).await?,
        None => make_empty(&app, &caller, request, extras, &idempotency).await?,
    };
    Ok((StatusCode::ACCEPTED, Json(shown(&app, &cluster))))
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
    let Items { items, next } = all_shown(app, caller, query).await?;
    Ok(Items { items: items.into_iter().map(|shown| shown.cluster).collect(), next })
}

pub(crate) async fn all_shown(app: &App, caller: &Caller, query: &Page) -> Result<Items<ShownCluster>, Problem> {
    if caller.account_role().is_none() {
        // The system's `continue` token would name a cluster that the caller must not see.
        let visible = stored(caller).await?.into_iter().filter(|cluster| caller.role_on(cluster.name()).is_some());
        return query.cut(visible.map(|cluster| shown(app, &cluster)).collect(), |cluster| &cluster.name);
    }
    let list: Value = caller.clusters().list(&query.options()?).await.map_err(|error| Problem::from_client("cluster", "", &error))?;
    Ok(page(&list, |item| serde_json::from_value::<Cluster>(item.clone()).ok().map(|cluster| shown(app, &cluster))))
}

/// All Cluster objects of the account, whatever the caller's role. The quota bounds their number.
pub(crate) async fn stored(caller: &Caller) -> Result<Vec<Cluster>, Problem> {
    caller.clusters().items(&ListOptions::default()).await.map_err(|error| Problem::from_client("cluster", "", &error))
}

pub async fn list(State(app): State<App>, caller: Caller, Query(query): Query<Page>) -> Result<Json<Items<PublicCluster>>, Problem> {
    all(&app, &caller, &query).await.map(Json)
}

/// `GET /v1/clusters`
pub(crate) async fn list_shown(State(app): State<App>, caller: Caller, Query(query): Query<Page>) -> Result<Json<Items<ShownCluster>>, Problem> {
    all_shown(&app, &caller, &query).await.map(Json)
}

pub async fn get(app: State<App>, caller: Caller, name: Path<String>, wait: Query<Wait>) -> Result<Json<PublicCluster>, Problem> {
    Ok(Json(get_shown(app, caller, name, wait).await?.0.cluster))
}

/// `GET /v1/clusters/{name}`
pub(crate) async fn get_shown(app: State<App>, caller: Caller, name: Path<String>, wait: Query<Wait>) -> Result<Json<ShownCluster>, Problem> {
    Ok(Json(shown(&app, &wait.read(&caller.clusters(), "cluster", &name).await?)))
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

pub async fn change(caller: &Caller, name: &str, request: Patch) -> Result<Cluster, Problem> {
    patch_spec(caller, name, json!(ClusterPatch { replicas: request.replicas, suspended: request.suspended, ..ClusterPatch::default() })).await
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
    let mut patch = settings::merge_patch(&spec);
    sign(caller, &spec, &mut patch);
    let patched = caller.clusters().patch::<Cluster>(name, "", PatchKind::Merge, "", &patch).await;
    if let Ok(cluster) = &patched
        && spec.get(EXPIRES_AT.setting.name).is_some()
    {
        expiry::require_not_deleting(cluster)?;
    }
    if let Ok(cluster) = &patched {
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

pub async fn patch(app: State<App>, caller: Caller, name: Path<String>, sent: Sent<ClusterPatch>) -> Result<Json<PublicCluster>, Problem> {
    Ok(Json(patch_shown(app, caller, name, sent).await?.0.cluster))
}

/// `PATCH /v1/clusters/{name}`
pub(crate) async fn patch_shown(
    app: State<App>,
    caller: Caller,
    name: Path<String>,
    sent: Sent<ClusterPatch>,
) -> Result<Json<ShownCluster>, Problem> {
    Ok(Json(shown(&app, &apply_patch(&app, &caller, &name, sent.read()?).await?)))
}

pub async fn remove(caller: &Caller, name: &str) -> Result<(), Problem> {
    remove_as_shown(caller, name, None).await
}

/// `shown` identifies the volumes that the client has shown, if it shows any.
pub(crate) async fn remove_as_shown(caller: &Caller, name: &str, shown: Option<&str>) -> Result<(), Problem> {
    let mut attempt = 1;
    loop {
        let cluster = find(caller, name).await?;
        deletion_protection::check_cluster(&cluster)?;
        if attempt == 1 {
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
    if crate::versions::old_provider::is_caller(&headers) {
        crate::versions::old_provider::check_deletion(&find(&caller, &name).await?)?;
    }
    remove_as_shown(&caller, &name, crate::node_groups::shown_in(&headers)).await?;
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

/// [`public`] with the fields that its type cannot get.
pub(crate) fn shown(app: &App, cluster: &Cluster) -> ShownCluster {
    let mut shown = ShownCluster::from(public(app, cluster));
    shown.expires_at = cluster.expires_at().filter(|_| !cluster.spec.deletion_protection).map(rfc3339);
    shown.auto_upgraded_from = cluster.declared_version().map(|minor| minor.to_string());
    shown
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
    }
}
