//! Hosts that come, leave, fall silent, lose their disks and run out of room, under one service whose waiting times are short.

#[path = "control_plane/durability/mod.rs"]
mod durability;

use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::Value;
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_tests::{Kubectl, Machine, Options, Service, Tenant, Writer, until};

/// Moving a replica takes a second or two; the machine may be busy with other things.
const SOON: Duration = Duration::from_secs(60);

/// A host is not ready after four missed heartbeats, and given up so long after that.
const GONE_SECONDS: u64 = 5;

/// Hosts that `up` runs.
const UP: [&str; 3] = ["host-a", "host-b", "host-c"];

/// More than any disk has, so that every one counts as full.
const WHOLE_DISK_MIB: &str = "1000000000";

#[test]
fn clusters_outlive_their_machines() {
    let environment = vec![("WHEELHOUSE_HEARTBEAT_SECONDS", "1".to_owned()), ("WHEELHOUSE_GONE_SECONDS", GONE_SECONDS.to_string())];
    let service = Service::start_with(Options { environment, ..Options::default() });
    let tenant = service.tenant("first");
    tenant.run(&["cluster", "create", "demo", "--wait=3m"]).ok();
    let demo = World::new(&service, &tenant, "demo");
    demo.kubectl.run(&["create", "configmap", "kept"]).ok();

    let (mut d, mut e) = five_replicas_wait_for_five_hosts(&demo);
    an_evacuated_host_is_left(&demo);
    a_silent_host_is_replaced(&demo, &mut d);
    a_deleted_host_is_replaced_at_once(&demo, &mut d);
    without_a_spare_host_the_cluster_says_so(&demo, &mut e);
    lost_data_is_replaced_under_a_new_id(&demo, &mut e);
    a_drained_host_leaves_no_gap(&demo, &mut e);
}

#[test]
fn full_disks() {
    let mut service = Service::start_with(Options::default());
    let tenant = service.tenant("first");
    tenant.run(&["cluster", "create", "demo", "--wait=3m"]).ok();
    let demo = World::new(&service, &tenant, "demo");
    demo.kubectl.run(&["create", "configmap", "kept"]).ok();
    let _with_room = Machine::join(&service, "host-e");
    until("the machine is ready", SOON, || (demo.ready_hosts() == 4).then_some(()));
    drop(demo);
    full_disks_refuse_writes_and_serve_the_rest(&mut service, &tenant);
}

#[test]
fn host_keeps_replicas_that_it_cannot_read_or_is_not_assigned() {
    let mut service = Service::start();
    let tenant = service.tenant("first");
    tenant.run(&["cluster", "create", "demo", "--wait=3m"]).ok();
    tenant.kubectl("demo").run(&["create", "configmap", "kept"]).ok();
    World::new(&service, &tenant, "demo").until_settled("three voters", |hosts| hosts.len() == 3);
    service.stop();

    let host = service.data().join("host-b");
    let mut files = std::fs::read_dir(host.join("replicas")).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let name = files.find(|file| file.starts_with("c-")).unwrap().replace(".json", "");
    let file = host.join(format!("replicas/{name}.json"));
    let rewrite = |from: &Path, to: &Path, change: fn(&mut Value)| {
        let mut content: Value = serde_json::from_slice(&std::fs::read(from).unwrap()).unwrap();
        change(&mut content);
        std::fs::write(to, content.to_string()).unwrap();
    };
    let unassigned = format!("{}-r9.json", name.rsplit_once("-r").unwrap().0);
    rewrite(&file, &host.join("replicas").join(&unassigned), |content| content["spec"]["replicaID"] = 9.into());
    rewrite(&file, &file, |content| content["format"] = 2.into());
    rewrite(&host.join("host.json"), &host.join("host.json"), |content| content["rack"] = "r1".into());
    let newer = std::fs::read(&file).unwrap();
    service.up();

    let until_reason = |service: &Service, reason: &str| {
        let query = ["get", "cpr", "-n", "wheelhouse-system", &name, "-o", "jsonpath={.status.conditions[0].reason}"];
        until(&format!("the replica is {reason}"), SOON, || (service.operator().run(&query).out == reason).then_some(()));
    };
    until_reason(&service, "Unreadable");
    for metric in ["wheelhouse_host_replicas 1", "wheelhouse_host_replicas_unreadable 1", "wheelhouse_host_replicas_quarantined 1"] {
        until(metric, SOON, || service.metrics("host-b").lines().any(|line| line == metric).then_some(()));
    }
    assert!(host.join("quarantine").join(&unassigned).exists());
    assert_eq!(std::fs::read(&file).unwrap(), newer);
    World::new(&service, &tenant, "demo").works();

    // Readable again, and in quarantine: its assignment brings it back with its data and its id.
    service.stop();
    rewrite(&file, &host.join(format!("quarantine/{name}.json")), |content| content["format"] = 1.into());
    std::fs::remove_file(&file).unwrap();
    service.up();
    until_reason(&service, "Serving");
    assert!(!host.join(format!("quarantine/{name}.json")).exists());
    assert_eq!(World::new(&service, &tenant, "demo").replica_ids(), [1, 2, 3]);
}

#[test]
fn credentials_are_written_to_a_bare_file_name() {
    let folder = tempfile::tempdir().unwrap();
    for arguments in ["init --data-dir a --name a", "credentials --data-dir a node-groups --out groups.kubeconfig"] {
        let mut command = std::process::Command::new(wheelhouse_tests::binary("wheelhouse-host"));
        let output = command.args(arguments.split(' ')).current_dir(folder.path()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
    Connection::parse(&std::fs::read_to_string(folder.path().join("groups.kubeconfig")).unwrap()).unwrap();
}

/// One cluster, as its tenant and the operator see it.
struct World<'a> {
    service: &'a Service,
    tenant: &'a Tenant,
    operator: Kubectl,
    kubectl: Kubectl,
    name: &'static str,
}

impl<'a> World<'a> {
    fn new(service: &'a Service, tenant: &'a Tenant, name: &'static str) -> Self {
        Self { service, tenant, operator: service.operator(), kubectl: tenant.kubectl(name), name }
    }

    /// The cluster's object.
    fn cluster(&self) -> Value {
        let list = self.operator.run(&["get", "clusters", "-A", "-o", "json", "--request-timeout=10s"]);
        let list: Value = serde_json::from_str(&list.out).unwrap_or_default();
        let found = list["items"].as_array().into_iter().flatten().find(|c| c["metadata"]["name"] == self.name);
        found.cloned().unwrap_or_default()
    }

    /// Hosts of the voters whose replicas serve; empty unless they are exactly what is ordered.
    fn settled_hosts(&self) -> Vec<String> {
        let cluster = self.cluster();
        let list = |pointer: &str, wanted: fn(&Value) -> bool| -> Vec<(u64, String)> {
            let members = cluster.pointer(pointer).and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
            let read = |m: &Value| Some((m["replicaID"].as_u64()?, m["host"].as_str()?.to_owned()));
            members.iter().filter(|m| wanted(m)).filter_map(read).collect()
        };
        let (ordered, serving) = (list("/spec/members", |_| true), list("/status/members", |m| m["voter"] == true && m["ready"] == true));
        if ordered == serving { ordered.into_iter().map(|(_, host)| host).collect() } else { Vec::new() }
    }

    /// Waits until the group is what was ordered and that fulfils a wish.
    fn until_settled(&self, what: &str, wish: impl Fn(&[String]) -> bool) -> Vec<String> {
        until(what, SOON, || Some(self.settled_hosts()).filter(|hosts| !hosts.is_empty() && wish(hosts)))
    }

    fn placed(&self) -> (String, String) {
        let cluster = self.cluster();
        let conditions = cluster["status"]["conditions"].as_array().map(Vec::as_slice).unwrap_or_default();
        let placed = conditions.iter().find(|c| c["type"] == "Placed").cloned().unwrap_or_default();
        let text = |field: &str| placed[field].as_str().unwrap_or_default().to_owned();
        (text("reason"), text("message"))
    }

    fn replica_ids(&self) -> Vec<u64> {
        self.cluster()["spec"]["members"].as_array().into_iter().flatten().filter_map(|m| m["replicaID"].as_u64()).collect()
    }

    fn leader(&self) -> String {
        self.cluster()["status"]["leader"].as_str().unwrap_or_default().to_owned()
    }

    fn ready_hosts(&self) -> usize {
        let path = r#"jsonpath={.items[*].status.conditions[?(@.type=="Ready")].status}"#;
        self.operator.run(&["get", "hosts", "-o", path]).out.split_whitespace().filter(|status| *status == "True").count()
    }

    /// Moves a replica to a machine, unless it has one; answers where the replicas are then.
    fn bring_to(&self, machine: &str) -> Vec<String> {
        let held = self.until_settled("the group is settled", |hosts| hosts.len() == 3);
        if held.iter().any(|h| h == machine) {
            return held;
        }
        let from = held.iter().find(|h| UP.contains(&h.as_str())).expect("three hosts, of which at most two are machines");
        let elsewhere: Vec<&str> = self.hosts().into_iter().filter(|h| *h != machine && !held.iter().any(|held| held == h)).collect();
        elsewhere.iter().for_each(|host| drop(self.host(&["cordon", host])));
        self.host(&["evacuate", from]);
        let held = self.until_settled("a replica moves to the machine", |hosts| hosts.len() == 3 && hosts.iter().any(|h| h == machine));
        elsewhere.into_iter().chain([from.as_str()]).for_each(|host| drop(self.host(&["uncordon", host])));
        held
    }

    fn hosts(&self) -> Vec<&'static str> {
        let known = self.operator.run(&["get", "hosts", "-o", "name"]).out;
        ["host-a", "host-b", "host-c", "host-d", "host-e"].into_iter().filter(|name| known.contains(name)).collect()
    }

    /// The operator's tool.
    fn host(&self, args: &[&str]) -> String {
        let kubeconfig = self.service.data().join("system.kubeconfig").display().to_string();
        self.tenant.run(&[&["host", "--kubeconfig", &kubeconfig], args].concat()).ok()
    }

    /// What was written at the beginning is there, and more can be written.
    fn works(&self) {
        until("the cluster answers", SOON, || {
            (self.kubectl.run(&["get", "configmap", "kept", "-o", "name", "--request-timeout=5s"]).code == 0).then_some(())
        });
        until("the cluster takes writes", SOON, || {
            (self.kubectl.run(&["annotate", "configmap", "kept", "at=now", "--overwrite", "--request-timeout=5s"]).code == 0).then_some(())
        });
    }
}

fn five_replicas_wait_for_five_hosts(demo: &World<'_>) -> (Machine, Machine) {
    demo.tenant.run(&["cluster", "scale", demo.name, "--replicas", "5"]).ok();
    demo.tenant.run(&["cluster", "create", "five", "--replicas", "5"]).ok();
    let (reason, message) = until("the reason is given", SOON, || Some(demo.placed()).filter(|(reason, _)| reason == "NoHost"));
    assert_eq!((reason.as_str(), message.as_str()), ("NoHost", "no host for 2 of 5 replicas; of 3 hosts: 3 already running a replica"));
    let five = demo.tenant.run(&["cluster", "get", "five", "--wait=2m", "-o", "json"]).json();
    assert_eq!((five["state"].as_str(), five["readyReplicas"].as_i64()), (Some("Ready"), Some(3)));
    assert!(five["conditions"].to_string().contains("running with 3 of 5 replicas"), "{five}");
    demo.works();

    let (d, e) = (Machine::join(demo.service, "host-d"), Machine::join(demo.service, "host-e"));
    for name in ["demo", "five"] {
        demo.tenant.run(&["cluster", "scale", name, "--replicas", "5", "--wait=2m"]).ok();
    }
    demo.until_settled("five voters", |hosts| hosts.len() == 5);
    demo.works();
    demo.tenant.run(&["cluster", "scale", demo.name, "--replicas", "3", "--wait=2m"]).ok();
    demo.until_settled("three voters", |hosts| hosts.len() == 3);
    demo.tenant.run(&["cluster", "delete", "five", "--yes", "--wait=2m"]).ok();
    demo.works();
    (d, e)
}

fn an_evacuated_host_is_left(demo: &World<'_>) {
    demo.host(&["evacuate", "host-c", "--wait=2m"]);
    assert!(demo.host(&["list"]).contains("evacuating"));
    demo.until_settled("the evacuated host is left", |hosts| hosts.len() == 3 && !hosts.iter().any(|h| h == "host-c"));
    until_nothing_is_on("host-c", &demo.service.data().join("host-c"));
    demo.works();
    demo.host(&["uncordon", "host-c"]);
    assert!(!demo.host(&["list"]).contains("evacuating"));
}

fn until_nothing_is_on(host: &str, data: &Path) {
    let replicas = data.join("replicas");
    until(&format!("the replicas on {host} are destroyed"), SOON, || (std::fs::read_dir(&replicas).ok()?.count() == 0).then_some(()));
}

fn a_silent_host_is_replaced(demo: &World<'_>, d: &mut Machine) {
    demo.bring_to("host-d");
    let before = demo.replica_ids();
    d.kill();
    let killed = Instant::now();
    demo.until_settled("the silent host is replaced", |hosts| hosts.len() == 3 && !hosts.iter().any(|h| h == "host-d"));
    assert!(killed.elapsed() >= Duration::from_secs(GONE_SECONDS), "a reboot moves nothing: {:?}", killed.elapsed());
    assert!(demo.replica_ids().iter().any(|id| !before.contains(id)), "a new replica has an id of its own");
    demo.works();
    d.run();
    // With five hosts again, the system cluster puts a new replica there.
    let is_tenants = |file: std::io::Result<std::fs::DirEntry>| file.is_ok_and(|file| file.file_name().to_string_lossy().starts_with("c-"));
    until("the replaced replica is gone", SOON, || (!std::fs::read_dir(d.data().join("replicas")).ok()?.any(is_tenants)).then_some(()));
}

fn a_deleted_host_is_replaced_at_once(demo: &World<'_>, d: &mut Machine) {
    until("the host is ready again", SOON, || (demo.ready_hosts() == 5).then_some(()));
    demo.bring_to("host-d");
    d.kill();
    demo.operator.run(&["delete", "host", "host-d", "--wait=false"]).ok();
    demo.until_settled("the deleted host is replaced", |hosts| hosts.len() == 3 && !hosts.iter().any(|h| h == "host-d"));
    demo.works();
}

fn without_a_spare_host_the_cluster_says_so(demo: &World<'_>, e: &mut Machine) {
    let held = demo.bring_to("host-e");
    let free: Vec<&str> = ["host-a", "host-b", "host-c"].into_iter().filter(|h| !held.iter().any(|held| held == h)).collect();
    for host in &free {
        demo.host(&["cordon", host]);
    }
    e.kill();
    let message = until("the reason is given", SOON, || Some(demo.placed()).filter(|(reason, _)| reason == "NoHost")).1;
    assert!(message.starts_with("no host for 1 of 3 replicas; of 4 hosts: ") && message.contains("1 cordoned"), "{message}");
    demo.works();
    e.run();
    until("it is placed again when the host is back", SOON, || (demo.placed().0 == "Placed").then_some(()));
    for host in &free {
        demo.host(&["uncordon", host]);
    }
    demo.until_settled("nothing moved", |hosts| hosts.iter().any(|h| h == "host-e"));
}

fn lost_data_is_replaced_under_a_new_id(demo: &World<'_>, e: &mut Machine) {
    let before = demo.replica_ids();
    e.kill();
    std::fs::remove_dir_all(e.data().join("db")).expect("the disk is taken out");
    e.run();
    let moved = until("the lost replica has a successor", SOON, || {
        let hosts = demo.settled_hosts();
        (hosts.len() == 3 && demo.replica_ids() != before).then_some(hosts)
    });
    assert_eq!(demo.replica_ids().iter().filter(|id| !before.contains(id)).count(), 1, "one id is new: {moved:?}");
    demo.works();
}

/// SIGTERM to a host that leads: its leaderships leave first, so that clients hardly notice. `make bench` measures the gap and the drain.
fn a_drained_host_leaves_no_gap(demo: &World<'_>, e: &mut Machine) {
    demo.bring_to("host-e");
    let deadline = Instant::now() + SOON * 2;
    while demo.leader() != "host-e" {
        assert!(Instant::now() < deadline, "the machine does not become the leader; {} leads", demo.leader());
        let leader = demo.leader();
        if leader.is_empty() {
            continue;
        }
        let stopped = demo.service.host(&leader);
        stopped.signal("TERM").expect("the host takes a signal");
        // The cluster's status lags behind a restart. Stopping the next host before this one is back would leave no quorum.
        until("the host has exited", SOON, || stopped.command_line().map_or(true, |words| words.is_empty()).then_some(()));
        let runs_replicas = |line: &str| line.strip_prefix("wheelhouse_host_replicas ").is_some_and(|count| count != "0");
        // On a busy machine, a restart can take longer than `GONE_SECONDS`.
        let is_replaced = || demo.settled_hosts().iter().filter(|host| **host != leader).count() == 3;
        let is_back = |line: &str| runs_replicas(line) || (line == "wheelhouse_host_replicas 0" && is_replaced());
        until("the host runs its replicas again, or others do", SOON, || demo.service.metrics(&leader).lines().any(is_back).then_some(()));
        demo.works();
        until("somebody else leads", SOON, || Some(demo.leader()).filter(|now| !now.is_empty() && *now != leader));
        demo.until_settled("the group is whole again", |hosts| hosts.len() == 3);
    }
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let connection = Connection::parse(&demo.kubectl.kubeconfig()).expect("a kubeconfig");
    let writer = runtime.block_on(async { Writer::start(connection) }).expect("the writer starts");
    until("the writer writes", SOON, || writer.longest_gap_after(Instant::now()).ok());
    let log = || std::fs::read(demo.service.data().join("logs/host-e.log")).expect("the host has a log");
    let logged = log().len();
    let asked = Instant::now();
    let took = e.stop();
    let over = Instant::now();
    until("the writer goes on", SOON, || writer.wrote_after(over).then_some(()));
    let gap = writer.longest_gap_after(asked).expect("something was written");
    writer.stop();
    eprintln!("drained in {took:?}; the longest gap between writes was {gap:?}");
    let drain = String::from_utf8_lossy(&log()[logged..]).into_owned();
    assert!(drain.contains("transferred leaderships remaining=0"), "the host exited as a leader:\n{drain}");
    assert!(!drain.contains("timed out transferring leaderships"), "the drain ended by its timeout:\n{drain}");
    until("somebody else leads", SOON, || Some(demo.leader()).filter(|now| !now.is_empty() && now != "host-e"));
    demo.works();
    e.run();
    demo.until_settled("the group is whole again", |hosts| hosts.len() == 3);
}

/// The disks of `up`'s hosts are full. A cluster with a replica on the machine is led from there; one without takes nothing new, serves what it has and
/// lets it be deleted.
fn full_disks_refuse_writes_and_serve_the_rest(service: &mut Service, tenant: &Tenant) {
    let demo = World::new(service, tenant, "demo");
    demo.bring_to("host-e");
    demo.host(&["cordon", "host-e"]);
    tenant.run(&["cluster", "create", "full", "--wait=3m"]).ok();
    let full = tenant.kubectl("full");
    full.run(&["create", "configmap", "kept"]).ok();
    full.run(&["create", "configmap", "deleted"]).ok();
    let kubectl = tenant.kubectl("demo");
    drop(demo);
    service.stop();
    service.set_environment(vec![("WHEELHOUSE_DISK_RESERVE_MIB", WHOLE_DISK_MIB.to_owned())]);
    service.up();

    until("the host with room leads", SOON, || (kubectl.run(&["annotate", "configmap", "kept", "at=room", "--overwrite"]).code == 0).then_some(()));
    until("reads are served", SOON, || (full.run(&["get", "configmap", "kept", "--request-timeout=5s"]).code == 0).then_some(()));
    let refused = full.run(&["create", "configmap", "more", "--request-timeout=10s"]);
    assert_ne!(refused.code, 0, "{refused:?}");
    assert!(refused.err.contains("a host of this cluster is out of disk space; reads and deletes still work"), "{}", refused.err);
    full.run(&["delete", "configmap", "deleted", "--timeout=20s"]).ok();
    assert_ne!(full.run(&["get", "configmap", "deleted"]).code, 0);

    service.stop();
    service.set_environment(Vec::new());
    service.up();
    until("writes are taken when there is room", SOON, || {
        (full.run(&["create", "configmap", "more", "--request-timeout=5s"]).code == 0).then_some(())
    });
    assert_eq!(full.run(&["get", "configmap", "kept", "-o", "name"]).ok().trim(), "configmap/kept");
}
