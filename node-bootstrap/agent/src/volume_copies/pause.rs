//! Freezes the cgroups of a volume's pods, and makes sure that they are thawed.
//!
//! Three things thaw them: the agent when it is done, a second process when the agent dies or takes too long, and the agent's next start.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use wheelhouse_kubelet::pods::cgroup::is_v2;
use wheelhouse_kubelet::pods::pauses::{self, Paused};
use wheelhouse_kubelet::spec::cgroups;
use wheelhouse_kubelet::spec::settings::CgroupDriver;

use crate::own_files::names;

/// A pause ends after this, and its copy fails.
pub const LIMIT: Duration = Duration::from_secs(5);
/// Between two reads of a cgroup's state while it freezes.
const POLL: Duration = Duration::from_micros(500);
/// Waits for the end of its input or of the limit, and then writes a word to each file.
const GUARD: &str = r#"trap '' HUP INT TERM; timeout -s KILL "$1" cat >/dev/null; word=$2; shift 2; for file; do echo "$word" >"$file"; done"#;

/// Finds the pods of a node, with either kubelet and either cgroup driver.
#[derive(Clone)]
pub struct Pods {
    folders: PathBuf,
    cgroup_root: String,
}

/// The freezer of one cgroup and all below it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Freezer {
    V1(PathBuf),
    V2(PathBuf),
}

/// Thaws when it is dropped.
pub struct Pause {
    freezers: Vec<Freezer>,
    guard: Child,
    _kubelet: Vec<Paused>,
    /// The guard thaws no earlier than [`LIMIT`] after this.
    pub began: Instant,
}

impl Pods {
    pub fn new(kubelet_root: &Path, cgroup_root: &str) -> Self {
        Self { folders: kubelet_root.join("pods"), cgroup_root: cgroup_root.to_owned() }
    }

    /// By uid, the cgroups of the pods that have mounted `volume`.
    pub fn using(&self, volume: &str) -> io::Result<BTreeMap<String, Vec<Freezer>>> {
        let mounts = |uid: &String| self.folders.join(uid).join("volumes/kubernetes.io~local-volume").join(volume).symlink_metadata().is_ok();
        let mut found: BTreeMap<String, Vec<Freezer>> = BTreeMap::new();
        for uid in names(&self.folders)?.into_iter().filter(mounts) {
            let pod = format!("pod{uid}");
            for below in [&[pod.as_str()][..], &["burstable", &pod], &["besteffort", &pod]] {
                let paths = [CgroupDriver::Cgroupfs, CgroupDriver::Systemd].map(|driver| cgroups::path(&self.cgroup_root, below, driver));
                for freezer in paths.iter().map(|path| Freezer::at(path)).filter(|freezer| freezer.folder().is_dir()) {
                    found.entry(uid.clone()).or_default().push(freezer);
                }
            }
        }
        Ok(found)
    }
}

impl Freezer {
    fn at(cgroup: &str) -> Self {
        if is_v2() { Self::V2(format!("/sys/fs/cgroup{cgroup}").into()) } else { Self::V1(format!("/sys/fs/cgroup/freezer{cgroup}").into()) }
    }

    fn folder(&self) -> &Path {
        let (Self::V1(folder) | Self::V2(folder)) = self;
        folder
    }

    /// The file, and the words that freeze and thaw.
    fn control(&self) -> (PathBuf, &'static str, &'static str) {
        match self {
            Self::V1(folder) => (folder.join("freezer.state"), "FROZEN", "THAWED"),
            Self::V2(folder) => (folder.join("cgroup.freeze"), "1", "0"),
        }
    }

    /// Returns whether every process has stopped. On cgroup v1, a process that forks meanwhile needs another write.
    fn freeze(&self) -> io::Result<bool> {
        let (file, frozen, _) = self.control();
        let state = fs::write(&file, frozen).and_then(|()| match self {
            Self::V1(_) => Ok(fs::read_to_string(&file)?.trim() == frozen),
            Self::V2(folder) => Ok(fs::read_to_string(folder.join("cgroup.events"))?.lines().any(|line| line == "frozen 1")),
        });
        // The pod has ended.
        state.or_else(
            |error| if self.folder().exists() { Err(io::Error::other(format!("failed to freeze {}: {error}", file.display()))) } else { Ok(true) },
        )
    }

    pub fn thaw(&self) {
        let (file, _, thawed) = self.control();
        if let Err(error) = fs::write(&file, thawed)
            && self.folder().exists()
        {
            tracing::error!(file = %file.display(), %error, "failed to thaw a pod");
        }
    }
}

impl Pause {
    /// Returns once every process has stopped. `None` without pods. It blocks, and needs a thread of `spawn_blocking`.
    pub fn begin(pods: BTreeMap<String, Vec<Freezer>>) -> io::Result<Option<Self>> {
        let kubelet = tokio::runtime::Handle::current().block_on(futures::future::join_all(pods.keys().map(|uid| pauses::begin(uid))));
        let freezers: Vec<Freezer> = pods.into_values().flatten().collect();
        let Some((_, _, thawed)) = freezers.first().map(Freezer::control) else { return Ok(None) };
        let began = Instant::now();
        let mut command = Command::new("sh");
        command.args(["-c", GUARD, "thaw-pods", &LIMIT.as_secs().to_string(), thawed]).args(freezers.iter().map(|freezer| freezer.control().0));
        // In a group of its own, so that a signal to the agent's group does not reach it.
        let guard = command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let guard = guard.map_err(|error| io::Error::other(format!("failed to start sh, which thaws the pods if the agent dies: {error}")))?;
        let pause = Self { freezers, guard, _kubelet: kubelet, began };
        while pause.freezers.iter().map(Freezer::freeze).collect::<io::Result<Vec<bool>>>()?.contains(&false) {
            pause.check().map_err(|_| io::Error::new(ErrorKind::TimedOut, format!("its pods did not stop within {} s", LIMIT.as_secs())))?;
            std::thread::park_timeout(POLL);
        }
        Ok(Some(pause))
    }

    /// Fails once the pods may be running again.
    pub fn check(&self) -> io::Result<()> {
        if self.began.elapsed() < LIMIT {
            return Ok(());
        }
        let advice = "put the node's volumes on XFS, or annotate the claim with storage.wheelhouse.dev/backup: live if it holds no database";
        Err(io::Error::new(ErrorKind::TimedOut, format!("its files needed a pause of more than {} s; {advice}", LIMIT.as_secs())))
    }
}

impl Drop for Pause {
    fn drop(&mut self) {
        self.freezers.iter().for_each(Freezer::thaw);
        // This closes its input. A guard that outlived the pause could end the next one.
        let _ = self.guard.wait();
    }
}
