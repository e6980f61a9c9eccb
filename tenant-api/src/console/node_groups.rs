//! Node groups of a cluster, on the page of its nodes: machines that the service makes. Make and delete; `edit_node_group` changes them.

use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::{reason, state};
use wheelhouse_tenant_types::group_volumes::{self, MACHINES_RETAINED};
use wheelhouse_tenant_types::offer::Offer;
use wheelhouse_tenant_types::{Cluster as PublicCluster, Items, NodeGroupPatch as Settings, NodeGroupRequest, consent, scaling, url};

use super::edit_node_group::{format_labels, labels_field, parse_labels};
use super::form::Submitted;
use super::frame::ClusterPage;
use super::parts::{ACTIONS, Field, choice, confirmed, data_table, empty, field, hidden, trouble, unread};
use super::session::Session;
use super::sign_in::Nothing;
use super::stream::Fragment;
use crate::node_groups::{self, blocked_by};
use crate::problem::Problem;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct NewGroup {
    name: String,
    provider: String,
    min: String,
    desired: String,
    max: String,
    #[serde(rename = "instanceTypes")]
    instance_types: String,
    #[serde(rename = "diskGiB")]
    disk_gib: String,
    labels: String,
}

const FIELDS: [&str; 8] = ["name", "provider", "min", "desired", "max", "instanceTypes", "diskGiB", "labels"];

impl NewGroup {
    /// The request to the API, which has the last word: a number that is none is passed on as -1.
    fn request(&self) -> Result<NodeGroupRequest, Problem> {
        let types: Vec<String> = self.instance_types.split([',', ' ']).filter(|word| !word.is_empty()).map(str::to_owned).collect();
        if given(&self.desired).is_none() && given(&self.max).is_none() && !self.name.trim().is_empty() {
            return Err(Problem::invalid("desired", "is required, unless you set a maximum for autoscaling"));
        }
        let settings = Settings {
            autoscaling: Some(given(&self.desired).is_none()),
            min: number(&self.min),
            desired: number(&self.desired),
            max: number(&self.max),
            disk_gib: number(&self.disk_gib),
            instance_types: (!types.is_empty() && self.provider != "local").then_some(types),
            labels: given(&self.labels).map(parse_labels).transpose()?,
            ..Settings::default()
        };
        node_groups::new_request(self.name.trim().to_owned(), given(&self.provider).map(str::to_owned), settings)
    }
}

fn given(text: &str) -> Option<&str> {
    Some(text.trim()).filter(|text| !text.is_empty())
}

pub fn number(text: &str) -> Option<i64> {
    given(text).map(|text| text.parse().unwrap_or(-1))
}

/// The section on the page of nodes. Without a `token` it has no controls.
pub fn section(cluster: &PublicCluster, groups: &Result<Items<NodeGroup>, Problem>, token: Option<&str>) -> Markup {
    let base = format!("/clusters/{}/node-groups", cluster.name);
    html! {
        section aria-labelledby="groups-title" {
            div.title {
                h2 id="groups-title" { "Node groups" }
                @if token.is_some() { a.button href={ "/clusters/" (cluster.name) "/new-node-group" } { "New node group" } }
            }
            div id="groups" {
                @match groups {
                    Err(problem) => (unread(problem)),
                    Ok(groups) => (table(&groups.items.iter().collect::<Vec<_>>(), &base, token)),
                }
            }
        }
    }
}

/// What is in the element `groups`; `token` is for its forms.
pub fn fragment(cluster: &PublicCluster, groups: &[&NodeGroup], token: Option<&str>) -> Fragment {
    ("groups", table(groups, &format!("/clusters/{}/node-groups", cluster.name), token))
}

fn table(groups: &[&NodeGroup], base: &str, token: Option<&str>) -> Markup {
    if groups.is_empty() {
        return empty("No node groups", html! { p { "A node group is a set of identical machines that the service creates and replaces for you." } });
    }
    let rows = html! { @for group in groups { (row(group, base, token)) } };
    data_table("Table of node groups", &["Name", "State", "Provider", "Ready", "Size", ACTIONS], rows)
}

/// Why a group is not progressing, without the details that only an operator can act on.
pub fn blockers(group: &NodeGroup) -> Vec<String> {
    let stops = group.status.iter().flat_map(|status| &status.conditions).all(|condition| condition.type_ != scaling::ALWAYS_ON);
    let messages = blocked_by(group).into_iter().map(|blocker| match blocker.reason.as_str() {
        "NotSeen" => "Waiting for the provider. Contact the operator if this persists.".to_owned(),
        reason::CLUSTER_UNREACHABLE | reason::CLUSTER_NOT_READY => "Waiting for the cluster, which is suspended or not ready.".to_owned(),
        scaling::CLUSTER_SUSPENDED if stops => "The machines are stopped while the cluster is suspended.".to_owned(),
        _ => blocker.message,
    });
    messages.collect()
}

fn row(group: &NodeGroup, base: &str, token: Option<&str>) -> Markup {
    let (name, spec) = (group.group_name(), &group.spec);
    let is_suspended = blocked_by(group).iter().any(|blocker| blocker.reason == scaling::CLUSTER_SUSPENDED);
    let state = if is_suspended && !group.is_deleting() { "Suspended" } else { state(group) };
    let class = match state {
        "Ready" => "good",
        "Blocked" => "bad",
        "Suspended" => "off",
        _ => "busy",
    };
    let retained = group.status.iter().flat_map(|status| &status.conditions).find(|condition| condition.type_ == MACHINES_RETAINED);
    let failure = group.status.as_ref().and_then(|status| status.last_failure.as_ref());
    html! {
        tr id={ "group-" (name) } {
            th scope="row" { (name) @if !spec.labels.is_empty() { p.hint { (format_labels(&spec.labels)) } } }
            td.state {
                span.pill.(class) { (state) }
                @for blocker in blockers(group) { p.hint { (blocker) } }
                @if let Some(retained) = retained { p.hint { "Stopped with their volumes: " (retained.message) } }
                @if let Some(failure) = failure { details.more { summary.hint { "Last failure" } pre tabindex="0" { (failure.message) } } }
            }
            td data-label="Provider" { (spec.provider) @if !spec.instance_types.is_empty() { p.hint { (spec.instance_types.join(", ")) } } }
            td.nowrap data-label="Ready" {
                (group.status.as_ref().map_or(0, |status| status.ready)) " of " (spec.wanted())
                @for machine in group.status.iter().flat_map(|status| &status.instances).filter(|machine| machine.state != "Ready") {
                    p.hint { (if machine.node.is_empty() { &machine.id } else { &machine.node }) ": " (machine.state.to_lowercase()) }
                }
            }
            @match token {
                Some(token) => (controls(group, base, token)),
                None => { td.size { p.hint.nowrap { "From " (spec.min) " to " (spec.ceiling()) } } td {} },
            }
        }
    }
}

/// The last two cells of a row.
fn controls(group: &NodeGroup, base: &str, token: &str) -> Markup {
    let (name, spec) = (group.group_name(), &group.spec);
    let public = node_groups::public(group);
    let warning = group_volumes::deletion_warning(&public);
    let delete = format!("{base}/{name}/delete");
    let delete = if warning.is_some() { url::with_query(&delete, &[("shown", consent::shown([&public]))]) } else { delete };
    let question = warning.as_deref().unwrap_or("Its nodes are drained and its machines are terminated.");
    html! {
        td.size {
            form.inline method="post" action={ (base) "/" (name) "/resize" } {
                (hidden(token))
                label.unseen for={ "desired-" (name) } { "Machines of " (name) }
                input.number id={ "desired-" (name) } name="desired" type="number" min="0" value=(spec.wanted()) required;
                button.small type="submit" { "Resize" span.unseen { " " (name) } }
            }
            p.hint.nowrap { "From " (spec.min) " to " (spec.ceiling()) }
            @if scaling::is_enabled(group) {
                p.hint { "Scales itself. Resizing turns that off." }
            } @else if spec.min < spec.ceiling() {
                form.inline method="post" action={ (base) "/" (name) "/resize" } {
                    (hidden(token))
                    input type="hidden" name="autoscaling" value="true";
                    button.small type="submit" { "Autoscale" span.unseen { " " (name) } }
                }
            }
        }
        td.actions { div.pair {
            a.button.small href={ (base) "/" (name) } { "Edit" span.unseen { " node group " (name) } }
            (confirmed("Delete", &format!("node group {name}"), question, &delete, token))
        } }
    }
}

fn view(token: &str, cluster: &PublicCluster, providers: &[Offer], fields: &NewGroup, problem: Option<&Problem>) -> Markup {
    if providers.is_empty() {
        let next = html! {
            p { "This service is not running a node group provider. Ask the operator to start one, or join your own machines." }
            p { a.button href={ "/clusters/" (cluster.name) "/node-tokens" } { "Join a machine" } }
        };
        return html! { (trouble(problem, &[])) (empty("Node groups are not available", next)) };
    }
    let name = Field {
        name: "name",
        label: "Name",
        value: &fields.name,
        required: true,
        max: Some(40),
        hint: "Lowercase letters, digits and hyphens.",
        ..Field::default()
    };
    let labels = providers.iter().map(|provider| match provider.name.as_str() {
        "ec2" => ("ec2", "Amazon EC2"),
        "local" => ("local", "Local (on the service's machine)"),
        name => (name, name),
    });
    let labels: Vec<_> = labels.collect();
    let number = |name, label, value, hint, required| Field { name, label, value, hint, required, kind: "number", ..Field::default() };
    let types = Field {
        name: "instanceTypes",
        label: "Instance types",
        value: &fields.instance_types,
        hint: "Comma-separated, in order of preference.",
        required: true,
        placeholder: providers.iter().all(|provider| provider.types.is_empty()).then_some("m7i.large, m6i.large"),
        ..Field::default()
    };
    html! {
        // The stylesheet hides the type and the disk for `local`, and a browser would still require them.
        form.card.form novalidate[providers.len() > 1] method="post" action={ "/clusters/" (cluster.name) "/new-node-group" } {
            h2 { "Create a node group" }
            (hidden(token))
            (trouble(problem, &FIELDS))
            (field(&name, problem))
            (choice("provider", "Provider", &labels, &fields.provider, problem))
            div.numbers {
                (field(&number("desired", "Machines", &fields.desired, "", false), problem))
                (field(&number("min", "Minimum", &fields.min, "", false), problem))
                (field(&number("max", "Maximum", &fields.max, "", false), problem))
            }
            p.hint { "Leave the first number empty, and the group scales itself between its minimum and maximum. The maximum counts toward your quota." }
            (labels_field(&fields.labels, problem))
            @if providers.iter().any(|provider| provider.name != "local") {
                div.ec2 {
                    (field(&types, problem))
                    @for provider in providers.iter().filter(|provider| !provider.types.is_empty()) {
                        p.hint { (provider.name) " has " (provider.describe_types()) "." }
                    }
                    (field(&number("diskGiB", "Root disk in GiB", &fields.disk_gib, "", false), problem))
                }
            }
            div.buttons { button.primary type="submit" { "Create node group" } a.button href={ "/clusters/" (cluster.name) "/nodes" } { "Cancel" } }
        }
    }
}

async fn shown(session: &Session, name: &str, fields: &NewGroup, problem: Option<&Problem>) -> Result<Response, Problem> {
    let page = ClusterPage::find(session, name).await?;
    let providers = crate::nodes::providers::running(&session.app, &session.caller).await;
    Ok(page.show("/nodes", problem, view(&page.account.token, &page.cluster, &providers, fields, problem)))
}

pub async fn page(session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    shown(&session, &name, &NewGroup::default(), None).await
}

pub async fn submit(Path(name): Path<String>, form: Submitted<Session, NewGroup>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, once } = form;
    let made = async { node_groups::make(&session.app, &session.caller, &name, fields.request()?, &once.idempotency()).await };
    match made.await {
        Ok(_) => Ok(Redirect::to(&format!("/clusters/{name}/nodes?done=group-made")).into_response()),
        Err(problem) => shown(&session, &name, &fields, Some(&problem)).await,
    }
}

/// Identifies the volumes that the question named.
#[derive(Deserialize)]
pub struct Shown {
    #[serde(default)]
    shown: String,
}

pub async fn delete(
    Path((name, group)): Path<(String, String)>,
    Query(query): Query<Shown>,
    form: Submitted<Session, Nothing>,
) -> Result<Redirect, Problem> {
    node_groups::remove(&form.holder.app, &form.holder.caller, &name, &group, Some(&query.shown)).await?;
    Ok(Redirect::to(&format!("/clusters/{name}/nodes?done=group-deleted")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_group_says_what_holds_it_back() {
        let group = json!({
            "metadata": {"name": "demo.workers", "generation": 1},
            "spec": {"clusterRef": "demo", "provider": "ec2", "min": 1, "desired": 2, "max": 5},
            "status": {"observedGeneration": 1, "ready": 1, "blockedBy": [{"reason": "InsufficientCapacity", "message": "no room <here>"}]},
        });
        let text = row(&serde_json::from_value(group).unwrap(), "/clusters/demo/node-groups", Some("t")).into_string();
        assert!(text.contains("no room &lt;here&gt;") && text.contains("1 of 2") && text.contains(">Blocked<"), "{text}");
        assert!(text.contains(r#"action="/clusters/demo/node-groups/workers/resize""#) && text.contains("From 1 to 5"), "{text}");
    }

    #[test]
    fn a_group_names_its_claims_and_its_retained_machines() {
        let conditions = [("HoldsVolumes", "i-1 (shop/data)"), ("MachinesRetained", "i-2 until")].map(|(kind, message)| {
            json!({"type": kind, "status": "True", "reason": "R", "message": message, "lastTransitionTime": "2026-01-01T00:00:00Z"})
        });
        let group = json!({"metadata": {"name": "demo.workers"}, "status": {"conditions": conditions}});
        let text = row(&serde_json::from_value(group).unwrap(), "/", Some("t")).into_string();
        assert!(text.contains("hold volumes: i-1 (shop/data)") && text.contains("their volumes: i-2 until"), "{text}");
        assert!(text.contains("/workers/delete?shown=workers%3D2026-01-01T00"), "{text}");
    }

    #[test]
    fn the_form_offers_only_running_providers_and_their_fields() {
        let form = |names: &[&str]| {
            let offer = |name: &&str| json!({"name": name, "types": [{"name": "small", "cpus": 2, "memoryMiB": 512}]});
            let providers: Vec<Offer> = serde_json::from_value(names.iter().map(offer).collect()).unwrap();
            view("t", &PublicCluster::default(), &providers, &NewGroup::default(), None).into_string()
        };
        assert!(form(&["driver.lab"]).contains("driver.lab has small (2 CPUs, 512 MiB)."));
        assert!(!form(&["local"]).contains("EC2") && !form(&["local"]).contains("Instance types"));
        assert!(form(&["ec2"]).contains("Instance types</label>") && !form(&["ec2"]).contains("Local"));
        assert!(form(&[]).contains("not available") && !form(&[]).contains("<form"));
    }

    #[test]
    fn a_maximum_without_a_size_turns_autoscaling_on() {
        let form =
            |desired: &str, max: &str| NewGroup { name: "w".into(), desired: desired.into(), max: max.into(), ..NewGroup::default() }.request();
        assert_eq!(form("", "5").unwrap().settings.autoscaling, Some(true));
        assert_eq!(form("2", "5").unwrap().settings.autoscaling, Some(false));
        assert!(form("", "").is_err());
    }

    #[test]
    fn numbers_that_are_none_are_for_the_api_to_refuse() {
        let fields = NewGroup { name: "w".into(), desired: "two".into(), instance_types: "a, b".into(), ..NewGroup::default() };
        let settings = fields.request().unwrap().settings;
        assert_eq!((settings.desired, settings.min, settings.instance_types), (Some(-1), None, Some(vec!["a".into(), "b".into()])));
        assert_eq!(NewGroup::default().request().err().map(|problem| problem.status.as_u16()), Some(422));
    }
}
