//! A cluster's node groups.
//!
//! A group is a NodeGroup object `<cluster>.<group>` in the tenant's namespace; the controller of its provider makes the machines. Creation and deletion
//! answer 202 at once; `GET …?after=<resourceVersion>` waits for the next change. A field that a PATCH names is replaced as a whole.

use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde_json::{Map, Value, json};
use wheelhouse_client::{ClientError, ListOptions, PatchKind};
use wheelhouse_kinds::fleet::annotations::REFRESH_VOLUMES;
use wheelhouse_kinds::fleet::node_group::{self, Blocker, Failure, InstanceStatus, Provider, roll};
use wheelhouse_kinds::fleet::{self, NodeGroup, annotations};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_tenant_types::consent::{self, Consent, INVENTORY, Request};
use wheelhouse_tenant_types::{self as types, NodeGroupRequest, parse};
use wheelhouse_tenant_types::{Items, NodeGroupPatch as Settings, scaling};

use crate::auth::Caller;
use crate::changes::{Wait, next_change};
use crate::clusters;
use crate::idempotency::Idempotency;
use crate::nodes::{node_group_scaling, providers};
use crate::pages::{Page, Sent, body, page};
use crate::problem::Problem;
use crate::state::App;

const WHAT: &str = "node group";
/// A group's controller writes its status several times a second while it launches machines.
const ATTEMPTS: usize = 8;
/// How long a request waits for the controllers to read the volumes again. They usually need under a second.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(5);

/// Checks the name.
pub fn new_request(name: String, provider: Option<String>, settings: Settings) -> Result<NodeGroupRequest, Problem> {
    if name.is_empty() {
        return Err(Problem::invalid("name", "is required"));
    }
    parse::node_group_name(&name).map_err(|rule| Problem::invalid("name", rule))?;
    Ok(NodeGroupRequest { name, provider, settings })
}

/// `serde(flatten)` does not refuse unknown fields, so `name` and `provider` are read separately from the settings.
fn read_request(bytes: &Bytes) -> Result<NodeGroupRequest, Problem> {
    let mut all: Map<String, Value> = body(bytes)?;
    let mut text = |field: &str| match all.remove(field) {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) => Ok(Some(text)),
        Some(_) => Err(Problem::invalid(field, "must be a string")),
    };
    let (name, provider) = (text("name")?, text("provider")?);
    let settings = serde_json::from_value(Value::Object(all)).map_err(|error| Problem::invalid("body", error.to_string()))?;
    new_request(name.unwrap_or_default(), provider, settings)
}

/// The settings that are fields of the spec. The others become annotations.
fn spec_fields(settings: &Settings) -> Map<String, Value> {
    match json!(Settings { autoscaling: None, scale_down_delay_seconds: None, remove_instances: None, ..settings.clone() }) {
        Value::Object(fields) => fields,
        _ => Map::new(),
    }
}

pub async fn make(app: &App, caller: &Caller, cluster: &str, request: NodeGroupRequest, idempotency: &Idempotency) -> Result<NodeGroup, Problem> {
    check_offer(app, caller, request.provider.as_deref().unwrap_or_default(), &request.settings).await?;
    let owner = clusters::find(caller, cluster).await?;
    clusters::backups::require_not_deleting(&owner)?;
    check_image(caller, cluster, request.settings.image.as_deref(), "").await?;
    let name = NodeGroup::object_name(cluster, &request.name);
    let mut spec = spec_fields(&request.settings);
    spec.insert("clusterRef".into(), json!(cluster));
    if let Some(provider) = request.provider {
        spec.insert("provider".into(), json!(provider));
    }
    // With its cluster a group goes as well.
    let owner = owner_reference(&owner);
    let mut object = json!({
        "apiVersion": fleet::API_VERSION, "kind": "NodeGroup",
        "metadata": {"name": name, "namespace": caller.namespace(), "ownerReferences": [owner]},
        "spec": spec,
    });
    let annotations = node_group_scaling::create(&request.settings)?;
    if !annotations.is_empty() {
        object["metadata"]["annotations"] = json!(annotations);
    }
    idempotency.check_reuse(&caller.node_groups(), WHAT, &format!("spec.clusterRef={cluster}")).await?;
    crate::record::created(&request.name);
    let made = idempotency.create(&caller.node_groups(), &name, &mut object).await;
    made.map_err(|error| problem(caller, &request.name, &error))
}

/// Fails with 403 if a caller outside the cluster's address list chooses a new image. Its machines would get a join token, and pass the list.
pub(crate) async fn check_image(caller: &Caller, cluster: &str, wanted: Option<&str>, current: &str) -> Result<(), Problem> {
    if wanted.is_none_or(|image| image.is_empty() || image == current) {
        return Ok(());
    }
    let found: Option<fleet::Cluster> = caller.clusters().find(cluster).await.map_err(|error| Problem::from_client("cluster", cluster, &error))?;
    found.map_or(Ok(()), |cluster| caller.check_address(&cluster))
}

pub(crate) async fn check_offer(app: &App, caller: &Caller, provider: &str, settings: &Settings) -> Result<(), Problem> {
    let types = settings.instance_types.as_deref().unwrap_or_default();
    providers::check(app, caller, provider, types, settings.image.as_deref().unwrap_or_default()).await
}

pub(crate) fn owner_reference(owner: &fleet::Cluster) -> Value {
    json!({"apiVersion": fleet::API_VERSION, "kind": "Cluster", "name": owner.name(), "uid": owner.uid()})
}

pub async fn create(
    State(app): State<App>,
    caller: Caller,
    Path(cluster): Path<String>,
    headers: HeaderMap,
    sent: Sent<NodeGroupRequest>,
) -> Result<(StatusCode, Json<types::NodeGroup>), Problem> {
    let request = read_request(&sent.bytes)?;
    let group = make(&app, &caller, &cluster, request, &Idempotency::of_request(&headers, &sent.bytes)?).await?;
    Ok((StatusCode::ACCEPTED, Json(public(&group))))
}

/// What a refusal is to the tenant. The system control plane holds the quota, so that no two processes exceed it together.
fn problem(caller: &Caller, name: &str, error: &ClientError) -> Problem {
    if !crate::problem::exceeds_quota(error) {
        return Problem::from_client(WHAT, name, error);
    }
    let allowed = caller.tenant.spec.quota.nodes;
    let detail = format!("node limit exceeded ({allowed} nodes, counted as the sum of `max`); lower `max` in this or another node group");
    Problem::new(StatusCode::FORBIDDEN, "quota-exceeded", "Quota exceeded", detail)
}

/// The groups of one cluster.
pub async fn all(caller: &Caller, cluster: &str, query: &Page) -> Result<Items<NodeGroup>, Problem> {
    clusters::find(caller, cluster).await?;
    let options = ListOptions { field_selector: format!("spec.clusterRef={cluster}"), ..query.options()? };
    let list: Value = caller.node_groups().list(&options).await.map_err(|error| Problem::from_client(WHAT, "", &error))?;
    Ok(page(&list, |item| serde_json::from_value(item.clone()).ok()))
}

pub async fn list(caller: Caller, Path(cluster): Path<String>, Query(query): Query<Page>) -> Result<Json<Items<types::NodeGroup>>, Problem> {
    let Items { items, next } = all(&caller, &cluster, &query).await?;
    Ok(Json(Items { items: items.iter().map(public).collect(), next }))
}

pub async fn get(caller: Caller, Path((cluster, name)): Path<(String, String)>, Query(wait): Query<Wait>) -> Result<Json<types::NodeGroup>, Problem> {
    let object = object_name(&cluster, &name)?;
    let group: Result<NodeGroup, Problem> = wait.read(&caller.node_groups(), WHAT, &object).await;
    Ok(Json(public(&group.map_err(|problem| named(problem, &name))?)))
}

/// `shown` is the client's [`consent::shown`], if it shows volumes.
pub async fn change(caller: &Caller, cluster: &str, name: &str, request: &Settings, shown: Option<&str>) -> Result<NodeGroup, Problem> {
    let object = object_name(cluster, name)?;
    let add = |path: &str, value: Value| json!({"op": "add", "path": path, "value": value});
    let fields: Vec<Value> = spec_fields(request).into_iter().map(|(field, value)| add(&format!("/spec/{field}"), value)).collect();
    if fields.is_empty() && request.autoscaling.is_none() && request.scale_down_delay_seconds.is_none() && request.remove_instances.is_none() {
        return Err(Problem::bad_request("the patch is empty; set a field such as `desired`"));
    }
    let mut attempt = 1;
    loop {
        let mut group: NodeGroup = caller.node_groups().get(&object).await.map_err(|error| problem(caller, name, &error))?;
        check_image(caller, cluster, request.image.as_deref(), &group.spec.image).await?;
        if attempt == 1 && node_group_scaling::requests(&group, request, shown.is_some())?.iter().any(|request| may_cost_data(&group, *request)) {
            refresh_volumes(caller, std::slice::from_mut(&mut group)).await?;
        }
        let mut update = node_group_scaling::update(&group, request)?;
        let mut recorded = group.clone();
        recorded.metadata.annotations = Some(update.annotations);
        for request in node_group_scaling::requests(&group, request, shown.is_some())? {
            give_up(&mut recorded, request, shown)?;
        }
        update.annotations = recorded.metadata.annotations.unwrap_or_default();
        let mut changes = fields.clone();
        // Only a change that depends on what was read is conditional.
        if update.desired.is_some() || update.annotations != group.metadata.annotations.unwrap_or_default() {
            changes.push(add("/metadata/resourceVersion", json!(group.metadata.resource_version)));
            changes.push(add("/metadata/annotations", json!(update.annotations)));
            changes.extend(update.desired.map(|desired| add("/spec/desired", json!(desired))));
        }
        match caller.node_groups().patch::<NodeGroup>(&object, "", PatchKind::Json, "", &changes).await {
            Err(error) if error.is_conflict() && attempt < ATTEMPTS => attempt += 1,
            Err(error) => return Err(problem(caller, name, &error)),
            Ok(patched) => {
                crate::record::difference("", &group.spec, &patched.spec);
                return Ok(patched);
            }
        }
    }
}

/// Whether `request` can give up volumes. A higher size only takes consent back.
pub(crate) fn may_cost_data(group: &NodeGroup, request: Request<'_>) -> bool {
    !matches!(request, Request::Size(size) if size > group.spec.wanted() || group.is_deleting())
}

/// Has the groups' controllers read the volumes now, since an inventory can be 30 s old. If a
/// controller does not answer, the last inventory counts, and newer volumes are not given up.
pub(crate) async fn refresh_volumes(caller: &Caller, groups: &mut [NodeGroup]) -> Result<(), Problem> {
    let api = caller.node_groups();
    let has_machines = |group: &NodeGroup| group.status.as_ref().is_some_and(|status| !status.instances.is_empty());
    let ask = annotations::REFRESH_VOLUMES.patch(&true);
    for group in groups.iter_mut().filter(|group| has_machines(group) && group.annotation(INVENTORY.key).is_some()) {
        match api.patch::<NodeGroup>(group.name(), "", PatchKind::Merge, "", &ask).await {
            Err(error) if error.is_not_found() => {}
            asked => *group = asked.map_err(|error| problem(caller, group.group_name(), &error))?,
        }
    }
    let answers = async {
        for group in groups {
            while group.annotation(REFRESH_VOLUMES.key).is_some() {
                let version = group.metadata.resource_version.as_deref().unwrap_or_default();
                let Ok(changed) = next_change::<NodeGroup>(&api, WHAT, group.name(), version).await else { break };
                *group = changed;
            }
        }
    };
    let _ = tokio::time::timeout(REFRESH_TIMEOUT, answers).await;
    Ok(())
}

/// Adds `request` to the record in `group`. Fails with 409 if it gives up other volumes than the client has shown.
fn give_up(group: &mut NodeGroup, request: Request<'_>, shown: Option<&str>) -> Result<(), Problem> {
    consent::record(group, request);
    let record = Consent::of(group);
    let costs_data = may_cost_data(group, request) && (matches!(request, Request::Discard(_)) || record.deletion || !record.removals.is_empty());
    let current = consent::shown([&public(group)]);
    if costs_data && shown.is_some_and(|shown| shown.split(',').all(|item| item.trim() != current)) {
        return Err(Problem::conflict(format!(
            "the volumes of node group {:?} have changed; check them, and repeat the request",
            group.group_name()
        )));
    }
    Ok(())
}

/// A merge patch that stores the record of `group`, unless the group has been written since.
pub(crate) fn record_patch(group: &NodeGroup) -> Value {
    let annotations = [consent::RECORD.key, INVENTORY.key, REFRESH_VOLUMES.key].map(|key| (key, group.annotation(key)));
    json!({"metadata": {"resourceVersion": group.metadata.resource_version, "annotations": Value::from_iter(annotations)}})
}

/// Stores the record of a deletion on the groups that it concerns, and returns them. A DELETE
/// cannot carry the record, so it comes first; the controller drops it if no deletion follows.
pub(crate) async fn record_deletion(caller: &Caller, concerns: impl Fn(&NodeGroup) -> bool, shown: Option<&str>) -> Result<Vec<NodeGroup>, Problem> {
    let api = caller.node_groups();
    let mut groups: Vec<NodeGroup> = api.items(&ListOptions::default()).await.map_err(|error| Problem::from_client(WHAT, "", &error))?;
    groups.retain(concerns);
    refresh_volumes(caller, &mut groups).await?;
    // All groups are checked before any is written.
    groups.iter().try_for_each(|group| give_up(&mut group.clone(), Request::Deletion, shown))?;
    for group in &mut groups {
        // A record that names fewer volumes than a newer inventory is safe, so the write needs no precondition but the uid.
        let earlier = Consent::of(group);
        consent::record(group, Request::Deletion);
        if Consent::of(group) != earlier {
            let patch = json!({"metadata": {"uid": group.uid(), "annotations": {consent::RECORD.key: group.annotation(consent::RECORD.key)}}});
            match api.patch::<NodeGroup>(group.name(), "", PatchKind::Merge, "", &patch).await {
                Err(error) if error.is_not_found() => {}
                written => *group = written.map_err(|error| problem(caller, group.group_name(), &error))?,
            }
        }
    }
    Ok(groups)
}

/// Fails with 409 if deleting a suspended cluster would erase claims without a last copy, because their machines cannot be stopped and kept.
pub(crate) async fn check_suspended(caller: &Caller, cluster: &wheelhouse_kinds::fleet::Cluster) -> Result<(), Problem> {
    if !cluster.spec.suspended || cluster.is_deleting() {
        return Ok(());
    }
    let groups: Vec<NodeGroup> = caller.node_groups().items(&ListOptions::default()).await.map_err(|error| Problem::from_client(WHAT, "", &error))?;
    let keeps_running = |group: &NodeGroup| {
        let mut conditions = group.status.iter().flat_map(|status| &status.conditions);
        group.spec.spot || conditions.any(|condition| condition.type_ == wheelhouse_tenant_types::scaling::ALWAYS_ON)
    };
    let name = cluster.name();
    match groups.iter().find(|group| group.spec.cluster_ref == name && keeps_running(group) && consent::may_need_last_copy(group)) {
        Some(group) => Err(Problem::conflict(format!(
            "the volumes of node group {:?} need a last copy, which a suspended cluster cannot take; run `wheelhouse cluster resume {name}` first",
            group.group_name()
        ))),
        None => Ok(()),
    }
}

/// The value of [`consent::SHOWN_HEADER`]. One that is not text matches no volumes.
pub(crate) fn shown_in(headers: &HeaderMap) -> Option<&str> {
    headers.get(consent::SHOWN_HEADER).map(|value| value.to_str().unwrap_or_default())
}

pub async fn patch(
    State(app): State<App>,
    caller: Caller,
    Path((cluster, name)): Path<(String, String)>,
    headers: HeaderMap,
    sent: Sent<Settings>,
) -> Result<Json<types::NodeGroup>, Problem> {
    let request: Settings = sent.read()?;
    if request.instance_types.is_some() || request.image.is_some() {
        let object = object_name(&cluster, &name)?;
        let group: NodeGroup = caller.node_groups().get(&object).await.map_err(|error| problem(&caller, &name, &error))?;
        check_offer(&app, &caller, &group.spec.provider, &request).await?;
    }
    Ok(Json(public(&change(&caller, &cluster, &name, &request, shown_in(&headers)).await?)))
}

/// Starts or cancels a roll. A machine that is launched during this call may stay, as it is new.
pub(crate) async fn set_roll(caller: &Caller, cluster: &str, name: &str, starts: bool) -> Result<NodeGroup, Problem> {
    let object = object_name(cluster, name)?;
    let group: NodeGroup = caller.node_groups().get(&object).await.map_err(|error| problem(caller, name, &error))?;
    let value = starts.then(|| roll::request(&group));
    let patch = annotations::ROLL.set_in(json!({"metadata": {"uid": group.uid()}}), value.as_deref());
    caller.node_groups().patch::<NodeGroup>(&object, "", PatchKind::Merge, "", &patch).await.map_err(|error| problem(caller, name, &error))
}

pub(crate) async fn start_roll(
    caller: Caller,
    Path((cluster, name)): Path<(String, String)>,
) -> Result<(StatusCode, Json<types::NodeGroup>), Problem> {
    Ok((StatusCode::ACCEPTED, Json(public(&set_roll(&caller, &cluster, &name, true).await?))))
}

pub(crate) async fn cancel_roll(caller: Caller, Path((cluster, name)): Path<(String, String)>) -> Result<StatusCode, Problem> {
    set_roll(&caller, &cluster, &name, false).await.map(|_| StatusCode::ACCEPTED)
}

pub async fn remove(app: &App, caller: &Caller, cluster: &str, name: &str, shown: Option<&str>) -> Result<(), Problem> {
    let object = object_name(cluster, name)?;
    record_deletion(caller, |group| group.name() == object, shown).await?;
    let deleted = caller.node_groups().delete(&object, &DeleteOptions::default()).await;
    deleted.map_err(|error| Problem::from_client(WHAT, name, &error))?;
    crate::node_tokens::revoke_of_group(app, caller, cluster, name).await;
    Ok(())
}

pub async fn delete(
    State(app): State<App>,
    caller: Caller,
    Path((cluster, name)): Path<(String, String)>,
    headers: HeaderMap,
) -> Result<StatusCode, Problem> {
    remove(&app, &caller, &cluster, &name, shown_in(&headers)).await.map(|()| StatusCode::ACCEPTED)
}

/// A group's name with a dot in it would be a group of another of the tenant's clusters.
fn object_name(cluster: &str, group: &str) -> Result<String, Problem> {
    if group.is_empty() || group.contains('.') { Err(Problem::not_found(WHAT, group)) } else { Ok(NodeGroup::object_name(cluster, group)) }
}

/// The tenant knows the group by its own name.
fn named(problem: Problem, name: &str) -> Problem {
    if problem.status == StatusCode::NOT_FOUND { Problem::not_found(WHAT, name) } else { problem }
}

/// What holds a group back.
pub fn blocked_by(group: &NodeGroup) -> Vec<Blocker> {
    let Some(status) = &group.status else {
        let remedy = match group.spec.provider() {
            Some(Provider::Local) => "ask the operator to run the service as root",
            _ => "ask the operator to start one",
        };
        let message = format!("waiting for a controller for provider {:?}; if this persists, {remedy}", group.spec.provider);
        return vec![Blocker { reason: "NotSeen".into(), message }];
    };
    status.blocked_by.clone()
}

/// What a tenant is shown.
pub fn public(group: &NodeGroup) -> types::NodeGroup {
    let mut status = group.status.clone().unwrap_or_default();
    // A roll changes no generation, so clients that wait must see it before the controller has.
    for instance in status.instances.iter_mut().filter(|instance| instance.updated && roll::replaces(group, instance.ordinal)) {
        instance.updated = false;
        status.updated = (status.updated - i64::from(!["Draining", "Terminating"].contains(&instance.state.as_str()))).max(0);
    }
    let spec = group.spec.clone();
    let time = |at: &Time| at.0.to_string();
    let instance = |InstanceStatus { id, ordinal, node, state, instance_type, zone, updated, reason }| types::Instance {
        id,
        ordinal,
        node,
        state: state.into(),
        instance_type,
        zone,
        updated,
        reason,
    };
    let failure = |Failure { instance, at, message }| types::JoinFailure { instance, at: at.as_ref().map(time), message };
    types::NodeGroup {
        name: group.group_name().to_owned(),
        cluster: spec.cluster_ref,
        provider: spec.provider,
        state: node_group::state(group).to_owned().into(),
        instance_types: spec.instance_types,
        subnets: spec.subnets,
        image: spec.image,
        disk_gib: spec.disk_gib,
        min: spec.min,
        desired: group.spec.wanted(),
        max: group.spec.ceiling(),
        autoscaling: scaling::is_enabled(group),
        scale_down_delay_seconds: scaling::scale_down_delay(group).as_secs().cast_signed(),
        labels: spec.labels,
        taints: spec.taints,
        max_unavailable: spec.max_unavailable,
        spot: spec.spot,
        join_deadline_seconds: spec.join_deadline_seconds,
        drain_timeout_seconds: spec.drain_timeout_seconds,
        ready: status.ready,
        updated: status.updated,
        instances: status.instances.into_iter().map(instance).collect(),
        blocked_by: blocked_by(group).into_iter().map(|Blocker { reason, message }| types::Blocker { reason, message }).collect(),
        last_failure: status.last_failure.map(failure),
        conditions: status.conditions,
        created_at: group.metadata.creation_timestamp.as_ref().map(time),
        generation: group.generation(),
        observed_generation: status.observed_generation,
        resource_version: group.metadata.resource_version.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_field_is_named_at_creation_and_at_a_change() {
        let read = |text: &'static str| read_request(&Bytes::from_static(text.as_bytes()));
        let made = read(r#"{"name": "workers", "provider": "local", "desired": 2, "diskGiB": 30}"#).unwrap();
        assert_eq!((made.name.as_str(), made.provider.as_deref()), ("workers", Some("local")));
        assert_eq!(spec_fields(&made.settings), *json!({"desired": 2, "diskGiB": 30}).as_object().unwrap());
        for (text, named) in
            [(r#"{"name": "w", "size": 2}"#, "`size`"), (r#"{"desired": 2}"#, "name"), (r#"{"name": 3}"#, "name"), (r#"{"name": "a.b"}"#, "name")]
        {
            let problem = read(text).err().unwrap();
            assert_eq!(problem.status, 422, "{text}");
            assert!(problem.detail.contains(named), "{text}: {}", problem.detail);
        }
        let changed: Result<Settings, Problem> = body(&Bytes::from_static(br#"{"provider": "ec2"}"#));
        assert!(changed.err().unwrap().detail.contains("`provider`"), "set once");
    }

    #[test]
    fn a_group_shows_its_machines_as_they_are_stored() {
        let instances = json!([{"id": "i-1", "ordinal": 1, "node": "n", "state": "Ready", "updated": true}]);
        let failure = json!({"instance": "i-0", "at": "2026-12-01T00:00:00Z", "message": "late"});
        let stored = json!({"metadata": {"name": "demo.workers"}, "spec": {}, "status": {"instances": instances, "lastFailure": failure}});
        let shown = json!(public(&serde_json::from_value(stored).unwrap()));
        assert_eq!((&shown["name"], &shown["instances"], &shown["lastFailure"]), (&json!("workers"), &instances, &failure));
    }

    #[test]
    fn a_request_that_costs_data_is_refused_unless_the_client_showed_the_present_volumes() {
        let inventory = json!({"holders": [{"node": "n", "volumes": ["pvc-1"]}]}).to_string();
        let condition = json!({"type": "HoldsVolumes", "status": "True", "reason": "R", "message": "", "lastTransitionTime": "2026-01-01T00:00:09Z"});
        let status = json!({"instances": [{"id": "i-1", "node": "n"}], "conditions": [condition]});
        let metadata = json!({"name": "demo.pool", "annotations": {INVENTORY.key: inventory}});
        let group: NodeGroup = serde_json::from_value(json!({"metadata": metadata, "spec": {"desired": 2}, "status": status})).unwrap();
        let outcome = |request, shown| {
            let mut group = group.clone();
            give_up(&mut group, request, shown).map(|()| group.annotation(consent::RECORD.key).is_some()).map_err(|problem| problem.status.as_u16())
        };
        for request in [Request::Size(0), Request::Deletion, Request::Discard("i-1")] {
            let shown = [None, Some("a=b,pool=2026-01-01T00:00:09Z"), Some("pool=2026-01-01T00:00:08Z"), Some("none")];
            assert_eq!(shown.map(|shown| outcome(request, shown)), [Ok(true), Ok(true), Err(409), Err(409)], "{request:?}");
        }
        assert_eq!([1, 3].map(|size| outcome(Request::Size(size), Some("none"))), [Ok(false), Ok(false)]);
    }

    #[test]
    fn a_name_with_a_dot_is_nobodys_group() {
        assert_eq!(object_name("demo", "other.workers").unwrap_err().status, 404);
        assert_eq!(object_name("demo", "workers").unwrap(), "demo.workers");
    }
}
