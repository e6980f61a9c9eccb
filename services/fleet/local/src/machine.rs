//! One machine: switched on, looked at, switched off. Everything here takes milliseconds to a second and blocks.

use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use tokio::process::Command;
use wheelhouse_cni::Programs;
use wheelhouse_kubelet::pods::cgroup;
use wheelhouse_kubelet::process::has_exited;
use wheelhouse_net::program::ProgramError;

use crate::directory::{Directory, Record};
use crate::link::Link;

/// What runs first.
const SCRIPT: &str = include_str!("machine.sh");
/// What the kernel needs to end some hundred processes.
const END_LIMIT: Duration = Duration::from_secs(10);
/// What a shell needs to begin, on a busy machine.
const START_LIMIT: Duration = Duration::from_secs(10);
const LOOK: Duration = Duration::from_millis(10);

#[derive(Debug, thiserror::Error)]
pub enum MachineError {
    #[error("cannot access {0}")]
    File(PathBuf, #[source] io::Error),
    #[error(transparent)]
    Network(#[from] ProgramError),
    #[error("failed to start the machine")]
    Start(#[source] io::Error),
    #[error("the machine failed to boot: {0}")]
    Boot(String),
    #[error("timed out waiting for the machine's processes to exit")]
    Stuck,
}

/// A machine's folder with what this crate keeps in it.
pub struct Machine<'a> {
    record: &'a Record,
    folder: PathBuf,
    images: PathBuf,
}

impl<'a> Machine<'a> {
    pub fn of(directory: &Directory, record: &'a Record) -> Self {
        Self { record, folder: directory.machine(&record.id), images: directory.images() }
    }

    fn at(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// What it writes where a screen would be.
    pub fn console(&self) -> PathBuf {
        self.at("console.log")
    }

    /// The pods' cgroups lie in it.
    fn cgroup(&self) -> String {
        format!("/wheelhouse-{}", self.record.id)
    }

    /// Its first process, by the outside's number, while it runs. Numbers are given out again, so the command line tells.
    fn process(&self) -> Option<u32> {
        let id: u32 = fs::read_to_string(self.at("pid")).ok()?.trim().parse().ok()?;
        let words = fs::read(format!("/proc/{id}/cmdline")).ok()?;
        let folder = self.folder.display().to_string();
        words.split(|byte| *byte == 0).any(|word| word == folder.as_bytes()).then_some(id)
    }

    pub fn runs(&self) -> bool {
        self.process().is_some()
    }

    /// Boots it. Whatever is left of an earlier boot is cleared away first.
    pub fn start(&self, link: &Link, program: &Path) -> Result<(), MachineError> {
        self.clear(link)?;
        let id = &self.record.id;
        let files = || -> io::Result<()> {
            fs::create_dir_all(self.at("state"))?;
            if !self.at("state/images").exists() {
                symlink(&self.images, self.at("state/images"))?;
            }
            fs::write(self.at("machine.sh"), SCRIPT)?;
            fs::write(self.at("machine-id"), format!("{:032x}\n", number_of(id)))?;
            fs::write(self.at("resolv.conf"), name_servers())
        };
        files().map_err(|error| MachineError::File(self.folder.clone(), error))?;
        Programs::here().ip(&format!("netns add {id}\n"))?;
        link.attach(id, self.record.number)?;
        let console = fs::File::create(self.console()).map_err(|error| MachineError::File(self.console(), error))?;
        let errors = console.try_clone().map_err(MachineError::Start)?;
        // A proxy in this process's environment is for images, and cannot reach the service.
        let inherited = ["NO_PROXY", "no_proxy"].map(|name| std::env::var(name).unwrap_or_default()).join(",");
        let started = Command::new("nsenter")
            .arg(format!("--net=/run/netns/{id}"))
            .args(["unshare", "--fork", "--pid", "--mount", "--uts", "--ipc", "--propagation", "slave", "sh"])
            .args([self.at("machine.sh"), self.folder.clone(), PathBuf::from(&self.record.node), program.to_owned()])
            .args(["join", &format!("https://{}", link.translate(&self.record.endpoint).0)])
            .args(&self.record.arguments)
            .arg("--state-dir")
            .arg(self.at("state"))
            .args(["--cgroup-root", &self.cgroup()])
            .env("NO_PROXY", format!("{},{inherited}", link.translate(&self.record.endpoint).0))
            .env("WHEELHOUSE_NODE_TOKEN", &self.record.token)
            .stdin(Stdio::null())
            .stdout(console)
            .stderr(errors)
            // It outlives this process, and signals to this one's group are not for it.
            .process_group(0)
            .spawn();
        let mut child = started.map_err(MachineError::Start)?;
        let begun = Instant::now();
        while !self.runs() {
            if child.try_wait().map_err(MachineError::Start)?.is_some() || begun.elapsed() > START_LIMIT {
                return Err(MachineError::Boot(fs::read_to_string(self.console()).unwrap_or_default().trim().to_owned()));
            }
            pause();
        }
        Ok(())
    }

    /// Ends everything that runs on it, and takes away what it had in the kernel. Its folder stays: it can boot again.
    pub fn stop(&self, link: &Link) -> Result<(), MachineError> {
        if let Some(id) = self.process() {
            if let Some(id) = i32::try_from(id).ok().and_then(Pid::from_raw) {
                let _ = kill_process(id, Signal::KILL);
            }
            let (process, begun) = (PathBuf::from(format!("/proc/{id}")), Instant::now());
            while !has_exited(&process) {
                if begun.elapsed() > END_LIMIT {
                    return Err(MachineError::Stuck);
                }
                pause();
            }
        }
        self.clear(link)
    }

    fn clear(&self, link: &Link) -> Result<(), MachineError> {
        let _ = fs::remove_file(self.at("pid"));
        if Path::new("/run/netns").join(&self.record.id).exists() {
            Programs::here().ip(&format!("netns del {}\n", self.record.id))?;
        }
        link.detach(self.record.number);
        cgroup::remove_path(&self.cgroup(), cgroup::is_v2()).map_err(|error| MachineError::File(self.cgroup().into(), error))
    }
}

/// FNV-1a with 128 bits.
fn number_of(text: &str) -> u128 {
    text.bytes().fold(0x6c62_272e_07bb_0142_62b8_2175_6295_c58d, |hash, byte| (hash ^ u128::from(byte)).wrapping_mul(0x0100_0000_0000_0000_0000_013b))
}

/// This machine's name servers without those that listen on its loopback, which systemd-resolved puts in front of the real ones.
fn name_servers() -> String {
    let read = |path: &str| fs::read_to_string(path).unwrap_or_default();
    let of_others = |text: String| {
        text.lines().filter(|line| !line.trim_start().starts_with("nameserver 127.")).map(|line| format!("{line}\n")).collect::<String>()
    };
    let own = of_others(read("/etc/resolv.conf"));
    if own.contains("nameserver") { own } else { of_others(read("/run/systemd/resolve/resolv.conf")) }
}

/// Between two looks at a process that begins or ends: nothing tells of either.
#[expect(clippy::disallowed_methods, reason = "machines are started and stopped on threads for blocking work")]
fn pause() {
    std::thread::sleep(LOOK);
}
