//! Prints each row's figures as JSON lines, and at the end a table for people on standard error.

use anyhow::Result;
use serde_json::json;
use wheelhouse_tests::process::Memory;

use super::meter::Reading;
use super::rows::{Load, Row};
use crate::figure::Figure;
use crate::peers::{Kubernetes, Missing};

const MIB: f64 = 1024.0 * 1024.0;

/// A row on one side. An error makes the row invalid.
pub type Outcome = Result<Reading>;

pub struct Report<'a> {
    peer: &'a Result<Kubernetes, Missing>,
    table: Vec<String>,
    invalid: Vec<&'static str>,
}

impl<'a> Report<'a> {
    pub fn new(peer: &'a Result<Kubernetes, Missing>) -> Self {
        Self { peer, table: Vec::new(), invalid: Vec::new() }
    }

    /// `missing` names the variable that this row alone needs for its peer.
    pub fn row(&mut self, row: &Row, ours: &Outcome, peer: Option<&Outcome>, floor: Option<&Outcome>, missing: Option<&'static str>) {
        let failures = [("Wheelhouse", Some(ours)), ("Kubernetes", peer), ("the floor", floor)].into_iter();
        let failures: Vec<_> = failures.filter_map(|(side, outcome)| Some(format!("{side}: {:#}", outcome?.as_ref().err()?))).collect();
        let (Ok(ours), true) = (ours, failures.is_empty()) else {
            let reason = failures.join("; ");
            println!("{}", json!({"name": row.rate, "invalid": reason}));
            self.table.push(format!("| {} | invalid: {reason} |", row.name));
            self.invalid.push(row.name);
            return;
        };
        let peer = peer.and_then(|outcome| outcome.as_ref().ok());
        let compare = |figure: Figure, of: &dyn Fn(&Reading) -> f64| self.print(figure, peer.map(of), missing);

        let rate = Figure::new(row.rate, throughput(ours), if ours.work.bytes > 0 { "MB/s" } else { "1/s" });
        let rate = match row.load {
            Load::Create | Load::Patch | Load::List => rate.target(">= 5x upstream"),
            Load::Watch => rate.target(">= 10x upstream"),
            Load::Get | Load::WatchStart | Load::Pods => rate,
        };
        let rate = compare(rate, &throughput);
        let cost = Figure::new(format!("cpu_per_{}", row.name), cpu(ours), row.load.cpu_unit()).target("<= 0.1x upstream").cost();
        let floor = floor.and_then(|outcome| outcome.as_ref().ok()).map(cpu);
        let cost = compare(cost.floor(floor), &cpu);
        let at_equal_speed = |reading: &Reading| cpu(reading) * ours.reference.div_duration_f64(reading.reference);
        compare(Figure::new(format!("cpu_per_{}_at_equal_speed", row.name), cpu(ours), row.load.cpu_unit()).cost(), &at_equal_speed);
        let [p50, p99] = [50, 99].map(|percent| {
            let latency = |reading: &Reading| if percent == 50 { reading.work.p50 } else { reading.work.p99 };
            compare(Figure::new(format!("{}_p{percent}", row.name), latency(ours), "ms").cost(), &latency)
        });
        for (index, extra) in ours.work.extras.iter().enumerate() {
            compare(Figure::new(extra.name.clone(), extra.value, &extra.unit), &|reading| reading.work.extras[index].value);
        }
        let saved = peer.map_or_else(String::new, |peer| format!("{:.1}x", cpu(peer) / cpu(ours)));
        let unit = if ours.work.bytes > 0 { " MB" } else { "" };
        self.table.push(format!("| {} | {rate}{unit} | {p50} | {p99} | {cost} | {saved} | {} |", row.name, floor.map(short).unwrap_or_default()));
    }

    pub fn memory(&mut self, ours: Memory, peer: Option<Memory>) {
        let figure = |name, unit, of: fn(Memory) -> u64| {
            self.print(Figure::new(name, of(ours) as f64 / MIB, unit).cost(), peer.map(|peer| of(peer) as f64 / MIB), None)
        };
        let pss = figure("api_memory", "MiB PSS over all servers", |memory| memory.pss);
        figure("api_memory_rss", "MiB RSS over all servers", |memory| memory.rss);
        self.table.push(format!("\nMemory after the load, MiB PSS: {pss}"));
    }

    /// Prints the table, and returns the names of the invalid rows.
    pub fn finish(self) -> Vec<&'static str> {
        match self.peer {
            Ok(peer) => eprintln!("\nWheelhouse; {}", peer.description()),
            Err(missing) => eprintln!("\nWheelhouse alone: {missing}"),
        }
        if let Some(flaw) = self.peer.as_ref().ok().and_then(Kubernetes::flaw) {
            eprintln!("warning: {flaw}");
        }
        eprintln!("\n| Row | Per second | p50, ms | p99, ms | CPU per operation, us | Less CPU | Floor, us |\n|---|---|---|---|---|---|---|");
        eprintln!("{}", self.table.join("\n"));
        self.invalid
    }

    /// Prints a figure, and returns its cell of the table.
    fn print(&self, figure: Figure, of_peer: Option<f64>, missing: Option<&'static str>) -> String {
        let cell = [Some(figure.value()), of_peer].into_iter().flatten().map(short).collect::<Vec<_>>().join("; ");
        let figure = match (self.peer, of_peer, missing) {
            (Ok(peer), Some(value), _) => figure.peer(peer.description(), value).note(peer.flaw()),
            (Err(Missing(variable)), ..) => figure.without_peer(variable),
            (Ok(_), None, Some(variable)) => figure.without_peer(variable),
            (Ok(_), None, None) => figure,
        };
        figure.print();
        cell
    }
}

/// Operations or megabytes per second.
fn throughput(reading: &Reading) -> f64 {
    let work = &reading.work;
    let amount = if work.bytes > 0 { work.bytes as f64 / 1e6 } else { work.operations as f64 };
    amount / work.seconds
}

/// Microseconds per operation.
fn cpu(reading: &Reading) -> f64 {
    reading.cpu.as_secs_f64() * 1e6 / reading.work.operations as f64
}

fn short(value: f64) -> String {
    let decimals = usize::from(value < 100.0) + usize::from(value < 10.0);
    format!("{value:.decimals$}")
}
