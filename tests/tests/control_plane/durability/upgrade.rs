//! A rolling upgrade and rollback under load, and the previous release beside this build.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;
use std::sync::mpsc;

use wheelhouse_base::release::Release;
use wheelhouse_tests::{Https, Request, Spawned, binary, free_port};

use super::level::{level, until_level};
use super::*;

/// Writes that each mix of builds must acknowledge before the next host restarts.
const WRITES_PER_STEP: usize = 50;

/// Creates ConfigMaps and sends each name, or `None` if it was not acknowledged, until the receiver is dropped.
fn write_until_dropped(api: &Https, results: &mpsc::Sender<Option<String>>) {
    for n in 0..u64::MAX {
        let name = format!("written-{n}");
        let body = serde_json::json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}});
        let created = api.send(&Request::new("POST", "/api/v1/namespaces/default/configmaps", body.to_string())).status == 201;
        if results.send(created.then_some(name)).is_err() {
            return;
        }
    }
}

/// The ConfigMaps as one replica lists them.
fn names_on(api: &Https, replica: u64) -> BTreeSet<String> {
    let api = api.named(&format!("r{replica}.{}", api.server_name));
    let list = until("the replica serves", SOON, || Some(api.get("/api/v1/namespaces/default/configmaps")).filter(|list| list.status == 200));
    list.json()["items"].as_array().into_iter().flatten().filter_map(|item| item["metadata"]["name"].as_str().map(str::to_owned)).collect()
}

#[test]
#[ignore = "needs an older build; run by `make upgrade-test`"]
fn rolling_upgrade_and_rollback_lose_no_write() {
    let old = older_host();
    let service = Service::start();
    let tenant = service.tenant("first");
    let demo = World::create(&service, &tenant);
    fix_system_size(&service);
    let mut machines = NEW_HOSTS.map(|name| Machine::join(&service, name));
    until("six hosts are ready", SOON, || (demo.ready_hosts() == 6).then_some(()));
    machines.iter_mut().for_each(|machine| machine.restart_with(old.clone()));
    demo.evacuate_first_hosts();

    let api = demo.kubectl.https();
    let (sender, results) = mpsc::channel();
    let writer_api = api.clone();
    let writer = std::thread::spawn(move || write_until_dropped(&writer_api, &sender));
    let mut acknowledged = BTreeSet::from(["kept".to_owned()]);
    for program in [binary("wheelhouse-host"), old] {
        for (machine, name) in machines.iter_mut().zip(NEW_HOSTS) {
            machine.restart_with(program.clone());
            until_metric(&service, name, "wheelhouse_host_replicas ", 2);
            acknowledged.extend(results.try_iter().flatten());
            let wanted = acknowledged.len() + WRITES_PER_STEP;
            until("writes continue", SOON, || {
                acknowledged.extend(results.try_iter().flatten());
                (acknowledged.len() >= wanted).then_some(())
            });
            for replica in 4..=6 {
                assert_eq!(&acknowledged - &names_on(&api, replica), BTreeSet::new(), "missing on replica {replica}");
            }
            println!("{name} runs {}: all replicas have {} acknowledged writes", program.display(), acknowledged.len());
        }
    }
    drop(results);
    writer.join().unwrap();
    assert_eq!(demo.replica_ids(), [4, 5, 6], "no replica was replaced");
}

#[test]
#[ignore = "needs an older build; run by `make upgrade-test`"]
fn rolling_upgrade_in_reverse_does_not_harm_a_cluster_of_another_minor() {
    let old = older_host();
    let service = Service::start();
    let tenant = service.tenant("first");
    fix_system_size(&service);
    let mut machines = NEW_HOSTS.map(|name| Machine::join(&service, name));
    for host in UP {
        tenant.run(&["host", "--kubeconfig", &service.operator().path().display().to_string(), "cordon", host]).ok();
    }
    let (demo, _plain) = (World::create(&service, &tenant), World::create_named(&service, &tenant, "plain"));
    let (cluster, api, machine) = (demo.cluster(), demo.kubectl.https(), &mut machines[0]);
    let member = cluster["spec"]["members"].as_array().unwrap().iter().find(|member| member["host"] == NEW_HOSTS[0]).unwrap();
    let replica = member["replicaID"].as_u64().unwrap();
    let name = format!("{}-r{replica}", cluster["status"]["clusterID"].as_str().unwrap());
    let file = machine.data().join(format!("replicas/{name}.json"));
    let format = || serde_json::from_slice::<Value>(&std::fs::read(&file).unwrap()).unwrap()["format"].take();
    let own_api = api.named(&format!("r{replica}.{}", api.server_name));
    let write = |name: &str| {
        let manifest = serde_json::json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}}).to_string();
        until("the cluster takes a write", SOON, || (demo.kubectl.feed(&["apply", "-f", "-"], &manifest).code == 0).then_some(()));
    };
    tenant.run(&["cluster", "upgrade", "demo", "--to=v1.37"]).ok();

    machine.restart_with(old.clone());
    write("beside-the-older-build");
    assert!(names_on(&api, replica).contains("beside-the-older-build"));
    assert_eq!(own_api.get("/version").json()["minor"], "37");
    until("v1.37 is still offered", SOON, || (tenant.run(&["cluster", "upgrade", "plain", "--dry-run"]).code == 0).then_some(()));
    assert_eq!(format(), 2);

    machine.restart_with(binary("wheelhouse-host"));
    assert!(names_on(&api, replica).contains("beside-the-older-build"));
    assert_eq!(own_api.get("/version").json()["minor"], "37");

    tenant.run(&["cluster", "rollback", "demo"]).ok();
    until("the replica's file has the older format", SOON, || (format() == 1).then_some(()));
    machine.restart_with(old);
    write("after-the-rollback");
    assert!(names_on(&api, replica).is_superset(&["kept", "beside-the-older-build", "after-the-rollback"].map(str::to_owned).into()));
    assert_eq!(demo.replica_ids(), [1, 2, 3], "no replica was replaced");
}

#[test]
#[ignore = "needs an older build; run by `make upgrade-test`"]
fn rolling_upgrade_logs_each_write() {
    let old = older_host();
    let service = Service::start();
    let tenant = service.tenant("first");
    fix_system_size(&service);
    let mut machines = NEW_HOSTS.map(|name| Machine::join(&service, name));
    for host in UP {
        tenant.run(&["host", "--kubeconfig", &service.operator().path().display().to_string(), "cordon", host]).ok();
    }
    let demo = World::create(&service, &tenant);
    let (cluster, api, tenant_api) = (demo.cluster(), demo.kubectl.https(), tenant.api());
    let replica_on =
        |host: &str| cluster["spec"]["members"].as_array().unwrap().iter().find(|member| member["host"] == host).unwrap()["replicaID"].to_string();
    let write_on = |host: &str, name: &str| {
        let body = serde_json::json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}}).to_string();
        let (api, request) =
            (api.named(&format!("r{}.{}", replica_on(host), api.server_name)), Request::new("POST", "/api/v1/namespaces/default/configmaps", body));
        until("the ConfigMap exists", SOON, || [201, 409].contains(&api.send(&request).status).then_some(()));
    };
    let until_event = |what: &str, is_wanted: &dyn Fn(&Value) -> bool| {
        until(what, SOON, || {
            let page = Some(tenant_api.get("/v1/clusters/demo/audit?last=1000")).filter(|page| page.status == 200)?.json();
            page["items"].as_array()?.iter().any(is_wanted).then_some(())
        });
    };
    let until_logged = |name: &str| {
        until_event(&format!("{name} is logged"), &|event| {
            event["objectRef"]["name"] == name && event["annotations"]["wheelhouse.dev/recovered"].is_null()
        });
    };

    machines[0].restart_with(old.clone());
    write_on(NEW_HOSTS[1], "beside-the-older-build");
    write_on(NEW_HOSTS[0], "on-the-older-build");
    until_logged("beside-the-older-build");
    until_logged("on-the-older-build");

    machines[1].restart_with(old);
    until("an older build leads", SOON, || {
        if demo.leader() == NEW_HOSTS[2] {
            machines[2].restart_with(binary("wheelhouse-host"));
        }
        NEW_HOSTS[..2].contains(&demo.leader().as_str()).then_some(())
    });
    write_on(NEW_HOSTS[2], "under-the-older-leader");
    until_logged("under-the-older-leader");
}

#[test]
#[ignore = "needs an older build; run by `make upgrade-test`"]
fn rolling_upgrade_keeps_the_level_down_until_the_last_older_program_is_gone() {
    let service = Service::start();
    fix_system_size(&service);
    let mut machine = Machine::join(&service, NEW_HOSTS[0]);
    until("the host has started", SOON, || service.log(NEW_HOSTS[0]).contains("host started").then_some(()));
    machine.restart_with(older_host());
    let port = || format!("127.0.0.1:{}", free_port());
    let start =
        |program: &str, flags: String| Spawned(Command::new(older(program)).args(flags.split(' ')).current_dir(service.data()).spawn().unwrap());
    let hosts: Value = service.operator().run(&["get", "host/host-a", "-o", "json"]).json();
    let peers = hosts["spec"]["addresses"]["peers"].as_str().unwrap();
    let files = "--credentials=host-a/credentials/endpoint --data-dir=older-endpoint";
    let endpoint = start("wheelhouse-endpoint", format!("--listen={} --metrics-listen={} --host={peers} {files}", port(), port()));
    let files =
        "--kubeconfig=host-a/credentials/tenant-api.kubeconfig --operator-key=host-a/operator.key --tls-cert=api/tls.crt --tls-key=api/tls.key";
    let api = start("wheelhouse-api", format!("--listen={} {files}", port()));

    until_level(&service, Release::PREVIOUS, &["wheelhouse-api", "wheelhouse-endpoint", "wheelhouse-host"]);
    machine.restart_with(binary("wheelhouse-host"));
    drop(endpoint);
    until_level(&service, Release::PREVIOUS, &["wheelhouse-api"]);
    assert_eq!(level(&service, "raise").code, 1);
    drop(api);
    until_level(&service, Release::PREVIOUS, &[]);
    assert_eq!(level(&service, "raise").json()["level"], Release::CURRENT.to_string());
}

fn older_host() -> PathBuf {
    older("wheelhouse-host")
}

fn older(program: &str) -> PathBuf {
    PathBuf::from(std::env::var_os("WHEELHOUSE_BASE_BIN").expect("WHEELHOUSE_BASE_BIN names the older programs")).join(program)
}
