//! The build of each node's agent, and the button that upgrades them.

use axum::extract::{Path, State};
use axum::response::{Redirect, Response};
use maud::{Markup, html};
use wheelhouse_kinds::fleet::Role;
use wheelhouse_tenant_types::{AgentState, Agents, UpgradePhase};

use super::cluster::shell;
use super::form::{Submitted, token};
use super::layout::{self, Account, cluster_head_for};
use super::parts::{hidden, notice, shortened, unread_in, warnings};
use super::session::Session;
use super::sign_in::Nothing;
use crate::clusters::{find, public};
use crate::nodes::agents;
use crate::problem::Problem;
use crate::state::App;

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
            div.scroll tabindex="0" role="group" aria-label="Table of agents" {
                table {
                    thead { tr { th scope="col" { "Node" } th scope="col" { "State" } th scope="col" { "Agent" } } }
                    tbody {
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
                    }
                }
            }
        }
    }
}

pub async fn page(State(app): State<App>, session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    let cluster = find(&session.caller, &name).await?;
    let agents = agents::read(&app, &session.caller, &cluster).await;
    let cluster = public(&app, &cluster);
    let account = Account::of(&session, token(&app, &session));
    let role = session.caller.role_on(&name);
    let content = match &agents {
        Ok(agents) => view(&cluster.name, agents, (role >= Some(Role::Admin)).then_some(account.token.as_str())),
        Err(problem) => unread_in(cluster.state, problem),
    };
    Ok(layout::page(&shell(&account, &cluster, html! { (cluster_head_for(role, &cluster, "/nodes")) (content) })))
}

pub async fn submit(State(app): State<App>, Path(name): Path<String>, form: Submitted<Session, Nothing>) -> Result<Redirect, Problem> {
    let cluster = find(&form.holder.caller, &name).await?;
    agents::upgrade(&app, &form.holder.caller, &cluster, None).await?;
    Ok(Redirect::to(&format!("/clusters/{}/agents", cluster.name())))
}
