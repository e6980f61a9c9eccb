//! Groups that are neither built in nor defined by the cluster: what this server tells of nodes, and what servers behind it serve.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use wheelhouse_schema::{Gate, Minor};

use super::Listed;
use super::aggregated::Resources;

/// `metrics.k8s.io`, as upstream's metrics server describes it.
pub const METRICS_GROUP: &str = "metrics.k8s.io";

/// As in the APIService of metrics-server.
const METRICS_PRIORITY: (i64, i64) = (100, 100);

/// The preferred one first. They have the same fields.
pub fn metrics_versions(minor: Minor) -> &'static [&'static str] {
    if minor.has(Gate::MetricsAPIV1) { &["v1", "v1beta1"] } else { &["v1beta1"] }
}

/// Versions of a group, the preferred first, each with its resources as `APIResource`s; `None` where its server does not answer.
#[derive(Clone, Debug, PartialEq)]
pub struct ExtraGroup {
    pub name: String,
    pub versions: Vec<(String, Option<Vec<Value>>)>,
    /// `groupPriorityMinimum` and `versionPriority`, by version.
    pub priorities: BTreeMap<String, (i64, i64)>,
}

/// See the module's notes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ExtraGroups(pub Vec<ExtraGroup>);

impl ExtraGroup {
    /// What this server itself tells of nodes and pods.
    pub fn metrics(minor: Minor) -> Self {
        let resource = |name: &str, kind: &str, namespaced: bool| json!({"name": name, "singularName": "", "namespaced": namespaced, "kind": kind, "verbs": ["get", "list"]});
        let resources = vec![resource("nodes", "NodeMetrics", false), resource("pods", "PodMetrics", true)];
        let versions = metrics_versions(minor).iter().map(|version| ((*version).to_owned(), Some(resources.clone()))).collect();
        let priorities = metrics_versions(minor).iter().map(|version| ((*version).to_owned(), METRICS_PRIORITY)).collect();
        Self { name: METRICS_GROUP.to_owned(), versions, priorities }
    }

    pub fn listed(&self) -> Listed<'_> {
        let versions = self.versions.iter().map(|(version, resources)| (version.as_str(), Resources::Extra(resources.as_deref())));
        Listed { name: &self.name, versions: versions.collect() }
    }
}

impl ExtraGroups {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// `/apis/<g>/<v>`.
    pub fn discovery(&self, path: &str) -> Option<Value> {
        let (name, version) = path.strip_prefix("/apis/")?.split_once('/')?;
        let group = self.0.iter().find(|group| group.name == name)?;
        let resources = group.versions.iter().find(|(known, _)| known == version)?.1.as_ref()?;
        Some(json!({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": format!("{name}/{version}"), "resources": resources}))
    }

    /// Paths of discovery, as `/` lists them.
    pub fn paths(&self) -> Vec<String> {
        let of = |group: &ExtraGroup| {
            let versions = group.versions.iter().map(|(version, _)| format!("/apis/{}/{version}", group.name));
            std::iter::once(format!("/apis/{}", group.name)).chain(versions).collect::<Vec<_>>()
        };
        self.0.iter().flat_map(of).collect()
    }
}

/// `APIResource`s in the form of aggregated discovery: subresources below their resource.
pub fn aggregate(resources: &[Value]) -> Vec<Value> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let kind = |resource: &Value| json!({"group": text(&resource["group"]), "version": text(&resource["version"]), "kind": text(&resource["kind"])});
    let scope = |resource: &Value| if resource["namespaced"] == true { "Namespaced" } else { "Cluster" };
    let mut positions = BTreeMap::new();
    let mut all: Vec<Value> = Vec::new();
    for resource in resources.iter().filter(|resource| !text(&resource["name"]).contains('/')) {
        let mut one = json!({"resource": text(&resource["name"]), "responseKind": kind(resource), "scope": scope(resource),
            "singularResource": text(&resource["singularName"]), "verbs": resource["verbs"]});
        for list in ["shortNames", "categories"] {
            if resource[list].is_array() {
                one[list] = resource[list].clone();
            }
        }
        positions.insert(text(&resource["name"]), all.len());
        all.push(one);
    }
    for sub in resources {
        let Some((parent, name)) = sub["name"].as_str().and_then(|name| name.split_once('/')) else { continue };
        // Metrics adapters list only subresources. Clients skip a parent whose kind is empty.
        let at = *positions.entry(parent.to_owned()).or_insert_with(|| {
            all.push(json!({"resource": parent, "responseKind": kind(&Value::Null), "scope": scope(sub), "singularResource": "", "verbs": null}));
            all.len() - 1
        });
        let entry = json!({"subresource": name, "responseKind": kind(sub), "verbs": sub["verbs"]});
        match &mut all[at]["subresources"] {
            Value::Array(entries) => entries.push(entry),
            unset => *unset = json!([entry]),
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::discovery::{aggregated, legacy};

    #[test]
    fn one_description_serves_both_forms_of_discovery() {
        let groups = ExtraGroups(vec![ExtraGroup::metrics(Minor::UNRECORDED)]);
        assert_eq!(legacy::group(&groups.0[0].listed())["preferredVersion"]["groupVersion"], "metrics.k8s.io/v1beta1");
        assert_eq!(groups.discovery("/apis/metrics.k8s.io/v1beta1").unwrap()["resources"][1]["kind"], "PodMetrics");
        assert!(groups.discovery("/apis/metrics.k8s.io/v1").is_none() && groups.discovery("/apis/other").is_none());
        let document: Value = serde_json::from_slice(&aggregated::document(&[groups.0[0].listed()])).unwrap();
        assert_eq!(document["items"][0]["versions"][0]["resources"][0]["responseKind"]["kind"], "NodeMetrics");
        assert_eq!(groups.paths(), ["/apis/metrics.k8s.io", "/apis/metrics.k8s.io/v1beta1"]);
        let newest = ExtraGroups(vec![ExtraGroup::metrics(Minor::NEWEST)]);
        assert_eq!(legacy::group(&newest.0[0].listed())["preferredVersion"]["version"], "v1");
        assert!(newest.discovery("/apis/metrics.k8s.io/v1beta1").is_some());
        let nested = aggregate(&[
            json!({"name": "a/status", "kind": "A", "verbs": ["get"]}),
            json!({"name": "a", "kind": "A", "namespaced": true, "verbs": []}),
        ]);
        assert_eq!((nested.len(), &nested[0]["subresources"][0]["subresource"]), (1, &json!("status")));
    }
}
