//! A cluster's Backups tab: what can be restored, how the last restore went, and links to the forms.
//!
//! Each form has its own page, because a page's token names one submission.

pub mod clone;
pub mod deleted;
pub mod namespace;
pub mod restore;

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use jiff::civil::DateTime;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use maud::{Markup, html};
use wheelhouse_base::{Moment, Point};
use wheelhouse_kinds::fleet::cluster::backup::RestorePhase;
use wheelhouse_kinds::fleet::{Cluster, conditions};

use super::cluster::shell;
use super::cluster_list::Done;
use super::form::token;
use super::layout::{Account, cluster_head, page_with};
use super::parts::{Field, done, empty, field, prose, shortened, unread_in};
use super::session::Session;
use super::stream::Fragment;
use crate::backups::past::{self, BackupStatus};
use crate::clusters::{PublicCluster, find, public};
use crate::problem::Problem;
use crate::state::App;

/// The forms: path, title, and what it does.
const ACTIONS: [(&str, &str, &str); 3] = [
    ("restore-namespace", "Restore a namespace", "Put back the objects of one namespace. You see a preview first."),
    ("clone", "Clone", "Create a new cluster from any moment. This one does not change."),
    ("restore", "Restore in place", "Return the whole cluster to a moment. Its endpoint and kubeconfigs stay valid."),
];

pub async fn page(State(app): State<App>, session: Session, Path(name): Path<String>, Query(after): Query<Done>) -> Result<Response, Problem> {
    let cluster = find(&session.caller, &name).await?;
    let status = past::status(&app, &cluster).await;
    Ok(shown(&app, &session, &cluster, None, |_, cluster| html! { (done(after.done.as_deref())) (view(cluster, &status)) }))
}

/// A page under this tab. `body` receives the token for its form.
fn shown(app: &App, session: &Session, cluster: &Cluster, problem: Option<&Problem>, body: impl FnOnce(&str, &PublicCluster) -> Markup) -> Response {
    let cluster = public(app, cluster);
    let account = Account::of(session, token(app, session));
    let body = html! { (cluster_head(&cluster, "/backups")) (body(&account.token, &cluster)) };
    page_with(problem.map_or(StatusCode::OK, |problem| problem.status), &shell(&account, &cluster, body), [])
}

fn view(cluster: &PublicCluster, status: &Result<BackupStatus, Problem>) -> Markup {
    if status.as_ref().is_ok_and(|status| !status.enabled) {
        return empty("No backups", html! { p { "This service has no archive. Ask the operator to set one up." } });
    }
    html! {
        div id="restore" role="status" { (progress(cluster)) }
        div id="backups" data-refresh="10" {
            section aria-labelledby="archive-title" {
                h2 id="archive-title" { "Archive" }
                (archive(cluster, status.as_ref().ok()))
            }
            section aria-labelledby="periods-title" {
                h2 id="periods-title" { "Periods that can be restored" }
                @match status {
                    Ok(status) => (periods(status)),
                    Err(problem) => (unread_in(cluster.state, problem)),
                }
            }
        }
        div.figures {
            @for (path, title, description) in ACTIONS {
                div.card.action {
                    p { (description) }
                    p { a.button href={ "/clusters/" (cluster.name) "/" (path) } { (title) "…" } }
                }
            }
        }
    }
}

/// The `Archived` condition. A service without an archive does not report it.
pub fn archived(cluster: &PublicCluster) -> Option<&Condition> {
    conditions::find(&cluster.conditions, conditions::ARCHIVED)
}

fn archive(cluster: &PublicCluster, status: Option<&BackupStatus>) -> Markup {
    html! {
        dl.facts {
            dt { "Archived" }
            dd {
                @match archived(cluster) {
                    Some(condition) if condition.status == "True" => { span.pill.good { "Up to date" } },
                    Some(condition) if condition.status == "False" => { span.pill.bad { "Behind" } " " (shortened(&condition.message)) },
                    Some(condition) => { span.pill.off { "Unknown" } " " (shortened(&condition.message)) },
                    None => { span.pill.off { "Not reported yet" } },
                }
            }
            @if let Some(status) = status {
                dt { "Lag" }
                dd { (format!("{:.1} s", status.lag_seconds)) span.dim { " (age of the oldest change that is not archived yet)" } }
            }
        }
    }
}

fn periods(status: &BackupStatus) -> Markup {
    if status.spans.is_empty() {
        return empty("Nothing archived yet", html! { p { "The first upload follows within seconds of the cluster's start." } });
    }
    html! {
        div.scroll tabindex="0" role="group" aria-label="Table of periods" {
            table {
                thead { tr { th scope="col" { "From" } th scope="col" { "To" } } }
                tbody {
                    @for span in status.spans.iter().rev() {
                        tr { td data-label="From" { (point(span.from)) } td data-label="To" { (point(span.to)) } }
                    }
                }
            }
        }
    }
}

/// Not a `time` element: the script would make it relative, and users copy it into the forms.
fn point(point: Point) -> Markup {
    html! { code { (Moment::Time(point.time)) } " " span.dim.nowrap { "revision " (point.revision) } }
}

/// What is in the element `restore`.
pub fn fragment(cluster: &PublicCluster) -> Option<Fragment> {
    cluster.restore.as_ref().map(|_| ("restore", progress(cluster)))
}

fn progress(cluster: &PublicCluster) -> Markup {
    let Some(restore) = &cluster.restore else { return html! {} };
    let (class, word, summary) = match restore.phase {
        RestorePhase::Running => ("busy", "Running", "The Kubernetes API refuses requests while the objects are replaced."),
        RestorePhase::Succeeded => ("good", "Succeeded", ""),
        RestorePhase::Failed => ("bad", "Failed", "Nothing was changed."),
    };
    html! {
        section.card.outcome aria-labelledby="restore-title" {
            h2 id="restore-title" { "Last restore " span.pill.(class) { (word) } }
            @if let Some(restored) = restore.restored { p { "State of " (point(restored)) } }
            @if !restore.message.is_empty() { p.message { (prose(&shortened(&restore.message))) } }
            @if !summary.is_empty() { p.hint { (summary) } }
        }
    }
}

fn moment_field(name: &str, value: &str, required: bool, problem: Option<&Problem>) -> Markup {
    let hint = "A time in UTC such as 2026-03-01 14:05:00, a time with an offset, a revision, or “latest”.";
    field(&Field { name, label: "Moment", value, hint, required, max: Some(64), ..Field::default() }, problem)
}

/// The moment as the API takes it. A time without an offset is in UTC, as the field's hint says.
fn moment_of(typed: &str) -> String {
    let typed = typed.trim();
    let lacks_offset = typed.parse::<Moment>().is_err() && typed.contains(':') && typed.parse::<DateTime>().is_ok();
    if lacks_offset { format!("{typed}Z") } else { typed.to_owned() }
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::Timestamp;

    use super::*;
    use crate::clusters::PublicRestore;

    #[test]
    fn time_without_an_offset_is_utc() {
        for typed in ["1970-01-01 00:01", " 1970-01-01T00:01:00 ", "1970-01-01 01:01:00+01:00"] {
            assert_eq!(moment_of(typed).parse(), Ok(Moment::Time(Timestamp::from_secs(60))), "{typed}");
        }
        assert_eq!(["20260301", "2026-03-01", "14:05"].map(moment_of), ["20260301", "2026-03-01", "14:05"]);
    }

    #[test]
    fn failed_restore_shows_its_cause_while_the_cluster_is_unreadable() {
        let restore = PublicRestore { id: "a".into(), phase: RestorePhase::Failed, restored: None, message: "<b> is damaged".into() };
        let page = view(&PublicCluster { restore: Some(restore), ..PublicCluster::default() }, &Err(Problem::unavailable("down"))).into_string();
        assert!(page.contains("&lt;b&gt; is damaged") && page.contains("Nothing was changed"), "{page}");
    }

    #[test]
    fn service_without_an_archive_offers_no_restore() {
        let page = view(&PublicCluster::default(), &Ok(BackupStatus::default())).into_string();
        assert!(page.contains("no archive") && !page.contains("href"), "{page}");
    }
}
