//! Audit logs: takes JSON lines on each replica, numbers them without holes, stores them in the archive's bucket, and searches them.
//!
//! ```text
//! append ─▶ Spool (a replica's disk) ─▶ Link ─▶ Sequencer (the leader) ─▶ Log (the bucket) ─▶ Reader
//!                ▲─────────── "stored up to this position" ──────┘
//! ```
//!
//! - **A spool keeps a record until it is in the bucket.** The leader holds records only in memory, and may drop them at any time.
//! - **Segments form a chain.** Each names its successor, which is created only if it is absent. Of two leaders one wins, and the other reads
//!   the winner's segment. A segment notes how far each spool's *stream* is stored, so a resent record is stored once.
//! - **The leader confirms its term before and after it creates a segment.** After a long pause, a deposed leader can create a segment that a
//!   merge has deleted. It then acknowledges nothing, and readers prefer the merged object.
//! - **A listing may lag, by less than 30 minutes.** Readers and leaders follow the chain from the last listed segment. Merged segments are
//!   deleted only after that time, and the newest segment never.
//! - **No loss is silent.** A [`Loss`] becomes an event, and a reader reports [`Missing`] sequences. A replica that no segment has noted is
//!   found by the leader that saw it, or by its missing number. So it is lost silently only if that leader goes too, and no numbers around it are
//!   known: before a log's first segment or a restore, or while no newer replica has joined.
//! - **An event is compressed once**, in a *block*, which the leader and merges copy. The sequence annotation is added when it is read.
//!
//! # Formats
//!
//! Integers are big-endian, times are microseconds (i64), and `[x]` is a length (u32) followed by x. Numbers in names have 20 digits.
//! Spool records and objects are encrypted in the archive's envelope, bound to their names.
//!
//! ```text
//! block    count (u32), length (u32), earliest, latest, marks (u128), [LZ4 of (time, [line])…, with a fixed dictionary]
//! record   1, block | 2, cause (u8), events (u64), since, until | 3 (the replica is retired)
//!
//! <spool>/open-<time>                           empty; exists while events may be in memory or not synced
//!         <stream>-<number>-<acknowledged>      [encrypted record]…      a record's position is number << 32 | the offset of its end
//!
//! batch    1, [replica], stream, acknowledged, from, flags (u8: 1 cut now, 2 more is waiting), (position, record)…
//! reply    1, stored, received, [error]
//!
//! wheelhouse/1/audit/<log>/new/<sequence>-<number>-<earliest>-<latest>      a segment; the times are those of its predecessor
//!                          merged/<sequence>-<number>-<sequence>-<number>-<earliest>-<latest>-<stored>      from one segment up to another
//!                          record/<name>                                    anything small, such as a destination's position
//!                          record/<name>_<tag>/<time>                       its later values, if the store refuses to replace it
//! segment  1, first sequence, the leader's own stream and position, [(stream, position, latest, ended (u8), [replica])…], block…
//! ```
//!
//! A block's *marks* are a Bloom filter of the values that searches ask for. The first segment is `1-0-0-0`.
//!
//! # When the bucket loses objects
//!
//! A leader notices it when a spool has an acknowledgement for more than the log has, or when the last segment is missing or corrupt. It records a
//! loss. If it no longer knows the last sequence, it continues at the time in microseconds, because receivers drop sequences that they have seen.
//! A new leader also compares the log with [`Leader::known_head`] before its first segment.
//!
//! A recovery, or a change of the archive's location, may continue on an earlier copy, with no spool
//! that knows better. Both raise the bucket's *sequence floor* to the time, and every log skips to it.
//! So does a log whose replicas have all started from copies of their disks ([`Leader::copied_at`]).

mod block;
mod catalog;
mod closing;
mod log;
mod named_records;
mod query;
mod reader;
mod record;
mod segment;
mod sequencer;
mod spool;
mod upkeep;
mod wire;

#[cfg(test)]
mod simulation;

use std::sync::Arc;
use std::time::Duration;

use wheelhouse_base::Timestamp;

pub use log::{InvalidLogId, Log, LogId};
pub use query::Query;
pub use reader::{Limit, Missing, Older, Page, Reader, Stored};
pub use record::{Cause, Loss};
pub use sequencer::{Lead, Leader, NotLeader, Sequencer};
pub use spool::{ACCOUNT_SPOOL_BYTES, CLUSTER_SPOOL_BYTES, Disk, Folder, Link, Spool, SpoolError, SpoolParts, SpoolStatus};
pub use upkeep::Kept;
pub use wire::{MalformedBatch, transfer_time};

/// Returns the archive keys, of which the first encrypts. It is called at each use, so a rotation takes effect at once.
pub type Keys = Arc<dyn Fn() -> Vec<[u8; 32]> + Send + Sync>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    pub time: Timestamp,
    /// A JSON object as `serde_json` writes it: searches rely on its escapes, and on the absence of blanks.
    pub line: Vec<u8>,
}

#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// The leader collects records for this long before it creates a segment.
    pub cut_after: Duration,
    pub send_every: Duration,
    /// A spool or sequencer ends its task when it was not used for one to two of these periods.
    pub rest_after: Duration,
    /// A replica that is no longer a member may be silent for this long before its events count as lost.
    pub handover_grace: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            cut_after: Duration::from_secs(5),
            send_every: Duration::from_secs(1),
            // As long as a request may run, so that the spool is still open when the request's event arrives.
            rest_after: Duration::from_secs(60),
            handover_grace: Duration::from_secs(10),
        }
    }
}
