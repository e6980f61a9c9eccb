//! The minor across restarts, unloading and dead hosts.

use serde_json::{Value, json};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Machine, Options, Request, Service, until};

use super::{SOON, assert_fails, assert_runs, cluster};

const MACHINES: [&str; 3] = ["host-d", "host-e", "host-f"];

#[test]
fn the_minor_survives_unloading_and_a_restart() {
    let environment = ["WHEELHOUSE_UNLOAD_AFTER_SECONDS", "WHEELHOUSE_PARK_AFTER_SECONDS"].map(|name| (name, "1".to_owned())).into();
    let mut service = Service::start_with(Options { environment, ..Options::default() });
    let tenant = service.tenant("first");
    tenant.cli("cluster create old --version=1.35 --wait=2m").ok();
    tenant.cli("cluster create shop --wait=2m").ok();
    let until_unloaded = |service: &Service| {
        let has_unloaded_both = |host: &&str| service.metrics(host).lines().any(|line| line == "wheelhouse_host_replicas_unloaded 2");
        until("both clusters are unloaded", SOON, || HOSTS.iter().all(has_unloaded_both).then_some(()));
    };
    let assert_both_run = || {
        assert_runs(&tenant, "old", "v1.35");
        assert_runs(&tenant, "shop", "v1.37");
    };

    until_unloaded(&service);
    tenant.cli("cluster upgrade shop").ok();
    until_unloaded(&service);
    assert_both_run();

    service.stop();
    service.up();
    assert_both_run();
    until_unloaded(&service);
    tenant.cli("cluster rollback shop").ok();
    assert_runs(&tenant, "shop", "v1.36");
}

/// An upgrade to v1.37 waits for a member that is down, which holds the order between the check and the switch.
#[test]
fn an_order_excludes_others_and_outlives_its_leader() {
    // The order ends only when the dead leader's host counts as not ready.
    let service = Service::start_with(Options { environment: vec![("WHEELHOUSE_HEARTBEAT_SECONDS", "2".to_owned())], ..Options::default() });
    let (tenant, operator) = (service.tenant("first"), service.operator());
    // The system cluster stays on the first hosts, and the tenant's goes to machines that the test can keep down.
    operator.run(&["annotate", "cluster", "system", "-n", "wheelhouse-system", "fleet.wheelhouse.dev/size=manual"]).ok();
    let mut machines = MACHINES.map(|name| Machine::join(&service, name));
    for host in HOSTS {
        tenant.run(&["host", "--kubeconfig", &operator.path().display().to_string(), "cordon", host]).ok();
    }
    tenant.cli("cluster create shop --wait=2m").ok();
    let leader = until("three replicas vote, and one leads", SOON, || {
        let list = operator.object(&["clusters", "-A"]);
        let status = &list["items"].as_array()?.iter().find(|cluster| cluster["metadata"]["name"] == "shop")?["status"];
        let voters = status["members"].as_array()?.iter().filter(|member| member["voter"] == true && member["ready"] == true).count();
        MACHINES.iter().position(|name| status["leader"] == *name).filter(|_| voters == 3)
    });
    let follower = (leader + 1) % MACHINES.len();
    let (api, shop) = (tenant.api(), tenant.kubectl("shop").https());
    let post = |route: &str, body: Value| api.send(&Request::new("POST", format!("/v1/clusters/shop/{route}"), body.to_string()));
    let order = || post("upgrade", json!({"to": "v1.37"}));
    let record = || until("the cluster serves", SOON, || Some(shop.get("/wheelhouse/version")).filter(|answer| answer.status == 200)).json();

    machines[follower].kill();
    let id = until("the order is accepted", SOON, || Some(order()).filter(|answer| answer.status == 202)).json()["cluster"]["upgrade"]["id"].take();
    until("the order names what it waits for", SOON, || {
        cluster(&tenant, "shop")["upgrade"]["message"].as_str()?.contains("to prepare for v1.37").then_some(())
    });
    assert_eq!(order().json()["cluster"]["upgrade"]["id"], id, "the same request joins the order");
    for (route, body) in [("upgrade", json!({"force": true})), ("rollback", json!({})), ("restore", json!({"at": "latest"}))] {
        let refused = post(route, body);
        assert!(refused.status == 409 && refused.body.contains("wait"), "{route}: {refused:?}");
    }
    assert_fails(&tenant.cli("cluster suspend shop"), "wait until that has ended");
    assert_eq!(record()["minor"], "v1.36");

    // A second member that is down and not yet prepared would hold the order again.
    until("the two live replicas are prepared", SOON, || {
        let list = operator.object(&["controlplanereplicas", "-A"]);
        (list["items"].as_array()?.iter().filter(|replica| replica["status"]["prepared"] == "v1.37").count() == 2).then_some(())
    });
    machines[leader].kill();
    machines[follower].run();
    let ended = until("the order ends", SOON, || Some(cluster(&tenant, "shop")["upgrade"].take()).filter(|order| order["phase"] != "Running"));
    assert_eq!(json!([ended["id"], ended["phase"]]), json!([id, "Succeeded"]), "{ended}");
    machines[leader].run();
    assert_runs(&tenant, "shop", "v1.37");
    let record = record();
    assert_eq!(json!([record["previous"], record["order"]]), json!(["v1.36", id]));
}
