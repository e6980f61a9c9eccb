//! A cluster's audit log across restarts, suspensions, restores, moves and dead hosts.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Https, Machine, Request, Service, Tenant, until};

use super::{SOON, annotation, events, until_event};

const LOG: &str = "/v1/clusters/shop/audit";
const CONFIG_MAPS: &str = "/api/v1/namespaces/default/configmaps";

fn creation(name: &str) -> Request {
    Request::new("POST", CONFIG_MAPS, json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}}).to_string())
}

/// Retries, because the cluster may be electing a leader.
fn write(api: &Https, name: &str) {
    until("the ConfigMap exists", SOON, || [201, 409].contains(&api.send(&creation(name)).status).then_some(()));
}

fn is_write(event: &Value, verb: &str, name: &str) -> bool {
    event["verb"] == verb && event["objectRef"]["name"] == name && !annotation(event, "committed-revision").is_empty()
}

fn is_gap(event: &Value) -> bool {
    annotation(event, "gap") == "true"
}

fn on_replica(api: &Https, replica: u64) -> Https {
    api.named(&format!("r{replica}.{}", api.server_name))
}

/// The operator's view of the cluster `shop`.
fn shop(service: &Service) -> Value {
    let clusters = service.operator().object(&["clusters", "-A"]);
    clusters["items"].as_array().into_iter().flatten().find(|cluster| cluster["metadata"]["name"] == "shop").cloned().unwrap_or_default()
}

pub(super) fn replica_on(service: &Service, host: &str) -> u64 {
    until("the host has a replica", SOON, || {
        shop(service)["spec"]["members"].as_array()?.iter().find(|member| member["host"] == host)?["replicaID"].as_u64()
    })
}

pub(super) fn evacuate(service: &Service, tenant: &Tenant, host: &str) {
    tenant.run(&["host", "--kubeconfig", &service.operator().path().display().to_string(), "evacuate", host, "--wait=2m"]).ok();
}

#[test]
fn log_keeps_every_write_and_only_a_kill_is_a_gap() {
    // Each stop must find events that are not uploaded yet.
    let mut service = Service::start_with_default_timers();
    let tenant = service.tenant("acme");
    let (cluster, api) = (tenant.create_cluster("shop").https(), tenant.api());

    write(&cluster, "before-restart");
    service.stop();
    service.up();
    admin_who_restores_or_clones_removes_nothing(&tenant, &cluster);
    suspension_empties_the_spools(&service, &tenant, &cluster);
    write(&cluster, "before-deletion");
    tenant.run(&["cluster", "delete", "shop", "--yes", "--wait"]).ok();
    tenant.run(&["cluster", "undelete", "shop", "--wait"]).ok();

    let killed = replica_on(&service, "host-b");
    write(&on_replica(&cluster, killed), "before-kill");
    service.kill_host("host-b");
    until_event(&api, LOG, "the kill is a gap", |event| is_gap(event) && annotation(event, "replica") == killed.to_string());
    until_event(&api, LOG, "the last write has an event", |event| is_write(event, "create", "before-kill"));

    let log = events(&api, LOG);
    for name in ["before-restart", "undone", "before-suspension", "before-deletion"] {
        assert!(log.iter().any(|event| is_write(event, "create", name)), "no event for {name}");
    }
    let restores: Vec<&Value> = log.iter().filter(|event| event["verb"] == "restore").collect();
    assert!(matches!(restores[..], [event] if event["user"]["username"].as_str().unwrap().starts_with("key:")), "{restores:?}");
    let order = format!("restore to {}", annotation(restores[0], "backup-revision"));
    until_event(&api, "/v1/audit", "the account's log has the moment", |event| annotation(event, "message") == order);
    let others: Vec<&Value> = log.iter().filter(|event| is_gap(event) && annotation(event, "replica") != killed.to_string()).collect();
    assert!(others.is_empty(), "{others:?}");
    let sequences: Vec<usize> = log.iter().map(|event| annotation(event, "sequence").parse().unwrap()).collect();
    assert_eq!(sequences, Vec::from_iter(1..=log.len()));
    let of_clone = until_event(&api, "/v1/clusters/copy/audit", "the clone has a log", |event| event["objectRef"]["resource"] == "configmaps");
    assert!(!log.iter().any(|event| event["auditID"] == of_clone["auditID"]), "the clone's log is its own");
    assert!(!events(&api, "/v1/clusters/copy/audit").iter().any(|event| is_write(event, "create", "before-restart")));
}

fn admin_who_restores_or_clones_removes_nothing(tenant: &Tenant, cluster: &Https) {
    let list = until("the cluster serves", SOON, || Some(cluster.get(CONFIG_MAPS)).filter(|list| list.status == 200)).json();
    write(cluster, "undone");
    assert_eq!(cluster.get("/wheelhouse/host/audit").status, 403, "a cluster's admin has no way to the log");
    // The tenant API refuses it until the restarted cluster is reported ready.
    let before = list["metadata"]["resourceVersion"].as_str().unwrap();
    until("the restore succeeds", SOON, || (tenant.run(&["cluster", "restore", "shop", "--at", before, "--yes"]).code == 0).then_some(()));
    until("the write is undone", SOON, || (cluster.get(format!("{CONFIG_MAPS}/undone")).status == 404).then_some(()));
    tenant.run(&["cluster", "create", "copy", "--from", "shop", "--wait"]).ok();
    write(&tenant.kubectl("copy").https(), "in-the-clone");
}

fn suspension_empties_the_spools(service: &Service, tenant: &Tenant, cluster: &Https) {
    write(cluster, "before-suspension");
    let series = format!("wheelhouse_audit_lag_seconds{{cluster={}}}", shop(service)["status"]["clusterID"]);
    assert!(HOSTS.iter().all(|host| service.metrics(host).contains(&series)));
    tenant.run(&["cluster", "suspend", "shop"]).ok();
    let is_complete = |condition: &Value| condition["type"] == "Archived" && condition["reason"] == "Complete";
    until("the last upload is done", SOON, || shop(service)["status"]["conditions"].as_array()?.iter().any(is_complete).then_some(()));
    until("the replicas have stopped", SOON, || HOSTS.iter().all(|host| !service.metrics(host).contains(&series)).then_some(()));
    tenant.run(&["cluster", "resume", "shop", "--wait"]).ok();
    let is_stored = events(&tenant.api(), LOG).iter().any(|event| is_write(event, "create", "before-suspension"));
    assert!(is_stored, "the event reached the bucket before the cluster stopped");
}

#[test]
#[ignore = "takes a minute"]
fn host_that_burns_just_after_a_deletion_hides_nothing_and_a_move_is_not_a_gap() {
    // The host must burn before its last events are uploaded.
    let service = Service::start_with_default_timers();
    let tenant = service.tenant("acme");
    let (cluster, api) = (tenant.create_cluster("shop").https(), tenant.api());
    let burning = Machine::join(&service, "host-d");
    write(&on_replica(&cluster, replica_on(&service, "host-c")), "before-move");
    evacuate(&service, &tenant, "host-c");
    let spools = service.data().join("host-c/spool");
    until("the moved replicas leave no spool", SOON, || (std::fs::read_dir(&spools).ok()?.count() == 0).then_some(()));

    let (burnt, _spare) = (replica_on(&service, "host-d"), Machine::join(&service, "host-e"));
    let doomed = on_replica(&cluster, burnt);
    write(&doomed, "evidence");
    // A spool sends about once a second, so the deletion's event is on this disk alone.
    let answers = doomed.send_all(&[creation("decoy"), Request::new("DELETE", format!("{CONFIG_MAPS}/evidence"), "{}")]);
    burning.erase();
    assert_eq!(Vec::from_iter(answers.iter().map(|answer| answer.status)), [201, 200]);
    // The repair meets a change of leader too.
    let leader = until("another host leads", SOON, || {
        let cluster = shop(&service);
        HOSTS.into_iter().find(|host| cluster["status"]["leader"] == *host)
    });
    service.kill_host(leader);

    let created = until_event(&api, LOG, "the write before the move has an event", |event| is_write(event, "create", "before-move"));
    assert_eq!(annotation(&created, "recovered"), "");
    let deletion = until_event(&api, LOG, "the deletion has an event before the host is replaced", |event| is_write(event, "delete", "evidence"));
    assert_eq!(deletion["user"]["username"], created["user"]["username"]);

    until("the host is deleted", SOON, || (service.operator().run(&["delete", "host", "host-d", "--wait=false"]).code == 0).then_some(()));
    until_event(&api, LOG, "the burnt replica is a gap", |event| is_gap(event) && annotation(event, "replica") == burnt.to_string());
    let log = events(&api, LOG);
    let named: BTreeSet<u64> = log.iter().filter(|event| is_gap(event)).map(|event| annotation(event, "replica").parse().unwrap()).collect();
    assert!(named.is_subset(&[burnt, replica_on(&service, leader)].into()), "the move made a gap: {named:?}");
}
