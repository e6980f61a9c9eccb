//! The logs of the machine's services: from the journal, or else from their files in the log directory.

use std::io;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use tokio::process::Command;

use super::log_query::Options;
use super::node_logs::{self, Entry, Sink};

/// The kubelet's limit for a whole query.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The response has begun, so failures become lines of it.
pub(super) async fn send(root: PathBuf, services: Vec<String>, options: Options, sink: Sink) {
    let sending = async {
        let units = journalctl(["--field=_SYSTEMD_UNIT".to_owned()]).output().await.map(|output| output.stdout).unwrap_or_default();
        let units = String::from_utf8_lossy(&units);
        let is_unit = |service: &String| units.lines().any(|unit| unit.strip_suffix(".service") == Some(service.as_str()) || unit == service);
        let (journaled, others): (Vec<String>, Vec<String>) = services.into_iter().partition(is_unit);
        if !others.is_empty() && !options.is_empty() {
            return say(format!("options apply only to the journal, which has no entries of {}", others.join(", ")), &sink).await;
        }
        if !journaled.is_empty()
            && let Err(error) = send_journal(options.journalctl_arguments(&journaled), &sink).await
        {
            say(format!("failed to run journalctl: {error}"), &sink).await;
        }
        for service in others {
            let names = [service.clone(), format!("{service}.log"), format!("{service}/{service}.log")];
            let file = names.iter().find_map(|name| match node_logs::open(&root, name) {
                Ok(Entry::File(file)) => Some(file),
                _ => None,
            });
            match file {
                Some(file) => node_logs::copy(tokio::fs::File::from(file), &sink).await,
                None => say(format!("log not found for {service}"), &sink).await,
            }
        }
    };
    tokio::select! {
        sent = tokio::time::timeout(TIMEOUT, sending) => if sent.is_err() {
            // Breaks the connection, so that the client does not take a part for the whole.
            let _ = sink.send(Err(io::ErrorKind::TimedOut.into())).await;
        },
        () = sink.closed() => {}
    }
}

async fn send_journal(arguments: Vec<String>, sink: &Sink) -> io::Result<()> {
    let mut child = journalctl(arguments).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    if let (Some(output), Some(errors)) = (child.stdout.take(), child.stderr.take()) {
        tokio::join!(node_logs::copy(output, sink), node_logs::copy(errors, sink));
    }
    child.wait().await.map(drop)
}

fn journalctl(arguments: impl IntoIterator<Item = String>) -> Command {
    let mut command = Command::new("journalctl");
    command.args(arguments).stdin(Stdio::null()).kill_on_drop(true);
    command
}

async fn say(line: String, sink: &Sink) {
    node_logs::copy(format!("\n{line}\n").as_bytes(), sink).await;
}
