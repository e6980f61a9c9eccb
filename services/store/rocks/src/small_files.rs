//! Which table files are worth merging.
//!
//! Deleting a group may flush a family, so a deletion can leave a small file with whatever the neighbours wrote meanwhile. Their keys only grow
//! (log indexes, revisions), so these files never overlap and RocksDB never merges them: without this they would pile up by a few per deleted
//! cluster for as long as the host lives.

/// A file below this is small. Merged files grow up to it and are then left alone, so a byte is rewritten a few times at most.
const SMALL_BYTES: u64 = 8 << 20;

/// So many small files side by side are merged into one. Fewer would rewrite more often, more would hold more files open.
const MERGE_AT: usize = 8;

/// One table file of a family.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableFile {
    pub bytes: u64,
    /// Its smallest key.
    pub first: Vec<u8>,
    /// Its largest key.
    pub last: Vec<u8>,
}

/// Key ranges, both ends inclusive, whose files are to be merged. `files` are one family's, in any order.
pub fn runs(mut files: Vec<TableFile>) -> Vec<(Vec<u8>, Vec<u8>)> {
    files.sort_by(|a, b| a.first.cmp(&b.first));
    let side_by_side = files.split(|file| file.bytes >= SMALL_BYTES);
    side_by_side
        .filter(|run| run.len() >= MERGE_AT)
        .filter_map(|run| Some((run.first()?.first.clone(), run.iter().map(|file| &file.last).max()?.clone())))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(key: u8, bytes: u64) -> TableFile {
        TableFile { bytes, first: vec![key, 0], last: vec![key, 9] }
    }

    #[test]
    fn eight_small_files_side_by_side_are_merged() {
        assert_eq!(runs((0..7).map(|key| file(key, 1)).collect()), []);
        assert_eq!(runs((0..8).rev().map(|key| file(key, 1)).collect()), [(vec![0, 0], vec![7, 9])]);
    }

    #[test]
    fn a_large_file_ends_a_run() {
        let large = |key| file(key, SMALL_BYTES);
        let files = (0..7).map(|key| file(key, 1)).chain([large(7)]).chain((8..16).map(|key| file(key, SMALL_BYTES - 1))).chain([large(16)]);
        assert_eq!(runs(files.collect()), [(vec![8, 0], vec![15, 9])]);
    }

    #[test]
    fn the_range_ends_at_the_largest_key_of_any() {
        let mut files: Vec<_> = (0..8).map(|key| file(key, 1)).collect();
        files[2].last = vec![200];
        assert_eq!(runs(files), [(vec![0, 0], vec![200])]);
    }
}
