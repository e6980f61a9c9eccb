//! Reads the newest state from an etcd snapshot, or from a copy of etcd's `member/snap/db`.

use std::collections::BTreeMap;

use aws_lc_rs::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use bytes::{Buf, Bytes};
use prost::Message;
use wheelhouse_base::Revision;

use crate::bolt::{Database, DatabaseError};
use crate::schema::Record;

/// A database consists of whole sectors, so its length shows whether a checksum follows. etcdutl uses the same rule.
const SECTOR_BYTES: usize = 512;
/// A revision, `_` and a sub-revision. A tombstone's key has a `t` after them.
const POSITION_BYTES: usize = 17;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    #[error(transparent)]
    Database(#[from] DatabaseError),
    #[error("the file is damaged or truncated: its checksum does not match")]
    Checksum,
    #[error("the file is a bbolt database, but not etcd's")]
    NotEtcd,
    #[error("the file is damaged: the record after revision {0} cannot be decoded")]
    Record(Revision),
}

/// What etcd would serve from a file.
#[derive(Debug)]
pub struct Contents {
    pub revision: Revision,
    /// The live keys. Their leases are not read.
    pub records: BTreeMap<Bytes, Bytes>,
    /// False for a copy of a database, in which damage to a value can go unnoticed.
    pub has_checksum: bool,
}

impl Contents {
    pub fn read(file: &Bytes) -> Result<Self, ReadError> {
        let database = Database::open(file.clone())?;
        let (pages, checksum) = file.split_at(file.len() - file.len() % SECTOR_BYTES);
        let has_checksum = !checksum.is_empty();
        if has_checksum && (checksum.len() != SHA256_OUTPUT_LEN || digest(&SHA256, pages).as_ref() != checksum) {
            return Err(ReadError::Checksum);
        }

        let mut contents = Self { revision: 0, records: BTreeMap::new(), has_checksum };
        for (position, value) in database.bucket("key")?.ok_or(ReadError::NotEtcd)? {
            contents.replay(&position, value).ok_or(ReadError::Record(contents.revision))?;
        }
        // A compaction removes tombstones, and the newest revision may have been one.
        let meta = database.bucket("meta")?.ok_or(ReadError::NotEtcd)?;
        let compactions = meta.into_iter().filter(|(key, _)| key.ends_with(b"CompactRev")).filter_map(|(_, mut value)| value.try_get_u64().ok());
        contents.revision = compactions.fold(contents.revision, Revision::max);
        Ok(contents)
    }

    fn replay(&mut self, position: &[u8], value: Bytes) -> Option<()> {
        let (mut position, mark) = position.split_at_checked(POSITION_BYTES)?;
        let record = Record::decode(value).ok()?;
        match mark {
            b"" => self.records.insert(record.key, record.value),
            b"t" => self.records.remove(&record.key),
            _ => return None,
        };
        self.revision = position.get_u64();
        Some(())
    }
}
