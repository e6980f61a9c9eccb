//! `wheelhouse_member`: a role for a user or a group of an identity provider.
//!
//! A member's ID is a hash of its content, so every change replaces it.

use std::collections::BTreeSet;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use wheelhouse_kinds::fleet::Role;
use wheelhouse_kinds::fleet::account_settings::member_name;
use wheelhouse_kinds::fleet::role::{EVERY_CLUSTER, pattern as cluster_pattern};
use wheelhouse_tenant_types::{self as types, IssuedCredentials, MemberRequest, Revocation};

use crate::framework::validate::invalid;
use crate::framework::{Attribute, Change, Check, Context, Diagnostic, Failure, Kind, Path, Resource, Schema, Value};
use crate::service::{LONG, explain, list, patiently, remove};

const NAME: Check = Check::Rule(|text| member_name(text).err());

pub struct MemberResource;

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Member {
    pub id: Option<String>,
    pub user: Option<String>,
    pub group: Option<String>,
    pub role: Option<String>,
    pub clusters: Option<Vec<String>>,
}

impl Member {
    /// The ID covers the patterns but not their order, so the configured order stays.
    fn seen(self, answer: types::Member) -> Self {
        let types::Member { id, user, group, role, clusters } = answer;
        Self { id: Some(id), user, group, role: Some(role), clusters: self.clusters.or(Some(clusters)) }
    }
}

/// The attribute `role` of members and API keys.
pub fn role(description: &'static str) -> Attribute {
    Attribute::text("role", description).replaces().check(Check::Rule(|text| text.parse::<Role>().err()))
}

/// The attribute `clusters` of members and API keys.
pub fn clusters() -> Attribute {
    Attribute::new("clusters", Kind::Texts, "Patterns of the clusters that the role is for, such as `pr-*`. `*` also covers the account itself.")
        .replaces()
        .check(Check::Rule(|text| cluster_pattern(text).err()))
}

/// A list that came out empty must not be taken for all clusters.
pub fn validate_clusters(config: &Value) -> Option<Diagnostic> {
    (*config.get("clusters") == Value::List(Vec::new())).then(|| invalid(Path::attribute("clusters"), "must not be empty; use [\"*\"] for all"))
}

/// A role that the plan has checked.
pub fn parse_role(text: &str) -> Result<Role, Diagnostic> {
    text.parse::<Role>().map_err(|problem| invalid(Path::attribute("role"), &problem))
}

async fn find(cx: &Context, id: &str) -> Result<Option<types::Member>, Vec<Diagnostic>> {
    Ok(list(cx, "members", || cx.api.members()).await?.into_iter().find(|member| member.id == id))
}

/// Names what has ended with the member, because a change of role destroys one too.
fn name_credentials(cx: &Context, found: &IssuedCredentials) {
    if !found.revoked.is_empty() {
        let names: Vec<String> = found.revoked.iter().map(ToString::to_string).collect();
        cx.warn(Diagnostic::warning("Credentials that needed the member's role are revoked", format!("{}.", names.join(", "))));
    }
}

#[async_trait]
impl Resource for MemberResource {
    const NAME: &'static str = "member";
    const IDENTITY: &'static [&'static str] = &["id"];
    type State = Member;

    fn schema() -> Schema {
        Schema::new(
            "Gives a user or a group a role. With `create_before_destroy`, a change ends none of their sessions, keys, kubeconfigs and tokens that the new role covers.",
            vec![
                Attribute::text("user", "The provider's `prefix` and the user's name. Set this or `group`.").replaces().check(NAME),
                Attribute::text("group", "The provider's `prefix` and the group's name.").replaces().check(NAME),
                role("`user`, `viewer`, `auditor`, `admin` or `owner`. Each includes those before it.").required(),
                clusters().default(Value::List(vec![EVERY_CLUSTER.into()])),
                Attribute::text("id", "ID of the member.").computed(),
            ],
        )
    }

    fn validate(config: &Value) -> Vec<Diagnostic> {
        let problem = match (config.get("user"), config.get("group")) {
            (Value::Null, Value::Null) => Some("or group is required"),
            (Value::Text(_), Value::Text(_)) => Some("cannot be set with group"),
            _ => None,
        };
        problem.map(|problem| invalid(Path::attribute("user"), problem)).into_iter().chain(validate_clusters(config)).collect()
    }

    async fn create(cx: &Context, wanted: Member) -> Result<Member, Failure<Member>> {
        let role = parse_role(wanted.role.as_deref().unwrap_or_default())?;
        let body = MemberRequest { user: wanted.user.clone(), group: wanted.group.clone(), role, clusters: wanted.clusters.clone() };
        let id = body.clone().into_member().id();
        // Adding is idempotent, so two resources could share one member, and destroying either would remove it.
        if find(cx, &id).await?.is_some() {
            let detail = format!("To manage it with Terraform, import it: `terraform import wheelhouse_member.<label> {id}`.");
            return Err(Diagnostic::error("This member already exists", detail).into());
        }
        let added = patiently(cx, LONG, || cx.api.add_member(&body)).await;
        let added = added.map_err(|error| explain(cx, "Failed to add the member", error))?.value;
        let provider = cx.api.identity_provider(body.into_member().provider()).await;
        if let Some(warning) = provider.ok().and_then(|provider| provider.warning_about(&added)) {
            cx.warn(Diagnostic::warning("Check the member's name", format!("The {warning}.")));
        }
        Ok(wanted.seen(added))
    }

    async fn read(cx: &Context, state: Member) -> Result<Option<Member>, Failure<Member>> {
        let found = find(cx, state.id.as_deref().unwrap_or_default()).await?;
        Ok(found.map(|answer| state.seen(answer)))
    }

    /// Only the order of the patterns changes in place, and the service ignores it.
    async fn update(_: &Context, _: Member, wanted: Member) -> Result<Member, Failure<Member>> {
        Ok(wanted)
    }

    fn plan(change: &mut Change) {
        if patterns(&change.prior) == patterns(&change.planned) && change.planned.get("clusters").is_known() {
            change.replace.retain(|path| *path != Path::attribute("clusters"));
        }
    }

    async fn delete(cx: &Context, state: Member) -> Result<(), Failure<Member>> {
        let id = state.id.unwrap_or_default();
        let removal = || async { cx.api.remove_member(&id, &Revocation::default()).await.map(|found| name_credentials(cx, &found)) };
        Ok(remove(cx, LONG, "Failed to remove the member", removal).await?)
    }

    async fn list(cx: &Context, _: &Value) -> Result<Vec<Member>, Vec<Diagnostic>> {
        Ok(list(cx, "members", || cx.api.members()).await?.into_iter().map(|answer| Member::default().seen(answer)).collect())
    }
}

fn patterns(state: &Value) -> BTreeSet<&str> {
    match state.get("clusters") {
        Value::List(items) => items.iter().filter_map(Value::text).collect(),
        _ => BTreeSet::new(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::framework::{plan, validate};

    #[test]
    fn a_member_has_one_name_a_known_role_and_some_clusters() {
        let problems = |config| {
            let config = Value::from_json(&config);
            let found = [validate::config(&MemberResource::schema(), &config), MemberResource::validate(&config)].concat();
            found.iter().map(|problem| problem.path.to_string()).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(problems(json!({"group": "acme:sre", "role": "admin", "clusters": ["pr-*"]})), "");
        assert_eq!(problems(json!({"role": "root", "clusters": []})), "role user clusters");
        assert_eq!(problems(json!({"user": "acme:ada", "group": "sre", "role": "user", "clusters": ["PR"]})), "group clusters[0] user");
    }

    #[test]
    fn other_patterns_replace_a_member_and_another_order_does_not() {
        let state = |clusters| Value::from_json(&json!({"id": "1", "user": "acme:ada", "role": "admin", "clusters": clusters}));
        let replaces = |clusters| {
            let wanted = state(clusters);
            let mut change = plan::change(&MemberResource::schema(), state(json!(["a", "b"])), wanted.clone(), wanted);
            MemberResource::plan(&mut change);
            !change.replace.is_empty()
        };
        assert_eq!([json!(["b", "a"]), json!(["a"]), json!(null)].map(replaces), [false, true, true]);
    }
}
