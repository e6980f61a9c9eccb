//! Tells a shutdown of the machine from a restart of the agent. Both arrive as SIGTERM.

use std::time::Duration;

use tokio::process::Command;

/// systemd answers in milliseconds.
const TIMEOUT: Duration = Duration::from_secs(5);

/// False without systemd, and if it does not answer: when in doubt, pods keep running.
pub(super) async fn is_stopping() -> bool {
    // The exit code is not zero for any state but `running`.
    let query = Command::new("systemctl").arg("is-system-running").kill_on_drop(true).output();
    match tokio::time::timeout(TIMEOUT, query).await {
        Ok(Ok(output)) => output.stdout.trim_ascii() == b"stopping",
        Ok(Err(error)) => {
            tracing::warn!(%error, "failed to run systemctl; graceful node shutdown needs systemd");
            false
        }
        Err(_) => {
            tracing::warn!("systemctl timed out; leaving pods running");
            false
        }
    }
}
