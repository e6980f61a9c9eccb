//! Consecutive batches of the history, compressed. This encoding never leaves the process.
//!
//! The pack's own bytes have only the records that the batches both write and replace. The first and the last
//! record of a key stay entries, because other batches or the live state share them.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use wheelhouse_base::Revision;

use super::wire::{Reader, Writer};
use super::{CodecError, delta, record};
use crate::entry::{Entry, LARGE_BYTES};
use crate::event::{Batch, Event, EventKind, KeyValue};
use crate::memory::batch_bytes;

/// An unpacked pack also keeps its compressed bytes, so they must be much smaller.
const MIN_RATIO: usize = 2;

#[derive(Debug)]
pub(crate) struct Pack {
    pub(crate) revisions: RangeInclusive<Revision>,
    /// What the batches count for in [`MemoryUse::history`](crate::MemoryUse::history).
    pub(crate) bytes: u64,
    /// In key order. An event names its key by an index into this.
    keys: Box<[Ends]>,
    events: Box<[u8]>,
}

/// The records of a key's first and last event.
#[derive(Debug)]
struct Ends {
    before: Option<Entry>,
    last: Entry,
}

impl Pack {
    /// `None` if the batches do not compress well. `share` gives the entry of a record that others may hold, and the bytes that it saves.
    pub(crate) fn of(batches: &[&Arc<Batch>], share: impl Fn(&Arc<KeyValue>) -> (Entry, usize)) -> Option<Self> {
        let revisions = batches.first()?.revision..=batches.last()?.revision;
        let mut ends = BTreeMap::new();
        for event in batches.iter().flat_map(|batch| &batch.events) {
            ends.entry(&event.kv.key[..]).or_insert((event, event)).1 = event;
        }
        let lasts: Vec<&Arc<KeyValue>> = ends.values().map(|(_, last)| &last.kv).collect();
        let mut saved = 0;
        let mut entry = |record| {
            let (entry, bytes) = share(record);
            saved += bytes;
            entry
        };
        let keys = ends.values().map(|(first, last)| Ends { before: first.prev.as_ref().map(&mut entry), last: entry(&last.kv) }).collect();

        let mut plain = Vec::new();
        let mut w = Writer(&mut plain);
        for batch in batches {
            w.len(batch.events.len());
            for event in &batch.events {
                let index = lasts.partition_point(|last| last.key < event.kv.key);
                let is_last = Arc::ptr_eq(&event.kv, lasts[index]);
                w.unsigned(index as u64);
                w.flag(event.kind == EventKind::Put);
                w.flag(is_last);
                if !is_last {
                    saved += write_replaced(&mut w, &event.kv, lasts[index]);
                }
            }
        }
        let events = lz4_flex::block::compress_prepend_size(&plain);
        let bytes = batches.iter().map(|batch| batch_bytes(batch)).sum();
        // Copied, because shrinking a buffer may not free its spare capacity.
        (events.len() * MIN_RATIO <= plain.len() + saved).then(|| Self { revisions, bytes, keys, events: events.as_slice().into() })
    }

    /// The keys that the batches change.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &Bytes> {
        self.keys.iter().map(|ends| ends.last.key())
    }

    /// The last record of `key` in these batches.
    pub(crate) fn last_of(&self, key: &Bytes) -> Option<&Entry> {
        self.keys.binary_search_by(|ends| ends.last.key().cmp(key)).ok().map(|index| &self.keys[index].last)
    }

    pub(crate) fn unpack(&self) -> Box<[Arc<Batch>]> {
        let plain = lz4_flex::block::decompress_size_prepended(&self.events).expect("this process compressed it");
        let mut r = Reader(&plain);
        let mut current: Vec<_> = self.keys.iter().map(|ends| ends.before.as_ref().map(Entry::load)).collect();
        let lasts: Vec<_> = self.keys.iter().map(|ends| ends.last.load()).collect();
        let batches = self.revisions.clone().map(|revision| {
            let events = (0..r.len()?).map(|_| read_event(&mut r, &lasts, &mut current)).collect::<Result<_, CodecError>>()?;
            Ok(Arc::new(Batch { revision, events }))
        });
        batches.collect::<Result<_, CodecError>>().expect("this process encoded it")
    }
}

/// Appends a record that the same pack replaces. Returns the bytes that a delta from the key's `last` record saves.
fn write_replaced(w: &mut Writer<'_>, kv: &KeyValue, last: &KeyValue) -> usize {
    let is_delta = kv.value.len() >= LARGE_BYTES && last.value.len() >= LARGE_BYTES;
    w.flag(is_delta);
    if !is_delta {
        record::write(w, kv);
        return 0;
    }
    let start = w.0.len();
    record::write(w, &KeyValue { key: Bytes::new(), value: Bytes::new(), ..*kv });
    delta::write(w, &kv.value, &last.value);
    kv.value.len().saturating_sub(w.0.len() - start)
}

fn read_replaced(r: &mut Reader<'_>, last: &KeyValue) -> Result<KeyValue, CodecError> {
    let is_delta = r.flag("form of value")?;
    let mut kv = KeyValue { key: last.key.clone(), ..record::read(r)? };
    if is_delta {
        kv.value = delta::read(r, &last.value)?.into();
    }
    Ok(kv)
}

/// `current` has each key's record before the event.
fn read_event(r: &mut Reader<'_>, lasts: &[Arc<KeyValue>], current: &mut [Option<Arc<KeyValue>>]) -> Result<Event, CodecError> {
    let index = r.unsigned()? as usize;
    let kind = if r.flag("kind of event")? { EventKind::Put } else { EventKind::Delete };
    let kv = if r.flag("place of record")? { lasts[index].clone() } else { Arc::new(read_replaced(r, &lasts[index])?) };
    let prev = std::mem::replace(&mut current[index], (kind == EventKind::Put).then(|| kv.clone()));
    Ok(Event { kind, kv, prev })
}
