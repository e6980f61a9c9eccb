//! What a spool holds, and what its writer does next. Pure.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;
use wheelhouse_archive::numbers;
use wheelhouse_base::Timestamp;

use crate::block::{Draft, Times};
use crate::record::Record;
use crate::{Cause, SpoolError};

/// What a killed process loses.
const WRITE_WITHIN: Duration = Duration::from_millis(20);

/// The same for events that can be rebuilt. Each write to the file wakes two threads, which costs more than several events.
const WRITE_RECOVERABLE_WITHIN: Duration = Duration::from_millis(200);

/// What a power cut loses.
const SYNC_WITHIN: Duration = Duration::from_secs(1);

/// From this many bytes in memory on, requests wait. A quarter of it is written without delay.
const QUEUE_BYTES: u64 = 4 << 20;

/// An event with both bodies has about 600 KiB.
pub(super) const MAX_EVENT_BYTES: usize = 1 << 20;

/// Only whole files are deleted.
const FILE_BYTES: u64 = 4 << 20;

const MARKER_PREFIX: &str = "open-";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct File {
    /// When it was created, in seconds, or else its predecessor's plus one. A disk that is rolled back thus repeats no position.
    pub number: u64,
    pub stream: u64,
    /// The acknowledged position when it was created.
    pub acknowledged: u64,
    pub length: u64,
}

pub(super) enum Queued {
    Draft(Draft),
    Record(Record),
}

/// What the writer has taken from the queue.
pub(super) struct Taken {
    pub queued: Vec<Queued>,
    pub bytes: u64,
    pub appended: u64,
}

pub(super) enum Step {
    Remove(String),
    /// Creates the marker.
    Open(Timestamp),
    /// Removes the marker.
    Close(Timestamp),
    Create(File),
    Write(File, Taken),
    Sync(File),
    Wait(Option<Instant>),
    /// The task ends.
    Done,
}

#[derive(Default)]
pub(super) struct State {
    pub limit: u64,
    pub rest_after: Duration,
    pub stream: u64,
    pub files: VecDeque<File>,
    /// Whether the last file takes more records. One of an earlier process does not, because its end may be torn.
    pub is_appendable: bool,
    /// When the marker was created. While it is absent, no accepted event is only in memory or not synced.
    pub marker: Option<Timestamp>,
    pub wants_open: bool,
    pub wants_close: bool,
    /// The writer is removing the marker.
    pub is_closing: bool,
    /// Whether a request has come since `rest_at` was set.
    pub is_used: bool,
    rest_at: Option<Instant>,

    queue: Vec<Queued>,
    /// With what the writer has taken.
    queued_bytes: u64,
    /// The queue has only events that can be rebuilt.
    is_recoverable: bool,
    write_at: Option<Instant>,
    sync_at: Option<Instant>,
    /// These four count appends.
    pub appended: u64,
    written: u64,
    pub synced: u64,
    pub wanted_synced: u64,

    pub acknowledged: u64,
    /// Positions that are not acknowledged, each with the time since when it waits. At most one a second.
    pub waiting: VecDeque<(u64, Timestamp)>,
    /// Dropped events that no record counts yet.
    unrecorded: Option<(u64, Times)>,
    pub dropped: u64,
    /// Callers that wait for the spool to be empty.
    pub draining: usize,
    pub is_running: bool,
    pub is_stopping: bool,
    pub disk_error: Option<String>,
    pub link_error: Option<String>,
}

impl File {
    pub(super) fn parse(name: &str, length: u64) -> Option<Self> {
        let [stream, number, acknowledged] = numbers(name)?[..] else { return None };
        Some(Self { number, stream, acknowledged, length }).filter(|file| file.name() == name)
    }

    pub(super) fn name(&self) -> String {
        format!("{:020}-{:020}-{:020}", self.stream, self.number, self.acknowledged)
    }

    pub(super) fn position(&self, offset: u64) -> u64 {
        (self.number << 32) + offset
    }

    pub(super) fn created(&self) -> Timestamp {
        Timestamp::from_secs(i64::from(self.number as u32))
    }

    /// The bytes after a position.
    pub(super) fn bytes_after(&self, position: u64) -> u64 {
        self.position(self.length).saturating_sub(position).min(self.length)
    }
}

pub(super) fn marker_name(created: Timestamp) -> String {
    format!("{MARKER_PREFIX}{:020}", created.as_micros())
}

pub(super) fn parse_marker(name: &str) -> Option<Timestamp> {
    name.strip_prefix(MARKER_PREFIX)?.parse().ok().map(Timestamp::from_micros)
}

impl State {
    pub(super) fn new(limit: u64, rest_after: Duration, stream: u64) -> Self {
        Self { limit, rest_after, stream, ..Self::default() }
    }

    /// The bytes that are not in the bucket.
    pub(super) fn bytes(&self) -> u64 {
        self.queued_bytes + self.files.iter().map(|file| file.bytes_after(self.acknowledged)).sum::<u64>()
    }

    pub(super) fn is_full(&self) -> bool {
        self.disk_error.is_some() || self.bytes() >= self.limit
    }

    /// A failing disk holds up no request.
    pub(super) fn is_ready(&self) -> bool {
        self.disk_error.is_some() || self.is_stopping || (self.marker.is_some() && self.queued_bytes < QUEUE_BYTES)
    }

    pub(super) fn has_unacknowledged(&self) -> bool {
        self.files.iter().any(|file| file.bytes_after(self.acknowledged) > 0)
    }

    pub(super) fn is_open(&self) -> bool {
        self.marker.is_some() || self.wants_open
    }

    /// Whether the close that was asked for is complete.
    pub(super) fn has_closed(&self) -> bool {
        !self.wants_close && !self.is_closing
    }

    pub(super) fn is_waiting_to_write(&self) -> bool {
        self.write_at.is_some() && self.queued_bytes < QUEUE_BYTES / 4
    }

    pub(super) fn append(&mut self, time: Timestamp, line: &[u8], is_recoverable: bool) -> Result<(), SpoolError> {
        let refusal = match &self.disk_error {
            _ if line.len() > MAX_EVENT_BYTES => Some(SpoolError::TooLarge),
            Some(error) if self.queued_bytes >= QUEUE_BYTES => Some(SpoolError::Disk(error.clone())),
            _ => (self.bytes() >= self.limit).then_some(SpoolError::Full),
        };
        if let Some(refusal) = refusal {
            self.count_lost(time);
            return Err(refusal);
        }
        self.record_dropped();
        self.set_deadline(is_recoverable);
        if !matches!(self.queue.last(), Some(Queued::Draft(draft)) if !draft.is_full()) {
            self.queue.push(Queued::Draft(Draft::new()));
        }
        if let Some(Queued::Draft(draft)) = self.queue.last_mut() {
            draft.push(time, line);
        }
        self.queued_bytes += line.len() as u64;
        self.note_append();
        Ok(())
    }

    pub(super) fn push(&mut self, record: Record) {
        self.set_deadline(false);
        self.queue.push(Queued::Record(record));
        self.note_append();
    }

    pub(super) fn count_lost(&mut self, time: Timestamp) {
        let (events, times) = self.unrecorded.unwrap_or((0, Times::NONE));
        self.unrecorded = Some((events + 1, times.union(Times::at(time))));
        self.dropped += 1;
        self.is_used = true;
        self.wants_open |= self.marker.is_none();
    }

    pub(super) fn record_dropped(&mut self) {
        if let Some((events, times)) = self.unrecorded.take() {
            self.push(Record::Loss(Cause::Dropped { events }, times));
        }
    }

    pub(super) fn acknowledge(&mut self, position: u64) {
        self.acknowledged = self.acknowledged.max(position);
        self.waiting.retain(|(waiting, _)| *waiting > position);
    }

    pub(super) fn next_step(&mut self, now: Instant, time: Timestamp) -> Step {
        if self.files.len() > 1
            && let Some(file) = self.files.pop_front_if(|file| file.bytes_after(self.acknowledged) == 0)
        {
            return Step::Remove(file.name());
        }
        let Some(marker) = self.marker else { return self.next_step_while_closed(time) };
        if self.rest_at.is_none_or(|at| at <= now) {
            self.wants_close |= self.rest_at.is_some() && !self.is_used;
            (self.rest_at, self.is_used) = (Some(now + self.rest_after), false);
        }
        self.wants_close |= self.is_stopping;
        // A long overflow makes one record, and not one for each event.
        if self.wants_close || (self.queue.is_empty() && !self.has_unacknowledged()) {
            self.record_dropped();
        }
        let is_urgent = self.wants_close || self.wanted_synced > self.synced;
        let writable = self.files.back().copied().filter(|file| self.is_appendable && file.length < FILE_BYTES.min(self.limit / 4));
        if let (Some(at), Some(file)) = (self.sync_at, self.files.back())
            && (at <= now || is_urgent || writable.is_none())
        {
            return Step::Sync(*file);
        }
        if !self.queue.is_empty() {
            let write_at = *self.write_at.get_or_insert(now + if self.is_recoverable { WRITE_RECOVERABLE_WITHIN } else { WRITE_WITHIN });
            let Some(file) = writable else { return Step::Create(self.next_file(time)) };
            if write_at <= now || is_urgent || !self.is_waiting_to_write() {
                self.write_at = None;
                return Step::Write(file, Taken { queued: std::mem::take(&mut self.queue), bytes: self.queued_bytes, appended: self.appended });
            }
        } else if self.wants_close {
            (self.marker, self.rest_at) = (None, None);
            (self.wants_close, self.is_closing) = (false, true);
            return Step::Close(marker);
        }
        Step::Wait([self.write_at, self.sync_at, self.rest_at].into_iter().flatten().min())
    }

    pub(super) fn created(&mut self, file: File) {
        self.files.push_back(file);
        self.is_appendable = true;
    }

    pub(super) fn wrote(&mut self, taken: &Taken, length: u64, now: Instant, time: Timestamp) {
        self.queued_bytes -= taken.bytes;
        self.written = taken.appended;
        self.sync_at.get_or_insert(now + SYNC_WITHIN);
        let Some(file) = self.files.back_mut() else { return };
        file.length += length;
        let position = file.position(file.length);
        match self.waiting.back_mut() {
            Some((last, since)) if time.since(*since) < Duration::from_secs(1) => *last = position,
            _ => self.waiting.push_back((position, time)),
        }
    }

    pub(super) fn failed_to_write(&mut self, mut taken: Taken, now: Instant) {
        taken.queued.append(&mut self.queue);
        (self.queue, self.write_at, self.is_recoverable) = (taken.queued, Some(now), false);
    }

    /// A second sync proves nothing after a failed one, so the file is then left as it is.
    pub(super) fn sync_ended(&mut self, succeeded: bool) {
        (self.synced, self.sync_at) = (self.written, None);
        self.is_appendable &= succeeded;
    }

    fn next_step_while_closed(&mut self, time: Timestamp) -> Step {
        if self.wants_open {
            return Step::Open(time);
        }
        let is_drained = !self.has_unacknowledged();
        // An empty file keeps the stream and its position, and a restart has nothing to send.
        if is_drained && self.files.back().is_some_and(|file| file.length > 0) {
            return Step::Create(self.next_file(time));
        }
        if !is_drained && !self.is_stopping {
            return Step::Wait(None);
        }
        self.is_running = false;
        self.waiting.shrink_to_fit();
        Step::Done
    }

    fn next_file(&self, time: Timestamp) -> File {
        let number = self.files.back().map_or(1, |file| file.number + 1).max(u64::try_from(time.as_secs()).unwrap_or_default());
        File { number, stream: self.stream, acknowledged: self.acknowledged, length: 0 }
    }

    /// Called before an entry is queued. The writer sets its timer again if the entry is more urgent than the others.
    fn set_deadline(&mut self, is_recoverable: bool) {
        let was_recoverable = self.is_recoverable || self.queue.is_empty();
        self.is_recoverable = was_recoverable && is_recoverable;
        if was_recoverable && !is_recoverable {
            self.write_at = None;
        }
    }

    fn note_append(&mut self) {
        self.appended += 1;
        self.is_used = true;
        self.wants_open |= self.marker.is_none();
    }
}
