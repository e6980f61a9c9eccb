//! Walks the records of a page in steps, so that a list never exists as a whole.

use std::sync::Arc;

use bytes::Bytes;
use wheelhouse_mvcc::KeyValue;
use wheelhouse_objects::repair;

use super::{Selected, next_key};
use crate::encode::{Form, Item};
use crate::request::Answer;

/// About how much is written at a time.
pub const PIECE_BYTES: usize = 64 * 1024;

/// A place among the records of a page.
#[derive(Clone, Default)]
pub struct Position {
    picked: usize,
    /// `None` at the start of the range.
    key: Option<Bytes>,
}

/// Room for the item that fills a piece, so that the buffer rarely has to grow.
const SLACK_BYTES: usize = 16 * 1024;

/// A buffer for [`Selected::fill`].
pub fn new_piece() -> Vec<u8> {
    Vec::with_capacity(PIECE_BYTES + SLACK_BYTES)
}

/// Releases the unused part of a buffer that is mostly empty. Only a piece's length is charged to the memory budget.
pub fn trimmed(piece: Vec<u8>) -> Vec<u8> {
    if piece.capacity() - piece.len() > SLACK_BYTES { piece.as_slice().to_vec() } else { piece }
}

impl Selected {
    /// Calls `push` for the records from `position` on, until `out` is a full piece. Returns true when no record is left.
    pub fn fill(&self, position: &mut Position, out: &mut Vec<u8>, mut push: impl FnMut(&mut Vec<u8>, &KeyValue)) -> bool {
        self.walk(position, |record| {
            push(out, record);
            out.len() >= PIECE_BYTES
        })
    }

    /// Visits the records from `position` on, until `is_enough` returns true. Returns true when no record is left.
    pub fn walk(&self, position: &mut Position, mut is_enough: impl FnMut(&Arc<KeyValue>) -> bool) -> bool {
        match self {
            Self::Picked(picked) => {
                let last = picked[position.picked..].iter().position(is_enough);
                position.picked = last.map_or(picked.len(), |last| position.picked + last + 1);
                position.picked == picked.len()
            }
            Self::Range { records, start, end, selection } => {
                let start = position.key.take().unwrap_or_else(|| start.clone());
                let last = records.range(&start, end).find(|record| selection.matches_record(record) && is_enough(record));
                position.key = Some(last.map_or_else(|| end.clone(), |last| next_key(&last.key)));
                last.is_none()
            }
        }
    }

    /// Whether the stored values take at least `bytes`, with those that a selector has yet to reject.
    pub fn may_reach(&self, bytes: usize) -> bool {
        let mut sum = 0;
        let reaches = |length: usize| {
            sum += length;
            sum >= bytes
        };
        match self {
            Self::Picked(picked) => picked.iter().map(|record| record.value.len()).any(reaches),
            Self::Range { records, start, end, .. } => records.lengths(start, end).any(reaches),
        }
    }

    /// Whether each walk evaluates a selector.
    pub fn is_filtered(&self) -> bool {
        matches!(self, Self::Range { selection, .. } if !selection.is_everything())
    }
}

/// Encodes one record of a list. A record that cannot be repaired is logged and skipped, so that it does not fail the list.
pub fn encode_or_skip<T>(form: &Form, kv: &KeyValue, encode: impl FnOnce(Item<'_>) -> Answer<T>) -> Option<T> {
    let encoded = if form.verified.is_intact(&form.resource, kv) {
        encode(Item { revision: kv.mod_revision, value: &kv.value })
    } else {
        repair::readable(&form.resource, &kv.value).and_then(|repaired| encode(Item { revision: kv.mod_revision, value: &repaired.value }))
    };
    if let Err(status) = &encoded {
        tracing::error!(key = %String::from_utf8_lossy(&kv.key), error = %status, "omitted an unreadable stored object from a list");
    }
    encoded.ok()
}
