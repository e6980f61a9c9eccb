//! `metrics.k8s.io`: what `kubectl top` reads, from kubelets through their tunnels.
//!
//! Upstream leaves this to a server of its own, which scrapes every kubelet every 15 s. Here an answer is made when it is asked for; a node that is not
//! connected, or does not answer in time, is left out of a list, as one that was not scraped is upstream.

use futures::StreamExt;
use futures::stream;
use http::Method;
use serde_json::{Map, Value, json};
use wheelhouse_meta::Status;
use wheelhouse_meta::gvk::GroupResource;
use wheelhouse_meta::selector::LabelSelector;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::stored;

use super::Kubelet;
use super::usage::{Cpu, Memory, NodeStats, PodStats, Summary};
use crate::discovery::extra::METRICS_GROUP;
use crate::request::path::RequestInfo;
use crate::request::query::Query;
use crate::request::{Answer, media};
use crate::respond::Reply;
use crate::server::ApiServer;

/// Kubelets that are asked at the same time.
const AT_ONCE: usize = 32;

/// Over how long kubelets take a rate.
const WINDOW: &str = "10s";

/// Answers any request to the group: 404 and 405 for what it does not have.
pub async fn answer(server: &ApiServer, method: &Method, info: &RequestInfo, query: &Query) -> Answer<Reply> {
    let resource = match (info.resource.as_str(), info.parts.len()) {
        ("nodes", 1 | 2) if !info.namespaced_path => "nodes",
        ("pods", 1) => "pods",
        ("pods", 2) if info.namespaced_path => "pods",
        _ => return Err(Status::path_not_found().into()),
    };
    if *method != Method::GET || info.verb == "watch" {
        return Err(Status::method_not_allowed().into());
    }
    let snapshot = server.storage.linearizable().await?;
    let selector = LabelSelector::parse(query.text("labelSelector")).map_err(|error| Status::bad_request(error.to_string()))?;
    let asked = Asked { server, snapshot: &snapshot, namespace: info.object_namespace(), selector: &selector, info };
    let mut items = if resource == "nodes" { asked.nodes().await } else { asked.pods().await };
    let kind = if resource == "nodes" { "NodeMetrics" } else { "PodMetrics" };
    let api_version = format!("{METRICS_GROUP}/{}", info.version);
    let value = if info.path_name().is_empty() {
        items.sort_by_cached_key(name_of);
        json!({"kind": format!("{kind}List"), "apiVersion": api_version, "metadata": {}, "items": items})
    } else {
        let group_resource = GroupResource::new(METRICS_GROUP, resource);
        let mut one = items.pop().ok_or_else(|| Box::new(Status::not_found(&group_resource, info.path_name())))?;
        (one["kind"], one["apiVersion"]) = (kind.into(), api_version.into());
        one
    };
    Ok(Reply::ok(media::JSON, value.to_string()))
}

fn name_of(item: &Value) -> (String, String) {
    let text = |field: &str| item["metadata"][field].as_str().unwrap_or_default().to_owned();
    (text("namespace"), text("name"))
}

struct Asked<'a> {
    server: &'a ApiServer,
    snapshot: &'a Snapshot,
    namespace: &'a str,
    selector: &'a LabelSelector,
    info: &'a RequestInfo,
}

impl Asked<'_> {
    async fn nodes(&self) -> Vec<Value> {
        let nodes = self.objects("nodes");
        let measured = stream::iter(nodes).map(|node| async move {
            let summary = self.server.nodes().summary(&Kubelet::of(&node)).await.ok()?;
            node_metrics(&node, &summary.node)
        });
        measured.buffer_unordered(AT_ONCE).filter_map(std::future::ready).collect().await
    }

    async fn pods(&self) -> Vec<Value> {
        let mut by_node: std::collections::BTreeMap<String, Vec<Value>> = std::collections::BTreeMap::new();
        for pod in self.objects("pods") {
            let node = pod["spec"]["nodeName"].as_str().unwrap_or_default();
            if !node.is_empty() {
                by_node.entry(node.to_owned()).or_default().push(pod);
            }
        }
        let measured = stream::iter(by_node).map(|(node, pods)| async move {
            let Some(summary) = self.of_node(&node).await else { return Vec::new() };
            let found = |pod: &Value| {
                let (namespace, name) = name_of(pod);
                pod_metrics(pod, summary.pod(&namespace, &name)?)
            };
            pods.iter().filter_map(found).collect()
        });
        measured.buffer_unordered(AT_ONCE).flat_map(stream::iter).collect().await
    }

    async fn of_node(&self, name: &str) -> Option<std::sync::Arc<Summary>> {
        let nodes = self.server.catalogue.stored("", "nodes")?;
        let record = self.snapshot.get(&nodes.key("", name))?;
        let node = stored::decode(&record.value, "v1", "Node", record.mod_revision).ok()?;
        self.server.nodes().summary(&Kubelet::of(&node)).await.ok()
    }

    /// Objects of the core group that the request is about.
    fn objects(&self, plural: &str) -> Vec<Value> {
        let Some(resource) = self.server.catalogue.stored("", plural) else { return Vec::new() };
        let prefix = resource.key_prefix(self.namespace);
        let end = wheelhouse_mvcc::command::prefix_end(prefix.as_bytes());
        let records = self.snapshot.range(prefix.as_bytes(), Some(&end));
        let objects = records.filter_map(|record| stored::decode(&record.value, "v1", resource.info().kind, record.mod_revision).ok());
        objects.filter(|object| self.is_asked(object)).collect()
    }

    fn is_asked(&self, object: &Value) -> bool {
        let (namespace, name) = name_of(object);
        let named = self.info.path_name().is_empty() || self.info.path_name() == name;
        let fields = self.info.field_selector.iter().all(|wanted| {
            let value = match wanted.field.as_str() {
                "metadata.name" => &name,
                "metadata.namespace" => &namespace,
                _ => return false,
            };
            (*value == wanted.value) != wanted.negated
        });
        named && fields && self.selector.matches(object["metadata"]["labels"].as_object())
    }
}

fn node_metrics(node: &Value, stats: &NodeStats) -> Option<Value> {
    Some(json!({"metadata": metadata(node), "timestamp": time(&stats.cpu)?, "window": WINDOW, "usage": usage(&stats.cpu, &stats.memory)?}))
}

/// `None` until every container was measured, as upstream's server has it.
fn pod_metrics(pod: &Value, stats: &PodStats) -> Option<Value> {
    let container =
        |container: &super::usage::ContainerStats| Some(json!({"name": container.name, "usage": usage(&container.cpu, &container.memory)?}));
    let containers: Vec<Value> = stats.containers.iter().map(container).collect::<Option<_>>()?;
    let first = stats.containers.first()?;
    Some(json!({"metadata": metadata(pod), "timestamp": time(&first.cpu)?, "window": WINDOW, "containers": containers}))
}

fn metadata(object: &Value) -> Value {
    let mut metadata = Map::new();
    for field in ["name", "namespace", "creationTimestamp", "labels"] {
        if let Some(value) = object["metadata"].get(field) {
            metadata.insert(field.to_owned(), value.clone());
        }
    }
    metadata.into()
}

/// To the second, as the API's times are. `None` for what was never measured: clients refuse a whole list for one time that is none.
fn time(cpu: &Cpu) -> Option<String> {
    match cpu.time.split_once('.') {
        Some((seconds, _)) => Some(format!("{seconds}Z")),
        None => Some(cpu.time.clone()).filter(|time| !time.is_empty()),
    }
}

fn usage(cpu: &Cpu, memory: &Memory) -> Option<Value> {
    Some(json!({"cpu": cores(cpu.usage_nano_cores?), "memory": bytes(memory.working_set_bytes?)}))
}

/// Billionths of a core as a quantity, in the largest unit that loses nothing.
fn cores(nano: u64) -> String {
    let units = [(1_000_000_000, ""), (1_000_000, "m"), (1_000, "u")];
    match units.iter().find(|(size, _)| nano.is_multiple_of(*size)) {
        Some((size, unit)) => format!("{}{unit}", nano / size),
        None => format!("{nano}n"),
    }
}

fn bytes(bytes: u64) -> String {
    let units = [(1 << 30, "Gi"), (1 << 20, "Mi"), (1 << 10, "Ki")];
    match units.iter().find(|(size, _)| bytes.is_multiple_of(*size) && bytes != 0) {
        Some((size, unit)) => format!("{}{unit}", bytes / size),
        None => bytes.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_are_canonical() {
        assert_eq!([0, 1, 1_000, 250_000_000, 2_000_000_000].map(cores), ["0", "1n", "1u", "250m", "2"]);
        assert_eq!([0, 1, 1024, 12 << 20, 1 << 30].map(bytes), ["0", "1", "1Ki", "12Mi", "1Gi"]);
    }

    #[test]
    fn a_pod_is_shown_once_all_its_containers_are_measured() {
        let stats = |text: &str| serde_json::from_str::<PodStats>(text).unwrap();
        let pod = json!({"metadata": {"name": "p", "namespace": "d", "labels": {"a": "b"}, "uid": "u"}});
        let whole = stats(
            r#"{"containers":[{"name":"c","cpu":{"time":"2026-12-01T00:00:00.5Z","usageNanoCores":7000000},"memory":{"workingSetBytes":2048}}]}"#,
        );
        let shown = pod_metrics(&pod, &whole).unwrap();
        assert_eq!(shown["containers"], json!([{"name": "c", "usage": {"cpu": "7m", "memory": "2Ki"}}]));
        assert_eq!((&shown["timestamp"], &shown["metadata"]["labels"]["a"]), (&json!("2026-12-01T00:00:00Z"), &json!("b")));
        assert!(shown["metadata"].get("uid").is_none());
        assert!(pod_metrics(&pod, &stats(r#"{"containers":[{"name":"c","memory":{"workingSetBytes":1}}]}"#)).is_none());
        assert!(pod_metrics(&pod, &stats("{}")).is_none());
        let timeless = r#"{"containers":[{"name":"c","cpu":{"usageNanoCores":1},"memory":{"workingSetBytes":1}}]}"#;
        assert!(pod_metrics(&pod, &stats(timeless)).is_none());
    }
}
