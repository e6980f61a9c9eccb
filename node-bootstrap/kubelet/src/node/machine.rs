//! What the machine is and has, read from the kernel.

use std::fs;
use std::net::IpAddr;
use std::path::Path;

use wheelhouse_runtime::metrics::Exposition;

use crate::spec::memory::HugePages;

/// Facts that hold until the next boot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Machine {
    pub cpus: u32,
    /// Bytes.
    pub memory: u64,
    pub swap: u64,
    pub machine_id: String,
    pub system_uuid: String,
    pub boot_id: String,
    pub kernel: String,
    pub os_image: String,
    /// Sizes in KiB, and how many pages the kernel has set aside of each.
    pub huge_pages: Vec<(u64, u64)>,
    /// `amd64`, `arm64`, as the API names them.
    pub architecture: &'static str,
}

impl Machine {
    /// The sizes of which the kernel has set pages aside.
    pub fn reserved_huge_pages(&self) -> impl Iterator<Item = HugePages> {
        self.huge_pages.iter().filter(|(_, count)| *count > 0).map(|&(size_kib, count)| HugePages { size_kib, count })
    }
}

/// A filesystem's size and what is left, in bytes and inodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Space {
    pub size: u64,
    pub available: u64,
    pub inodes: u64,
    pub inodes_free: u64,
}

/// Memory as the kernel counts it, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Memory {
    pub total: u64,
    pub available: u64,
}

fn line(path: &str) -> String {
    fs::read_to_string(path).unwrap_or_default().trim().to_owned()
}

pub fn read() -> Machine {
    let cpus = fs::read_to_string("/proc/cpuinfo").unwrap_or_default().lines().filter(|line| line.starts_with("processor")).count();
    let release = fs::read_to_string("/etc/os-release").unwrap_or_default();
    let pretty = release.lines().find_map(|line| line.strip_prefix("PRETTY_NAME=")).unwrap_or("Linux").trim_matches('"');
    let machine_id = line("/etc/machine-id");
    let uuid = line("/sys/class/dmi/id/product_uuid");
    Machine {
        cpus: u32::try_from(cpus.max(1)).unwrap_or(u32::MAX),
        memory: memory().total,
        swap: meminfo_bytes(&fs::read_to_string("/proc/meminfo").unwrap_or_default(), "SwapTotal"),
        system_uuid: if uuid.is_empty() { machine_id.clone() } else { uuid },
        machine_id,
        boot_id: line("/proc/sys/kernel/random/boot_id"),
        kernel: line("/proc/sys/kernel/osrelease"),
        os_image: pretty.to_owned(),
        huge_pages: huge_pages(Path::new("/sys/kernel/mm/hugepages")),
        architecture: match std::env::consts::ARCH {
            "x86_64" => "amd64",
            "aarch64" => "arm64",
            other => other,
        },
    }
}

/// Of a folder with one folder for each size, `hugepages-2048kB`.
pub(crate) fn huge_pages(folder: &Path) -> Vec<(u64, u64)> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut sizes: Vec<(u64, u64)> = entries
        .filter_map(|entry| {
            let name = entry.file_name().to_string_lossy().into_owned();
            let kib = name.strip_prefix("hugepages-")?.strip_suffix("kB")?.parse().ok()?;
            let count = fs::read_to_string(entry.path().join("nr_hugepages")).ok()?.trim().parse().ok()?;
            Some((kib, count))
        })
        .collect();
    sizes.sort_unstable();
    sizes
}

pub fn memory() -> Memory {
    parse_memory(&fs::read_to_string("/proc/meminfo").unwrap_or_default())
}

pub(crate) fn swap() -> Memory {
    let text = line("/proc/meminfo");
    Memory { total: meminfo_bytes(&text, "SwapTotal"), available: meminfo_bytes(&text, "SwapFree") }
}

/// The machine's anonymous memory in bytes, and its page faults since the boot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Paging {
    pub rss: u64,
    pub faults: u64,
    pub major_faults: u64,
}

pub fn paging() -> Paging {
    parse_paging(&line("/proc/meminfo"), &line("/proc/vmstat"))
}

fn parse_paging(meminfo: &str, vmstat: &str) -> Paging {
    let count = |name: &str| vmstat.lines().find_map(|line| line.strip_prefix(name)?.parse::<u64>().ok()).unwrap_or(0);
    Paging { rss: meminfo_bytes(meminfo, "AnonPages"), faults: count("pgfault "), major_faults: count("pgmajfault ") }
}

fn parse_memory(text: &str) -> Memory {
    Memory { total: meminfo_bytes(text, "MemTotal"), available: meminfo_bytes(text, "MemAvailable") }
}

fn meminfo_bytes(text: &str, name: &str) -> u64 {
    let line = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    line.and_then(|rest| rest.split_whitespace().next()?.parse::<u64>().ok()).unwrap_or(0) * 1024
}

/// The kernel's unit of CPU time in `/proc`: a hundredth of a second on every architecture.
const TICK_NANOS: u64 = 10_000_000;

/// Nanoseconds that all CPUs together were busy since the boot.
pub fn cpu_nanos() -> u64 {
    parse_cpu(&fs::read_to_string("/proc/stat").unwrap_or_default()) * TICK_NANOS
}

/// Ticks: user, nice, system, then idle and iowait, which do not count, then irq, softirq and steal. Guests are in the first two already.
fn parse_cpu(text: &str) -> u64 {
    let total = text.lines().find_map(|line| line.strip_prefix("cpu "));
    let columns: Vec<u64> = total.unwrap_or_default().split_whitespace().map(|column| column.parse().unwrap_or(0)).collect();
    [0, 1, 2, 5, 6, 7].into_iter().filter_map(|at| columns.get(at)).sum()
}

/// What this process itself uses.
#[derive(Clone, Copy, Debug, Default)]
pub struct Process {
    pub cpu_seconds: f64,
    /// Bytes.
    pub resident: u64,
    pub open_files: usize,
}

impl Process {
    /// Adds the standard `process_*` families to a page of metrics.
    pub fn write(self, page: &mut Exposition) {
        page.family("process_cpu_seconds_total", "counter", "[STABLE] Total user and system CPU time spent in seconds.");
        page.sample("process_cpu_seconds_total", &[], self.cpu_seconds, None);
        page.family("process_resident_memory_bytes", "gauge", "[STABLE] Resident memory size in bytes.");
        page.sample("process_resident_memory_bytes", &[], self.resident, None);
        page.family("process_open_fds", "gauge", "[STABLE] Number of open file descriptors.");
        page.sample("process_open_fds", &[], self.open_files, None);
    }
}

pub fn process() -> Process {
    let stat = fs::read_to_string("/proc/self/stat").unwrap_or_default();
    // The name in parentheses may hold anything; user and system time are the 12th and 13th words after it.
    let words = stat.rsplit_once(')').map(|(_, rest)| rest.split_whitespace()).into_iter().flatten();
    let ticks: u64 = words.skip(11).take(2).filter_map(|word| word.parse::<u64>().ok()).sum();
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let resident = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.split_whitespace().next()?.parse::<u64>().ok());
    Process {
        cpu_seconds: (ticks * TICK_NANOS) as f64 / 1e9,
        resident: resident.unwrap_or(0) * 1024,
        open_files: fs::read_dir("/proc/self/fd").map(Iterator::count).unwrap_or(0),
    }
}

pub fn app_armor() -> bool {
    line("/sys/module/apparmor/parameters/enabled") == "Y"
}

pub fn selinux() -> bool {
    Path::new("/sys/fs/selinux/enforce").exists()
}

/// The highest process id, and so the number of processes that there can be.
pub fn max_pid() -> u64 {
    line("/proc/sys/kernel/pid_max").parse().unwrap_or(0)
}

/// Processes and threads now: the second number of `/proc/loadavg`'s fraction.
pub fn processes() -> u64 {
    line("/proc/loadavg").split_whitespace().find_map(|word| word.split_once('/')?.1.parse().ok()).unwrap_or(0)
}

/// Of the filesystem that `path` lies on.
pub fn space(path: &Path) -> Space {
    let Ok(stat) = rustix::fs::statvfs(path) else { return Space::default() };
    Space { size: stat.f_blocks * stat.f_frsize, available: stat.f_bavail * stat.f_frsize, inodes: stat.f_files, inodes_free: stat.f_favail }
}

/// The address from which `towards` is reached; when that is the machine itself, the address of its default route.
pub fn address_towards(towards: &str) -> Option<IpAddr> {
    routed_address(towards).or_else(first_address)
}

/// Like [`address_towards`], but `None` on a machine without a route, where any address may be that of the pods' bridge.
pub fn routed_address(towards: &str) -> Option<IpAddr> {
    let from = |to: &str| {
        let socket = std::net::UdpSocket::bind("0.0.0.0:0").ok()?;
        // Nothing is sent: connecting a datagram socket only picks the route.
        socket.connect(to).ok()?;
        socket.local_addr().ok().map(|address| address.ip()).filter(|ip| !ip.is_loopback() && !ip.is_unspecified())
    };
    from(towards).or_else(|| from("192.0.2.1:9"))
}

/// Without a default route: the first address of the machine that others can reach.
fn first_address() -> Option<IpAddr> {
    let trie = fs::read_to_string("/proc/net/fib_trie").ok()?;
    let mut last = None;
    for line in trie.lines() {
        let line = line.trim();
        if let Some(address) = line.strip_prefix("|-- ") {
            last = address.parse::<IpAddr>().ok();
        } else if line.starts_with("/32 host LOCAL")
            && let Some(ip) = last.filter(|ip| !ip.is_loopback())
        {
            return Some(ip);
        }
    }
    None
}

/// The machine's name in the form of a node's: lower case.
pub fn hostname() -> String {
    line("/proc/sys/kernel/hostname").to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busy_ticks_are_added_up() {
        assert_eq!(parse_cpu("cpu  1 2 3 1000 1000 4 5 6 1 1\ncpu0 9 9 9 9\n"), 21);
        let own = process();
        assert!(own.resident > 1 << 20 && own.open_files > 2, "{own:?}");
        assert!(max_pid() > 0 && processes() > 0 && cpu_nanos() > 0);
    }

    #[test]
    fn memory_is_read_in_bytes() {
        let memory = parse_memory("MemTotal:       2048 kB\nMemFree: 1 kB\nMemAvailable:   1024 kB\n");
        assert_eq!(memory, Memory { total: 2 << 20, available: 1 << 20 });
    }

    #[test]
    fn paging_comes_from_meminfo_and_vmstat() {
        assert_eq!(parse_paging("AnonPages:  2 kB\n", "pgfault 7\npgmajfault 3\n"), Paging { rss: 2048, faults: 7, major_faults: 3 });
    }
}
