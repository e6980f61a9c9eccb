//! The bodies of segments, parts and indexes. Records use the store's own encoding; a deleted key is a record of version 0.
//!
//! ```text
//! part:    record…                                       record: length (u32), bytes
//! segment: (revision, time, digest, count, record…)…
//! index:   digest, first key of each part…
//! ```

use aws_lc_rs::digest::{Context, SHA256};
use bytes::{Buf, BufMut, Bytes};
use wheelhouse_base::{Point, Timestamp};
use wheelhouse_mvcc::codec::{decode_record, encode_record};
use wheelhouse_mvcc::{Batch, EventKind, KeyValue};

/// The sum of the hashes of a state's records, modulo 2^128. A change subtracts the old record and adds the new one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Digest(u128);

impl Digest {
    pub(crate) fn add(&mut self, record: &KeyValue) {
        self.0 = self.0.wrapping_add(hash(record));
    }

    pub(crate) fn apply(&mut self, batch: &Batch) {
        for event in &batch.events {
            self.0 = self.0.wrapping_sub(event.prev.as_deref().map_or(0, hash));
            if event.kind == EventKind::Put {
                self.add(&event.kv);
            }
        }
    }
}

fn hash(record: &KeyValue) -> u128 {
    let mut hash = Context::new(&SHA256);
    for number in [record.mod_revision, record.key.len() as u64] {
        hash.update(&number.to_be_bytes());
    }
    hash.update(&record.key);
    hash.update(&record.value);
    u128::from_be_bytes(*hash.finish().as_ref().first_chunk().expect("SHA-256 has 32 bytes"))
}

/// One revision of a segment.
pub(crate) struct Entry {
    pub point: Point,
    /// Of the state after it.
    pub digest: Digest,
    pub records: Vec<KeyValue>,
}

pub(crate) struct Index {
    pub digest: Digest,
    pub first_keys: Vec<Bytes>,
}

pub(crate) fn push_record(out: &mut Vec<u8>, record: &KeyValue) {
    push_sized(out, |out| encode_record(record, out));
}

pub(crate) fn push_entry(out: &mut Vec<u8>, batch: &Batch, time: Timestamp, digest: Digest) {
    out.put_u64(batch.revision);
    out.put_i64(time.as_micros());
    out.put_u128(digest.0);
    out.put_u64(batch.events.len() as u64);
    batch.events.iter().for_each(|event| push_record(out, &event.kv));
}

pub(crate) fn encode_index(index: &Index) -> Vec<u8> {
    let mut out = index.digest.0.to_be_bytes().to_vec();
    index.first_keys.iter().for_each(|key| push_sized(&mut out, |out| out.extend_from_slice(key)));
    out
}

pub(crate) fn decode_part(body: Bytes) -> Option<Vec<KeyValue>> {
    read_all(body, read_record)
}

pub(crate) fn decode_segment(body: Bytes) -> Option<Vec<Entry>> {
    read_all(body, |body| {
        let point = Point { revision: body.try_get_u64().ok()?, time: Timestamp::from_micros(body.try_get_i64().ok()?) };
        let digest = Digest(body.try_get_u128().ok()?);
        let records = (0..body.try_get_u64().ok()?).map(|_| read_record(body)).collect::<Option<_>>()?;
        Some(Entry { point, digest, records })
    })
}

pub(crate) fn decode_index(mut body: Bytes) -> Option<Index> {
    Some(Index { digest: Digest(body.try_get_u128().ok()?), first_keys: read_all(body, read_sized)? })
}

/// Appends a length (u32), then what `push` appends.
pub fn push_sized(out: &mut Vec<u8>, push: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len() + 4;
    out.put_u32(0);
    push(out);
    let length = u32::try_from(out.len() - start).expect("a record is at most 1.5 MiB");
    out[start - 4..start].copy_from_slice(&length.to_be_bytes());
}

/// Reverses [`push_sized`].
pub fn read_sized(body: &mut Bytes) -> Option<Bytes> {
    let length = usize::try_from(body.try_get_u32().ok()?).ok()?;
    (length <= body.len()).then(|| body.split_to(length))
}

fn read_record(body: &mut Bytes) -> Option<KeyValue> {
    decode_record(&read_sized(body)?).ok()
}

/// Calls `read` until the body is used up.
pub fn read_all<T>(mut body: Bytes, mut read: impl FnMut(&mut Bytes) -> Option<T>) -> Option<Vec<T>> {
    std::iter::from_fn(|| body.has_remaining().then(|| read(&mut body))).collect()
}
