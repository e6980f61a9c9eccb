//! IPAddress: an address that is taken, named after it, and what took it.

pub mod reconcile;

use k8s_openapi::api::networking::v1::{IPAddress, ParentReference};
use wheelhouse_meta::validation as names;

use crate::framework::import::Import;
use crate::prelude::*;

pub struct IPAddressKind;

const PARENT: &str = "io.k8s.api.networking.v1.ParentReference";
/// Where the reference lies, which must be told from an empty one when it is unset.
const PARENT_REF: &str = "/spec/parentRef";

impl TypedKind for IPAddressKind {
    type Object = IPAddress;

    const INFO: KindInfo = KindInfo { short_names: &["ip"], ..KindInfo::cluster("networking.k8s.io", "v1", "IPAddress", "ipaddresses", "ipaddress") };
    const STRATEGY: Strategy =
        Strategy { backup: Some(Backup::new(Meaning::Allocation, Rank::Cluster).imported_as(&Import::STRICT_ADDRESSES)), ..Strategy::DEFAULT };

    const NAME_RULE: NameRule = NameRule::Own;

    const NULLABLE: &'static [&'static str] = &[PARENT_REF];

    fn prepare_create(object: &mut IPAddress, cx: &RequestContext<'_>) -> Verdict {
        validate(object, cx).into()
    }

    fn prepare_update(new: &mut IPAddress, old: &IPAddress, cx: &RequestContext<'_>) -> Verdict {
        let mut errors = validate(new, cx);
        if new.spec != old.spec {
            let spec = Path::new("spec");
            let parent = has_parent(cx).then_some(&new.spec.parent_ref);
            errors.push(FieldError::immutable(&spec.child("parentRef"), validation::untagged(&parent, PARENT)));
        }
        errors.into()
    }

    const COLUMNS: &'static [Column] = &[table::NAME, table::text("ParentRef", "Object that uses the address.")];

    /// The age has no column, so it shows in those events of a watch that name none. So does upstream's.
    fn cells(object: &IPAddress, now: Timestamp) -> Vec<Value> {
        let parent = &object.spec.parent_ref;
        let mut shown = parent.resource.to_lowercase();
        for (before, part) in [(".", text(&parent.group)), ("/", text(&parent.namespace)), ("/", parent.name.as_str())] {
            if !part.is_empty() {
                shown = format!("{shown}{before}{part}");
            }
        }
        vec![shown.into(), table::age(&object.metadata, now)]
    }
}

fn validate(object: &IPAddress, cx: &RequestContext<'_>) -> ErrorList {
    let mut errors = ErrorList::new();
    // That there must be a name is said for every kind.
    errors.extend(validation::own_names(&object.metadata).flat_map(|(path, name)| names::ip_strict(name, &path)));
    let spec = Path::new("spec");
    let path = spec.child("parentRef");
    if !has_parent(cx) {
        errors.push(FieldError::required(&path, ""));
    } else {
        parent(&object.spec.parent_ref, &path, &mut errors);
    }
    errors
}

/// The core group is empty, so a group cannot be asked for.
fn parent(parent: &ParentReference, path: &Path<'_>, errors: &mut ErrorList) {
    let group = text(&parent.group);
    validation::optional_name(group, names::dns1123_subdomain, &path.child("group"), errors);
    for (field, value) in [("resource", parent.resource.as_str()), ("name", parent.name.as_str())] {
        validation::required_name(value, names::path_segment_name, &path.child(field), errors);
    }
    let namespace = text(&parent.namespace);
    validation::optional_name(namespace, names::path_segment_name, &path.child("namespace"), errors);
}

fn has_parent(cx: &RequestContext<'_>) -> bool {
    cx.raw.is_none_or(|raw| raw.pointer(PARENT_REF).is_some_and(Value::is_object))
}
