//! What the next maintenance window will do and what the last one did, and a cluster's time to live.

use axum::extract::Path;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::cluster::settings::SettingType;
use wheelhouse_kinds::fleet::{Cluster, Role};
use wheelhouse_tenant_types::{Maintenance, MaintenanceRun, TaskState};

use super::form::Submitted;
use super::frame::ClusterPage;
use super::parts::{Field, card, data_table, field, hidden, prose, time, trouble};
use super::session::Session;
use crate::clusters::expiry;
use crate::maintenance;
use crate::problem::Problem;

#[derive(Deserialize)]
pub struct Extend {
    #[serde(default, rename = "ttlSeconds")]
    ttl: String,
}

/// The seconds of a typed duration such as `2h`. `None` if nothing was typed.
pub(super) fn typed_seconds(name: &str, text: &str) -> Result<Option<u64>, Problem> {
    let given = Some(text.trim()).filter(|text| !text.is_empty());
    let ttl = given.map(std::time::Duration::parse).transpose().map_err(|expected| Problem::invalid(name, format!("must be {expected}")))?;
    Ok(ttl.map(|ttl| ttl.as_secs()))
}

/// The input for a time to live.
pub(super) fn ttl_field(name: &str, label: &str, hint: &str, value: &str, problem: Option<&Problem>) -> Markup {
    field(&Field { name, label, hint, value, placeholder: Some("8h"), ..Field::default() }, problem)
}

/// On every page of a cluster that expires.
pub(super) fn banner(cluster: &Cluster) -> Markup {
    let expires = cluster.expires_at().filter(|_| !cluster.spec.deletion_protection && !cluster.is_deleting());
    html! {
        @if let Some(at) = expires {
            p.notice role="status" {
                "This cluster expires " (time(&wheelhouse_base::rfc3339(at))) ", and is then deleted with all its volumes. "
                a href={ "/clusters/" (cluster.name()) "/maintenance" } { "Extend it" }
            }
        }
    }
}

fn run(id: &str, title: &str, run: &MaintenanceRun) -> Markup {
    let class = |state| match state {
        TaskState::Done => "pill good",
        TaskState::Failed => "pill bad",
        _ => "pill off",
    };
    html! {
        section aria-labelledby={ (id) "-title" } {
            h2 id={ (id) "-title" } { (title) }
            p { "Opens: " (time(&run.opens_at)) ". Tasks start: " (time(&run.starts_at)) ". Closes: " (time(&run.closes_at)) "." }
            @if run.tasks.is_empty() {
                p { "Nothing is turned on. Set " code { "autoUpgrade" } " or " code { "machineMaxAge" } "." }
            } @else {
                (data_table(&format!("Table of tasks: {title}"), &["Task", "State", "Details"], html! {
                    @for task in &run.tasks {
                        tr {
                            th scope="row" { (task.name.as_str()) }
                            td.state { span class=(class(task.state)) { (task.state.as_str()) } }
                            td data-label="Details" { (prose(&task.message)) }
                        }
                    }
                }))
            }
        }
    }
}

/// `token` is `None` for those who may change nothing.
fn view(cluster: &str, shown: &Maintenance, token: Option<&str>, problem: Option<&Problem>) -> Markup {
    let hint = "Counted from now, from 1m to 30d. The cluster is then deleted with all its volumes.";
    html! {
        (trouble(problem, &["ttlSeconds"]))
        (card("window", "Maintenance window", html! {
            @match &shown.window {
                Some(window) => p { "The window is " (window) "." @if let Some(until) = &shown.paused_until { " Its pause ends " (time(until)) "." } },
                None => p { "This cluster has no window, so its agents, version and machines change only when you ask." },
            }
            @if token.is_some() { p { a.button href={ "/clusters/" (cluster) "/named-settings" } { "Change or pause it…" } } }
        }))
        @if let Some(next) = &shown.next { (run("next", "Next window", next)) }
        @if let Some(last) = &shown.last { (run("last", "Open or last window", last)) }
        @if let Some(token) = token {
            (card("ttl", "Time to live", html! {
                form method="post" action={ "/clusters/" (cluster) "/extend" } {
                    (hidden(token))
                    (ttl_field("ttlSeconds", "New time to live", hint, "", problem))
                    button type="submit" { "Set time to live" }
                }
            }))
        }
    }
}

async fn shown(page: &ClusterPage<'_>, problem: Option<&Problem>) -> Result<Response, Problem> {
    let read = maintenance::read(&page.session.app, &page.session.caller, &page.stored).await?;
    Ok(page.show("/settings", problem, view(&page.cluster.name, &read, page.token_for(Role::Admin), problem)))
}

pub async fn page(session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    shown(&ClusterPage::find(&session, &name).await?, None).await
}

pub async fn extend(Path(name): Path<String>, form: Submitted<Session, Extend>) -> Result<Response, Problem> {
    let (page, Session { app, caller, .. }) = (ClusterPage::find(&form.holder, &name).await?, &form.holder);
    let extended = async { expiry::extend(app, caller, &page.stored, typed_seconds("ttlSeconds", &form.fields.ttl)?.unwrap_or(0)).await };
    match extended.await {
        Ok(_) => Ok(Redirect::to(&format!("/clusters/{}/maintenance", page.cluster.name)).into_response()),
        Err(problem) => shown(&page, Some(&problem)).await,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_nodes_message_stays_text_and_a_viewer_gets_no_form() {
        let last = json!({"tasks": [{"name": "agents", "state": "Failed", "message": "node <b>a</b>: exited"}]});
        let shown: Maintenance = serde_json::from_value(json!({"window": "daily 02:00-06:00 UTC", "last": last})).unwrap();
        let text = view("shop", &shown, None, None).into_string();
        assert!(text.contains("node &lt;b&gt;a") && text.contains(">Failed<") && !text.contains("<form"), "{text}");
    }
}
