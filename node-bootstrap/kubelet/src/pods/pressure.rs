//! Pressure stall information (KEP-4205): how long tasks waited for CPU, memory and I/O.

use std::path::{Path, PathBuf};

use serde::Serialize;

use super::cgroup::MOUNT;

/// A resource is `None` if the kernel has no pressure file for it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Stalls {
    pub cpu: Option<Psi>,
    pub memory: Option<Psi>,
    pub io: Option<Psi>,
}

/// One pressure file, in the form of the summary's `psi` field.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Psi {
    /// No task could run.
    pub full: Stall,
    /// At least one task waited.
    pub some: Stall,
}

/// The total is in microseconds. The averages are percentages of the last 10, 60 and 300 seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Stall {
    pub total: u64,
    pub avg10: f64,
    pub avg60: f64,
    pub avg300: f64,
}

impl Stalls {
    pub fn of_node() -> Self {
        Self::read(|resource| Path::new("/proc/pressure").join(resource))
    }

    /// Only cgroup v2 has pressure files. A machine with cgroup v1 may mount it too, and runc then puts containers into both.
    pub fn of_cgroup(path: &str, v2: bool) -> Self {
        let folder = Path::new(MOUNT).join(if v2 { "" } else { "unified" }).join(path.trim_start_matches('/'));
        Self::read(|resource| folder.join(format!("{resource}.pressure")))
    }

    fn read(file: impl Fn(&str) -> PathBuf) -> Self {
        let [cpu, memory, io] = ["cpu", "memory", "io"].map(|resource| parse(&std::fs::read_to_string(file(resource)).ok()?));
        Self { cpu, memory, io }
    }
}

/// Parses lines such as `some avg10=0.50 avg60=0.10 avg300=0.02 total=1234`. Before Linux 5.13 the CPU has no line `full`.
fn parse(text: &str) -> Option<Psi> {
    let stall = |kind: &str| {
        let fields = text.lines().find_map(|line| line.strip_prefix(kind))?;
        let field = |name: &str| fields.split(' ').find_map(|field| field.strip_prefix(name));
        let average = |name: &str| field(name)?.parse().ok();
        Some(Stall { total: field("total=")?.parse().ok()?, avg10: average("avg10=")?, avg60: average("avg60=")?, avg300: average("avg300=")? })
    };
    Some(Psi { some: stall("some ")?, full: stall("full ").unwrap_or_default() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pressure_file_needs_only_its_first_line() {
        let first = "some avg10=1.50 avg60=0.25 avg300=0.00 total=1234\n";
        let some = Stall { total: 1234, avg10: 1.5, avg60: 0.25, avg300: 0.0 };
        assert_eq!(parse(first), Some(Psi { some, full: Stall::default() }));
        let full = Stall { total: 7, avg10: 0.0, avg60: 0.0, avg300: 0.5 };
        assert_eq!(parse(&format!("{first}full avg10=0.00 avg60=0.00 avg300=0.50 total=7\n")), Some(Psi { some, full }));
        assert_eq!(parse(""), None);
    }
}
