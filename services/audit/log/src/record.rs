//! What a spool holds and sends: blocks of events, losses, and the end of a replica.

use std::fmt;

use bytes::{Buf, BufMut, Bytes};
use wheelhouse_base::Timestamp;

use crate::block::{Block, Times, read_time};

/// Events that are, or may be, missing from a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// Empty for [`Cause::Bucket`] and [`Cause::Copy`].
    pub replica: String,
    pub cause: Cause,
    /// 0 if the loss may reach back to the log's start. For [`Cause::Bucket`], both times are when the leader noticed it.
    pub since: Timestamp,
    pub until: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The process was killed, or the machine lost power.
    Crash,
    /// The replica or its disk is gone, and its spool was not retired.
    Gone,
    Damaged,
    Dropped {
        events: u64,
    },
    /// The bucket has lost objects.
    Bucket,
    /// The log continues in a bucket that may be an earlier copy.
    Copy,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Record {
    Block(Block),
    Loss(Cause, Times),
    /// The replica has nothing more to send.
    Retired,
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Crash => f.write_str("the replica stopped without closing its audit spool; its last events may be missing"),
            Self::Gone => f.write_str("the replica or its disk is gone; events that it had not uploaded are missing"),
            Self::Damaged => f.write_str("a file of the replica's audit spool is damaged; its events are missing"),
            Self::Dropped { events } => write!(f, "the replica's audit spool had no room; events dropped: {events}"),
            Self::Bucket => f.write_str("the bucket has lost a part of this log; earlier events are missing"),
            Self::Copy => f.write_str("the service was recovered or put back, or its archive moved; the last events before that may be missing"),
        }
    }
}

impl Record {
    /// About what it takes in memory.
    pub(crate) fn bytes(&self) -> usize {
        size_of::<Self>() + if let Self::Block(block) = self { block.compressed.len() } else { 0 }
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Block(block) => {
                out.put_u8(1);
                block.encode(out);
            }
            Self::Loss(cause, times) => {
                let (code, events) = match *cause {
                    Cause::Crash => (1, 0),
                    Cause::Gone => (2, 0),
                    Cause::Damaged => (3, 0),
                    Cause::Dropped { events } => (4, events),
                    Cause::Bucket | Cause::Copy => (5, 0),
                };
                out.extend_from_slice(&[2, code]);
                out.put_u64(events);
                out.put_i64(times.earliest.as_micros());
                out.put_i64(times.latest.as_micros());
            }
            Self::Retired => out.put_u8(3),
        }
    }

    pub(crate) fn decode(body: &mut Bytes) -> Option<Self> {
        match body.try_get_u8().ok()? {
            1 => Block::decode(body).map(Self::Block),
            2 => {
                let cause = match (body.try_get_u8().ok()?, body.try_get_u64().ok()?) {
                    (1, _) => Cause::Crash,
                    (2, _) => Cause::Gone,
                    (3, _) => Cause::Damaged,
                    (4, events) => Cause::Dropped { events },
                    (5, _) => Cause::Bucket,
                    _ => return None,
                };
                Some(Self::Loss(cause, Times { earliest: read_time(body)?, latest: read_time(body)? }))
            }
            3 => Some(Self::Retired),
            _ => None,
        }
    }
}
