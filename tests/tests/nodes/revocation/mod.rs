//! Revoking a kubeconfig or removing a member ends its open watches, commands and port-forwards, and those of no other.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{ChildStdout, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use wheelhouse_tests::identity::Account;
use wheelhouse_tests::{Kubectl, Spawned, Tenant, until};

use super::SOON;

/// A revocation takes a second. This is well below the 30 s after which the endpoint gives up on a blocked connection anyway.
const ENDED: Duration = Duration::from_secs(20);

/// Input that makes no progress in this many polls has filled every buffer on its way.
const STALLED_POLLS: usize = 10;

/// A kubectl that keeps running. It is killed when dropped.
struct Open {
    what: String,
    child: Spawned,
    output: BufReader<ChildStdout>,
}

impl Open {
    /// Also returns the first line of output, which shows that the stream is open.
    fn start(kubectl: &Kubectl, websockets: &str, arguments: &[&str]) -> (Self, String) {
        let mut command = kubectl.command(arguments);
        command.env("KUBECTL_REMOTE_COMMAND_WEBSOCKETS", websockets).env("KUBECTL_PORT_FORWARD_WEBSOCKETS", websockets);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("kubectl starts");
        let output = BufReader::new(child.stdout.take().expect("piped"));
        let mut open = Self { what: format!("{arguments:?} (WebSockets: {websockets})"), child: Spawned(child), output };
        let line = open.line();
        assert_ne!(line, "", "{} has ended", open.what);
        (open, line)
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        self.output.read_line(&mut line).expect("kubectl prints text");
        line
    }

    fn assert_echoes(&mut self) {
        self.child.stdin.as_mut().expect("piped").write_all(b"there\n").expect("kubectl reads");
        assert_eq!(self.line(), "THERE\n", "{}", self.what);
    }

    /// Writes to standard input until the server has stopped reading the connection.
    fn fill_input(&mut self) {
        let (mut input, written) = (self.child.stdin.take().expect("piped"), Arc::new(AtomicUsize::new(0)));
        let progress = Arc::clone(&written);
        // The thread ends with kubectl.
        std::thread::spawn(move || {
            while input.write_all(&[b'x'; 1 << 14]).is_ok() {
                progress.fetch_add(1, Ordering::Relaxed);
            }
        });
        let (mut last, mut polls) = (0, 0);
        until("the input stalls", 2 * SOON, || {
            let now = written.load(Ordering::Relaxed);
            polls = if std::mem::replace(&mut last, now) == now { polls + 1 } else { 0 };
            (polls >= STALLED_POLLS).then_some(())
        });
    }

    fn has_ended(&mut self) -> bool {
        self.child.try_wait().expect("kubectl is a child of this process").is_some()
    }
}

/// Pod `one` runs on the node.
/// `inside` is the node's address at which pods reach the API.
pub fn ends_open_streams(tenant: &Tenant, kept: &Kubectl, inside: &str) {
    let path = kept.path().with_file_name("revoked.kubeconfig");
    std::fs::write(&path, tenant.run(&["cluster", "kubeconfig", "demo"]).ok()).expect("the kubeconfig is written");
    let revoked = Kubectl::with_kubeconfig(path);
    let user = revoked.run(&["auth", "whoami", "-o", "jsonpath={.status.userInfo.username}"]).ok();
    let (server, watch) = (format!("--server=https://{inside}"), "/api/v1/namespaces?watch=true&fieldSelector=metadata.name=default");
    let (mut from_pod, _) = Open::start(&revoked, "true", &[&server, "--tls-server-name=kubernetes.default.svc", "get", "--raw", watch]);

    only_the_revoked_streams_end(&revoked, kept, || {
        assert!(!from_pod.has_ended());
        tenant.run(&["cluster", "kubeconfig", "demo", "--revoke", user.rsplit(':').next().expect("an id")]).ok();
    });
    until("the watch from a pod ends", ENDED, || from_pod.has_ended().then_some(()));
}

/// An admin is removed, and another becomes a viewer, while they run commands. Their tokens are still valid.
pub fn losing_a_role_ends_open_streams(account: &Account) {
    account.add_user("carol", "viewer", &["*"]);
    let [alice, _, carol] = ["alice", "bob", "carol"].map(|user| account.add_user(user, "admin", &["demo"]));
    let [removed, kept, demoted] = ["alice", "bob", "carol"].map(|user| account.kubectl(&account.log_in(user, &[]), "demo"));
    let (mut shell, _) = Open::start(&demoted, "true", &["exec", "-i", "one", "--", "cat"]);

    only_the_revoked_streams_end(&removed, &kept, || account.remove_member(&alice));
    until("the removed admin is refused", ENDED, || (removed.run(&["get", "pod", "one"]).code != 0).then_some(()));

    shell.assert_echoes();
    account.remove_member(&carol);
    until("the demoted admin's command ends", ENDED, || shell.has_ended().then_some(()));
    // Another replica may be a moment behind the one that closed the stream.
    until("a viewer may not run commands", ENDED, || demoted.run(&["exec", "one", "--", "cat"]).err.contains("forbidden").then_some(()));
    demoted.run(&["get", "pod", "one"]).ok();
}

fn only_the_revoked_streams_end(revoked: &Kubectl, kept: &Kubectl, revoke: impl FnOnce()) {
    let watch = ["get", "--raw", "/api/v1/namespaces/default/pods?watch=true&fieldSelector=metadata.name=one"];
    let shell = ["exec", "-i", "one", "--", "cat"];
    let [mut kept_watch, mut kept_shell] = [&watch[..], &shell].map(|arguments| Open::start(kept, "true", arguments).0);
    let (mut streams, mut forwarded) = (vec![Open::start(revoked, "true", &watch).0], Vec::new());
    for websockets in ["true", "false"] {
        let (mut idle, _) = Open::start(revoked, websockets, &shell);
        idle.assert_echoes();
        let (forward, listening) = Open::start(revoked, websockets, &["port-forward", "pod/one", ":80"]);
        let mut connection = TcpStream::connect(listening.split_whitespace().nth(2).expect("an address")).expect("a connection");
        connection.set_read_timeout(Some(SOON)).expect("a timeout");
        connection.read_exact(&mut [0; "80:".len()]).expect("the pod answers");
        streams.extend([idle, forward]);
        forwarded.push(connection);
    }
    for websockets in ["false", "true"] {
        let (mut blocked, _) = Open::start(revoked, websockets, &["exec", "-i", "one", "--", "sleep"]);
        blocked.fill_input();
        streams.push(blocked);
    }
    for stream in &mut streams {
        assert!(!stream.has_ended(), "{} ended by itself", stream.what);
    }

    revoke();
    for stream in &mut streams {
        until(&format!("{} ends", stream.what), ENDED, || stream.has_ended().then_some(()));
    }
    for mut connection in forwarded {
        let read = connection.read(&mut [0]).map_err(|error| error.kind());
        assert!(matches!(read, Ok(0) | Err(std::io::ErrorKind::ConnectionReset)), "{read:?}");
    }
    kept_shell.assert_echoes();
    kept.run(&["annotate", "pod", "one", "--overwrite", &format!("revoked={}", revoked.path().display())]).ok();
    assert!(kept_watch.line().contains("MODIFIED"));
}
