//! The figures of a cgroup that only `/metrics/cadvisor` shows, so that other readings do not pay for their files.

use std::fs;

use super::usage::{below, value};

/// cgroup v1 counts user and system time in hundredths of a second.
const MICROS_PER_TICK: u64 = 10_000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CgroupDetails {
    pub(crate) user_micros: u64,
    pub(crate) system_micros: u64,
    /// The most memory in bytes that it has used, if the kernel records that.
    pub(crate) peak: Option<u64>,
    /// How often its memory reached the limit.
    pub(crate) limit_hits: u64,
    pub(crate) mapped_file: u64,
    pub(crate) active_file: u64,
    pub(crate) inactive_file: u64,
    /// The CPU request in 1,024ths of a core. On cgroup v2 it is computed back from the weight, as in cAdvisor.
    pub(crate) cpu_shares: u64,
    pub(crate) processes: u64,
    /// 0 without a limit, as in cAdvisor.
    pub(crate) max_threads: u64,
}

impl CgroupDetails {
    pub(crate) fn read(path: &str, v2: bool) -> Self {
        Self::parse(v2, |controller, file| fs::read_to_string(below(if v2 { "" } else { controller }, path).join(file)).unwrap_or_default())
    }

    /// `text` returns a file of a controller.
    fn parse(v2: bool, text: impl Fn(&str, &str) -> String) -> Self {
        let number = |controller: &str, file: &str| text(controller, file).trim().parse().ok();
        let memory = text("memory", "memory.stat");
        let shared = Self {
            processes: text("pids", "cgroup.procs").lines().count() as u64,
            max_threads: number("pids", "pids.max").unwrap_or(0),
            ..Self::default()
        };
        if v2 {
            let cpu = text("cpu", "cpu.stat");
            return Self {
                user_micros: value(&cpu, "user_usec"),
                system_micros: value(&cpu, "system_usec"),
                cpu_shares: number("cpu", "cpu.weight").map_or(0, |weight: u64| 2 + weight.saturating_sub(1) * 262_142 / 9999),
                peak: number("memory", "memory.peak"),
                limit_hits: value(&text("memory", "memory.events"), "max"),
                mapped_file: value(&memory, "file_mapped"),
                active_file: value(&memory, "active_file"),
                inactive_file: value(&memory, "inactive_file"),
                ..shared
            };
        }
        let cpu = text("cpuacct", "cpuacct.stat");
        Self {
            user_micros: value(&cpu, "user") * MICROS_PER_TICK,
            system_micros: value(&cpu, "system") * MICROS_PER_TICK,
            cpu_shares: number("cpu", "cpu.shares").unwrap_or(0),
            peak: number("memory", "memory.max_usage_in_bytes"),
            limit_hits: number("memory", "memory.failcnt").unwrap_or(0),
            mapped_file: value(&memory, "total_mapped_file"),
            active_file: value(&memory, "total_active_file"),
            inactive_file: value(&memory, "total_inactive_file"),
            ..shared
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_hierarchies_give_the_same_details() {
        let text = |_: &str, file: &str| {
            let content = match file {
                "cpu.stat" => "usage_usec 50000\nuser_usec 30000\nsystem_usec 20000\n",
                "cpuacct.stat" => "user 3\nsystem 2\n",
                "memory.stat" => "file_mapped 4\nactive_file 5\ninactive_file 6\ntotal_mapped_file 4\ntotal_active_file 5\ntotal_inactive_file 6\n",
                "memory.peak" | "memory.max_usage_in_bytes" => "4096\n",
                "memory.events" => "high 1\nmax 7\n",
                "cpu.weight" => "39\n",
                "cpu.shares" => "998\n",
                "memory.failcnt" => "7\n",
                "cgroup.procs" => "10\n11\n",
                _ => "max\n",
            };
            content.to_owned()
        };
        let (user_micros, system_micros, peak) = (30_000, 20_000, Some(4096));
        let expected = CgroupDetails {
            user_micros,
            system_micros,
            peak,
            limit_hits: 7,
            mapped_file: 4,
            active_file: 5,
            inactive_file: 6,
            cpu_shares: 998,
            processes: 2,
            max_threads: 0,
        };
        assert_eq!([true, false].map(|v2| CgroupDetails::parse(v2, text)), [expected; 2]);
    }
}
