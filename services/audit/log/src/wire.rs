//! The batch that a spool sends to the leader, and the reply. They are not encrypted: the connection between hosts is.

use std::time::Duration;

use bytes::{Buf, BufMut, Bytes};
use wheelhouse_archive::read_all;

use crate::block::{push_string, read_string};
use crate::record::Record;

const FORMAT: u8 = 1;

/// Half a megabit a second. It matters only for a record that cannot be split, because batches shrink on a slower link.
const SLOW_LINK_BYTES_PER_SECOND: f64 = 65_536.0;

/// Beyond this size, waiting longer would only delay the discovery of a leader that hangs.
const MAX_RECORD_BYTES: usize = 1 << 20;

/// What a deadline must allow for sending a batch of this size.
pub fn transfer_time(bytes: usize) -> Duration {
    Duration::from_secs_f64(bytes.min(MAX_RECORD_BYTES) as f64 / SLOW_LINK_BYTES_PER_SECOND)
}

#[derive(Debug, thiserror::Error)]
#[error("the batch of audit events is malformed, or from a newer build")]
pub struct MalformedBatch;

/// Without records, it only asks how far the stream is stored.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Batch {
    pub replica: String,
    pub stream: u64,
    /// A leader has reported the stream as stored up to this position.
    pub acknowledged: u64,
    /// The spool has no record between this position and the first of `records`.
    pub from: u64,
    pub cut_now: bool,
    pub has_more: bool,
    pub records: Vec<(u64, Record)>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Reply {
    /// The stream is in the bucket up to this position.
    pub stored: u64,
    /// The next batch starts here.
    pub received: u64,
    /// Why the leader's last upload failed.
    pub error: Option<String>,
}

impl Batch {
    pub(crate) fn encode(&self) -> Bytes {
        let mut out = vec![FORMAT];
        push_string(&mut out, &self.replica);
        for number in [self.stream, self.acknowledged, self.from] {
            out.put_u64(number);
        }
        out.put_u8(u8::from(self.cut_now) | (u8::from(self.has_more) << 1));
        for (position, record) in &self.records {
            out.put_u64(*position);
            record.encode(&mut out);
        }
        out.into()
    }

    pub(crate) fn decode(mut body: Bytes) -> Option<Self> {
        body.try_get_u8().ok().filter(|format| *format == FORMAT)?;
        let replica = read_string(&mut body)?;
        let (stream, acknowledged, from) = (body.try_get_u64().ok()?, body.try_get_u64().ok()?, body.try_get_u64().ok()?);
        let flags = body.try_get_u8().ok()?;
        let records = read_all(body, |body| Some((body.try_get_u64().ok()?, Record::decode(body)?)))?;
        Some(Self { replica, stream, acknowledged, from, cut_now: flags & 1 != 0, has_more: flags & 2 != 0, records })
    }
}

impl Reply {
    pub(crate) fn encode(&self) -> Bytes {
        let mut out = vec![FORMAT];
        out.put_u64(self.stored);
        out.put_u64(self.received);
        push_string(&mut out, self.error.as_deref().unwrap_or_default());
        out.into()
    }

    pub(crate) fn decode(mut body: Bytes) -> Option<Self> {
        body.try_get_u8().ok().filter(|format| *format == FORMAT)?;
        let (stored, received) = (body.try_get_u64().ok()?, body.try_get_u64().ok()?);
        Some(Self { stored, received, error: Some(read_string(&mut body)?).filter(|error| !error.is_empty()) })
    }
}
