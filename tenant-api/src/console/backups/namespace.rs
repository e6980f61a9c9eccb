//! Restoring one namespace: a dry run first, then a second form that applies it.

use axum::extract::Path;
use axum::response::Response;
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_tenant_types::{
    Change, Cluster as PublicCluster, ObjectName, RestoreAction, RestoreObjectsRequest, RestoreVolumesRequest, RestoredObject, RestoredObjects,
};

use super::moment::{Choice, Picker};
use super::volumes::unsettled;
use super::{form_page, point};
use crate::auth::Caller;
use crate::clusters::backups::past::{changes_since, put_back};
use crate::clusters::backups::volumes;
use crate::console::form::Submitted;
use crate::console::form::result::Content;
use crate::console::frame::ClusterPage;
use crate::console::parts::{Field, choice, count, data_table, field, hidden, shortened, trouble};
use crate::console::session::Session;
use crate::problem::Problem;
use crate::state::App;

/// Rows of the table. Failures come first, so the rest are the least important.
const MAX_ROWS: usize = 200;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Fields {
    namespace: String,
    at: String,
    replace: bool,
    volumes: bool,
    without_data: bool,
    /// Narrows the restore to one claim.
    claim: String,
    /// Only the page with a claim's copies sets it.
    copy: String,
    /// Only the form below a preview sets it.
    apply: bool,
    #[serde(flatten)]
    choice: Choice,
}

pub async fn page(session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    if session.result.is_none() {
        return Ok(form_page(&page, selection, &Fields::default(), None).await);
    }
    let again = html! { p { a.button href={ "/clusters/" (name) "/restore-namespace" } { "Restore a namespace…" } } };
    let claims = volumes::status(&session.app, &session.caller, &page.stored).await;
    let body = session.take_result().await?.or_form(again);
    Ok(page.show("/backups", None, html! { (body) div id="claims" data-refresh="5" { (unsettled(&claims)) } }))
}

pub async fn submit(Path(name): Path<String>, form: Submitted<Session, Fields>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, .. } = form;
    let page = ClusterPage::find(&session, &name).await?;
    Ok(match run(&session.app, &session.caller, &page.stored, &fields).await {
        Ok((report, changes)) => {
            outcome(&page.account.token, &page.cluster, &fields, &report, &changes).shown_at(&format!("/clusters/{name}/restore-namespace"))
        }
        Err(problem) => form_page(&page, selection, &fields, Some(&problem)).await,
    })
}

/// For a preview, also returns the changes since the moment, which name their authors.
async fn run(app: &App, caller: &Caller, cluster: &Cluster, fields: &Fields) -> Result<(RestoredObjects, Vec<Change>), Problem> {
    let namespace = fields.namespace.trim();
    if namespace.is_empty() {
        return Err(Problem::invalid("namespace", "must not be empty"));
    }
    let at = fields.choice.required("at", &fields.at, app.clock.now())?.to_string();
    let claim = fields.claim.trim();
    // A comma would select further kinds.
    if claim.contains([',', '/']) {
        return Err(Problem::invalid("claim", "must be the name of one claim, without its namespace"));
    }
    let kinds = Vec::from_iter((!claim.is_empty()).then(|| format!("pvc/{claim}")));
    let &Fields { replace, without_data, .. } = fields;
    let request = RestoreObjectsRequest { at, namespace: Some(namespace.to_owned()), kinds, replace, without_data, dry_run: !fields.apply };
    let relayed = if fields.volumes {
        volumes::put_back(app, caller, cluster, RestoreVolumesRequest::new(request, Some(fields.copy.clone()).filter(|copy| !copy.is_empty()))).await
    } else {
        put_back(app, caller, cluster, request).await
    };
    let report: RestoredObjects = relayed?.json().await?;
    // The preview is still of use if the diff is too large.
    let changes = if report.dry_run { changes_since(app, caller, cluster, report.at.revision, namespace).await.ok() } else { None };
    Ok((report, changes.unwrap_or_default()))
}

fn selection(token: &str, cluster: &PublicCluster, picker: &Picker, fields: &Fields, problem: Option<&Problem>) -> Markup {
    let hint = "It may have been deleted.";
    let namespace =
        Field { name: "namespace", label: "Namespace", value: &fields.namespace, hint, required: true, max: Some(63), ..Field::default() };
    let hint = "Leave it empty to restore all objects of the namespace.";
    let claim = Field { name: "claim", label: "Only this claim", value: &fields.claim, hint, max: Some(253), ..Field::default() };
    let options = [("false", "Leave them as they are"), ("true", "Delete and create them")];
    let files = [("false", "Keep the present files"), ("true", "Take those of the last copies, and restart the pods")];
    let lost = [("false", "Keep their pods from starting"), ("true", "Start without the data")];
    html! {
        form.card.form method="post" action={ "/clusters/" (cluster.name) "/restore-namespace" } {
            h2 { "Restore a namespace" }
            p { "Its objects return to the moment that you choose. Objects created since then are kept." }
            (hidden(token))
            (trouble(problem, &["namespace", "at", "claim"]))
            (field(&namespace, problem))
            (picker.view("at", &fields.at, &fields.choice, problem))
            (choice("replace", "Objects whose immutable fields differ", &options, &fields.replace.to_string(), problem))
            (choice("volumes", "Files of volumes", &files, &fields.volumes.to_string(), problem))
            (choice("without_data", "Claims whose data is gone", &lost, &fields.without_data.to_string(), problem))
            (field(&claim, problem))
            div.buttons { button.primary type="submit" { "Preview" } a.button href={ "/clusters/" (cluster.name) "/backups" } { "Cancel" } }
        }
    }
}

fn outcome(token: &str, cluster: &PublicCluster, fields: &Fields, report: &RestoredObjects, changes: &[Change]) -> Content {
    use RestoreAction::{Failed, Other, Replace, Unchanged};
    let namespace = fields.namespace.trim();
    let mut rows: Vec<_> = report.objects.iter().filter(|row| row.action != Unchanged || !row.message.is_empty()).cloned().collect();
    rows.sort_by_key(|row| (row.action != Failed, row.action != Replace, row.message.is_empty()));
    let [failed, unchanged] = [Failed, Unchanged].map(|action| report.objects.iter().filter(|row| row.action == action).count());
    let changed = report.objects.len() - failed - unchanged;
    let kept = |object: &ObjectName| RestoredObject { action: Other("Kept".into()), object: object.clone(), message: "created since".into() };
    rows.extend(report.created_since.iter().map(kept));
    let waiting = report.claims.iter().filter(|claim| !claim.is_settled()).count();
    let back = format!("/clusters/{}/backups", cluster.name);
    let summary = html! {
        section.card.outcome aria-labelledby="outcome-title" {
            h2 id="outcome-title" { (if report.dry_run { "Preview for namespace " } else { "Result for namespace " }) (namespace) }
            p { "State of " (point(report.at)) }
            p id="summary" {
                @if report.objects.is_empty() {
                    "The namespace did not exist at that moment."
                } @else if report.dry_run {
                    (count(changed, "object")) " to restore, " (unchanged) " unchanged, " (failed) " cannot be restored. Nothing has been changed yet."
                } @else {
                    (count(changed, "object")) " restored, " (unchanged) " unchanged, " (failed) " failed."
                }
            }
            @if waiting > 0 {
                p id="waiting" { "The data of " (count(waiting, "claim")) " was not back yet. The restore is complete once none is listed under Claims that wait." }
            }
            @if report.dry_run && changed > 0 {
                form method="post" action={ "/clusters/" (cluster.name) "/restore-namespace" } {
                    (hidden(token))
                    input type="hidden" name="namespace" value=(namespace);
                    // The revision, so that `latest` means the state that the preview showed.
                    input type="hidden" name="at" value=(report.at.revision);
                    input type="hidden" name="replace" value=(fields.replace);
                    input type="hidden" name="volumes" value=(fields.volumes);
                    input type="hidden" name="without_data" value=(fields.without_data);
                    input type="hidden" name="claim" value=(fields.claim);
                    input type="hidden" name="copy" value=(fields.copy);
                    input type="hidden" name="apply" value="true";
                    div.buttons { button.danger type="submit" { "Restore " (count(changed, "object")) } a.button href=(back) { "Cancel" } }
                }
            } @else {
                p { a.button href=(back) { "Back to backups" } }
            }
        }
    };
    Content::report(summary, html! { @if !rows.is_empty() { (table(&rows, changes)) } })
}

fn table(rows: &[RestoredObject], changes: &[Change]) -> Markup {
    html! {
        (data_table("Table of objects", &["Name", "Action", "Kind"], html! {
            @for RestoredObject { action, object, message } in rows.iter().take(MAX_ROWS) {
                @let is_same = |other: &ObjectName| other.name == object.name && other.kind == object.kind && other.api_version == object.api_version;
                @let authors = changes.iter().find(|change| is_same(&change.object)).map(Change::author_names).unwrap_or_default();
                tr {
                    th scope="row" {
                        (shortened(&object.name))
                        @if !message.is_empty() { @for note in message.split("; ") { p.hint { (shortened(note)) } } }
                        @if !authors.is_empty() { p.hint { "Written since by " (shortened(&authors)) } }
                    }
                    td.state { span.pill.(if *action == RestoreAction::Failed { "bad" } else { "good" }) { (action.as_str()) } }
                    td data-label="Kind" { (shortened(&object.kind)) }
                }
            }
        }))
        @if rows.len() > MAX_ROWS { p.hint.footnote { (rows.len() - MAX_ROWS) " more are not shown." } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::console::form::result::Shown;

    fn page(dry_run: bool, actions: &[&str]) -> String {
        let object = ObjectName { name: "<a>".into(), ..ObjectName::default() };
        let row = |action: &&str| RestoredObject { action: (*action).to_owned().into(), object: object.clone(), message: String::new() };
        let at = wheelhouse_base::Point { revision: 7, ..Default::default() };
        let claims = Vec::from_iter((!dry_run).then(Default::default));
        let report = RestoredObjects { at, dry_run, objects: actions.iter().map(row).collect(), created_since: vec![ObjectName::default()], claims };
        let content = outcome("t", &PublicCluster::default(), &Fields { at: "latest".into(), ..Fields::default() }, &report, &[]);
        html! { (Shown::Found(content)) }.into_string()
    }

    #[test]
    fn preview_offers_to_apply_the_revision_that_it_showed() {
        let preview = page(true, &["Create", "Unchanged", "Failed"]);
        assert!(preview.contains(r#"name="at" value="7""#) && preview.contains("1 object to restore, 1 unchanged, 1 cannot"), "{preview}");
        assert!(preview.contains(">Kept<"), "{preview}");
        assert!(preview.find(">Failed<") < preview.find(">Create<") && !preview.contains("<a>"), "{preview}");
    }

    #[test]
    fn result_says_that_a_claim_still_waits() {
        assert!(page(false, &["Replace"]).contains("The data of 1 claim was not back yet"));
    }

    #[test]
    fn result_and_preview_without_changes_have_no_form() {
        assert!(!page(false, &["Create"]).contains("<form") && !page(true, &["Unchanged", "Failed"]).contains("<form"));
    }
}
