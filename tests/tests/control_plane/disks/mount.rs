//! File systems that end with the test.
//!
//! Each is mounted in the private mount namespace of one child process, and reached through `/proc/PID/root`. The child exits when its input
//! closes, so even a test that is killed leaves no mount behind.

use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{ChildStdout, Command, Stdio};

use wheelhouse_tests::{Spawned, binary};

pub struct Mount {
    child: Spawned,
    output: BufReader<ChildStdout>,
}

impl Mount {
    /// A tmpfs. `None` if the test must be skipped.
    pub fn small(mebibytes: u64) -> Option<Self> {
        Self::start(&["sh", "-c", &format!("mount -t tmpfs -o size={mebibytes}m tmpfs /mnt && echo ok && exec cat")])
    }

    pub fn path(&self) -> PathBuf {
        format!("/proc/{}/root/mnt", self.child.id()).into()
    }

    fn start(command: &[&str]) -> Option<Self> {
        if !Command::new("unshare").args(["--mount", "true"]).status().is_ok_and(|status| status.success()) {
            wheelhouse_test_support::skip("needs root");
            return None;
        }
        let mut child = Command::new("unshare").arg("--mount").args(command).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        let mut mount = Self { child: Spawned(child), output };
        assert_eq!(mount.line(), "ok", "{command:?} failed to mount");
        Some(mount)
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        self.output.read_line(&mut line).unwrap();
        line.trim_end().to_owned()
    }
}

/// The file system of `tests/disk`, which loses unsynced writes.
pub struct Disk(Mount);

impl Disk {
    /// `None` if the test must be skipped.
    pub fn mount() -> Option<Self> {
        if File::options().read(true).write(true).open("/dev/fuse").is_err() {
            wheelhouse_test_support::skip("needs /dev/fuse");
            return None;
        }
        let program = binary("wheelhouse").with_file_name("wheelhouse-disk");
        assert!(program.exists(), "{} not found; run `cargo build --release --manifest-path tests/disk/Cargo.toml`", program.display());
        Mount::start(&[program.to_str().unwrap(), "/mnt"]).map(Self)
    }

    pub fn path(&self) -> PathBuf {
        self.0.path()
    }

    /// Every operation fails from now on.
    pub fn cut(&mut self) {
        self.send("cut");
    }

    /// Lets so many syncs finish, and cuts the power during the next.
    pub fn cut_after(&mut self, syncs: u64) {
        self.send(&format!("cut {syncs}"));
    }

    /// `seed` decides which unsynced changes have survived.
    pub fn restore(&mut self, seed: u64) {
        self.send(&format!("restore {seed}"));
    }

    pub fn is_on(&mut self) -> bool {
        self.send("state") == "on"
    }

    fn send(&mut self, command: &str) -> String {
        writeln!(self.0.child.stdin.as_mut().unwrap(), "{command}").unwrap();
        let state = self.0.line();
        assert!(!state.is_empty(), "the disk exited on {command:?}");
        state
    }
}
