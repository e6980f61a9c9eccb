//! Causes failures and heals them. Mounts and packet filters exist only in the test's own namespaces.

use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Machine, until};

use super::plan::{Failure, Step};
use super::world::{LIMIT, World, run};

const RESERVE: &str = "WHEELHOUSE_DISK_RESERVE_MIB";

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
            Failure::FullDisk => self.restart_with_reserve(host, "1000000000"),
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
                let archive = self.path("archive");
                run("mount", &["--bind", "-o", "ro", &archive, &archive]);
            }
            Failure::BucketEmptied => {
                let (archive, emptied) = (self.path("archive/wheelhouse"), self.path("emptied"));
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
            Failure::OneWayPartition => run("nft", &["delete table inet model"]),
            Failure::FullDisk => self.restart_with_reserve(host, "64"),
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
                self.machine(host).run();
                // As a service manager would, once the host has refused the copy.
                until("the copy is moved aside", LIMIT, || {
                    self.machine(host).keep_running();
                    let mut files = std::fs::read_dir(self.path(host)).ok()?.flatten();
                    let aside = files.find(|file| file.file_name().to_string_lossy().starts_with("db.outdated-"))?;
                    std::fs::remove_dir_all(aside.path()).ok()
                });
            }
            Failure::BucketRefuses => run("umount", &["--lazy", &self.path("archive")]),
            Failure::BucketRefusesAcrossRestart => {
                self.machines.values_mut().for_each(Machine::kill);
                run("umount", &["--lazy", &self.path("archive")]);
                self.machines.values_mut().for_each(Machine::run);
            }
        }
    }

    /// Removes what a violation has left in the namespaces, which the next run shares. Either may be absent.
    pub fn undo_failures(&self) {
        let _ = std::process::Command::new("nft").arg("delete table inet model").output();
        let _ = std::process::Command::new("umount").args(["--lazy", &self.path("archive")]).output();
    }

    /// Three different machines. No operation adds or removes one between a failure and its healing.
    fn victims(&self, step: Step) -> [&'static str; 3] {
        [0, 1, 2].map(|offset| self.machine_name(step.pick / 4 + offset))
    }

    fn reinstall(&mut self, host: &'static str) {
        self.machines.remove(host).unwrap().erase();
        self.machines.insert(host, Machine::join(&self.service, host));
    }

    fn restart_with_reserve(&mut self, host: &str, mib: &str) {
        let machine = self.machine(host);
        machine.kill();
        machine.set(RESERVE, mib);
        machine.run();
    }
}
