//! A cluster's Kubernetes version: its state, the check, the upgrade and the rollback.
//!
//! The page runs a check only when a link asks for one, because a check reads the whole cluster. Its form names the version that was checked.

use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_tenant_types::{Cluster as PublicCluster, Finding, Severity, UpgradePhase, UpgradeRequest, UpgradeResult, Version, VersionState};

use super::form::Submitted;
use super::frame::ClusterPage;
use super::parts::{Field, data_table, field, hidden, prose, shortened, time, titled, trouble};
use super::session::Session;
use super::stream::Fragment;
use crate::clusters::upgrades::{self, Way};
use crate::idempotency::Idempotency;
use crate::problem::Problem;
use crate::versions;

#[derive(Deserialize)]
pub struct Asked {
    check: Option<Way>,
}

#[derive(Deserialize)]
pub struct Order {
    way: Option<Way>,
    #[serde(default)]
    to: String,
    #[serde(default)]
    force: bool,
    #[serde(default)]
    confirmation: String,
}

pub async fn page(session: Session, Path(name): Path<String>, Query(asked): Query<Asked>) -> Result<Response, Problem> {
    shown(&ClusterPage::find(&session, &name).await?, asked.check, None).await
}

pub async fn submit(Path(name): Path<String>, form: Submitted<Session, Order>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields: Order { way, to, force, confirmation }, once } = form;
    let page = ClusterPage::find(&session, &name).await?;
    let cluster = &page.stored;
    let way = way.ok_or_else(|| Problem::invalid("way", "must be upgrade or rollback"))?;
    let ordered = if force && confirmation.trim() != cluster.name() {
        Err(Problem::invalid("confirmation", format!("must be the cluster's name, {}", cluster.name())))
    } else {
        let request = UpgradeRequest { to: Some(to), force, dry_run: false };
        upgrades::run(&session.app, &session.caller, cluster.clone(), way, &request, &once.idempotency()).await
    };
    match ordered {
        Ok(_) => Ok(Redirect::to(&format!("/clusters/{}/version", cluster.name())).into_response()),
        Err(problem) => shown(&page, Some(way), Some(problem)).await,
    }
}

async fn shown(page: &ClusterPage<'_>, way: Option<Way>, mut problem: Option<Problem>) -> Result<Response, Problem> {
    let Session { app, caller, .. } = page.session;
    let offered = versions::described(app);
    let mut check = None;
    if let Some(way) = way {
        let request = UpgradeRequest { dry_run: true, ..UpgradeRequest::default() };
        match upgrades::run(app, caller, page.stored.clone(), way, &request, &Idempotency::default()).await {
            Ok(result) => check = Some((way, result)),
            Err(refusal) => problem = problem.or(Some(refusal)),
        }
    }
    let fields: &[&str] = if check.as_ref().is_some_and(|(_, result)| result.blocked) { &["confirmation"] } else { &[] };
    let body = html! {
        (trouble(problem.as_ref(), fields))
        @if let Some((way, result)) = &check { (check_view(&page.account.token, *way, result, problem.as_ref())) }
        div id="version-status" role="status" { (status(&page.cluster)) }
        (table(&offered))
    };
    Ok(page.show("/settings", problem.as_ref(), body))
}

/// A version with its state, unless that is simply supported.
pub fn label(version: &str, state: VersionState) -> String {
    if state == VersionState::Supported { version.to_owned() } else { format!("{version} ({state})") }
}

/// What is in the element `version-status`.
pub fn fragment(cluster: &PublicCluster) -> Option<Fragment> {
    cluster.upgrade.as_ref().map(|_| ("version-status", status(cluster)))
}

fn status(cluster: &PublicCluster) -> Markup {
    let path = format!("/clusters/{}/version", cluster.name);
    let is_running = cluster.upgrade.as_ref().is_some_and(|order| order.phase == UpgradePhase::Running);
    html! {
        section.card.outcome aria-labelledby="version-title" {
            h2 id="version-title" { "Kubernetes " (label(&cluster.version, cluster.version_state)) }
            @if let Some(order) = &cluster.upgrade {
                @let class = match order.phase { UpgradePhase::Succeeded => "good", UpgradePhase::Failed => "bad", _ => "busy" };
                p { "Last " (order.noun()) ": " (order.from) " to " (order.to) " " span.pill.(class) { (order.phase.as_str()) } }
                @if !order.message.is_empty() { p.message { (prose(&shortened(&order.message))) } }
            }
            @if let Some(until) = &cluster.rollback_until { p { "You can roll back until " (time(until)) "." } }
            @if !is_running {
                div.buttons {
                    a.button href={ (path) "?check=upgrade" } { "Check an upgrade…" }
                    @if cluster.rollback_until.is_some() { a.button href={ (path) "?check=rollback" } { "Check a rollback…" } }
                }
            }
        }
    }
}

fn check_view(token: &str, way: Way, result: &UpgradeResult, problem: Option<&Problem>) -> Markup {
    let (name, to) = (&result.cluster.name, &result.to);
    let (verb, value) = if way == Way::Upgrade { ("Upgrade", "upgrade") } else { ("Roll back", "rollback") };
    let can_order = !result.findings.iter().any(|finding| finding.severity == Severity::AlwaysBlocks);
    let prompt = format!("Type {name} to go ahead despite the findings");
    let confirmation = Field { name: "confirmation", label: &prompt, required: true, pattern: Some(name), ..Field::default() };
    html! {
        form.card.outcome.grave[result.blocked] method="post" action={ "/clusters/" (name) "/version" } {
            h2 { (verb) " from " (result.from) " to " (to) "?" }
            @if result.findings.is_empty() { p { "The check found nothing in the way." } } @else { (findings(&result.findings)) }
            @if way == Way::Upgrade {
                p { "The Kubernetes API keeps serving, and pods keep running. You can roll back for 7 days." }
            }
            @if !can_order {
                p { b { "Resolve the findings that always block, and check again." } }
            } @else {
                @if result.deletes_objects { p { b { "This deletes the objects whose kinds " (to) " does not have." } } }
                (hidden(token))
                input type="hidden" name="way" value=(value);
                input type="hidden" name="to" value=(to);
                input type="hidden" name="force" value=(result.blocked);
                @if result.blocked { (field(&confirmation, problem)) }
            }
            div.buttons {
                @if can_order { button.danger[result.blocked].primary[!result.blocked] type="submit" { (verb) " to " (to) } }
                a.button href={ "/clusters/" (name) "/version" } { "Cancel" }
            }
        }
    }
}

fn findings(findings: &[Finding]) -> Markup {
    let rows = html! {
        @for finding in findings {
            @let (class, word) = match finding.severity {
                Severity::Warning => ("off", "Warning"),
                Severity::AlwaysBlocks => ("bad", "Always blocks"),
                _ => ("bad", "Blocks"),
            };
            tr {
                td { span.pill.(class) { (word) } }
                td data-label="Object" { code { (shortened(&finding.object)) } }
                td data-label="Finding" { (shortened(&finding.message)) }
            }
        }
    };
    data_table("Table of findings", &["Result", "Object", "Finding"], rows)
}

fn table(offered: &[Version]) -> Markup {
    let body = html! {
        (data_table("Table of versions", &["Version", "State", "Deprecated on", "Expires on"], html! {
            @for version in offered.iter().rev() {
                tr {
                    td { (version.version) }
                    td data-label="State" { (version.state.as_str()) }
                    td data-label="Deprecated on" { (version.deprecated_on) }
                    td data-label="Expires on" { (version.expires_on) }
                }
            }
        }))
    };
    titled("offered", "Offered versions", body)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn checked(severity: Severity) -> String {
        let blocked = severity != Severity::Warning;
        let findings = vec![Finding { severity, object: "<b>".into(), ..Finding::default() }];
        let result = UpgradeResult { to: "v1.35".into(), blocked, deletes_objects: blocked, findings, ..UpgradeResult::default() };
        check_view("t", Way::Rollback, &result, None).into_string()
    }

    #[test]
    fn only_findings_that_block_ask_for_the_name_and_force_the_order() {
        let [warns, blocks, always] = [Severity::Warning, Severity::Blocks, Severity::AlwaysBlocks].map(checked);
        assert!(warns.contains(r#"name="force" value="false""#) && !warns.contains("confirmation") && warns.contains("&lt;b&gt;"), "{warns}");
        assert!(blocks.contains(r#"name="force" value="true""#) && blocks.contains("confirmation") && blocks.contains("This deletes"), "{blocks}");
        assert!(!always.contains("<button") && !always.contains("<input"), "{always}");
    }

    #[test]
    fn a_rollback_is_offered_within_its_window_and_nothing_while_an_order_runs() {
        let links = |phase: &str, until: Option<&str>| {
            let cluster = json!({"upgrade": {"id": "a", "from": "v1.36", "to": "v1.37", "phase": phase}, "rollbackUntil": until});
            status(&serde_json::from_value(cluster).unwrap()).into_string().matches("?check=").count()
        };
        let until = Some("2026-12-08T00:00:00Z");
        assert_eq!([links("Succeeded", until), links("Succeeded", None), links("Running", until)], [2, 1, 0]);
    }
}
