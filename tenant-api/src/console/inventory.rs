//! Lists a cluster's objects as the tables that `kubectl get` prints, so the console shows the same states.
//!
//! Only the kinds that roll out are loaded whole, because their columns do not show a rollout.

use std::collections::HashMap;

use futures::future::try_join_all;
use serde::Deserialize;
use serde_json::Value;
use wheelhouse_meta::uri::escape;

use super::parts::shortened;
use super::rollout;
use crate::cluster_access::reader::ClusterReader;
use crate::problem::Problem;

const TABLE: &str = "application/json;as=Table;v=v1;g=meta.k8s.io";
const PAGE_SIZE: usize = 250;
/// Whole objects are larger than their metadata, and a response is limited in size.
const WHOLE_PAGE_SIZE: usize = 100;
/// Objects of one kind that a page reads.
pub const MAX_OBJECTS: usize = 2000;

/// Kind, path of the API group, and plural.
pub type Resource = (&'static str, &'static str, &'static str);

pub const PODS: Resource = ("Pod", "/api/v1", "pods");
pub const NODES: Resource = ("Node", "/api/v1", "nodes");
pub const SERVICES: Resource = ("Service", "/api/v1", "services");
pub const NAMESPACES: Resource = ("Namespace", "/api/v1", "namespaces");
pub const WORKLOADS: [Resource; 5] = [
    ("Deployment", "/apis/apps/v1", "deployments"),
    ("StatefulSet", "/apis/apps/v1", "statefulsets"),
    ("DaemonSet", "/apis/apps/v1", "daemonsets"),
    ("CronJob", "/apis/batch/v1", "cronjobs"),
    ("Job", "/apis/batch/v1", "jobs"),
];

/// Ordered by how urgently an object needs attention.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Health {
    Failing,
    Waiting,
    #[default]
    Healthy,
    /// Finished, suspended or scaled to zero.
    Inactive,
}

impl Health {
    /// The CSS class of its colour.
    pub fn class(self) -> &'static str {
        match self {
            Self::Failing => "bad",
            Self::Waiting => "busy",
            Self::Healthy => "good",
            Self::Inactive => "off",
        }
    }
}

/// One object.
#[derive(Clone, Debug, Default)]
pub struct Item {
    pub kind: &'static str,
    pub namespace: String,
    pub name: String,
    pub created: String,
    pub health: Health,
    pub status: String,
    /// Such as `2/3`.
    pub ready: String,
    pub restarts: String,
    pub node: String,
    pub owner: Owner,
    /// Of a Service, like the next two.
    pub cluster_ip: String,
    pub external: String,
    pub ports: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
pub struct Owner {
    pub kind: String,
    pub name: String,
}

/// Objects, the least healthy first.
#[derive(Debug, Default)]
pub struct Listing {
    pub items: Vec<Item>,
    /// Whether a kind has more than [`MAX_OBJECTS`].
    pub truncated: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Table {
    metadata: Value,
    column_definitions: Vec<Value>,
    rows: Option<Vec<Row>>,
}

#[derive(Deserialize)]
struct Row {
    cells: Vec<Value>,
    object: Object,
}

#[derive(Deserialize)]
struct Object {
    metadata: Metadata,
    #[serde(default)]
    spec: rollout::Spec,
    #[serde(default)]
    status: rollout::Status,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Metadata {
    name: String,
    namespace: String,
    creation_timestamp: String,
    owner_references: Vec<Owner>,
}

/// Lists several kinds in one namespace, or in all if `namespace` is empty.
pub async fn list(reader: &ClusterReader, resources: &[Resource], namespace: &str) -> Result<Listing, Problem> {
    let listings = try_join_all(resources.iter().map(|resource| list_kind(reader, resource, namespace))).await?;
    let truncated = listings.iter().any(|listing| listing.truncated);
    let mut items: Vec<Item> = listings.into_iter().flat_map(|listing| listing.items).collect();
    items.sort_by(|a, b| (a.health, &a.namespace, &a.name).cmp(&(b.health, &b.namespace, &b.name)));
    Ok(Listing { items, truncated })
}

async fn list_kind(reader: &ClusterReader, resource: &Resource, namespace: &str) -> Result<Listing, Problem> {
    let (kind, group, plural) = *resource;
    let scope = if namespace.is_empty() { String::new() } else { format!("/namespaces/{}", path_segment("namespace", namespace)?) };
    let mut items = Vec::new();
    let mut next = String::new();
    let (include, limit) = if rollout::KINDS.contains(&kind) { ("Object", WHOLE_PAGE_SIZE) } else { ("Metadata", PAGE_SIZE) };
    for _ in 0..MAX_OBJECTS / limit {
        let path = format!("{group}{scope}/{plural}?includeObject={include}&limit={limit}&continue={}", escape(&next));
        let table: Table = reader.json(&path, TABLE).await?;
        items.extend(table.rows.into_iter().flatten().map(|row| Item::new(kind, &table.column_definitions, row)));
        next = table.metadata["continue"].as_str().unwrap_or_default().to_owned();
        if next.is_empty() {
            break;
        }
    }
    Ok(Listing { items, truncated: !next.is_empty() })
}

/// Checks a name from a link before it goes into a path. Escaping is not enough: the API server decodes a path before it splits it.
pub fn path_segment<'a>(what: &str, name: &'a str) -> Result<&'a str, Problem> {
    let is_name = !name.is_empty() && !name.starts_with('.') && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte));
    if is_name { Ok(name) } else { Err(Problem::not_found(what, name)) }
}

impl Item {
    fn new(kind: &'static str, columns: &[Value], row: Row) -> Self {
        let cells: HashMap<&str, Value> = columns.iter().map(|column| column["name"].as_str().unwrap_or_default()).zip(row.cells).collect();
        let cell = |name: &str| cells.get(name).map(|cell| cell.as_str().map_or_else(|| cell.to_string(), shortened)).unwrap_or_default();
        let ready = match kind {
            "DaemonSet" => format!("{}/{}", cell("Ready"), cell("Desired")),
            "Job" => cell("Completions"),
            _ => cell("Ready"),
        };
        let status = cell(match kind {
            "CronJob" => "Suspend",
            "Service" => "Type",
            _ => "Status",
        });
        let is_pending = cell("External-IP") == "<pending>";
        let by_columns = if is_pending { (Health::Waiting, "LoadBalancer pending") } else { assess(kind, &status, &ready) };
        // "Unavailable" says more than "Rolling out".
        let rollout = rollout::assess(kind, &row.object.spec, &row.object.status).filter(|(health, _)| *health <= by_columns.0);
        let (health, status) = rollout.unwrap_or(by_columns);
        let Metadata { name, namespace, creation_timestamp: created, owner_references } = row.object.metadata;
        let owner = owner_references.first().map(|owner| Owner { kind: shortened(&owner.kind), name: shortened(&owner.name) }).unwrap_or_default();
        let [node, cluster_ip, external, ports] =
            ["Node", "Cluster-IP", "External-IP", "Port(s)"].map(|name| cell(name).replace("<none>", "").replace("<pending>", ""));
        let status = status.to_owned();
        Self { kind, namespace, name, created, health, status, ready, restarts: cell("Restarts"), node, owner, cluster_ip, external, ports }
    }

    /// Whether this workload runs `pod`. ReplicaSets and a CronJob's Jobs are named after their owner, plus one suffix.
    pub fn runs(&self, pod: &Item) -> bool {
        let owner = match (self.kind, pod.owner.kind.as_str()) {
            ("Deployment", "ReplicaSet") | ("CronJob", "Job") => pod.owner.name.rsplit_once('-').map(|(name, _)| name),
            (kind, owner) => (kind == owner).then_some(pod.owner.name.as_str()),
        };
        self.namespace == pod.namespace && owner == Some(self.name.as_str())
    }

    /// Whether each word of `query` is in its name, namespace, kind or status.
    pub fn matches(&self, query: &str) -> bool {
        contains_words(&format!("{} {}/{} {}", self.kind, self.namespace, self.name, self.status), query)
    }

    /// The console page that shows it.
    pub fn link(&self, cluster: &str) -> String {
        let (namespace, name) = (escape(&self.namespace), escape(&self.name));
        match self.kind {
            "Node" => format!("/clusters/{cluster}/nodes#node-{name}"),
            "Service" => format!("/clusters/{cluster}/services?namespace={namespace}&q={name}"),
            "Pod" => format!("/clusters/{cluster}/logs?namespace={namespace}&pod={name}"),
            _ => format!("/clusters/{cluster}/workloads?namespace={namespace}&q={name}"),
        }
    }
}

/// Case-insensitive search for the first few words of `query`.
pub fn contains_words(haystack: &str, query: &str) -> bool {
    const MAX_QUERY_CHARS: usize = 320;
    let haystack = haystack.to_lowercase();
    query.chars().take(MAX_QUERY_CHARS).collect::<String>().to_lowercase().split_whitespace().all(|word| haystack.contains(word))
}

fn assess<'a>(kind: &str, status: &'a str, ready: &str) -> (Health, &'a str) {
    let counts: Option<(u64, u64)> = ready.split_once('/').and_then(|(ready, desired)| Some((ready.parse().ok()?, desired.parse().ok()?)));
    let (ready, desired) = counts.unwrap_or_default();
    match (kind, status) {
        ("Node", _) if status.starts_with("Ready") => (Health::Healthy, status),
        // Its type. A Service has no state, so it gets no colour.
        ("Service", _) => (Health::Inactive, status),
        ("CronJob", "True" | "true") => (Health::Inactive, "Suspended"),
        ("CronJob", _) => (Health::Healthy, "Scheduled"),
        ("Pod", "Running") if ready < desired => (Health::Waiting, "Not ready"),
        (_, "Running" | "Active") => (Health::Healthy, status),
        (_, "Complete" | "Completed" | "Succeeded" | "SuccessCriteriaMet" | "Suspended" | "Terminating") => (Health::Inactive, status),
        (_, "Pending" | "ContainerCreating" | "PodInitializing" | "SchedulingGated") => (Health::Waiting, status),
        ("Pod", _) if status.starts_with("Init:") && status.contains('/') => (Health::Waiting, status),
        (_, "") if desired == 0 => (Health::Inactive, "No replicas"),
        (_, "") if ready == 0 => (Health::Failing, "Unavailable"),
        (_, "") if ready < desired => (Health::Waiting, "Partly available"),
        (_, "") => (Health::Healthy, "Available"),
        _ => (Health::Failing, status),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn health_follows_the_kubectl_columns() {
        for (kind, status, ready, health) in [
            ("Pod", "Running", "2/2", Health::Healthy),
            ("Pod", "Running", "1/2", Health::Waiting),
            ("Pod", "Init:0/1", "0/1", Health::Waiting),
            ("Pod", "Init:CrashLoopBackOff", "0/1", Health::Failing),
            ("Pod", "Completed", "0/1", Health::Inactive),
            ("Node", "Ready,SchedulingDisabled", "", Health::Healthy),
            ("Node", "NotReady", "", Health::Failing),
            ("Deployment", "", "0/0", Health::Inactive),
            ("Deployment", "", "0/2", Health::Failing),
            ("Deployment", "", "3/2", Health::Healthy),
            ("Job", "Running", "0/1", Health::Healthy),
        ] {
            assert_eq!(assess(kind, status, ready).0, health, "{kind} {status} {ready}");
        }
    }

    fn item(kind: &'static str, columns: &[&str], row: Value) -> Item {
        let columns: Vec<Value> = columns.iter().map(|name| json!({"name": name})).collect();
        Item::new(kind, &columns, serde_json::from_value(row).unwrap())
    }

    #[test]
    fn a_rollout_shows_unless_the_columns_say_something_worse() {
        let status = |ready, progressing| {
            let status = json!({"replicas": 2, "updatedReplicas": 1, "conditions": [{"type": "Progressing", "status": progressing}]});
            item("Deployment", &["Ready"], json!({"cells": [ready], "object": {"metadata": {}, "spec": {"replicas": 1}, "status": status}})).status
        };
        assert_eq!([status("1/1", "True"), status("0/1", "True"), status("1/1", "False")], ["Rolling out", "Unavailable", rollout::STUCK]);
    }

    #[test]
    fn a_load_balancer_without_an_address_is_waiting() {
        let service = |external| item("Service", &["Type", "External-IP"], json!({"cells": ["LoadBalancer", external], "object": {"metadata": {}}}));
        assert_eq!((service("<pending>").health, service("<pending>").external.as_str()), (Health::Waiting, ""));
        assert_eq!((service("192.0.2.1").status.as_str(), service("192.0.2.1").external.as_str()), ("LoadBalancer", "192.0.2.1"));
    }

    #[test]
    fn a_deployment_does_not_claim_pods_of_a_similar_name() {
        let web = Item { kind: "Deployment", name: "web".into(), ..Item::default() };
        let pod = |owner: &str| Item { owner: Owner { kind: "ReplicaSet".into(), name: owner.into() }, ..Item::default() };
        assert!(web.runs(&pod("web-5d4f")) && !web.runs(&pod("web-api-5d4f")));
    }

    #[test]
    fn a_name_cannot_select_another_path() {
        for name in ["", "..", "web/proxy", "web%2Fproxy", "web?x"] {
            assert!(path_segment("pod", name).is_err(), "{name}");
        }
    }
}
