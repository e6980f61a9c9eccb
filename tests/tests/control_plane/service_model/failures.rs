//! Causes failures and heals them. Mounts and packet filters exist only in the test's own namespaces.

use std::fs::File;
use std::process::Command;
use std::time::Duration;

use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Machine, Ran, clock, until};

use super::plan::{Failure, Step};
use super::world::{LIMIT, World, run};

const RESERVE: &str = "WHEELHOUSE_DISK_RESERVE_MIB";

/// Ten heartbeats. A longer step would leave more times unchecked.
pub const CLOCK_STEP: Duration = Duration::from_secs(20);

/// libfaketime reads its file once a second.
const CLOCK_DELAY: Duration = Duration::from_secs(2);

impl World {
    pub fn cause(&mut self, step: Step) {
        let [host, stale, third] = self.victims(step);
        match step.failure {
            Failure::None => {}
            Failure::Kill | Failure::Reinstall => self.machine(host).kill(),
            Failure::KillFirstHost => self.service.kill_host(HOSTS[step.pick % HOSTS.len()]),
            Failure::Pause => self.machine(host).process().signal("STOP").unwrap(),
            Failure::OneWayPartition => {
                let file: serde_json::Value = serde_json::from_slice(&std::fs::read(self.path(&format!("{host}/host.json"))).unwrap()).unwrap();
                let (_, port) = file["peersListen"].as_str().unwrap().rsplit_once(':').unwrap();
                run("nft", &[&format!("table inet model {{ chain input {{ type filter hook input priority 0; tcp dport {port} drop; }}; }}")]);
            }
            Failure::Partition => {
                let group = self.machine(host).group();
                run("nft", &[&format!("table inet model {{ chain output {{ type filter hook output priority 0; meta skgid {group} drop; }}; }}")]);
            }
            Failure::ClockStep => {
                self.restart_with_own_clock(host, "+0");
                self.until_settled();
                self.wrong_clocks.push((SystemClock.now(), SystemClock.now()));
                self.set_clock(host, &format!("{}{}", ["+", "-"][step.pick % 2], CLOCK_STEP.as_secs()));
            }
            Failure::BootWithWrongClock => {
                let starts = self.logged(host, "host started");
                self.wrong_clocks.push((SystemClock.now(), SystemClock.now()));
                self.restart_with_own_clock(host, ["+2h", "-2h", "+400d", "-400d"][step.pick % 4]);
                until("the host starts", LIMIT, || (self.logged(host, "host started") > starts).then_some(()));
            }
            Failure::MemoryCap => self.cap_memory(step),
            Failure::HungDisk => self.hang_disk(host, step.pick.is_multiple_of(2)),
            Failure::SlowLink => self.slow_link(host),
            Failure::FullDisk => self.restart_with(host, RESERVE, "1000000000"),
            Failure::ReinstallBesideStaleHost => {
                self.machine(stale).kill();
                self.hold();
                self.machine(third).kill();
                self.reinstall(host);
                self.machine(stale).run();
            }
            Failure::EarlierCopy => {
                self.machine(host).kill();
                run("cp", &["-a", &self.path(host), &self.path("copy")]);
                self.machine(host).run();
                self.until_settled();
            }
            Failure::BucketRefuses | Failure::BucketRefusesAcrossRestart => {
                run("mount", &["--bind", "-o", "ro", &self.archive, &self.archive]);
            }
            Failure::BucketHangs => {
                // A FUSE mount whose requests nobody reads.
                let device = File::options().read(true).write(true).open("/dev/fuse").unwrap();
                let mut mount = Command::new("mount");
                mount.args(["-inc", "-t", "fuse", "-o", "fd=0,rootmode=40000,user_id=0,group_id=0,allow_other", "hanging", &self.archive]);
                Ran::of(mount.stdin(device.try_clone().unwrap())).ok();
                self.hanging_bucket = Some(device);
            }
            Failure::BucketEmptied => {
                self.forget_deleted();
                let (archive, emptied) = (format!("{}/wheelhouse", self.archive), self.path("emptied"));
                std::fs::rename(archive, &emptied).unwrap();
                until("the old objects are gone", LIMIT, || std::fs::remove_dir_all(&emptied).ok());
            }
        }
    }

    pub fn heal(&mut self, step: Step) {
        let [host, _, third] = self.victims(step);
        match step.failure {
            Failure::None | Failure::KillFirstHost | Failure::BucketEmptied => {}
            Failure::Kill => self.machine(host).run(),
            Failure::Pause => self.machine(host).process().signal("CONT").unwrap(),
            Failure::OneWayPartition | Failure::Partition => run("nft", &["delete table inet model"]),
            Failure::MemoryCap => self.lift_memory_cap(),
            Failure::HungDisk | Failure::SlowLink => self.heal_sickness(),
            Failure::ClockStep | Failure::BootWithWrongClock => {
                self.set_clock(host, "+0");
                self.wrong_clocks.last_mut().unwrap().1 = SystemClock.now().plus(CLOCK_DELAY);
            }
            Failure::FullDisk => self.restart_with(host, RESERVE, "64"),
            Failure::Reinstall => self.reinstall(host),
            Failure::ReinstallBesideStaleHost => {
                // Long enough for an empty replica to elect the stale one.
                (0..2).for_each(|_| self.hold());
                self.machine(third).run();
            }
            Failure::EarlierCopy => {
                self.machine(host).kill();
                std::fs::remove_dir_all(self.path(host)).unwrap();
                std::fs::rename(self.path("copy"), self.path(host)).unwrap();
                let starts = self.logged(host, "host started");
                // A host that refuses its copy exits. One that has written nothing since the copy accepts it.
                until("the host starts", LIMIT, || {
                    self.machine(host).keep_running();
                    (self.logged(host, "host started") > starts).then_some(())
                });
            }
            Failure::BucketRefuses => run("umount", &["--lazy", &self.archive]),
            Failure::BucketHangs => {
                run("umount", &["-inc", "--lazy", &self.archive]);
                self.hanging_bucket = None;
            }
            Failure::BucketRefusesAcrossRestart => {
                self.machines.values_mut().for_each(Machine::kill);
                run("umount", &["--lazy", &self.archive]);
                self.machines.values_mut().for_each(Machine::run);
            }
        }
    }

    /// Removes what a violation has left in the namespaces, which the next run shares. Either may be absent.
    pub fn undo_failures(&mut self) {
        self.hanging_bucket = None;
        self.heal_sickness();
        let _ = Command::new("nft").arg("delete table inet model").output();
        let _ = Command::new("umount").args(["-inc", "--lazy", &self.archive]).output();
    }

    /// Whether a host may have given this time to a change of another time.
    pub fn is_doubtful(&self, time: Timestamp) -> bool {
        self.wrong_clocks.iter().any(|(from, to)| *from <= time.plus(CLOCK_STEP) && time <= to.plus(CLOCK_STEP))
    }

    /// Three different machines. No operation adds or removes one between a failure and its healing.
    pub fn victims(&self, step: Step) -> [&'static str; 3] {
        [0, 1, 2].map(|offset| self.machine_name(step.pick / 4 + offset))
    }

    pub fn reinstall(&mut self, host: &'static str) {
        self.machines.remove(host).unwrap().erase();
        self.machines.insert(host, Machine::join_without_flags(&self.service, host));
    }

    fn set_clock(&self, host: &str, offset: &str) {
        clock::set(&self.service.data().join(format!("{host}.clock")), offset);
    }

    /// libfaketime shifts the wall clock of this one process.
    fn restart_with_own_clock(&mut self, host: &str, offset: &str) {
        // It leaves files there when its process is killed.
        run("mount", &["-t", "tmpfs", "tmpfs", "/dev/shm"]);
        self.machine(host).kill();
        self.set_clock(host, offset);
        let environment = clock::environment(&self.service.data().join(format!("{host}.clock")));
        let machine = self.machine(host);
        environment.into_iter().for_each(|(name, value)| machine.set(name, &value));
        machine.run();
    }

    pub fn restart_with(&mut self, host: &str, variable: &'static str, mib: &str) {
        let machine = self.machine(host);
        machine.kill();
        machine.set(variable, mib);
        machine.run();
    }
}
