//! Changing a cluster: replicas, pod ranges, suspension, and the way to its deletion.

use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::json;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_tenant_types::Cluster as PublicCluster;

use super::backups::deleted::prospect;
use super::cluster::pod_cidrs;
use super::cluster_list::Done;
use super::form::Submitted;
use super::frame::ClusterPage;
use super::parts::{Field, card, done, field, hidden, replicas, trouble};
use super::session::Session;
use crate::clusters;
use crate::problem::Problem;

#[derive(Deserialize)]
pub struct Scale {
    #[serde(default)]
    replicas: String,
}

#[derive(Deserialize)]
pub struct PodRange {
    #[serde(default)]
    cidr: String,
}

#[derive(Deserialize)]
pub struct Suspend {
    suspended: bool,
}

#[derive(Deserialize)]
pub struct Protect {
    /// Turning protection off must be explicit.
    #[serde(default)]
    off: bool,
}

fn view(token: &str, cluster: &PublicCluster, code: Option<&str>, problem: Option<&Problem>) -> Markup {
    let base = format!("/clusters/{}", cluster.name);
    let hint = "An IPv4 range from /8 to /23 that your nodes' networks do not use. You cannot remove it later.";
    let range = Field { name: "cidr", label: "New range", hint, required: true, placeholder: Some("10.32.0.0/14"), ..Field::default() };
    html! {
        (done(code))
        (trouble(problem, &["replicas"]))
        (card("scale", "Scale", html! {
            p { "Replicas are added or removed one at a time, without downtime." }
            form method="post" action={ (base) "/scale" } {
                (hidden(token))
                (replicas(cluster.replicas, problem))
                button.primary type="submit" { "Change replicas" }
            }
        }))
        (card("kubernetes", "Kubernetes version", html! {
            p { "This cluster runs " (super::version::label(&cluster.version, cluster.version_state)) "." }
            p { a.button href={ (base) "/version" } { "Upgrade or roll back…" } }
        }))
        (card("ranges", "Pod ranges", html! {
            p { "Each node gets a /24 from the first of these that has room: " (pod_cidrs(cluster)) "." }
            form method="post" action={ (base) "/pod-cidrs" } {
                (hidden(token))
                (field(&range, problem))
                button type="submit" { "Add range" }
            }
        }))
        (card("access", "Addresses and issuer", html! {
            p { "Choose which addresses may connect, and let pods log in to clouds and Vault." }
            p { a.button href={ (base) "/access" } { "Change access…" } }
        }))
        (card("audit", "Audit policy", html! {
            p { "Choose which requests the audit log records, and whether it keeps their bodies." }
            p { a.button href={ (base) "/audit-policy" } { "Open the policy…" } }
        }))
        (card("suspend", if cluster.suspended { "Resume" } else { "Suspend" }, html! {
            @if cluster.suspended {
                p { "Resuming starts the Kubernetes API and the machines of node groups again, with the same data." }
                form method="post" action={ (base) "/suspend" } {
                    (hidden(token))
                    input type="hidden" name="suspended" value="false";
                    button type="submit" { "Resume cluster" }
                }
            } @else {
                p { (super::suspend::EFFECT) }
                p { a.button href={ (base) "/suspend" } { "Suspend cluster…" } }
            }
        }))
        (card("protection", "Deletion protection", html! {
            @if cluster.deletion_protection {
                p { "Protection is on. You cannot delete this cluster or the account." }
            } @else {
                p { "Protection is off. While it is on, you cannot delete this cluster or the account." }
            }
            form method="post" action={ (base) "/protect" } {
                (hidden(token))
                input type="hidden" name="off" value=(cluster.deletion_protection);
                button type="submit" { (if cluster.deletion_protection { "Turn off protection" } else { "Turn on protection" }) }
            }
        }))
        (card("maintenance", "Maintenance and time to live", html! {
            p { "See what the maintenance window will do and has done, or have the cluster deleted after a time." }
            p { a.button href={ (base) "/maintenance" } { "Open maintenance…" } }
        }))
        (card("named", "Settings by name", html! {
            p { "Edit the settings under the names that the CLI and the API use." }
            p { a.button href={ (base) "/named-settings" } { "Open the list…" } }
        }))
        section.card.form.grave aria-labelledby="delete-title" {
            h2 id="delete-title" { "Delete" }
            p { "Deleting removes the cluster with its data and keys. " (prospect(cluster)) }
            p { a.button.danger href={ (base) "/delete" } { "Delete this cluster…" } }
        }
    }
}

async fn shown(session: &Session, name: &str, code: Option<&str>, problem: Option<&Problem>) -> Result<Response, Problem> {
    let page = ClusterPage::find(session, name).await?;
    Ok(page.show("/settings", problem, view(&page.account.token, &page.cluster, code, problem)))
}

pub async fn page(session: Session, Path(name): Path<String>, Query(after): Query<Done>) -> Result<Response, Problem> {
    shown(&session, &name, after.done.as_deref(), None).await
}

/// Shows the settings after a change: how they are now, or with what was wrong.
async fn changed(session: &Session, name: &str, result: Result<Cluster, Problem>, done: &str) -> Result<Response, Problem> {
    match result {
        Ok(cluster) => Ok(Redirect::to(&format!("/clusters/{}/settings?done={done}", cluster.name())).into_response()),
        Err(problem) => shown(session, name, None, Some(&problem)).await,
    }
}

pub async fn scale(Path(name): Path<String>, form: Submitted<Session, Scale>) -> Result<Response, Problem> {
    let patch = json!({"replicas": form.fields.replicas.parse::<i64>().unwrap_or(-1)});
    changed(&form.holder, &name, clusters::patch_spec(&form.holder.caller, &name, patch).await, "scaled").await
}

pub async fn add_pod_cidr(Path(name): Path<String>, form: Submitted<Session, PodRange>) -> Result<Response, Problem> {
    let result = clusters::add_pod_cidr(&form.holder.caller, &name, &form.fields.cidr).await;
    changed(&form.holder, &name, result, "range-added").await
}

pub async fn suspend(Path(name): Path<String>, form: Submitted<Session, Suspend>) -> Result<Response, Problem> {
    let suspended = form.fields.suspended;
    let patch = json!({"suspended": suspended});
    let result = clusters::patch_spec(&form.holder.caller, &name, patch).await;
    changed(&form.holder, &name, result, if suspended { "suspended" } else { "resumed" }).await
}

pub async fn protect(Path(name): Path<String>, form: Submitted<Session, Protect>) -> Result<Response, Problem> {
    let result = clusters::patch_spec(&form.holder.caller, &name, json!({"deletionProtection": !form.fields.off})).await;
    changed(&form.holder, &name, result, if form.fields.off { "unprotected" } else { "protected" }).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_suspended_cluster_can_be_resumed_and_any_other_suspended() {
        let page = |suspended| {
            view("t", &PublicCluster { name: "demo".into(), suspended, replicas: 5, ..PublicCluster::default() }, None, None).into_string()
        };
        assert!(page(true).contains("Resume cluster") && page(true).contains(r#"name="suspended" value="false""#));
        assert!(page(false).contains("Suspend cluster") && page(false).contains(r#"href="/clusters/demo/suspend""#));
        assert!(!page(false).contains(r#"name="suspended""#), "suspending needs a confirmation");
        assert!(page(false).contains(r#"value="5" checked"#));
    }
}
