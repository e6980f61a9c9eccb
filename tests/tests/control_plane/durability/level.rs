//! The service's level follows the programs that run, the operator's orders and the day after an upgrade.

use serde_json::json;
use wheelhouse_base::release::Release;
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_client::{Client, kubeconfig};
use wheelhouse_kinds::fleet::level::ServiceLevel;
use wheelhouse_tests::Ran;

use super::*;

pub(super) fn level(service: &Service, command: &str) -> Ran {
    service.visitor("operator").run(&["level", command, "-o", "json", "--kubeconfig", &service.operator().path().display().to_string()])
}

/// Waits for this level, with these programs as the reason.
pub(super) fn until_level(service: &Service, release: Release, older: &[&str]) {
    until(&format!("the level is {release}, beside {older:?}"), SOON, || {
        let shown = Some(level(service, "show")).filter(|ran| ran.code == 0)?.json();
        let programs = shown["olderPrograms"].as_array()?.iter().map(|older| older["program"].as_str());
        (shown["level"] == release.to_string() && programs.eq(older.iter().copied().map(Some))).then_some(())
    });
}

/// A client of the system cluster that calls itself what a tenant API of 0.5.0 does.
fn older_tenant_api(service: &Service, runtime: &tokio::runtime::Runtime) -> Client {
    let _entered = runtime.enter();
    let file = service.data().join("host-a/credentials/tenant-api.kubeconfig");
    let client = kubeconfig::client_of_file(&file).expect("the kubeconfig is valid").user_agent("wheelhouse-api");
    runtime.block_on(client.api("", "v1", "namespaces", "").get::<Value>("default")).expect("the system cluster responds");
    client
}

#[test]
fn level_waits_for_an_older_program_and_for_a_hold_and_survives_a_restart() {
    let mut service = Service::start();
    assert_eq!(level(&service, "show").json(), json!({"level": Release::CURRENT, "held": false, "risesAt": null, "olderPrograms": []}));

    let runtime = tokio::runtime::Runtime::new().unwrap();
    let older = older_tenant_api(&service, &runtime);
    until_level(&service, Release::PREVIOUS, &["wheelhouse-api"]);
    let refused = level(&service, "raise");
    assert!(refused.code == 1 && refused.err.contains("wheelhouse-api on 127.0.0.1 (0.5.0 or older)"), "{refused:?}");
    service.tenant("first").run(&["cluster", "create", "demo", "--version=v1.37", "--set=eventTTL=2h", "--wait=3m"]).ok();

    drop((older, runtime));
    until("the day has begun", SOON, || level(&service, "show").json()["risesAt"].as_str().map(drop));
    assert_eq!(level(&service, "hold").json()["risesAt"], Value::Null);
    service.stop();
    service.up();
    let held = level(&service, "show").json();
    assert_eq!([&held["level"], &held["held"]], [&json!(Release::PREVIOUS), &json!(true)]);

    assert!(level(&service, "resume").json()["risesAt"].is_string());
    service.kill_host("host-b");
    let almost = ServiceLevel { upgraded_since: Some(Timestamp::from_secs(SystemClock.now().as_secs() - 86_398)), ..ServiceLevel::OLDEST };
    let patch = json!({"data": almost.data()}).to_string();
    let patch = ["patch", "configmap/service-level", "-n", "wheelhouse-system", "--type=merge", "-p", &patch];
    until("the day is nearly over", SOON, || (service.operator().run(&patch).code == 0).then_some(()));
    until_level(&service, Release::CURRENT, &[]);
}

#[test]
fn node_of_an_old_agent_says_so_until_the_agent_is_upgraded() {
    let service = Service::start();
    let tenant = service.tenant("first");
    let kubectl = World::create(&service, &tenant).kubectl;
    let run = |version: &str| {
        let report = json!({"version": version}).to_string();
        kubectl.apply(&json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "old", "annotations": {"wheelhouse.dev/agent": report}}}));
    };
    let condition = || kubectl.run(&["get", "node/old", "-o", r#"jsonpath={.status.conditions[?(@.type=="AgentOutdated")].message}"#]).ok();
    run("0.4.0 (commit a)");
    let message = until("the Node has the condition", SOON, || Some(condition()).filter(|message| !message.is_empty()));
    assert!(message.starts_with("wheelhouse-node 0.4.0 must be upgraded") && message.contains("--agents"), "{message}");
    run("0.5.0 (commit b)");
    until("the condition is gone", SOON, || condition().is_empty().then_some(()));
}
