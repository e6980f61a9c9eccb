//! Create, replace, patch, apply and delete.
//!
//! A change is checked against the stored object and written at that object's resourceVersion, so the check holds for what is written.

use axum::Json;
use axum::body::Bytes;
use axum::http::{Method, Response, StatusCode};
use http_body_util::BodyExt;
use serde::Deserialize;
use serde_json::{Value, json};
use wheelhouse_client::{ClientError, ListOptions, PatchKind, ResponseBody};
use wheelhouse_kinds::fleet::cluster::settings::table::EXPIRES_AT;
use wheelhouse_kinds::fleet::cluster::settings::{ClusterSettings, Setting};
use wheelhouse_kinds::fleet::node_group::NodeGroupKind;
use wheelhouse_kinds::fleet::{self, Cluster, NodeGroup};
use wheelhouse_kinds::kind::TypedKind;
use wheelhouse_meta::patch::{json_patch, merge_patch, merge_value};
use wheelhouse_tenant_types::SettingValues;
use wheelhouse_tenant_types::consent::{self, Request};

use super::status::Failure;
use super::view::{Kind, public, select};
use super::{Call, addresses, rules};
use crate::clusters::{WRITE_ATTEMPTS, cluster_settings, deletion_protection, expiry, upgrades};
use crate::limits::MAX_BODY_BYTES;
use crate::problem::Problem;
use crate::time_to_live;
use crate::{node_groups, record, versions};

const JSON: &str = "application/json";
const APPLY: &str = "application/apply-patch+yaml";
const MERGE_PATCH: &str = "application/merge-patch+json";
const JSON_PATCH: &str = "application/json-patch+json";

const PARAMETERS: [&str; 4] = ["dryRun", "fieldManager", "fieldValidation", "force"];

/// A group with `max: 0` uses no quota, so the number of groups needs its own limit.
const MAX_NODE_GROUPS: u64 = 200;
/// No object has this resourceVersion. An apply with it can create an object, but conflicts with one that was created in the meantime.
const CREATE_ONLY_VERSION: &str = "1";

type Written = (StatusCode, Value);
type Reply = Result<(StatusCode, Json<Value>), Failure>;

pub(super) async fn create(call: Call, body: Bytes) -> Reply {
    let sent = parse(&body)?;
    let object = new_object(&call, &sent).await?;
    reply(&call, send_new(&call, Method::POST, &object).await?)
}

pub(super) async fn replace(call: Call, body: Bytes) -> Reply {
    let mut sent = parse(&body)?;
    if version(&sent).is_none() {
        return Err(Failure::new(422, "metadata.resourceVersion must be specified for an update"));
    }
    let current = current(&call).await?;
    rules::keep_settings(call.kind, &mut sent, &current);
    reply(&call, update(&call, &sent, &current).await?)
}

pub(super) async fn patch(call: Call, body: Bytes) -> Reply {
    let mut attempt = 1;
    loop {
        let result = match call.content_type.as_str() {
            APPLY => apply(&call, &parse(&body)?).await,
            MERGE_PATCH | JSON_PATCH => patch_view(&call, &body).await,
            _ => Err(Failure::new(415, format!("unsupported patch type; use {MERGE_PATCH}, {JSON_PATCH} or {APPLY}"))),
        };
        match result {
            Err(failure) if failure.is_stale() && attempt < WRITE_ATTEMPTS => attempt += 1,
            result => return reply(&call, result?),
        }
    }
}

/// Always deletes in the background: the other policies add a finalizer, and an orphaned node group would outlive its cluster.
pub(super) async fn delete(call: Call, body: Bytes) -> Reply {
    let sent = if body.is_empty() { Value::Null } else { parse(&body)? };
    let in_query = |name: &str, value: &str| call.query.get(name).is_some_and(|given| given == value);
    let orphans = sent["propagationPolicy"] == "Orphan" || sent["orphanDependents"] == true;
    if orphans || in_query("propagationPolicy", "Orphan") || in_query("orphanDependents", "true") {
        return Err(Failure::new(403, "cannot orphan node groups or machines; delete without --cascade=orphan"));
    }
    let mut options = select(&sent, |field| matches!(field, "preconditions" | "dryRun"));
    options["apiVersion"] = "v1".into();
    options["kind"] = "DeleteOptions".into();
    // The API server ignores the query of a DELETE that has a body.
    if let Some(dry_run) = call.query.get("dryRun") {
        options["dryRun"] = json!([dry_run]);
    }
    let mut attempt = 1;
    loop {
        match delete_unprotected(&call, options.clone()).await {
            Err(failure) if failure.is_stale() && attempt < WRITE_ATTEMPTS && options["preconditions"]["resourceVersion"].is_null() => attempt += 1,
            result => return reply(&call, result?),
        }
    }
}

/// Deletes a Cluster only at the version whose deletion protection was checked.
async fn delete_unprotected(call: &Call, mut options: Value) -> Result<Written, Failure> {
    if call.kind == Kind::Cluster {
        let cluster: Cluster = call.caller.client().read(&call.url(&[])).await?;
        // Forbidden, as from an admission plugin: clients retry a conflict.
        deletion_protection::check_cluster(&cluster).map_err(|problem| Failure::new(403, problem.detail))?;
        node_groups::check_suspended(&call.caller, &cluster).await.map_err(|problem| Failure::new(403, problem.detail))?;
        if !options["preconditions"].is_object() && !options["preconditions"].is_null() {
            return Err(Failure::new(400, "preconditions must be an object"));
        }
        if options["preconditions"]["resourceVersion"].as_str().is_none_or(str::is_empty) {
            options["preconditions"]["resourceVersion"] = json!(cluster.metadata.resource_version);
        }
    }
    record_deletion(call, &mut options).await?;
    let deleted = send(call, Method::DELETE, &call.url(&[]), &options).await?;
    if let Some((cluster, group)) = call.name.rsplit_once('.').filter(|_| call.kind == Kind::NodeGroup && !deletes_nothing(&options)) {
        crate::node_tokens::revoke_of_group(&call.app, &call.caller, cluster, group).await;
    }
    Ok(deleted)
}

fn deletes_nothing(options: &Value) -> bool {
    !(options["dryRun"].is_null() || options["dryRun"] == json!([]))
}

/// Gives up the volumes that the deleted groups have now, unless the API server will not delete anything.
async fn record_deletion(call: &Call, options: &mut Value) -> Result<(), Failure> {
    let current = current(call).await?;
    let expects = |field: &str| options["preconditions"][field].as_str().filter(|value| !value.is_empty());
    let is_refused = ["uid", "resourceVersion"].into_iter().any(|field| expects(field).is_some_and(|value| current["metadata"][field] != value));
    if is_refused || deletes_nothing(options) {
        return Ok(());
    }
    let is_pinned = call.kind == Kind::NodeGroup && expects("resourceVersion").is_some();
    let concerns = |group: &NodeGroup| call.name == if call.kind == Kind::Cluster { &group.spec.cluster_ref } else { group.name() };
    let groups = node_groups::record_deletion(&call.caller, concerns, None).await?;
    // The record has changed the version.
    if let Some(group) = groups.first().filter(|group| is_pinned && is_same_for_tenant(group, &current)) {
        options["preconditions"]["resourceVersion"] = json!(group.metadata.resource_version);
    }
    Ok(())
}

/// For a NodeGroup whose size `object` changes: the merge patch that records the volumes that it gives up or takes back.
async fn record_size(call: &Call, object: &Value, current: &Value) -> Result<Option<Value>, Failure> {
    // The API server refuses an object that does not decode.
    let (Kind::NodeGroup, Ok(mut new), Ok(mut group)) = (call.kind, NodeGroup::deserialize(object), NodeGroup::deserialize(current)) else {
        return Ok(None);
    };
    <NodeGroupKind as TypedKind>::default(&mut new);
    if is_dry_run(call) || new.spec.wanted() == group.spec.wanted() {
        return Ok(None);
    }
    let request = Request::Size(new.spec.wanted());
    if node_groups::may_cost_data(&group, request) {
        node_groups::refresh_volumes(&call.caller, std::slice::from_mut(&mut group)).await?;
    }
    if !is_same_for_tenant(&group, current) {
        return Err(modified(call));
    }
    consent::record(&mut group, request);
    Ok(Some(node_groups::record_patch(&group)))
}

/// Whether only the service has written `group` since it was `earlier`.
fn is_same_for_tenant(group: &NodeGroup, earlier: &Value) -> bool {
    let own = |object: &Value| {
        select(&public(Kind::NodeGroup, object)["metadata"], |field| ["uid", "generation", "labels", "annotations"].contains(&field))
    };
    own(&json!(group)) == own(earlier)
}

/// Patches the tenant's view, so that `copy` and `test` operations cannot read private fields.
async fn patch_view(call: &Call, patch: &[u8]) -> Result<Written, Failure> {
    let current = current(call).await?;
    let view = public(call.kind, &current);
    let patched = if call.content_type == JSON_PATCH { json_patch(&view, patch) } else { merge_patch(&view, patch) };
    let patched = patched.map_err(|error| Failure(json!(error.into_status())))?;
    rules::check_patched(&patched, &current)?;
    update(call, &patched, &current).await
}

async fn update(call: &Call, sent: &Value, current: &Value) -> Result<Written, Failure> {
    let (declared, mut sent) = (super::version::declare(sent, current), sent.clone());
    let upgrade = super::version::take(call, &mut sent, current).await?;
    let mut object = rules::replacement(call.kind, &sent, current)?;
    check_machines(call, &object, current).await?;
    addresses::check_change(call, &object, current).await?;
    check_settings(call, &object, current).await?;
    pin_version(call, &mut object, current)?;
    if let Some(record) = record_size(call, &object, current).await? {
        merge_value(&mut object, record);
    }
    let written = send(call, Method::PUT, &call.url(&PARAMETERS), &object).await?;
    with_upgrade(call, current, annotate(call, current, written, declared).await?, upgrade).await
}

/// Stores the authors of the settings that a write has changed, and the version that it has `declared`.
/// In the write itself, these annotations would belong to the tenant's field manager.
async fn annotate(call: &Call, before: &Value, (code, mut written): Written, declared: Option<Value>) -> Result<Written, Failure> {
    let mut patch = declared.unwrap_or_else(|| json!({}));
    crate::clusters::sign(&call.caller, &json!(changed_settings(&written, before)), &mut patch);
    if patch == json!({}) {
        return Ok((code, written));
    }
    if is_dry_run(call) {
        merge_value(&mut written, patch);
        return Ok((code, written));
    }
    patch["metadata"]["uid"] = written["metadata"]["uid"].clone();
    let name = written["metadata"]["name"].as_str().unwrap_or_default();
    Ok((code, call.caller.clusters().patch(name, "", PatchKind::Merge, "", &patch).await?))
}

async fn with_upgrade(call: &Call, before: &Value, (code, written): Written, upgrade: Option<super::version::Pending>) -> Result<Written, Failure> {
    if !is_dry_run(call) {
        record::difference("", &public(call.kind, before)["spec"], &public(call.kind, &written)["spec"]);
    }
    let Some(upgrade) = upgrade else { return Ok((code, written)) };
    Ok((code, upgrade.order(call, written, is_dry_run(call)).await?))
}

async fn apply(call: &Call, sent: &Value) -> Result<Written, Failure> {
    let url = call.url(&PARAMETERS);
    let current = match current(call).await {
        Err(error) if error.is_not_found() => {
            let mut object = new_object(call, sent).await?;
            object["metadata"]["resourceVersion"] = CREATE_ONLY_VERSION.into();
            let (code, mut created) = send_new(call, Method::PATCH, &object).await?;
            // A dry run echoes the version. Flux tells a creation from an update by its absence.
            if is_dry_run(call) {
                created["metadata"] = select(&created["metadata"], |field| field != "resourceVersion");
            }
            return Ok((code, created));
        }
        current => current?,
    };
    let (declared, mut sent) = (super::version::declare(sent, &current), sent.clone());
    let upgrade = super::version::take(call, &mut sent, &current).await?;
    let mut object = rules::admit(call.kind, &sent, &current)?;
    check_machines(call, &object, &current).await?;
    addresses::check_change(call, &object, &current).await?;
    pin_version(call, &mut object, &current)?;
    let dry_run = send(call, Method::PATCH, &format!("{url}dryRun=All"), &object).await?;
    rules::check_applied(call.kind, &dry_run.1, &current)?;
    check_settings(call, &dry_run.1, &current).await?;
    // An applied annotation would belong to the tenant's field manager. So the record comes
    // first, and the apply succeeds only at the version that has it.
    if let Some(record) = record_size(call, &dry_run.1, &current).await? {
        let recorded: Value = call.caller.node_groups().patch(&call.name, "", PatchKind::Merge, "", &record).await?;
        object["metadata"]["resourceVersion"] = recorded["metadata"]["resourceVersion"].clone();
    }
    let is_unchanged = public(call.kind, &dry_run.1) == public(call.kind, &current);
    let written = if is_dry_run(call) || is_unchanged { dry_run } else { send(call, Method::PATCH, &url, &object).await? };
    with_upgrade(call, &current, annotate(call, &current, written, declared).await?, upgrade).await
}

async fn new_object(call: &Call, sent: &Value) -> Result<Value, Failure> {
    let name = sent["metadata"]["name"].as_str().unwrap_or_default();
    record::created(name);
    record::about_cluster(sent["spec"]["clusterRef"].as_str().filter(|_| call.kind != Kind::Cluster).unwrap_or(name));
    let mut object = rules::admit(call.kind, sent, &initial(call, sent).await?)?;
    check_machines(call, &object, &Value::Null).await?;
    if call.kind == Kind::Cluster {
        check_settings(call, &object, &Value::Null).await?;
        crate::clusters::issuer::add_to_new(&call.app, &mut object["spec"], None)?;
        addresses::add_to_new(call, name, &mut object["spec"]).await?;
    }
    Ok(object)
}

async fn send_new(call: &Call, method: Method, object: &Value) -> Result<Written, Failure> {
    let (code, created) = annotate(call, &Value::Null, send(call, method, &call.url(&PARAMETERS), object).await?, None).await?;
    if call.kind == Kind::Cluster && !is_dry_run(call) {
        cluster_settings::record_new(&serde_json::from_value(created.clone()).unwrap_or_default());
    }
    Ok((code, created))
}

/// Checks the settings that a write changes, as the REST API does. Those in the spec need only the role that every write needs.
async fn check_settings(call: &Call, result: &Value, current: &Value) -> Result<(), Failure> {
    let (name, changes) = (result["metadata"]["name"].as_str().unwrap_or_default(), changed_settings(result, current));
    let mut changed = json!(changes);
    merge_value(&mut changed, select(&result["spec"], |field| call.kind == Kind::Cluster && result["spec"][field] != current["spec"][field]));
    let allowed = crate::level::require(&call.app.system, &changed).await;
    let checked = cluster_settings::checked(&call.app, &call.caller, name, &changes).and(allowed);
    let expires = ClusterSettings::annotated_in(result).read(&EXPIRES_AT).is_some();
    let checked = match time_to_live::maximum(&call.caller) {
        Some(most) if current.is_null() && !expires => Err(expiry::over_maximum(most)),
        _ => checked,
    };
    // Clients retry a 409, and Flux recreates an object after a 422.
    checked.map_err(|problem| if [409, 422].contains(&problem.status.as_u16()) { Failure::new(403, problem.detail) } else { problem.into() })
}

fn changed_settings(result: &Value, current: &Value) -> SettingValues {
    let (new, old) = (ClusterSettings::annotated_in(result), ClusterSettings::annotated_in(current));
    Setting::all_annotated().filter(|setting| new.get(setting) != old.get(setting)).map(|setting| (setting.name, new.get(setting))).collect()
}

/// Only a NodeGroup has an image and a provider. `current` is null for a new object.
async fn check_machines(call: &Call, object: &Value, current: &Value) -> Result<(), Problem> {
    let (new, old) = (&object["spec"], &current["spec"]);
    let cluster = old["clusterRef"].as_str().or(new["clusterRef"].as_str()).unwrap_or_default();
    let is_new_group = current.is_null() && new["clusterRef"].is_string();
    if is_new_group || new["instanceTypes"] != old["instanceTypes"] || new["image"] != old["image"] {
        let provider = old["provider"].as_str().or(new["provider"].as_str()).unwrap_or_default();
        let types: Vec<String> = serde_json::from_value(new["instanceTypes"].clone()).unwrap_or_default();
        crate::nodes::providers::check(&call.app, &call.caller, provider, &types, new["image"].as_str().unwrap_or_default()).await?;
    }
    node_groups::check_image(&call.caller, cluster, new["image"].as_str(), old["image"].as_str().unwrap_or_default()).await
}

/// The service's part of a new object, as the REST API sets it.
async fn initial(call: &Call, sent: &Value) -> Result<Value, Failure> {
    if call.kind == Kind::Cluster {
        versions::require_for_new_cluster(&call.app, sent["spec"]["version"].as_str())?;
        return Ok(json!({"metadata": {"finalizers": [fleet::cluster::FINALIZER]}}));
    }
    let first: Value = call.caller.node_groups().list(&ListOptions { limit: 1, ..ListOptions::default() }).await?;
    if first["metadata"]["remainingItemCount"].as_u64().is_some_and(|others| others + 1 >= MAX_NODE_GROUPS) {
        return Err(Failure::new(403, format!("node group limit reached ({MAX_NODE_GROUPS}); delete unused groups")));
    }
    let name = sent["spec"]["clusterRef"].as_str().filter(|name| !name.is_empty() && !name.contains('/'));
    let name = name.ok_or_else(|| Failure::new(422, "spec.clusterRef must be the name of a cluster"))?;
    match call.caller.clusters().find::<Cluster>(name).await? {
        Some(cluster) if cluster.is_deleting() => Err(Failure::new(403, format!("cluster {name:?} is being deleted"))),
        Some(cluster) => Ok(json!({"metadata": {"ownerReferences": [node_groups::owner_reference(&cluster)]}})),
        // GitOps tools dry-run a whole commit before they create its cluster.
        None if is_dry_run(call) => Ok(Value::Null),
        None => Err(Failure::new(422, format!("spec.clusterRef: cluster {name:?} not found; create it first"))),
    }
}

async fn current(call: &Call) -> Result<Value, ClientError> {
    call.caller.client().read(&call.url(&[])).await
}

/// Makes the write conditional on `current`. The uid keeps an apply from recreating an object that was deleted in the meantime.
fn pin_version(call: &Call, object: &mut Value, current: &Value) -> Result<(), Failure> {
    if version(object).is_some_and(|sent| Some(sent) != version(current)) {
        return Err(modified(call));
    }
    object["metadata"]["resourceVersion"] = current["metadata"]["resourceVersion"].clone();
    if object["metadata"]["uid"].as_str().is_none_or(str::is_empty) {
        object["metadata"]["uid"] = current["metadata"]["uid"].clone();
    }
    Ok(())
}

fn modified(call: &Call) -> Failure {
    Failure::new(409, format!("{} {:?} has been modified; read it again and retry", call.kind.name(), call.name))
}

fn version(object: &Value) -> Option<&str> {
    object["metadata"]["resourceVersion"].as_str().filter(|version| !version.is_empty())
}

fn is_dry_run(call: &Call) -> bool {
    call.query.get("dryRun").is_some_and(|value| value == "All")
}

fn parse(body: &[u8]) -> Result<Value, Failure> {
    wheelhouse_schema::untrusted::from_slice(body).map_err(|error| Failure::new(400, format!("the body must be JSON: {error}")))
}

async fn send(call: &Call, method: Method, url: &str, body: &Value) -> Result<Written, Failure> {
    let body = body.to_string();
    // A small JSON patch can produce a large object.
    if body.len() > 2 * MAX_BODY_BYTES {
        return Err(Failure::new(413, "the patched object is too large"));
    }
    let content_type = if method == Method::PATCH { APPLY } else { JSON };
    let written = decode_response(call.caller.client().send(method, url, Some(content_type), body.into()).await?).await;
    // Flux recreates an object after a 422.
    written.map_err(|failure| {
        let refused = upgrades::refused_suspension(&failure.0).map(|message| Failure::new(403, format!("spec.version: {message}")));
        let is_expiry = failure.0["details"]["causes"][0]["field"] == "spec.expiresAt";
        refused.or_else(|| Some(Failure::new(403, failure.0["message"].as_str().filter(|_| is_expiry)?))).unwrap_or(failure)
    })
}

/// Reads a response of the system control plane. A failure keeps its `Status`.
pub(super) async fn decode_response(response: Response<ResponseBody>) -> Result<Written, Failure> {
    let code = response.status();
    let body = response.into_body().collect().await.map_err(ClientError::Body)?.to_bytes();
    match serde_json::from_slice::<Value>(&body) {
        Ok(object) if code.is_success() => Ok((code, object)),
        Ok(status) if status["kind"] == "Status" && code != StatusCode::UNAUTHORIZED => Err(Failure(status)),
        _ => Err(Failure::new(500, format!("unexpected response from the system control plane ({code})"))),
    }
}

fn reply(call: &Call, (code, object): Written) -> Reply {
    Ok((code, Json(if object["kind"] == "Status" { object } else { public(call.kind, &object) })))
}
