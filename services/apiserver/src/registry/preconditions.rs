//! Checks that a request refers to the stored object: by name, uid and resource version. The messages are those of Kubernetes.

use serde_json::{Value, json};
use wheelhouse_kinds::framework::deletion::Deletion;
use wheelhouse_meta::Status;
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_meta::gvk::{GroupKind, GroupResource};
use wheelhouse_meta::object::Object;
use wheelhouse_objects::resource::Resource;

use super::delete_options::DeleteOptions;
use super::meta;
use super::write::{Current, ObjectRef};
use crate::request::Answer;

/// Requires the namespace and name of the path. A missing namespace is filled in.
pub fn match_path(target: ObjectRef<'_>, object: &mut Value) -> Answer<()> {
    meta::place(object, target.namespace)?;
    if object.name().is_empty() {
        let message = format!("the name of the object ({} based on URL) was undeterminable: name must be provided", target.name);
        return Err(Status::bad_request(message).into());
    }
    check_name(target, object)
}

pub fn check_name(target: ObjectRef<'_>, object: &Value) -> Answer<()> {
    if object.name() != target.name {
        let message = format!("the name of the object ({}) does not match the name on the URL ({})", object.name(), target.name);
        return Err(Status::bad_request(message).into());
    }
    Ok(())
}

/// A body with another uid was meant for an earlier object of this name. `stored` is empty if the object does not exist.
pub fn check_uid(target: ObjectRef<'_>, sent: &Value, stored: &str) -> Answer<()> {
    if !sent.uid().is_empty() && sent.uid() != stored {
        return Err(Status::uid_precondition(&target.resource.group_resource, target.name, &etcd_key(target), sent.uid(), stored).into());
    }
    Ok(())
}

/// Requires the stored resource version. A missing one is filled in if the kind allows unconditional updates.
pub fn match_resource_version(target: ObjectRef<'_>, new: &mut Value, current: &Current) -> Answer<()> {
    let info = target.resource.info();
    match meta::claimed_revision(new)? {
        Some(revision) if revision == current.record.mod_revision => Ok(()),
        Some(_) => Err(target.conflict()),
        None if info.unconditional_update => {
            new.metadata_mut().insert("resourceVersion".into(), current.object.resource_version().into());
            Ok(())
        }
        None => {
            let errors = vec![FieldError::invalid(&Path::new("metadata.resourceVersion"), json!(0), "must be specified for an update")].into();
            // Kubernetes names the resource here instead of the kind.
            Err(Status::invalid(&GroupKind::new(info.group, info.plural), target.name, &errors).into())
        }
    }
}

/// Checks the optional uid and resource version in the body of a subresource against its parent.
pub fn check_parent(target: ObjectRef<'_>, sent: &Value, parent: &Value) -> Answer<()> {
    check_uid(target, sent, parent.uid())?;
    if !sent.resource_version().is_empty() && sent.resource_version() != parent.resource_version() {
        return Err(target.conflict());
    }
    Ok(())
}

/// Checks `DeleteOptions.preconditions`.
pub fn check_delete(resource: &Resource, object: &Value, options: &DeleteOptions) -> Answer<()> {
    for (field, wanted, found, cause) in [
        ("UID", &options.uid, object.uid(), "deleted and then recreated"),
        ("ResourceVersion", &options.resource_version, object.resource_version(), "modified"),
    ] {
        let Some(wanted) = wanted.as_deref().filter(|wanted| *wanted != found) else { continue };
        // Kubernetes deletes these kinds in separate code, with another message.
        if matches!(resource.strategy().deletion, Deletion::AfterContents(_)) {
            let reason = format!("Precondition failed: {field} in precondition: {wanted}, {field} in object meta: {found}");
            return Err(Status::conflict(&resource.group_resource, object.name(), reason).into());
        }
        let reason =
            format!("the {field} in the precondition ({wanted}) does not match the {field} in record ({found}). The object might have been {cause}");
        // Kubernetes names the kind here instead of the resource.
        return Err(Status::conflict(&GroupResource::new(resource.info().group, resource.info().kind), object.name(), reason).into());
    }
    Ok(())
}

/// The key that the object would have in Kubernetes' etcd.
fn etcd_key(ObjectRef { resource, namespace, name }: ObjectRef<'_>) -> String {
    let prefix = resource.etcd_prefix();
    if namespace.is_empty() { format!("{prefix}{name}") } else { format!("{prefix}{namespace}/{name}") }
}
