//! The node's own containerd: its configuration and its life.
//!
//! It is not a child that dies with the agent: containers must run on while the agent restarts, so a containerd that answers is taken as it is, and only
//! one that is not there is started, at the agent's start and whenever it dies later. One that hangs is left: the node says so in its status.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use wheelhouse_kubelet::cri::Runtime;
use wheelhouse_kubelet::spec::settings::CgroupDriver;
use wheelhouse_runtime::Stop;

use crate::layout::{Layout, LayoutError, NodeFile};
use crate::{pause, processes, runtime_handlers};

/// How long a containerd may take to answer after its start.
const START: Duration = Duration::from_secs(30);
const LOOK: Duration = Duration::from_millis(100);
/// How often it is made sure that containerd lives.
const KEEP: Duration = Duration::from_secs(1);
/// Bit of CAP_SYS_RESOURCE in the kernel's masks.
const SYS_RESOURCE: u64 = 1 << 24;
/// Mirrors and certificates of registries, a folder each with a `hosts.toml`: where every containerd has them.
const REGISTRIES: &str = "/etc/containerd/certs.d";

/// What belongs to the agent's unit or to the user's login session. runc keeps sockets in `XDG_RUNTIME_DIR`, which is removed at the logout.
const NOT_INHERITED: [&str; 5] = [crate::watchdog::SOCKET_VARIABLE, "WHEELHOUSE_NODE_TOKEN", "XDG_RUNTIME_DIR", "DBUS_SESSION_BUS_ADDRESS", "TMPDIR"];

#[derive(Debug, thiserror::Error)]
pub enum ContainerdError {
    #[error("containerd is not installed; on Debian: apt-get install containerd runc")]
    Missing,
    #[error("failed to start containerd")]
    Start(#[source] std::io::Error),
    #[error("containerd does not respond at {socket}; see {log}")]
    Silent { socket: PathBuf, log: PathBuf },
    #[error("failed to import an image: {0}")]
    Import(String),
    #[error(transparent)]
    Layout(#[from] LayoutError),
}

/// What the configuration depends on.
pub struct Facts {
    /// Major and minor version of containerd.
    pub version: (u32, u32),
    /// The machine may lower `oom_score_adj`.
    pub sys_resource: bool,
    /// Where network configurations lie, and the plugins that they name.
    pub network: PathBuf,
    pub plugins: PathBuf,
    pub sandbox_image: String,
    pub cgroup_driver: CgroupDriver,
}

impl Facts {
    /// Looks at this machine.
    pub async fn read((network, plugins): (PathBuf, PathBuf), cgroup_driver: CgroupDriver) -> Result<Self, ContainerdError> {
        let version = Command::new("containerd").arg("--version").output().await.map_err(|_| ContainerdError::Missing)?;
        let text = String::from_utf8_lossy(&version.stdout).into_owned();
        Ok(Self {
            version: parse_version(&text),
            sys_resource: has_sys_resource(),
            network,
            plugins,
            cgroup_driver,
            sandbox_image: if pause::archive(pause::NAME).is_some() { pause::NAME.to_owned() } else { "registry.k8s.io/pause:3.10".to_owned() },
        })
    }
}

/// `containerd github.com/containerd/containerd 1.6.20~ds1 …`
fn parse_version(text: &str) -> (u32, u32) {
    let version = text.split_whitespace().find_map(|word| {
        let mut numbers = word.trim_start_matches('v').split('.').map(|number| number.parse().ok());
        Some((numbers.next()??, numbers.next()??))
    });
    version.unwrap_or((1, 6))
}

pub fn has_sys_resource() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("CapEff:")).and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    mask.is_some_and(|mask| mask & SYS_RESOURCE != 0)
}

/// At its start, containerd kills the containers of a shim that does not answer in time. A busy
/// machine can miss the defaults of 5 and 2 s.
const TIMEOUTS: &str = "[timeouts]\n  'io.containerd.timeout.shim.load' = '20s'\n  'io.containerd.timeout.task.state' = '8s'\n";

/// The text of `containerd.toml`.
pub fn config(layout: &Layout, facts: &Facts) -> String {
    let quoted = |path: &Path| format!("{:?}", path.display().to_string());
    let (root, state, socket) = (quoted(&layout.containerd_root()), quoted(&layout.containerd_state()), quoted(&layout.containerd_socket()));
    let (plugins, cni) = (quoted(&facts.plugins), quoted(&facts.network));
    let (image, restrict) = (&facts.sandbox_image, !facts.sys_resource);
    let format = if facts.version >= (2, 0) { 3 } else { 2 };
    let head = format!("version = {format}\nroot = {root}\nstate = {state}\n\n[grpc]\n  address = {socket}\n\n{TIMEOUTS}\n");
    // Without an explicit driver, 2.x may report systemd's and still use cgroupfs.
    let runc = |plugin: &str| {
        let (table, systemd) = (format!("plugins.'{plugin}'.containerd.runtimes.runc"), facts.cgroup_driver == CgroupDriver::Systemd);
        format!("  [{table}]\n    runtime_type = \"io.containerd.runc.v2\"\n  [{table}.options]\n    SystemdCgroup = {systemd}\n")
    };
    if format == 3 {
        let runc = runc("io.containerd.cri.v1.runtime");
        // 2.0 ignores `bin_dirs`, and 2.1 deprecates `bin_dir`.
        let plugins = if facts.version >= (2, 1) { format!("bin_dirs = [{plugins}]") } else { format!("bin_dir = {plugins}") };
        return format!(
            "{head}[plugins.'io.containerd.cri.v1.images'.pinned_images]\n  sandbox = \"{image}\"\n\n[plugins.'io.containerd.cri.v1.images'.registry]\n  \
             config_path = \"{REGISTRIES}\"\n\n[plugins.'io.containerd.cri.v1.runtime']\n  restrict_oom_score_adj = {restrict}\n  \
             disable_hugetlb_controller = false\n  [plugins.'io.containerd.cri.v1.runtime'.cni]\n    {plugins}\n    conf_dir = {cni}\n{runc}"
        );
    }
    // 1.6 lacks CDI, and 2.x enables it by default.
    let cdi = if facts.version >= (1, 7) { "  enable_cdi = true\n" } else { "" };
    let runc = runc("io.containerd.grpc.v1.cri");
    format!(
        "{head}[plugins.\"io.containerd.grpc.v1.cri\"]\n  sandbox_image = \"{image}\"\n  restrict_oom_score_adj = {restrict}\n  \
         enable_unprivileged_ports = true\n  disable_hugetlb_controller = false\n{cdi}  \
         [plugins.\"io.containerd.grpc.v1.cri\".cni]\n    bin_dir = {plugins}\n    conf_dir = {cni}\n  \
         [plugins.\"io.containerd.grpc.v1.cri\".registry]\n    config_path = \"{REGISTRIES}\"\n{runc}"
    )
}

/// Makes sure that the node's containerd answers, with the pause image in it.
pub async fn ensure(layout: &Layout, file: &NodeFile, runtime: &Runtime) -> Result<(), ContainerdError> {
    let facts = Facts::read(layout.cni_folders(file), file.containers.cgroup_driver).await?;
    let text = runtime_handlers::append(config(layout, &facts), layout, facts.version).await;
    let path = layout.containerd_config();
    let old = std::fs::read_to_string(&path).unwrap_or_default();
    for process in running(layout) {
        if runtime_handlers::part_of(&old) != runtime_handlers::part_of(&text) {
            tracing::info!("runtime handlers changed; restarting containerd");
        } else if processes::is_replaced(&process) {
            tracing::info!("containerd was updated; restarting it");
        } else {
            continue;
        }
        processes::terminate(&process, START).await;
    }
    if old != text {
        layout.save(&path, &text)?;
    }
    // One that still waits for its shims does not answer yet.
    if runtime.version().await.is_err() && running(layout).is_empty() {
        start(layout, &facts).await?;
    }
    let started = tokio::time::Instant::now();
    while runtime.version().await.is_err() {
        if started.elapsed() > START {
            return Err(ContainerdError::Silent { socket: layout.containerd_socket(), log: layout.containerd_log() });
        }
        tokio::time::sleep(LOOK).await;
    }
    let present = runtime.image(&facts.sandbox_image).await.ok().flatten().is_some();
    match pause::archive(&facts.sandbox_image).filter(|_| !present && facts.sandbox_image == pause::NAME) {
        Some(archive) => import(&layout.containerd_socket(), archive).await,
        None => Ok(()),
    }
}

async fn start(layout: &Layout, facts: &Facts) -> Result<(), ContainerdError> {
    let folder = |path: &Path| std::fs::create_dir_all(path).map_err(ContainerdError::Start);
    folder(layout.run())?;
    // It watches the folder, and cannot while it is not there.
    folder(&facts.network)?;
    let (log, errors) = crate::program_log::open(&layout.containerd_log()).map_err(ContainerdError::Start)?;
    tracing::info!(socket = %layout.containerd_socket().display(), "starting containerd");
    let mut command = Command::new("containerd");
    for variable in NOT_INHERITED {
        command.env_remove(variable);
    }
    let child = command
        .current_dir("/")
        .arg("--config")
        .arg(layout.containerd_config())
        .stdin(Stdio::null())
        .stdout(log)
        .stderr(errors)
        // Signals to the agent's group are not for it.
        .process_group(0)
        .spawn();
    child.map(drop).map_err(ContainerdError::Start)
}

/// Starts containerd again when it has died or its package was updated. Containers do not notice: their shims run on, and the next containerd finds them.
pub async fn keep(layout: Layout, file: NodeFile, runtime: Runtime, mut stop: Stop) {
    let mut watched = running(&layout);
    while stop.or(tokio::time::sleep(KEEP)).await.is_some() {
        if !watched.iter().any(|process| processes::is_replaced(process)) {
            // The cheapest question comes first.
            if watched.iter().any(|process| process.join("exe").exists()) || runtime.version().await.is_ok() || !running(&layout).is_empty() {
                continue;
            }
            tracing::warn!("containerd exited; restarting it");
        }
        let restarted = ensure(&layout, &file, &runtime).await;
        watched = running(&layout);
        if let Err(error) = restarted {
            tracing::error!(error = &error as &dyn std::error::Error, "failed to restart containerd");
            // One without a successor, as when its package was removed, runs on.
            watched.retain(|process| !processes::is_replaced(process));
        }
    }
}

/// Processes of containerd that run with this node's configuration, as folders of `/proc`.
pub fn running(layout: &Layout) -> Vec<PathBuf> {
    processes::with(Path::new("containerd"), &layout.containerd_config().display().to_string())
}

/// The shims that this node's containerd started, as folders of `/proc`.
pub fn shims(layout: &Layout) -> Vec<PathBuf> {
    processes::with(Path::new("containerd-shim-runc-v2"), &layout.containerd_socket().display().to_string())
}

/// Brings the archives of the node's folder `images` into its runtime, before pods ask for them. One that cannot be read holds nothing up.
///
/// Returns a sentence for each archive that it skipped.
pub(crate) async fn seed(layout: &Layout) -> Vec<String> {
    let mut skipped = Vec::new();
    for archive in std::fs::read_dir(layout.images()).into_iter().flatten().flatten().map(|entry| entry.path()) {
        let error = match archive.extension().and_then(|extension| extension.to_str()) {
            Some("tar") => import_from(&layout.containerd_socket(), &archive, Vec::new()).await.err().map(|error| error.to_string()),
            Some("gz" | "tgz" | "zst" | "xz" | "bz2") => Some("it is compressed; decompress it, or use `wheelhouse image load`".to_owned()),
            _ => None,
        };
        if let Some(error) = error {
            tracing::warn!(archive = %archive.display(), error, "skipped an image archive");
            skipped.push(format!("Skipped {}: {error}", archive.display()));
        }
    }
    skipped
}

/// Brings an image archive into the runtime.
pub async fn import(socket: &Path, archive: Vec<u8>) -> Result<(), ContainerdError> {
    import_from(socket, Path::new("-"), archive).await
}

/// `file` is `-` for what is given as `input`.
async fn import_from(socket: &Path, file: &Path, input: Vec<u8>) -> Result<(), ContainerdError> {
    let failed = |error: std::io::Error| ContainerdError::Import(error.to_string());
    let mut child = Command::new("ctr")
        .arg("--address")
        .arg(socket)
        .args(["--namespace", "k8s.io", "images", "import"])
        .arg(file)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(failed)?;
    if let Some(mut stdin) = child.stdin.take() {
        stdin.write_all(&input).await.map_err(failed)?;
    }
    let ended = child.wait_with_output().await.map_err(failed)?;
    if ended.status.success() { Ok(()) } else { Err(ContainerdError::Import(String::from_utf8_lossy(&ended.stderr).trim().to_owned())) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Place;

    #[test]
    fn both_generations_get_their_own_form() {
        let layout = Layout::new(&Place { state_dir: "/s".into(), run_dir: "/r".into() });
        let facts = |version| Facts {
            version,
            sys_resource: false,
            network: "/n".into(),
            plugins: "/usr/lib/cni".into(),
            sandbox_image: pause::NAME.into(),
            cgroup_driver: CgroupDriver::Systemd,
        };
        let old = config(&layout, &facts((1, 6)));
        assert!(old.starts_with("version = 2\nroot = \"/s/containerd\"\nstate = \"/r/containerd\"\n"), "{old}");
        assert!(old.contains("restrict_oom_score_adj = true") && old.contains("bin_dir = \"/usr/lib/cni\""), "{old}");
        assert!(config(&layout, &facts((2, 0))).contains("bin_dir = \"/usr/lib/cni\""));
        let new = config(&layout, &facts((2, 1)));
        assert!(new.contains("bin_dirs = [\"/usr/lib/cni\"]") && new.contains("sandbox = \"wheelhouse.local/pause:1\""), "{new}");
        assert!(!old.contains("enable_cdi") && config(&layout, &facts((1, 7))).contains("enable_cdi = true"));
        assert!(old.contains("SystemdCgroup = true") && new.contains("SystemdCgroup = true"), "{old}\n{new}");
        assert!([&old, &new].iter().all(|text| text.contains("config_path = \"/etc/containerd/certs.d\"")), "{old}\n{new}");
        assert_eq!(
            (parse_version("containerd github.com/containerd/containerd 1.6.20~ds1"), parse_version("containerd x v2.1.0 y")),
            ((1, 6), (2, 1))
        );
    }
}
