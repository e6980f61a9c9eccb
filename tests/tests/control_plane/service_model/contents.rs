//! Operations on what one cluster holds: its settings, the printed undo, and its import as another.

use std::process::{Command, Stdio};

use serde_json::{Value, json};
use wheelhouse_base::Moment;
use wheelhouse_tests::{Ran, free_port, until};

use super::plan::Step;
use super::world::{LIMIT, World};

impl World {
    pub fn add_pod_range(&mut self, step: Step, index: usize) {
        let mut ranges = self.described(index)["additionalPodCIDRs"].as_array().unwrap().clone();
        let range = format!("172.{}.0.0/16", 16 + ranges.len());
        ranges.push(json!(range));
        self.set(step, index, &["add-pod-cidr", &range], "additionalPodCIDRs", json!(ranges));
    }

    pub fn allow_addresses(&mut self, step: Step, index: usize) {
        let other = format!("10.{}.0.0/16", step.pick % 256);
        self.set(step, index, &["allow", &other, "127.0.0.0/8"], "allowedAddresses", json!([other, "127.0.0.0/8"]));
    }

    /// No later step changes a setting, not even a restore.
    pub fn check_settings(&self, index: usize) {
        for (field, value) in &self.clusters[index].settings {
            assert_eq!(self.described(index)[*field], *value, "{field} of {}", self.clusters[index].name);
        }
    }

    /// What the request deleted returns, and a later write to another object of that kind stays.
    pub fn undo(&mut self, step: Step, index: usize) {
        let (name, tenant) = (self.clusters[index].name.clone(), self.clusters[index].tenant);
        let (namespace, kubectl) = (self.new_name(), self.kubectl(index));
        let secret = |name: &str, password: &str| {
            let metadata = json!({"name": name, "namespace": namespace, "labels": {"use": name}});
            kubectl.apply(&json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"password": password}}));
        };
        kubectl.run(&["create", "namespace", &namespace]).ok();
        secret("scratch", "old");
        secret("database", "old");
        kubectl.run(&["delete", "--raw", &format!("/api/v1/namespaces/{namespace}/secrets?labelSelector=use%3Dscratch")]).ok();
        secret("database", "new");
        let printed = until("the audit log prints an undo", LIMIT, || {
            let ran = self.tenants[tenant].run(&["cluster", "audit", &name, "--clients", "--verb=deletecollection", "-n", &namespace]);
            ran.err.lines().chain(ran.out.lines()).find(|line| line.trim_start().starts_with("wheelhouse cluster restore ")).map(str::to_owned)
        });
        let undo: Vec<&str> = printed.split_whitespace().skip(1).map(|word| word.trim_matches('\'')).collect();
        self.during(step, None, |world| drop(world.tenants[tenant].run(&undo)));
        self.until_done(tenant, &undo);
        let template = "--template={{range .items}}{{.metadata.name}}={{.data.password | base64decode}} {{end}}";
        let found =
            until("the Secrets are read", LIMIT, || Some(kubectl.run(&["get", "secrets", "-n", &namespace, template])).filter(|ran| ran.code == 0));
        assert_eq!(found.out, "database=new scratch=old ", "after {printed}");
    }

    pub fn import(&mut self, step: Step, index: usize) {
        let (name, file) = (self.new_name(), self.snapshot(index));
        let source = &self.clusters[index];
        let (tenant, expected, minor) = (source.tenant, source.history.at(Moment::Latest).unwrap(), source.minors.at(Moment::Latest));
        let import = ["cluster", "import", name.as_str(), "--etcd-snapshot", file.as_str()];
        // The command waits for the cluster, and may be interrupted at any time.
        self.during(step, None, |world| {
            let mut running = world.tenants[tenant].command(&import).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
            world.hold();
            running.kill().unwrap();
            running.wait().unwrap();
        });
        let succeeds = |args: &[&str]| self.tenants[tenant].run(args).code == 0;
        until("the import ends", LIMIT, || (succeeds(&import) || succeeds(&["cluster", "get", &name, "--wait=1s"])).then_some(()));
        self.adopt(tenant, name, &expected, minor);
    }

    /// Returns the file.
    fn snapshot(&self, index: usize) -> String {
        let etcdctl = wheelhouse_test_support::installed("etcd", &[]).expect("an import needs etcdctl").join("etcdctl");
        let (cluster, file, address) = (&self.clusters[index], self.path("snapshot.db"), format!("127.0.0.1:{}", free_port()));
        let mut proxy = self.tenants[cluster.tenant].command(&["cluster", "etcd", &cluster.name, "--listen", &address]);
        let mut proxy = proxy.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let mut save = Command::new(etcdctl);
        save.args(["--endpoints", &address, "--command-timeout=20s", "snapshot", "save", &file]);
        until("the snapshot is saved", LIMIT, || (Ran::of(&mut save).code == 0).then_some(()));
        proxy.kill().unwrap();
        proxy.wait().unwrap();
        file
    }

    /// `words` are a subcommand of `cluster`, and its arguments after the cluster's name.
    fn set(&mut self, step: Step, index: usize, words: &[&str], field: &'static str, value: Value) {
        let (name, tenant) = (self.clusters[index].name.clone(), self.clusters[index].tenant);
        let mut command = vec!["cluster", words[0], name.as_str()];
        command.extend_from_slice(&words[1..]);
        self.during(step, None, |world| drop(world.tenants[tenant].run(&command)));
        self.until_done(tenant, &command);
        self.clusters[index].settings.insert(field, value);
    }

    fn described(&self, index: usize) -> Value {
        let cluster = &self.clusters[index];
        serde_json::from_str(&self.until_done(cluster.tenant, &["cluster", "get", &cluster.name, "-o", "json"])).unwrap()
    }
}
