//! What a tenant may write. An object has the tenant's part and the service's part, and no request changes the latter.

use serde_json::{Value, json};
use wheelhouse_kinds::fleet::cluster::settings::Setting;
use wheelhouse_kinds::fleet::migration::COPIES;
use wheelhouse_meta::patch::merge_value;

use super::NAMESPACE;
use super::status::Failure;
use super::view::{Kind, is_reserved, public, restore_last_applied, select};
use crate::nodes::node_group_scaling::check_annotation;
use crate::schemas::types::check_types;

/// The metadata that a tenant may send. Clients rewrite `managedFields` when they move to server-side apply.
const WRITABLE: [&str; 7] = ["name", "generateName", "labels", "annotations", "uid", "resourceVersion", "managedFields"];
/// Comes back when a client writes what it has read.
const IGNORED: [&str; 6] = ["namespace", "creationTimestamp", "generation", "deletionTimestamp", "deletionGracePeriodSeconds", "selfLink"];
/// Visible, but only the service changes it.
const LIFECYCLE: [&str; 2] = ["finalizers", "ownerReferences"];

/// The system control plane keeps every object, and its recent versions, in memory.
const MAX_METADATA_BYTES: usize = 32 * 1024;
/// `managedFields` may hold any JSON, and the readers of all tenants' objects limit nesting. Real objects have about 10 levels.
const MAX_DEPTH: usize = 20;

/// The tenant's part of `sent`, with the finalizers and owners of `current`. `status` is dropped, as Kubernetes does.
pub fn admit(kind: Kind, sent: &Value, current: &Value) -> Result<Value, Failure> {
    if is_deeper_than(sent, MAX_DEPTH) {
        return Err(Failure::new(400, format!("the object is nested deeper than {MAX_DEPTH} levels")));
    }
    let metadata = &sent["metadata"];
    check_keys("", sent, |field| ["apiVersion", "kind", "metadata", "spec", "status"].contains(&field))?;
    check_keys("metadata.", metadata, |field| WRITABLE.contains(&field) || IGNORED.contains(&field) || LIFECYCLE.contains(&field))?;
    check_keys("metadata.labels.", &metadata["labels"], |key| !is_reserved(key))?;
    check_keys("metadata.annotations.", &metadata["annotations"], |key| !is_reserved(key))?;
    for (key, value) in metadata["annotations"].as_object().into_iter().flatten().filter_map(|(key, value)| Some((key, value.as_str()?))) {
        check_annotation(key, value).map_err(|message| Failure::new(422, format!("metadata.annotations.{key} {message}")))?;
    }
    check_keys("spec.", &sent["spec"], |field| kind.has_field("spec", field))?;
    check_types("spec", &sent["spec"], &kind.schema()["properties"]["spec"])?;
    if metadata["namespace"].as_str().is_some_and(|namespace| !["", NAMESPACE].contains(&namespace)) {
        return Err(Failure::wrong_namespace());
    }
    let mut admitted = select(sent, |field| matches!(field, "apiVersion" | "kind"));
    admitted["spec"] = select(&sent["spec"], |_| true);
    admitted["metadata"] = select(metadata, |field| WRITABLE.contains(&field));
    for field in LIFECYCLE {
        let kept = &current["metadata"][field];
        if !metadata[field].is_null() && metadata[field] != *kept {
            return Err(managed(field));
        }
        if !kept.is_null() {
            admitted["metadata"][field] = kept.clone();
        }
    }
    // An annotation has its own field manager, so server-side apply treats these like the other fields of the spec.
    for setting in Setting::all_annotated().filter(|_| kind == Kind::Cluster) {
        if let Some(value) = admitted["spec"].as_object_mut().and_then(|spec| spec.remove(setting.name)).filter(|value| !value.is_null()) {
            // Flux recreates an object after a 422.
            setting.check(&value).map_err(|rule| Failure::new(403, format!("spec.{} {rule}", setting.name)))?;
            admitted["metadata"]["annotations"][setting.annotation()] = value.to_string().into();
        }
    }
    if kind == Kind::Cluster {
        super::managers::to_stored(&mut admitted["metadata"]);
    }
    restore_last_applied(&mut admitted, current);
    check_size(&admitted, current)?;
    Ok(admitted)
}

/// The object to PUT: the tenant's part of `sent` and the service's part of `current`.
pub fn replacement(kind: Kind, sent: &Value, current: &Value) -> Result<Value, Failure> {
    let mut object = admit(kind, sent, current)?;
    merge_value(&mut object, service_part(kind, current));
    // A client that only writes back a default that it has read must not become its field manager.
    for setting in Setting::all_annotated().filter(|setting| sent["spec"][setting.name] == setting.default_value()) {
        if current["metadata"]["annotations"][setting.annotation()].is_null() {
            merge_value(&mut object, json!({"metadata": {"annotations": {setting.annotation(): null}}}));
        }
    }
    Ok(object)
}

/// A replacement keeps the settings that it omits, so that an older manifest does not reset them unnoticed.
pub fn keep_settings(kind: Kind, sent: &mut Value, current: &Value) {
    // A malformed spec is refused later.
    if kind == Kind::Cluster && (sent["spec"].is_object() || sent["spec"].is_null()) {
        let omitted = select(&public(kind, current)["spec"], |name| Setting::public(name).is_ok() && sent["spec"][name].is_null());
        merge_value(sent, json!({"spec": omitted}));
    }
}

/// Refuses a patch that removed finalizers or owners. A whole manifest may omit them, but a patch does so on purpose.
pub fn check_patched(patched: &Value, current: &Value) -> Result<(), Failure> {
    LIFECYCLE.into_iter().find(|field| patched["metadata"][field] != current["metadata"][field]).map_or(Ok(()), |field| Err(managed(field)))
}

/// Checks the dry run of an apply. An apply also removes the fields that its manager owns and omits, and clients can edit who owns what.
pub fn check_applied(kind: Kind, result: &Value, current: &Value) -> Result<(), Failure> {
    if service_part(kind, result) != service_part(kind, current) {
        return Err(Failure::new(403, "this apply would remove fields that the service manages; use another field manager"));
    }
    check_size(result, current)
}

fn service_part(kind: Kind, stored: &Value) -> Value {
    let mut metadata = select(&stored["metadata"], |field| LIFECYCLE.contains(&field));
    let is_setting = |key: &str| Setting::all_annotated().any(|setting| setting.annotation() == key);
    for field in ["labels", "annotations"] {
        // Every write removes the copies that earlier releases made of fields.
        metadata[field] = select(&stored["metadata"][field], |key| is_reserved(key) && !COPIES.contains(&key) && !is_setting(key));
    }
    json!({"metadata": metadata, "spec": select(&stored["spec"], |field| !kind.has_field("spec", field))})
}

fn check_keys(prefix: &str, object: &Value, allowed: impl Fn(&str) -> bool) -> Result<(), Failure> {
    if !object.is_object() && !object.is_null() {
        return Err(Failure::new(400, format!("{} must be an object", prefix.strip_suffix('.').unwrap_or("the body"))));
    }
    match object.as_object().into_iter().flatten().find(|(key, _)| !allowed(key)) {
        Some((key, _)) => Err(Failure::new(400, format!("unknown or reserved field \"{prefix}{key}\"; remove it from the manifest"))),
        None => Ok(()),
    }
}

/// An object that is already over the limit may still shrink.
fn check_size(object: &Value, current: &Value) -> Result<(), Failure> {
    let size = |object: &Value| {
        let mut metadata = select(&object["metadata"], |field| WRITABLE.contains(&field));
        // The service's lists of volumes do not count against the tenant.
        metadata["annotations"] = select(&metadata["annotations"], |key| !is_reserved(key));
        metadata.to_string().len()
    };
    if size(object) > size(current).clamp(MAX_METADATA_BYTES, 2 * MAX_METADATA_BYTES) {
        return Err(Failure::new(413, format!("metadata exceeds {MAX_METADATA_BYTES} bytes; remove labels or annotations")));
    }
    Ok(())
}

fn is_deeper_than(value: &Value, levels: usize) -> bool {
    let mut children = value.as_array().into_iter().flatten().chain(value.as_object().into_iter().flat_map(|object| object.values()));
    children.any(|child| levels == 0 || is_deeper_than(child, levels - 1))
}

fn managed(field: &str) -> Failure {
    Failure::new(403, format!("the service manages metadata.{field}; leave it unchanged"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stored() -> Value {
        json!({
            "metadata": {"name": "a", "labels": {}, "finalizers": ["f"], "annotations": {"fleet.wheelhouse.dev/idempotency-key": "k"}},
            "spec": {"replicas": 3, "members": [{"replicaID": 1, "host": "h"}], "lastReplicaID": 1},
        })
    }

    #[test]
    fn a_replacement_keeps_the_service_fields_and_drops_the_status() {
        let sent = json!({"metadata": {"name": "a", "annotations": null}, "spec": {"replicas": 5}, "status": {"leader": "x"}});
        let mut expected = stored();
        expected["spec"]["replicas"] = 5.into();
        assert_eq!(replacement(Kind::Cluster, &sent, &stored()).unwrap(), expected);
    }

    #[test]
    fn an_unchanged_last_applied_annotation_keeps_its_stored_value() {
        let key = wheelhouse_meta::apply::LAST_APPLIED;
        let mut current = stored();
        current["metadata"]["annotations"][key] = r#"{"metadata":{"name":"a","resourceVersion":"7"}}"#.into();
        let admitted = |sent: &Value| admit(Kind::Cluster, sent, &current).unwrap()["metadata"]["annotations"][key].clone();
        let mut sent = crate::kubernetes::view::public(Kind::Cluster, &current);
        assert_eq!(admitted(&sent), current["metadata"]["annotations"][key]);
        sent["metadata"]["annotations"][key] = "{}".into();
        assert_eq!(admitted(&sent), "{}");
    }

    #[test]
    fn service_fields_and_malformed_objects_are_refused() {
        for (sent, code) in [
            (json!([]), 400),
            (json!({"metadata": {"managedFields": (0..MAX_DEPTH).fold(json!({}), |inner, _| json!([inner]))}}), 400),
            (json!({"metadata": "a"}), 400),
            (json!({"Spec": {}}), 400),
            (json!({"spec": {"members": null}}), 400),
            (json!({"metadata": {"labels": {"wheelhouse.dev/tenant": "b"}}}), 400),
            (json!({"metadata": {"finalizers": []}}), 403),
            (json!({"metadata": {"ownerReferences": [{"name": "b"}]}}), 403),
            (json!({"metadata": {"namespace": "tenant-b"}}), 403),
            (json!({"metadata": {"annotations": {"a": "x".repeat(MAX_METADATA_BYTES)}}}), 413),
        ] {
            assert_eq!(admit(Kind::Cluster, &sent, &stored()).unwrap_err().0["code"], code, "{sent}");
        }
    }

    #[test]
    fn a_manifest_can_neither_forge_nor_read_nor_drop_a_record_of_consent() {
        let key = wheelhouse_tenant_types::consent::RECORD.key;
        let current = json!({"metadata": {"name": "a.b", "annotations": {key: "x".repeat(3 * MAX_METADATA_BYTES)}}, "spec": {}});
        assert_eq!(admit(Kind::NodeGroup, &json!({"metadata": {"annotations": {key: "{}"}}}), &current).unwrap_err().0["code"], 400);
        let view = crate::kubernetes::view::public(Kind::NodeGroup, &current);
        assert!(view["metadata"]["annotations"].is_null());
        assert_eq!(replacement(Kind::NodeGroup, &view, &current).unwrap()["metadata"]["annotations"], current["metadata"]["annotations"]);
        assert!(check_applied(Kind::NodeGroup, &current, &current).is_ok() && check_applied(Kind::NodeGroup, &view, &current).is_err());
    }

    #[test]
    fn an_apply_may_add_a_pod_range() {
        let mut result = stored();
        result["spec"]["additionalPodCIDRs"] = json!(["10.1.0.0/16"]);
        result["metadata"]["annotations"][COPIES[0]] = "10.1.0.0/16".into();
        assert!(check_applied(Kind::Cluster, &result, &stored()).is_ok());
    }

    #[test]
    fn an_apply_that_prunes_members_is_refused() {
        let mut result = stored();
        result["spec"]["replicas"] = 5.into();
        assert!(check_applied(Kind::Cluster, &result, &stored()).is_ok());
        result["spec"].as_object_mut().unwrap().remove("members");
        assert!(check_applied(Kind::Cluster, &result, &stored()).is_err());
    }
}
