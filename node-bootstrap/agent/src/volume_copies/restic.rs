//! Runs the machine's restic against a [`Relay`].

use std::ffi::OsStr;
use std::io::ErrorKind;
use std::path::Path;
use std::process::Stdio;

use tokio::io::AsyncReadExt;
use tokio::process::Command;

use super::TREE;
use super::relay::Relay;
use super::room::Room;

/// The first with compression and `--pack-size`.
const OLDEST: (u32, u32) = (0, 14);
const FIRST_WITH_SPARSE: (u32, u32) = (0, 15);
/// Of restic's messages. It prints one for each file that fails.
const MAX_MESSAGE_BYTES: u64 = 400;

/// One repository, for one copy or restore.
pub struct Restic<'a> {
    pub relay: &'a Relay,
    pub password: &'a str,
    /// The working directory. It also takes restic's cache and temporary files, which must be on the disk that `room` watches.
    pub directory: &'a Path,
    pub room: &'a Room,
}

/// The major and minor version of the installed restic, if it is recent enough.
pub async fn version() -> Result<(u32, u32), String> {
    let advice = "install it on the node, as with `apt install restic`";
    let output = match Command::new("restic").arg("version").stdin(Stdio::null()).kill_on_drop(true).output().await {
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

pub fn restores_holes(version: (u32, u32)) -> bool {
    version >= FIRST_WITH_SPARSE
}

impl Restic<'_> {
    pub async fn init(&self) -> Result<(), String> {
        self.run(&["init", "--repository-version", "2"]).await
    }

    /// Uploads the mirror in the working directory. restic skips the files that an earlier snapshot of the same `host` has unchanged.
    pub async fn backup(&self, host: &str) -> Result<(), String> {
        self.run(&["backup", "--pack-size", "8", "--host", host, TREE]).await
    }

    /// Downloads a snapshot into the working directory.
    pub async fn restore(&self, snapshot: &str, is_sparse: bool) -> Result<(), String> {
        self.run(&[&["restore", "--no-lock", "--target", "."][..], if is_sparse { &["--sparse"] } else { &[] }, &["--", snapshot]].concat()).await
    }

    async fn run(&self, arguments: &[&str]) -> Result<(), String> {
        let failed = |error: std::io::Error| format!("failed to run restic: {error}");
        let mut command = Command::new("nice");
        command.args(["restic", "--quiet", "--cache-dir", "cache", "--option", "rest.connections=4"]).args(arguments).current_dir(self.directory);
        // The agent's environment may name a proxy, or another repository.
        command.env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        command.env("RESTIC_REPOSITORY", self.relay.url()).env("RESTIC_PASSWORD", self.password).env("TMPDIR", OsStr::new(self.directory));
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
            cause = self.room.exhausted() => return Err(cause),
        };
        let message = String::from_utf8_lossy(&message).split_whitespace().collect::<Vec<_>>().join(" ");
        if status.success() { Ok(()) } else { Err(format!("restic {} failed with {status}: {message}", arguments[0])) }
    }
}

/// `restic 0.14.0 compiled with go1.19.8 on linux/amd64`
fn parse_version(text: &str) -> Option<(u32, u32)> {
    let mut numbers = text.strip_prefix("restic ")?.split('.').map(str::parse);
    Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_is_read_from_releases_and_development_builds() {
        let texts = ["restic 0.14.0 compiled with go1.19.8 on linux/amd64", "restic 0.18.1-dev (compiled manually)", "restic 1.0.0", "busybox", ""];
        assert_eq!(texts.map(parse_version), [Some((0, 14)), Some((0, 18)), Some((1, 0)), None, None]);
    }
}
