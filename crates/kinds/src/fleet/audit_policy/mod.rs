//! AuditPolicy: what one cluster's audit log records. In the tenant's namespace, named by the cluster's id; a missing one means the default.
//!
//! The object is in no cluster's store, so a cluster's admin cannot edit it and a restore does not undo it. An undeleted cluster keeps its id and
//! so its policy, and a new cluster of the same name starts without one. The tenant API checks the rules, because their parser is above this crate.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_base::{ClusterId, Timestamp};
use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_schema::Schema;

use super::api_key::NoStatus;
use super::object::{Object, resource};
use super::{GROUP, VERSION, info, schema as shapes, tenant_namespace};
use crate::kind::{Column, KindInfo, RequestContext, TypedKind, Verdict};
use crate::table;

pub type AuditPolicy = Object<AuditPolicySpec, NoStatus>;

resource!(AuditPolicy, "AuditPolicy", "auditpolicies", k8s_openapi::NamespaceResourceScope);

pub const PLURAL: &str = "auditpolicies";

/// Of the policy as JSON. Every host keeps a copy, and its rules run for every request.
pub const MAX_POLICY_BYTES: usize = 16 << 10;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditPolicySpec {
    /// A `Policy` of `audit.k8s.io/v1`. `None` means the default policy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy: Option<Value>,
    /// Requests that cannot be recorded are refused.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub strict: bool,
}

impl AuditPolicy {
    pub fn of(tenant: &str, cluster: &ClusterId, spec: AuditPolicySpec) -> Self {
        Self::new("AuditPolicy", &tenant_namespace(tenant), cluster.as_str(), spec)
    }
}

pub struct AuditPolicyKind;

impl TypedKind for AuditPolicyKind {
    type Object = AuditPolicy;

    const INFO: KindInfo = KindInfo { subresources: &[], ..info(KindInfo::namespaced(GROUP, VERSION, "AuditPolicy", PLURAL, "auditpolicy")) };

    fn schema() -> Option<Schema> {
        Some(shapes::object(shapes::structure([("policy", Schema::Any), ("strict", shapes::boolean())]), None))
    }

    fn prepare_create(object: &mut AuditPolicy, _: &RequestContext<'_>) -> Verdict {
        object.clear_status();
        validate(object)
    }

    fn prepare_update(new: &mut AuditPolicy, _: &AuditPolicy, cx: &RequestContext<'_>) -> Verdict {
        Self::prepare_create(new, cx)
    }

    const COLUMNS: &'static [Column] = &[table::NAME, table::boolean("Strict", "Whether requests that cannot be recorded are refused."), table::AGE];

    fn cells(object: &AuditPolicy, _: Timestamp) -> Vec<Value> {
        vec![object.spec.strict.into()]
    }
}

fn validate(object: &AuditPolicy) -> Verdict {
    let mut errors = ErrorList::from_iter(object.outside_tenant_namespace());
    if object.name().parse::<ClusterId>().is_err() {
        errors.push(FieldError::invalid(&Path::new("metadata.name"), object.name(), "must be a cluster's id"));
    }
    if let Some(policy) = &object.spec.policy {
        let (path, bytes) = (Path::new("spec.policy"), policy.to_string().len());
        if !policy.is_object() {
            errors.push(FieldError::forbidden(&path, "must be a Policy of audit.k8s.io/v1"));
        } else if bytes > MAX_POLICY_BYTES {
            errors.push(FieldError::forbidden(&path, format!("the policy takes {bytes} bytes as JSON, and may have {MAX_POLICY_BYTES}")));
        }
    }
    Verdict { errors, warnings: Vec::new() }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn policy_is_a_small_object_named_by_a_cluster_of_a_tenant() {
        let with = |policy: Value| AuditPolicy::of("t", &ClusterId::from_random(7), AuditPolicySpec { policy: Some(policy), strict: true });
        let refused = |object: &AuditPolicy| validate(object).errors.into_iter().map(|error| error.field).collect::<Vec<_>>();
        assert!(refused(&with(json!({"rules": []}))).is_empty());
        assert_eq!(refused(&with(json!("rules"))), ["spec.policy"]);
        assert_eq!(refused(&with(json!({"rules": "x".repeat(MAX_POLICY_BYTES)}))), ["spec.policy"]);
        assert_eq!(refused(&AuditPolicy::new("AuditPolicy", "default", "shop", AuditPolicySpec::default())), ["metadata.namespace", "metadata.name"]);
    }
}
