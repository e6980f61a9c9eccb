//! Keeps machines as their records say: boots those that should run, and takes away those that are to go.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use wheelhouse_runtime::Stop;

use crate::directory::{Directory, Record};
use crate::link::Link;
use crate::machine::{Machine, MachineError};
use crate::provider::Local;

/// Between looks, for machines that end by themselves.
const LOOK: Duration = Duration::from_secs(1);
/// What bridges' names begin with.
const BRIDGE: &str = "whlocal";
/// The network that is tried first; others may be taken.
const FIRST_NETWORK: u8 = 1;

struct Keeper {
    local: Local,
    /// `wheelhouse-node`
    program: PathBuf,
    /// Made with the first machine.
    link: Option<Arc<Link>>,
    /// Ports of this machine's loopback that the link leads to.
    open: BTreeSet<u16>,
    /// By machine, so that what lasts is said once.
    complaints: BTreeMap<String, String>,
}

/// Until it is told to stop; then machines are switched off, to boot again the next time.
pub async fn keep(local: Local, program: PathBuf, mut stop: Stop) {
    let changed = Arc::clone(&local.changed);
    let mut keeper = Keeper { local, program, link: None, open: BTreeSet::new(), complaints: BTreeMap::new() };
    while !stop.is_stopped() {
        keeper.round(step).await;
        tokio::select! {
            () = changed.notified() => {}
            () = tokio::time::sleep(LOOK) => {}
            () = stop.stopped() => {}
        }
    }
    keeper.round(|directory, record, link, _| Machine::of(directory, record).stop(link)).await;
    if let Some(link) = &keeper.link {
        link.remove();
    }
}

/// What is done to one machine; blocks.
type Step = fn(&Directory, &Record, &Link, &Path) -> Result<(), MachineError>;

fn step(directory: &Directory, record: &Record, link: &Link, program: &Path) -> Result<(), MachineError> {
    let machine = Machine::of(directory, record);
    if record.ending {
        machine.stop(link)?;
        return directory.bury(record).map_err(|error| MachineError::File(directory.machine(&record.id), error));
    }
    match (record.stopped, machine.runs()) {
        (true, true) => machine.stop(link),
        (false, false) => machine.start(link, program),
        _ => Ok(()),
    }
}

impl Keeper {
    /// One step of every machine, side by side.
    async fn round(&mut self, step: Step) {
        let records = match self.local.directory.machines() {
            Ok(records) => records,
            Err(error) => return self.complain("", &error.into()),
        };
        let link = match self.link(&records) {
            Ok(Some(link)) => link,
            Ok(None) => return,
            Err(error) => return self.complain("", &anyhow::Error::from(error).context("failed to set up the bridge for local machines")),
        };
        let mut steps = JoinSet::new();
        for record in records {
            let (directory, link, program) = (Arc::clone(&self.local.directory), Arc::clone(&link), self.program.clone());
            steps.spawn_blocking(move || {
                let done = step(&directory, &record, &link, &program);
                (record.id, done)
            });
        }
        while let Some(done) = steps.join_next().await {
            match done {
                Ok((id, Ok(()))) => drop(self.complaints.remove(&id)),
                Ok((id, Err(error))) => self.complain(&id, &error.into()),
                Err(error) => self.complain("", &error.into()),
            }
        }
    }

    /// The machines' link, with whatever they need of this machine open. `None` while there has never been a machine.
    fn link(&mut self, records: &[Record]) -> Result<Option<Arc<Link>>, MachineError> {
        if records.is_empty() {
            return Ok(self.link.clone());
        }
        let link = match self.link.clone() {
            Some(link) => link,
            None => {
                let link = self.find_or_make(records)?;
                self.link.insert(Arc::new(link)).clone()
            }
        };
        let wanted: BTreeSet<u16> = records.iter().filter_map(|record| link.translate(&record.endpoint).1).collect();
        if wanted != self.open {
            link.open(&wanted.iter().copied().collect::<Vec<_>>())?;
            self.open = wanted;
        }
        Ok(Some(link))
    }

    fn find_or_make(&self, records: &[Record]) -> Result<Link, MachineError> {
        let directory = &self.local.directory;
        let known = directory.network();
        if let Some(link) = known.map(|number| Link::find(BRIDGE, number)).transpose()?.flatten() {
            return Ok(link);
        }
        let link = Link::new(BRIDGE, known.unwrap_or(FIRST_NETWORK))?;
        directory.set_network(link.number()).map_err(|error| MachineError::File(directory.machine(""), error))?;
        // Those that run without a link boot again with it.
        for record in records {
            Machine::of(directory, record).stop(&link)?;
        }
        Ok(link)
    }

    fn complain(&mut self, machine: &str, error: &anyhow::Error) {
        let text = format!("{error:#}");
        if self.complaints.get(machine) != Some(&text) {
            tracing::warn!(machine, error = text, "failed to reconcile a machine; retrying");
            self.complaints.insert(machine.to_owned(), text);
        }
    }
}
