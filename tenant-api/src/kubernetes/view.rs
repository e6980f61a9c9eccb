//! What a tenant sees of a stored object: the fields of its published schema.

use std::sync::LazyLock;

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};
use wheelhouse_kinds::fleet::cluster::settings::{ClusterSettings, Setting};
use wheelhouse_kinds::fleet::{API_VERSION, Cluster, NodeGroup, node_group};
use wheelhouse_meta::duration::human_duration;
use wheelhouse_tenant_types::scaling;

use super::NAMESPACE;
use crate::schemas::objects;

const META_VERSION: &str = "meta.k8s.io/v1";
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Cluster,
    NodeGroup,
}

impl Kind {
    pub const ALL: [Self; 2] = [Self::Cluster, Self::NodeGroup];

    pub fn name(self) -> &'static str {
        match self {
            Self::Cluster => "Cluster",
            Self::NodeGroup => "NodeGroup",
        }
    }

    pub fn plural(self) -> &'static str {
        match self {
            Self::Cluster => "clusters",
            Self::NodeGroup => "nodegroups",
        }
    }

    /// The published schema. It is also the allowlist, so a new field of a stored kind stays private until it is added there.
    pub fn schema(self) -> &'static Value {
        static CLUSTER: LazyLock<Value> = LazyLock::new(objects::cluster_object);
        static NODE_GROUP: LazyLock<Value> = LazyLock::new(objects::node_group_object);
        match self {
            Self::Cluster => &CLUSTER,
            Self::NodeGroup => &NODE_GROUP,
        }
    }

    /// Whether `field` of the `spec` or `status` is published.
    pub fn has_field(self, section: &str, field: &str) -> bool {
        self.schema()["properties"][section]["properties"].get(field).is_some()
    }
}

/// Whether a label or annotation belongs to the service. A node group's autoscaling settings belong to the tenant.
pub fn is_reserved(key: &str) -> bool {
    if [scaling::ENABLED_ANNOTATION, scaling::DELAY_ANNOTATION].contains(&key) {
        return false;
    }
    key.split_once('/').is_some_and(|(domain, _)| domain == "wheelhouse.dev" || domain.ends_with(".wheelhouse.dev"))
}

/// The entries of a JSON object whose keys pass `keep`.
pub fn select(object: &Value, keep: impl Fn(&str) -> bool) -> Value {
    object.as_object().into_iter().flatten().filter(|(key, _)| keep(key)).map(|(key, value)| (key.clone(), value.clone())).collect()
}

/// Removes hosts, launch state and the service's annotations.
pub fn public(kind: Kind, stored: &Value) -> Value {
    let mut metadata = select(&stored["metadata"], |field| !matches!(field, "labels" | "annotations"));
    metadata["namespace"] = NAMESPACE.into();
    for field in ["labels", "annotations"] {
        let own = select(&stored["metadata"][field], |key| !is_reserved(key));
        if own != json!({}) {
            metadata[field] = own;
        }
    }
    if let Some(cleaned) = metadata["annotations"][LAST_APPLIED].as_str().and_then(without_added_metadata) {
        metadata["annotations"][LAST_APPLIED] = cleaned.into();
    }
    let mut spec = select(&stored["spec"], |field| kind.has_field("spec", field));
    let mut status = select(&stored["status"], |field| kind.has_field("status", field));
    // Health checks treat an object without this field as finished.
    status["observedGeneration"] = stored["status"]["observedGeneration"].as_i64().unwrap_or(0).into();
    // Zero values are not stored. A manifest that spells one out must not look out of sync.
    match kind {
        Kind::Cluster => {
            super::managers::to_view(&mut metadata);
            spec["suspended"] = (spec["suspended"] == true).into();
            spec["deletionProtection"] = (spec["deletionProtection"] == true).into();
            for setting in Setting::all_annotated() {
                spec[setting.name] = as_written(setting, stored);
            }
            let cluster = Cluster::deserialize(stored).unwrap_or_default();
            status["readyReplicas"] = crate::clusters::ready_replicas(&cluster).into();
            if let Some(order) = crate::clusters::upgrades::progress(&cluster) {
                spec["version"] = super::version::desired(&cluster).into();
                status["upgrade"] = json!(order);
            }
            if cluster.declared_version().is_some() {
                spec["version"] = super::version::shown(&cluster).into();
            }
        }
        Kind::NodeGroup => {
            spec["spot"] = (spec["spot"] == true).into();
            spec["drainTimeoutSeconds"] = spec["drainTimeoutSeconds"].as_i64().unwrap_or(0).into();
        }
    }
    json!({"apiVersion": API_VERSION, "kind": kind.name(), "metadata": metadata, "spec": spec, "status": status})
}

/// A setting in the spelling that a manifest gave it, or `90m` would always look out of sync with `1h30m`.
fn as_written(setting: &Setting, stored: &Value) -> Value {
    let written = stored["metadata"]["annotations"][setting.annotation()].as_str().and_then(|text| serde_json::from_str::<Value>(text).ok());
    written.filter(|value| setting.check(value).is_ok()).unwrap_or_else(|| ClusterSettings::annotated_in(stored).get(setting))
}

/// Undoes [`public`]'s change to [`LAST_APPLIED`] if a client sends that value back. kubectl does so to move to server-side apply, and a
/// value other than the stored one would conflict with its client-side field manager.
pub fn restore_last_applied(object: &mut Value, stored: &Value) {
    let Some(original) = stored["metadata"]["annotations"][LAST_APPLIED].as_str() else { return };
    if without_added_metadata(original).is_some_and(|shown| object["metadata"]["annotations"][LAST_APPLIED] == shown) {
        object["metadata"]["annotations"][LAST_APPLIED] = original.into();
    }
}

/// The API server copies kubectl's server-side apply into [`LAST_APPLIED`], including the metadata that this service added to it.
/// The next client-side apply would try to delete that metadata. `None` if there is nothing to remove.
fn without_added_metadata(last_applied: &str) -> Option<String> {
    let mut applied: Value = serde_json::from_str(last_applied).ok()?;
    let metadata = applied.get_mut("metadata")?.as_object_mut()?;
    metadata.remove("resourceVersion")?;
    metadata.retain(|field, _| !matches!(field.as_str(), "uid" | "finalizers" | "ownerReferences"));
    Some(format!("{applied}\n"))
}

/// The representation that a client asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Object,
    Table,
    Metadata,
}

impl Format {
    pub fn of(accept: &str) -> Self {
        match accept.split(',').find(|clause| clause.contains("application/json")) {
            Some(clause) if clause.contains("as=Table") => Self::Table,
            Some(clause) if clause.contains("as=PartialObjectMetadata") => Self::Metadata,
            _ => Self::Object,
        }
    }

    /// Renders one stored object.
    pub fn one(self, kind: Kind, stored: &Value, now: Timestamp) -> Value {
        match self {
            Self::Object => public(kind, stored),
            Self::Metadata => json!({"apiVersion": META_VERSION, "kind": "PartialObjectMetadata", "metadata": public(kind, stored)["metadata"]}),
            Self::Table => table(kind, std::slice::from_ref(stored), &select(&stored["metadata"], |field| field == "resourceVersion"), now),
        }
    }

    /// Renders a list of stored objects.
    pub fn list(self, kind: Kind, list: &Value, now: Timestamp) -> Value {
        let stored = list["items"].as_array().map(Vec::as_slice).unwrap_or_default();
        let (version, name) = match self {
            Self::Table => return table(kind, stored, &list["metadata"], now),
            Self::Object => (API_VERSION, kind.name()),
            Self::Metadata => (META_VERSION, "PartialObjectMetadata"),
        };
        let items: Vec<Value> = stored.iter().map(|object| self.one(kind, object, now)).collect();
        json!({"apiVersion": version, "kind": format!("{name}List"), "metadata": list["metadata"], "items": items})
    }
}

fn table(kind: Kind, stored: &[Value], metadata: &Value, now: Timestamp) -> Value {
    let columns = match kind {
        Kind::Cluster => ["Name", "State", "Replicas", "Version", "Age"],
        Kind::NodeGroup => ["Name", "State", "Nodes", "Provider", "Age"],
    };
    let columns = columns.map(|name| json!({"name": name, "type": "string", "format": if name == "Name" { "name" } else { "" }}));
    let rows: Vec<Value> = stored.iter().map(|object| row(kind, object, now)).collect();
    json!({"apiVersion": META_VERSION, "kind": "Table", "metadata": metadata, "columnDefinitions": columns, "rows": rows})
}

fn row(kind: Kind, stored: &Value, now: Timestamp) -> Value {
    let object = public(kind, stored);
    let created = object["metadata"]["creationTimestamp"].as_str().and_then(|time| time.parse().ok()).unwrap_or(now);
    let age = human_duration(now.as_second() - created.as_second());
    let cells = match kind {
        Kind::Cluster => {
            let cluster: Cluster = serde_json::from_value(stored.clone()).unwrap_or_default();
            let replicas = format!("{}/{}", object["status"]["readyReplicas"], cluster.spec.replicas);
            json!([cluster.name(), crate::clusters::state(&cluster), replicas, cluster.spec.version, age])
        }
        Kind::NodeGroup => {
            let group: NodeGroup = serde_json::from_value(stored.clone()).unwrap_or_default();
            let nodes = format!("{}/{}", group.status.as_ref().map_or(0, |status| status.ready), group.spec.wanted());
            json!([group.name(), node_group::state(&group), nodes, group.spec.provider, age])
        }
    };
    json!({"cells": cells, "object": object})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_format_shows_private_fields() {
        let members = json!([{"replicaID": 1, "host": "private", "ready": true}]);
        let stored = json!({
            "metadata": {"name": "shop", "namespace": "tenant-private", "annotations": {"fleet.wheelhouse.dev/idempotency-key": "private"}},
            "spec": {"members": members, "futureField": "private"},
            "status": {"leader": "private", "members": members, "template": {"id": "1", "fingerprint": "f", "token": "private"}},
        });
        for kind in Kind::ALL {
            for format in [Format::Object, Format::Table, Format::Metadata] {
                let shown = format.list(kind, &json!({"items": [stored]}), Timestamp::UNIX_EPOCH).to_string();
                assert!(shown.contains("shop") && !shown.contains("private"), "{shown}");
            }
        }
        assert_eq!(public(Kind::Cluster, &stored)["status"], json!({"observedGeneration": 0, "readyReplicas": 1}));
        let suspended = json!({"metadata": {}, "spec": {"suspended": true}, "status": stored["status"]});
        assert_eq!(public(Kind::Cluster, &suspended)["status"]["readyReplicas"], 0);
    }
}
