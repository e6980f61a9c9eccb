//! Runs the programs that configure the kernel: `ip`, `nft`, `conntrack` and the like.

use std::io::{self, Write};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use tokio::io::AsyncWriteExt;

/// These programs end in milliseconds, or after reading conntrack's table once. One that takes this long hangs.
pub const TIMEOUT: Duration = Duration::from_secs(10);

/// How much of a program's complaint is kept: its first message with the line that it points at.
const QUOTED_TEXT: usize = 600;

#[derive(Debug, thiserror::Error)]
pub enum ProgramError {
    #[error("cannot run {0}{hint}", hint = package_hint(.0))]
    Spawn(&'static str, #[source] io::Error),
    #[error("cannot enter the network namespace {0}")]
    Namespace(String, #[source] io::Error),
    #[error("{program} failed: {message}")]
    Failed { program: &'static str, message: String },
    #[error("{0} timed out after {1:?}")]
    Timeout(&'static str, Duration),
}

fn package_hint(program: &str) -> &'static str {
    match program {
        "ip" | "tc" | "bridge" => " (package iproute2)",
        "nft" => " (package nftables)",
        "conntrack" => " (package conntrack)",
        _ => "",
    }
}

/// Runs `ip` with the words of `line`, and returns what it prints.
pub async fn ip(line: &str) -> Result<String, ProgramError> {
    run("ip", &line.split_whitespace().collect::<Vec<_>>(), "", TIMEOUT).await
}

/// Returns what the program prints, if it succeeds.
pub async fn run(program: &'static str, arguments: &[&str], input: &str, timeout: Duration) -> Result<String, ProgramError> {
    printed(program, &output(program, arguments, input, timeout).await?)
}

/// Like [`run`], for a program whose exit status does not show a failure.
pub async fn output(program: &'static str, arguments: &[&str], input: &str, timeout: Duration) -> Result<Output, ProgramError> {
    let running = async {
        let mut child = tokio::process::Command::from(command(program, arguments)).kill_on_drop(true).spawn()?;
        // A write fails when the program gave up early; its own message says why.
        let _ = child.stdin.take().expect("stdin is piped").write_all(input.as_bytes()).await;
        child.wait_with_output().await
    };
    let ended = tokio::time::timeout(timeout, running).await.map_err(|_| ProgramError::Timeout(program, timeout))?;
    ended.map_err(|error| ProgramError::Spawn(program, error))
}

/// Like [`run`], on this thread and so in its network namespace, and without a timeout.
pub fn run_blocking(program: &'static str, arguments: &[&str], input: &str) -> Result<String, ProgramError> {
    let ended = command(program, arguments).spawn().and_then(|mut child| {
        let _ = child.stdin.take().expect("stdin is piped").write_all(input.as_bytes());
        child.wait_with_output()
    });
    printed(program, &ended.map_err(|error| ProgramError::Spawn(program, error))?)
}

pub(crate) fn command(program: &str, arguments: &[&str]) -> Command {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    // A container runtime may start the CNI plugin without one.
    if std::env::var_os("PATH").is_none() {
        command.env("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
    }
    command
}

fn printed(program: &'static str, output: &Output) -> Result<String, ProgramError> {
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    Err(ProgramError::Failed { program, message: String::from_utf8_lossy(&output.stderr).trim().chars().take(QUOTED_TEXT).collect() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn both_forms_return_the_output_or_the_complaint() {
        for (script, expected) in [("cat", Ok("in")), ("echo no >&2; exit 1", Err("sh failed: no"))] {
            for result in [run("sh", &["-c", script], "in", TIMEOUT).await, run_blocking("sh", &["-c", script], "in")] {
                assert_eq!(result.map_err(|error| error.to_string()), expected.map(String::from).map_err(String::from));
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_program_that_hangs_times_out() {
        assert_eq!(run("sleep", &["600"], "", TIMEOUT).await.unwrap_err().to_string(), "sleep timed out after 10s");
    }
}
