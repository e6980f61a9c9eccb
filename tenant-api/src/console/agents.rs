//! The build of each node's agent, and the button that upgrades them.

use axum::extract::Path;
use axum::response::{Redirect, Response};
use maud::{Markup, html};
use wheelhouse_kinds::fleet::Role;
use wheelhouse_tenant_types::{AgentState, Agents, UpgradePhase};

use super::form::Submitted;
use super::frame::ClusterPage;
use super::parts::{data_table, hidden, notice, shortened, warnings};
use super::session::Session;
use super::sign_in::Nothing;
use crate::clusters::find;
use crate::nodes::agents;
use crate::problem::Problem;

/// `token` is `None` for those who may not upgrade.
fn view(cluster: &str, agents: &Agents, token: Option<&str>) -> Markup {
    let failure = agents.upgrade.as_ref().filter(|upgrade| upgrade.phase == UpgradePhase::Failed);
    html! {
        @if agents.is_upgrading() { (notice("An upgrade is running. Reload this page to follow it.")) }
        @if let Some(upgrade) = failure { (warnings(&[format!("The last upgrade failed: {}", shortened(&upgrade.message))])) }
        section aria-labelledby="agents-title" {
            div.title {
                h2 id="agents-title" { "Agents" }
                @if let Some(token) = token.filter(|_| !agents.is_upgrading()) {
                    form method="post" action={ "/clusters/" (cluster) "/agents" } { (hidden(token)) button type="submit" { "Upgrade agents" } }
                }
            }
            p { (agents.summary()) ". An upgrade tries one node first, and containers keep running." }
            (data_table("Table of agents", &["Node", "State", "Agent"], html! {
                @for node in &agents.nodes {
                    tr {
                        th scope="row" { (node.name) }
                        td.state {
                            span class=(if node.state == AgentState::Current { "pill good" } else { "pill off" }) { (node.state.as_str()) }
                            @if !node.message.is_empty() { p.hint { (node.message) } }
                        }
                        td data-label="Agent" { (node.version) }
                    }
                }
            }))
        }
    }
}

pub async fn page(session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    let agents = agents::read(&session.app, &session.caller, &page.stored).await;
    Ok(page.show("/nodes", None, page.or_unread(agents.map(|agents| view(&name, &agents, page.token_for(Role::Admin))))))
}

pub async fn submit(Path(name): Path<String>, form: Submitted<Session, Nothing>) -> Result<Redirect, Problem> {
    let cluster = find(&form.holder.caller, &name).await?;
    agents::upgrade(&form.holder.app, &form.holder.caller, &cluster, None).await?;
    Ok(Redirect::to(&format!("/clusters/{}/agents", cluster.name())))
}
