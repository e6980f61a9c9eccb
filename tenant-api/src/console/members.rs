//! An account's members, the longest life of its credentials, and its clusters' default time to live.

use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::Role;
use wheelhouse_kinds::fleet::account_settings::{AccountSettingsSpec, Member};
use wheelhouse_kinds::fleet::annotations::DEFAULT_CLUSTER_TTL;
use wheelhouse_meta::uri::escape;
use wheelhouse_tenant_types::{self as types, IdentityProvider, MemberRequest};

use super::cluster_list::Done;
use super::form::Submitted;
use super::form::result::{Content, Shown};
use super::grant;
use super::parts::{ACTIONS, Field, card, choice, confirmed, data_table, done, empty, field, hidden, titled, trouble, warnings};
use super::session::Session;
use super::sign_in::Nothing;
use crate::accounts::members;
use crate::auth::settings_of;
use crate::credentials::revocation::{self, Subject};
use crate::problem::Problem;
use crate::time_to_live;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct NewMember {
    /// `user` or `group`.
    kind: String,
    name: String,
    role: String,
    clusters: String,
}

#[derive(Deserialize)]
pub struct Limit {
    #[serde(default, rename = "maxCredentialDays")]
    days: String,
}

const DEFAULT_TTL: &str = "defaultClusterTTLSeconds";

#[derive(Deserialize)]
pub struct DefaultTtl {
    #[serde(default, rename = "defaultClusterTTLSeconds")]
    ttl: String,
}

impl NewMember {
    fn request(&self) -> Result<MemberRequest, Problem> {
        let name = Some(self.name.trim().to_owned());
        let (user, group) = if self.kind == "group" { (None, name) } else { (name, None) };
        Ok(MemberRequest { user, group, role: grant::role(&self.role)?, clusters: grant::patterns(&self.clusters) })
    }
}

struct View<'a> {
    token: &'a str,
    settings: &'a AccountSettingsSpec,
    /// In seconds.
    default_ttl: Option<u64>,
    is_owner: bool,
    fields: &'a NewMember,
    done: Option<&'a str>,
    result: &'a Shown,
    problem: Option<&'a Problem>,
}

fn view(view: &View<'_>) -> Markup {
    let warning = |member: &Member| IdentityProvider::of(view.settings.provider(member.provider())?, "").warning_about(&types::Member::of(member));
    let doubts: Vec<String> = view.settings.members.iter().filter_map(warning).collect();
    html! {
        div.title { h1 { "Members" } a.button href="/identity-providers" { "Identity providers" } }
        p.lead { "A member gives a role to a user or a group of an identity provider. The highest role that matches a cluster counts." }
        @if view.is_owner { p { a href="/credentials" { "List or revoke the credentials that someone created" } } }
        (done(view.done))
        (view.result)
        (warnings(&doubts))
        (trouble(view.problem, &["maxCredentialDays", DEFAULT_TTL]))
        div.columns.uneven {
            (titled("list", "Users and groups", table(view)))
            @if view.is_owner && !view.settings.providers.is_empty() { (new_member(view)) }
        }
        (limit(view))
        (default_ttl(view))
    }
}

fn table(view: &View<'_>) -> Markup {
    if view.settings.members.is_empty() {
        let next = if view.settings.providers.is_empty() { "Add an identity provider first." } else { "Only members can log in." };
        return empty("No members", html! { p { (next) } });
    }
    let mut members: Vec<&Member> = view.settings.members.iter().collect();
    members.sort_by(|a, b| a.name().cmp(b.name()));
    let question = "They lose this role at once, and the keys, kubeconfigs and tokens that needed it end.";
    let rows = html! {
        @for member in members {
            tr {
                th scope="row" { (member.name()) @if member.user.is_empty() { " " span.pill.off { "Group" } } }
                td data-label="Role" { (member.grant.role) }
                td data-label="Clusters" { code { (member.grant.clusters.join(", ")) } }
                td.actions {
                    @if view.is_owner { (confirmed("Remove", member.name(), question, &format!("/members/{}/remove", member.id()), view.token)) }
                }
            }
        }
    };
    data_table("Table of members", &["Name", "Role", "Clusters", ACTIONS], rows)
}

fn new_member(view: &View<'_>) -> Markup {
    let NewMember { kind, name, role, clusters } = view.fields;
    let prefixes: Vec<String> = view.settings.providers.iter().map(|provider| format!("{}:", provider.name)).collect();
    let hint = format!("Starts with {}", prefixes.join(" or "));
    let body = html! {
        form.card method="post" action="/members" {
            (hidden(view.token))
            (choice("kind", "Type", &[("user", "User"), ("group", "Group")], kind, None))
            (field(&Field { name: "name", label: "Name", value: name, hint: &hint, required: true, ..Field::default() }, None))
            (grant::fields(if role.is_empty() { "viewer" } else { role }, clusters))
            button.primary.wide type="submit" { "Add member" }
        }
    };
    titled("new", "Add a member", body)
}

fn limit(view: &View<'_>) -> Markup {
    let days = view.settings.max_credential_days.map(|days| days.to_string()).unwrap_or_default();
    let input =
        Field { name: "maxCredentialDays", label: "Days", kind: "number", value: &days, hint: "Leave it empty for no limit.", ..Field::default() };
    let body = html! {
        p { "New API keys, logins, tokens and certificates " @if days.is_empty() { "have no limit." } @else { "last at most " (days) " days." } }
        @if view.is_owner {
            form method="post" action="/members/limit" { (hidden(view.token)) (field(&input, view.problem)) button type="submit" { "Change limit" } }
        }
    };
    card("limit", "Longest life of credentials", body)
}

fn default_ttl(view: &View<'_>) -> Markup {
    let ttl = view.default_ttl.map(|seconds| time_to_live::text(std::time::Duration::from_secs(seconds))).unwrap_or_default();
    let body = html! {
        p {
            "New clusters that ask for no time to live "
            @if ttl.is_empty() { "stay until they are deleted." } @else { "are deleted with all their volumes after " (ttl) "." }
        }
        @if view.is_owner {
            form method="post" action="/members/default-ttl" {
                (hidden(view.token))
                (super::maintenance::ttl_field(DEFAULT_TTL, "Time to live", "Leave it empty for none. Protected clusters get none.", &ttl, view.problem))
                button type="submit" { "Change default" }
            }
        }
    };
    card("default-ttl", "Default time to live of clusters", body)
}

async fn shown(session: &Session, fields: &NewMember, done: Option<&str>, problem: Option<&Problem>) -> Result<Response, Problem> {
    let stored = settings_of(&session.app, session.caller.id()).await?;
    let default_ttl = DEFAULT_CLUSTER_TTL.get(&stored.metadata);
    let result = &session.take_result().await?;
    let account = session.account();
    let is_owner = session.caller.account_role() == Some(Role::Owner);
    let body = view(&View { token: &account.token, settings: &stored.spec, default_ttl, is_owner, fields, done, result, problem });
    Ok(account.page("Members", "/members", problem, body))
}

/// Redirects to the page after a change, or shows it with the problem.
async fn changed(session: &Session, fields: &NewMember, result: Result<&str, Problem>) -> Result<Response, Problem> {
    match result {
        Ok(done) => Ok(Redirect::to(&format!("/members?done={done}")).into_response()),
        Err(problem) => shown(session, fields, None, Some(&problem)).await,
    }
}

pub async fn page(session: Session, Query(after): Query<Done>) -> Result<Response, Problem> {
    shown(&session, &NewMember::default(), after.done.as_deref(), None).await
}

pub async fn submit(form: Submitted<Session, NewMember>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, .. } = form;
    let added = async { members::add(&session.app, &session.caller, fields.request()?).await }.await;
    let added = match added {
        Ok(added) => added,
        Err(problem) => return shown(&session, &fields, None, Some(&problem)).await,
    };
    let remaining = members::remaining(&session.app, &session.caller, |access| access.after_addition(&added)).await;
    let warning = warning("The role was added, but the highest role counts.", remaining);
    Ok(warning.map_or_else(|| Redirect::to("/members?done=member-added").into_response(), |warning| report(warning).shown_at("/members")))
}

pub async fn remove(Path(id): Path<String>, form: Submitted<Session, Nothing>) -> Result<Response, Problem> {
    let Session { app, caller, .. } = &form.holder;
    let settings = settings_of(app, caller.id()).await?.spec;
    let removed = settings.members.iter().find(|member| member.id() == id).map(types::Member::of).ok_or_else(|| Problem::not_found("member", &id))?;
    let found = revocation::revoke(app, caller, Subject::Member(&id), &types::Revocation::default()).await?;
    let warning =
        warning("The role was removed, but other access may remain.", members::remaining(app, caller, |access| access.after_removal(&removed)).await);
    let has_report = !(found.revoked.is_empty() && found.kept.is_empty() && found.failures.is_empty());
    let content = if has_report { Some(super::issued::report(warning.unwrap_or_default(), &found)) } else { warning.map(report) };
    Ok(match (content, removed.user.as_deref().map(escape)) {
        (Some(content), Some(user)) => content.shown_at(&format!("/credentials?user={user}")),
        (Some(content), None) => content.shown_at("/members"),
        (None, Some(user)) => Redirect::to(&format!("/credentials?done=member-removed&user={user}")).into_response(),
        (None, None) => Redirect::to("/members?done=member-removed").into_response(),
    })
}

fn report(warning: Markup) -> Content {
    Content::Report(warning.into_string())
}

/// Takes the place of the success notice, unless no access remains.
fn warning(title: &str, remaining: Result<Vec<String>, Problem>) -> Option<Markup> {
    let remaining = remaining.unwrap_or_else(|problem| vec![format!("failed to check the other roles: {}", problem.detail)]);
    let summary = html! { div.trouble role="alert" { p.what { (title) } ul { @for sentence in &remaining { li { (sentence) } } } } };
    (!remaining.is_empty()).then_some(summary)
}

pub async fn set_limit(form: Submitted<Session, Limit>) -> Result<Response, Problem> {
    let days = form.fields.days.trim();
    let limited = match if days.is_empty() { Ok(0) } else { days.parse::<u32>() } {
        Ok(days) => {
            let patch = types::SettingsPatch { max_credential_days: Some(days), default_cluster_ttl_seconds: None };
            members::change_settings(&form.holder.app, &form.holder.caller, &patch).await
        }
        Err(_) => Err(Problem::invalid("maxCredentialDays", "must be a number of days")),
    };
    changed(&form.holder, &NewMember::default(), limited.map(|()| "limited")).await
}

pub async fn set_default_ttl(form: Submitted<Session, DefaultTtl>) -> Result<Response, Problem> {
    let set = async {
        let seconds = super::maintenance::typed_seconds(DEFAULT_TTL, &form.fields.ttl)?.unwrap_or(0);
        let patch = types::SettingsPatch { max_credential_days: None, default_cluster_ttl_seconds: Some(seconds) };
        members::change_settings(&form.holder.app, &form.holder.caller, &patch).await
    };
    changed(&form.holder, &NewMember::default(), set.await.map(|()| "default-ttl")).await
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::fleet::account_settings::Provider;

    use super::*;

    #[test]
    fn only_an_owner_gets_forms_and_names_stay_text() {
        let fields = NewMember { kind: "group".into(), name: " acme:<b> ".into(), role: "admin".into(), clusters: "pr-*, shop".into() };
        let settings = AccountSettingsSpec {
            providers: vec![Provider { name: "acme".into(), ..Provider::default() }],
            members: vec![fields.request().unwrap().into_member()],
            ..AccountSettingsSpec::default()
        };
        let page = |is_owner| {
            view(&View {
                token: "t",
                settings: &settings,
                default_ttl: None,
                is_owner,
                fields: &fields,
                done: None,
                result: &Shown::Nothing,
                problem: None,
            })
            .into_string()
        };
        assert_eq!([true, false].map(|is_owner| page(is_owner).matches("<form").count()), [4, 0]);
        assert!(page(false).contains("acme:&lt;b&gt; <span") && page(false).contains("pr-*, shop"), "{}", page(false));
    }
}
