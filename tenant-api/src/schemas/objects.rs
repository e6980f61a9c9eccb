//! Schemas of the Cluster and NodeGroup objects that an account's kubeconfig reaches. Their fields are those of the REST API.
//!
//! The lists here are also allowlists: a field of a stored object is private until it is named.

use std::sync::LazyLock;

use serde_json::{Value, json};
use wheelhouse_kinds::fleet::cluster::settings::Setting;
use wheelhouse_tenant_types::{Cluster, ClusterPatch, ClusterRequest, NodeGroup, NodeGroupRequest};

use super::components::{self, add, resolve};

/// The schemas that the objects take their fields from, as the OpenAPI document has them.
pub static SCHEMAS: LazyLock<Value> = LazyLock::new(|| {
    let mut schemas = Vec::new();
    for add in [add::<ClusterRequest>, add::<ClusterPatch>, add::<Cluster>, add::<NodeGroupRequest>, add::<NodeGroup>] {
        add(&mut schemas);
    }
    components::of(&schemas)
});

/// The Cluster object as tenants see it.
pub fn cluster_object() -> Value {
    let mut spec = fields("ClusterRequest", "additionalPodCIDRs replicas version network deletionProtection");
    for setting in Setting::all_annotated() {
        spec[setting.name] = field("SettingValues", setting.name);
    }
    spec["suspended"] = field("ClusterPatch", "suspended");
    spec["allowedAddresses"] = field("ClusterPatch", "allowedAddresses");
    spec["allowedAddresses"]["description"] =
        "The CIDRs and IP addresses that may connect. An empty list allows all, and an omitted one stays. A change needs the role `owner`.".into();
    spec["version"]["description"] = "Kubernetes version. Set the next one to upgrade. If omitted, the cluster keeps its version.".into();
    let mut status = fields("Cluster", "usage readyReplicas endpoint serverName conditions version upgrade rollbackUntil");
    status["clusterID"] = field("Cluster", "id");
    status["observedGeneration"] = field("NodeGroup", "observedGeneration");
    object("A hosted Kubernetes control plane.", &spec, &status)
}

/// The NodeGroup object as tenants see it.
pub fn node_group_object() -> Value {
    let names =
        "provider instanceTypes subnets image diskGiB spot min desired max labels taints maxUnavailable joinDeadlineSeconds drainTimeoutSeconds";
    let mut spec = fields("NodeGroupRequest", names);
    spec["clusterRef"] = json!({"type": "string", "description": "Name of the Cluster that the nodes join. Immutable."});
    let status = fields("NodeGroup", "ready updated instances blockedBy lastFailure conditions observedGeneration");
    object("Machines that the service creates and joins to a cluster. The name must be <cluster>.<group>.", &spec, &status)
}

fn object(description: &str, spec: &Value, status: &Value) -> Value {
    let section = |description: &str, fields: &Value| json!({"type": "object", "description": description, "properties": fields});
    section(description, &json!({"spec": section("Desired state.", spec), "status": section("Observed state. Read-only.", status)}))
}

fn fields(schema: &str, names: &str) -> Value {
    names.split(' ').map(|name| (name, field(schema, name))).collect()
}

/// One field of a named schema, without references and nulls.
pub fn field(schema: &str, name: &str) -> Value {
    structural(&SCHEMAS[schema]["properties"][name], &SCHEMAS)
}

/// Kubernetes' schemas have no references, one type for each value, and no `additionalProperties: false`.
pub fn structural(schema: &Value, schemas: &Value) -> Value {
    let mut plain = resolve(schema, schemas).clone();
    plain.as_object_mut().into_iter().for_each(|keywords| keywords.retain(|keyword, value| keyword != "additionalProperties" || *value != false));
    for (keyword, value) in plain.as_object_mut().into_iter().flatten() {
        match (keyword.as_str(), value) {
            ("type", names) if names.is_array() => *names = names[0].take(),
            ("properties", Value::Object(fields)) => fields.values_mut().for_each(|field| *field = structural(field, schemas)),
            ("items", items) => *items = structural(items, schemas),
            _ => {}
        }
    }
    if let Some(description) = schema.get("description") {
        plain["description"] = description.clone();
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_structural(path: &str, schema: &Value) {
        assert!(schema["type"].as_str().is_some_and(|name| name != "null"), "{path} has no single type: {schema}");
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            assert!(field["description"].is_string(), "{path}.{name} has no description");
            assert_structural(&format!("{path}.{name}"), field);
        }
        if let Some(items) = schema.get("items") {
            assert_structural(&format!("{path}[]"), items);
        }
    }

    #[test]
    fn every_published_field_has_one_type_and_a_description() {
        assert_structural("Cluster", &cluster_object());
        assert_structural("NodeGroup", &node_group_object());
    }
}
