//! Drives the Go client in `tests/load`, which runs one step at a time.

use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{ChildStdout, Command, Stdio};

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;
use wheelhouse_tests::Spawned;

use crate::peers;

/// The built program. `tools/bench` sets it.
const PROGRAM: &str = "WHEELHOUSE_LOAD";

/// The running client. Its connections and simulated nodes last until it is dropped.
pub struct GoLoad {
    child: Spawned,
    output: BufReader<ChildStdout>,
}

/// What a step did.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Step {
    #[serde(rename = "step")]
    name: String,
    pub operations: u64,
    pub seconds: f64,
    /// In milliseconds.
    pub p50: f64,
    pub p99: f64,
    /// Of lists; otherwise 0.
    pub bytes: u64,
    #[serde(default)]
    pub extras: Vec<Extra>,
    failures: u64,
    /// The first of each verb, resource and status, with their number.
    #[serde(default)]
    first_failures: Vec<String>,
    error: Option<String>,
}

/// A further figure of a step.
#[derive(Deserialize)]
pub struct Extra {
    pub name: String,
    pub value: f64,
    pub unit: String,
}

impl GoLoad {
    /// Its clients take the kubeconfigs in turn.
    pub fn start(kubeconfigs: &[PathBuf], flags: &[String]) -> Result<Self> {
        let program = peers::path(PROGRAM).with_context(|| format!("{PROGRAM} is not set; run this through make bench"))?;
        let mut command = Command::new(&program);
        command.args(flags).args(kubeconfigs);
        Self::spawn(command)
    }

    /// Starts any program that reads and reports steps as the Go client does.
    pub fn spawn(mut command: Command) -> Result<Self> {
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().with_context(|| format!("failed to start {}", command.get_program().display()))?;
        let output = BufReader::new(child.stdout.take().expect("it is piped"));
        Ok(Self { child: Spawned(child), output })
    }

    /// Fails if the step does not reach its end. Requests may have failed on the way.
    pub fn step(&mut self, name: &str) -> Result<Step> {
        writeln!(self.child.stdin.as_mut().expect("it is piped"), "{name}").context("the load has exited")?;
        let mut line = String::new();
        ensure!(self.output.read_line(&mut line)? > 0, "the load exited in step {name}");
        let step: Step = serde_json::from_str(&line).with_context(|| format!("unexpected output of the load: {line}"))?;
        if let Some(error) = &step.error {
            bail!("step {name} failed: {error}{}", step.flaw().map(|flaw| format!("; {flaw}")).unwrap_or_default());
        }
        Ok(step)
    }

    /// Closes the program's input, and waits until it has stopped its own processes.
    pub fn finish(mut self) -> Result<()> {
        self.child.wait()?;
        Ok(())
    }

    /// Also fails if a request failed.
    pub fn flawless_step(&mut self, name: &str) -> Result<Step> {
        let step = self.step(name)?;
        step.flaw().map_or(Ok(step), |flaw| bail!("{flaw}"))
    }
}

impl Step {
    /// Describes the failed requests and broken watches, if there were any.
    pub fn flaw(&self) -> Option<String> {
        (self.failures > 0).then(|| format!("{} failures in {}: {}", self.failures, self.name, self.first_failures.join("; ")))
    }
}
