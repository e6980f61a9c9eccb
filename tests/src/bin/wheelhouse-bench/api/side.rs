//! One side of the comparison: its servers, and the client that loads them.

use std::path::PathBuf;

use anyhow::Result;
use wheelhouse_tests::process::Memory;
use wheelhouse_tests::{Process, Service};

use super::meter::{Meter, Reading};
use super::rows::{Load, Row};
use super::settings::Settings;
use crate::floor::Floor;
use crate::go_load::GoLoad;
use crate::upstream::Upstream;

pub struct Side {
    load: GoLoad,
    servers: Servers,
    memory: Memory,
}

enum Servers {
    Wheelhouse(Vec<Process>),
    Kubernetes(Box<Upstream>),
}

impl Side {
    pub fn wheelhouse(service: &Service, kubeconfig: PathBuf, floor: &Floor, settings: &Settings) -> Result<Self> {
        let flags = [settings.flags().as_slice(), &[floor.flag(service)?]].concat();
        Self::new(&[kubeconfig], Servers::Wheelhouse(service.processes()), &flags)
    }

    pub fn kubernetes(upstream: Upstream, settings: &Settings) -> Result<Self> {
        Self::new(&upstream.kubeconfigs(), Servers::Kubernetes(Box::new(upstream)), &settings.flags())
    }

    fn new(kubeconfigs: &[PathBuf], servers: Servers, flags: &[String]) -> Result<Self> {
        Ok(Self { load: GoLoad::start(kubeconfigs, flags)?, servers, memory: Memory::default() })
    }

    pub fn run(&mut self, row: &Row) -> Result<Reading> {
        let reading = self.measure(row);
        self.memory = Memory::default();
        for process in self.processes() {
            let own = process.memory()?;
            self.memory.rss += own.rss;
            self.memory.pss += own.pss;
        }
        reading
    }

    /// Repeats the traffic of the row that has just run against the floor, which has these processes.
    pub fn replay(&mut self, row: &Row, processes: Vec<Process>) -> Result<Reading> {
        self.load.flawless_step("prepare floor")?;
        Meter { label: format!("{} on the floor", row.name), processes }.measure(|| self.load.flawless_step("floor"))
    }

    /// The servers' memory at the end of this side's last row.
    pub fn memory_after_load(&self) -> Memory {
        self.memory
    }

    fn measure(&mut self, row: &Row) -> Result<Reading> {
        let name = match &mut self.servers {
            Servers::Wheelhouse(_) => "Wheelhouse",
            Servers::Kubernetes(upstream) => {
                if matches!(row.load, Load::Pods) {
                    upstream.start_scheduler()?;
                }
                "Kubernetes"
            }
        };
        let prepared = self.load.flawless_step(&format!("prepare {}", row.name))?;
        let meter = Meter { label: format!("{} on {name}", row.name), processes: self.processes() };
        let mut reading = meter.measure(|| self.load.flawless_step(row.name))?;
        reading.work.extras.extend(prepared.extras);
        Ok(reading)
    }

    fn processes(&self) -> Vec<Process> {
        match &self.servers {
            Servers::Wheelhouse(processes) => processes.clone(),
            Servers::Kubernetes(upstream) => upstream.processes(),
        }
    }
}
