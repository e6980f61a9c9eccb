//! A cluster's audit policy: auditors read it, and owners edit it.

use axum::extract::{Path, Query, State};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_access::audit::Policy;
use wheelhouse_base::text::trim;
use wheelhouse_client::yaml;
use wheelhouse_kinds::fleet::Role;
use wheelhouse_tenant_types::{AuditPolicyRequest, parse};

use super::cluster_list::Done;
use super::form::Submitted;
use super::frame::ClusterPage;
use super::parts::{card, choice, done, hidden, trouble};
use super::session::Session;
use crate::logs::audit_policy;
use crate::problem::Problem;
use crate::state::App;

/// The YAML parser takes quadratic time for nested brackets.
const MAX_BRACKETS: usize = 1000;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Fields {
    /// YAML or JSON. Empty for the default.
    policy: String,
    strict: bool,
}

impl Fields {
    fn request(&self) -> Result<AuditPolicyRequest, Problem> {
        // This process serves all tenants. Aliases can expand a small document to gigabytes, and escapes can hide any nesting.
        let has_anchor = self.policy.match_indices('&').any(|(at, _)| self.policy[at + 1..].starts_with(|next: char| !next.is_whitespace()));
        if has_anchor || self.policy.contains('\\') || self.policy.matches(['[', '{']).count() > MAX_BRACKETS {
            return Err(Problem::invalid(
                "policy",
                "has YAML anchors, backslashes or too many brackets; set it with `wheelhouse cluster audit-policy`",
            ));
        }
        let policy = (!trim(&self.policy).is_empty()).then(|| parse::audit_policy(&self.policy)).transpose();
        let policy = policy.map_err(|rule| Problem::invalid("policy", rule))?;
        // A default that was not edited keeps following the service's.
        Ok(AuditPolicyRequest { policy: policy.filter(|policy| *policy != Policy::default_document()), strict: self.strict })
    }
}

/// `token` is `None` unless the viewer is an owner.
fn view(token: Option<&str>, name: &str, fields: &Fields, problem: Option<&Problem>) -> Markup {
    let modes = [("false", "Serve them, and mark the gap in the log"), ("true", "Refuse them (strict)")];
    let body = html! {
        p { "The first rule that matches a request decides what is recorded. The bodies of Secrets and tokens never are." }
        @if let Some(token) = token {
            form method="post" action={ "/clusters/" (name) "/audit-policy" } {
                (hidden(token))
                (trouble(problem, &[]))
                div.field {
                    label for="policy" { "Policy" }
                    p.hint id="policy-hint" { "A Kubernetes audit Policy in YAML or JSON. Empty it to return to the default." }
                    textarea.document id="policy" name="policy" rows="20" spellcheck="false" aria-describedby="policy-hint" { (fields.policy) }
                }
                (choice("strict", "Requests that cannot be recorded", &modes, &fields.strict.to_string(), None))
                button.primary type="submit" { "Save policy" }
            }
        } @else {
            div.copyable { pre { code { (fields.policy) } } }
            p { "Requests that cannot be recorded are " (if fields.strict { "refused" } else { "served" }) ". Only an owner can change this." }
        }
    };
    card("policy", "Audit policy", body)
}

fn shown(page: &ClusterPage<'_>, fields: &Fields, code: Option<&str>, problem: Option<&Problem>) -> Response {
    page.show("/audit", problem, html! { (done(code)) (view(page.token_for(Role::Owner), &page.cluster.name, fields, problem)) })
}

pub async fn page(session: Session, Path(name): Path<String>, Query(after): Query<Done>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    let current = audit_policy::read(&session.caller, &page.stored).await?;
    let fields = Fields { policy: yaml::for_users(&current.policy), strict: current.strict };
    Ok(shown(&page, &fields, after.done.as_deref(), None))
}

pub async fn submit(State(app): State<App>, Path(name): Path<String>, form: Submitted<Session, Fields>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&form.holder, &name).await?;
    let saved = async { audit_policy::set(&app, &form.holder.caller, &page.stored, form.fields.request()?).await };
    Ok(match saved.await {
        Ok(_) => Redirect::to(&format!("/clusters/{}/audit-policy?done=access-changed", page.cluster.name)).into_response(),
        Err(problem) => shown(&page, &form.fields, None, Some(&problem)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_or_unedited_form_means_the_default_and_anchors_are_refused() {
        let policy = |text: &str| Fields { policy: text.into(), strict: true }.request().map(|request| request.policy.is_some());
        let unedited = yaml::for_users(&Policy::default_document()).replace('\n', "\r\n");
        assert_eq!([" \r\n", unedited.as_str(), "# this & that\nkind: Policy"].map(policy), [Ok(false), Ok(false), Ok(true)]);
        assert!(policy("a: &a [1]\nb: *a").is_err() && policy(&"[".repeat(MAX_BRACKETS + 1)).is_err());
    }
}
