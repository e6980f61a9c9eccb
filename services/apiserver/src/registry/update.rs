//! Updates: PUT, and the part that patches share.

use http::StatusCode;
use serde_json::{Value, json};
use wheelhouse_access::admission::Operation;
use wheelhouse_kinds::fleet;
use wheelhouse_meta::Status;
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_meta::gvk::GroupKind;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyValue, Snapshot};

use super::incoming::Incoming;
use super::options::{OptionsKind, WriteOptions};
use super::write::{Also, Current, Step, Writer, Written};
use super::{Call, create, device_access, fields, meta, node_quota, object_reply, quotas, services, wording};
use crate::conversion;
use crate::request::Answer;
use crate::resource::Resource;
use crate::respond::Reply;

/// `PUT` of an object or of a part of it.
pub async fn update(call: &Call<'_>) -> Answer<Reply> {
    let form = call.form()?;
    let options = WriteOptions::parse(call, OptionsKind::Update)?;
    let mut object = Incoming::from_body(call, options.validation)?;
    meta::place(&mut object, call.namespace())?;
    check_names(call, &object)?;
    call.warn(meta::dedup_owners(&mut object, false));
    let resource = call.resource();
    let creates = resource.info().create_on_update && call.subresource().is_empty();
    let mut writer = Writer::begin(call, resource, call.key(), options.dry_run);
    let written = loop {
        let current = writer.current().await?;
        let decided = match &current {
            Some(current) => replace(call, object.clone(), current, &options, writer.snapshot()).await,
            None if creates => make(call, object.clone(), &options, writer.snapshot()).await,
            None => Err(Status::not_found(&resource.group_resource, call.name()).into()),
        };
        if let Some(written) = writer.conclude(current, decided).await? {
            break Written { revision: written.shown_revision(&object), ..written };
        }
    };
    reply(&form, &written)
}

async fn replace(call: &Call<'_>, mut new: Incoming, current: &Current, options: &WriteOptions, snapshot: &Snapshot) -> Answer<Step> {
    check_uid(call, &new, current.object.meta_text("uid"))?;
    let live = served(call, current);
    fields::update(call, Some(&live), &mut new, &options.manager).await?;
    apply(call, new, current, options, snapshot).await
}

/// A whole object that names another uid was meant for another object; in a patch a uid is only a field that cannot change.
fn check_uid(call: &Call<'_>, new: &Value, known: &str) -> Answer<()> {
    let uid = new.meta_text("uid");
    if !uid.is_empty() && uid != known {
        return Err(Status::uid_precondition(&call.resource().group_resource, call.name(), &upstream_key(call), uid, known).into());
    }
    Ok(())
}

/// A PUT of something that is not there, for the kinds that allow it.
async fn make(call: &Call<'_>, mut new: Incoming, options: &WriteOptions, snapshot: &Snapshot) -> Answer<Step> {
    check_uid(call, &new, "")?;
    meta::wipe_system_fields(&mut new);
    fields::update(call, None, &mut new, &options.manager).await?;
    create::on_update(call, new, options, snapshot).await
}

/// 201 for what was made, 200 otherwise.
pub fn reply(form: &crate::encode::Form, written: &Written) -> Answer<Reply> {
    let code = if written.created { StatusCode::CREATED } else { StatusCode::OK };
    // An object that this update let go is shown with the version it had.
    let revision = if written.removed { written.replaced } else { written.revision };
    object_reply(form, code, revision, &written.value)
}

/// The live object in the served version.
pub fn served(call: &Call<'_>, current: &Current) -> Value {
    let mut live = current.object.clone();
    call.resource().to_served(&mut live);
    live
}

/// The body's name must be the path's.
pub fn check_names(call: &Call<'_>, object: &Value) -> Answer<()> {
    let name = object.name();
    if name.is_empty() {
        let message = format!("the name of the object ({} based on URL) was undeterminable: name must be provided", call.name());
        return Err(Status::bad_request(message).into());
    }
    if name != call.name() {
        let message = format!("the name of the object ({name}) does not match the name on the URL ({})", call.name());
        return Err(Status::bad_request(message).into());
    }
    Ok(())
}

/// From a new object of the served version, its managed fields tracked, to a step.
pub async fn apply(call: &Call<'_>, new: Incoming, current: &Current, options: &WriteOptions, snapshot: &Snapshot) -> Answer<Step> {
    let resource = call.resource();
    let old = &current.object;
    let mut new = new.into_stored(resource);
    call.admit_mutating(Operation::Update, &mut new, Some(old), options.dry_run).await?;
    call.warn(meta::dedup_owners(&mut new, true));
    match meta::claimed_revision(&new)? {
        None if resource.info().unconditional_update => {
            new.metadata_mut().insert("resourceVersion".into(), old.meta_text("resourceVersion").into());
        }
        None => {
            let path = Path::new("metadata");
            let errors = vec![FieldError::invalid(&path.child("resourceVersion"), json!(0), "must be specified for an update")].into();
            // Upstream names the resource here, where a kind belongs.
            let named = GroupKind::new(resource.info().group, resource.info().plural);
            return Err(Status::invalid(&named, call.name(), &errors).into());
        }
        Some(revision) if revision != current.record.mod_revision => {
            return Err(Status::optimistic_lock(&resource.group_resource, call.name()).into());
        }
        Some(_) => {}
    }
    meta::keep_system_fields(&mut new, old, call.subresource());
    // Who owns what is decided already; a kind that restores the rest of the metadata must not undo it.
    let managed = new.metadata_mut().get("managedFields").cloned();
    let mut verdict = resource.kind().prepare_update(&mut new, old, &call.context());
    if !verdict.errors.is_empty() && resource.is("", "services") && call.subresource().is_empty() {
        services::number_ports(call.allocation(snapshot, options.dry_run), &mut new, Some(old));
        verdict = resource.kind().prepare_update(&mut new, old, &call.context());
    }
    match managed {
        Some(managed) => new.metadata_mut().insert("managedFields".into(), managed),
        None => new.metadata_mut().remove("managedFields"),
    };
    let mut errors = meta::check_update(resource, &new, old);
    errors.extend(device_access::check_allocation(call, &new, old));
    // An object that an older build stored may be invalid by now. That must not block its deletion.
    if resource.is_custom() || !only_removes_finalizers(&new, old) {
        errors.extend(create::as_sent(call, verdict.errors));
    }
    if !errors.is_empty() {
        return Err(Status::invalid(&resource.group_kind, new.name(), &errors).into());
    }
    call.warn(verdict.warnings);
    let wording = wording::of_write(call, resource, Some(&current.record.value));
    let changed = || resource.kind().spec_changed(&new, old) || wording::differs(resource, &new, &wording, &current.record.value);
    if resource.info().generation && call.subresource() != "status" && changed() {
        let generation = old.metadata().and_then(|m| m.get("generation")).and_then(Value::as_i64).unwrap_or(0);
        new.metadata_mut().insert("generation".into(), json!(generation + 1));
    }
    let mut also = Also::default();
    if resource.is("", "services") {
        also.extend(services::allocate(call.allocation(snapshot, options.dry_run), &mut new, Some(old))?);
    } else if resource.is(fleet::GROUP, "nodegroups") {
        also.extend(node_quota::claim(call, &new, Some(old), snapshot)?);
    }
    call.admit_validating(Operation::Update, Some(&new), Some(old), options.dry_run).await?;
    if goes_with(call, &new) {
        also.extend(services::release(resource, old));
        also.extend(quotas::release(call, old));
        also.extend(quotas::charge(call, Operation::Delete, None, Some(old), snapshot)?);
        return Ok(Step::Remove { object: new, also });
    }
    if only_times_differ(&new, old) {
        // Nobody changed anything, so nobody's last write is a new one.
        if let Some(managed) = old.metadata().and_then(|metadata| metadata.get("managedFields")) {
            new.metadata_mut().insert("managedFields".into(), managed.clone());
        }
    }
    if !fills_in_a_phase(resource, &current.record) && conversion::is_stored_as(resource, &new, old, &current.record, &wording) {
        return Ok(Step::Unchanged);
    }
    also.extend(quotas::charge(call, Operation::Update, Some(&new), Some(old), snapshot)?);
    Ok(Step::Put { object: new, also })
}

/// Upstream stores a new claim without a phase and fills it in when it is read, so that the first write after a creation always changes what is stored.
/// Clients see the new version.
fn fills_in_a_phase(resource: &Resource, record: &KeyValue) -> bool {
    resource.is("", "persistentvolumeclaims") && record.version == 1
}

/// Whether an update of a terminating object removes finalizers and changes nothing else.
fn only_removes_finalizers(new: &Value, old: &Value) -> bool {
    fn rest(metadata: &Value) -> impl Iterator<Item = (&String, &Value)> {
        metadata.as_object().into_iter().flatten().filter(|(key, _)| !matches!(key.as_str(), "finalizers" | "managedFields"))
    }
    !old.meta_text("deletionTimestamp").is_empty()
        && new.meta_list("finalizers").len() < old.meta_list("finalizers").len()
        && same_but(new, old, "metadata", |new, old| rest(new).eq(rest(old)))
}

/// Whether two objects are one but for when their managers last wrote: nobody changed anything, so there is nothing to write.
fn only_times_differ(new: &Value, old: &Value) -> bool {
    let entries = |new: &Value, old: &Value| match (new.as_array(), old.as_array()) {
        (Some(new), Some(old)) => new.len() == old.len() && new.iter().zip(old).all(|(new, old)| same_but(new, old, "time", |_, _| true)),
        _ => new == old,
    };
    let metadata = |new: &Value, old: &Value| same_but(new, old, "managedFields", entries);
    same_but(new, old, "metadata", metadata)
}

/// Compares two objects field by field, and one field of them in its own way.
fn same_but(new: &Value, old: &Value, field: &str, compare: impl Fn(&Value, &Value) -> bool) -> bool {
    let (Some(new), Some(old)) = (new.as_object(), old.as_object()) else { return false };
    let same = |key: &String, value: &Value| old.get(key).is_some_and(|other| if key == field { compare(value, other) } else { value == other });
    new.len() == old.len() && new.iter().all(|(key, value)| same(key, value))
}

/// Whether this update takes away the last thing that a deleted object waited for.
fn goes_with(call: &Call<'_>, new: &Value) -> bool {
    let Some(metadata) = new.metadata() else { return false };
    let deleting = metadata.get("deletionTimestamp").is_some_and(|at| !at.is_null());
    let grace = metadata.get("deletionGracePeriodSeconds").and_then(Value::as_i64).unwrap_or(0);
    if !deleting || grace != 0 || !new.meta_list("finalizers").is_empty() {
        return false;
    }
    // A namespace also waits for what its own finalizers stand for: its contents.
    !call.resource().is("", "namespaces") || new["spec"]["finalizers"].as_array().is_none_or(Vec::is_empty)
}

/// The key that upstream's store names in its messages, which has a group in it only for custom resources.
pub fn upstream_key(call: &Call<'_>) -> String {
    let resource = call.resource();
    let grouped = format!("{}/{}", resource.info().group, resource.info().plural);
    let folder = match resource.info().plural {
        _ if resource.is_custom() => grouped.as_str(),
        "replicationcontrollers" => "controllers",
        "services" => "services/specs",
        "endpoints" => "services/endpoints",
        "nodes" => "minions",
        "ingresses" => "ingress",
        plural => plural,
    };
    if resource.namespaced() {
        format!("/registry/{folder}/{}/{}", call.namespace(), call.name())
    } else {
        format!("/registry/{folder}/{}", call.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_of_nothing_but_times_is_none() {
        let object = |data: &str, time: &str| json!({"kind": "X", "data": data, "metadata": {"name": "a", "managedFields": [{"manager": "m", "time": time, "fieldsV1": {"f:data": {}}}]}});
        assert!(only_times_differ(&object("1", "2024-01-01T00:00:01Z"), &object("1", "2024-01-01T00:00:00Z")));
        assert!(!only_times_differ(&object("2", "2024-01-01T00:00:01Z"), &object("1", "2024-01-01T00:00:00Z")));
        let mut other = object("1", "2024-01-01T00:00:00Z");
        other["metadata"]["managedFields"][0]["manager"] = json!("n");
        assert!(!only_times_differ(&other, &object("1", "2024-01-01T00:00:00Z")));
    }
}
