//! Which requests get events, at which stages, and what a slow or full log does to them.

use wheelhouse_apiserver::audit::{HostRequest, HostRoutes};
use wheelhouse_apiserver::etcd_snapshot::audit_read;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::Txn;
use wheelhouse_objects::frozen;

use super::*;

#[tokio::test]
async fn default_policy_records_metadata_and_leaves_out_noise() {
    let cluster = Cluster::start().await;
    let jane = cluster.admin("jane");
    for path in ["/api", "/version", "/metrics"] {
        jane.get(path, 200).await;
    }
    let response = jane.send("POST", MAPS, JSON, config_map("a", "1").to_string().into_bytes()).await;
    let events = cluster.events();
    assert_eq!(field(&events, "auditID"), [response.headers()["audit-id"].to_str().unwrap()]);
    let event = &events[0];
    let summary = json!([event["level"], event["user"]["username"], event["sourceIPs"], event["objectRef"]["name"], event["requestObject"]]);
    assert_eq!(summary, json!(["Metadata", "jane", ["127.0.0.9"], "a", null]));
    assert_eq!(annotation(event, "committed-revision"), cluster.revision().to_string());

    jane.call("POST", &format!("{MAPS}?dryRun=All"), config_map("b", "1"), 201).await;
    assert_eq!(annotation(&cluster.event(), "revision"), "");
}

#[tokio::test]
async fn watch_has_three_stages_and_completes_when_its_client_leaves() {
    let cluster = Cluster::with_rule(json!({"level": "RequestResponse"})).await;
    let response = cluster.admin("jane").send("GET", &format!("{MAPS}?watch=true"), JSON, Vec::new()).await;
    let begun = cluster.events();
    assert_eq!(field(&begun, "stage"), ["RequestReceived", "ResponseStarted"]);
    assert!(begun[0]["responseStatus"].is_null());
    drop(response);
    let ended = cluster.late_event().await;
    assert_eq!((&ended["stage"], &ended["auditID"]), (&json!("ResponseComplete"), &begun[0]["auditID"]));
    assert_eq!(cluster.server.streams().used(), 0);
}

#[tokio::test]
async fn write_whose_client_disconnects_or_times_out_gets_its_event_and_revision() {
    let cluster = Cluster::start().await;
    let jane = cluster.admin("jane");
    cluster.store.stalls_next.store(true, Ordering::Relaxed);
    tokio::select! {
        _ = jane.call("POST", MAPS, config_map("a", "1"), 201) => panic!("the commit never answers"),
        () = cluster.store.stalled.notified() => {}
    }
    let event = cluster.late_event().await;
    assert_eq!((&event["responseStatus"]["code"], &event["objectRef"]["name"]), (&json!(499), &json!("a")));
    assert_eq!(annotation(&event, "committed-revision"), cluster.revision().to_string());

    cluster.store.stalls_next.store(true, Ordering::Relaxed);
    jane.call("DELETE", &format!("{MAPS}/a?timeout=1s"), Value::Null, 504).await;
    let event = cluster.late_event().await;
    assert_eq!(event["responseStatus"]["code"], 504);
    assert_eq!(annotation(&event, "committed-revision"), cluster.revision().to_string());
}

#[tokio::test]
async fn no_policy_hides_the_operator_or_the_etcd_api() {
    let cluster = Cluster::with_rule(json!({"level": "None"})).await;
    let jane = cluster.admin("jane");
    jane.get(MAPS, 200).await;
    cluster.admin("wheelhouse:operator").with("impersonate-user", "joe").get(MAPS, 403).await;
    audit_read(&cluster.server, &jane.connection, "list", "/etcdserverpb.KV/Range", b"/registry/a&b", b"\0").await.unwrap();
    let events = cluster.events();
    assert_eq!(field(&events, "requestURI"), [MAPS, "/etcdserverpb.KV/Range?key=/registry/a%26b&range_end=%00"]);
    assert_eq!([&events[0]["user"]["username"], &events[1]["user"]["username"]], ["wheelhouse:operator", "jane"]);
    assert_eq!(cluster.log.operator_accesses.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn busy_log_delays_a_write_and_a_full_one_refuses_it_only_if_strict() {
    let cluster = Cluster::start().await;
    let (jane, before) = (cluster.admin("jane"), cluster.revision());
    cluster.log.room.send_replace(Room::Busy);
    let mut create = Box::pin(jane.call("POST", MAPS, config_map("a", "1"), 201));
    assert!(futures::poll!(&mut create).is_pending());
    jane.get("/version", 200).await;
    assert_eq!(cluster.revision(), before);
    cluster.log.room.send_replace(Room::Full);
    create.await;

    cluster.server.set_audit_policy(None, true);
    jane.call("POST", MAPS, config_map("b", "1"), 503).await;
    jane.get("/version", 200).await;
    cluster.user("system:node:a", &["system:nodes"]).get("/api/v1/services", 200).await;
    cluster.log.room.send_replace(Room::Free);
    jane.get(&format!("{MAPS}/b"), 404).await;
}

#[tokio::test]
async fn flood_of_strangers_is_counted_in_few_events_and_hides_no_user() {
    let cluster = Cluster::start().await;
    let (anonymous, jane, began) = (cluster.connect(Vec::new()), cluster.admin("jane"), SystemClock.now());
    let forger = anonymous.with("authorization", "Bearer forged");
    for _ in 0..200 {
        forger.get(MAPS, 401).await;
        anonymous.get(MAPS, 403).await;
    }
    jane.get(&format!("{MAPS}/missing"), 404).await;
    cluster.server.flush_audit();
    let (own, strangers): (Vec<Value>, Vec<Value>) = cluster.events().into_iter().partition(|event| event["user"]["username"] == "jane");
    let seconds = SystemClock.now().since(began).as_secs() + 2;
    assert!(own.len() == 1 && strangers.len() as u64 <= 11 * seconds, "{} events in {seconds} s", strangers.len());
    assert_eq!(strangers.iter().map(|event| annotation(event, "count").parse().unwrap_or(1_u64)).sum::<u64>(), 400);
}

struct Echo;

#[async_trait]
impl HostRoutes for Echo {
    async fn serve(&self, request: HostRequest) -> Result<Response<Bytes>, Box<Status>> {
        Ok(Response::new(json!([request.path, request.query, request.user.name, request.body.len()]).to_string().into()))
    }
}

#[tokio::test]
async fn only_the_service_reaches_the_hosts_routes_also_in_a_frozen_cluster() {
    let cluster = Cluster::start().await;
    cluster.server.set_host_routes(Arc::new(Echo));
    cluster.store.commit(Command::Txn { txn: Txn::default().put(frozen::KEY, "{}"), fence: None }).await.unwrap();
    let (service, path) = (cluster.user("wheelhouse:tenant-api", &[]), "/wheelhouse/host/audit?after=3");
    assert_eq!(service.call("POST", path, json!(12), 200).await, json!(["/wheelhouse/host/audit", "after=3", "wheelhouse:tenant-api", 2]));
    assert!(cluster.events().is_empty());
    cluster.admin("jane").get(path, 403).await;
    service.with("impersonate-user", "wheelhouse:tenant:a").get(path, 403).await;
    assert_eq!(cluster.events().len(), 2);
}
