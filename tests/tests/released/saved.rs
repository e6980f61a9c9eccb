//! This build, running on a copy of a release's saved data. It replaces the credentials that have expired since, and only those.

use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_pki::{CertificateInfo, certificates_from_pem};
use wheelhouse_tests::{Kubectl, Process, Ran, Tenant, binary, until};

use super::saved_file;

/// Ends a wait that hangs; it is not a performance target.
pub const TIMEOUT: Duration = Duration::from_secs(120);

/// The data directory records these ports.
const UP: &str = "up --data-dir data --endpoint-listen 127.0.0.1:18443 --api-listen 127.0.0.1:18444 --host-port 18500";

/// A certificate that expires within this time could do so during the test.
const MARGIN: Duration = Duration::from_secs(3600);

/// Longer than the CAs last, so that the service keeps the saved backups.
const ARCHIVE_DAYS: &str = "4000";

/// What `wheelhouse up` takes from the first host's `credentials/`: kind and file.
const CREDENTIALS: [(&str, &str); 4] = [
    ("endpoint", "endpoint"),
    ("tenant-api", "tenant-api.kubeconfig"),
    ("node-groups", "node-groups.kubeconfig"),
    ("operator", "operator.kubeconfig"),
];

/// The unpacked archive. The service is stopped and the folder removed when it is dropped.
pub struct Saved {
    folder: tempfile::TempDir,
    up: Option<Child>,
}

impl Saved {
    pub fn unpack(version: &str) -> Self {
        let saved = Self { folder: tempfile::tempdir().expect("a temporary folder"), up: None };
        let mut tar = Command::new("tar");
        tar.args(["--extract", "--xz", "--no-same-owner", "--file"]).arg(saved_file(version, "tar.xz")).current_dir(&saved.folder);
        Ran::of_output(tar.output().expect("tar runs")).ok();
        assert!(!has_expired(&saved.text("data/host-a/ca.crt")), "the CA in the data of {version} has expired; see tests/released/README.md");
        saved
    }

    pub fn start(&mut self) {
        if has_expired(&self.text("data/host-a/credentials/endpoint/tls.crt")) {
            for (kind, file) in CREDENTIALS {
                let out = format!("data/host-a/credentials/{file}");
                self.run("wheelhouse-host", &["credentials", kind, "--data-dir", "data/host-a", "--out", &out]).ok();
            }
        }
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
    pub fn person(&self, name: &str) -> Tenant {
        Tenant::copy_of(&self.path("home/.config"), self.path(name))
    }

    /// Whether the saved kubeconfig of `cluster` can still be used.
    fn has_valid_kubeconfig(&self, cluster: &str) -> bool {
        let template = "--template={{index (index .users 0).user \"client-certificate-data\" | base64decode}}";
        let kubectl = Kubectl::with_kubeconfig(self.kubeconfig(cluster));
        !has_expired(&kubectl.run(&["config", "view", "--raw", "-o", "go-template", template]).ok())
    }

    /// kubectl with the saved kubeconfig, or with a new one if that has expired. Waits until the cluster serves.
    pub fn kubectl(&self, cluster: &str) -> Kubectl {
        if self.has_valid_kubeconfig(cluster) { serving(self.kubeconfig(cluster)) } else { self.new_kubectl(cluster) }
    }

    /// kubectl with a new kubeconfig. Waits until the cluster serves.
    pub fn new_kubectl(&self, cluster: &str) -> Kubectl {
        // The stored status says Ready from before the stop, so it does not tell when the cluster has a leader.
        let issued = until(&format!("{cluster} issues a kubeconfig"), TIMEOUT, || succeeded(self.wheelhouse(&["cluster", "kubeconfig", cluster])));
        let path = self.path(&format!("new-{cluster}.kubeconfig"));
        std::fs::write(&path, issued).expect("the kubeconfig is written");
        serving(path)
    }

    pub fn text(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_else(|error| panic!("cannot read {name} of the saved data: {error}"))
    }

    fn kubeconfig(&self, cluster: &str) -> PathBuf {
        self.path(&format!("{cluster}.kubeconfig"))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(binary(program));
        command.current_dir(&self.folder).stdin(Stdio::null()).env("XDG_CONFIG_HOME", self.path("home/.config"));
        command.env("WHEELHOUSE_ARCHIVE_DAYS", ARCHIVE_DAYS).env("WHEELHOUSE_DISK_RESERVE_MIB", "64");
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

fn serving(kubeconfig: PathBuf) -> Kubectl {
    let kubectl = Kubectl::with_kubeconfig(kubeconfig);
    until(&format!("{} works", kubectl.path().display()), TIMEOUT, || succeeded(kubectl.run(&["get", "--raw", "/api/v1/namespaces/default"])));
    kubectl
}

/// The output of a command that succeeded.
fn succeeded(ran: Ran) -> Option<String> {
    (ran.code == 0).then_some(ran.out)
}

fn has_expired(pem: &str) -> bool {
    let certificates = certificates_from_pem(pem);
    let info = CertificateInfo::parse(certificates.first().expect("a certificate")).expect("the certificate parses");
    info.validity.not_after <= SystemClock.now().plus(MARGIN)
}
