//! A cluster that has ended two hosts is held.

use serde_json::json;
use wheelhouse_tests::string;

use super::*;

const HELD: &str = "ControllersHeld";

impl World<'_> {
    /// Kills a host. With `object`, it leaves the record of a host that died while a controller worked on that key.
    fn end_host(&self, host: &str, object: Option<&str>) {
        let (record, log) = (self.service.data().join(host).join("runaways.json"), || self.service.log(host).matches("host started").count());
        if let Some(object) = object {
            let machine = self.operator.object(&["host", host])["metadata"]["annotations"]["fleet.wheelhouse.dev/machine"].clone();
            let machine: Value = serde_json::from_str(&string(&machine)).expect("the machine is JSON");
            let revision: u64 = string(&self.kubectl.object(&["deployment", "web"])["metadata"]["resourceVersion"]).parse().expect("a number");
            let at = std::time::UNIX_EPOCH.elapsed().expect("the clock is set").as_micros() as u64;
            let strike = json!({"at": at, "build": machine["version"], "cause": "it ate the host", "object": object, "revision": revision});
            std::fs::write(&record, json!([[self.cluster()["status"]["clusterID"], strike]]).to_string()).expect("the record is written");
        }
        let starts = log();
        self.service.kill_host(host);
        until("the host is back", SOON, || (log() > starts).then_some(()));
        until("its record is stored", SOON, || std::fs::read_to_string(&record).map_or(true, |text| text == "[]").then_some(()));
        self.until_settled("three voters", |hosts| hosts.len() == 3);
    }

    fn until_controllers_serve(&self, name: &str) {
        until("the namespace is created", SOON, || {
            let ran = self.kubectl.run(&["create", "namespace", name]);
            (ran.code == 0 || ran.err.contains("AlreadyExists")).then_some(())
        });
        until("the namespace gets its account", SOON, || self.has_account(name).then_some(()));
    }

    fn has_account(&self, namespace: &str) -> bool {
        self.kubectl.run(&["get", "serviceaccount", "default", "-n", namespace]).code == 0
    }
}

#[test]
fn cluster_that_ended_two_hosts_is_held_until_its_tenant_mends_the_object() {
    const WEB: Option<&str> = Some("/registry/apps/deployments/default/web");
    let service = Service::start();
    let tenant = service.tenant("first");
    let demo = World::create(&service, &tenant);
    demo.kubectl.run(&["create", "deployment", "web", "--image=web"]).ok();

    demo.end_host(UP[0], WEB);
    demo.end_host(UP[1], None);
    demo.until_controllers_serve("after-one");
    assert!(!holds(&demo.cluster(), HELD), "a death without a record counts against nobody");

    demo.end_host(UP[2], WEB);
    let notice = until("the tenant is told", SOON, || {
        let conditions = tenant.api().get("/v1/clusters/demo").json()["conditions"].clone();
        conditions.as_array()?.iter().find(|condition| condition["type"] == HELD).map(|condition| condition["message"].to_string())
    });
    assert!(notice.contains("it ate the host; change or delete that object"), "{notice}");
    until("the tenant is notified", SOON, || tenant.run(&["notification", "list"]).out.contains(HELD).then_some(()));
    demo.kubectl.run(&["create", "namespace", "while-held"]).ok();

    // The next leader holds it too. By the time that its host is back, a controller would have served the namespace.
    let leader = string(&demo.cluster()["status"]["leader"]);
    demo.end_host(&leader, None);
    until("the API serves", SOON, || (demo.kubectl.run(&["get", "namespace", "while-held"]).code == 0).then_some(()));
    assert!(holds(&demo.cluster(), HELD) && !demo.has_account("while-held"));

    demo.kubectl.run(&["scale", "deployment", "web", "--replicas=2"]).ok();
    demo.until_controllers_serve("while-held");
    until("the condition goes", SOON, || (!holds(&demo.cluster(), HELD)).then_some(()));
}
