//! Schemas of the types that bodies borrow from Kubernetes and from other crates. A test compares each with the real type's JSON.

#![expect(dead_code, reason = "only the schemas of these types are used")]

use utoipa::ToSchema;

/// A Kubernetes condition.
#[derive(ToSchema)]
#[schema(rename_all = "camelCase")]
pub struct Condition {
    /// Aspect that the condition reports, such as `Ready`.
    r#type: String,
    /// `True`, `False` or `Unknown`.
    status: String,
    /// Machine-readable cause.
    reason: String,
    /// Human-readable cause.
    message: String,
    /// When `status` last changed.
    #[schema(format = DateTime)]
    last_transition_time: String,
    /// The generation that this condition reflects.
    #[schema(required = false)]
    observed_generation: i64,
}

/// A Kubernetes taint.
#[derive(ToSchema)]
pub struct Taint {
    /// Taint key.
    key: String,
    /// Taint value.
    value: Option<String>,
    /// Effect on pods that do not tolerate the taint.
    effect: TaintEffect,
}

#[derive(ToSchema)]
enum TaintEffect {
    NoSchedule,
    PreferNoSchedule,
    NoExecute,
}

/// A state in a cluster's past.
#[derive(ToSchema)]
pub struct Point {
    /// The store's revision.
    revision: u64,
    /// When the cluster had reached it.
    #[schema(format = DateTime)]
    time: String,
}

/// A period of which every moment can be restored.
#[derive(ToSchema)]
pub struct Span {
    /// The first moment.
    from: Point,
    /// The last moment.
    to: Point,
}

/// How near a cluster is to one limit.
#[derive(ToSchema)]
pub struct LimitUsage {
    /// The limit, such as `storedBytes` or `streams`.
    name: String,
    /// Use of the replica that is nearest to the limit. Small changes appear within five minutes.
    used: u64,
    /// The value in effect. The operator can change it.
    limit: u64,
}

#[derive(ToSchema)]
pub enum RestorePhase {
    Running,
    Succeeded,
    Failed,
}

/// Requests and responses hold these as strings, so that the server names the supported values and an older client passes new ones on.
macro_rules! listed {
    ($name:ident, $values:expr) => {
        pub struct $name;

        impl utoipa::PartialSchema for $name {
            fn schema() -> utoipa::openapi::RefOr<utoipa::openapi::Schema> {
                utoipa::openapi::Schema::Object($values).into()
            }
        }

        impl ToSchema for $name {}
    };
}

const PROVIDER_PATTERN: &str = r"^(ec2|local|ec2\.[a-z0-9-]{1,30}|driver\.[a-z0-9-]{1,30})$";

listed!(KubernetesVersion, crate::words::one_of(wheelhouse_kinds::fleet::cluster::VERSIONS));
listed!(ProviderName, utoipa::openapi::ObjectBuilder::new().schema_type(utoipa::openapi::Type::String).pattern(Some(PROVIDER_PATTERN)).build());
listed!(Role, crate::words::one_of(&wheelhouse_kinds::fleet::Role::ALL.map(wheelhouse_kinds::fleet::Role::as_str)));
listed!(Replicas, utoipa::openapi::ObjectBuilder::new().schema_type(utoipa::openapi::Type::Integer).enum_values(Some([3, 5])).build());

#[cfg(test)]
mod tests {
    use serde::Serialize;
    use serde::de::DeserializeOwned;
    use serde_json::{Value, json};
    use utoipa::PartialSchema;

    fn assert_describes<Described: PartialSchema, Real: Serialize + DeserializeOwned>(sample: Value) {
        let keys = |object: &Value| object.as_object().unwrap().keys().cloned().collect::<std::collections::BTreeSet<_>>();
        let written = json!(serde_json::from_value::<Real>(sample).unwrap());
        assert_eq!(keys(&json!(Described::schema())["properties"]), keys(&written));
    }

    #[test]
    fn schemas_have_the_fields_of_the_real_types() {
        let time = "2026-12-01T00:00:00Z";
        let point = json!({"revision": 1, "time": time});
        let condition = json!({"type": "Ready", "status": "True", "lastTransitionTime": time, "observedGeneration": 1});
        assert_describes::<super::Condition, crate::Condition>(condition);
        assert_describes::<super::Taint, crate::Taint>(json!({"key": "a", "value": "b", "effect": "NoSchedule"}));
        assert_describes::<super::Span, wheelhouse_base::Span>(json!({"from": point, "to": point}));
        assert_describes::<super::Point, wheelhouse_base::Point>(point);
        assert_describes::<super::LimitUsage, wheelhouse_kinds::fleet::limits::Usage>(json!({}));
    }
}
