//! Size limits for the logs of containerd and of the stock kubelet and kube-proxy.
//!
//! containerd outlives the agent, so its output cannot pass through a pipe of the agent. Each program appends to a file instead, and the agent
//! rotates the file by copying and truncating it. Lines written between those two steps are lost.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

use wheelhouse_runtime::Stop;

/// The size at which a log is rotated, as for containers' logs. One rotated file of at most this size is kept.
const MAX_SIZE: u64 = 10 << 20;

const CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// Opens a log for a program's standard output and standard error.
pub fn open(path: &Path) -> io::Result<(File, File)> {
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    // O_APPEND makes the program continue at the start of a truncated file.
    let output = OpenOptions::new().create(true).append(true).open(path)?;
    Ok((output.try_clone()?, output))
}

/// Rotates the logs until it is stopped.
pub async fn limit(logs: Vec<PathBuf>, mut stop: Stop) {
    loop {
        for log in logs.iter().filter(|log| fs::metadata(log).is_ok_and(|metadata| metadata.len() > MAX_SIZE)) {
            let path = log.clone();
            if let Ok(Err(error)) = tokio::task::spawn_blocking(move || rotate(&path, MAX_SIZE)).await {
                tracing::warn!(log = %log.display(), %error, "failed to rotate a log");
            }
        }
        if stop.or(tokio::time::sleep(CHECK_INTERVAL)).await.is_none() {
            return;
        }
    }
}

/// Moves the last `size` bytes to `<path>.1` and empties the log, even if the disk is too full for the copy.
fn rotate(path: &Path, size: u64) -> io::Result<()> {
    let mut log = OpenOptions::new().read(true).write(true).open(path)?;
    let start = log.metadata()?.len().saturating_sub(size);
    log.seek(SeekFrom::Start(start))?;
    let mut rotated = path.as_os_str().to_owned();
    rotated.push(".1");
    let copied = File::create(rotated).and_then(|mut rotated| io::copy(&mut (&log).take(size), &mut rotated));
    log.set_len(0)?;
    copied.map(drop)
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn a_running_program_continues_in_the_emptied_log() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("stock/kubelet.log");
        let (mut output, mut errors) = open(&path).unwrap();
        output.write_all(b"dropped\nkept\n").unwrap();
        rotate(&path, 5).unwrap();
        errors.write_all(b"new\n").unwrap();
        assert_eq!(fs::read_to_string(directory.path().join("stock/kubelet.log.1")).unwrap(), "kept\n");
        assert_eq!(fs::read_to_string(&path).unwrap(), "new\n");
    }
}
