//! `nfs` volumes. Each pod mounts the export in its own folder, with the machine's `mount.nfs`.
//!
//! Any access to an export blocks while its server is down. So only the mount table tells what is
//! mounted, also after a restart of the agent. `fsGroup` does not apply, as in Kubernetes.

use std::io::{self, ErrorKind};
use std::net::Ipv6Addr;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::Duration;

use k8s_openapi::api::core::v1::{NFSVolumeSource, PersistentVolume, Pod, Volume};
use tokio::process::Command;

use super::claims::{self, Claimed};
use super::mounts;
use crate::locks::KeyedLocks;
use crate::spec::meta;

/// Below a pod's folder.
pub(super) const MOUNT_POINTS: &str = "volumes/kubernetes.io~nfs";

/// Run directly, because killing `mount` would leave its helper running.
const HELPER: &str = "mount.nfs";
/// The kernel waits for minutes for a silent server, and a pod's deletion waits for its mounts.
const MOUNT_TIMEOUT: Duration = Duration::from_secs(60);
/// Deprecated, but it overrides `mountOptions`.
const OPTIONS_ANNOTATION: &str = "volume.beta.kubernetes.io/mount-options";

/// A pod's containers start concurrently, and only one may mount a volume.
static MOUNTING: LazyLock<KeyedLocks> = LazyLock::new(KeyedLocks::default);

pub(super) struct Export<'a> {
    source: &'a NFSVolumeSource,
    options: Vec<&'a str>,
    read_only: bool,
    pub(super) place: PathBuf,
}

impl<'a> Export<'a> {
    /// `None` for any other volume.
    pub(super) fn of(pod: &Pod, volume: &'a Volume, claimed: &'a Claimed, pod_folder: &Path) -> Option<Self> {
        let folder = pod_folder.join(MOUNT_POINTS);
        if let Some(source) = &volume.nfs {
            return Some(Self { source, options: Vec::new(), read_only: source.read_only == Some(true), place: folder.join(&volume.name) });
        }
        let bound = claimed.get(&volume.name).filter(|bound| !claims::is_block(bound))?;
        let source = bound.spec.as_ref()?.nfs.as_ref()?;
        let volumes = || pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
        // Volumes of one claim share the mount. Kubernetes also ignores `source.read_only` here.
        let read_only = volumes().filter(|other| claims::name(pod, other) == claims::name(pod, volume)).all(claims::is_read_only);
        let name = meta(&bound.metadata.name);
        let suffix = if volumes().any(|other| other.nfs.is_some() && other.name == name) { "~claimed" } else { "" };
        Some(Self { source, options: options_of(bound), read_only, place: folder.join(format!("{name}{suffix}")) })
    }

    /// Idempotent. Returns the path for containers.
    pub(super) async fn mount(self) -> io::Result<PathBuf> {
        self.mount_with(Command::new(HELPER)).await
    }

    async fn mount_with(self, mut helper: Command) -> io::Result<PathBuf> {
        let key = self.place.display().to_string();
        let _turn = MOUNTING.lock(&key).await;
        if mounts::is_mount_point(&self.place) {
            return Ok(self.place);
        }
        let remote = self.remote()?;
        // A mount that an earlier agent began may complete at any moment.
        let place = self.place.clone();
        tokio::task::spawn_blocking(move || std::fs::create_dir_all(place)).await??;
        helper.arg(&remote).arg(&self.place).arg("-o").arg(self.option_list()).kill_on_drop(true);
        let cause = match tokio::time::timeout(MOUNT_TIMEOUT, mounts::run(&mut helper)).await {
            Ok(Ok(())) if mounts::is_mount_point(&self.place) => return Ok(self.place),
            // Containers would write to the node's disk.
            Ok(Ok(())) => format!("{HELPER} succeeded, but mounted nothing"),
            Ok(Err(error)) if error.kind() == ErrorKind::NotFound => format!("{HELPER} is missing; install nfs-common or nfs-utils on the node"),
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("the server did not respond within {} s", MOUNT_TIMEOUT.as_secs()),
        };
        Err(io::Error::other(format!("failed to mount {remote}: {cause}")))
    }

    /// `server:/path`. The API accepts any string as a server, also one that reads as a flag.
    fn remote(&self) -> io::Result<String> {
        let NFSVolumeSource { server, path, .. } = self.source;
        let is_name = |name: &str| name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-._".contains(letter));
        let bare = server.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(server);
        let (address, zone) = bare.split_once('%').unwrap_or((bare, ""));
        if address.parse::<Ipv6Addr>().is_ok() && is_name(zone) {
            Ok(format!("[{bare}]:{path}"))
        } else if is_name(server) && !server.starts_with('-') {
            Ok(format!("{server}:{path}"))
        } else {
            Err(io::Error::other(format!("the NFS server {server:?} is not a host name or an IP address")))
        }
    }

    /// The last of two options counts. The pod's worker retries and reports each failure, so the
    /// helper does not, least of all in the background.
    fn option_list(&self) -> String {
        let mut options = vec!["retry=0"];
        options.extend(self.options.iter().copied().filter(|option| !matches!(*option, "" | "bg")));
        options.extend(self.read_only.then_some("ro"));
        options.join(",")
    }
}

/// Whether the pod has an export, which can block the start of its containers.
pub(crate) fn is_used(pod_folder: &Path) -> bool {
    pod_folder.join(MOUNT_POINTS).exists()
}

fn options_of(volume: &PersistentVolume) -> Vec<&str> {
    let annotated = volume.metadata.annotations.as_ref().and_then(|all| all.get(OPTIONS_ANNOTATION));
    let listed = volume.spec.as_ref().and_then(|spec| spec.mount_options.as_deref()).unwrap_or_default();
    annotated.map_or(listed, std::slice::from_ref).iter().flat_map(|options| options.split(',')).map(str::trim).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    /// The mount point and options of each volume. Every claim is bound to `bound`.
    fn planned(volumes: Value, bound: &Value) -> Vec<String> {
        let pod: Pod = from_value(json!({"metadata": {}, "spec": {"containers": [], "volumes": volumes}})).unwrap();
        let volumes: Vec<Volume> = from_value(volumes).unwrap();
        let with_claim = volumes.iter().filter(|volume| volume.persistent_volume_claim.is_some());
        let claimed: Claimed = with_claim.map(|volume| (volume.name.clone(), from_value(bound.clone()).unwrap())).collect();
        let exports = volumes.iter().filter_map(|volume| Export::of(&pod, volume, &claimed, Path::new("")));
        exports.map(|export| format!("{} {}", export.place.strip_prefix(MOUNT_POINTS).unwrap().display(), export.option_list())).collect()
    }

    /// The error of a mount by `command`, which receives the helper's arguments.
    async fn failure(server: &str, command: &[&str]) -> String {
        let folder = tempfile::tempdir().unwrap();
        let source = NFSVolumeSource { server: server.to_owned(), path: "/a b".to_owned(), read_only: None };
        let export = Export { source: &source, options: Vec::new(), read_only: false, place: folder.path().join("v") };
        let mut helper = Command::new(command[0]);
        helper.args(&command[1..]);
        export.mount_with(helper).await.unwrap_err().to_string()
    }

    #[test]
    fn options_and_mount_points_follow_the_volume_and_its_claim() {
        let source = json!({"server": "s", "path": "/", "readOnly": true});
        let mut bound = json!({"metadata": {"name": "pv"}, "spec": {"nfs": source, "mountOptions": ["vers=3,bg", "rw"]}});
        let claim = |name: &str, read_only: bool| json!({"name": name, "persistentVolumeClaim": {"claimName": "c", "readOnly": read_only}});
        assert_eq!(planned(json!([claim("a", true), {"name": "scratch"}]), &bound), ["pv retry=0,vers=3,rw,ro"]);
        assert_eq!(planned(json!([claim("a", true), claim("b", false)]), &bound), ["pv retry=0,vers=3,rw"; 2]);
        bound["metadata"]["annotations"] = json!({OPTIONS_ANNOTATION: "soft, timeo=5"});
        assert_eq!(planned(json!([{"name": "pv", "nfs": source}, claim("a", false)]), &bound), ["pv retry=0,ro", "pv~claimed retry=0,soft,timeo=5"]);
    }

    #[tokio::test]
    async fn only_a_name_or_an_address_reaches_the_helper() {
        let echo = ["sh", "-c", "echo \"$0|$2|$3\" >&2; false"];
        for (server, host) in [("nas-1.example", "nas-1.example"), ("2001:db8::1", "[2001:db8::1]"), ("[fe80::1%eth0]", "[fe80::1%eth0]")] {
            assert_eq!(failure(server, &echo).await, format!("failed to mount {host}:/a b: {host}:/a b|-o|retry=0"));
        }
        for server in ["-oremount", "a,b", "a b", "a:/other", "[a]", "::1%a]:/b"] {
            assert!(failure(server, &echo).await.ends_with("is not a host name or an IP address"), "{server}");
        }
    }

    #[tokio::test]
    async fn a_helper_that_is_missing_or_mounts_nothing_is_reported() {
        assert!(failure("s", &["/nonexistent"]).await.ends_with("install nfs-common or nfs-utils on the node"));
        assert!(failure("s", &["true"]).await.ends_with("mounted nothing"));
    }

    #[tokio::test(start_paused = true)]
    async fn a_mount_that_hangs_times_out() {
        assert!(failure("s", &["sh", "-c", "exec sleep 600"]).await.ends_with("did not respond within 60 s"));
    }
}
