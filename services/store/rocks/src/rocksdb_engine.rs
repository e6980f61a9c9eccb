//! RocksDB as the host's engine. One database per host, one write-ahead log, four column families for all clusters together.
//!
//! Values arrive sealed, so block compression would only burn time and is off. The state of every cluster lives in memory and the disk is
//! read when a group starts, so the block cache is small.

mod discard;

use std::path::Path;

use rocksdb::{
    BlockBasedOptions, BottommostLevelCompaction, Cache, ColumnFamilyDescriptor, CompactOptions, DB, DBCompressionType, DBRecoveryMode, Direction,
    FlushOptions, IteratorMode, Options, ReadOptions, WriteBatch, WriteBufferManager, WriteOptions,
};

use crate::compaction;
use crate::engine::{Durability, Engine, EngineError, Family, Op, Pair, Progress, Space, Visit};
use crate::folder::create_dir_durably;
use crate::small_files::{self, TableFile};
use crate::sync_mark::SyncMark;
use crate::writer::default_reserve;

/// All memtables of all families together. Filling it makes RocksDB flush, so it also bounds what a restart replays from the log.
const WRITE_BUFFERS_BYTES: usize = 128 << 20;

/// One family's memtable: a quarter of the budget, so that one busy family cannot starve the rest.
const FAMILY_BUFFER_BYTES: usize = 32 << 20;

/// Old log files go once every family has flushed past them; a quiet family would otherwise pin them for ever.
const MAX_WAL_BYTES: u64 = 256 << 20;

/// Reads are rare (start of a group, a follower far behind), so a small cache is enough for index blocks.
const BLOCK_CACHE_BYTES: usize = 16 << 20;

/// Four times the default, so that the indexes of a large level 0 fit in the cache.
const BLOCK_BYTES: usize = 16 << 10;

/// A thousand clusters fit in a few hundred table files; the cap keeps a host's descriptor count predictable.
const MAX_OPEN_FILES: i32 = 512;

/// RocksDB's own log is rotated at this size, and two files are kept.
const MAX_INFO_LOG_BYTES: usize = 4 << 20;

/// The manifest gains a record with every flush and compaction. RocksDB rewrites it beyond this size, once most of it is obsolete.
const MAX_MANIFEST_BYTES: usize = 1 << 20;

/// Each write-ahead log records the length of its predecessor. A power cut may drop the unsynced end of one log and keep the start of the next;
/// without this, recovery replays both and leaves a hole.
const VERIFY_LOGS: &str = "track_and_verify_wals=true";

pub struct RocksEngine {
    db: DB,
    synced: SyncMark,
    identity: String,
    recovered: u64,
    path: std::path::PathBuf,
}

impl RocksEngine {
    /// Opens or creates the database in `path`. Fails if anything but an unsynced end of the log is damaged.
    pub fn open(path: &Path) -> Result<Self, EngineError> {
        Self::open_reserving(path, None)
    }

    /// The same for a disk that keeps `reserve` bytes free instead of the usual share.
    pub(crate) fn open_reserving(path: &Path, reserve: Option<u64>) -> Result<Self, EngineError> {
        create_dir_durably(path).map_err(|e| EngineError { action: "create its directory", cause: e.to_string() })?;
        // Not limited by the free space: a smaller level 0 would start its largest compaction on a full disk.
        let reserve = space_at(path).map_or(0, |space| reserve.unwrap_or(default_reserve(space.total)));
        match Self::open_with(path, VERIFY_LOGS, reserve) {
            // A power cut came before the first log was created. Opening without the check creates it; the sync mark still notices a loss.
            Err(error) if error.cause.contains("existing DB with no WAL files") => {
                drop(Self::open_with(path, "track_and_verify_wals=false", reserve)?);
                Self::open_with(path, VERIFY_LOGS, reserve)
            }
            opened => opened,
        }
    }

    fn open_with(path: &Path, settings: &str, reserve: u64) -> Result<Self, EngineError> {
        let mut options = Options::default().get_options_from_string(settings).map_err(|e| failed("set options", e))?;
        options.create_if_missing(true);
        options.create_missing_column_families(true);
        options.set_wal_recovery_mode(DBRecoveryMode::PointInTime);
        options.set_paranoid_checks(true);
        options.set_write_buffer_manager(&WriteBufferManager::new_write_buffer_manager(WRITE_BUFFERS_BYTES, false));
        options.set_max_total_wal_size(MAX_WAL_BYTES);
        options.set_max_open_files(MAX_OPEN_FILES);
        options.set_max_background_jobs(2);
        options.set_bytes_per_sync(1 << 20);
        options.set_keep_log_file_num(2);
        options.set_max_log_file_size(MAX_INFO_LOG_BYTES);
        options.set_max_manifest_file_size(MAX_MANIFEST_BYTES);
        let cache = Cache::new_lru_cache(BLOCK_CACHE_BYTES);
        let families = Family::ALL.map(|family| {
            let mut table = BlockBasedOptions::default();
            table.set_block_cache(&cache);
            table.set_block_size(BLOCK_BYTES);
            table.set_cache_index_and_filter_blocks(true);
            let mut options = Options::default();
            options.set_block_based_table_factory(&table);
            options.set_write_buffer_size(FAMILY_BUFFER_BYTES);
            compaction::configure(&mut options, FAMILY_BUFFER_BYTES as u64, reserve);
            options.set_compression_type(DBCompressionType::None);
            ColumnFamilyDescriptor::new(family.name(), options)
        });
        // RocksDB opens only with all its families, including those that a newer build added. A new database cannot be listed yet.
        let unknown = DB::list_cf(&options, path).unwrap_or_default().into_iter().filter(|name| Family::ALL.iter().all(|known| known.name() != name));
        let families = families.into_iter().chain(unknown.map(|name| ColumnFamilyDescriptor::new(name, Options::default())));
        let db = DB::open_cf_descriptors(&options, path, families).map_err(|e| failed("open", e))?;
        let synced = SyncMark::open(path).map_err(|e| EngineError { action: "open the sync mark", cause: e.to_string() })?;
        let recovered = db.latest_sequence_number();
        if let Some(expected) = synced.read().filter(|expected| *expected > recovered) {
            let cause = format!("the write-ahead log ends at sequence {recovered}, but {expected} was synced");
            return Err(EngineError { action: EngineError::RECOVER, cause });
        }
        let identity = String::from_utf8_lossy(&db.get_db_identity().map_err(|e| failed("read its identity", e))?).into_owned();
        Ok(Self { db, synced, identity, recovered, path: path.to_owned() })
    }

    fn family(&self, family: Family) -> std::sync::Arc<rocksdb::BoundColumnFamily<'_>> {
        self.db.cf_handle(family.name()).expect("every family was opened or created")
    }

    /// Counts failed flushes and compactions.
    fn background_errors(&self) -> Result<u64, EngineError> {
        let count = self.db.property_int_value(rocksdb::properties::BACKGROUND_ERRORS).map_err(|e| failed("count errors", e))?;
        Ok(count.unwrap_or(0))
    }

    fn flush(&self, families: &[Family]) -> Result<(), EngineError> {
        let mut flush = FlushOptions::default();
        flush.set_wait(true);
        for &family in families {
            self.db.flush_cf_opt(&self.family(family), &flush).map_err(|e| failed("flush", e))?;
        }
        Ok(())
    }

    /// Flushes `families`, and compacts their `ranges` down to the last level.
    fn compact(&self, families: &[Family], ranges: &[(Vec<u8>, Vec<u8>)]) -> Result<(), EngineError> {
        self.flush(families)?;
        let errors = self.background_errors()?;
        let mut compact = CompactOptions::default();
        compact.set_bottommost_level_compaction(BottommostLevelCompaction::Force);
        compact.set_exclusive_manual_compaction(false);
        for &family in families {
            let handle = self.family(family);
            for (from, to) in ranges {
                // Not DeleteFilesInRange: it can drop the file with the tombstone and leave older keys in a file that a neighbour shares.
                self.db.compact_range_cf_opt(&handle, Some(from), Some(to), &compact);
            }
            for (first, last) in small_files::runs(self.files(family)?) {
                self.db.compact_range_cf_opt(&handle, Some(first), Some(last), &compact);
            }
        }
        // The binding drops the status of a manual compaction.
        if self.background_errors()? > errors {
            return Err(EngineError { action: "compact", cause: format!("see {}", self.path.join("LOG").display()) });
        }
        Ok(())
    }

    /// The files of one family.
    fn files(&self, family: Family) -> Result<Vec<TableFile>, EngineError> {
        let live = self.db.live_files().map_err(|e| failed("list files", e))?;
        let of_family = live.into_iter().filter(|file| file.column_family_name == family.name());
        Ok(of_family.filter_map(|file| Some(TableFile { bytes: file.size as u64, first: file.start_key?, last: file.end_key? })).collect())
    }
}

fn space_at(path: &Path) -> Result<Space, EngineError> {
    let stat = rustix::fs::statvfs(path).map_err(|e| EngineError { action: "read free space", cause: e.to_string() })?;
    Ok(Space { total: stat.f_blocks * stat.f_frsize, free: stat.f_bavail * stat.f_frsize })
}

fn failed(action: &'static str, error: rocksdb::Error) -> EngineError {
    EngineError { action, cause: error.to_string() }
}

impl Engine for RocksEngine {
    fn write(&self, ops: Vec<Op>, durability: Durability) -> Result<(), EngineError> {
        let families = Family::ALL.map(|family| self.family(family));
        let handle = |family: &Family| &families[*family as usize];
        let mut batch = WriteBatch::default();
        for op in &ops {
            match op {
                Op::Put { family, key, value } => batch.put_cf(handle(family), key, value),
                Op::Delete { family, key } => batch.delete_cf(handle(family), key),
                Op::DeleteRange { family, from, to } => batch.delete_range_cf(handle(family), from, to),
            }
        }
        let mut options = WriteOptions::default();
        options.set_sync(durability == Durability::Synced);
        // Read before the write: afterwards the number may include another thread's unsynced batch.
        let sequence = self.db.latest_sequence_number() + ops.len() as u64;
        self.db.write_opt(batch, &options).map_err(|e| failed("write", e))?;
        if durability == Durability::Synced && !ops.is_empty() {
            self.synced.write(sequence);
        }
        Ok(())
    }

    fn progress(&self) -> Option<Progress> {
        Some(Progress { database: self.identity.clone(), opened: self.recovered, synced: self.synced.read().unwrap_or(0) })
    }

    fn get(&self, family: Family, key: &[u8]) -> Result<Option<Vec<u8>>, EngineError> {
        self.db.get_cf(&self.family(family), key).map_err(|e| failed("get", e))
    }

    fn scan(&self, family: Family, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<(), EngineError> {
        let mut options = ReadOptions::default();
        options.set_iterate_upper_bound(to);
        let handle = self.family(family);
        for item in self.db.iterator_cf_opt(&handle, options, IteratorMode::From(from, Direction::Forward)) {
            let (key, value) = item.map_err(|e| failed("scan", e))?;
            if visit(&key, &value).is_break() {
                break;
            }
        }
        Ok(())
    }

    fn last(&self, family: Family, from: &[u8], to: &[u8]) -> Result<Option<Pair>, EngineError> {
        let mut options = ReadOptions::default();
        options.set_iterate_lower_bound(from);
        options.set_iterate_upper_bound(to);
        let handle = self.family(family);
        match self.db.iterator_cf_opt(&handle, options, IteratorMode::End).next() {
            None => Ok(None),
            Some(item) => item.map(|(key, value)| Some((key.into_vec(), value.into_vec()))).map_err(|e| failed("seek", e)),
        }
    }

    fn reclaim(&self, ranges: &[(Vec<u8>, Vec<u8>)]) -> Result<(), EngineError> {
        // Flushing every family makes the old log files obsolete, so they go as well.
        self.compact(&Family::ALL, ranges)
    }

    fn discard(&self, from: &[u8], to: &[u8]) -> Result<(), EngineError> {
        self.discard_range(from, to)
    }

    fn buffered_bytes(&self) -> u64 {
        let size = |family| self.db.property_int_value_cf(&self.family(family), rocksdb::properties::CUR_SIZE_ALL_MEM_TABLES);
        Family::ALL.into_iter().filter_map(|family| size(family).ok()?).sum()
    }

    fn flush_buffers(&self) -> Result<(), EngineError> {
        self.flush(&Family::ALL)
    }

    fn space(&self) -> Result<Space, EngineError> {
        space_at(&self.path)
    }
}

impl Drop for RocksEngine {
    fn drop(&mut self) {
        self.db.cancel_all_background_work(true);
    }
}
