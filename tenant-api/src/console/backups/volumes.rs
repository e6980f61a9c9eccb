//! The table of a cluster's volumes with their last copies, the button that copies them now, and the page with the copies of one claim.

use axum::extract::{Path, Query};
use axum::response::{Redirect, Response};
use maud::{Markup, html};
use wheelhouse_meta::duration::human_duration;
use wheelhouse_meta::uri::escape;
use wheelhouse_tenant_types::{
    ClaimBackup, ClaimQuery, ClaimStanding, ClaimState, Cluster as PublicCluster, CopyVolumesRequest, VolumeBackups, VolumeCopy,
};

use crate::clusters::backups::volumes;
use crate::clusters::find;
use crate::console::form::Submitted;
use crate::console::frame::ClusterPage;
use crate::console::parts::{Field, choice, data_table, empty, field, hidden, prose, shortened, time, titled, trouble, unread_in};
use crate::console::session::Session;
use crate::console::sign_in::Nothing;
use crate::problem::Problem;

/// Claims with a problem come first, so the rest are the least important.
const MAX_ROWS: usize = 200;

pub async fn copy(Path(name): Path<String>, form: Submitted<Session, Nothing>) -> Result<Redirect, Problem> {
    let Session { app, caller, .. } = &form.holder;
    let cluster = find(caller, &name).await?;
    volumes::order(app, caller, &cluster, &CopyVolumesRequest::default()).await?;
    Ok(Redirect::to(&format!("/clusters/{}/backups?done=copying", cluster.name())))
}

pub async fn history(session: Session, Path(name): Path<String>, Query(query): Query<ClaimQuery>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    let claim = query.claim.trim();
    if claim.is_empty() {
        return Ok(page.show("/backups", None, ask(&page.cluster, claim, None)));
    }
    Ok(match volumes::copies_of(&session.app, &session.caller, &page.stored, claim).await {
        Ok(copies) => page.show("/backups", None, choose(&page.account.token, &page.cluster, claim, &copies.items)),
        Err(problem) => page.show("/backups", Some(&problem), ask(&page.cluster, claim, Some(&problem))),
    })
}

fn ask(cluster: &PublicCluster, claim: &str, problem: Option<&Problem>) -> Markup {
    let input = Field { name: "claim", label: "Claim", value: claim, hint: "As NAMESPACE/NAME.", required: true, ..Field::default() };
    html! {
        form.card.form method="get" action={ "/clusters/" (cluster.name) "/volume-copies" } {
            h2 { "Copies of a claim" }
            (trouble(problem, &["claim"]))
            (field(&input, problem))
            div.buttons { button.primary type="submit" { "Show" } }
        }
    }
}

/// Leads to the preview of a restore of one copy.
fn choose(token: &str, cluster: &PublicCluster, claim: &str, copies: &[VolumeCopy]) -> Markup {
    if copies.is_empty() {
        return empty("No copies", html! { p { "The archive has no copy of the claim " code { (shortened(claim)) } "." } });
    }
    let (namespace, name) = claim.split_once('/').unwrap_or_default();
    let labels: Vec<String> = copies.iter().map(|copy| format!("{}, size {}", copy.time, copy.size())).collect();
    let options: Vec<(&str, &str)> = copies.iter().zip(&labels).map(|(copy, label)| (copy.id.as_str(), label.as_str())).collect();
    html! {
        form.card.form method="post" action={ "/clusters/" (cluster.name) "/restore-namespace" } {
            h2 { "Restore the files of " (shortened(claim)) }
            p { "The claim gets the files of the copy that you choose, and its pods restart. You see a preview first." }
            (hidden(token))
            @for (key, value) in [("namespace", namespace), ("claim", name), ("at", "latest"), ("volumes", "true")] {
                input type="hidden" name=(key) value=(value);
            }
            (choice("copy", "Copy", &options, "", None))
            div.buttons { button.primary type="submit" { "Preview" } a.button href={ "/clusters/" (cluster.name) "/backups" } { "Cancel" } }
        }
    }
}

pub fn view(cluster: &PublicCluster, status: &Result<VolumeBackups, Problem>, is_admin: bool) -> Markup {
    let status = match status {
        Ok(status) if status.items.is_empty() => {
            return empty("No volumes", html! { p { "Claims of the class node-disk appear here once they are bound." } });
        }
        Ok(status) => status,
        Err(problem) => return unread_in(cluster.state, problem),
    };
    let mut claims: Vec<&ClaimBackup> = status.items.iter().collect();
    claims.sort_by_key(|claim| claim.problem.is_none());
    html! {
        (data_table("Table of volumes", &["Claim", "State", "Last copy", "Size", "Pause"], html! { @for claim in claims.iter().take(MAX_ROWS) { (row(cluster, claim, is_admin)) } }))
        @if claims.len() > MAX_ROWS { p.hint.footnote { (claims.len() - MAX_ROWS) " more are not shown." } }
        @if let Some(seconds) = status.interval_seconds {
            p.hint.footnote { "Volumes are copied every " (human_duration(i64::try_from(seconds).unwrap_or(i64::MAX))) "." }
        } @else {
            p.hint.footnote { "Volumes are copied only on request. For regular copies, set " code { "volumeBackups" } " under Settings." }
        }
    }
}

/// The claims that a restore waits for, or nothing.
pub fn unsettled(status: &Result<VolumeBackups, Problem>) -> Markup {
    let all = status.iter().flat_map(|status| status.claims.iter().flatten());
    let mut claims: Vec<&ClaimStanding> = all.filter(|claim| !claim.is_settled()).collect();
    claims.sort_by_key(|claim| claim.state != ClaimState::Blocked);
    let rows = html! {
        @for claim in claims.iter().take(MAX_ROWS) {
            tr {
                th scope="row" { (shortened(&claim.name())) p.hint { (prose(&claim.message)) } }
                td.state { span.pill.(if claim.state == ClaimState::Blocked { "bad" } else { "busy" }) { (claim.state.as_str()) } }
            }
        }
    };
    html! { @if !claims.is_empty() { (titled("unsettled", "Claims that wait", data_table("Table of claims that wait", &["Claim", "State"], rows))) } }
}

pub fn button(cluster: &PublicCluster, token: &str) -> Markup {
    html! {
        form.card.action method="post" action={ "/clusters/" (cluster.name) "/backup-volumes" } {
            (hidden(token))
            p { "Copy every volume now, as before a migration. Its pods pause briefly." }
            p { button type="submit" { "Copy volumes" } }
        }
    }
}

fn row(cluster: &PublicCluster, claim: &ClaimBackup, is_admin: bool) -> Markup {
    let class = match claim.state() {
        "Copied" => "good",
        "Behind" => "bad",
        "Copying" | "Restoring" => "busy",
        _ => "off",
    };
    let copy = claim.last_copy.as_ref();
    html! {
        tr {
            th scope="row" {
                @if is_admin {
                    a href={ "/clusters/" (cluster.name) "/volume-copies?claim=" (escape(&claim.name())) } { (shortened(&claim.name())) }
                } @else {
                    (shortened(&claim.name()))
                }
                @if let Some(problem) = &claim.problem { p.hint { (prose(problem)) } }
            }
            td.state { span.pill.(class) { (claim.state().replace("NotCopied", "Not copied")) } }
            td data-label="Last copy" { (time(copy.map_or("", |copy| &copy.time))) }
            td data-label="Size" { (copy.map_or_else(|| "–".to_owned(), |copy| copy.size())) }
            td data-label="Pause" { (copy.map_or_else(|| "–".to_owned(), |copy| format!("{:.2} s", copy.pause_seconds))) }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn chosen_copy_leads_to_a_preview_of_its_claim_alone() {
        let copy = json!({"id": "a.b", "time": "2027-01-02T03:04:05Z", "bytes": 2048, "uploadedBytes": 1, "pauseSeconds": 0.25});
        let page = choose("t", &PublicCluster::default(), "db/<data>", &[serde_json::from_value(copy).unwrap()]).into_string();
        let parts = [r#"name="namespace" value="db""#, r#"name="claim" value="&lt;data&gt;""#, r#"value="a.b">2027-01-02T03:04:05Z, size 2.0Ki"#];
        assert!(parts.iter().all(|part| page.contains(part)) && !page.contains("apply") && !page.contains("<data>"), "{page}");
    }

    #[test]
    fn only_claims_without_their_data_are_listed_as_waiting() {
        let shown = |state: &str| {
            let claim = json!({"namespace": "db", "claim": "data", "uid": "u", "state": state, "message": "<b> is gone"});
            unsettled(&Ok(serde_json::from_value(json!({"items": [], "claims": [claim]})).unwrap())).into_string()
        };
        assert_eq!(["Ready", "Deferred", "Waiting", "Blocked"].map(|state| shown(state).contains("&lt;b&gt; is gone")), [false, false, true, true]);
    }

    #[test]
    fn claim_with_a_problem_comes_first_and_its_message_stays_text() {
        let claim = |name: &str, problem: Option<&str>| {
            let copy = json!({"id": "a", "time": "2027-01-02T03:04:05Z", "bytes": 3 << 29, "uploadedBytes": 1, "pauseSeconds": 0.25});
            json!({"namespace": "db", "claim": name, "volume": "v", "node": "n", "nodeLost": false, "excluded": false, "live": false, "ordered": 1, "ended": 1,
                "lastCopy": copy, "problem": problem})
        };
        let status = serde_json::from_value(json!({"items": [claim("fine", None), claim("late", Some("<b> failed"))]})).unwrap();
        let page = view(&PublicCluster::default(), &Ok(status), true).into_string();
        assert!(page.find("db/late") < page.find("db/fine") && page.contains("&lt;b&gt; failed"), "{page}");
        assert!(
            ["1.5Gi", "0.25 s", "2 Jan 2027, 03:04", "only on request", "volume-copies?claim=db%2Flate"].iter().all(|text| page.contains(text)),
            "{page}"
        );
    }
}
