//! Creation, by POST and by whatever else may create (PUT of a few kinds, apply).

use std::sync::atomic::Ordering;

use http::StatusCode;
use serde_json::{Map, Value};
use wheelhouse_access::Attributes;
use wheelhouse_access::admission::Operation;
use wheelhouse_kinds::RequestContext;
use wheelhouse_kinds::fleet;
use wheelhouse_meta::Status;
use wheelhouse_meta::field::{BadValue, ErrorList, FieldError};
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::Snapshot;

use super::incoming::Incoming;
use super::options::{OptionsKind, WriteOptions};
use super::write::{Also, Step, Writer, Written};
use super::{Call, cluster_quota, device_access, fields, meta, node_quota, object_reply, quotas, services};
use crate::request::Answer;
use crate::respond::Reply;

/// Names tried for one `generateName`; upstream's number.
const NAME_ATTEMPTS: u64 = 8;

/// `POST` of an object to a collection.
pub async fn create(call: &Call<'_>) -> Answer<Reply> {
    let form = call.form()?;
    let options = WriteOptions::parse(call, OptionsKind::Create)?;
    let mut object = Incoming::from_body(call, options.validation)?;
    meta::place(&mut object, call.namespace())?;
    call.warn(meta::dedup_owners(&mut object, false));
    let generated = object.name().is_empty() && !object.meta_text("generateName").is_empty();
    let resource = call.resource();
    for attempt in 0..NAME_ATTEMPTS {
        let prepared = prepare(call, object.clone(), &options, attempt).await?;
        if !options.dry_run && matches!(meta::claimed_revision(&object), Ok(Some(_))) {
            return Err(Status::plain("resourceVersion should not be set on objects to be created").into());
        }
        let name = prepared.object.name().to_owned();
        let written = store(call, prepared, &name, &options).await;
        match written {
            Ok(written) => return object_reply(&form, StatusCode::CREATED, written.shown_revision(&object), &written.value),
            Err(status) if generated && status.is(wheelhouse_meta::Reason::AlreadyExists) && attempt + 1 < NAME_ATTEMPTS => {}
            Err(status) if generated && status.is(wheelhouse_meta::Reason::AlreadyExists) => {
                return Err(Status::generate_name_conflict(&resource.group_resource, &name, 1).into());
            }
            Err(status) => return Err(status),
        }
    }
    Err(Status::generate_name_conflict(&resource.group_resource, "", 1).into())
}

/// A validated object of the stored version, before what needs the store's state.
#[derive(Clone)]
pub struct Prepared {
    pub object: Value,
    /// The kind's warnings, sent once allocation has succeeded, even if admission then refuses the object.
    warnings: Vec<String>,
}

/// Commits a prepared object. A lost race over an address allocates again.
async fn store(call: &Call<'_>, prepared: Prepared, name: &str, options: &WriteOptions) -> Answer<Written> {
    let resource = call.resource();
    let mut writer = Writer::begin(call, resource, resource.key(call.namespace(), name), options.dry_run);
    loop {
        let current = writer.current().await?;
        let decided = match &current {
            // Upstream allocates first, so a fixed address that is taken is the error, even by the Service of this name.
            Some(current) if resource.is("", "services") => match finish(call, prepared.clone(), options, writer.snapshot()).await {
                Err(status) if status.is(wheelhouse_meta::Reason::Invalid) => Err(status),
                _ => Err(already_exists(call, &current.object)),
            },
            Some(current) => {
                call.warn(prepared.warnings.clone());
                Err(already_exists(call, &current.object))
            }
            None => finish(call, prepared.clone(), options, writer.snapshot()).await,
        };
        if let Some(written) = writer.conclude(current, decided).await? {
            return Ok(written);
        }
    }
}

fn already_exists(call: &Call<'_>, existing: &Value) -> Box<Status> {
    let mut status = Status::already_exists(&call.resource().group_resource, existing.name());
    if !existing.meta_text("deletionTimestamp").is_empty() {
        status.message.insert_str(0, "object is being deleted: ");
    }
    status.into()
}

/// Creates the object of a PUT or an apply. The request was authorized only for its own verb, so this also requires `create`.
pub async fn on_update(call: &Call<'_>, object: Incoming, options: &WriteOptions, snapshot: &Snapshot) -> Answer<Step> {
    // The resource version is ignored, but it must be a number.
    meta::claimed_revision(&object)?;
    let prepared = prepare_tracked(call, object, options, 0).await?;
    call.server.security.require(&Attributes { verb: "create", ..call.attributes() })?;
    finish(call, prepared, options, snapshot).await
}

/// Defaults of the served version.
pub fn default(call: &Call<'_>, object: &mut Value) {
    let resource = call.resource();
    let labels = object.pointer("/spec/template/metadata/labels").and_then(Value::as_object);
    call.empty_labels.store(labels.is_some_and(Map::is_empty), Ordering::Relaxed);
    // An empty list means to forget all managers, and would not outlive the canonical form.
    let forgets_managers = object.metadata().and_then(|m| m.get("managedFields")).and_then(Value::as_array).is_some_and(Vec::is_empty);
    resource.default(object);
    if forgets_managers {
        object.metadata_mut().insert("managedFields".into(), Value::Array(Vec::new()));
    }
}

/// What a kind complains about, with a template's labels as they were sent.
pub fn as_sent(call: &Call<'_>, errors: ErrorList) -> ErrorList {
    let empty = call.empty_labels.load(Ordering::Relaxed);
    let shown = |mut error: FieldError| {
        if empty && error.field.ends_with("template.metadata.labels") {
            error.bad_value = BadValue::Text("{}".into());
        }
        error
    };
    errors.into_iter().map(shown).collect()
}

/// From a decoded, defaulted object of the served version to a validated one of the stored version.
async fn prepare(call: &Call<'_>, mut object: Incoming, options: &WriteOptions, attempt: u64) -> Answer<Prepared> {
    meta::wipe_system_fields(&mut object);
    fields::update(call, None, &mut object, &options.manager).await?;
    prepare_tracked(call, object, options, attempt).await
}

/// The same for an object whose managed fields are decided already (apply).
async fn prepare_tracked(call: &Call<'_>, object: Incoming, options: &WriteOptions, attempt: u64) -> Answer<Prepared> {
    crate::custom::check_create(call, object.name())?;
    let resource = call.resource();
    let mut object = object.into_stored(resource);
    object.metadata_mut().remove("resourceVersion");
    call.admit_mutating(Operation::Create, &mut object, None, options.dry_run).await?;
    call.warn(meta::dedup_owners(&mut object, true));
    meta::fill_new(call, resource, &mut object, attempt);
    let errors_of_meta = |object: &Value| meta::check_new(resource, object);
    let context = RequestContext { subresource: "", ..call.context() };
    let mut verdict = resource.kind().prepare_create(&mut object, &context);
    if !verdict.errors.is_empty() && resource.is("", "services") {
        services::number_ports(call.allocation(&call.server.storage.local(), options.dry_run), &mut object, None);
        verdict = resource.kind().prepare_create(&mut object, &context);
    }
    let mut errors = errors_of_meta(&object);
    errors.extend(device_access::check(call, &object));
    errors.extend(as_sent(call, verdict.errors));
    if !errors.is_empty() {
        return Err(Status::invalid(&resource.group_kind, object.name(), &errors).into());
    }
    Ok(Prepared { object, warnings: verdict.warnings })
}

/// What needs the state of the store: allocations, then validating admission.
async fn finish(call: &Call<'_>, prepared: Prepared, options: &WriteOptions, snapshot: &Snapshot) -> Answer<Step> {
    let Prepared { mut object, warnings } = prepared;
    let resource = call.resource();
    let mut also = if resource.is("", "services") {
        services::allocate(call.allocation(snapshot, options.dry_run), &mut object, None)?
    } else if resource.is(fleet::GROUP, "clusters") {
        cluster_quota::claim(call, object.name(), snapshot)?
    } else if resource.is(fleet::GROUP, "nodegroups") {
        node_quota::claim(call, &object, None, snapshot)?
    } else {
        Also::default()
    };
    call.warn(warnings);
    call.admit_validating(Operation::Create, Some(&object), None, options.dry_run).await?;
    also.extend(quotas::charge(call, Operation::Create, Some(&object), None, snapshot)?);
    Ok(Step::Put { object, also })
}
