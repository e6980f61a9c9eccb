//! The columns of `wheelhouse host list` that show a host's capacity.

use serde_json::{Value, json};
use wheelhouse_fleet::capacity::{Machine, room, room_for_clusters};
use wheelhouse_kinds::fleet::Host;

use crate::output::{Column, text};

pub(super) const COLUMNS: [Column; 6] = [
    ("MEMORY", |host| cell(host, |m| format!("{}/{}{}", size(m.memory_bytes), size(m.memory_limit_bytes), reserved(&m)))),
    ("DISK", |host| cell(host, |m| format!("{}/{}", size(m.disk_bytes.saturating_sub(m.disk_free_bytes)), size(m.disk_bytes)))),
    ("CPU", |host| cell(host, |m| format!("{:.2}/{}", m.cpu_millicores as f64 / 1000.0, m.cpus))),
    ("ROOM", |host| text(host, "room")),
    ("VERSION", |host| cell(host, |m| m.version.replace(" (commit ", "+").replace(')', ""))),
    ("LARGEST", |host| cell(host, |m| m.largest.map(|it| format!("{} ({})", it.cluster, size(it.memory_bytes))).unwrap_or_default())),
];

/// Adds `machine` and `room` to each Host. Returns how many more clusters fit.
pub(super) fn add(items: &mut [Value]) -> u64 {
    let mut hosts = Vec::new();
    for item in items {
        let Ok(host) = serde_json::from_value::<Host>(item.clone()) else { continue };
        item["machine"] = json!(Machine::of(&host));
        item["room"] = json!(room(&host));
        hosts.push(host);
    }
    room_for_clusters(&hosts)
}

/// Empty for a host that has not reported its machine since it started.
fn cell(host: &Value, show: impl Fn(Machine) -> String) -> String {
    serde_json::from_value(host["machine"].clone()).map(show).unwrap_or_default()
}

fn reserved(machine: &Machine) -> String {
    if machine.memory_reserved_bytes == 0 { String::new() } else { format!(" ({} reserved)", size(machine.memory_reserved_bytes)) }
}

fn size(bytes: u64) -> String {
    if bytes < 1 << 30 { format!("{}Mi", bytes >> 20) } else { format!("{:.1}Gi", bytes as f64 / f64::from(1 << 30)) }
}

#[cfg(test)]
mod tests {
    use wheelhouse_fleet::capacity::MACHINE;

    use super::*;

    #[test]
    fn starting_host_has_blank_cells() {
        let machine = json!({
            "incarnation": "new", "version": "0.2.0 (commit abc)", "memoryBytes": 200u64 << 20, "memoryLimitBytes": 8u64 << 30,
            "diskBytes": 100u64 << 30, "diskFreeBytes": 60u64 << 30, "cpuMillicores": 250, "cpus": 4,
            "largest": {"cluster": "system", "memoryBytes": 30 << 20},
        });
        let metadata = json!({"name": "a", "annotations": {MACHINE.key: machine.to_string()}});
        let mut items = ["new", "starting"].map(|incarnation| json!({"metadata": metadata, "status": {"incarnation": incarnation}}));
        assert_eq!(add(&mut items), 0);
        let rows = items.map(|item| COLUMNS.map(|(_, show)| show(&item)));
        assert_eq!(rows, [["200Mi/8.0Gi", "40.0Gi/100.0Gi", "0.25/4", "0", "0.2.0+abc", "system (30Mi)"], ["", "", "", "0", "", ""]]);
    }
}
