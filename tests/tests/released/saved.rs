//! This build, running on a copy of a release's saved data, an hour after the data was saved.

use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use wheelhouse_tests::{Process, Ran, Tenant, binary, until};

use super::clients::{Kubectl, Person};
use super::saved_file;
use super::time::SavedTime;

/// Ends a wait that hangs; it is not a performance target.
pub const TIMEOUT: Duration = Duration::from_secs(120);

/// The data directory records these ports.
const UP: &str = "up --data-dir data --endpoint-listen 127.0.0.1:18443 --api-listen 127.0.0.1:18444 --host-port 18500";

/// The unpacked archive. The service is stopped and the folder removed when it is dropped.
pub struct Saved {
    folder: tempfile::TempDir,
    pub time: SavedTime,
    up: Option<Child>,
}

impl Saved {
    pub fn unpack(version: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let mut tar = Command::new("tar");
        tar.args(["--extract", "--xz", "--no-same-owner", "--file"]).arg(saved_file(version, "tar.xz")).current_dir(&folder);
        Ran::of_output(tar.output().expect("tar runs")).ok();
        Self { time: SavedTime::of(folder.path()), folder, up: None }
    }

    pub fn start(&mut self) {
        let log = File::create(self.path("up.log")).expect("a log file");
        let mut command = self.command("wheelhouse");
        command.args(UP.split(' ')).stdout(log.try_clone().expect("a log file")).stderr(log);
        self.up = Some(command.spawn().expect("wheelhouse starts"));
        until("wheelhouse up", TIMEOUT, || {
            let exited = self.up.as_mut().and_then(|up| up.try_wait().expect("the child has a status"));
            assert_eq!(exited, None, "wheelhouse up exited");
            self.text("up.log").contains("Wheelhouse is up").then_some(())
        });
    }

    /// Runs a program of this build in the folder, with the saved profile.
    pub fn run(&self, program: &str, arguments: &[&str]) -> Ran {
        Ran::of_output(self.command(program).args(arguments).output().expect("the program runs"))
    }

    pub fn wheelhouse(&self, arguments: &[&str]) -> Ran {
        self.run("wheelhouse", arguments)
    }

    /// A command line with a copy of the saved profile, which it may change.
    pub fn person(&self, name: &str) -> Person {
        Person { tenant: Tenant::copy_of(&self.path("home/.config"), self.path(name)), time: self.time.clone() }
    }

    /// kubectl with the saved kubeconfig. Waits until the cluster serves.
    pub fn kubectl(&self, cluster: &str) -> Kubectl {
        self.serving(self.path(&format!("{cluster}.kubeconfig")))
    }

    /// kubectl with a new kubeconfig. Waits until the cluster serves.
    pub fn new_kubectl(&self, cluster: &str) -> Kubectl {
        // The stored status says Ready from before the stop, so it does not tell when the cluster has a leader.
        let issued = until(&format!("{cluster} issues a kubeconfig"), TIMEOUT, || succeeded(self.wheelhouse(&["cluster", "kubeconfig", cluster])));
        let path = self.path(&format!("new-{cluster}.kubeconfig"));
        std::fs::write(&path, issued).expect("the kubeconfig is written");
        self.serving(path)
    }

    pub fn text(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_else(|error| panic!("cannot read {name} of the saved data: {error}"))
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn serving(&self, kubeconfig: PathBuf) -> Kubectl {
        let what = format!("{} works", kubeconfig.display());
        let kubectl = Kubectl::new(kubeconfig);
        until(&what, TIMEOUT, || succeeded(kubectl.run(&["get", "--raw", "/api/v1/namespaces/default"])));
        self.time.verify_server(&kubectl.kubeconfig());
        kubectl
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(binary(program));
        command.current_dir(&self.folder).stdin(Stdio::null()).env("XDG_CONFIG_HOME", self.path("home/.config"));
        command.envs(self.time.environment.clone()).env("WHEELHOUSE_DISK_RESERVE_MIB", "64");
        // The saved node has no agent, and must stay Ready however long the test takes.
        command.env("WHEELHOUSE_NODE_GRACE_SECONDS", "3600");
        command.env("WHEELHOUSE_SYSTEM_KUBECONFIG", "data/host-a/credentials/operator.kubeconfig");
        command
    }
}

impl Drop for Saved {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for name in ["up", "data/logs/host-a", "data/logs/host-b", "data/logs/host-c", "data/logs/endpoint", "data/logs/api"] {
                let log = std::fs::read_to_string(self.path(&format!("{name}.log"))).unwrap_or_default();
                eprintln!("--- {name}\n{}", &log[log.ceil_char_boundary(log.len().saturating_sub(4000))..]);
            }
        }
        if let Some(up) = &mut self.up
            && matches!(up.try_wait(), Ok(None))
        {
            let _ = Process::of_child(up).signal("TERM");
            let _ = up.wait();
        }
    }
}

/// The output of a command that succeeded.
fn succeeded(ran: Ran) -> Option<String> {
    (ran.code == 0).then_some(ran.out)
}
