//! The disk of one host hangs, while its process and its network stay healthy.

use std::time::Duration;

use serde_json::Value;
use wheelhouse_tests::sickness::{Storage, StorageFault};
use wheelhouse_tests::{Options, Service, until};

const SOON: Duration = Duration::from_secs(120);

#[test]
fn a_host_whose_disk_hangs_is_replaced_and_returns_by_itself() {
    let timers = [("WHEELHOUSE_DISK_STALL_SECONDS", "2"), ("WHEELHOUSE_GONE_SECONDS", "10")].map(|(name, seconds)| (name, seconds.to_owned()));
    let mut service = Service::stopped(Options { hosts: 4, ..Options::default() });
    let storage = Storage::new(&service.data().join("archive"));
    service.set_environment(timers.into_iter().chain([storage.environment()]).collect());
    service.up();
    let (tenant, operator) = (service.tenant("first"), service.operator());
    tenant.run(&["cluster", "create", "demo", "--wait=3m"]).ok();
    let kubectl = tenant.kubectl("demo");
    let get = |what: &[&str]| -> Value {
        let arguments = [&["get", "-o", "json", "--request-timeout=10s"], what].concat();
        serde_json::from_str(&operator.run(&arguments).out).unwrap_or_default()
    };
    let demo = || get(&["clusters", "-A", "--field-selector=metadata.name=demo"])["items"][0].take();
    let sick = until("the cluster has a leader", SOON, || demo()["status"]["leader"].as_str().map(str::to_owned));
    let until_reason = |reason: &str| {
        until(reason, SOON, || {
            let conditions = get(&["host", &sick])["status"]["conditions"].take();
            conditions.as_array()?.iter().any(|condition| condition["type"] == "Ready" && condition["reason"] == reason).then_some(())
        });
    };

    storage.cause(StorageFault::HungDisk(service.host(&sick)));
    until_reason("DiskStalled");
    let metrics = service.metrics(&sick);
    let gauge = |name: &str| metrics.lines().find_map(|line| line.strip_prefix(name)?.trim().parse::<f64>().ok()).expect(name);
    assert!(gauge("wheelhouse_host_disk_sync_outstanding_seconds") >= 2.0 && gauge("wheelhouse_host_disk_stalled") >= 1.0);
    tenant.run(&["api-key", "create"]).ok();
    until("another host leads", SOON, || demo()["status"]["leader"].as_str().filter(|leader| *leader != sick).map(drop));
    kubectl.run(&["create", "configmap", "while-hung"]).ok();
    until("three other hosts have a ready voter", SOON, || {
        let members = demo()["status"]["members"].take();
        let is_healthy = |member: &&Value| member["host"] != *sick && member["ready"] == true && member["voter"] == true;
        (members.as_array()?.iter().filter(is_healthy).count() == 3).then_some(())
    });

    storage.heal();
    until_reason("Heartbeat");

    let process = service.host(&sick);
    storage.cause(StorageFault::HungDisk(process));
    process.signal("TERM").expect("the host takes a signal");
    until("the host has exited", SOON, || process.command_line().map_or(true, |words| words.is_empty()).then_some(()));
}
