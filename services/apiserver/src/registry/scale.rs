//! The `scale` subresource: an `autoscaling/v1 Scale` in front of a kind's replica count.

use http::StatusCode;
use serde_json::{Value, json};
use wheelhouse_access::admission::Operation;
use wheelhouse_base::Timestamp;
use wheelhouse_meta::duration::human_duration;
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_meta::gvk::GroupKind;
use wheelhouse_meta::object::Object;
use wheelhouse_meta::selector::LabelSelector;
use wheelhouse_meta::{Status, time};
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::partial;
use wheelhouse_objects::resource::Resource;

use super::fields::FieldManager;
use super::incoming::{Incoming, decode_applied};
use super::options::{OptionsKind, WriteOptions};
use super::own_body::BodyType;
use super::patch::applied_body;
use super::patcher::Patcher;
use super::write::{Current, Decision, guaranteed_update, served};
use super::{Call, preconditions, scale_fields, update};
use crate::encode::{Item, encode_value, read};
use crate::request::media::{self, APPLY_YAML, View};
use crate::request::{Answer, decode};
use crate::respond::Reply;

const API_VERSION: &str = "autoscaling/v1";

/// Upstream's defaults for a count that is not there.
const DEFAULT_REPLICAS: i64 = 1;

/// Stands in for the missing replicas field of a custom resource during a write, so that a JSON patch can replace it. Kubernetes' value.
const UNSET_REPLICAS: i64 = i32::MIN as i64;

/// `GET` of the Scale.
pub async fn get(call: &Call<'_>) -> Answer<Reply> {
    let media = media::negotiate(call.headers, true)?;
    let snapshot = call.trail.reading(call.server.storage.linearizable()).await?;
    let resource = call.resource();
    let current = served(call, resource, &snapshot, &call.key()).await?.ok_or_else(|| Status::not_found(&resource.group_resource, call.name()))?;
    let scale = shown(resource, &current.object)?;
    let answer = match media.view {
        View::Table { .. } => table(&scale, call.now),
        View::Object => scale,
        _ => return Err(Status::not_acceptable(&[media::JSON, media::YAML, media::PROTOBUF]).into()),
    };
    let body = encode_value(&answer, media.encoding)?;
    Ok(Reply::ok(media.encoding.media_type(), body))
}

/// PUT and PATCH.
pub async fn set(call: &Call<'_>, patch: bool) -> Answer<Reply> {
    let media = media::negotiate(call.headers, false)?;
    let applies = patch && media::content_type(call.headers) == APPLY_YAML;
    let kind = match (applies, patch) {
        (true, _) => OptionsKind::Apply,
        (_, true) => OptionsKind::Patch,
        _ => OptionsKind::Update,
    };
    let options = WriteOptions::parse(call, kind)?;
    let resource = call.resource();
    let body_type = BodyType::required(call);
    let expected = body_type.expected();
    let body = if applies {
        Body::Applied(applied_body(call, API_VERSION, "Scale", options.validation)?)
    } else if patch {
        Body::Patch(Patcher::of(call)?)
    } else {
        let decoded = decode::body(call.body, media::body_encoding(call.headers)?, expected, options.validation)?;
        call.warn(decoded.warnings);
        preconditions::check_name(call.target(), &decoded.object)?;
        Body::Whole(decoded.object)
    };
    let attempt = |current, snapshot| change(call, &body, expected, &options, current, snapshot);
    let written = guaranteed_update(call, call.target(), options.dry_run, attempt).await?;
    let item = Item { revision: written.revision, value: &written.value };
    let inputs = if resource.is_custom() { None } else { inputs_of(item) };
    let scale = shown(resource, &inputs.map_or_else(|| read(resource, item), Ok)?)?;
    Ok(Reply::new(StatusCode::OK, media.encoding.media_type(), encode_value(&scale, media.encoding)?))
}

/// What a write says about the Scale.
enum Body {
    /// The Scale as it should be.
    Whole(Value),
    /// The request's body is a patch of the Scale as it is.
    Patch(Patcher),
    /// The fields that an apply wants to own.
    Applied(Value),
}

/// One attempt: writes to the Scale, copies the result into its parent, and updates the parent.
async fn change(
    call: &Call<'_>,
    body: &Body,
    expected: decode::Expected<'_>,
    options: &WriteOptions,
    current: Option<Current>,
    snapshot: Snapshot,
) -> Answer<Decision> {
    let target = call.target();
    let current = current.ok_or_else(|| target.not_found())?;
    let mut live = shown_or(call.resource(), &current.object, Some(UNSET_REPLICAS))?;
    // An apply would conflict with the placeholder, and does not need it if it sets the count.
    if live["spec"]["replicas"] == UNSET_REPLICAS && matches!(body, Body::Applied(applied) if applied["spec"]["replicas"].is_number()) {
        live["spec"] = json!({});
    }
    let path = replicas_path(call.resource());
    let info = target.resource.info();
    let versions = if target.resource.is_custom() { call.server.custom(call.minor()).versions(info.group, info.plural) } else { Vec::new() };
    let scalable = versions.iter().filter(|version| version.kind().scale().is_some());
    let by_version = scalable.map(|version| (version.api_version.as_str(), replicas_path(version))).collect();
    let paths = scale_fields::ReplicasPaths { served: &path, by_version };
    scale_fields::set_entries(&mut live, scale_fields::to_scale(current.object.meta_list("managedFields"), &paths));
    let manager = call.field_manager(&options.manager);
    let mut scale = match body {
        Body::Whole(scale) => tracked(&manager, &live, scale.clone(), expected),
        Body::Applied(applied) => decode_applied(call, manager.apply_as(expected, &live, applied, options.force)?, expected)?,
        Body::Patch(patcher) => tracked(&manager, &live, patcher.patch(call, &live, expected, options.validation)?, expected),
    };

    preconditions::check_name(target, &scale)?;
    let mutated = call.admit_mutating(Operation::Update, &mut scale, Some(&live), options.dry_run).await?;
    let replicas = scale["spec"]["replicas"].as_i64().unwrap_or(0);
    validate_replicas(target.resource, target.name, replicas)?;
    preconditions::check_parent(target, &scale, &current.object)?;

    let mut new = current.to_served(target.resource).into_owned();
    put(&mut new, &path, replicas.into());
    let parent = scale_fields::take_entries(&mut new);
    scale_fields::set_entries(&mut new, scale_fields::to_parent(parent, scale.meta_list("managedFields"), &target.resource.api_version, &paths));
    let before = shown_or(target.resource, &current.object, Some(0))?;
    let after = shown(target.resource, &new)?;
    let projection = update::Projection { mutated, new: &after, old: &before };
    update::decide_as(call, Some(projection), Incoming::from_live(call, new)?, &current, options.dry_run, &snapshot).await
}

/// The canonical form omits a count of zero, so a manager that scales to zero gives up the field.
fn tracked(manager: &FieldManager<'_>, live: &Value, mut scale: Value, expected: decode::Expected<'_>) -> Value {
    wheelhouse_schema::normalise(&mut scale, expected.schema);
    manager.update_as(expected, live, scale)
}

fn validate_replicas(resource: &Resource, name: &str, replicas: i64) -> Answer<()> {
    if let Some(paths) = resource.kind().scale().filter(|_| replicas < 0) {
        if replicas == UNSET_REPLICAS {
            let field = wheelhouse_meta::gotext::quote(&paths.spec_text);
            return Err(Status::bad_request(format!("the spec replicas field {field} cannot be empty")).into());
        }
        let errors = vec![FieldError::invalid(&Path::new(&paths.spec_text), replicas, "should be a non-negative integer")].into();
        return Err(Status::invalid(&resource.group_kind, name, &errors).into());
    }
    if replicas < 0 {
        let spec = Path::new("spec");
        let errors = vec![FieldError::invalid(&spec.child("replicas"), replicas, "must be greater than or equal to 0")].into();
        return Err(Status::invalid(&GroupKind::new("autoscaling", "Scale"), name, &errors).into());
    }
    Ok(())
}

/// The Scale as `kubectl get --subresource=scale` shows it.
fn table(scale: &Value, now: Timestamp) -> Value {
    let column =
        |name: &str, kind: &str, description: &str| json!({"name": name, "type": kind, "format": "", "description": description, "priority": 0});
    let created = time::from_json(scale["metadata"].get("creationTimestamp"));
    let age = created.map_or("<unknown>".to_owned(), |created| human_duration(now.as_secs() - created.as_secs()));
    let count = |part: &str| scale[part]["replicas"].as_i64().unwrap_or(0);
    json!({
        "kind": "Table", "apiVersion": "meta.k8s.io/v1",
        "metadata": {"resourceVersion": scale["metadata"]["resourceVersion"]},
        "columnDefinitions": [
            column("Name", "string", "Name of the scaled object."),
            column("Desired", "integer", "Desired number of replicas."),
            column("Available", "integer", "Current number of replicas."),
            column("Age", "string", "Time since the object was created."),
        ],
        "rows": [{
            "cells": [scale["metadata"]["name"], count("spec"), count("status"), age],
            "object": {"kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1", "metadata": scale["metadata"]},
        }],
    })
}

/// The Scale that stands for an object of a resource. A custom resource keeps its counts where its definition says.
fn shown(resource: &Resource, object: &Value) -> Answer<Value> {
    shown_or(resource, object, None)
}

/// Like [`shown`], with a count to use if a custom resource has no replicas field.
fn shown_or(resource: &Resource, object: &Value, missing: Option<i64>) -> Answer<Value> {
    let mut scale = scale_of(object);
    let Some(paths) = resource.kind().scale() else { return Ok(scale) };
    let at = |path: &[String]| path.iter().try_fold(object, |value, name| value.get(name));
    let Some(replicas) = at(&paths.spec).and_then(Value::as_i64).or(missing) else {
        let why = format!("the spec replicas field {} does not exist", wheelhouse_meta::gotext::quote(&paths.spec_text));
        return Err(Status::internal_error(why).into());
    };
    scale["spec"] = if replicas == 0 { json!({}) } else { json!({ "replicas": replicas }) };
    scale["status"] = json!({"replicas": at(&paths.status).and_then(Value::as_i64).unwrap_or(0)});
    let selector = paths.selector.as_deref().and_then(at).and_then(Value::as_str).unwrap_or_default();
    if !selector.is_empty() {
        scale["status"]["selector"] = selector.into();
    }
    Ok(scale)
}

/// Where objects of a resource keep the wanted replicas.
fn replicas_path(resource: &Resource) -> Vec<&str> {
    match resource.kind().scale() {
        Some(paths) => paths.spec.iter().map(String::as_str).collect(),
        None => scale_fields::REPLICAS.to_vec(),
    }
}

/// Sets the value at a path, making what leads there.
fn put(object: &mut Value, path: &[&str], value: Value) {
    let mut at = object;
    for name in path {
        if !at.is_object() {
            *at = json!({});
        }
        at = &mut at[*name];
    }
    *at = value;
}

/// Decodes only the fields that [`scale_of`] reads.
fn inputs_of(item: Item<'_>) -> Option<Value> {
    const FIELDS: &[&str] =
        &["metadata.name", "metadata.namespace", "metadata.uid", "metadata.creationTimestamp", "spec.replicas", "spec.selector", "status.replicas"];
    let mut object = partial::decode(item.value, FIELDS)?;
    object.metadata_mut().insert("resourceVersion".into(), item.revision.to_string().into());
    Some(object)
}

/// The Scale that stands for an object of a built-in kind.
pub fn scale_of(object: &Value) -> Value {
    let metadata = |field: &str| object["metadata"][field].clone();
    let mut scale = json!({
        "kind": "Scale",
        "apiVersion": API_VERSION,
        "metadata": {
            "name": metadata("name"),
            "namespace": metadata("namespace"),
            "uid": metadata("uid"),
            "resourceVersion": metadata("resourceVersion"),
            "creationTimestamp": metadata("creationTimestamp"),
        },
        "spec": {},
        "status": {"replicas": object["status"]["replicas"].as_i64().unwrap_or(0)},
    });
    let replicas = object["spec"]["replicas"].as_i64().unwrap_or(DEFAULT_REPLICAS);
    if replicas != 0 {
        scale["spec"]["replicas"] = replicas.into();
    }
    if let Some(selector) = selector_text(&object["spec"]["selector"]) {
        scale["status"]["selector"] = selector.into();
    }
    scale
}

fn selector_text(selector: &Value) -> Option<String> {
    let fields = selector.as_object()?;
    let structured = fields.contains_key("matchLabels") || fields.contains_key("matchExpressions");
    let parsed = if structured { LabelSelector::from_object(Some(selector)).ok()? } else { LabelSelector::from_map(fields) };
    Some(parsed.to_string()).filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use wheelhouse_objects::stored;
    use wheelhouse_schema::sample::Sampler;
    use wheelhouse_schema::struct_catalog;

    use super::*;

    #[test]
    fn the_inputs_give_the_scale_of_the_whole_object() {
        let kinds = [("apps", "Deployment"), ("apps", "ReplicaSet"), ("apps", "StatefulSet"), ("", "ReplicationController")];
        let mut compared = 0;
        for (seed, (group, kind)) in (0..800).zip(kinds.into_iter().cycle()) {
            let value = stored::encode(&Sampler::new(seed).value(&struct_catalog().kind(group, "v1", kind).unwrap().schema));
            let Some(inputs) = inputs_of(Item { revision: 7, value: &value }) else { continue };
            assert_eq!(scale_of(&inputs), scale_of(&stored::decode(&value, "v1", kind, 7).unwrap()), "seed {seed}");
            compared += 1;
        }
        assert!(compared > 400, "only {compared} objects were compared");
    }
}
