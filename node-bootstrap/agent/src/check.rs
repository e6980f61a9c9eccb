//! Whether this machine can be a node: what `join` looks at first, and the table that `wheelhouse-node check` prints.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::Target;
use wheelhouse_kubelet::node::machine;
use wheelhouse_net::{Family, Feature, KernelSupport};

use crate::args::{Check, endpoint_address};
use crate::kernel::Components;
use crate::layout::Layout;
use crate::transport::anonymous;
use crate::{clock, doubts, network, overlap, ports, processes, trust, warnings};

/// How long the endpoint gets to answer.
const REACH: Duration = Duration::from_secs(5);
/// Programs that the node's parts start, and the Debian packages that bring them.
const PROGRAMS: [(&str, &str); 4] = [("nft", "nftables"), ("ip", "iproute2"), ("tc", "iproute2"), ("conntrack", "conntrack")];
/// Programs of a runtime of the node's own.
const RUNTIME: [(&str, &str); 3] = [("containerd", "containerd"), ("runc", "runc"), ("ctr", "containerd")];
/// Below this much free space on the state directory's disk the node would evict its first pods: an image or two must fit.
const MIN_SPACE: u64 = 1 << 30;

/// What to look for.
pub struct Wanted<'a> {
    /// The kubelet's own; must be free, as kube-proxy's.
    pub port: u16,
    /// containerd and what it needs must be installed.
    pub own_runtime: bool,
    /// False if a replacement of kube-proxy may hold its port.
    pub own_proxy: bool,
    pub state: &'a Path,
}

/// One line of the table.
#[derive(Debug, PartialEq, Eq)]
struct Row {
    what: &'static str,
    problem: Option<String>,
}

fn row(what: &'static str, good: bool, problem: impl FnOnce() -> String) -> Row {
    Row { what, problem: (!good).then(problem) }
}

pub(crate) fn installed(program: &str) -> bool {
    std::env::var_os("PATH").is_some_and(|path| std::env::split_paths(&path).any(|folder| folder.join(program).is_file()))
}

fn program((program, package): (&'static str, &str)) -> Row {
    row(program, installed(program), || format!("{program} is not installed; on Debian: apt-get install {package}"))
}

/// The ports that `agent` holds, or a stock kubelet or kube-proxy that it has started, are no problem.
fn rows(wanted: &Wanted<'_>, agent: Option<&Path>) -> Vec<Row> {
    let mut rows = vec![
        row("root", rustix::process::geteuid().is_root(), || "must run as root".to_owned()),
        Row { what: "cgroups", problem: wheelhouse_kubelet::pods::cgroup::problem().or_else(read_only_cgroups) },
        row("overlayfs", std::fs::read_to_string("/proc/filesystems").is_ok_and(|text| text.contains("overlay")) || loads("overlay"), || {
            "the kernel does not support overlayfs".to_owned()
        }),
    ];
    if wanted.own_runtime {
        rows.extend(RUNTIME.map(program));
    }
    rows.extend(PROGRAMS.map(program));
    let proxy = wanted.own_proxy.then_some(("kube-proxy port", network::HEALTH_PORT, ""));
    for (what, port, flag) in [("kubelet port", wanted.port, "; choose another with --port")].into_iter().chain(proxy) {
        let is_own = agent.is_some_and(|agent| ports::listener(port).is_some_and(|process| processes::belongs_to(&process, agent)));
        let problem = ports::holder(port).filter(|_| !is_own).map(|holder| format!("port {port} is in use by {holder}{flag}"));
        rows.push(Row { what, problem });
    }
    let written = std::fs::create_dir_all(wanted.state).and_then(|()| {
        let probe = wanted.state.join(".check");
        std::fs::write(&probe, "").and_then(|()| std::fs::remove_file(&probe))
    });
    rows.push(Row { what: "state directory", problem: written.err().map(|error| format!("cannot write to {}: {error}", wanted.state.display())) });
    let space = machine::space(wanted.state);
    rows.push(row("disk", space.size == 0 || space.available >= MIN_SPACE, || {
        format!("only {} MiB free on the disk of {}; images and pods need {} MiB", space.available >> 20, wanted.state.display(), MIN_SPACE >> 20)
    }));
    rows
}

/// With cgroup v1, systemd makes the top directory read-only, and only the controllers matter.
fn read_only_cgroups() -> Option<String> {
    let mounts: &[&str] =
        if wheelhouse_kubelet::pods::cgroup::is_v2() { &["/sys/fs/cgroup"] } else { &["/sys/fs/cgroup/cpu", "/sys/fs/cgroup/memory"] };
    let mount =
        mounts.iter().find(|mount| rustix::fs::statvfs(**mount).is_ok_and(|stat| stat.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY)))?;
    Some(format!("{mount} is read-only, so no pod could start; mount it read-write"))
}

fn loads(module: &str) -> bool {
    Command::new("modprobe").arg(module).output().is_ok_and(|ran| ran.status.success())
}

/// What is missing, one line each.
pub fn problems(wanted: &Wanted<'_>) -> Vec<String> {
    rows(wanted, None).into_iter().filter_map(|row| row.problem.map(|problem| format!("  {}: {problem}", row.what))).collect()
}

/// Whether the cluster can be reached, is the one that is meant, and has the same time.
async fn cluster(flags: &Check, endpoint: &str) -> Vec<Row> {
    let address = endpoint_address(endpoint);
    let reached = tokio::time::timeout(REACH, wheelhouse_client::dial(&address)).await;
    let problem = match reached {
        Ok(Ok(_)) => None,
        Ok(Err(error)) => Some(format!("cannot connect to {address}: {error}")),
        Err(_) => Some(format!("connection to {address} timed out after {REACH:?}; check firewalls and routes")),
    };
    let mut rows = vec![Row { what: "endpoint", problem }];
    let (Some(server_name), Some(hash)) = (&flags.server_name, &flags.ca_cert_hash) else { return rows };
    if rows[0].problem.is_some() {
        return rows;
    }
    let (authority, clock) = match trust::find(&address, server_name, hash, SystemClock.now()).await {
        // The hash is right, as it is looked at first.
        Err(error @ trust::TrustError::Clock { .. }) => (None, Some(error.to_string())),
        Err(error) => (Some(error.to_string()), None),
        Ok(ca) => {
            let client = anonymous(Target { address, server_name: server_name.clone() }, &ca);
            match client {
                Ok(client) => (None, clock::skew(&client).await.map(|skew| skew.to_string())),
                Err(error) => (Some(error.to_string()), None),
            }
        }
    };
    rows.push(Row { what: "cluster CA", problem: authority });
    rows.push(Row { what: "clock", problem: clock });
    rows
}

/// Loads the node's rules in a temporary network namespace. Missing IPv6 features are only warnings, because IPv4 clusters do not need them.
async fn network_rules() -> Vec<Row> {
    let what = "network rules";
    let support = match Components::ALL.probe().await {
        Ok(support) => support,
        Err(error) => return vec![Row { what, problem: Some(format!("{:#}", anyhow::Error::from(error))) }],
    };
    let mut rows = Vec::new();
    for missing in support.losses() {
        match missing.family {
            Family::V4 => rows.push(Row { what, problem: Some(missing.to_string()) }),
            Family::V6 => eprintln!("warning: {missing}"),
        }
    }
    rows.extend(old_nft(&support).map(|problem| Row { what, problem: Some(problem) }));
    if rows.is_empty() { vec![Row { what, problem: None }] } else { rows }
}

/// For `join`: prints a warning for each missing feature, and returns those without which no pod would reach a Service.
pub(crate) async fn rule_problems(components: Components) -> Vec<String> {
    // The agent then tries all rules, and its own checks find what fails.
    let Ok(support) = components.probe().await else { return Vec::new() };
    let mut problems = Vec::new();
    for missing in support.losses().filter(|missing| missing.family == Family::V4) {
        match missing.feature {
            Feature::Tables | Feature::Services if components.proxy => problems.push(format!("  network rules: {missing}")),
            _ => eprintln!("warning: {missing}"),
        }
    }
    if !problems.is_empty() {
        problems.extend(old_nft(&support).map(|problem| format!("  network rules: {problem}")));
    }
    problems
}

/// The probe cannot tell whether the kernel or nft has refused a rule.
fn old_nft(support: &KernelSupport) -> Option<String> {
    support.losses().find(|missing| missing.family == Family::V4)?;
    too_old(&String::from_utf8_lossy(&Command::new("nft").arg("--version").output().ok()?.stdout))
}

/// `printed` is like `nftables v1.0.2 (Lester Gooch)`.
fn too_old(printed: &str) -> Option<String> {
    let version = printed.split_whitespace().find_map(|word| word.strip_prefix('v'))?;
    let numbers: Vec<u32> = version.split('.').map_while(|number| number.parse().ok()).collect();
    (numbers[..] < [1, 0, 2][..]).then(|| format!("nft {version} is too old, whatever the kernel supports; install nftables 1.0.2 or later"))
}

/// `wheelhouse-node check`: prints the table and fails if something is missing.
pub async fn command(flags: &Check) -> anyhow::Result<()> {
    let own_runtime = flags.runtime_endpoint.is_none();
    let layout = Layout::new(&flags.place);
    let wanted = Wanted { port: flags.port, own_runtime, own_proxy: true, state: &flags.place.state_dir };
    let mut rows = rows(&wanted, processes::agent(&layout).as_deref());
    rows.extend(network_rules().await);
    if let Some(endpoint) = &flags.endpoint {
        rows.extend(cluster(flags, endpoint).await);
    }
    for row in &rows {
        println!("{:<16} {}", row.what, row.problem.as_deref().unwrap_or("ok"));
    }
    let networks = ("networks", overlap::warning(&layout));
    let runtime = flags.runtime_endpoint.as_ref().map(|endpoint| ("runtime", doubts::runtime(Path::new(endpoint.trim_start_matches("unix://")))));
    for (what, warning) in warnings::all(Path::new("/etc/resolv.conf"), flags.foreign_cni).into_iter().chain([networks]).chain(runtime) {
        println!("{what:<16} {}", warning.map_or_else(|| "ok".to_owned(), |warning| format!("warning: {warning}")));
    }
    let missing = rows.iter().filter(|row| row.problem.is_some()).count();
    anyhow::ensure!(missing == 0, "{missing} of {} checks failed", rows.len());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_of_the_agent_or_of_its_child_is_no_problem() {
        let (listener, state) = (std::net::TcpListener::bind("0.0.0.0:0").unwrap(), tempfile::tempdir().unwrap());
        let wanted = Wanted { port: listener.local_addr().unwrap().port(), own_runtime: false, own_proxy: false, state: state.path() };
        let is_blamed = |agent: u32| {
            rows(&wanted, Some(Path::new(&format!("/proc/{agent}")))).iter().any(|row| row.what == "kubelet port" && row.problem.is_some())
        };
        assert_eq!([std::process::id(), std::os::unix::process::parent_id(), u32::MAX].map(is_blamed), [false, false, true]);
    }

    #[test]
    fn what_is_wrong_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let taken = std::net::TcpListener::bind("0.0.0.0:0").unwrap();
        let port = taken.local_addr().unwrap().port();
        let file = folder.path().join("file");
        std::fs::write(&file, "").unwrap();
        let problems = problems(&Wanted { port, own_runtime: false, own_proxy: true, state: &file.join("state") });
        let has = |text: &str| problems.iter().any(|problem| problem.contains(text));
        assert!(has(&format!("kubelet port: port {port} is in use by")) && has("state directory: "), "{problems:?}");
        assert!(!has("containerd"), "{problems:?}");
    }

    #[test]
    fn an_nft_before_1_0_2_is_named() {
        assert!(too_old("nftables v0.9.8 (E.D.S.)").unwrap().starts_with("nft 0.9.8 is too old"));
        assert_eq!(["nftables v1.0.2 (Lester Gooch)", "nftables v1.1.3 (x)", ""].map(too_old), [None, None, None]);
    }
}
