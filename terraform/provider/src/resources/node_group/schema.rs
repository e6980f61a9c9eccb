//! What a group's configuration may say. The rules are those of the fleet's own NodeGroup kind, so that a plan refuses what the service would.

use serde_json::Value as Json;
use wheelhouse_kinds::fleet::node_group::{DEFAULT_DISK_GIB, DEFAULT_JOIN_DEADLINE_SECONDS, NodeGroupKind, ProviderKind};
use wheelhouse_kinds::fleet::{self, NodeGroup as Object};
use wheelhouse_kinds::kind::{RequestContext, TypedKind};
use wheelhouse_tenant_types::parse;

use super::state::NodeGroup;
use crate::framework::validate::invalid;
use crate::framework::{Attribute, Check, Diagnostic, Kind, Path, Schema, Value};
use crate::replacements;
use crate::resources::cluster::CLUSTER_NAME;
use crate::resources::timeouts;

const PROVIDER: Check = Check::Rule(provider_problem);

fn provider_problem(name: &str) -> Option<String> {
    ProviderKind::of(name).is_none().then(|| "must be ec2, local, ec2.NAME or driver.NAME".to_owned())
}

pub fn schema() -> Schema {
    let taint = vec![
        Attribute::text("key", "Taint key.").required(),
        Attribute::text("value", "Taint value."),
        Attribute::text("effect", "`NoSchedule`, `PreferNoSchedule` or `NoExecute`.").required().check(Check::OneOf(&[
            "NoSchedule",
            "PreferNoSchedule",
            "NoExecute",
        ])),
    ];
    Schema::new(
        "Manages a group of identical nodes that the service creates, drains and replaces.",
        vec![
            Attribute::text("cluster", "Name of the cluster.").required().replaces().check(CLUSTER_NAME),
            Attribute::text("name", "Name of the group, unique within the cluster.").required().replaces(),
            Attribute::text(
                "machines",
                "Machine provider: `ec2`, `local`, or an `ec2.NAME` or `driver.NAME` that `wheelhouse node-group providers` lists.",
            )
            .default("ec2")
            .replaces()
            .check(PROVIDER),
            Attribute::new(
                "instance_types",
                Kind::Texts,
                "Instance types in order of preference. The next is used if one lacks capacity. Required, except for `local`.",
            ),
            Attribute::new("subnets", Kind::Texts, "Subnet IDs. If unset or empty, the operator's defaults apply. Only on EC2."),
            Attribute::text("image", "AMI ID, or one of a driver's images. If unset or empty, the operator's default applies."),
            Attribute::number("disk_gib", "Size of the root volume in GiB.").default(DEFAULT_DISK_GIB).check(Check::NotZero),
            Attribute::number("min", "Minimum number of nodes.").default(0),
            Attribute::number("desired", "Desired number of nodes. Defaults to 1, adjusted to be between `min` and `max`.").optional_computed(),
            Attribute::number("max", "Maximum number of nodes, including draining ones. Defaults to `desired`.").optional_computed(),
            Attribute::new(
                "autoscaling",
                Kind::Bool,
                "Whether the group scales itself. Defaults to true for a group that is created with `min` and `max` and without `desired`.",
            )
            .optional_computed(),
            Attribute::number("scale_down_delay_seconds", "Autoscaling removes a node that has been unneeded for this long. Defaults to 600.")
                .optional_computed()
                .check(Check::Between(1, 86_400)),
            Attribute::new("labels", Kind::TextMap, "Labels of the nodes."),
            Attribute::new("taints", Kind::Objects(taint), "Taints of the nodes."),
            Attribute::number("max_unavailable", "Maximum number of unavailable nodes during a rolling replacement.")
                .default(1)
                .check(Check::NotZero),
            Attribute::new("spot", Kind::Bool, "Whether to use Spot Instances. Only on EC2.").default(false),
            Attribute::number("join_deadline_seconds", "Time that a new machine has to become a Ready node before it is replaced.")
                .default(DEFAULT_JOIN_DEADLINE_SECONDS)
                .check(Check::NotZero),
            Attribute::number("drain_timeout_seconds", "How long a drain waits for PodDisruptionBudgets. 0 means no limit.").default(0),
            Attribute::text("roll_trigger", "Any string. Setting or changing it on an existing group replaces the machines gradually."),
            Attribute::new("wait", Kind::Bool, "Whether an apply waits until all nodes are Ready.").default(true),
            timeouts::attribute(),
            Attribute::text("id", "ID of the group: `<cluster>/<name>`.").computed(),
            replacements::attribute(),
            Attribute::number("ready", "Number of Ready nodes.").computed().follows_changes(),
            crate::resources::claims::attribute(),
            Attribute::text("created_at", "Creation time in RFC 3339 format.").computed(),
        ],
    )
}

/// The kind's own rules, once everything is known: sizes are checked against one another.
pub fn validate(config: &Value) -> Vec<Diagnostic> {
    if !config.is_known() {
        return Vec::new();
    }
    let Ok(group) = serde_json::from_value::<NodeGroup>(config.to_json()) else { return Vec::new() };
    if group.autoscaling == Some(true) && group.desired.is_some() {
        return vec![told("desired", "cannot be set with autoscaling, which changes it")];
    }
    if group.autoscaling == Some(true) && group.max.is_none() {
        return vec![told("max", "is required for autoscaling")];
    }
    if let Err(rule) = parse::node_group_name(&group.name) {
        return vec![told("name", &rule)];
    }
    let Json::Object(mut spec) = serde_json::json!(group.request()) else { return Vec::new() };
    spec.remove("name");
    spec.insert("clusterRef".into(), group.cluster.as_str().into());
    let object = serde_json::json!({
        "apiVersion": fleet::API_VERSION, "kind": "NodeGroup",
        "metadata": {"name": Object::object_name(&group.cluster, &group.name), "namespace": "any"}, "spec": spec,
    });
    let Ok(mut object) = serde_json::from_value::<Object>(object) else { return Vec::new() };
    NodeGroupKind::default(&mut object);
    let verdict = NodeGroupKind::prepare_create(&mut object, &RequestContext::default());
    verdict.errors.iter().map(|error| told(&error.field, &error.detail)).collect()
}

/// A problem of a field of the API's requests, or of the object behind them.
pub fn told(field: &str, message: &str) -> Diagnostic {
    let field = field.trim_start_matches("spec.").trim_start_matches("metadata.");
    let path = match field {
        "provider" => Path::attribute("machines"),
        "clusterRef" => Path::attribute("cluster"),
        field => Path::of_field(field),
    };
    Diagnostic { detail: format!("{path}: {message}."), ..invalid(path, "") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn problems(change: Json) -> Vec<String> {
        let mut config = json!({"cluster": "demo", "name": "workers", "instance_types": ["m7g.large"]});
        for (name, value) in change.as_object().unwrap() {
            config[name] = value.clone();
        }
        validate(&schema().complete(Value::from_json(&config))).iter().map(|found| found.path.to_string()).collect()
    }

    #[test]
    fn a_plan_refuses_what_the_service_would() {
        const NONE: [&str; 0] = [];
        assert_eq!(problems(json!({})), NONE);
        assert_eq!(problems(json!({"instance_types": ["large"]})), ["instance_types[0]"]);
        assert_eq!(problems(json!({"instance_types": null})), ["instance_types"]);
        assert_eq!(problems(json!({"desired": 3, "max": 2})), ["desired"]);
        assert_eq!(problems(json!({"autoscaling": true, "desired": 1, "max": 2})), ["desired"]);
        assert_eq!(problems(json!({"autoscaling": true})), ["max"]);
        assert_eq!(problems(json!({"disk_gib": 1})), ["disk_gib"]);
        assert_eq!(problems(json!({"join_deadline_seconds": 1})), ["join_deadline_seconds"]);
        assert_eq!(problems(json!({"labels": {"kubernetes.io/role": "x"}})), ["labels[\"kubernetes.io/role\"]"]);
        assert_eq!(problems(json!({"name": "Workers"})), ["name"]);
        assert_eq!(problems(json!({"name": "a.b"})), ["name"]);
        assert_eq!(problems(json!({"machines": "local"})), ["instance_types"]);
    }

    #[test]
    fn what_is_not_known_is_left_for_later() {
        let config = Value::map([("cluster", Value::Unknown), ("name", "Workers".into())]);
        assert_eq!(validate(&config), []);
    }
}
