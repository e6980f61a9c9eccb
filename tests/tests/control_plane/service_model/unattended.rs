//! What the service does by itself. Every later check also finds a cluster that has expired early.

use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_base::{Clock, Moment, SystemClock};
use wheelhouse_tests::unattended::{approve_agent, expire_in, open_window, task};
use wheelhouse_tests::{observe, until};

use super::plan::{Failure, Step};
use super::world::{LIMIT, World};

/// So that most expiries fall into their step's failure.
const EXPIRY_SECONDS: i64 = 3;

impl World {
    pub fn extend(&mut self, step: Step, index: usize) {
        let (name, tenant) = (self.clusters[index].name.clone(), self.clusters[index].tenant);
        let extend = ["cluster", "extend", &name, "--ttl=1h"];
        self.during(step, None, |world| drop(world.tenants[tenant].run(&extend)));
        self.until_done(tenant, &extend);
    }

    pub fn expire(&mut self, step: Step, index: usize) {
        let (name, tenant) = (self.clusters[index].name.clone(), self.clusters[index].tenant);
        // These failures need all clusters while they begin, or wait for them while they heal.
        let is_late = matches!(step.failure, Failure::ClockStep | Failure::EarlierCopy | Failure::MemoryCap | Failure::ReinstallBesideStaleHost);
        let early = (!is_late).then(|| expire_in(&self.service, &self.tenants[tenant], &name, EXPIRY_SECONDS));
        self.during(step, None, |_| until("the expiry is due", LIMIT, || early.is_none_or(|at| SystemClock.now() > at).then_some(())));
        let expires = early.unwrap_or_else(|| expire_in(&self.service, &self.tenants[tenant], &name, EXPIRY_SECONDS));
        self.until_cluster(&name, "is gone", Value::is_null);
        let list: Value = serde_json::from_str(&self.until_done(tenant, &["cluster", "list", "--deleted", "-o", "json"])).unwrap();
        let deleted = list["items"].as_array().unwrap().iter().find(|deleted| deleted["name"] == name.as_str()).unwrap();
        let Ok(Moment::Time(deleted_at)) = deleted["deletedAt"].as_str().unwrap().parse() else { panic!("{deleted}") };
        assert!(deleted_at >= expires || self.is_doubtful(deleted_at), "{name} went before {expires:?}: {deleted}");
        let undeleted: Value = serde_json::from_str(&self.until_done(tenant, &["cluster", "undelete", &name, "-o", "json"])).unwrap();
        assert!(undeleted["expiresAt"].is_null(), "{undeleted}");
    }

    /// The test plays the node's agent.
    pub fn maintain(&mut self, step: Step, index: usize) {
        let (name, tenant) = (self.clusters[index].name.clone(), self.clusters[index].tenant);
        self.until_done(tenant, &["cluster", "release", &name]);
        approve_agent(&self.service, std::env::consts::ARCH);
        let kubectl = self.kubectl(index);
        let report = |order: &Value, sha256: &Value| json!({"architecture": std::env::consts::ARCH, "order": order, "sha256": sha256}).to_string();
        let metadata = json!({"name": "n", "annotations": {"wheelhouse.dev/agent": report(&"".into(), &"old".into())}});
        let node = json!({"apiVersion": "v1", "kind": "Node", "metadata": metadata, "status": {"conditions": [{"type": "Ready", "status": "True"}]}});
        until("the node exists", LIMIT, || (kubectl.feed(&["apply", "-f", "-"], &node.to_string()).code == 0).then_some(()));

        // Another minute makes it another window than that of an earlier step.
        self.windows += 1;
        let window = open_window(SystemClock.now().plus(Duration::from_secs(300 * self.windows)));
        let settings = ["cluster", "settings", &name, "autoUpgrade=agents", "machineMaxAge=1d", &window];
        let mut orders = std::collections::BTreeSet::new();
        self.during(step, None, |world| drop(world.tenants[tenant].run(&settings)));
        self.until_done(tenant, &settings);
        until("the window has upgraded the agent", 2 * LIMIT, || {
            let request = kubectl.run(&["get", "node", "n", "-o", r"jsonpath={.metadata.annotations.wheelhouse\.dev/agent-upgrade}"]).out;
            if let Ok(request) = serde_json::from_str::<Value>(&request) {
                orders.insert(request["order"].to_string());
                kubectl.run(&[
                    "annotate",
                    "node",
                    "n",
                    "--overwrite",
                    &format!("wheelhouse.dev/agent={}", report(&request["order"], &request["sha256"])),
                ]);
            }
            let agents = task(&self.tenants[tenant], &name, "last", "agents");
            assert_ne!(agents["state"], "Failed", "{agents}");
            observe(|| format!("orders: {orders:?}"));
            (!orders.is_empty() && agents["state"] == "Done").then_some(())
        });
        assert_eq!(orders.len(), 1, "one window gave several orders: {orders:?}");
        until("the node is deleted", LIMIT, || (kubectl.run(&["delete", "node", "n", "--ignore-not-found"]).code == 0).then_some(()));
    }
}
