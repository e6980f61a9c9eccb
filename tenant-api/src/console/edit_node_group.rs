//! Changes a node group's sizes and labels. A change that terminates machines is confirmed on a page of its own.
//!
//! The Resize and Autoscale buttons of the Nodes page submit a part of the same form, so a refused size appears next to the range that refused it.

use std::collections::BTreeMap;

use axum::extract::Path;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::roll;
use wheelhouse_tenant_types::{NodeGroupPatch as Settings, consent, scaling};

use super::disruption;
use super::form::Submitted;
use super::form::result::Content;
use super::frame::ClusterPage;
use super::node_groups::number;
use super::parts::{Field, confirmed, field, hidden, trouble};
use super::session::Session;
use super::sign_in::Nothing;
use crate::node_groups;
use crate::pages::Page;
use crate::problem::Problem;

/// A field that is absent stays as it is.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Fields {
    desired: Option<String>,
    min: Option<String>,
    max: Option<String>,
    labels: Option<String>,
    /// Sent by the Autoscale button.
    autoscaling: Option<String>,
    /// The effects that the user accepted. If the group has changed since and they differ, the console asks again.
    confirmed: String,
    /// Identifies the volumes that the confirmation named.
    shown: String,
}

impl Fields {
    /// As when creating a group, a maximum without a size turns autoscaling on.
    fn settings(&self) -> Result<Settings, Problem> {
        let [desired, min, max] = [&self.desired, &self.min, &self.max].map(|value| value.as_deref().and_then(number));
        let autoscales = self.autoscaling.as_deref() == Some("true") || (desired.is_none() && max.is_some());
        if desired.is_none() && !autoscales {
            return Err(Problem::invalid("desired", "is required, unless you set a maximum for autoscaling"));
        }
        let labels = self.labels.as_deref().map(parse_labels).transpose()?;
        Ok(Settings { autoscaling: Some(autoscales), desired, min, max, labels, ..Settings::default() })
    }

    /// The code of the notice after a success.
    fn done(&self) -> &'static str {
        match (&self.max, &self.autoscaling) {
            (Some(_), _) => "group-changed",
            (None, Some(_)) => "group-autoscaled",
            (None, None) => "group-resized",
        }
    }
}

/// Reads `key=value` pairs, separated by commas or blanks. The service validates keys and values.
pub fn parse_labels(typed: &str) -> Result<BTreeMap<String, String>, Problem> {
    let mut labels = BTreeMap::new();
    for pair in typed.split(|c: char| c == ',' || c.is_whitespace()).filter(|pair| !pair.is_empty()) {
        let (key, value) = pair.split_once('=').ok_or_else(|| Problem::invalid("labels", format!("must be key=value pairs, not {pair:?}")))?;
        if labels.insert(key.to_owned(), value.to_owned()).is_some() {
            return Err(Problem::invalid("labels", format!("must not repeat the key {key:?}")));
        }
    }
    Ok(labels)
}

/// The inverse of [`parse_labels`].
pub fn format_labels(labels: &BTreeMap<String, String>) -> String {
    labels.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(", ")
}

/// The input for [`parse_labels`].
pub fn labels_field(value: &str, problem: Option<&Problem>) -> Markup {
    let hint = "Comma-separated key=value pairs for each node. Changing them replaces the machines.";
    field(&Field { name: "labels", label: "Node labels", value, hint, ..Field::default() }, problem)
}

pub async fn page(session: Session, Path((name, group)): Path<(String, String)>) -> Result<Response, Problem> {
    let group = find_group(&session, &name, &group).await?;
    let result = session.take_result().await?;
    shown(&session, &name, None, |token| result.or_form(form(token, &group, &Fields::default(), None))).await
}

pub async fn submit(
    Path((name, group)): Path<(String, String)>,
    Submitted { holder: session, fields, .. }: Submitted<Session, Fields>,
) -> Result<Response, Problem> {
    let group = find_group(&session, &name, &group).await?;
    let settings = fields.settings();
    let effects = settings.as_ref().map(|settings| disruption::of(&group, settings)).unwrap_or_default();
    if !effects.is_empty() && fields.confirmed != effects.join(" ") {
        let question = confirmation(&session.account().token, &group, &fields, &effects);
        return Ok(Content::Report(question.into_string()).shown_at(&action(&group)));
    }
    match async { node_groups::change(&session.caller, &name, group.group_name(), &settings?, Some(&fields.shown)).await }.await {
        Ok(_) => Ok(Redirect::to(&format!("{}?done={}", nodes_page(&group), fields.done())).into_response()),
        Err(problem) => shown(&session, &name, Some(&problem), |token| form(token, &group, &fields, Some(&problem))).await,
    }
}

async fn find_group(session: &Session, cluster: &str, name: &str) -> Result<NodeGroup, Problem> {
    let groups = node_groups::all(&session.caller, cluster, &Page::whole()).await?.items;
    groups.into_iter().find(|group| group.group_name() == name).ok_or_else(|| Problem::not_found("node group", name))
}

/// A page under the Nodes tab. `body` receives the token for its form.
async fn shown(session: &Session, cluster: &str, problem: Option<&Problem>, body: impl FnOnce(&str) -> Markup) -> Result<Response, Problem> {
    let page = ClusterPage::find(session, cluster).await?;
    Ok(page.show("/nodes", problem, body(&page.account.token)))
}

fn nodes_page(group: &NodeGroup) -> String {
    format!("/clusters/{}/nodes", group.spec.cluster_ref)
}

fn action(group: &NodeGroup) -> String {
    format!("/clusters/{}/node-groups/{}", group.spec.cluster_ref, group.group_name())
}

fn form(token: &str, group: &NodeGroup, fields: &Fields, problem: Option<&Problem>) -> Markup {
    let spec = &group.spec;
    let autoscales = scaling::is_enabled(group) || fields.autoscaling.is_some();
    let number = |name, label, typed: &Option<String>, stored: String| {
        let value = typed.as_deref().unwrap_or(&stored);
        field(&Field { name, label, value, kind: "number", required: name != "desired", ..Field::default() }, problem)
    };
    html! {
        form.card.form method="post" action=(action(group)) {
            h2 { "Edit node group " (group.group_name()) }
            (hidden(token))
            (trouble(problem, &["desired", "min", "max", "labels"]))
            div.numbers {
                (number("desired", "Machines", &fields.desired, if autoscales { String::new() } else { spec.wanted().to_string() }))
                (number("min", "Minimum", &fields.min, spec.min.to_string()))
                (number("max", "Maximum", &fields.max, spec.ceiling().to_string()))
            }
            p.hint { "Leave the first number empty, and the group scales itself between its minimum and maximum. The maximum counts toward your quota." }
            (labels_field(fields.labels.as_deref().unwrap_or(&format_labels(&spec.labels)), problem))
            div.buttons { button.primary type="submit" { "Save changes" } a.button href=(nodes_page(group)) { "Cancel" } }
        }
        (roll_form(token, group))
    }
}

fn roll_form(token: &str, group: &NodeGroup) -> Markup {
    let action = format!("{}/roll", action(group));
    html! {
        section.card.form {
            h2 { "Roll the group" }
            p { "A roll replaces each machine with one from the current image. It waits for machines that hold volumes, including deleted ones that an undo can bring back." }
            @if roll::is_under_way(group) {
                form method="post" action={ (action) "/delete" } { (hidden(token)) button type="submit" { "Stop the roll" } }
            } @else {
                (confirmed("Roll", group.group_name(), "Its nodes are drained and replaced, within their disruption budgets.", &action, token))
            }
        }
    }
}

pub async fn start_roll(Path((name, group)): Path<(String, String)>, form: Submitted<Session, Nothing>) -> Result<Redirect, Problem> {
    let group = node_groups::set_roll(&form.holder.caller, &name, &group, true).await?;
    Ok(Redirect::to(&format!("{}?done=group-rolled", nodes_page(&group))))
}

pub async fn cancel_roll(Path((name, group)): Path<(String, String)>, form: Submitted<Session, Nothing>) -> Result<Redirect, Problem> {
    let group = node_groups::set_roll(&form.holder.caller, &name, &group, false).await?;
    Ok(Redirect::to(&format!("{}?done=group-changed", nodes_page(&group))))
}

fn confirmation(token: &str, group: &NodeGroup, fields: &Fields, effects: &[String]) -> Markup {
    let Fields { desired, min, max, labels, autoscaling, .. } = fields;
    html! {
        form.card.form.grave method="post" action=(action(group)) {
            h2 { "Terminate machines of " (group.group_name()) "?" }
            @for effect in effects { p { (effect) } }
            p { "Each node is drained first, within its pods' disruption budgets. Files that pods keep outside volumes are lost." }
            (hidden(token))
            @for (name, value) in [("desired", desired), ("min", min), ("max", max), ("labels", labels), ("autoscaling", autoscaling)] {
                @if let Some(value) = value { input type="hidden" name=(name) value=(value); }
            }
            input type="hidden" name="confirmed" value=(effects.join(" "));
            input type="hidden" name="shown" value=(consent::shown([&node_groups::public(group)]));
            div.buttons { button.danger type="submit" { "Change node group" } a.button href=(nodes_page(group)) { "Cancel" } }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn fields(body: &str) -> Fields {
        serde_urlencoded::from_str(body).unwrap()
    }

    fn group(autoscaling: bool) -> NodeGroup {
        let metadata = json!({"name": "demo.workers", "annotations": {scaling::ENABLED_ANNOTATION: autoscaling.to_string()}});
        let spec = json!({"clusterRef": "demo", "min": 1, "desired": 2, "max": 5, "labels": {"a": "1", "b": ""}});
        serde_json::from_value(json!({"metadata": metadata, "spec": spec})).unwrap()
    }

    #[test]
    fn absent_fields_stay_and_an_empty_size_autoscales() {
        let read = |body| fields(body).settings().map(|read| (read.autoscaling, read.desired, read.max, read.labels.map(|labels| labels.len())));
        assert_eq!(read("desired=2"), Ok((Some(false), Some(2), None, None)));
        assert_eq!(read("autoscaling=true"), Ok((Some(true), None, None, None)));
        assert_eq!(read("desired=&min=0&max=4&labels="), Ok((Some(true), None, Some(4), Some(0))));
        assert!(read("desired=").is_err());
    }

    #[test]
    fn labels_round_trip_and_malformed_ones_are_refused() {
        let labels = group(false).spec.labels;
        assert_eq!(parse_labels(&format_labels(&labels)).as_ref(), Ok(&labels));
        assert_eq!(parse_labels(" b=\r\na=1,").as_ref(), Ok(&labels));
        for typed in ["a", "a = 1", "a=1,a=2"] {
            assert!(parse_labels(typed).is_err_and(|problem| problem.detail.starts_with("labels: must")), "{typed}");
        }
    }

    #[test]
    fn form_shows_what_was_typed_and_otherwise_what_is_stored() {
        let page = form("t", &group(false), &fields("desired=9"), None).into_string();
        for expected in [r#"name="desired" type="number" value="9""#, r#"name="max" type="number" value="5""#, r#"value="a=1, b=""#] {
            assert!(page.contains(expected), "{expected}: {page}");
        }
        let page = form("t", &group(true), &Fields::default(), None).into_string();
        assert!(page.contains(r#"name="desired" type="number" value="""#), "saving must not turn autoscaling off: {page}");
    }

    #[test]
    fn confirmation_resends_only_the_submitted_fields() {
        let page = confirmation("t", &group(false), &fields("desired=1"), &["One.".into(), "Two.".into()]).into_string();
        assert!(page.contains(r#"name="desired" value="1""#) && page.contains(r#"name="confirmed" value="One. Two.""#), "{page}");
        assert!(!page.contains(r#"name="labels""#), "{page}");
    }
}
