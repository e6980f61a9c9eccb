//! The downloaded builds in `agent-builds/SHA256`, and the record of which one runs.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use wheelhouse_runtime::removal::{self, Loss};
use wheelhouse_tenant_types::agent_protocol::{is_sha256, trial_limit_seconds};

use crate::layout::Layout;
use crate::pod_probe::Reached;

const STATE_FILE: &str = "state.json";
/// A failure goes into an annotation, and may quote a program's output.
const MAX_FAILURE_CHARS: usize = 400;

/// The installed program reads this at every start, however old it is. Only add optional fields.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct State {
    /// Size and modification time of the installed program.
    pub installed: (u64, i64),
    /// Empty until a request needs it.
    pub installed_sha256: String,
    /// The downloaded build that passed its trial last.
    pub kept: Option<String>,
    pub trial: Option<Trial>,
    /// The last order that has a result.
    pub order: String,
    pub failure: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Trial {
    pub order: String,
    pub sha256: String,
    pub seconds: u32,
    /// In Unix seconds.
    pub deadline: i64,
    pub process: u32,
    /// How far the previous build got with a probe. Release 0.4.0 did not record it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub baseline: Option<Reached>,
}

#[derive(Clone)]
pub struct Builds {
    layout: Layout,
    directory: PathBuf,
    /// The digest of this process's build, unless that is the installed one.
    pub running: Option<String>,
    pub state: State,
}

impl Builds {
    /// `own` is this process's program. A damaged record counts as none, so the node still starts.
    pub fn open(layout: &Layout, own: &Path) -> Self {
        let directory = layout.state().join("agent-builds");
        let state = fs::read(directory.join(STATE_FILE)).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default();
        let running = directory.canonicalize().ok().and_then(|real| Some(own.parent()?.strip_prefix(real).ok()?.to_str()?.to_owned()));
        Self { layout: layout.clone(), directory, running, state }
    }

    /// The file's name is the process's, by which other commands recognise the agent.
    pub fn program(&self, sha256: &str) -> PathBuf {
        self.directory.join(sha256).join("wheelhouse-node")
    }

    /// Of this process's build. Empty if it is not known yet.
    pub fn sha256(&self) -> &str {
        self.running.as_ref().unwrap_or(&self.state.installed_sha256)
    }

    /// The program to run instead of this one, which has the size and time `own`.
    pub fn successor(&self, own: (u64, i64)) -> Option<PathBuf> {
        self.state.kept.as_ref().filter(|_| self.running.is_none() && self.state.installed == own).map(|kept| self.program(kept))
    }

    /// At a start: fails another build's trial, and lets a newly installed program take over.
    pub fn settle(&mut self, own: (u64, i64), now: i64) {
        if let Some(trial) = self.state.trial.clone().filter(|trial| Some(&trial.sha256) != self.running.as_ref()) {
            let limit = trial_limit_seconds(trial.seconds);
            let what = if now < trial.deadline { "exited during its trial".to_owned() } else { format!("did not pass its trial within {limit} s") };
            self.conclude(&trial.order, Some(&format!("the new agent {what}, and the previous one runs again")));
        }
        if self.running.is_none() && self.state.installed != own {
            self.state.installed = own;
            self.state.installed_sha256.clear();
            if self.state.kept.take().is_some() {
                self.save_or_warn();
            }
        }
    }

    /// Records the result of an order that leaves the build as it is.
    pub fn conclude(&mut self, order: &str, failure: Option<&str>) {
        if let Some(failure) = failure {
            tracing::error!(failure, "failed to upgrade the agent");
        }
        self.state.trial = None;
        self.state.order = order.to_owned();
        self.state.failure = failure.map(|failure| failure.chars().take(MAX_FAILURE_CHARS).collect());
        self.save_or_warn();
    }

    /// Makes the build of a trial the one that later starts run.
    pub fn keep(&mut self, trial: Trial) -> anyhow::Result<()> {
        let state = State { kept: Some(trial.sha256), trial: None, order: trial.order, failure: None, ..self.state.clone() };
        let next = Self { state, ..self.clone() };
        next.save()?;
        *self = next;
        Ok(())
    }

    pub fn save(&self) -> anyhow::Result<()> {
        Ok(self.layout.save(&self.directory.join(STATE_FILE), &serde_json::to_string(&self.state)?)?)
    }

    /// A full disk must not stop the node. The next start comes to the same result.
    fn save_or_warn(&self) {
        if let Err(error) = self.save() {
            tracing::warn!(error = format!("{error:#}"), "failed to record the agent's build");
        }
    }

    /// Removes all builds but the running one, which the CNI plugin links to.
    pub fn prune(&self) -> io::Result<()> {
        for entry in fs::read_dir(&self.directory).into_iter().flatten().flatten() {
            if entry.file_name().to_str().is_some_and(|name| is_sha256(name) && Some(name) != self.running.as_deref()) {
                removal::permit(&self.directory, &entry.path(), Loss::OwnFiles)?.run()?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Place;

    const INSTALLED: (u64, i64) = (1, 1);

    /// What the installed program finds at its start.
    fn start(root: &Path, own: (u64, i64), now: i64) -> Builds {
        let mut builds = Builds::open(&Layout::new(&Place { state_dir: root.into(), run_dir: root.into() }), Path::new("/usr/bin/wheelhouse-node"));
        builds.settle(own, now);
        builds
    }

    fn trial(sha256: &str) -> Trial {
        Trial { order: sha256.into(), sha256: sha256.into(), seconds: 60, deadline: 150, process: 0, baseline: None }
    }

    #[test]
    fn a_start_during_a_trial_returns_to_the_kept_build_and_says_why() {
        let root = tempfile::tempdir().unwrap();
        for (now, reason) in [(149, "exited"), (150, "within 150 s")] {
            let mut builds = start(root.path(), INSTALLED, 0);
            builds.keep(trial("good")).unwrap();
            builds.state.trial = Some(trial("bad"));
            builds.save().unwrap();
            let after = start(root.path(), INSTALLED, now);
            assert_eq!(after.successor(INSTALLED), Some(builds.program("good")));
            assert!(after.state.order == "bad" && after.state.failure.unwrap().contains(reason));
        }
    }

    #[test]
    fn a_newly_installed_program_takes_over_and_does_not_repeat_the_order() {
        let root = tempfile::tempdir().unwrap();
        start(root.path(), INSTALLED, 0).keep(trial("good")).unwrap();
        for own in [(1, 2), INSTALLED] {
            let builds = start(root.path(), own, 0);
            assert_eq!((builds.successor(own), builds.state.order.as_str()), (None, "good"));
        }
    }

    #[test]
    fn a_newer_builds_record_is_read_and_a_damaged_one_runs_the_installed_program() {
        let root = tempfile::tempdir().unwrap();
        let builds = start(root.path(), INSTALLED, 0);
        for (record, expected) in [(r#"{"installed":[1,1],"kept":"a","new":1,"trial":{"new":1}}"#, Some(builds.program("a"))), ("{", None)] {
            builds.layout.save(&builds.directory.join(STATE_FILE), record).unwrap();
            assert_eq!(start(root.path(), INSTALLED, 0).successor(INSTALLED), expected);
        }
    }

    #[test]
    fn pruning_keeps_the_running_build() {
        let root = tempfile::tempdir().unwrap();
        let builds = start(root.path(), INSTALLED, 0);
        let programs = ["a", "b"].map(|digit| builds.program(&digit.repeat(64)));
        programs.iter().for_each(|program| builds.layout.save(program, "").unwrap());
        Builds::open(&builds.layout, &programs[0].canonicalize().unwrap()).prune().unwrap();
        assert_eq!(programs.map(|program| program.exists()), [true, false]);
    }
}
