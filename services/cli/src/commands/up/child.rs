//! Child processes: started, started again when they die, and stopped in order.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use tokio::process::{Child, Command};
use wheelhouse_runtime::handover::Keeper;

use crate::error::CliError;

/// Before a process that died is started again: long enough not to spin, short against any failover that is looked at.
const RESTART_DELAY: Duration = Duration::from_secs(1);
/// What a process gets to drain after SIGTERM.
const STOP_LIMIT: Duration = Duration::from_secs(15);
/// How much of the end of a log is searched for an error: enough for one with a backtrace.
const LOG_TAIL_BYTES: u64 = 16 * 1024;

/// What to run: program, and arguments.
#[derive(Clone)]
pub struct Invocation {
    pub program: PathBuf,
    pub arguments: Vec<String>,
}

#[derive(Default)]
pub struct Children {
    logs: PathBuf,
    /// The directory of the pid files.
    run: PathBuf,
    /// How many hosts may fail during the start.
    spare_hosts: usize,
    /// Variables for every process.
    environment: Vec<(&'static str, String)>,
    failed_hosts: BTreeSet<String>,
    invocations: BTreeMap<String, Invocation>,
    /// Keep the ports of the processes that serve clients open while they restart.
    keepers: BTreeMap<String, Keeper>,
    running: BTreeMap<String, Child>,
}

impl Children {
    pub fn new(logs: PathBuf, run: PathBuf, spare_hosts: usize, environment: Vec<(&'static str, String)>) -> Self {
        Self { logs, run, spare_hosts, environment, ..Self::default() }
    }

    pub fn launch(&mut self, name: &str, invocation: Invocation) -> Result<(), CliError> {
        self.invocations.insert(name.to_owned(), invocation);
        self.start(name)
    }

    /// Launches a process that passes its listening sockets on to its successor.
    pub fn launch_server(&mut self, name: &str, invocation: Invocation) -> Result<(), CliError> {
        self.keepers.insert(name.to_owned(), Keeper::new().map_err(|error| CliError::file(&invocation.program, error))?);
        self.launch(name, invocation)
    }

    /// Starts a process from its stored invocation; its output goes to its log.
    fn start(&mut self, name: &str) -> Result<(), CliError> {
        let invocation = &self.invocations[name];
        let log = open_log(&self.logs, name)?;
        let errors = log.try_clone().map_err(|error| CliError::file(&self.logs, error))?;
        let mut command = Command::new(&invocation.program);
        command.stdin(Stdio::null()).envs(self.environment.iter().cloned());
        if let Some(keeper) = self.keepers.get_mut(name) {
            keeper.attach(command.as_std_mut()).map_err(|error| CliError::file(&invocation.program, error))?;
        }
        let child = command
            .args(&invocation.arguments)
            .stdout(log)
            .stderr(errors)
            .kill_on_drop(true)
            .process_group(0)
            .spawn()
            .map_err(|error| CliError::file(&invocation.program, error))?;
        // A full disk must not keep the process from running.
        if let Some(Err(error)) = child.id().map(|pid| std::fs::write(self.pid_file(name), format!("{pid}\n"))) {
            eprintln!("warning: cannot write {}: {error}", self.pid_file(name).display());
        }
        self.running.insert(name.to_owned(), child);
        Ok(())
    }

    /// Runs one step of the start. Fails at once if a process exits that the service cannot start without.
    pub async fn during_start(&mut self, step: impl Future<Output = Result<(), CliError>>) -> Result<(), CliError> {
        tokio::pin!(step);
        loop {
            let (name, report) = tokio::select! {
                result = &mut step => return result,
                exit = self.next_exit() => exit,
            };
            if name.starts_with("host-") {
                self.failed_hosts.insert(name.clone());
            }
            if ["endpoint", "api"].contains(&name.as_str()) || self.failed_hosts.len() > self.spare_hosts {
                return Err(CliError::Failed(report));
            }
            self.restart(&name, &report).await;
        }
    }

    /// Restarts every process that exits, until the future is dropped.
    pub async fn supervise(&mut self) -> ! {
        loop {
            let (name, report) = self.next_exit().await;
            self.restart(&name, &report).await;
        }
    }

    async fn restart(&mut self, name: &str, report: &str) {
        eprintln!("{report}\nRestarting {name}.");
        tokio::time::sleep(RESTART_DELAY).await;
        if let Err(error) = self.start(name) {
            eprintln!("cannot start {name}: {error}");
        }
    }

    /// Waits for a process to exit. Returns its name and a report with the reason. Cancel-safe.
    async fn next_exit(&mut self) -> (String, String) {
        let name = first_exit(&mut self.running).await;
        let status = self.running.remove(&name).and_then(|mut child| child.try_wait().ok()?).unwrap_or_default();
        let _ = std::fs::remove_file(self.pid_file(&name));
        let log = log_path(&self.logs, &name);
        // The log of a process that was killed does not contain the reason.
        let reason = status.code().and_then(|_| last_error(&log)).map(|line| format!(": {line}")).unwrap_or_default();
        let report = format!("{name} exited ({status}){reason}; see {}", log.display());
        (name, report)
    }

    fn pid_file(&self, name: &str) -> PathBuf {
        self.run.join(format!("{name}.pid"))
    }

    /// SIGTERM to all, what serves clients first, and SIGKILL to what is left after the limit.
    pub async fn stop(&mut self) {
        self.keepers.clear();
        for child in self.running.values() {
            if let Some(pid) = child.id().and_then(|id| Pid::from_raw(id.cast_signed())) {
                // A group of its own, so that Ctrl-C reaches only this process and the order is ours.
                let _ = kill_process(pid, Signal::TERM);
            }
        }
        let all = async {
            for child in self.running.values_mut() {
                let _ = child.wait().await;
            }
        };
        if tokio::time::timeout(STOP_LIMIT, all).await.is_err() {
            for child in self.running.values_mut() {
                let _ = child.kill().await;
            }
        }
        for name in std::mem::take(&mut self.running).keys() {
            let _ = std::fs::remove_file(self.pid_file(name));
        }
    }
}

/// The name of the first process to end.
async fn first_exit(running: &mut BTreeMap<String, Child>) -> String {
    let waits = running.iter_mut().map(|(name, child)| {
        Box::pin(async move {
            let _ = child.wait().await;
            name.clone()
        })
    });
    let waits: Vec<_> = waits.collect();
    if waits.is_empty() {
        return std::future::pending().await;
    }
    futures::future::select_all(waits).await.0
}

/// The `Error:` report at the end of a log, on one line; otherwise the log's last line.
fn last_error(log: &Path) -> Option<String> {
    let mut file = std::fs::File::open(log).ok()?;
    file.seek(SeekFrom::Start(file.metadata().ok()?.len().saturating_sub(LOG_TAIL_BYTES))).ok()?;
    let mut tail = Vec::new();
    file.read_to_end(&mut tail).ok()?;
    error_in(&String::from_utf8_lossy(&tail))
}

fn error_in(tail: &str) -> Option<String> {
    // A refused flag is followed by these, which say nothing about the cause.
    let is_advice = |line: &str| line.starts_with("Usage: ") || line.starts_with("For more information, try ");
    let lines: Vec<&str> = tail.lines().filter(|line| !line.is_empty() && *line != "Caused by:" && !is_advice(line)).collect();
    // Causes and stack frames are indented below the error.
    let first = lines.iter().rposition(|line| !line.starts_with(' ') && *line != "Stack backtrace:")?;
    let report = lines[first..].iter().take_while(|line| **line != "Stack backtrace:");
    Some(report.map(|line| line.trim().trim_start_matches("Error: ").trim_start_matches("error: ")).collect::<Vec<_>>().join(": "))
}

fn log_path(logs: &Path, name: &str) -> PathBuf {
    logs.join(format!("{name}.log"))
}

fn open_log(logs: &Path, name: &str) -> Result<std::fs::File, CliError> {
    std::fs::create_dir_all(logs).map_err(|error| CliError::file(logs, error))?;
    let path = log_path(logs, name);
    std::fs::OpenOptions::new().create(true).append(true).open(&path).map_err(|error| CliError::file(&path, error))
}

#[cfg(test)]
mod tests {
    use super::error_in;

    #[test]
    fn the_reason_of_an_exit_is_the_last_error_with_its_causes() {
        let log = "INFO starting\nError: cannot open the store\n\nCaused by:\n    No space left on device\n\nStack backtrace:\n   0: main\n";
        assert_eq!(error_in(log).as_deref(), Some("cannot open the store: No space left on device"));
    }

    #[test]
    fn the_reason_of_a_refused_flag_is_not_the_advice_after_it() {
        let command = clap::Command::new("host").arg(clap::arg!(--wait <SECONDS>).value_parser(clap::value_parser!(u64).range(1..=300)));
        let reason = |flag: &str| error_in(&command.clone().try_get_matches_from(["host", flag]).unwrap_err().to_string());
        assert_eq!(reason("--wait=0").as_deref(), Some("invalid value '0' for '--wait <SECONDS>': 0 is not in 1..=300"));
        assert_eq!(reason("--zone").as_deref(), Some("unexpected argument '--zone' found"));
    }
}
