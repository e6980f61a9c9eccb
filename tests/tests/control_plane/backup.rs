//! A tenant saves a snapshot of a hosted cluster with the stock etcdctl, and a stock etcd serves it.

// Peer: etcd (etcd): It serves a snapshot that etcdctl saved from a cluster

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic")]

use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Ran, Service, Spawned, Tenant, binary, until};

const SOON: Duration = Duration::from_secs(90);
const ANOTHER_USER: u32 = 65_534;

/// A process that serves etcd's API. Killed when dropped.
struct Server {
    process: Spawned,
    address: String,
}

/// A folder that every user may write, with a copy of etcdctl.
struct Folder(tempfile::TempDir);

impl Folder {
    fn new(programs: &Path) -> Self {
        let folder = tempfile::tempdir_in("/tmp").unwrap();
        std::fs::set_permissions(folder.path(), PermissionsExt::from_mode(0o777)).unwrap();
        std::fs::copy(programs.join("etcdctl"), folder.path().join("etcdctl")).unwrap();
        Self(folder)
    }

    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(self.0.path().join("etcdctl"));
        command.current_dir(self.0.path()).args(arguments.split(' '));
        command
    }

    fn etcdctl(&self, server: &Server, arguments: &str) -> Ran {
        Ran::of(self.command(arguments).args(["--endpoints", &server.address]))
    }

    /// Starts a server on a free port, and again if another test takes that port first.
    fn serve(&self, command: impl Fn(&str) -> Command) -> Server {
        let start = || {
            let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
            Server { process: Spawned(command(&address).current_dir(self.0.path()).stdout(Stdio::null()).spawn().unwrap()), address }
        };
        let mut server = start();
        until("the etcd API answers", SOON, || {
            if server.process.try_wait().unwrap().is_some() {
                server = start();
            }
            (self.etcdctl(&server, "get key").code == 0).then_some(())
        });
        server
    }

    fn proxy(&self, tenant: &Tenant, flags: &[&str]) -> Server {
        self.serve(|address| {
            let mut proxy = Command::new(binary("wheelhouse"));
            proxy.args(["cluster", "etcd", "demo", "--listen", address]).args(flags).env("XDG_CONFIG_HOME", tenant.config());
            proxy
        })
    }
}

const SNAPSHOT: &str = "/etcdserverpb.Maintenance/Snapshot";

/// Waits until a host has logged a request with this URI and status code, and returns its event.
fn audit_event(service: &Service, cluster: &str, uri: &str, code: u16) -> Value {
    until(&format!("{uri} with code {code} is audited"), SOON, || {
        let logs = HOSTS.map(|host| std::fs::read_to_string(service.data().join(host).join("audit").join(cluster).join("audit.log")));
        let mut events = logs.iter().flatten().flat_map(|log| log.lines()).filter_map(|line| serde_json::from_str::<Value>(line).ok());
        events.find(|event| event["requestURI"] == uri && event["responseStatus"]["code"] == code)
    })
}

#[test]
fn a_snapshot_restores_in_etcd_and_is_authorized_and_audited() {
    let Some(programs) = wheelhouse_test_support::installed("etcd", &[]) else { return };
    let folder = Folder::new(&programs);
    let service = Service::start();
    let tenant = service.tenant("first");
    let cluster = tenant.run(&["cluster", "create", "demo", "--wait=3m", "-o", "json"]).json();
    let cluster = cluster["id"].as_str().unwrap();
    let kubectl = tenant.kubectl("demo");
    kubectl.run(&["create", "secret", "generic", "login", "--from-literal=password=x"]).ok();
    kubectl.run(&["create", "service", "nodeport", "web", "--tcp=80"]).ok();
    let mut secret = kubectl.run(&["get", "secret", "login", "--show-managed-fields", "-o", "json"]).json();
    let resource_version = secret["metadata"].as_object_mut().unwrap().remove("resourceVersion").unwrap();

    let proxy = folder.proxy(&tenant, &[]);
    until("the snapshot is saved", SOON, || (folder.etcdctl(&proxy, "snapshot save demo.db").code == 0).then_some(()));
    let sealed = folder.etcdctl(&proxy, "get /registry/core/secrets/default/login --print-value-only").ok();
    assert!(sealed.starts_with("sealed"), "{sealed}");
    let receipt = folder.etcdctl(&proxy, "get /registry/writes/receipt --print-value-only").ok();
    assert!(receipt.starts_with("sealed"), "{receipt}");
    audit_event(&service, cluster, "/etcdserverpb.KV/Range?key=/registry/core/secrets/default/login", 200);
    let event = audit_event(&service, cluster, SNAPSHOT, 200);
    assert!(event["user"]["username"].as_str().unwrap().starts_with("tenant:"), "{event}");
    assert_eq!((&event["verb"], &event["objectRef"]["resource"]), (&json!("list"), &json!("*")));

    let revision = Ran::of(folder.command("snapshot status demo.db --write-out=json")).json()["revision"].take();
    Ran::of(folder.command("snapshot restore demo.db --data-dir=restored")).ok();
    let etcd = folder.serve(|address| {
        let mut etcd = Command::new(programs.join("etcd"));
        etcd.args(["--data-dir=restored", "--listen-peer-urls=http://127.0.0.1:0", "--log-level=error", "--unsafe-no-fsync"]);
        etcd.args(["listen", "advertise"].map(|flag| format!("--{flag}-client-urls=http://{address}")));
        etcd
    });
    assert_eq!(folder.etcdctl(&etcd, "get /registry/secrets/default/login --print-value-only").json(), secret);
    let record = folder.etcdctl(&etcd, "get /registry/secrets/default/login --write-out=json").json();
    assert_eq!(resource_version, record["kvs"][0]["mod_revision"].to_string());
    assert_eq!(record["header"]["revision"], revision);
    let keys = folder.etcdctl(&etcd, "get / --prefix --keys-only").ok();
    assert!(keys.contains("/registry/services/specs/default/web\n"), "{keys}");
    for internal in ["/wheelhouse/", "/registry/core/", "/registry/ranges/", "wheelhouse-credential-"] {
        assert!(!keys.contains(internal), "{internal} is in {keys}");
    }

    if rustix::process::geteuid().is_root() {
        let as_another_user =
            |server: &Server, arguments| Ran::of(folder.command(arguments).args(["--endpoints", &server.address]).uid(ANOTHER_USER));
        assert_ne!(as_another_user(&proxy, "get key --command-timeout=2s").code, 0);
        let proxy = folder.proxy(&tenant, &["--reads-for-all"]);
        until("another user reads keys", SOON, || (as_another_user(&proxy, "get key").code == 0).then_some(()));
        until("another user is refused", SOON, || {
            as_another_user(&proxy, "snapshot save other.db").err.contains("--snapshots-for-all").then_some(())
        });
        audit_event(&service, cluster, SNAPSHOT, 403);
        let shared = folder.proxy(&tenant, &["--snapshots-for-all"]);
        until("another user saves a snapshot", SOON, || (as_another_user(&shared, "snapshot save other.db").code == 0).then_some(()));
    } else {
        wheelhouse_test_support::skip("needs root");
    }

    // Once its group is unbound, the certificate still opens the etcd API, but not the Kubernetes API.
    until("RBAC refuses the snapshot", SOON, || {
        kubectl.run(&["patch", "clusterrolebinding", "wheelhouse:cluster-admins", "--type=merge", "-p", r#"{"subjects":[]}"#]);
        folder.etcdctl(&proxy, "snapshot save denied.db").err.contains("cannot list resource").then_some(())
    });
}
