//! `wheelhouse_audit_policy`: what a cluster's audit log records.
//!
//! The state keeps the policy as it was written, for as long as the service has the same document. So comments and the choice of YAML or
//! JSON cause no difference.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use wheelhouse_tenant_types::{self as types, AuditPolicyRequest, parse};

use crate::framework::validate::invalid;
use crate::framework::{Attribute, Check, Context, Diagnostic, Failure, Kind, Path, Resource, Schema, Value};
use crate::resources::cluster::CLUSTER_NAME;
use crate::service::{self, LONG, explain, find, list, patiently, remove};

pub struct AuditPolicyResource;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AuditPolicy {
    cluster: String,
    policy: Option<String>,
    strict: Option<bool>,
}

impl AuditPolicy {
    fn seen(self, answer: &types::AuditPolicy) -> Self {
        let written = self.policy.filter(|text| parse::audit_policy(text).is_ok_and(|document| document == answer.policy));
        let policy = answer.custom.then(|| written.unwrap_or_else(|| answer.policy.to_string()));
        Self { cluster: self.cluster, policy, strict: Some(answer.strict) }
    }

    async fn store(self, cx: &Context) -> Result<Self, Failure<Self>> {
        let policy = self.policy.as_deref().map(parse::audit_policy).transpose().map_err(|rule| invalid(Path::attribute("policy"), &rule))?;
        let request = AuditPolicyRequest { policy, strict: self.strict.unwrap_or_default() };
        let failed = |error| explain(cx, &format!("Failed to set the audit policy of cluster {}", self.cluster), error);
        let name = service::cluster(cx, &self.cluster).await.map_err(failed)?.name;
        patiently(cx, LONG, || cx.api.set_audit_policy(&name, &request)).await.map_err(failed)?;
        Ok(self)
    }

    /// The cluster's name. `None` if it is gone.
    async fn cluster_name(&self, cx: &Context) -> Result<Option<String>, Failure<Self>> {
        let found = find(cx, || cx.api.cluster_by_name_or_id(&self.cluster)).await;
        Ok(found.map_err(|error| explain(cx, &format!("Failed to read cluster {}", self.cluster), error))?.map(|cluster| cluster.name))
    }
}

#[async_trait]
impl Resource for AuditPolicyResource {
    const NAME: &'static str = "audit_policy";
    const IDENTITY: &'static [&'static str] = &["cluster"];
    type State = AuditPolicy;

    fn schema() -> Schema {
        let policy = Check::Rule(|text| parse::audit_policy(text).err());
        Schema::new(
            "Decides what a cluster's audit log records. Destroying it returns to the default policy.",
            vec![
                Attribute::text("cluster", "Name or ID of the cluster. With the ID, a replaced cluster gets the policy in the same apply.")
                    .required()
                    .replaces()
                    .check(CLUSTER_NAME),
                Attribute::text("policy", "A `Policy` of `audit.k8s.io/v1`, in YAML or JSON. Omit it for the default.").check(policy),
                Attribute::new("strict", Kind::Bool, "Refuses requests that cannot be recorded.").default(Value::Bool(false)),
            ],
        )
    }

    async fn create(cx: &Context, wanted: AuditPolicy) -> Result<AuditPolicy, Failure<AuditPolicy>> {
        wanted.store(cx).await
    }

    async fn read(cx: &Context, state: AuditPolicy) -> Result<Option<AuditPolicy>, Failure<AuditPolicy>> {
        let Some(name) = state.cluster_name(cx).await? else { return Ok(None) };
        let found = find(cx, || cx.api.audit_policy(&name)).await.map_err(|error| explain(cx, "Failed to read the audit policy", error))?;
        Ok(found.map(|answer| state.seen(&answer)))
    }

    async fn update(cx: &Context, _: AuditPolicy, wanted: AuditPolicy) -> Result<AuditPolicy, Failure<AuditPolicy>> {
        wanted.store(cx).await
    }

    async fn delete(cx: &Context, state: AuditPolicy) -> Result<(), Failure<AuditPolicy>> {
        let Some(name) = state.cluster_name(cx).await? else { return Ok(()) };
        Ok(remove(cx, LONG, "Failed to reset the audit policy", || cx.api.reset_audit_policy(&name)).await?)
    }

    /// Leaves out the clusters that have the defaults.
    async fn list(cx: &Context, _: &Value) -> Result<Vec<AuditPolicy>, Vec<Diagnostic>> {
        let mut policies = Vec::new();
        for cluster in list(cx, "clusters", || cx.api.clusters()).await? {
            let found = find(cx, || cx.api.audit_policy(&cluster.name)).await;
            let found = found.map_err(|error| explain(cx, "Failed to read the audit policy", error))?;
            let state = AuditPolicy { cluster: cluster.name, ..AuditPolicy::default() };
            policies.extend(found.filter(|answer| answer.custom || answer.strict).map(|answer| state.seen(&answer)));
        }
        Ok(policies)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_written_text_stays_until_the_service_has_another_policy() {
        let state = AuditPolicy { cluster: "shop".into(), policy: Some("# mine\nkind: Policy\n".into()), strict: Some(false) };
        let seen = |policy, custom| state.clone().seen(&types::AuditPolicy { policy, custom, strict: false }).policy;
        assert_eq!(seen(json!({"kind": "Policy"}), true), state.policy);
        assert_eq!(seen(json!({"kind": "Other"}), true).as_deref(), Some(r#"{"kind":"Other"}"#));
        assert_eq!(seen(json!({"kind": "Policy"}), false), None);
    }
}
