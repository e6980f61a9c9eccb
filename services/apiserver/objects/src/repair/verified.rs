//! Remembers which records passed [`check()`], so that repeated reads only copy or transcode them.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, Hasher, RandomState};
use std::num::NonZeroU32;

use bytes::Bytes;
use parking_lot::Mutex;
use wheelhouse_access::Answer;
use wheelhouse_mvcc::KeyValue;

use super::{check, repair};
use crate::resource::Resource;

/// Size at which the table starts over. It then takes 3.4 MB.
const MAX_VERIFIED: usize = 220_000;

/// The intact records of one cluster. Those that were listed in protobuf also have their size as an item of such a list.
#[derive(Default)]
pub struct Verified {
    records: Mutex<HashMap<RecordId, Option<NonZeroU32>, ById>>,
    hasher: RandomState,
}

/// Identifies a record of a resource by a keyed hash of 64 bits. Two halves, because a `u64` would pad each entry from 12 bytes to 16.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct RecordId(u32, u32);

/// The hasher of a table whose key is a [`RecordId`].
pub type ById = BuildHasherDefault<Prehashed>;

impl Verified {
    /// Like [`readable`](super::readable), but checks an intact record only once.
    pub fn readable(&self, resource: &Resource, record: &KeyValue) -> Answer<Bytes> {
        if self.is_intact(resource, record) { Ok(record.value.clone()) } else { Ok(repair(resource, &record.value)?.value) }
    }

    /// Whether a record passes [`check()`]. An intact record is checked only once.
    pub fn is_intact(&self, resource: &Resource, record: &KeyValue) -> bool {
        let id = self.id(resource, record);
        if self.records.lock().contains_key(&id) {
            return true;
        }
        let is_intact = check(resource, &record.value).is_ok();
        if is_intact {
            self.insert(id, None);
        }
        is_intact
    }

    /// The size that [`Verified::note_transcoded`] recorded.
    pub fn protobuf_len(&self, id: RecordId) -> Option<usize> {
        let len = (*self.records.lock().get(&id)?)?;
        Some(len.get() as usize)
    }

    /// Records that the whole record was transcoded to a list item of `len` bytes, which proves it intact. Returns whether that was known.
    pub fn note_transcoded(&self, id: RecordId, len: usize) -> bool {
        self.insert(id, u32::try_from(len).ok().and_then(NonZeroU32::new)).is_some()
    }

    /// Returns the size that the entry had.
    fn insert(&self, id: RecordId, len: Option<NonZeroU32>) -> Option<NonZeroU32> {
        let mut records = self.records.lock();
        if records.len() >= MAX_VERIFIED {
            records.clear();
        }
        records.insert(id, len).flatten()
    }

    /// The key counts because a restore writes many objects in one revision.
    pub fn id(&self, resource: &Resource, record: &KeyValue) -> RecordId {
        self.hasher.hash_one(([resource.index as u64, record.mod_revision, record.value.len() as u64], &record.key)).into()
    }
}

impl From<u64> for RecordId {
    fn from(hash: u64) -> Self {
        Self((hash >> 32) as u32, hash as u32)
    }
}

/// Passes a [`RecordId`] through, which is a hash already.
#[derive(Default)]
pub struct Prehashed(u64);

impl Hasher for Prehashed {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        self.0 = bytes.iter().fold(self.0, |hash, byte| hash << 8 | u64::from(*byte));
    }

    fn write_u32(&mut self, half: u32) {
        self.0 = self.0 << 32 | u64::from(half);
    }
}
