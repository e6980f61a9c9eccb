//! Runs an operation through its failure.
//!
//! An operation is requested while the failure lasts. That request may be refused, or have an unknown outcome. After the healing it is repeated
//! until it has its effect, as a user would.

use std::process::Stdio;

use serde_json::Value;
use wheelhouse_base::{Clock, Moment, SystemClock};
use wheelhouse_schema::Minor;
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::trail::{Acknowledged, author};
use wheelhouse_tests::{Machine, Options, Process, Service, has_reason, holds, until};

use super::history::Bounds;
use super::plan::{Failure, Operation, Step};
use super::stopped::Stopped;
use super::world::{LIMIT, World, run};

/// Further clusters are deleted once they have been checked.
const MAX_CLUSTERS: usize = 3;

const CLUSTER_KEYS: [&str; 4] = ["data", "ca", "service-account", "front-proxy-ca"];

impl World {
    pub fn take(&mut self, step: Step) {
        let (index, started) = (step.pick % self.clusters.len(), SystemClock.now());
        let (name, tenant) = (self.clusters[index].name.clone(), self.clusters[index].tenant);
        let name = name.as_str();
        match step.operation {
            Operation::Create => self.create(step, tenant, &[], &Bounds::default(), Minor::FOR_NEW_CLUSTERS),
            Operation::CreateOldest => self.create(step, tenant, &["--version", Minor::OLDEST.name()], &Bounds::default(), Minor::OLDEST),
            Operation::Upgrade => self.upgrade(step, index),
            Operation::Rollback => self.roll_back(step, index),
            Operation::Scale => {
                self.ensure_machines(5);
                self.until_settled();
                self.during(step, None, |world| drop(world.tenants[tenant].run(&["cluster", "scale", name, "--replicas=5"])));
                for replicas in ["--replicas=5", "--replicas=3"] {
                    self.until_done(tenant, &["cluster", "scale", name, replicas]);
                    self.until_settled();
                }
            }
            Operation::Suspend => {
                self.during(step, None, |world| drop(world.tenants[tenant].run(&["cluster", "suspend", name])));
                self.until_done(tenant, &["cluster", "suspend", name]);
                self.until_cluster(name, "is suspended and archived", |cluster| has_reason(cluster, "Complete"));
                self.stop_writer(index);
                let (copy, latest) = (self.new_name(), self.clusters[index].history.at(Moment::Latest).unwrap());
                self.until_created(tenant, &copy, &["--from", name]);
                self.adopt(tenant, copy, &latest, self.clusters[index].minors.at(Moment::Latest));
                self.until_done(tenant, &["cluster", "resume", name]);
            }
            Operation::Delete => {
                self.during(step, None, |world| drop(world.tenants[tenant].run(&["cluster", "delete", name, "--yes"])));
                self.delete(tenant, name);
                self.until_done(tenant, &["cluster", "undelete", name]);
            }
            Operation::Clone => {
                let (moment, expected) = self.restorable(index, step.pick);
                self.create(step, tenant, &["--from", &format!("{name}@{moment}")], &expected, self.clusters[index].minors.at(moment));
            }
            Operation::Restore => {
                let (moment, expected) = self.restorable(index, step.pick);
                let restore = ["cluster", "restore", name, "--at", &moment.to_string(), "--yes", "--wait=1s"].map(str::to_owned);
                let mut restore = restore.each_ref().map(String::as_str);
                self.during(step, Some(index), |world| drop(world.tenants[tenant].run(&restore)));
                restore[6] = "--wait=1m";
                self.until_done(tenant, &restore);
                self.begin_epoch(index, &expected);
            }
            Operation::RestoreObjects => {
                let history = &self.clusters[index].history;
                let (at, expected) = (history.reads().last().unwrap().revision.to_string(), history.at(Moment::Latest).unwrap());
                let mut names: Vec<String> = self.read(index).1.into_iter().take(3).collect();
                names.push("absent".to_owned());
                let kubectl = self.kubectl(index);
                kubectl
                    .run(&["delete", "--ignore-not-found", "configmap"].into_iter().chain(names.iter().map(String::as_str)).collect::<Vec<_>>())
                    .ok();
                let (user, answered) = (author(&self.clusters[index].kubeconfig), SystemClock.now());
                let deletion =
                    |name| Acknowledged { verb: "delete", name, user: user.clone(), revision: None, replica: None, sent: started, answered };
                self.clusters[index].acknowledged.extend(names.into_iter().filter(|name| name != "absent").map(deletion));
                let restore = ["cluster", "restore", name, "--at", &at, "-n", "default", "--kind=configmaps", "--yes"];
                self.during(step, Some(index), |world| drop(world.tenants[tenant].run(&restore)));
                self.until_done(tenant, &restore);
                self.begin_epoch(index, &expected);
            }
            Operation::RotateClusterKey => {
                let cluster = self.until_cluster(name, "exists", Value::is_object);
                let (id, key) = (cluster["status"]["clusterID"].as_str().unwrap(), CLUSTER_KEYS[step.pick / 3 % CLUSTER_KEYS.len()]);
                self.during(step, None, |world| drop(world.operator(&["key", "rotate", id, key])));
                self.operator_until_done(&["key", "rotate", id, key, "--wait=1m"]);
                self.clusters[index].kubeconfig = self.until_done(tenant, &["cluster", "kubeconfig", name]);
                self.operator_until_done(&["key", "retire", id, key, "--force", "--wait=1m"]);
            }
            Operation::RotateOperatorKey => {
                self.during(step, None, |world| drop(world.operator(&["operator-key", "rotate"])));
                ["rotate", "retire"].iter().for_each(|verb| self.operator_until_done(&["operator-key", verb, "--wait=1m"]));
            }
            Operation::AddHost => {
                let mut added = self.free_machine().map(|name| (name, Machine::enrolled(&self.service, name)));
                self.during(step, None, |_| added.iter_mut().for_each(|(_, machine)| machine.run()));
                self.machines.extend(added);
            }
            Operation::Evacuate | Operation::Retire => self.evacuate(step),
            Operation::Rebalance => {
                self.ensure_machines(4);
                self.until_settled();
                // The command waits for each move, and may be interrupted at any time.
                self.during(step, None, |world| {
                    let mut rebalance = world.operator_command(&["host", "rebalance"]).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
                    world.hold();
                    rebalance.kill().unwrap();
                    rebalance.wait().unwrap();
                });
                self.operator_until_done(&["host", "rebalance"]);
            }
            Operation::RestartEndpoint => self.during(step, None, |world| {
                let terminate = || Process::of_endpoint(&world.service.data())?.signal("TERM").ok();
                until("SIGTERM is sent to the endpoint", LIMIT, terminate);
            }),
            Operation::Recover => {
                self.during(step, None, |_| {});
                self.check(step.pick);
                self.recover(step, None);
            }
            Operation::Rehearse => self.rehearse(step),
            Operation::LeaveSuspended => self.leave(step, index, Stopped::Suspended),
            Operation::LeaveDeleted => self.leave(step, index, Stopped::Deleted),
            Operation::Wake => self.wake(step),
            Operation::Import => self.import(step, index),
            Operation::RestoreLost => self.restore_lost(step),
            Operation::AddPodRange => self.add_pod_range(step, index),
            Operation::AllowAddresses => self.allow_addresses(step, index),
            Operation::Undo => self.undo(step, index),
            Operation::RecoverFromLaggingCopy => self.recover_from_lagging_copy(step),
            Operation::MoveArchive => self.move_archive(step),
            Operation::Extend => self.extend(step, index),
            Operation::Expire => self.expire(step, index),
            Operation::Maintain => self.maintain(step, index),
        }
        self.check(step.pick);
        if step.failure == Failure::BootWithWrongClock {
            self.check_certificates();
        }
        self.losses.note(step, started);
        while self.clusters.len() + self.stopped.len() > MAX_CLUSTERS {
            let cluster = self.clusters.remove(step.pick % self.clusters.len());
            self.check_delivered(&cluster);
            self.delete(cluster.tenant, &cluster.name);
        }
    }

    /// Writers work before, during and after the failure, except in the cluster `quiet`, whose state the operation replaces.
    pub fn during(&mut self, step: Step, quiet: Option<usize>, request: impl FnOnce(&Self)) {
        self.start_writers(quiet);
        self.cause(step);
        self.hold();
        request(self);
        (0..2).for_each(|_| self.hold());
        self.healed = SystemClock.now();
        self.heal(step);
    }

    fn create(&mut self, step: Step, tenant: usize, flags: &[&str], expected: &Bounds, minor: Minor) {
        let name = self.new_name();
        self.during(step, None, |world| drop(world.tenants[tenant].run(&[&["cluster", "create", name.as_str()], flags].concat())));
        self.until_created(tenant, &name, flags);
        self.adopt(tenant, name, expected, minor);
    }

    fn until_created(&self, tenant: usize, name: &str, flags: &[&str]) {
        let succeeds = |args: &[&str]| self.tenants[tenant].run(args).code == 0;
        until("the cluster exists", LIMIT, || {
            (succeeds(&["cluster", "get", name]) || succeeds(&[&["cluster", "create", name], flags].concat())).then_some(())
        });
    }

    pub fn delete(&self, tenant: usize, name: &str) {
        const NOT_FOUND: i32 = 3;
        let is_accepted = || [0, NOT_FOUND].contains(&self.tenants[tenant].run(&["cluster", "delete", name, "--yes"]).code);
        until("the deletion is accepted", LIMIT, || is_accepted().then_some(()));
        self.until_cluster(name, "is gone", Value::is_null);
    }

    pub fn kubectl(&self, index: usize) -> wheelhouse_tests::Kubectl {
        let path = self.service.data().join("model.kubeconfig");
        std::fs::write(&path, &self.clusters[index].kubeconfig).unwrap();
        wheelhouse_tests::Kubectl::with_kubeconfig(path)
    }

    /// A moment that `cluster backups` lists, and the state that it must give.
    fn restorable(&self, index: usize, pick: usize) -> (Moment, Bounds) {
        until("a moment is listed", LIMIT, || {
            let (spans, history) = (self.spans(index), &self.clusters[index].history);
            let is_listed = |revision: &u64| spans.iter().any(|span| (span.from.revision..=span.to.revision).contains(revision));
            let revisions = history.points().into_iter().map(|point| point.revision).chain(spans.iter().map(|span| span.to.revision));
            let known: Vec<_> = revisions.filter(is_listed).map(Moment::Revision).filter_map(|moment| Some((moment, history.at(moment)?))).collect();
            known.get(pick % known.len().max(1)).cloned()
        })
    }

    fn evacuate(&mut self, step: Step) {
        self.ensure_machines(4);
        self.until_settled();
        let host = self.machine_name(step.pick);
        self.during(step, None, |world| drop(world.operator(&["host", "evacuate", host])));
        self.operator_until_done(&["host", "evacuate", host, "--wait=1m"]);
        if step.operation == Operation::Evacuate {
            return self.operator_until_done(&["host", "uncordon", host]);
        }
        // It has saved the uid of its Host by then.
        self.until_settled();
        self.machine(host).kill();
        let operator = self.service.operator();
        until("the Host is deleted", LIMIT, || (operator.run(&["delete", "host", host, "--ignore-not-found"]).code == 0).then_some(()));
        self.start_once_more(host);
    }

    /// Starts a machine that does not belong to the service any more, and erases it once it has noticed.
    fn start_once_more(&mut self, host: &'static str) {
        let before = self.logged(host, "host is retired");
        self.machine(host).run();
        until("the old host is refused", LIMIT, || (self.logged(host, "host is retired") > before).then_some(()));
        self.machines.remove(host).unwrap().erase();
    }

    /// Every host loses its disk after the archive has caught up, so no write may be lost. A new host dies while the clusters load.
    /// With `copy`, the bucket is lost too, and that folder takes its place.
    pub fn recover(&mut self, step: Step, copy: Option<&str>) {
        let old = self.machine_name(step.pick);
        self.machine(old).kill();
        self.machines.extract_if(.., |name, _| *name != old).for_each(|(_, machine)| machine.erase());
        self.service.stop();
        HOSTS.iter().for_each(|host| std::fs::remove_dir_all(self.path(host)).unwrap());
        if let Some(copy) = copy {
            std::fs::remove_dir_all(&self.archive).unwrap();
            std::fs::rename(copy, &self.archive).unwrap();
        }
        let refuses = step.failure == Failure::BucketRefuses;
        if refuses {
            self.cause(step);
        }
        self.service.up_with(&["--recover"].into_iter().chain(copy.map(|_| "--take-over")).collect::<Vec<_>>());
        if step.failure != Failure::None {
            self.service.kill_host(HOSTS[step.pick % HOSTS.len()]);
        }
        if refuses {
            self.heal(step);
        }
        self.until_hosts_answer();
        self.start_once_more(old);
        self.add_first_machines();
    }

    /// A machine joins through the first host.
    fn until_hosts_answer(&self) {
        until("the first hosts run", LIMIT, || {
            HOSTS.iter().all(|host| self.service.metrics(host).contains("wheelhouse_host_replicas")).then_some(())
        });
    }

    /// The check that follows shows whether the rehearsal has changed the real service.
    fn rehearse(&mut self, step: Step) {
        self.check(step.pick);
        let mut rehearsal = Service::stopped(Options::default());
        let copy = rehearsal.data().join("copy").display().to_string();
        self.with_frozen_hosts(|| run("cp", &["-a", &self.archive, &copy]));
        let key = self.path("recovery.key");
        self.during(step, None, |_| rehearsal.up_with(&["--recover", "--rehearse", "--archive", &copy, "--recovery-key", &key]));
        until("the rehearsal's clusters are ready", LIMIT, || {
            let list = rehearsal.operator().object(&["clusters", "-A"]);
            let clusters = list["items"].as_array()?;
            (clusters.len() > self.clusters.len() && clusters.iter().all(|cluster| holds(cluster, "Ready") || cluster["spec"]["suspended"] == true))
                .then_some(())
        });
    }

    /// An upload renames a file, which would fail a copy of the folder.
    pub fn with_frozen_hosts(&self, work: impl FnOnce()) {
        let hosts: Vec<Process> = self.machines.values().map(|machine| machine.process()).chain(HOSTS.map(|host| self.service.host(host))).collect();
        hosts.iter().for_each(|host| host.signal("STOP").unwrap());
        work();
        hosts.iter().for_each(|host| host.signal("CONT").unwrap());
    }
}
