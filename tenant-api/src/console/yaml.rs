//! One object as YAML, as the cluster's API server writes it.

use axum::extract::{Path, Query};
use axum::response::Response;
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_meta::uri::escape;

use super::frame::ClusterPage;
use super::inventory::{NODES, PODS, SERVICES, WORKLOADS, path_segment};
use super::parts::{copyable, empty};
use super::session::Session;
use crate::problem::Problem;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Selection {
    kind: String,
    namespace: String,
    name: String,
}

/// A link to this page.
pub fn button(cluster: &str, kind: &str, namespace: &str, name: &str) -> Markup {
    let link = format!("/clusters/{cluster}/yaml?kind={kind}&namespace={}&name={}", escape(namespace), escape(name));
    html! { a.button.small href=(link) aria-label={ "YAML of " (name) } { "YAML" } }
}

pub async fn page(session: Session, Path(name): Path<String>, Query(query): Query<Selection>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    let content = if query.name.is_empty() {
        empty("No object selected", html! { p { "Choose one under Workloads, Services or Nodes." } })
    } else {
        page.or_unread(load(&page, &query, &path(&query)?).await)
    };
    let tab = match query.kind.as_str() {
        "Node" => "/nodes",
        "Service" => "/services",
        _ => "/workloads",
    };
    Ok(page.show(tab, None, html! { div id="object" data-refresh="10" { (content) } }))
}

/// Only the kinds that the console lists have a path, so a link cannot show a Secret.
fn path(selection: &Selection) -> Result<String, Problem> {
    let resource = WORKLOADS.into_iter().chain([PODS, SERVICES, NODES]).find(|(kind, ..)| *kind == selection.kind);
    let resource = resource.ok_or_else(|| Problem::bad_request(format!("the console does not show the kind {:?}; use kubectl", selection.kind)))?;
    let (_, group, plural) = resource;
    let scope = if resource == NODES { String::new() } else { format!("/namespaces/{}", path_segment("namespace", &selection.namespace)?) };
    Ok(format!("{group}{scope}/{plural}/{}", path_segment("object", &selection.name)?))
}

async fn load(page: &ClusterPage<'_>, selection: &Selection, path: &str) -> Result<Markup, Problem> {
    let yaml = page.reader().await?.bytes(path, "application/yaml").await?;
    let Selection { kind, namespace, name } = selection;
    Ok(html! {
        div.title { h2 { span.dim { (kind) " " @if !namespace.is_empty() { (namespace) " / " } } (name) } }
        div.yaml { (copyable("yaml", "YAML", &without_managed_fields(&String::from_utf8_lossy(&yaml)))) }
    })
}

/// Drops `metadata.managedFields`, as kubectl does. The API server writes block style, with lists flush with their key.
fn without_managed_fields(yaml: &str) -> String {
    let mut in_metadata = false;
    let mut dropping = false;
    let keep = |line: &&str| {
        if line.starts_with(|c: char| !c.is_whitespace()) {
            in_metadata = *line == "metadata:\n";
        }
        let continues = dropping && (line.starts_with("  - ") || line.starts_with("    "));
        dropping = continues || (in_metadata && *line == "  managedFields:\n");
        !dropping
    };
    yaml.split_inclusive('\n').filter(keep).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_kinds_and_plain_names_have_a_path() {
        let of =
            |kind: &str, namespace: &str, name: &str| path(&Selection { kind: kind.into(), namespace: namespace.into(), name: name.into() }).ok();
        assert_eq!(of("Deployment", "shop", "web").as_deref(), Some("/apis/apps/v1/namespaces/shop/deployments/web"));
        assert_eq!(of("Node", "", "vm-1").as_deref(), Some("/api/v1/nodes/vm-1"));
        assert_eq!([of("Secret", "shop", "key"), of("Pod", "", "web"), of("Pod", "shop", "../secrets/key")], [None, None, None]);
    }

    #[test]
    fn managed_fields_are_dropped_and_lookalikes_stay() {
        let before = "kind: Pod\nmetadata:\n  annotations:\n    note: |\n      managedFields:\n\n      - x\n";
        let after = "  name: web\n  ownerReferences:\n  - kind: Job\nspec:\n  managedFields:\n  - y\n";
        let managed = "  managedFields:\n  - fieldsV1:\n      f:spec: {}\n    manager: a\n  - manager: b\n";
        assert_eq!(without_managed_fields(&format!("{before}{managed}{after}")), format!("{before}{after}"));
    }
}
