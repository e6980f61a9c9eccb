//! The stock etcdctl against a hosted cluster.

use std::net::TcpListener;
use std::process::{Command, Stdio};

use serde_json::json;
use wheelhouse_tests::{Ran, Request, Spawned, binary};

use super::*;

#[test]
fn etcdctl_shows_status_and_alarms_and_loses_its_watch_when_revoked() {
    let Some(programs) = wheelhouse_test_support::installed("etcd", &[]) else { return };
    let program = programs.join("etcdctl");
    let service = Service::start();
    let tenant = service.tenant("first");
    let demo = World::create(&service, &tenant);
    let credentials = || demo.kubectl.run(&["get", "secrets", "-n", "kube-system", "-o", "name"]).ok();
    let before = credentials();
    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let mut proxy = Command::new(binary("wheelhouse"));
    proxy.args(["cluster", "etcd", "demo", "--listen", &address]).env("XDG_CONFIG_HOME", tenant.config());
    let _proxy = Spawned(proxy.stdout(Stdio::null()).spawn().unwrap());
    let command = |arguments: &str| {
        let mut command = Command::new(&program);
        command.args(["--endpoints", &address]).args(arguments.split(' '));
        command
    };
    let etcdctl = |arguments: &str| Some(Ran::of(command(arguments))).filter(|ran| ran.code == 0);
    let status = || until("endpoint status", SOON, || etcdctl("endpoint status --write-out=json")).json()[0]["Status"].take();
    let until_alarms =
        |expected: &str| until(&format!("the alarms are {expected:?}"), SOON, || etcdctl("alarm list").filter(|ran| ran.out == expected));

    let healthy = until("a leader is known", SOON, || Some(status()).filter(|status| status["errors"].is_null()));
    let number = |pointer: &str| healthy.pointer(pointer).and_then(Value::as_u64).unwrap_or_else(|| panic!("{pointer} is missing in {healthy}"));
    assert!(demo.replica_ids().contains(&number("/leader")) && demo.replica_ids().contains(&number("/header/member_id")), "{healthy}");
    assert!(number("/raftIndex") >= number("/raftAppliedIndex") && number("/raftTerm") > 0, "{healthy}");
    assert!(number("/dbSize") >= number("/dbSizeInUse") && number("/header/revision") > 1, "{healthy}");
    until_alarms("");

    let api = demo.kubectl.https();
    for n in 0..4 {
        let created = api.send(&Request::new("POST", limits::CONFIG_MAPS, limits::large(&format!("large-{n}"), n)));
        assert_eq!(created.status, 201);
    }
    demo.patch_spec(json!({"storageQuotaBytes": 4 << 20}));
    UP.iter().for_each(|host| until_metric(&service, host, "wheelhouse_store_quota_bytes", 4 << 20));
    let alarms: Vec<String> = demo.replica_ids().iter().map(|id| format!("memberID:{id} alarm:NOSPACE ")).collect();
    until_alarms(&alarms.iter().map(|alarm| alarm.clone() + "\n").collect::<String>());
    let full = until("the status lists the alarms", SOON, || Some(status()).filter(|status| status["errors"] == json!(alarms)));
    assert!(full["dbSizeInUse"].as_u64() >= Some(4 << 20), "{full}");
    demo.kubectl.run(&["delete", "configmap", "large-0"]).ok();
    until_alarms("");

    // etcdctl reconnects for ever, so the end of its watch shows as silence.
    let events = tempfile::NamedTempFile::new().unwrap();
    let _watch = Spawned(command("watch /registry/core/configmaps/default/kept").stdout(events.reopen().unwrap()).spawn().unwrap());
    let mut touches = 0;
    let mut unseen = || {
        touches += 1;
        demo.kubectl.run(&["annotate", "configmap", "kept", "--overwrite", &format!("at=touch-{touches}-")]).ok();
        let seen = String::from_utf8_lossy(&std::fs::read(events.path()).unwrap()).into_owned();
        (1..=touches).rev().position(|touch| seen.contains(&format!("touch-{touch}-")))
    };
    until("the watch runs", SOON, &mut unseen);
    let secret = credentials().lines().find(|secret| !before.contains(secret)).unwrap().to_owned();
    tenant.run(&["cluster", "kubeconfig", "demo", "--revoke", secret.trim_start_matches("secret/wheelhouse-credential-")]).ok();
    until("the watch misses ten changes in a row", SOON, || unseen().filter(|missed| *missed >= 10));
}
