//! The page that confirms suspending a cluster, with the machines that stop.

use axum::extract::Path;
use axum::response::Response;
use maud::{Markup, html};
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_tenant_types::Cluster as PublicCluster;

use super::frame::ClusterPage;
use super::parts::{count, hidden};
use super::session::Session;
use crate::node_groups;
use crate::pages::Page;
use crate::problem::Problem;

/// What suspending does, for this page and the settings.
pub const EFFECT: &str = "Suspending stops the Kubernetes API, and the machines of node groups with their pods. The cluster's data is kept.";

pub async fn page(session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    let groups = node_groups::all(&session.caller, &name, &Page::whole()).await?.items;
    Ok(page.show("/settings", None, view(&page.account.token, &page.cluster, &groups)))
}

fn view(token: &str, cluster: &PublicCluster, groups: &[NodeGroup]) -> Markup {
    html! {
        form.card.form.grave method="post" action={ "/clusters/" (cluster.name) "/suspend" } {
            h2 { "Suspend " (cluster.name) "?" }
            p { (EFFECT) }
            @if groups.is_empty() {
                p { "This cluster has no node groups." }
            } @else {
                ul { @for group in groups { li { b { (group.group_name()) } ": " (fate(group)) } } }
                p { "The disks of stopped machines are kept, and still billed." }
            }
            p { "Machines that you joined yourself keep running." }
            (hidden(token))
            input type="hidden" name="suspended" value="true";
            div.buttons { button.danger type="submit" { "Suspend cluster" } a.button href={ "/clusters/" (cluster.name) "/settings" } { "Cancel" } }
        }
    }
}

fn fate(group: &NodeGroup) -> String {
    let machines = usize::try_from(group.spec.wanted()).unwrap_or_default();
    if group.spec.spot {
        format!("terminates {}, except any that holds volumes, even deleted ones", count(machines, "Spot Instance"))
    } else {
        format!("stops {}", count(machines, "machine"))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn page_says_which_machines_stop_and_which_are_terminated() {
        let group = |name, spot| serde_json::from_value(json!({"metadata": {"name": name}, "spec": {"desired": 2, "spot": spot}})).unwrap();
        let page = view("t", &PublicCluster::default(), &[group("demo.web", false), group("demo.batch", true)]).into_string();
        assert!(page.contains("web</b>: stops 2 machines") && page.contains("batch</b>: terminates 2 Spot Instances"), "{page}");
        assert!(page.contains(r#"name="suspended" value="true""#), "{page}");
    }
}
