//! Recently deleted clusters, and the form that undeletes one.

use axum::extract::Query;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::cluster::backup::UNDELETE_WINDOW;
use wheelhouse_kinds::fleet::{Grants, Role};
use wheelhouse_tenant_types::{Cluster as PublicCluster, DeletedCluster as PublicDeleted, Items, PageQuery};

use super::archived;
use crate::clusters::backups::deleted;
use crate::console::form::Submitted;
use crate::console::parts::{ACTIONS, Field, data_table, empty, field, hidden, more, time, trouble, unread};
use crate::console::session::Session;
use crate::pages::Page;
use crate::problem::Problem;

const LIST: &str = "/deleted-clusters";

/// Rows below the list of clusters, which reloads itself every few seconds.
const LATEST: u32 = 5;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Fields {
    id: String,
    name: String,
}

/// Says whether deleting this cluster can be undone.
pub fn prospect(cluster: &PublicCluster) -> String {
    let days = UNDELETE_WINDOW.as_secs() / 86_400;
    match archived(cluster) {
        None => "It cannot be undone.".to_owned(),
        Some(condition) if condition.status == "True" => format!("You can undelete it for {days} days."),
        Some(_) => format!("You can undelete it for {days} days, but its archive is not up to date, so recent changes may be lost."),
    }
}

/// The few that the list of clusters shows.
pub async fn latest(session: &Session) -> Result<Items<PublicDeleted>, Problem> {
    let page = Page::from(PageQuery { limit: Some(LATEST), ..PageQuery::default() });
    deleted::visible(&session.app, &session.caller, Some(&page)).await
}

/// The section below the list of clusters. Empty if there is nothing to undelete.
pub fn section(deleted: &Result<Items<PublicDeleted>, Problem>, grants: &Grants) -> Markup {
    html! {
        @if !deleted.as_ref().is_ok_and(|deleted| deleted.items.is_empty()) {
            section.deleted aria-labelledby="deleted-title" {
                h2 id="deleted-title" { "Recently deleted" }
                @match deleted {
                    Ok(deleted) => {
                        (table(&deleted.items, grants))
                        @if deleted.next.is_some() { p.paging { a href=(LIST) { "All deleted clusters" } } }
                    },
                    Err(problem) => (unread(problem)),
                }
            }
        }
    }
}

/// The page with all deleted clusters.
pub async fn list(session: Session, Query(query): Query<Page>) -> Result<Response, Problem> {
    let (deleted, account) = (deleted::visible(&session.app, &session.caller, Some(&query)).await?, session.account());
    let body = html! {
        nav.crumbs aria-label="Breadcrumb" { a href="/clusters" { "Clusters" } span aria-hidden="true" { "/" } span { "Deleted" } }
        h1 { "Deleted clusters" }
        @if deleted.items.is_empty() {
            (empty("No deleted clusters", html! { p { "A deleted cluster is listed here for as long as it can be undeleted." } }))
        } @else {
            (table(&deleted.items, &account.grants))
        }
        (more(LIST, deleted.next.as_deref()))
    };
    Ok(account.page("Deleted clusters", "/clusters", None, body))
}

fn table(deleted: &[PublicDeleted], grants: &Grants) -> Markup {
    let rows = html! {
        @for cluster in deleted {
            tr {
                th scope="row" { (cluster.name) }
                td data-label="ID" { code { (cluster.id) } }
                td data-label="Deleted" { (time(&cluster.deleted_at)) }
                td data-label="Expires" { (time(&cluster.expires_at)) }
                td.actions {
                    @if grants.on_cluster(&cluster.name) >= Some(Role::Admin) {
                        a.button.small href={ "/undelete?id=" (cluster.id) } { "Undelete…" span.unseen { " " (cluster.name) } }
                    }
                }
            }
        }
    };
    data_table("Table of deleted clusters", &["Name", "ID", "Deleted", "Expires", ACTIONS], rows)
}

fn view(token: &str, deleted: &PublicDeleted, name: &str, problem: Option<&Problem>) -> Markup {
    let hint = "Choose another one if a newer cluster has this name.";
    let name = Field { name: "name", label: "Name", value: name, hint, required: true, max: Some(253), ..Field::default() };
    html! {
        nav.crumbs aria-label="Breadcrumb" { a href="/clusters" { "Clusters" } span aria-hidden="true" { "/" } span { "Undelete" } }
        h1 { "Undelete " (deleted.name) }
        form.card.form method="post" action="/undelete" {
            p { "The cluster returns with its objects and keys, so its kubeconfigs work again. Its node groups do not return." }
            (hidden(token))
            input type="hidden" name="id" value=(deleted.id);
            (trouble(problem, &["name"]))
            (field(&name, problem))
            div.buttons { button.primary type="submit" { "Undelete cluster" } a.button href="/clusters" { "Cancel" } }
        }
    }
}

async fn shown(session: &Session, fields: &Fields, problem: Option<Problem>) -> Result<Response, Problem> {
    let Some(deleted) = deleted::visible(&session.app, &session.caller, None).await?.items.into_iter().find(|deleted| deleted.id == fields.id) else {
        return Err(problem.unwrap_or_else(|| Problem::not_found("deleted cluster", &fields.id)));
    };
    let account = session.account();
    let name = if problem.is_some() { &fields.name } else { &deleted.name };
    let body = view(&account.token, &deleted, name, problem.as_ref());
    Ok(account.page("Undelete a cluster", "/clusters", problem.as_ref(), body))
}

pub async fn page(session: Session, Query(fields): Query<Fields>) -> Result<Response, Problem> {
    shown(&session, &fields, None).await
}

pub async fn submit(form: Submitted<Session, Fields>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, once } = form;
    let name = Some(fields.name.trim()).filter(|name| !name.is_empty());
    match deleted::bring_back(&session.app, &session.caller, &fields.id, name, &once.idempotency()).await {
        Ok(cluster) => Ok(Redirect::to(&format!("/clusters/{}/backups", cluster.name())).into_response()),
        Err(problem) => shown(&session, &fields, Some(problem)).await,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn section_links_to_the_list_only_if_it_leaves_clusters_out() {
        let has_link = |next: Option<&str>| {
            let deleted = Items { items: vec![PublicDeleted::default()], next: next.map(str::to_owned) };
            section(&Ok(deleted), &Grants(Vec::new())).into_string().contains(LIST)
        };
        assert_eq!([has_link(None), has_link(Some("token"))], [false, true]);
    }

    #[test]
    fn undelete_is_promised_only_with_an_archive() {
        let with = |status| {
            let condition = json!({"type": "Archived", "status": status, "reason": "", "message": "", "lastTransitionTime": "2026-12-01T00:00:00Z"});
            prospect(&PublicCluster { conditions: vec![serde_json::from_value(condition).expect("a condition")], ..PublicCluster::default() })
        };
        assert_eq!(prospect(&PublicCluster::default()), "It cannot be undone.");
        assert_eq!(with("True"), "You can undelete it for 7 days.");
        assert!(with("False").contains("recent changes may be lost"));
    }
}
