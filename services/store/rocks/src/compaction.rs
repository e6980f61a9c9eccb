//! Trades disk space for write amplification.
//!
//! The keys of all groups interleave, so every flushed file overlaps most of the next level, and each compaction of level 0 rewrites that level.
//! The disk is rarely read, so level 0 may grow well beyond RocksDB's four files. Compactions are then rarer, and most log entries and history
//! have been deleted before their first one. The disk's reserve pays for the garbage that waits, and for the output of a larger compaction.

use rocksdb::Options;

/// Three families grow, and a compaction may write twice the size of level 0, so together they take at most five eighths of the reserve.
const RESERVE_FRACTION: u64 = 8;

/// RocksDB's default.
const MIN_FILES: u64 = 4;

/// A seek reads one block of every file in level 0.
const MAX_FILES: u64 = 32;

/// How many more files slow writes down, and stop them. These are the distances between RocksDB's defaults.
const SLOWDOWN_MARGIN: i32 = 16;
const STOP_MARGIN: i32 = 32;

/// Sizes level 0 of a family whose memtable holds `file_bytes`, on a disk that keeps `reserve` bytes free.
pub fn configure(options: &mut Options, file_bytes: u64, reserve: u64) {
    let files = level0_files(file_bytes, reserve);
    options.set_level_zero_file_num_compaction_trigger(files as i32);
    options.set_level_zero_slowdown_writes_trigger(files as i32 + SLOWDOWN_MARGIN);
    options.set_level_zero_stop_writes_trigger(files as i32 + STOP_MARGIN);
    // RocksDB also compacts level 0 when it reaches this size.
    options.set_max_bytes_for_level_base(file_bytes * files.max(2 * MIN_FILES));
}

fn level0_files(file_bytes: u64, reserve: u64) -> u64 {
    (reserve / RESERVE_FRACTION / file_bytes).clamp(MIN_FILES, MAX_FILES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn level_0_grows_with_the_reserve_within_its_bounds() {
        assert_eq!([0, 1 << 30, 4 << 30, 8 << 30, u64::MAX].map(|reserve| level0_files(32 << 20, reserve)), [4, 4, 16, 32, 32]);
    }
}
