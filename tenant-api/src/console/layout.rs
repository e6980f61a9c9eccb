//! The frame of every page.

use axum::http::header::{CONTENT_TYPE, SET_COOKIE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use maud::{DOCTYPE, Markup, PreEscaped, html};
use wheelhouse_kinds::fleet::{Grants, Role};
use wheelhouse_tenant_types::Cluster as PublicCluster;

use super::assets;
use super::parts::{hidden, pill};
use super::session::Session;

/// Who is signed in, for the top of the page.
#[derive(Clone, Debug, Default)]
pub struct Account {
    pub name: String,
    /// What the tokens of the page's forms are made from.
    pub token: String,
    /// Decides which links and controls are shown. The routes check roles themselves.
    pub grants: Grants,
}

impl Account {
    pub fn of(session: &Session, token: String) -> Self {
        let caller = &session.caller;
        let name = if caller.stored_key().is_login() { caller.user() } else { &caller.tenant.spec.display_name };
        Self { name: name.to_owned(), token, grants: caller.grants().clone() }
    }
}

/// A page without its frame.
#[derive(Default)]
pub struct Shell<'a> {
    /// Goes before the product's name in the window's title.
    pub title: &'a str,
    pub account: Option<&'a Account>,
    /// The path of the entry of the main navigation that the page belongs to.
    pub section: &'a str,
    /// Where the changes of this page come from.
    pub live: Option<String>,
    pub body: Markup,
}

/// Entries of the main navigation.
const SECTIONS: [(&str, &str); 6] = [
    ("/clusters", "Clusters"),
    ("/notifications", "Notifications"),
    ("/usage", "Usage"),
    ("/audit", "Audit"),
    ("/api-keys", "API keys"),
    ("/members", "Members"),
];

/// The entries of the main navigation that `grants` can open.
pub fn sections(grants: &Grants) -> impl Iterator<Item = (&'static str, &'static str)> {
    SECTIONS.into_iter().filter(move |(path, _)| match *path {
        "/clusters" => true,
        "/notifications" | "/usage" => grants.highest() >= Some(Role::Viewer),
        _ => grants.on_account() >= Some(Role::Auditor),
    })
}

/// Pages of one cluster: what follows its own path, and how it is called.
const TABS: [(&str, &str); 10] = [
    ("", "Overview"),
    ("/workloads", "Workloads"),
    ("/services", "Services"),
    ("/nodes", "Nodes"),
    ("/events", "Events"),
    ("/audit", "Audit"),
    ("/kubeconfigs", "Kubeconfigs"),
    ("/node-tokens", "Node tokens"),
    ("/backups", "Backups"),
    ("/settings", "Settings"),
];

/// The pages of a cluster that `role` can open.
pub fn tabs(role: Option<Role>) -> impl Iterator<Item = (&'static str, &'static str)> {
    TABS.into_iter().filter(move |(path, _)| match *path {
        "/kubeconfigs" => role.is_some(),
        "/audit" => role >= Some(Role::Auditor),
        "" | "/workloads" | "/services" | "/nodes" | "/events" | "/backups" => role >= Some(Role::Viewer),
        _ => role >= Some(Role::Admin),
    })
}

/// The service's mark: a ship's wheel.
const WHEEL: &str = include_str!("assets/icon.svg");

/// The whole page.
pub fn document(shell: &Shell<'_>) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (shell.title) " · Wheelhouse" }
                link rel="icon" type="image/svg+xml" href=(assets::url("icon.svg"));
                link rel="stylesheet" href=(assets::url("console.css"));
                link rel="stylesheet" href=(assets::url("views.css"));
                script src=(assets::url("console.js")) defer {}
            }
            body data-live=[shell.live.as_deref()] {
                a.skip href="#main" { "Skip to the content" }
                header.top {
                    div.bar {
                        a.brand href="/" { (PreEscaped(WHEEL)) span { "Wheelhouse" } }
                        @if let Some(account) = shell.account {
                            nav aria-label="Main" {
                                @for (path, name) in sections(&account.grants) {
                                    a href=(path) aria-current=[(path == shell.section).then_some("true")] { (name) }
                                }
                            }
                            form.search role="search" action="/search" {
                                input id="search" type="search" name="q" placeholder="Search" aria-label="Search" autocomplete="off";
                                kbd aria-hidden="true" { "/" }
                            }
                            div.account {
                                a href="/cli" { "CLI" }
                                span.who { (account.name) }
                                form method="post" action="/sign-out" { (hidden(&account.token)) button.quiet type="submit" { "Sign out" } }
                            }
                        }
                    }
                }
                main id="main" tabindex="-1" { (shell.body) }
            }
        }
    }
}

/// The head of a cluster's page: where one is, the cluster's state, and its other pages. `tab` is one of [`tabs`].
pub fn cluster_head_for(role: Option<Role>, cluster: &PublicCluster, tab: &str) -> Markup {
    let base = format!("/clusters/{}", cluster.name);
    html! {
        div.title.head {
            h1 { (cluster.name) }
            div id="state" role="status" { (state(cluster)) }
            @if tab != "/kubeconfigs" { a.button.primary href={ (base) "/kubeconfigs" } { "Connect" } }
        }
        nav.tabs aria-label="Cluster" {
            @for (path, name) in tabs(role) {
                a href={ (base) (path) } aria-current=[(path == tab).then_some("page")] { (name) }
            }
        }
    }
}

/// What is in the element `state`.
pub fn state(cluster: &PublicCluster) -> Markup {
    if super::cluster::is_degraded(cluster) {
        html! { span.pill.busy { "Degraded" } }
    } else {
        pill(cluster.state)
    }
}

/// A page as an answer.
pub fn page(shell: &Shell<'_>) -> Response {
    page_with(StatusCode::OK, shell, [])
}

/// With another status, and cookies to set.
pub fn page_with(status: StatusCode, shell: &Shell<'_>, cookies: impl IntoIterator<Item = HeaderValue>) -> Response {
    let mut response = (status, document(shell).into_string()).into_response();
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8"));
    for cookie in cookies {
        response.headers_mut().append(SET_COOKIE, cookie);
    }
    response
}
