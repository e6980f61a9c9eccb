//! The controller with a real driver process, whose hook makes it fail at any step.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wheelhouse_base::{Clock, ManualClock, Timestamp};
use wheelhouse_kinds::fleet::node_group::{NodeGroupStatus, state};
use wheelhouse_kinds::view::Key;
use wheelhouse_tenant_types::scaling::ALWAYS_ON;

use super::{Driver, Options, Program, check};
use crate::cluster::{Join, TenantCluster};
use crate::controller::{Controller, Strays};
use crate::provider::{Owner, Provider};
use crate::testing::{MemoryCluster, MemoryRecords, group};
use crate::world::{Memory, NodeSeen};

struct Lab {
    folder: tempfile::TempDir,
    program: Program,
    options: Options,
    driver: Arc<Driver>,
    clock: Arc<ManualClock>,
    records: MemoryRecords,
    cluster: MemoryCluster,
    key: Key,
    memory: Memory,
}

async fn until(what: &str, holds: impl Fn() -> bool) {
    let started = Instant::now();
    while !holds() {
        assert!(started.elapsed() < Duration::from_secs(100), "timed out waiting until {what}");
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
}

impl Lab {
    async fn new(size: i64, hook: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink(fs::canonicalize("testdata/driver").unwrap(), folder.path().join("driver")).unwrap();
        fs::write(folder.path().join("hook"), hook).unwrap();
        let program = Program::new(folder.path().join("driver"));
        let options = Options { provider: "driver.lab".into(), identity: "production".into(), ..Options::default() };
        let clock = Arc::new(ManualClock::at(Timestamp::from_secs(1_000_000)));
        let driver = Arc::new(Driver::new(program.clone(), program.describe().await.unwrap(), options.clone(), clock.clone()));
        let records = MemoryRecords::default();
        let spec = json!({"clusterRef": "demo", "provider": "driver.lab", "instanceTypes": ["small"], "desired": size, "max": 8});
        let key = records.put(group("demo.pool", "u", spec));
        Self { folder, program, options, driver, clock, records, cluster: MemoryCluster::default(), key, memory: Memory::default() }
    }

    /// Drops the controller, which closes its pipes as a SIGKILL does, and starts another.
    async fn restart(&mut self) {
        self.driver = Arc::new(Driver::new(self.program.clone(), self.program.describe().await.unwrap(), self.options.clone(), self.clock.clone()));
        self.memory = Memory::default();
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    fn hook(&self, script: &str) {
        fs::write(self.path("hook"), script).unwrap();
    }

    fn calls(&self, step: &str) -> usize {
        self.read("calls").lines().filter(|line| *line == step).count()
    }

    fn machines(&self) -> Vec<String> {
        let names = fs::read_dir(self.folder.path()).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
        let mut machines: Vec<_> = names.filter(|name| name.starts_with("wh-")).collect();
        machines.sort();
        machines
    }

    fn running(&self) -> Vec<String> {
        self.machines().into_iter().filter(|name| self.read(&format!("{name}/state")) == "running\n").collect()
    }

    fn scale(&self, size: i64) {
        self.records.resize(&self.key, size);
    }

    fn status(&self) -> NodeGroupStatus {
        self.records.get(&self.key).unwrap().status.unwrap()
    }

    fn assert_blocked(&self, reason: &str, message: &str) {
        let blockers = self.status().blocked_by;
        assert!(blockers.iter().any(|blocker| blocker.reason == reason && blocker.message.contains(message)), "{message}: {blockers:?}");
        assert!(!format!("{blockers:?}").contains("secret"), "{blockers:?}");
    }

    fn controller(&self) -> Controller {
        let (records, clusters) = (Arc::new(self.records.clone()), Arc::new(self.cluster.clone()));
        Controller { records, clusters, provider: self.driver.clone(), clock: self.clock.clone() }
    }

    /// Ten seconds pass, running machines join, and the controller reconciles.
    async fn reconcile(&mut self) {
        self.clock.advance(Duration::from_secs(10));
        let running = self.running();
        self.cluster.change(|state| {
            state.now = self.clock.now();
            for name in &running {
                state.nodes.entry(name.clone()).or_insert_with(|| NodeSeen { name: name.clone(), uninitialized: true, ..NodeSeen::default() });
            }
            state.nodes.values_mut().for_each(|node| node.ready = running.contains(&node.name));
        });
        self.controller().round(&self.key, &mut self.memory).await;
    }

    async fn run(&mut self, rounds: usize) {
        for _ in 0..rounds {
            self.reconcile().await;
            until("no call runs", || self.driver.calls.running().is_empty()).await;
            let creations = &self.driver.creations;
            until("no create runs", || creations.of_group("u").keys().all(|name| !creations.is_under_way(name))).await;
        }
    }

    async fn settle(&mut self) {
        for _ in 0..40 {
            self.run(1).await;
            let group = self.records.get(&self.key).unwrap();
            if state(&group) == "Ready" {
                return;
            }
        }
        panic!("the group is not ready: {:#?}", self.status());
    }
}

#[tokio::test]
async fn a_hundred_kills_leave_no_duplicate_and_no_orphan() {
    let mut lab = Lab::new(1, "").await;
    lab.settle().await;
    let first = lab.machines().remove(0);
    for kill in 0..100 {
        let (verb, size) = [("create", 2), ("delete", 1)][kill % 2];
        let kills_controller = kill / 8 % 2 == 1;
        let fault = if kills_controller {
            "exec 2>/dev/null; trap ': >ended; exit 1' TERM; : >reached; while :; do sleep 1; done"
        } else {
            "touch ended reached; kill -9 $$"
        };
        lab.hook(&format!("if [ $at = {verb}.{} ] && [ ! -e reached ]; then {fault}; fi", kill / 2 % 4));
        lab.scale(size);
        let (reached, ended) = (lab.path("reached"), lab.path("ended"));
        if kills_controller {
            tokio::select! {
                () = lab.settle() => panic!("kill {kill}: the driver did not pause"),
                () = until("the driver pauses", || reached.exists()) => {}
            }
            lab.restart().await;
            until("the driver ends with its controller", || ended.exists()).await;
        }
        lab.settle().await;
        let nodes: Vec<String> = lab.cluster.change(|state| state.nodes.keys().cloned().collect());
        assert!(lab.machines() == nodes && nodes.len() == size as usize && nodes.contains(&first), "kill {kill}: {:?}, {nodes:?}", lab.machines());
        fs::remove_file(reached).and(fs::remove_file(ended)).unwrap();
    }
}

#[tokio::test]
async fn a_list_that_fails_or_lies_is_reported_and_changes_no_machine() {
    let mut lab = Lab::new(2, "").await;
    lab.settle().await;
    for (script, message) in [
        ("echo secret >&2; exit 1", "exit status: 1"),
        (r#"echo '{"message": "maintenance"}'; exit 1"#, "maintenance"),
        ("true", "invalid result"),
        ("echo {}", "invalid result"),
        (r#"echo '{"machines": "secret"}'"#, "invalid result"),
        (r#"echo '{"machines": []}'"#, "whose node is ready"),
    ] {
        lab.hook(&format!("{script}; exit"));
        lab.run(8).await;
        lab.assert_blocked("ProviderUnavailable", message);
        assert_eq!(lab.status().addresses, ["192.0.2.1"]);
    }
    lab.hook("");
    lab.settle().await;
    assert_eq!((lab.calls("create.0"), lab.calls("delete.0")), (2, 0));
}

#[tokio::test]
async fn a_list_that_shows_ready_nodes_as_stopped_is_rejected() {
    let mut lab = Lab::new(3, "").await;
    lab.settle().await;
    lab.hook(r#"[ $verb != list ] || [ -n "${INNER:-}" ] || { echo {} | INNER=1 ./driver list | sed s/running/stopped/g; exit; }"#);
    lab.run(8).await;
    lab.assert_blocked("ProviderUnavailable", "as stopped, but its node is ready");
    assert_eq!((lab.calls("create.0"), lab.calls("delete.0")), (3, 0));
}

#[tokio::test]
async fn stopped_machines_are_started_and_else_replaced_one_at_a_time() {
    let mut lab = Lab::new(2, "").await;
    lab.records.edit(&lab.key, |group| group.spec.join_deadline_seconds = 90);
    lab.settle().await;
    let machines = lab.machines();
    let stop_all = |lab: &Lab| machines.iter().for_each(|name| fs::write(lab.path(&format!("{name}/state")), "stopped\n").unwrap());
    stop_all(&lab);
    lab.settle().await;
    assert_eq!((&lab.running(), lab.calls("delete.0")), (&machines, 0));

    lab.hook("[ $verb != start ] || exit 1");
    stop_all(&lab);
    for _ in 0..40 {
        lab.run(1).await;
        assert!(lab.calls("delete.0") < 2 || !lab.running().is_empty(), "the second goes before the first is replaced");
    }
    assert_eq!((lab.running().len(), lab.calls("delete.0")), (2, 2));
}

#[tokio::test]
async fn a_delete_that_fails_holds_up_no_other_machine() {
    let mut lab = Lab::new(3, "").await;
    lab.settle().await;
    let first = lab.machines().remove(0);
    lab.hook(&format!("[ $at != delete.0 ] || [ $name != {first} ] || exit 1"));
    lab.scale(0);
    lab.run(6).await;
    assert_eq!(lab.machines(), [first]);
    lab.assert_blocked("ProviderUnavailable", "`delete` failed");
}

#[tokio::test]
async fn a_delete_that_hangs_is_reported_and_the_group_follows_a_new_size() {
    let mut lab = Lab::new(1, "[ $at != delete.0 ] || flock gate true").await;
    lab.settle().await;
    let first = lab.machines().remove(0);
    let gate = fs::File::create(lab.path("gate")).unwrap();
    gate.lock().unwrap();
    for size in [0, 1] {
        lab.scale(size);
        for _ in 0..6 {
            lab.reconcile().await;
        }
    }
    until("another machine runs", || lab.running().len() == 2).await;
    lab.assert_blocked("ProviderSlow", &format!("`delete` of {first} has taken more than 30 s"));
    assert!(lab.cluster.change(|state| state.nodes[&first].unschedulable), "a machine that is being deleted must take no pods");
    drop(gate);
    lab.settle().await;
    assert_eq!((lab.machines().len(), lab.calls("delete.0")), (1, 1));
}

#[tokio::test]
async fn the_shipped_drivers_fail_once_their_folder_of_machines_is_lost() {
    for (driver, needed) in [("tofu", "module"), ("libvirt", "images")] {
        let home = tempfile::tempdir().unwrap();
        [needed, "machines"].iter().for_each(|folder| fs::create_dir(home.path().join(folder)).unwrap());
        std::os::unix::fs::symlink("/bin/true", home.path().join("virsh")).unwrap();
        let mut command = tokio::process::Command::new(format!("../../../tools/package/drivers/{driver}"));
        let path = format!("{}:{}", home.path().display(), std::env::var("PATH").unwrap());
        command.arg("list").env("DRIVER_DIR", home.path()).env("PATH", path).stdin(std::process::Stdio::null());
        let mut list = async || serde_json::from_slice::<Value>(&command.output().await.unwrap().stdout).unwrap();
        assert_eq!(list().await, json!({"machines": []}), "{driver}");
        fs::remove_dir(home.path().join("machines")).unwrap();
        assert_eq!(list().await, json!({"message": "the driver's folder of machines is missing"}), "{driver}");
    }
}

#[tokio::test]
async fn a_driver_that_hangs_or_floods_is_ended() {
    let (mut hanging, flooding) = (Lab::new(0, "").await, Lab::new(0, "").await);
    hanging.hook("trap '' TERM; exec 9>lock; flock 9; sleep 600");
    hanging.program.timeout = Some(Duration::from_secs(1));
    flooding.hook("yes");
    let (hung, flooded) = tokio::join!(hanging.program.list(), flooding.program.list());
    assert_eq!(hung.unwrap_err().to_string(), "the driver's `list` failed: timed out after 1 s");
    assert_eq!(flooded.unwrap_err().to_string(), "the driver's `list` failed: it printed more than 4 MiB");
    until("its children have ended", || fs::File::create(hanging.path("lock")).unwrap().try_lock().is_ok()).await;
}

#[tokio::test]
async fn a_failed_create_is_reported_and_backs_off() {
    for (code, reason, message) in [
        (3, "InsufficientCapacity", "why"),
        (4, "ProviderRefused", "why"),
        (1, "ProviderUnavailable", "why"),
        (0, "ProviderUnavailable", "just created"),
    ] {
        let mut lab = Lab::new(1, &format!(r#"[ $at != create.0 ] || {{ echo '{{"message": "why"}}'; exit {code}; }}"#)).await;
        lab.run(20).await;
        lab.assert_blocked(reason, message);
        assert!(lab.status().last_ordinal <= 3, "{:?}", lab.status());
    }
}

#[tokio::test]
async fn a_full_place_leads_to_the_next_and_labels_travel_only_in_user_data() {
    let mut lab = Lab::new(1, r#"case $request in *'"type":"small"'* | *'"zone":"b"'*) exit 3; esac"#).await;
    lab.records.edit(&lab.key, |group| {
        group.spec.instance_types.push("large".into());
        group.spec.labels.insert("team".into(), "tenant-text".into());
    });
    lab.settle().await;
    let name = lab.machines().remove(0);
    let (provider_id, labels) = lab.cluster.change(|state| state.initialized[&name].clone());
    assert_eq!(provider_id, format!("wheelhouse://driver.lab/{name}"));
    assert_eq!(labels.into_values().collect::<Vec<_>>(), ["large", "a"]);
    let mut request: Value = serde_json::from_str(&lab.read(&format!("{name}/request"))).unwrap();
    let user_data = request["userData"].take().to_string();
    assert!(user_data.contains("team=tenant-text") && user_data.contains(&name), "{user_data}");
    assert!(["tenant-text", "pool", "demo"].iter().all(|text| !request.to_string().contains(text)), "{request}");
}

#[tokio::test]
async fn four_creates_run_at_once_and_a_scale_down_cancels_the_others() {
    let mut lab = Lab::new(8, "[ $at != create.1 ] || flock gate true").await;
    let gate = fs::File::create(lab.path("gate")).unwrap();
    gate.lock().unwrap();
    for _ in 0..6 {
        lab.reconcile().await;
    }
    until("four creates run", || lab.calls("create.1") == 4).await;
    assert_eq!(lab.status().instances.iter().filter(|instance| instance.state == "Pending").count(), 8);
    lab.scale(0);
    lab.reconcile().await;
    assert_eq!(lab.machines().len(), 4, "no machine is deleted during its create");
    drop(gate);
    lab.settle().await;
    assert_eq!((lab.calls("create.0"), lab.machines().len()), (4, 0));
}

#[tokio::test]
async fn a_loopback_endpoint_needs_a_join_address() {
    let mut lab = Lab::new(1, "").await;
    let join = Join { endpoint: "127.0.0.1:6443".into(), ..lab.cluster.token("pool", Duration::ZERO).await.unwrap() };
    let refusal = lab.driver.prepare(&Owner::default(), &lab.records.get(&lab.key).unwrap().spec, &join).await.unwrap_err();
    assert!(refusal.to_string().contains("--join-address"), "{refusal}");
    lab.options.join_address = Some("192.0.2.2:6443".into());
    lab.restart().await;
    lab.settle().await;
    assert!(lab.read(&format!("{}/request", lab.machines()[0])).contains("192.0.2.2:6443"));
}

#[tokio::test]
async fn fifty_groups_share_one_list() {
    let lab = Lab::new(0, "").await;
    for uid in 0..50 {
        lab.driver.list(&Owner { uid: uid.to_string(), ..Owner::default() }).await.unwrap();
    }
    assert_eq!(lab.calls("list.0"), 1);
}

#[tokio::test]
async fn a_machine_with_a_volume_is_retained_and_only_its_own_controller_erases_it() {
    let mut lab = Lab::new(1, "").await;
    lab.settle().await;
    let machines = lab.machines();
    lab.cluster.change(|state| state.claims.insert(machines[0].clone(), vec!["default/data".into()]));
    lab.run(1).await;
    for size in [0, 1, 0] {
        lab.scale(size);
        lab.restart().await;
        lab.settle().await;
        assert_eq!((&lab.machines(), lab.running().len()), (&machines, size as usize));
    }
    lab.records.remove(&lab.key);
    for (provider, identity, left) in [("driver.other", "production", 1), ("driver.lab", "staging", 1), ("driver.lab", "production", 0)] {
        lab.options = Options { provider: provider.into(), identity: identity.into(), ..Options::default() };
        lab.restart().await;
        let mut strays = Strays::new();
        for _ in 0..2 {
            lab.clock.advance(Duration::from_secs(8 * 24 * 3600));
            lab.controller().sweep(&mut strays).await.unwrap();
            until("no call runs", || lab.driver.calls.running().is_empty()).await;
        }
        assert_eq!(lab.machines().len(), left, "{provider} of {identity}");
    }
}

#[tokio::test]
async fn a_suspension_stops_the_machines_or_says_that_it_cannot() {
    let plain = r#"[ $verb != describe ] || exec echo '{"protocol": 1, "types": [{"name": "small", "cpus": 1, "memoryMiB": 1}]}'"#;
    for (hook, message, running) in [("", "are stopped", 0), (plain, "keep running", 1)] {
        let mut lab = Lab::new(1, hook).await;
        lab.settle().await;
        lab.cluster.change(|state| state.suspended = true);
        lab.run(2).await;
        lab.assert_blocked("ClusterSuspended", message);
        assert_eq!(lab.running().len(), running);
        assert_eq!(lab.status().conditions.iter().filter(|condition| condition.type_ == ALWAYS_ON).count(), running);
        lab.cluster.change(|state| state.suspended = false);
        lab.settle().await;
        assert_eq!((lab.running().len(), lab.calls("create.0")), (1, 1));
    }
}

#[tokio::test]
async fn a_tenant_or_type_that_is_not_offered_reaches_no_driver() {
    for (tenant, kind, message) in [("other", "small", "not available"), ("t", "huge", "small (1 CPU, 1 GiB), large (4 CPUs, 8 GiB)")] {
        let mut lab = Lab::new(1, "").await;
        lab.options.tenants = vec![tenant.into()];
        lab.records.edit(&lab.key, |group| group.spec.instance_types = vec![kind.into()]);
        lab.restart().await;
        lab.run(5).await;
        lab.assert_blocked("NotAllowed", message);
        assert_eq!(lab.calls("create.0"), 0);
    }
}

#[tokio::test]
async fn check_names_the_broken_rule_and_leaves_no_machine() {
    let case = async |hook: &str, expected: Option<&str>| {
        let lab = Lab::new(0, hook).await;
        let mut broken = Vec::new();
        check(&lab.program, |rule, verdict| broken.extend(verdict.err().map(|_| rule))).await;
        assert_eq!((broken.last().copied(), lab.machines().len()), (expected, 0), "{broken:?}");
    };
    tokio::join!(
        case("", None),
        case("[ $verb != list ] || exec echo []", Some("list prints an array of machines")),
        case("[ $at != delete.2 ] || rm -rf $name*", Some("delete leaves other machines alone")),
        case("note=short", Some("create adds a running machine with its note")),
        case("[ $at != create.0 ] || [ ! -e $name ]", Some("create succeeds and changes nothing if the name exists")),
        case("[ $at != delete.0 ] || [ -e $name ]", Some("delete succeeds if the machine is gone")),
    );
}
