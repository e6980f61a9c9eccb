//! Frees the space of a deleted group, at a cost that follows the group's size.
//!
//! Every flushed file spans all active groups, so compacting one group's range can rewrite its whole column family. That is done only where the
//! group is a large share of the family. Elsewhere the files that hold nothing else are unlinked, and the remainder waits for RocksDB's own
//! compactions, which count the bytes under a range tombstone. The remainder is sealed, and the host destroys its key.

use rocksdb::Range;

use super::{RocksEngine, failed};
use crate::engine::{Durability, Engine, EngineError, Family, Op};

/// Bytes of other groups that may be rewritten for each byte that is freed.
const REWRITTEN_PER_FREED: u64 = 4;

/// A family this small is always compacted. Four families that are each flushed and compacted twice write 6 MiB.
const SMALL_FAMILY_BYTES: u64 = 512 << 10;

impl RocksEngine {
    /// The range must be deleted already, and nothing may write to it meanwhile.
    pub(super) fn discard_range(&self, from: &[u8], to: &[u8]) -> Result<(), EngineError> {
        let mut compacted = Vec::new();
        for family in Family::ALL {
            let freed = self.db.get_approximate_sizes_cf(&self.family(family), &[Range::new(from, to)]).into_iter().sum();
            if is_worth_compacting(freed, self.family_bytes(family)?) {
                compacted.push(family);
            } else if freed > 0 && family != Family::Meta {
                // Meta keeps its tombstone in any case, so that no crash brings the group back.
                self.unlink_files(family, from, to)?;
            }
        }
        self.compact(&compacted, &[(from.to_vec(), to.to_vec())])
    }

    /// Table files and memtables.
    fn family_bytes(&self, family: Family) -> Result<u64, EngineError> {
        let size = |name| self.db.property_int_value_cf(&self.family(family), name).map_err(|e| failed("measure a family", e));
        let files = size(rocksdb::properties::LIVE_SST_FILES_SIZE)?;
        let memtables = size(rocksdb::properties::CUR_SIZE_ALL_MEM_TABLES)?;
        Ok(files.unwrap_or(0) + memtables.unwrap_or(0))
    }

    fn unlink_files(&self, family: Family, from: &[u8], to: &[u8]) -> Result<(), EngineError> {
        // RocksDB includes `to`, which is not a key: it is no longer than a group's prefix, and every key is longer than its prefix.
        self.db.delete_file_in_range_cf(&self.family(family), from, to).map_err(|e| failed("delete files", e))?;
        // An unlinked file may have held the tombstone, which also covers older keys in files that neighbours share.
        self.write(vec![Op::DeleteRange { family, from: from.to_vec(), to: to.to_vec() }], Durability::Synced)
    }
}

fn is_worth_compacting(freed: u64, family: u64) -> bool {
    family.saturating_sub(freed) <= SMALL_FAMILY_BYTES + REWRITTEN_PER_FREED * freed
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_family_is_compacted_if_it_is_small_or_a_fifth_of_it_is_freed() {
        const MIB: u64 = 1 << 20;
        let cases = [(0, MIB / 2), (0, MIB), (200 * MIB, 1000 * MIB), (190 * MIB, 1000 * MIB), (2 * MIB, MIB)];
        assert_eq!(cases.map(|(freed, family)| is_worth_compacting(freed, family)), [true, false, true, false, true]);
    }
}
