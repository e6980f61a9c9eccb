//! Consecutive batches of the history, compressed. This encoding never leaves the process.
//!
//! Only the records that the batches both write and replace are compressed. The first and the last
//! record of a key stay whole, because other batches or the live state share them.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use wheelhouse_base::Revision;

use super::wire::{Reader, Writer};
use super::{CodecError, record};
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
    before: Option<Arc<KeyValue>>,
    last: Arc<KeyValue>,
}

impl Pack {
    /// `None` if the batches do not compress well.
    pub(crate) fn of(batches: &[&Arc<Batch>]) -> Option<Self> {
        let revisions = batches.first()?.revision..=batches.last()?.revision;
        let mut ends = BTreeMap::new();
        for event in batches.iter().flat_map(|batch| &batch.events) {
            ends.entry(&event.kv.key[..]).or_insert((event, event)).1 = event;
        }
        let keys: Box<[Ends]> = ends.into_values().map(|(first, last)| Ends { before: first.prev.clone(), last: last.kv.clone() }).collect();

        let mut plain = Vec::new();
        let mut w = Writer(&mut plain);
        for batch in batches {
            w.len(batch.events.len());
            for event in &batch.events {
                let index = keys.partition_point(|ends| ends.last.key < event.kv.key);
                let is_last = Arc::ptr_eq(&event.kv, &keys[index].last);
                w.unsigned(index as u64);
                w.flag(event.kind == EventKind::Put);
                w.flag(is_last);
                if !is_last {
                    record::write(&mut w, &event.kv);
                }
            }
        }
        let events = lz4_flex::block::compress_prepend_size(&plain);
        let bytes = batches.iter().map(|batch| batch_bytes(batch)).sum();
        // Copied, because shrinking a buffer may not free its spare capacity.
        (events.len() * MIN_RATIO <= plain.len()).then(|| Self { revisions, bytes, keys, events: events.as_slice().into() })
    }

    /// The keys that the batches change.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &Bytes> {
        self.keys.iter().map(|ends| &ends.last.key)
    }

    pub(crate) fn unpack(&self) -> Box<[Arc<Batch>]> {
        let plain = lz4_flex::block::decompress_size_prepended(&self.events).expect("this process compressed it");
        let mut r = Reader(&plain);
        let mut current: Vec<_> = self.keys.iter().map(|ends| ends.before.clone()).collect();
        let batches = self.revisions.clone().map(|revision| {
            let events = (0..r.len()?).map(|_| self.read_event(&mut r, &mut current)).collect::<Result<_, CodecError>>()?;
            Ok(Arc::new(Batch { revision, events }))
        });
        batches.collect::<Result<_, CodecError>>().expect("this process encoded it")
    }

    /// `current` has each key's record before the event.
    fn read_event(&self, r: &mut Reader<'_>, current: &mut [Option<Arc<KeyValue>>]) -> Result<Event, CodecError> {
        let index = r.unsigned()? as usize;
        let last = &self.keys[index].last;
        let kind = if r.flag("kind of event")? { EventKind::Put } else { EventKind::Delete };
        let kv = if r.flag("place of record")? { last.clone() } else { Arc::new(KeyValue { key: last.key.clone(), ..record::read(r)? }) };
        let prev = std::mem::replace(&mut current[index], (kind == EventKind::Put).then(|| kv.clone()));
        Ok(Event { kind, kv, prev })
    }
}
