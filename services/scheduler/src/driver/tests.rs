use super::*;
use async_trait::async_trait;
use bytes::Bytes;
use serde_json::{Value, json};
use wheelhouse_base::ManualClock;
use wheelhouse_client::{ResponseBody, Transport, TransportError, full_body};
use wheelhouse_kinds::view::{Key, ObjectRef, Record, ResourceName};
use wheelhouse_runtime::Metrics;

/// An API server that refuses the bindings it is told to, once each, and keeps what was asked.
#[derive(Default)]
struct Server {
    asked: Mutex<Vec<(String, Value)>>,
    refuse: Mutex<Vec<String>>,
    changed: Notify,
}

#[async_trait]
impl Transport for Server {
    async fn send(&self, request: http::Request<Bytes>) -> Result<http::Response<ResponseBody>, TransportError> {
        let line = format!("{} {}", request.method(), request.uri().path());
        if line.ends_with("/slow/status") {
            tokio::time::sleep(Duration::from_secs(5)).await;
        }
        if line.starts_with("GET") && line.ends_with("/persistentvolumeclaims/unanswered") {
            return std::future::pending().await;
        }
        let body = serde_json::from_slice(request.body()).unwrap_or_default();
        let refused = {
            let mut refuse = self.refuse.lock();
            refuse.iter().position(|wanted| *wanted == line).map(|at| refuse.remove(at)).is_some()
        };
        self.asked.lock().push((line, body));
        self.changed.notify_one();
        let (code, text) = if refused {
            (409, r#"{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Conflict","message":"taken","code":409}"#)
        } else if request.uri().path().ends_with("/guarded/binding") {
            (403, r#"{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Forbidden","message":"house rule","code":403}"#)
        } else {
            (201, "{}")
        };
        Ok(http::Response::builder().status(code).body(full_body(text)).unwrap())
    }
}

impl Server {
    /// Waits until `count` requests whose line ends so were made, and answers their bodies.
    async fn wait_for(&self, end: &str, count: usize) -> Vec<Value> {
        let look = async {
            loop {
                let found: Vec<Value> = self.asked.lock().iter().filter(|(line, _)| line.ends_with(end)).map(|(_, body)| body.clone()).collect();
                if found.len() >= count {
                    return found;
                }
                self.changed.notified().await;
            }
        };
        tokio::time::timeout(Duration::from_secs(20), look).await.unwrap_or_else(|_| panic!("no {count} requests to {end}"))
    }
}

struct Cluster {
    server: Arc<Server>,
    scheduler: Arc<Scheduler>,
    clock: Arc<ManualClock>,
    views: watch::Sender<Arc<View>>,
    view: View,
}

impl Cluster {
    fn start() -> Self {
        let server = Arc::new(Server::default());
        let clock = Arc::new(ManualClock::at(Timestamp::from_secs(1_000)));
        let scheduler = Scheduler::new(Client::new(server.clone()), clock.clone(), SchedulerMetrics::new(Metrics::default()), "h", None);
        let views = watch::Sender::new(Arc::new(View::default()));
        tokio::spawn(scheduler.clone().run(views.subscribe(), None));
        Self { server, scheduler, clock, views, view: View::default() }
    }

    fn put(&mut self, plural: &'static str, kind: &'static str, namespace: &str, name: &str, rest: Value) {
        let revision = self.view.revision() + 1;
        let (group, api_version) = if kind == "StorageClass" { ("storage.k8s.io", "storage.k8s.io/v1") } else { ("", "v1") };
        let (resource, key) = (ResourceName::new(group, plural), Key::new(namespace, name));
        let rest = rest.to_string();
        let body = format!("\"namespace\":\"{namespace}\",\"name\":\"{name}\",\"uid\":\"uid-{name}\"}},{}", &rest[1..]);
        let record = Record::parse(resource.clone(), key.clone(), api_version, kind, revision, body.into()).unwrap();
        let change = self.view.apply(ObjectRef { resource, key }, Some(Arc::new(record)));
        self.view.advance(revision);
        self.views.send_replace(Arc::new(self.view.clone()));
        self.scheduler.changed(&self.view, &[change]);
    }

    fn node(&mut self, name: &str) {
        self.put("nodes", "Node", "", name, json!({"status": {"allocatable": {"cpu": "64", "memory": "128Gi", "pods": "110"}}}));
    }

    fn pod(&mut self, name: &str) {
        self.put("pods", "Pod", "a", name, json!({"spec": {"containers": [{"name": "c"}]}}));
    }
}

#[tokio::test]
async fn a_pod_is_bound_and_an_event_says_so() {
    let mut cluster = Cluster::start();
    cluster.node("n");
    cluster.pod("p");
    let binding = cluster.server.wait_for("/api/v1/namespaces/a/pods/p/binding", 1).await.remove(0);
    assert_eq!(binding["target"], json!({"kind": "Node", "name": "n"}));
    assert_eq!(binding["metadata"], json!({"name": "p", "namespace": "a", "uid": "uid-p"}));
    let event = cluster.server.wait_for("/api/v1/namespaces/a/events", 1).await.remove(0);
    assert_eq!((&event["reason"], &event["message"]), (&json!("Scheduled"), &json!("Successfully assigned a/p to n")));
    assert_eq!(event["source"]["component"], "default-scheduler");
    assert_eq!((&event["action"], &event["reportingInstance"]), (&json!("Binding"), &json!("default-scheduler-h")));
    assert_eq!(event["eventTime"], "1970-01-01T00:16:40.000000Z");
}

#[tokio::test]
async fn a_refused_binding_is_tried_again_after_a_back_off() {
    let mut cluster = Cluster::start();
    cluster.server.refuse.lock().push("POST /api/v1/namespaces/a/pods/p/binding".into());
    cluster.node("n");
    cluster.pod("p");
    cluster.server.wait_for("/pods/p/binding", 1).await;
    // A change wakes the loop, whose own timer runs on the real clock.
    for _ in 0..1_000 {
        if cluster.server.asked.lock().iter().filter(|(line, _)| line.ends_with("/pods/p/binding")).count() == 2 {
            return;
        }
        cluster.clock.advance(Duration::from_secs(1));
        cluster.pod("q");
        tokio::task::yield_now().await;
    }
    panic!("the binding was not tried again");
}

#[tokio::test]
async fn a_pod_without_a_node_says_why() {
    let mut cluster = Cluster::start();
    cluster.pod("p");
    let patch = cluster.server.wait_for("PATCH /api/v1/namespaces/a/pods/p/status", 1).await.remove(0);
    let condition = &patch["status"]["conditions"][0];
    assert_eq!((&condition["reason"], &condition["message"]), (&json!("Unschedulable"), &json!("no nodes available to schedule pods")));
    let event = cluster.server.wait_for("/api/v1/namespaces/a/events", 1).await.remove(0);
    assert_eq!((&event["reason"], &event["type"]), (&json!("FailedScheduling"), &json!("Warning")));
    cluster.node("n");
    cluster.server.wait_for("/pods/p/binding", 1).await;
}

#[tokio::test(start_paused = true)]
async fn a_binding_does_not_overtake_the_report_of_an_earlier_attempt() {
    let mut cluster = Cluster::start();
    cluster.pod("slow");
    cluster.server.wait_for("/events", 1).await;
    cluster.node("n");
    cluster.server.wait_for("/slow/binding", 1).await;
    let first = cluster.server.asked.lock().iter().map(|(line, _)| line.clone()).find(|line| line.contains("/slow/"));
    assert_eq!(first.as_deref(), Some("PATCH /api/v1/namespaces/a/pods/slow/status"));
}

#[tokio::test]
async fn many_pods_are_bound_without_waiting_for_one_another() {
    let mut cluster = Cluster::start();
    for node in ["n1", "n2", "n3"] {
        cluster.node(node);
    }
    for i in 0..300 {
        cluster.pod(&format!("p{i}"));
    }
    let bindings = cluster.server.wait_for("/binding", 300).await;
    let on = |node: &str| bindings.iter().filter(|binding| binding["target"]["name"] == node).count();
    assert!(["n1", "n2", "n3"].iter().all(|node| on(node) > 90), "they are spread: {}, {}, {}", on("n1"), on("n2"), on("n3"));
}

#[tokio::test]
async fn a_pod_that_already_says_why_gets_no_event_from_a_new_scheduler() {
    let mut cluster = Cluster::start();
    let message = "no nodes available to schedule pods";
    let condition = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": message});
    cluster.put("pods", "Pod", "a", "old", json!({"spec": {"containers": [{"name": "c"}]}, "status": {"conditions": [condition]}}));
    cluster.clock.advance(Duration::from_secs(1));
    cluster.pod("recent");
    // Events are recorded in the order of the attempts.
    let events = cluster.server.wait_for("/api/v1/namespaces/a/events", 1).await;
    assert_eq!(events.iter().map(|event| &event["involvedObject"]["name"]).collect::<Vec<_>>(), ["recent"]);
}

#[tokio::test]
async fn a_pod_is_nominated_until_its_volume_binding_fails() {
    let mut cluster = Cluster::start();
    cluster.node("n");
    cluster.put("storageclasses", "StorageClass", "", "s", json!({"provisioner": "example.com/p", "volumeBindingMode": "WaitForFirstConsumer"}));
    cluster.put("persistentvolumeclaims", "PersistentVolumeClaim", "a", "c", json!({"spec": {"storageClassName": "s"}}));
    let volume = json!({"name": "v", "persistentVolumeClaim": {"claimName": "c"}});
    cluster.put("pods", "Pod", "a", "p", json!({"spec": {"containers": [{"name": "c"}], "volumes": [volume]}}));
    // The server returns the claim without a selected node, as after a provisioner has refused it.
    let patches = cluster.server.wait_for("PATCH /api/v1/namespaces/a/pods/p/status", 2).await;
    assert_eq!(patches[0]["status"], json!({"nominatedNodeName": "n"}));
    assert_eq!(patches[1]["status"], json!({"nominatedNodeName": null}));
}

#[tokio::test(start_paused = true)]
async fn a_scheduler_from_a_standby_decides_only_after_the_first_list() {
    let mut cluster = Cluster::start();
    // Its own scheduler never sees a view, and only collects the changes.
    cluster.views = watch::Sender::new(Arc::new(View::default()));
    cluster.node("n");
    cluster.pod("deleted");
    cluster.pod("waits");
    let mut engine = Engine::new(1);
    cluster.scheduler.inbox.lock().iter().for_each(|change| engine.apply(change, cluster.clock.now()));
    let (client, metrics) = (Client::new(cluster.server.clone()), SchedulerMetrics::new(Metrics::default()));
    let scheduler = Scheduler::new(client, cluster.clock.clone(), metrics, "h", Some(engine));
    let mut running = Box::pin(scheduler.clone().run(cluster.views.subscribe(), None));
    assert!(futures::poll!(&mut running).is_pending());
    let deletion = cluster.view.apply(ObjectRef { resource: ResourceName::new("", "pods"), key: Key::new("a", "deleted") }, None);
    scheduler.changed(&cluster.view, &[deletion]);
    tokio::spawn(running);
    cluster.server.wait_for("/pods/waits/binding", 1).await;
    assert!(!cluster.server.asked.lock().iter().any(|(line, _)| line.contains("deleted")));
}

#[tokio::test]
async fn denied_binding_is_reported_in_an_event_and_the_condition() {
    let mut cluster = Cluster::start();
    cluster.node("n");
    cluster.pod("guarded");
    let message = "running Bind plugin \"DefaultBinder\": house rule";
    let patch = cluster.server.wait_for("/pods/guarded/status", 1).await.remove(0);
    let condition = &patch["status"]["conditions"][0];
    assert_eq!([&condition["status"], &condition["reason"], &condition["message"]], ["False", "SchedulerError", message]);
    assert_eq!(patch["metadata"]["resourceVersion"], "2");
    let event = cluster.server.wait_for("/events", 1).await.remove(0);
    assert_eq!([&event["reason"], &event["message"]], ["FailedScheduling", message]);
}

#[tokio::test]
async fn a_victim_is_marked_and_deleted_only_once() {
    let mark = json!({"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler"});
    let preempted = json!({"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}, "status": {"conditions": [mark]}});
    for (fields, requests) in [(json!({}), 2), (preempted, 0)] {
        let server = Arc::new(Server::default());
        binder::evict(&Client::new(server.clone()), &crate::testing::pod("p", fields), Timestamp::default()).await.unwrap();
        assert_eq!(server.asked.lock().len(), requests);
    }
}

#[tokio::test]
async fn the_wait_for_a_volume_ends_when_its_node_is_deleted() {
    let mut cluster = Cluster::start();
    cluster.node("n");
    cluster.put("storageclasses", "StorageClass", "", "s", json!({"provisioner": "example.com/p", "volumeBindingMode": "WaitForFirstConsumer"}));
    cluster.put("persistentvolumeclaims", "PersistentVolumeClaim", "a", "unanswered", json!({"spec": {"storageClassName": "s"}}));
    let volume = json!({"name": "v", "persistentVolumeClaim": {"claimName": "unanswered"}});
    cluster.put("pods", "Pod", "a", "p", json!({"spec": {"containers": [{"name": "c"}], "volumes": [volume]}}));
    cluster.server.wait_for("/persistentvolumeclaims/unanswered", 1).await;
    let deletion = cluster.view.apply(ObjectRef { resource: ResourceName::new("", "nodes"), key: Key::cluster("n") }, None);
    cluster.scheduler.changed(&cluster.view, &[deletion]);
    let event = cluster.server.wait_for("/events", 1).await.remove(0);
    assert_eq!(event["message"], r#"running PreBind plugin "VolumeBinding": binding volumes: failed to get node "n": node "n" not found"#);
}
