//! One side of the comparison: its servers, and the fixtures that it already has.

use std::time::Duration;

use anyhow::{Context, Result};
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_tests::process::Memory;
use wheelhouse_tests::{Process, Service};

use super::client::Client;
use super::fixtures::{self, Fixture};
use super::meter::{Meter, Reading};
use super::rows::{Load, Row};
use super::settings::Settings;
use super::{burst, lists, pods, requests, watches};
use crate::upstream::Upstream;

/// A row that takes this much longer than its timed load is stuck.
const ROW_TIMEOUT: Duration = Duration::from_secs(300);

pub struct Side {
    servers: Servers,
    /// Namespaces of the fixtures that exist.
    fixtures: Vec<&'static str>,
    memory: Memory,
}

enum Servers {
    Wheelhouse { connection: Connection, processes: Vec<Process> },
    Kubernetes(Upstream),
}

impl Side {
    pub fn wheelhouse(service: &Service, connection: Connection) -> Self {
        Self::new(Servers::Wheelhouse { connection, processes: service.processes() })
    }

    pub fn kubernetes(upstream: Upstream) -> Self {
        Self::new(Servers::Kubernetes(upstream))
    }

    fn new(servers: Servers) -> Self {
        Self { servers, fixtures: Vec::new(), memory: Memory::default() }
    }

    pub async fn run(&mut self, row: &Row, settings: &Settings) -> Result<Reading> {
        let reading = tokio::time::timeout(ROW_TIMEOUT + settings.time * 20, self.measure(row, settings)).await;
        self.memory = Memory::default();
        for process in self.processes() {
            let own = process.memory()?;
            self.memory.rss += own.rss;
            self.memory.pss += own.pss;
        }
        reading.context("timed out")?
    }

    /// The servers' memory at the end of this side's last row.
    pub fn memory_after_load(&self) -> Memory {
        self.memory
    }

    async fn measure(&mut self, row: &Row, settings: &Settings) -> Result<Reading> {
        let (name, connections) = match &mut self.servers {
            Servers::Wheelhouse { connection, .. } => ("Wheelhouse", std::slice::from_ref(&*connection)),
            Servers::Kubernetes(upstream) => {
                if matches!(row.load, Load::Pods) {
                    upstream.start_scheduler()?;
                }
                ("Kubernetes", upstream.connections.as_slice())
            }
        };
        let client = Client::connect(connections, settings.connections).await?;
        let meter = Meter { label: format!("{} on {name}", row.name), processes: self.processes() };
        let fixture = fixture(row.load);
        if !self.fixtures.contains(&fixture.namespace) {
            fixture.create(&client).await.context("failed to create the row's objects")?;
            self.fixtures.push(fixture.namespace);
        }
        let time = settings.time;
        match row.load {
            Load::Create => meter.measure(requests::create(&client, fixture, time)).await,
            Load::Get => meter.measure(requests::get(&client, fixture, time)).await,
            Load::Patch => meter.measure(requests::patch(&client, fixture, time)).await,
            Load::List(_, format) => lists::measure(&client, &meter, row.name, fixture, format, time).await,
            Load::Watch { watchers, writers, format } => {
                watches::measure(&client, &meter, fixture, watches::Shape { watchers, writers, format }, time).await
            }
            Load::WatchStart => meter.measure(burst::run(&client, fixture)).await,
            Load::Pods => pods::measure(&client, &meter, fixture, time).await,
        }
    }

    fn processes(&self) -> Vec<Process> {
        match &self.servers {
            Servers::Wheelhouse { processes, .. } => processes.clone(),
            Servers::Kubernetes(upstream) => upstream.processes(),
        }
    }
}

fn fixture(load: Load) -> &'static Fixture {
    match load {
        Load::Create => &fixtures::CREATED,
        Load::Get | Load::Patch | Load::WatchStart => &fixtures::EXISTING,
        Load::List(fixture, _) => fixture,
        Load::Watch { .. } => &fixtures::WATCHED,
        Load::Pods => &fixtures::SCHEDULED,
    }
}
