//! What the deletion of a group writes, frees and leaves behind.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeMap;
use std::sync::{Arc, mpsc};

use wheelhouse_base::{ClusterId, ReplicaId};
use wheelhouse_rocks::{DataKey, Done, Driver, Engine, Expect, GroupDisk, GroupId, HostDisk, RocksEngine};

const MIB: u64 = 1 << 20;

struct Host {
    disk: Arc<HostDisk>,
    engine: Arc<RocksEngine>,
    folder: tempfile::TempDir,
}

impl Host {
    fn start() -> Self {
        Self::open(tempfile::tempdir().unwrap())
    }

    fn open(folder: tempfile::TempDir) -> Self {
        let engine = Arc::new(RocksEngine::open(folder.path()).unwrap());
        Self { disk: HostDisk::start(engine.clone(), Driver::Thread), engine, folder }
    }

    fn restart(self) -> Self {
        drop((self.disk, self.engine));
        Self::open(self.folder)
    }

    fn group(&self, n: u64) -> GroupDisk {
        self.disk.group(&id(n), DataKey::from_bytes([1; 32]), Expect::MayBeNew).unwrap()
    }

    /// Appends entries of 64 KiB from index 1 on.
    fn fill(&self, n: u64, mebibytes: u64) {
        let group = self.group(n);
        for first in (1..=16 * mebibytes).step_by(16) {
            wait(|done| group.append((first..first + 16).map(|index| (index, vec![7; 64 << 10])), done));
        }
    }

    /// Compacts everything, so that no background job writes during a measurement.
    fn settle(&self) {
        self.engine.reclaim(&[(vec![0], vec![0xff])]).unwrap();
    }

    fn entries(&self, n: u64) -> u64 {
        self.group(n).read_log(0..=u64::MAX - 1, usize::MAX).unwrap().len() as u64
    }

    fn files(&self) -> BTreeMap<String, u64> {
        let files = std::fs::read_dir(self.folder.path()).unwrap().map(Result::unwrap);
        // RocksDB deletes obsolete files in the background.
        files.filter_map(|file| Some((file.file_name().into_string().unwrap(), file.metadata().ok()?.len()))).collect()
    }

    fn bytes(&self, name: &str) -> u64 {
        self.files().into_iter().filter(|(file, _)| file.contains(name)).map(|(_, bytes)| bytes).sum()
    }

    /// Returns by how much the files that remain have grown. RocksDB only appends, so rewritten data is in new files.
    fn destroy(&self, n: u64) -> u64 {
        let before = self.files();
        wait(|done| self.disk.destroy(&id(n), done));
        self.files().into_iter().map(|(name, bytes)| bytes.saturating_sub(before.get(&name).copied().unwrap_or(0))).sum()
    }

    /// Creates and deletes a small group, between the keys of neighbours 0 and 9999 that have just written.
    fn churn(&self, n: u64) -> u64 {
        for group in [0, n, 9999].map(|n| self.group(n)) {
            wait(|done| group.append([(1, b"entry".to_vec())], done));
        }
        self.destroy(n)
    }
}

/// Ordered by `n` on disk.
fn id(n: u64) -> GroupId {
    GroupId::new(ClusterId::from_random(1), ReplicaId(n))
}

fn wait(queue: impl FnOnce(Done)) {
    let (tx, rx) = mpsc::channel();
    queue(Box::new(move |result| drop(tx.send(result))));
    rx.recv().unwrap().unwrap();
}

fn with_neighbours(mebibytes: u64) -> Host {
    let host = Host::start();
    host.fill(0, mebibytes / 2);
    host.fill(9999, mebibytes / 2);
    host.settle();
    host
}

#[test]
fn deleting_an_empty_group_rewrites_no_neighbour() {
    let host = with_neighbours(8);
    for n in 1..=3 {
        let written = host.churn(n);
        assert!(written < MIB / 2, "{written} bytes");
    }
    let host = host.restart();
    assert_eq!(host.disk.groups().unwrap(), [id(0), id(9999)]);
    assert_eq!([0, 1, 9999].map(|n| host.entries(n)), [64, 0, 64]);
}

#[test]
fn a_group_that_is_a_large_share_frees_its_space_at_once() {
    let host = with_neighbours(4);
    host.fill(1, 4);
    host.settle();
    host.destroy(1);
    assert_eq!(host.bytes(".sst") / MIB, 4);
}

#[test]
fn a_group_among_larger_ones_frees_its_own_files_without_a_rewrite() {
    let host = Host::start();
    // Compacting each group alone gives it files of its own, as a large group has.
    for (n, mebibytes) in [(0, 8), (1, 2), (9999, 8)] {
        host.fill(n, mebibytes);
        let first = host.engine.last(wheelhouse_rocks::Family::Log, &[0], &[0xff]).unwrap().unwrap().0;
        host.engine.reclaim(&[(first.clone(), first)]).unwrap();
    }
    assert_eq!(host.bytes(".sst") / MIB, 18);
    let written = host.destroy(1);
    assert!(written < MIB / 2, "{written} bytes");
    assert_eq!(host.bytes(".sst") / MIB, 16);
    let host = host.restart();
    assert_eq!([0, 1, 9999].map(|n| host.entries(n)), [128, 0, 128]);
}

#[test]
fn a_small_group_frees_its_space_at_once_only_below_the_reserve() {
    for (reserve, left) in [(0, 9), (u64::MAX, 8)] {
        let host = with_neighbours(8);
        host.fill(1, 1);
        host.settle();
        drop((host.disk, host.engine));
        let disk = HostDisk::open_reserving(host.folder.path(), Some(reserve)).unwrap();
        wait(|done| disk.destroy(&id(1), done));
        drop(disk);
        assert_eq!(Host::open(host.folder).bytes(".sst") / MIB, left);
    }
}

#[test]
#[ignore = "writes 1 GiB"]
fn deleting_an_empty_group_beside_a_gigabyte_writes_under_ten_megabytes() {
    let written = || -> u64 {
        let counters = std::fs::read_to_string("/proc/self/io").unwrap();
        counters.lines().find_map(|line| line.strip_prefix("wchar: ")).unwrap().parse().unwrap()
    };
    let host = with_neighbours(1024);
    for n in 1..=5 {
        let before = written();
        let grown = host.churn(n);
        // The process's counter includes tests that run beside this one, so it is only printed.
        println!("beside {} MiB: the files grew by {grown} bytes, and the process wrote {}", host.bytes(".sst") / MIB, written() - before);
        assert!(grown < 10_000_000);
    }
}

#[test]
#[ignore = "takes 100,000 syncs"]
fn thousands_of_deletions_leave_bounded_files() {
    let host = with_neighbours(2);
    for n in 1..=3000 {
        host.churn(n);
        // As a host does when its neighbours' writes fill the memtables.
        if n % 20 == 0 {
            host.disk.flush_buffers().unwrap();
        }
    }
    let sizes = ["LOG", "MANIFEST", "OPTIONS", ".log", ".sst"].map(|name| (name, host.bytes(name)));
    println!("{} files: {sizes:?}", host.files().len());
    let limits = [9 * MIB, 2 * MIB, MIB / 8, MIB, 5 * MIB];
    assert!(sizes.iter().zip(limits).all(|((_, bytes), limit)| *bytes < limit), "{sizes:?}");
    assert!(host.files().len() < 150);
    drop((host.disk, host.engine));
    let database = rocksdb::DB::open_cf(&rocksdb::Options::default(), host.folder.path(), ["log", "state", "history", "meta"]).unwrap();
    let tombstones: u64 = database.live_files().unwrap().iter().map(|file| file.num_deletions).sum();
    assert!(tombstones < 1500, "{tombstones} of 12,000 tombstones are left");
}

#[test]
fn the_info_log_and_the_manifest_have_size_limits() {
    let host = Host::start();
    let name = host.files().into_keys().rfind(|name| name.starts_with("OPTIONS")).unwrap();
    let options = std::fs::read_to_string(host.folder.path().join(name)).unwrap();
    for setting in ["max_log_file_size=4194304", "keep_log_file_num=2", "max_manifest_file_size=1048576"] {
        assert!(options.lines().any(|line| line.trim() == setting), "{setting}");
    }
}
