//! Who reaches a cluster and who can trust its pods: the allowed addresses and the public issuer.

use axum::extract::{Path, Query};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::{Cluster, Role};
use wheelhouse_tenant_types::{Cluster as PublicCluster, ClusterPatch};

use super::cluster_list::Done;
use super::form::Submitted;
use super::frame::ClusterPage;
use super::parts::{Field, card, confirmed, copyable, done, field, hidden, prose, trouble};
use super::session::Session;
use super::sign_in::Nothing;
use crate::clusters::{self, issuer};
use crate::problem::Problem;

#[derive(Deserialize)]
pub struct Addresses {
    /// Separated by commas or spaces.
    #[serde(default, rename = "allowedAddresses")]
    list: String,
    #[serde(default)]
    force: bool,
}

#[derive(Deserialize)]
pub struct Switch {
    /// Turning the issuer on must be explicit.
    #[serde(default)]
    on: bool,
}

/// What the page shows besides the cluster.
#[derive(Default)]
struct Page<'a> {
    token: &'a str,
    is_owner: bool,
    has_issuer: bool,
    done: Option<&'a str>,
    problem: Option<&'a Problem>,
    /// The list that was refused.
    typed: Option<&'a str>,
}

fn view(cluster: &PublicCluster, page: &Page<'_>) -> Markup {
    html! {
        (done(page.done))
        (trouble(page.problem, &["allowedAddresses"]))
        (address_section(cluster, page))
        (issuer_section(cluster, page))
    }
}

fn address_section(cluster: &PublicCluster, page: &Page<'_>) -> Markup {
    let current = cluster.allowed_addresses.join(", ");
    let hint =
        "Up to 64 IP addresses or CIDRs, separated by commas. Include your own, and those of machines that you join yourself. Empty allows all.";
    let list = Field { name: "allowedAddresses", label: "Addresses", value: page.typed.unwrap_or(&current), hint, ..Field::default() };
    let may_force = page.typed.is_some() && page.problem.is_some_and(|problem| problem.status == StatusCode::CONFLICT);
    let body = html! {
        @if current.is_empty() {
            p { "Every address may connect to this cluster." }
        } @else {
            p { "Only the machines of node groups and these addresses may connect: " (current) "." }
        }
        @if page.is_owner {
            form method="post" action={ "/clusters/" (cluster.name) "/access/addresses" } {
                (hidden(page.token))
                (field(&list, page.problem))
                div.buttons {
                    button.primary type="submit" { "Save addresses" }
                    @if may_force { button.danger type="submit" name="force" value="true" { "Save anyway" } }
                }
            }
        } @else {
            p { "Only an owner can change this." }
        }
    };
    card("addresses", "Allowed addresses", body)
}

fn issuer_section(cluster: &PublicCluster, page: &Page<'_>) -> Markup {
    let base = format!("/clusters/{}/access", cluster.name);
    let body = html! {
        @if cluster.public_issuer {
            p { "Give this URL to AWS, Google, Azure or Vault, so that they can verify the tokens of this cluster's pods." }
            (copyable("issuer-url", "Issuer URL", &cluster.issuer))
            @if cluster.issuer_rotation.is_empty() {
                form method="post" action={ (base) "/rotate" } { (hidden(page.token)) button type="submit" { "Rotate the signing key" } }
            } @else {
                p { "The key is being rotated: " (prose(&cluster.issuer_rotation)) "." }
            }
            (confirmed("Turn off", "the public issuer", "Pods can no longer log in outside the cluster.", &format!("{base}/issuer"), page.token))
        } @else if page.has_issuer {
            p { "With a public issuer, pods can log in to clouds and Vault without a stored key. New tokens get another issuer; no pod restarts." }
            form method="post" action={ (base) "/issuer" } {
                (hidden(page.token))
                input type="hidden" name="on" value="true";
                button type="submit" { "Turn on the public issuer" }
            }
        } @else {
            p { "The operator of this service has not set up a public issuer." }
        }
    };
    card("issuer", "Public issuer", body)
}

async fn shown(session: &Session, name: &str, page: Page<'_>) -> Result<Response, Problem> {
    let frame = ClusterPage::find(session, name).await?;
    let page = Page { token: &frame.account.token, is_owner: frame.role == Some(Role::Owner), has_issuer: session.app.issuer_url.is_some(), ..page };
    Ok(frame.show("/settings", page.problem, view(&frame.cluster, &page)))
}

pub async fn page(session: Session, Path(name): Path<String>, Query(after): Query<Done>) -> Result<Response, Problem> {
    shown(&session, &name, Page { done: after.done.as_deref(), ..Page::default() }).await
}

/// Leads back to the page, or shows it with what was wrong.
async fn answer(session: &Session, name: &str, changed: Result<Cluster, Problem>, typed: Option<&str>) -> Result<Response, Problem> {
    match changed {
        Ok(cluster) => Ok(Redirect::to(&format!("/clusters/{}/access?done=access-changed", cluster.name())).into_response()),
        Err(problem) => shown(session, name, Page { problem: Some(&problem), typed, ..Page::default() }).await,
    }
}

pub async fn set_addresses(Path(name): Path<String>, form: Submitted<Session, Addresses>) -> Result<Response, Problem> {
    let list = form.fields.list.replace(',', " ").split_whitespace().map(str::to_owned).collect();
    let patch = ClusterPatch { allowed_addresses: Some(list), force: Some(form.fields.force), ..ClusterPatch::default() };
    let changed = clusters::apply_patch(&form.holder.app, &form.holder.caller, &name, patch).await;
    answer(&form.holder, &name, changed, Some(&form.fields.list)).await
}

pub async fn set_issuer(Path(name): Path<String>, form: Submitted<Session, Switch>) -> Result<Response, Problem> {
    let patch = ClusterPatch { public_issuer: Some(form.fields.on), ..ClusterPatch::default() };
    let changed = clusters::apply_patch(&form.holder.app, &form.holder.caller, &name, patch).await;
    answer(&form.holder, &name, changed, None).await
}

pub async fn rotate(Path(name): Path<String>, form: Submitted<Session, Nothing>) -> Result<Response, Problem> {
    let changed = issuer::start_rotation(&form.holder.caller, &name).await;
    answer(&form.holder, &name, changed, None).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_owner_gets_the_form_and_can_force_a_refused_list() {
        let cluster = PublicCluster { allowed_addresses: vec!["192.0.2.0/24".into()], ..PublicCluster::default() };
        let shown = |page: Page<'_>| view(&cluster, &page).into_string();
        assert!(shown(Page::default()).contains("192.0.2.0/24") && !shown(Page::default()).contains("Save addresses"));
        assert!(!shown(Page { is_owner: true, ..Page::default() }).contains("Save anyway"));
        let conflict = Problem::conflict("the list would shut out connected nodes");
        let refused = shown(Page { is_owner: true, problem: Some(&conflict), typed: Some("10.0.0.1"), ..Page::default() });
        assert!(refused.contains("Save anyway") && refused.contains(r#"value="10.0.0.1""#), "{refused}");
    }

    #[test]
    fn issuer_can_be_rotated_only_while_it_is_on_and_at_rest() {
        let shown = |public_issuer, rotation: &str| {
            let cluster = PublicCluster { public_issuer, issuer_rotation: rotation.into(), ..PublicCluster::default() };
            view(&cluster, &Page { has_issuer: true, ..Page::default() }).into_string()
        };
        assert_eq!([shown(true, ""), shown(true, "busy"), shown(false, "")].map(|page| page.contains("/access/rotate")), [true, false, false]);
        assert!(shown(false, "").contains("Turn on the public issuer"));
    }
}
