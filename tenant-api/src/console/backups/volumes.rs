//! The table of a cluster's volumes with their last copies, and the button that copies them now.

use axum::extract::Path;
use axum::response::Redirect;
use maud::{Markup, html};
use wheelhouse_tenant_types::{ClaimBackup, CopyVolumesRequest, VolumeBackups};

use crate::clusters::backups::volumes;
use crate::clusters::{PublicCluster, find};
use crate::console::form::Submitted;
use crate::console::parts::{data_table, empty, hidden, prose, shortened, time, unread_in};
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

pub fn view(cluster: &PublicCluster, status: &Result<VolumeBackups, Problem>) -> Markup {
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
        (data_table("Table of volumes", &["Claim", "State", "Last copy", "Size", "Pause"], html! { @for claim in claims.iter().take(MAX_ROWS) { (row(claim)) } }))
        @if claims.len() > MAX_ROWS { p.hint.footnote { (claims.len() - MAX_ROWS) " more are not shown." } }
        @if status.interval_seconds.is_none() {
            p.hint.footnote { "Volumes are copied only on request. For regular copies, set " code { "volumeBackups" } " under Settings." }
        }
    }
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

fn row(claim: &ClaimBackup) -> Markup {
    let class = match claim.state() {
        "Copied" => "good",
        "Behind" => "bad",
        "Copying" => "busy",
        _ => "off",
    };
    let copy = claim.last_copy.as_ref();
    html! {
        tr {
            th scope="row" { (shortened(&claim.name())) @if let Some(problem) = &claim.problem { p.hint { (prose(problem)) } } }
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
    fn claim_with_a_problem_comes_first_and_its_message_stays_text() {
        let claim = |name: &str, problem: Option<&str>| {
            let copy = json!({"id": "a", "time": "2027-01-02T03:04:05Z", "bytes": 3 << 29, "uploadedBytes": 1, "pauseSeconds": 0.25});
            json!({"namespace": "db", "claim": name, "volume": "v", "node": "n", "nodeLost": false, "excluded": false, "live": false, "ordered": 1, "ended": 1,
                "lastCopy": copy, "problem": problem})
        };
        let status = serde_json::from_value(json!({"items": [claim("fine", None), claim("late", Some("<b> failed"))]})).unwrap();
        let page = view(&PublicCluster::default(), &Ok(status)).into_string();
        assert!(page.find("db/late") < page.find("db/fine") && page.contains("&lt;b&gt; failed"), "{page}");
        assert!(["1.5Gi", "0.25 s", "2 Jan 2027, 03:04", "only on request"].iter().all(|text| page.contains(text)), "{page}");
    }
}
