//! The Audit pages of a cluster and of the account: who did what, newest first, with the command that undoes a write.

use std::collections::BTreeMap;

use axum::extract::{Path, Query};
use axum::response::Response;
use maud::{Markup, html};
use serde::{Deserialize, Serialize};
use wheelhouse_base::Moment;
use wheelhouse_base::text::trim;
use wheelhouse_kinds::fleet::{Cluster, Role};
use wheelhouse_tenant_types::{AuditEvent, AuditQuery, parse};

use super::frame::ClusterPage;
use super::parts::{copyable, empty, exact_time, shortened, unread};
use super::session::Session;
use crate::auth::Caller;
use crate::logs::audit;
use crate::pages::Page;
use crate::problem::Problem;
use crate::state::App;
use crate::{api_keys, record};

const SHOWN: u32 = 100;

const SELECTIONS: [(&str, &str); 5] =
    [("", "Changes"), ("writes", "Changes, with system"), ("all", "All requests"), ("denied", "Denied"), ("notifications", "Notifications")];

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Filter {
    user: String,
    verb: String,
    namespace: String,
    cluster: String,
    resource: String,
    /// An age, or a time in UTC.
    until: String,
    /// One of [`SELECTIONS`].
    show: String,
    notifications: bool,
    follow: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    before: Option<u64>,
}

#[derive(Default)]
struct Found {
    /// Oldest first.
    events: Vec<AuditEvent>,
    /// Where the search continues, if it has not reached the start of the log.
    before: Option<u64>,
    /// The descriptions of API keys, by `key:<id>`.
    keys: BTreeMap<String, String>,
}

impl Filter {
    fn selection(&self) -> &str {
        if self.notifications { "notifications" } else { &self.show }
    }

    fn query(&self, now: jiff::Timestamp) -> Result<AuditQuery, Problem> {
        let text = |text: &str| Some(trim(text).to_owned()).filter(|text| !text.is_empty());
        let to = text(&self.until).map(|until| match parse::moment(&until, now, || Ok(jiff::tz::TimeZone::UTC)) {
            Ok(time @ Moment::Time(_)) => Ok(time.to_string()),
            _ => Err(Problem::invalid("until", "must be an age such as 2h, or a time in UTC such as 2026-12-25 14:05")),
        });
        Ok(AuditQuery {
            to: to.transpose()?,
            user: text(&self.user),
            verb: text(&self.verb),
            namespace: text(&self.namespace),
            cluster: text(&self.cluster),
            resource: text(&self.resource),
            // A verb may be one that reads.
            writes: Some(matches!(self.selection(), "" | "writes") && text(&self.verb).is_none()),
            // A user may be a controller or a node.
            clients: Some(self.selection().is_empty() && text(&self.user).is_none()),
            denied: Some(self.selection() == "denied"),
            notifications: Some(self.selection() == "notifications"),
            last: Some(SHOWN),
            before: self.before,
            ..AuditQuery::default()
        })
    }
}

async fn load(app: &App, caller: &Caller, cluster: Option<&Cluster>, filter: &Filter) -> Result<Found, Problem> {
    if filter.follow {
        record::follows();
    }
    let page = audit::page(app, caller, cluster, &filter.query(app.now())?).await?;
    let keys = if caller.account_role() >= Some(Role::Auditor) { api_keys::all(caller, &Page::whole()).await?.items } else { Vec::new() };
    let keys = keys.into_iter().filter(|key| !key.description.is_empty()).map(|key| (format!("key:{}", key.id), key.description));
    Ok(Found { events: page.events(), before: page.before.filter(|_| page.more), keys: keys.collect() })
}

pub async fn of_account(session: Session, Query(filter): Query<Filter>) -> Response {
    let found = load(&session.app, &session.caller, None, &filter).await;
    let body = html! {
        div.title { h1 { "Audit" } a.button href="/destinations" { "Destinations" } }
        p.lead { "Calls to the API, the console and the account's Kubernetes API. Each cluster's own log is on its Audit tab." }
        (view(None, &filter, found.map_or_else(|problem| unread(&problem), |found| list(None, &filter, &found))))
    };
    session.account().page("Audit", "/audit", None, body)
}

pub async fn of_cluster(session: Session, Path(name): Path<String>, Query(filter): Query<Filter>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    let found = load(&session.app, &session.caller, Some(&page.stored), &filter).await;
    let events = page.or_unread(found.map(|found| list(Some(&name), &filter, &found)));
    let body = html! {
        (view(Some(&name), &filter, events))
        p.hint.footnote { "The " a href={ "/clusters/" (name) "/audit-policy" } { "audit policy" } " decides what is recorded." }
    };
    Ok(page.show("/audit", None, body))
}

/// `cluster` is `None` for the account's log.
fn view(cluster: Option<&str>, filter: &Filter, events: Markup) -> Markup {
    let place = if cluster.is_some() { ("namespace", "Namespace", &filter.namespace) } else { ("cluster", "Cluster", &filter.cluster) };
    let of_other_log = if cluster.is_some() { "notifications" } else { "writes" };
    let inputs = [
        ("user", "User", &filter.user),
        ("verb", "Verb", &filter.verb),
        place,
        ("resource", "Resource", &filter.resource),
        ("until", "Until", &filter.until),
    ];
    html! {
        form.toolbar.filters {
            @for (name, label, value) in inputs {
                input type="text" name=(name) value=(value) placeholder=(label) aria-label=(label) spellcheck="false" autocapitalize="none";
            }
            select name="show" aria-label="Show" {
                @for (value, label) in SELECTIONS.into_iter().filter(|(value, _)| *value != of_other_log) {
                    option value=(value) selected[value == filter.selection()] { (label) }
                }
            }
            button type="submit" { (if filter.follow { "Stop following" } else { "Search" }) }
            button type="submit" name="follow" value="true" { "Follow" }
        }
        div id="audit" data-refresh=[filter.follow.then_some("3")] { (events) }
    }
}

fn list(cluster: Option<&str>, filter: &Filter, found: &Found) -> Markup {
    let older = found.before.and_then(|before| serde_urlencoded::to_string(Filter { before: Some(before), follow: false, ..filter.clone() }).ok());
    html! {
        @if found.events.is_empty() {
            (empty("No events found", html! { p { "A resource is plural, such as pods, and an API key is the user key:ID. A request appears here within about ten seconds." } }))
        } @else {
            ul.rows.events { @for event in found.events.iter().rev() { (row(cluster, event, &found.keys)) } }
        }
        @if let Some(query) = older { p.paging { a href={ "?" (query) } { "Older events" } } }
    }
}

fn row(cluster: Option<&str>, event: &AuditEvent, keys: &BTreeMap<String, String>) -> Markup {
    let (sequence, object, note) = (event.annotation("sequence").unwrap_or_default(), shortened(&event.object()), event.note());
    let is_gap = event.annotation("gap").is_some();
    html! {
        li.warning id={ "event-" (sequence) } {
            div.what {
                b { (shortened(&event.verb)) }
                @if is_gap { span.pill.bad { "Events were lost" } }
                @if let Some(code) = event.code().filter(|code| *code >= 400) { span.pill.bad { (code) } }
                @if event.stage == "RequestReceived" { span.pill.off { "Started" } }
            }
            span.about title=(object) { (object) }
            @if let Ok(at) = event.stage_timestamp.parse::<jiff::Timestamp>() { (exact_time(at)) }
            p {
                "By " b { (shortened(&event.author())) }
                @if let Some(description) = keys.get(event.principal()) { " “" (description) "”" }
                @if let Some(address) = event.source_ips.last() { " from " (shortened(address)) }
                @if let Some(name) = event.annotation("cluster").filter(|_| cluster.is_none()) { ", cluster " (name) }
            }
            @if !note.is_empty() { p { (shortened(&note)) } }
            @if let Some(command) = cluster.and_then(|cluster| event.undo(cluster)) {
                details.more.undo open[event.verb.starts_with("delete")] {
                    summary { "Undo" }
                    (copyable(&format!("undo-{sequence}"), "the command", &command))
                    p.hint { "Without " code { "--yes" } " it only shows what it would do." }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_deletion_shows_its_key_and_its_undo_and_no_text_is_markup() {
        let event = json!({
            "auditID": "a1", "verb": "delete", "user": {"username": "key:abc"}, "responseStatus": {"code": 200}, "annotations": {"wheelhouse.dev/revision": "7"},
            "objectRef": {"resource": "deployments", "apiGroup": "apps", "namespace": "web", "name": "a"}, "sourceIPs": ["<script>"],
        });
        let found =
            Found { events: vec![serde_json::from_value(event).unwrap()], before: Some(9), keys: [("key:abc".into(), "<i>ci".into())].into() };
        let page = list(Some("shop"), &Filter { user: "a&b".into(), ..Filter::default() }, &found).into_string();
        assert!(page.contains("<b>key:abc</b> “&lt;i&gt;ci”") && !page.contains("<script>"), "{page}");
        assert!(page.contains("wheelhouse cluster restore shop --at 7 --request a1 --yes"), "{page}");
        assert!(page.contains("user=a%26b&amp;") && page.contains("before=9"), "{page}");
    }

    #[test]
    fn the_default_is_changes_by_clients_unless_a_verb_or_user_is_named() {
        let pairs = |query: &str| serde_urlencoded::from_str::<Filter>(query).unwrap().query(jiff::Timestamp::UNIX_EPOCH).map(|query| query.pairs());
        let names = |query: &str| pairs(query).unwrap().into_iter().map(|(name, _)| name).collect::<Vec<_>>().join(" ");
        assert_eq!(["user=&show=", "verb=get", "notifications=true"].map(names), ["writes clients last", "verb clients last", "notifications last"]);
        assert_eq!(["show=writes", "user=system:node:a", "show=all"].map(names), ["writes last", "user writes last", "last"]);
        assert!(pairs("until=17").is_err());
    }
}
