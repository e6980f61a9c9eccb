//! Clusters survive host replacement, damaged disks and upgrades, and stay within their limits.

mod budgets;
mod clocks;
mod etcd;
mod growth;
mod identity;
mod level;
mod limits;
mod runaways;
mod upgrade;

use wheelhouse_tests::holds;

use super::*;

const NEW_HOSTS: [&str; 3] = ["host-d", "host-e", "host-f"];

impl<'a> World<'a> {
    /// Creates a cluster that holds the ConfigMap `kept`.
    fn create(service: &'a Service, tenant: &'a Tenant) -> Self {
        Self::create_named(service, tenant, "demo")
    }

    fn create_named(service: &'a Service, tenant: &'a Tenant, name: &'static str) -> Self {
        tenant.run(&["cluster", "create", name, "--wait=3m"]).ok();
        let world = Self::new(service, tenant, name);
        world.kubectl.run(&["create", "configmap", "kept"]).ok();
        world.until_settled("three voters", |hosts| hosts.len() == 3);
        world
    }

    fn patch_spec(&self, spec: Value) {
        let patch = serde_json::json!({"spec": spec}).to_string();
        until("the cluster is patched", SOON, || {
            let cluster = self.cluster();
            let namespace = cluster["metadata"]["namespace"].as_str()?;
            (self.operator.run(&["patch", "cluster", self.name, "-n", namespace, "--type=merge", "-p", &patch]).code == 0).then_some(())
        });
    }

    /// Moves every replica off the hosts that `up` runs, one host at a time.
    fn evacuate_first_hosts(&self) {
        until("six hosts are ready", SOON, || (self.ready_hosts() == 6).then_some(()));
        for host in UP {
            self.host(&["evacuate", host, "--wait=1m"]);
        }
    }
}

/// Keeps the system cluster at three replicas, however many hosts join.
fn fix_system_size(service: &Service) {
    service.operator().run(&["annotate", "cluster", "system", "-n", "wheelhouse-system", "fleet.wheelhouse.dev/size=manual"]).ok();
}

/// Waits until a host's metrics have a line that starts with `name` and ends with `value`.
fn until_metric(service: &Service, host: &str, name: &str, value: u64) {
    let value = format!(" {value}");
    until(&format!("{host} reports {name}{value}"), SOON, || {
        service.metrics(host).lines().any(|line| line.starts_with(name) && line.ends_with(&value)).then_some(())
    });
}

#[test]
fn suspended_cluster_survives_the_replacement_of_all_hosts() {
    let service = Service::start();
    let tenant = service.tenant("first");
    let demo = World::create(&service, &tenant);
    let only_the_system_runs = |hosts: [&str; 3]| hosts.iter().for_each(|host| until_metric(&service, host, "wheelhouse_host_replicas ", 1));
    demo.patch_spec(serde_json::json!({"suspended": true}));
    only_the_system_runs(UP);

    let _machines = NEW_HOSTS.map(|name| Machine::join(&service, name));
    demo.evacuate_first_hosts();
    only_the_system_runs(NEW_HOSTS);
    assert_eq!(demo.replica_ids(), [4, 5, 6]);

    demo.patch_spec(serde_json::json!({"suspended": false}));
    demo.works();
}

#[test]
fn replica_starts_once_its_file_can_be_written() {
    /// Keeps a file from being replaced, which permissions cannot do for root.
    struct Mounted(std::path::PathBuf);
    impl Drop for Mounted {
        fn drop(&mut self) {
            let _ = std::process::Command::new("umount").arg(&self.0).status();
        }
    }

    if !rustix::process::geteuid().is_root() {
        return wheelhouse_test_support::skip("mounting needs root");
    }
    let mut service = Service::start();
    until_metric(&service, "host-b", "wheelhouse_host_replicas ", 1);
    service.stop();
    let files = std::fs::read_dir(service.data().join("host-b/replicas")).unwrap();
    let file = files.map(|entry| entry.unwrap().path()).find(|path| path.extension().is_some_and(|extension| extension == "json")).unwrap();
    // The host records the first start in this file, through a temporary file.
    let mut content: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    content["opened"] = false.into();
    std::fs::write(&file, content.to_string()).unwrap();
    assert!(std::process::Command::new("mount").arg("--bind").args([&file, &file]).status().unwrap().success());
    let obstacle = Mounted(file);

    std::thread::scope(|scope| {
        let log = service.data().join("logs/host-b.log");
        scope.spawn(move || {
            let failed = |line: &str| line.contains("replica action failed") && line.contains("failed to write");
            until("the write fails", SOON, || std::fs::read_to_string(&log).unwrap().lines().any(failed).then_some(()));
            drop(obstacle);
        });
        service.up();
    });
    until_metric(&service, "host-b", "wheelhouse_host_replicas ", 1);
}

#[test]
fn replica_recovers_from_a_failed_start_and_from_lost_synced_writes() {
    let mut service = Service::start();
    let tenant = service.tenant("first");
    let cluster = World::create(&service, &tenant).cluster();
    let host = service.data().join("host-b");
    let audit = host.join("audit").join(cluster["status"]["clusterID"].as_str().unwrap());
    service.stop();
    std::fs::remove_dir_all(&audit).unwrap();
    std::fs::write(&audit, "not a directory").unwrap();
    // As after a power cut between the two writes of a renewal.
    std::fs::copy(service.data().join("host-a/tls.key"), host.join("tls.key")).unwrap();
    service.up();
    let reasons = ["get", "cpr", "-A", "--field-selector=spec.host=host-b", "-o", "jsonpath={..conditions[0].reason}"];
    until("the fault is reported", SOON, || (service.operator().run(&reasons).out == "Faulted Serving").then_some(()));
    std::fs::remove_file(&audit).unwrap();
    until("the replica restarts", SOON, || (service.operator().run(&reasons).out == "Serving Serving").then_some(()));

    service.stop();
    let files = |folder: &Path| std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect::<Vec<_>>();
    for log in files(&host.join("db")).iter().filter(|file| file.extension().is_some_and(|extension| extension == "log")) {
        std::fs::write(log, "").unwrap();
    }
    service.up();
    let demo = World::new(&service, &tenant, "demo");
    until("the replica is replaced", SOON, || demo.replica_ids().contains(&4).then_some(()));
    demo.until_settled("three voters", |hosts| hosts.len() == 3);
    demo.works();
    assert!(files(&host).iter().any(|file| file.to_string_lossy().contains("db.damaged-")));
}
