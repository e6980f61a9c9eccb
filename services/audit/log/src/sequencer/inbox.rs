//! What the leader has received and not yet stored, and when it is due. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::Instant;
use wheelhouse_base::Timestamp;

use super::plan::{Incoming, Input};
use crate::Timing;
use crate::block::Block;
use crate::log::Tail;
use crate::wire::{Batch, Reply};

/// A segment is cut early at this size.
const SEGMENT_BYTES: usize = 4 << 20;

/// Beyond this, records stay in their spools.
const MAX_BYTES: usize = 2 * SEGMENT_BYTES;

/// A spool that had more to send counts as behind for this long.
const BEHIND_FOR: Duration = Duration::from_secs(10);

/// A spool that is being emptied counts as such for this long after a batch. The next may take that long on a slow link.
const DRAINING_FOR: Duration = Duration::from_secs(30);

/// Events of the leader's own.
struct Append {
    number: u64,
    blocks: Vec<Block>,
    is_attempted: bool,
    stored: oneshot::Sender<()>,
}

#[derive(Default)]
pub(super) struct Inbox {
    /// The end of the log, and the term in which this replica confirmed it.
    pub tail: Option<(u64, Tail)>,
    pub due: Option<Instant>,
    /// Why the last upload failed. Nothing is due early meanwhile.
    pub error: Option<String>,
    pub wants_check: bool,
    pub is_running: bool,
    pub uploading_since: Option<Instant>,
    /// The members that no segment may have noted yet. They can leave while the bucket is away.
    pub unnoted: BTreeSet<String>,
    incoming: BTreeMap<u64, Incoming>,
    bytes: usize,
    appends: Vec<Append>,
    appended: u64,
    /// The replicas with open streams that are not members, and since when they are silent.
    absent: BTreeMap<String, Instant>,
    behind_at: Option<Instant>,
    draining_at: Option<Instant>,
}

impl Inbox {
    pub(super) fn receive(&mut self, batch: Batch, timing: Timing, now: Instant) -> Reply {
        let stored = self.stored(batch.stream);
        let held = self.incoming.get(&batch.stream).and_then(|incoming| incoming.records.last()).map_or(0, |(position, _)| *position);
        let mut received = held.max(stored).max(batch.acknowledged);
        if let Some(since) = self.absent.get_mut(&batch.replica) {
            *since = now;
        }
        if batch.has_more {
            self.behind_at = Some(now);
        }
        if batch.cut_now {
            self.draining_at = Some(now);
        }
        // A batch that starts later continues one that another leader received.
        if batch.from <= received && self.bytes < MAX_BYTES {
            for (position, record) in batch.records {
                if position > received {
                    let start = || Incoming { replica: batch.replica.clone(), base: received, records: Vec::new() };
                    self.bytes += record.bytes();
                    self.incoming.entry(batch.stream).or_insert_with(start).records.push((position, record));
                    received = position;
                }
            }
        }
        if self.incoming.contains_key(&batch.stream) {
            // A leader's first segment notes the members, which a new log does not know at all.
            let is_urgent = batch.cut_now || self.bytes >= SEGMENT_BYTES || (self.tail.is_none() && self.uploading_since.is_none());
            self.schedule(if is_urgent { now } else { now + timing.cut_after });
        }
        Reply { stored, received, error: self.error.clone() }
    }

    pub(super) fn append(&mut self, blocks: Vec<Block>, now: Instant) -> oneshot::Receiver<()> {
        let (stored, receiver) = oneshot::channel();
        self.appended += 1;
        self.appends.push(Append { number: self.appended, blocks, is_attempted: false, stored });
        self.schedule(now);
        receiver
    }

    pub(super) fn schedule(&mut self, at: Instant) {
        self.due = Some(self.due.map_or(at, |due| if self.error.is_some() { due } else { due.min(at) }));
    }

    pub(super) fn has_backlog(&self, now: Instant) -> bool {
        let is_recent = |at: Instant| now < at + BEHIND_FOR;
        self.error.is_some() || self.behind_at.is_some_and(is_recent) || self.uploading_since.is_some_and(|since| !is_recent(since))
    }

    pub(super) fn is_catching_up(&self, now: Instant) -> bool {
        self.error.is_none() && (self.has_backlog(now) || self.draining_at.is_some_and(|at| now < at + DRAINING_FOR))
    }

    /// The tail, unless another leader may have continued it.
    pub(super) fn tail_in(&mut self, term: u64) -> Option<Tail> {
        if self.tail.take_if(|(confirmed, _)| *confirmed != term).is_some() {
            // The log remembers only the last leader's own appends, so these could be stored twice.
            self.appends.retain(|append| !append.is_attempted);
        }
        self.tail.as_ref().map(|(_, tail)| tail.clone())
    }

    /// Everything that is waiting. It stays here until it is [`Self::settled`].
    pub(super) fn input(&mut self, id: u64, members: Vec<String>, silent_since: Option<Instant>, now: Timestamp) -> Input {
        self.appends.retain(|append| !append.stored.is_closed());
        self.appends.iter_mut().for_each(|append| append.is_attempted = true);
        let own = self.appends.iter().map(|append| (append.number, append.blocks.clone())).collect();
        let gone = self.absent.iter().filter(|(replica, since)| Some(**since) <= silent_since && !members.contains(replica));
        let gone = gone.map(|(replica, _)| replica.clone()).collect();
        self.unnoted.extend(members);
        Input { incoming: self.incoming.clone(), id, own, gone, members: self.unnoted.clone(), now }
    }

    /// The last input is in the bucket, and this replica still leads.
    pub(super) fn settled(&mut self, term: u64, tail: Tail, members: &[String], timing: Timing, now: Instant) {
        let open = tail.progress.streams.iter().filter(|stream| !stream.ended && !members.is_empty() && !members.contains(&stream.replica));
        self.absent = open.map(|stream| (stream.replica.clone(), self.absent.get(&stream.replica).copied().unwrap_or(now))).collect();
        for stream in &tail.progress.streams {
            if let Some(incoming) = self.incoming.get_mut(&stream.id) {
                incoming.records.retain(|(position, _)| *position > stream.stored);
                incoming.base = incoming.base.max(stream.stored);
            }
        }
        self.incoming.retain(|_, incoming| !incoming.records.is_empty());
        self.bytes = self.incoming.values().flat_map(|incoming| &incoming.records).map(|(_, record)| record.bytes()).sum();
        for append in self.appends.extract_if(.., |append| append.is_attempted) {
            let _ = append.stored.send(());
        }
        (self.tail, self.error) = (Some((term, tail)), None);
        self.unnoted.clear();
        if self.incoming.is_empty() && self.appends.is_empty() && !self.wants_check {
            self.due = None;
        }
        if let Some(since) = self.absent.values().min().copied() {
            self.schedule(since + timing.handover_grace);
        }
    }

    /// Drops all records, which their spools send again. A check that was asked for meanwhile belongs to the next term.
    pub(super) fn deposed(&mut self) {
        let Self { appended, is_running, wants_check, due, .. } = *self;
        *self = Self { appended, is_running, wants_check, due: due.filter(|_| wants_check), ..Self::default() };
    }

    fn stored(&self, id: u64) -> u64 {
        let streams = self.tail.as_ref().map_or(&[][..], |(_, tail)| &tail.progress.streams);
        streams.iter().find(|stream| stream.id == id).map_or(0, |stream| stream.stored)
    }
}
