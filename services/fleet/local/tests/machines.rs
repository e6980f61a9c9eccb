//! Machines without a service: a shell script stands for the node's agent. Needs root; `tests/tests/node_groups.rs` has the whole.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
#![allow(clippy::disallowed_methods, reason = "tests the provider below the gate")]

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use tokio::task::JoinHandle;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::node_group::{Launch, NodeGroupSpec};
use wheelhouse_kubelet::process::has_exited;
use wheelhouse_local::directory::Directory;
use wheelhouse_local::keeper::keep;
use wheelhouse_local::provider::Local;
use wheelhouse_node_groups::cluster::Join;
use wheelhouse_node_groups::provider::{Owner, Provider, ProviderError};
use wheelhouse_node_groups::world::Phase;
use wheelhouse_runtime::shutdown::{StopHandle, stop_pair};

const SOON: Duration = Duration::from_secs(30);

/// Says how it was started and on what, and leaves a process behind that nobody would look for.
const AGENT: &str = "#!/bin/sh\necho \"$* with $WHEELHOUSE_NODE_TOKEN on $(hostname), $(ip -4 -o addr show dev eth0 | tr -s ' ' | cut -d ' ' -f 4)\"\nsetsid sleep 86399 &\nwait\n";

fn owner(uid: &str) -> Owner {
    Owner { tenant: "t".into(), cluster: "demo".into(), group: "workers".into(), uid: uid.into() }
}

fn start(local: &Local, program: &Path) -> (StopHandle, JoinHandle<()>) {
    let (handle, stop) = stop_pair();
    (handle, tokio::spawn(keep(local.clone(), program.to_owned(), stop)))
}

async fn until<T>(what: &str, mut condition: impl AsyncFnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        if let Some(value) = condition().await {
            return value;
        }
        assert!(begun.elapsed() < SOON, "{what}: not within {SOON:?}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn phases(local: &Local) -> Vec<Phase> {
    local.list(&owner("u")).await.unwrap().0.iter().map(|machine| machine.phase).collect()
}

/// The machine's first process, while there is one.
fn process(machine: &Path) -> Option<PathBuf> {
    let id = std::fs::read_to_string(machine.join("pid")).ok()?;
    Some(Path::new("/proc").join(id.trim())).filter(|process| process.exists())
}

fn sleepers() -> usize {
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    processes.filter(|process| std::fs::read(process.path().join("cmdline")).is_ok_and(|line| line == b"sleep\x0086399\0")).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn machines_are_as_their_records_say() {
    if !rustix::process::geteuid().is_root() {
        wheelhouse_test_support::skip("needs root");
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let program = folder.path().join("agent");
    std::fs::write(&program, AGENT).unwrap();
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
    let local = Local::new(Directory::open(&folder.path().join("data")).unwrap(), Some(1));
    let (stop, keeping) = start(&local, &program);
    let spec = NodeGroupSpec { labels: [("tier".to_owned(), "web".to_owned())].into(), ..NodeGroupSpec::default() };
    let join = Join {
        endpoint: "127.0.0.1:6443".into(),
        server_name: "c-abc.example.com".into(),
        token: "abcdef.0123456789abcdef".into(),
        ca_cert_hash: "sha256:00".into(),
        ca: String::new(),
        expires: Timestamp::default(),
    };

    let nothing = Launch { ordinal: 1, template: "none".into(), ..Launch::default() };
    assert!(matches!(local.launch(&owner("u"), &spec, &nothing, None).await, Err(ProviderError::Refused(_))));
    let launch = Launch { template: local.prepare(&owner("u"), &spec, &join).await.unwrap(), ..nothing };
    let id = local.launch(&owner("u"), &spec, &launch, None).await.unwrap();
    assert_eq!(local.launch(&owner("u"), &spec, &launch, None).await.unwrap(), id, "asking again answers the same machine");
    until("it runs", async || (phases(&local).await == [Phase::Running]).then_some(())).await;
    let console = until("the agent speaks", async || local.console(&id).await.ok().filter(|text| text.contains(" on "))).await;
    let words = "--server-name c-abc.example.com --ca-cert-hash sha256:00 --labels wheelhouse.dev/node-group=workers,tier=web";
    let words = format!("{words} --taints node.cloudprovider.kubernetes.io/uninitialized=true:NoSchedule");
    assert!(
        console.starts_with("join https://198.18.") && console.contains(&format!(".1:6443 {words} --disk-reserve 1 --node-name workers-1 ")),
        "{console}"
    );
    assert!(console.contains("with abcdef.0123456789abcdef on workers-1, 198.18.") && console.trim_end().ends_with(".2/24"), "{console}");

    // It ends by itself, and boots again.
    let machine = local.directory.machine(&id);
    let first = process(&machine).unwrap();
    std::process::Command::new("kill").args(["-KILL", first.file_name().unwrap().to_str().unwrap()]).status().unwrap();
    let second = until("it runs again", async || process(&machine).filter(|process| *process != first)).await;

    // Without its keeper it is off, and on again with the next one.
    stop.stop();
    keeping.await.unwrap();
    assert_eq!((has_exited(&second), sleepers(), machine.exists()), (true, 0, true));
    let (stop, keeping) = start(&local, &program);
    until("it runs once more", async || process(&machine)).await;

    local.terminate(&id).await.unwrap();
    local.terminate("nobody").await.unwrap();
    until("it is gone", async || (phases(&local).await == [Phase::Gone] && !machine.exists()).then_some(())).await;
    assert!(sleepers() == 0 && !Path::new("/run/netns").join(&id).exists());
    assert_eq!(local.launch(&owner("u"), &spec, &launch, None).await.unwrap(), id, "a late repetition does not bring it back");
    assert_eq!((phases(&local).await, local.all().await.unwrap().len()), (vec![Phase::Gone], 0));
    local.clean_up(&owner("u")).await.unwrap();
    assert!(phases(&local).await.is_empty());
    stop.stop();
    keeping.await.unwrap();
}
