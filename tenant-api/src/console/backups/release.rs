//! Releasing a held cluster, after a list of what that starts.

use axum::extract::Path;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_tenant_types::{Cluster as PublicCluster, ReleasePlan, ReleaseRequest};

use crate::clusters::backups::release;
use crate::console::form::Submitted;
use crate::console::frame::ClusterPage;
use crate::console::parts::{choice, data_table, hidden, shortened, trouble};
use crate::console::session::Session;
use crate::problem::Problem;

const JOBS: [(&str, &str); 2] = [("", "Leave them suspended"), ("resume", "Resume them")];

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Fields {
    jobs: String,
}

/// Shown above every page of a held cluster.
pub fn banner(may_release: bool, cluster: &PublicCluster) -> Markup {
    html! {
        @if cluster.held {
            form.held method="get" action={ "/clusters/" (cluster.name) "/release" } {
                p { b { "This cluster is held." } " It schedules no pods, starts no Jobs and calls no webhooks until you release it." }
                @if may_release { button.small type="submit" { "Release" span.unseen { " " (cluster.name) } "…" } }
            }
        }
    }
}

pub async fn page(session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    Ok(shown(&ClusterPage::find(&session, &name).await?, &Fields::default(), None).await)
}

pub async fn submit(Path(name): Path<String>, form: Submitted<Session, Fields>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, .. } = form;
    let page = ClusterPage::find(&session, &name).await?;
    let request = ReleaseRequest { resume_jobs: fields.jobs == JOBS[1].0 };
    Ok(match release::lift_hold(&session.app, &session.caller, &page.stored, &request).await {
        Ok(cluster) => Redirect::to(&format!("/clusters/{}/backups?done=released", cluster.name())).into_response(),
        Err(problem) => shown(&page, &fields, Some(&problem)).await,
    })
}

async fn shown(page: &ClusterPage<'_>, fields: &Fields, problem: Option<&Problem>) -> Response {
    let plan = release::plan(&page.session.app, &page.session.caller, &page.stored).await;
    let name = &page.cluster.name;
    let form = html! {
        form.card.form method="post" action={ "/clusters/" (name) "/release" } {
            h2 { "Release " (name) "?" }
            p { "What starts has the Secrets of the cluster's source." }
            (hidden(&page.account.token))
            (trouble(problem, &[]))
            (page.or_unread(plan.map(|plan| list(&plan))))
            (choice("jobs", "CronJobs and unfinished Jobs that the clone has suspended", &JOBS, &fields.jobs, problem))
            div.buttons { button.primary type="submit" { "Release cluster" } a.button href={ "/clusters/" (name) "/backups" } { "Cancel" } }
        }
    };
    page.show("/backups", problem, form)
}

fn list(plan: &ReleasePlan) -> Markup {
    let rows = html! {
        @for item in &plan.items { tr { td data-label="Object" { (shortened(&item.path())) } td data-label="By default" { (item.fate(false)) } } }
    };
    html! {
        @if plan.items.is_empty() { p { "The cluster has no workloads." } } @else { (data_table("Table of objects", &["Object", "By default"], rows)) }
        @if plan.truncated { p.hint { "The cluster has more objects than are listed." } }
    }
}
