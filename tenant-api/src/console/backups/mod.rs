//! A cluster's Backups tab: what can be restored, how the last restore went, and links to the forms.
//!
//! Each form has its own page, because a page's token names one submission.

pub mod clone;
pub mod deleted;
mod moment;
pub mod namespace;
pub mod release;
pub mod restore;
pub mod volumes;

use axum::extract::{Path, Query};
use axum::response::Response;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use maud::{Markup, html};
use wheelhouse_base::{Point, Revision};
use wheelhouse_kinds::fleet::cluster::backup::RestorePhase;
use wheelhouse_kinds::fleet::{Role, conditions};
use wheelhouse_kinds::time::micro_time;
use wheelhouse_tenant_types::{Backup, Cluster as PublicCluster, VolumeBackups};

use self::moment::Picker;
use super::cluster_list::Done;
use super::frame::ClusterPage;
use super::parts::{data_table, done, empty, exact_time, prose, shortened, titled, unread_in};
use super::session::Session;
use super::stream::Fragment;
use crate::clusters::backups::past;
use crate::problem::Problem;

/// The forms: path, title, and what it does.
const ACTIONS: [(&str, &str, &str); 3] = [
    ("restore-namespace", "Restore a namespace", "Put back the objects of one namespace. You see a preview first."),
    ("clone", "Clone", "Create a new cluster from any moment. This one does not change."),
    ("restore", "Restore in place", "Return the whole cluster to a moment. Its endpoint and kubeconfigs stay valid."),
];

pub async fn page(session: Session, Path(name): Path<String>, Query(after): Query<Done>) -> Result<Response, Problem> {
    let mut page = ClusterPage::find(&session, &name).await?;
    let Session { app, caller, .. } = &session;
    page.cluster = crate::clusters::described(app, caller, &page.stored).await;
    let (status, copies) =
        tokio::join!(past::status(app, caller, &page.stored), crate::clusters::backups::volumes::status(app, caller, &page.stored));
    let token = (page.role >= Some(Role::Admin)).then_some(page.account.token.as_str());
    Ok(page.show("/backups", None, html! { (done(after.done.as_deref())) (view(&page.cluster, &status, &copies, token)) }))
}

/// Renders a form from its token, its cluster, the moments to pick from, and what was submitted.
type Form<F> = fn(&str, &PublicCluster, &Picker, &F, Option<&Problem>) -> Markup;

async fn form_page<F>(page: &ClusterPage<'_>, form: Form<F>, fields: &F, problem: Option<&Problem>) -> Response {
    let picker = Picker::load(&page.session.app, &page.session.caller, &page.stored).await;
    page.show("/backups", problem, form(&page.account.token, &page.cluster, &picker, fields, problem))
}

/// Only an admin has a `token`, and gets the forms.
fn view(cluster: &PublicCluster, status: &Result<Backup, Problem>, copies: &Result<VolumeBackups, Problem>, token: Option<&str>) -> Markup {
    if status.as_ref().is_ok_and(|status| !status.enabled) {
        return empty("No backups", html! { p { "This service has no archive. Ask the operator to set one up." } });
    }
    html! {
        div id="restore" role="status" { (progress(cluster)) }
        div id="backups" data-refresh="10" {
            @if let Some(source) = &cluster.cloned_from { (titled("source", "Source", clone::source(source))) }
            (volumes::unsettled(copies))
            (titled("archive", "Archive", archive(cluster, status.as_ref().ok())))
            (titled("periods", "Periods that can be restored", html! {
                @match status {
                    Ok(status) => (periods(status)),
                    Err(problem) => (unread_in(cluster.state, problem)),
                }
            }))
            (titled("volumes", "Copies of volumes", volumes::view(cluster, copies, token.is_some())))
        }
        div.figures {
            @for (path, title, description) in ACTIONS.into_iter().filter(|_| token.is_some()) {
                div.card.action {
                    p { (description) }
                    p { a.button href={ "/clusters/" (cluster.name) "/" (path) } { (title) "…" } }
                }
            }
            @if let Some(token) = token.filter(|_| copies.as_ref().is_ok_and(|copies| !copies.items.is_empty())) { (volumes::button(cluster, token)) }
        }
    }
}

/// The `Archived` condition, if the service has an archive.
pub fn archived(cluster: &PublicCluster) -> Option<&Condition> {
    conditions::archived(&cluster.conditions)
}

fn archive(cluster: &PublicCluster, status: Option<&Backup>) -> Markup {
    html! {
        dl.facts {
            dt { "Archived" }
            dd {
                @match archived(cluster) {
                    Some(condition) if condition.status == "True" => { span.pill.good { "Up to date" } },
                    Some(condition) if condition.status == "False" => { span.pill.bad { "Behind" } " " (prose(&shortened(&condition.message))) },
                    Some(condition) => { span.pill.off { "Unknown" } " " (prose(&shortened(&condition.message))) },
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

fn periods(status: &Backup) -> Markup {
    if status.spans.is_empty() {
        return empty("Nothing archived yet", html! { p { "The first upload follows within seconds of the cluster's start." } });
    }
    html! {
        (data_table("Table of periods", &["From", "To"], html! {
            @for span in status.spans.iter().rev() {
                @let [from, to] = moment::whole_seconds(span);
                tr { td data-label="From" { (revision_at(span.from.revision, from)) } td data-label="To" { (revision_at(span.to.revision, to)) } }
            }
        }))
        p.hint.footnote { "Times are in " span data-zone { "UTC" } ". While the cluster runs, moments after the newest period can be restored too." }
    }
}

fn point(point: Point) -> Markup {
    revision_at(point.revision, micro_time(point.time).0)
}

fn revision_at(revision: Revision, at: jiff::Timestamp) -> Markup {
    html! { (exact_time(at)) " " span.dim.nowrap { "revision " (revision) } }
}

/// What is in the element `restore`.
pub fn fragment(cluster: &PublicCluster) -> Option<Fragment> {
    cluster.restore.as_ref().map(|_| ("restore", progress(cluster)))
}

fn progress(cluster: &PublicCluster) -> Markup {
    let Some(restore) = &cluster.restore else { return html! {} };
    let (class, word, summary) = match restore.phase {
        RestorePhase::Running => ("busy", "Running", "The Kubernetes API refuses requests while the objects are replaced."),
        RestorePhase::Succeeded => ("good", "Succeeded", "The objects are restored. Any claim that lacks its data is listed under Claims that wait."),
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

#[cfg(test)]
mod tests {
    use wheelhouse_base::{Span, Timestamp};
    use wheelhouse_tenant_types::Restore as PublicRestore;

    use super::*;

    #[test]
    fn periods_are_shown_in_whole_seconds_with_their_revisions() {
        let [from, to] = [(2, 1_342_913), (7, 9_700_000)].map(|(revision, micros)| Point { revision, time: Timestamp::from_micros(micros) });
        let page = periods(&Backup { spans: vec![Span { from, to }], ..Backup::default() }).into_string();
        assert!(page.contains("00:00:02 UTC") && page.contains("00:00:09 UTC") && page.contains("revision 7") && !page.contains("342913"), "{page}");
    }

    #[test]
    fn failed_restore_shows_its_cause_while_the_cluster_is_unreadable() {
        let restore = PublicRestore { id: "a".into(), phase: RestorePhase::Failed, restored: None, message: "<b> is damaged".into() };
        let page = view(
            &PublicCluster { restore: Some(restore), ..PublicCluster::default() },
            &Err(Problem::unavailable("down")),
            &Ok(VolumeBackups::default()),
            Some("t"),
        )
        .into_string();
        assert!(page.contains("&lt;b&gt; is damaged") && page.contains("Nothing was changed"), "{page}");
    }

    #[test]
    fn service_without_an_archive_offers_no_restore() {
        let page = view(&PublicCluster::default(), &Ok(Backup::default()), &Ok(VolumeBackups::default()), Some("t")).into_string();
        assert!(page.contains("no archive") && !page.contains("href"), "{page}");
    }
}
