//! Failures that could hide a loss: a killed tenant API, a restart or a lost replica around a deletion, and a restart after an operator's change.

use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_tests::webhook::Behaviour;
use wheelhouse_tests::{Machine, Process, Request, Service, until};

use super::destinations::{add, is_about, start, until_received};
use super::log::{evacuate, replica_on};
use super::{SOON, annotation, events, until_event, until_operator_changes};

/// Selects the keys of deleted clusters whose logs are not closed yet.
const OPEN: &str = "--selector=fleet.wheelhouse.dev/audit-open";

#[test]
#[ignore = "waits for the tenant API's restart and for a segment"]
fn killed_tenant_api_has_recorded_every_call_that_it_answered() {
    let service = Service::start();
    let api = service.tenant("acme").api();
    let key = api.send(&Request::new("POST", "/v1/api-keys", "")).json();
    let path = format!("/v1/api-keys/{}", key["id"].as_str().unwrap());
    let process = Process::of_api(&service.data(), &api.address).unwrap();
    let answers = api.send_all(&[Request::new("DELETE", path.as_str(), ""), Request::get("/v1/clusters")]);
    process.signal("KILL").unwrap();
    assert_eq!(Vec::from_iter(answers.iter().map(|answer| answer.status)), [204, 200]);

    for (uri, stage) in [(path.as_str(), "RequestReceived"), (path.as_str(), "ResponseComplete"), ("/v1/clusters", "ResponseComplete")] {
        until_event(&api, "/v1/audit", "the call has its event", |event| event["requestURI"] == uri && event["stage"] == stage);
    }
}

#[test]
#[ignore = "restarts the service, and takes a minute"]
fn deleted_clusters_events_are_delivered_after_a_restart_or_become_a_gap() {
    let (mut service, webhook) = start();
    let tenant = service.tenant("acme");
    let (shop, api) = (tenant.create_cluster("shop"), tenant.api());
    for name in ["returns", "dead"] {
        add(&api, &webhook.destination(name)).json();
        webhook.behave(name, Behaviour::Answer(503, String::new()));
    }
    shop.run(&["create", "configmap", "pending"]).ok();
    tenant.run(&["cluster", "delete", "shop", "--yes", "--wait"]).ok();
    service.stop();
    webhook.behave("returns", Behaviour::Accept);
    service.up();
    until_received(&webhook, "returns", "the pending write", |event| is_about(event, "pending"));

    // Ends the hour.
    let deleted_at = format!("fleet.wheelhouse.dev/deleted-at={}", SystemClock.now().as_secs() - 3600);
    service.operator().run(&["label", "secrets", "-n", SYSTEM_NAMESPACE, OPEN, "--overwrite", deleted_at.as_str()]).ok();
    let gap = until_event(&api, "/v1/audit", "the rest is a gap", |event| event["verb"] == "gap" && annotation(event, "cluster") == "shop");
    assert_eq!(annotation(&gap, "destination"), "dead");
    let open = || service.operator().run(&["get", "secrets", "-n", SYSTEM_NAMESPACE, OPEN, "-o", "name"]).ok();
    until("the log is closed", SOON, || open().trim().is_empty().then_some(()));
    let lost = events(&api, "/v1/audit?cluster=shop").into_iter().find(|event| annotation(event, "notification") == "AuditGap");
    assert_eq!(lost, None, "the deletion has emptied every replica");
}

#[test]
#[ignore = "takes a minute"]
fn replica_that_is_lost_just_before_a_deletion_is_a_gap_without_an_undelete() {
    let (service, webhook) = start();
    let tenant = service.tenant("acme");
    tenant.create_cluster("shop");
    let api = tenant.api();
    add(&api, &webhook.destination("siem")).json();
    let burning = Machine::join(&service, "host-d");
    evacuate(&service, &tenant, "host-c");
    let burnt = replica_on(&service, "host-d").to_string();

    // No host is left to replace the replica, so it stays a member.
    burning.erase();
    let deletion = Request::new("DELETE", "/v1/clusters/shop", "");
    until("the cluster is deleted", SOON, || [202, 404].contains(&api.send(&deletion).status).then_some(()));
    until("the host is deleted", SOON, || (service.operator().run(&["delete", "host", "host-d", "--wait=false"]).code == 0).then_some(()));
    let is_of_shop = |event: &Value| annotation(event, "cluster") == "shop";
    until_received(&webhook, "siem", "the gap", |event| is_of_shop(event) && event["verb"] == "gap" && annotation(event, "replica") == burnt);
    until_event(&api, "/v1/audit", "the account is notified", |event| is_of_shop(event) && annotation(event, "notification") == "AuditGap");
}

#[test]
#[ignore = "restarts the service"]
fn operators_changes_while_the_bucket_is_away_are_logged_after_a_restart() {
    let mut service = Service::start();
    let api = service.tenant("acme").api();
    let (id, operator) = (api.get("/v1/tenants/me").json()["id"].as_str().unwrap().to_owned(), service.operator());
    let patch = |spec: Value| operator.run(&["patch", "tenant", id.as_str(), "--type=merge", "-p", &json!({"spec": spec}).to_string()]).ok();
    until_event(&api, "/v1/audit", "the service writes logs", |_| true);
    patch(json!({"displayName": "not a change of terms"}));
    patch(json!({"quota": {"nodes": 7}}));
    until_operator_changes(&api, 1);

    // A file in the place of the archive fails every upload. A host may create the folder again in between.
    let (folder, aside) = (service.data().join("archive"), service.data().join("aside"));
    std::fs::rename(&folder, &aside).unwrap();
    until("a file is in the folder's place", SOON, || std::fs::write(&folder, "").map_err(|_| std::fs::remove_dir_all(&folder)).ok());
    patch(json!({"suspended": true}));
    patch(json!({"suspended": false}));
    service.stop();
    std::fs::remove_file(&folder).and_then(|()| std::fs::rename(&aside, &folder)).unwrap();
    service.up();
    let suspension = |to: bool| json!({"suspended": {"from": !to, "to": to}});
    assert_eq!(until_operator_changes(&api, 3), [json!({"quota.nodes": {"from": 20, "to": 7}}), suspension(true), suspension(false)]);
}
