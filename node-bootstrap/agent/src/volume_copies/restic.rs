//! Runs the machine's restic against a [`Relay`].

use std::ffi::OsStr;
use std::io::ErrorKind;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::process::Command;

use super::TREE;
use super::relay::Relay;
use super::room::{self, DiskCheck};

/// Major, minor and patch.
pub type Version = (u32, u32, u32);

/// The first with compression and `--pack-size`.
const OLDEST: Version = (0, 14, 0);
const FIRST_WITH_SPARSE: Version = (0, 15, 0);
/// It cancels a request after five minutes of silence, and the relay is silent while a file crosses a slow link.
const FIRST_WITH_WATCHDOG: Version = (0, 17, 0);
const FIRST_WITH_WATCHDOG_FLAG: Version = (0, 17, 1);
const VERSION_TIMEOUT: Duration = Duration::from_secs(30);
/// Of restic's messages. It prints one for each file that fails.
const MAX_MESSAGE_BYTES: u64 = 400;
/// Runs a command in the directory `$0`, which gets a tmpfs with the volume `$1` under the name `$2`. The mounts end with their namespace.
const IN_PLACE: &str =
    r#"mount -n -t tmpfs -o mode=700 tmpfs "$0" && mkdir "$0/$2" && mount -n --bind "$1" "$0/$2" && cd "$0" && shift 2 && exec "$@""#;

/// One repository, for one copy or restore.
pub struct Restic<'a> {
    pub relay: &'a Relay,
    pub password: &'a str,
    pub version: Version,
    /// The working directory. It also takes restic's cache and temporary files, which must be on the disk that `check_disk` watches.
    pub directory: &'a Path,
    /// A volume that restic sees where a mirror would be. It then writes to no disk.
    pub in_place: Option<&'a Path>,
    pub check_disk: DiskCheck<'a>,
}

/// The version of the installed restic, if it is recent enough.
pub async fn version() -> Result<Version, String> {
    let advice = "install it on the node, as with `apt install restic`";
    let running = Command::new("restic").arg("version").stdin(Stdio::null()).kill_on_drop(true).output();
    let output = match tokio::time::timeout(VERSION_TIMEOUT, running).await.unwrap_or_else(|_| Err(ErrorKind::TimedOut.into())) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Err(format!("restic is not installed; {advice}")),
        output => output.map_err(|error| format!("failed to run restic: {error}"))?,
    };
    let text = String::from_utf8_lossy(&output.stdout);
    let found = parse_version(&text).ok_or_else(|| format!("`restic version` printed {:?}; {advice}", text.trim()))?;
    if found < OLDEST {
        Err(format!("restic {}.{} is too old; the node needs {}.{} or later", found.0, found.1, OLDEST.0, OLDEST.1))
    } else {
        Ok(found)
    }
}

pub fn restores_holes(version: Version) -> bool {
    version >= FIRST_WITH_SPARSE
}

impl Restic<'_> {
    pub async fn init(&self) -> Result<(), String> {
        self.run(&["init", "--repository-version", "2"]).await
    }

    /// Uploads the mirror in the working directory. restic skips the files that an earlier snapshot of the same `host` has unchanged.
    /// It reads all files of a volume in place, whose stamps prove nothing.
    pub async fn backup(&self, host: &str) -> Result<(), String> {
        let reads_all: &[&str] = if self.in_place.is_some() { &["--force", "--no-cache"] } else { &[] };
        self.run(&[&["backup", "--pack-size", "8", "--host", host], reads_all, &[TREE]].concat()).await
    }

    /// Downloads a snapshot into the working directory.
    pub async fn restore(&self, snapshot: &str) -> Result<(), String> {
        let sparse: &[&str] = if restores_holes(self.version) { &["--sparse"] } else { &[] };
        self.run(&[&["restore", "--no-lock", "--target", "."], sparse, &["--", snapshot]].concat()).await
    }

    async fn run(&self, arguments: &[&str]) -> Result<(), String> {
        let failed = |error: std::io::Error| format!("failed to run restic: {error}");
        let mut command = Command::new("nice");
        if let Some(volume) = self.in_place {
            command.args(["unshare", "--mount", "--propagation", "slave", "sh", "-c", IN_PLACE]).args([self.directory, volume]).arg(TREE);
        }
        command.args(["restic", "--quiet", "--cache-dir", "cache", "--option", "rest.connections=4"]).current_dir(self.directory);
        // The agent's environment may name a proxy, or another repository.
        command.env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        command.env("RESTIC_REPOSITORY", self.relay.url()).env("RESTIC_PASSWORD", self.password).env("TMPDIR", OsStr::new(self.directory));
        // The relay decides when a transfer has failed.
        if self.version >= FIRST_WITH_WATCHDOG_FLAG {
            command.args(["--stuck-request-timeout", "24h"]);
        } else if self.version >= FIRST_WITH_WATCHDOG {
            command.env("RESTIC_FEATURES", "backend-error-redesign=false");
        }
        command.args(arguments);
        let mut child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).kill_on_drop(true).spawn().map_err(failed)?;
        // It would inherit the agent's protection, and the kernel would kill a pod instead.
        let _ = std::fs::write(format!("/proc/{}/oom_score_adj", child.id().unwrap_or_default()), "1000");
        let mut errors = child.stderr.take().expect("it is piped");
        let ended = async {
            let mut message = Vec::new();
            (&mut errors).take(MAX_MESSAGE_BYTES).read_to_end(&mut message).await?;
            tokio::io::copy(&mut errors, &mut tokio::io::sink()).await?;
            Ok((child.wait().await?, message))
        };
        let (status, message) = tokio::select! {
            ended = ended => ended.map_err(failed)?,
            cause = self.relay.run() => return Err(cause),
            cause = room::exhausted(self.check_disk) => return Err(cause),
        };
        let message = String::from_utf8_lossy(&message).replace(self.relay.url().trim_start_matches("rest:"), "");
        let message = message.split_whitespace().collect::<Vec<_>>().join(" ");
        if status.success() { Ok(()) } else { Err(format!("restic {} failed with {status}: {message}", arguments[0])) }
    }
}

/// `restic 0.14.0 compiled with go1.19.8 on linux/amd64`
fn parse_version(text: &str) -> Option<Version> {
    let mut numbers = text.strip_prefix("restic ")?.split(|character: char| !character.is_ascii_digit()).map(str::parse);
    Some((numbers.next()?.ok()?, numbers.next()?.ok()?, numbers.next()?.ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_is_read_from_releases_and_development_builds() {
        let texts = ["restic 0.14.0 compiled with go1.19.8 on linux/amd64", "restic 0.18.1-dev (compiled manually)", "restic 1.0.0", "busybox", ""];
        assert_eq!(texts.map(parse_version), [Some((0, 14, 0)), Some((0, 18, 1)), Some((1, 0, 0)), None, None]);
    }
}
