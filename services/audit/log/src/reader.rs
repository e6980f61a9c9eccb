//! Reads and searches a log in pages, forwards or backwards.
//!
//! A reader lists the log once a minute, and finds newer segments by following the chain. At the end of the log, a poll is one request.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::try_join_all;
use tokio::time::Instant;
use wheelhouse_archive::ArchiveError;
use wheelhouse_base::Timestamp;
use wheelhouse_runtime::boxed::BoxFuture;

use crate::catalog::Piece;
use crate::query::{Filter, with_sequence};
use crate::segment::{Name, Object, Segment};
use crate::{Log, Query};

const LISTING_LASTS: Duration = Duration::from_secs(60);

/// A page ends after it has downloaded and decompressed this much.
const SCANNED_BYTES: usize = 64 << 20;

/// A download counts as at least this much, which bounds a page's requests.
const MIN_DOWNLOAD_BYTES: usize = 64 << 10;

/// A page starts with one download at a time, and doubles that up to these limits.
const MAX_AHEAD: usize = 16;
const MAX_AHEAD_BYTES: u64 = 16 << 20;

/// A page ends at either limit, but has at least one event if it finds one.
#[derive(Clone, Copy, Debug)]
pub struct Limit {
    pub events: usize,
    pub bytes: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stored {
    pub sequence: u64,
    pub time: Timestamp,
    /// With the sequence annotation.
    pub line: Vec<u8>,
}

/// Sequences that the log does not have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Missing {
    pub first: u64,
    pub last: u64,
    /// They are older than every object that is kept. Otherwise an object is lost or corrupt.
    pub expired: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// Precedes the events.
    pub missing: Option<Missing>,
    /// A leader has skipped the missing sequences. If that hides a loss, the log says so itself.
    pub is_jump: bool,
    pub events: Vec<Stored>,
    /// Where the next page starts.
    pub after: u64,
    /// The log has nothing after this page. A page that is not at the end may be empty.
    pub at_end: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Older {
    /// Precedes the events.
    pub missing: Option<Missing>,
    /// Oldest first.
    pub events: Vec<Stored>,
    /// Where the next older page ends.
    pub before: u64,
    pub at_start: bool,
    /// The log's last sequence.
    pub last: u64,
}

pub struct Reader {
    log: Log,
    pieces: Vec<Piece>,
    listed_at: Option<Instant>,
    /// The object in which the last page ended.
    current: Option<(Object, Arc<Segment>)>,
    page_time: Option<Duration>,
}

/// The progress of one page.
struct Scan<'a> {
    filter: Filter<'a>,
    is_backwards: bool,
    /// Forwards, the next sequence to read. Backwards, the one after it.
    cursor: u64,
    missing: Option<Missing>,
    is_jump: bool,
    scanned: usize,
    has_found: bool,
    /// Takes a matching event, and returns whether it did. It takes the first.
    take: &'a mut (dyn FnMut(u64, Timestamp, &[u8]) -> bool + Send),
    buffer: Vec<u8>,
    ahead: VecDeque<(Object, Option<Bytes>)>,
    window: usize,
    /// From this time on, the page starts no more downloads.
    deadline: Option<Instant>,
    /// The cursor at the page's start.
    start: u64,
}

impl Reader {
    pub(crate) fn new(log: Log) -> Self {
        Self { log, pieces: Vec::new(), listed_at: None, current: None, page_time: None }
    }

    /// Ends each page early once it has taken this long, so that a slow bucket makes pages short. Downloads that have begun still finish.
    #[must_use]
    pub fn within(self, page_time: Duration) -> Self {
        Self { page_time: Some(page_time), ..self }
    }

    /// The matching events after a sequence; 0 is the start.
    pub fn page<'a>(&'a mut self, query: &'a Query, after: u64, limit: Limit) -> BoxFuture<'a, Result<Page, ArchiveError>> {
        Box::pin(async move {
            let (mut events, mut bytes) = (Vec::new(), 0);
            let mut take = |sequence: u64, time: Timestamp, line: &[u8]| limit.add(&mut events, &mut bytes, sequence, time, line);
            let mut scan = Scan { deadline: self.deadline(), ..Scan::new(query, after.saturating_add(1), false, &mut take) };
            let at_end = self.forwards(&mut scan).await?;
            let (missing, after) = (scan.missing, scan.cursor - 1);
            let is_jump = scan.is_jump;
            drop(scan);
            Ok(Page { missing, is_jump, events, after, at_end })
        })
    }

    /// The newest matching events before a sequence; `u64::MAX` is the end.
    pub fn page_before<'a>(&'a mut self, query: &'a Query, before: u64, limit: Limit) -> BoxFuture<'a, Result<Older, ArchiveError>> {
        Box::pin(async move {
            let deadline = self.deadline();
            let last = self.last_sequence().await?;
            let (mut events, mut bytes) = (Vec::new(), 0);
            let mut take = |sequence: u64, time: Timestamp, line: &[u8]| limit.add(&mut events, &mut bytes, sequence, time, line);
            let mut scan = Scan { deadline, ..Scan::new(query, before.clamp(1, last + 1), true, &mut take) };
            self.backwards(&mut scan).await?;
            let (missing, before) = (scan.missing, scan.cursor);
            drop(scan);
            events.reverse();
            Ok(Older { missing, events, before, at_start: before == 1, last })
        })
    }

    /// Shows `visit` the lines after a sequence as they were appended, for at most a page's work. Returns the last sequence that it passed.
    pub async fn scan(&mut self, after: u64, mut visit: impl FnMut(&[u8]) + Send) -> Result<u64, ArchiveError> {
        let query = Query::default();
        let mut take = |_: u64, _: Timestamp, line: &[u8]| {
            visit(line);
            true
        };
        let mut scan = Scan::new(&query, after.saturating_add(1), false, &mut take);
        self.forwards(&mut scan).await?;
        Ok(scan.cursor - 1)
    }

    /// 0 for an empty log.
    pub async fn last_sequence(&mut self) -> Result<u64, ArchiveError> {
        self.list_if_due().await?;
        loop {
            let index = self.pieces.len() - 1;
            let piece = self.pieces[index];
            if let Some((end, _)) = piece.extent {
                return Ok(end - 1);
            }
            let body = self.log.download(piece.object).await?;
            if self.open(index, body).await?.is_none() {
                return Ok(piece.first() - 1);
            }
        }
    }

    /// Returns whether it reached the end.
    async fn forwards(&mut self, scan: &mut Scan<'_>) -> Result<bool, ArchiveError> {
        let mut is_fresh = self.list_if_due().await?;
        let mut index = self.locate(scan.cursor);
        while let Some(piece) = self.pieces.get(index).copied() {
            let is_after_hole = piece.first() > scan.cursor;
            // A cached listing may name what has since been merged, so only a fresh one proves a hole.
            if is_after_hole && !std::mem::replace(&mut is_fresh, true) {
                self.list().await?;
                index = self.locate(scan.cursor);
                continue;
            }
            if !scan.skip_to(piece.first(), self.is_oldest(index)) || scan.is_spent() {
                return Ok(false);
            }
            if let Some((end, _)) = piece.extent.filter(|_| !scan.needs(&piece)) {
                scan.cursor = scan.cursor.max(end);
            } else if let Some(segment) = self.load(index, scan).await?
                && (!scan.jump_to(segment.first) || !self.search(piece.object, &segment, scan).await?)
            {
                return Ok(false);
            }
            index += 1;
        }
        self.current = None;
        Ok(true)
    }

    async fn backwards(&mut self, scan: &mut Scan<'_>) -> Result<(), ArchiveError> {
        for index in (0..=self.locate(scan.cursor - 1)).rev() {
            let piece = self.pieces[index];
            if piece.first() >= scan.cursor {
                continue;
            }
            if scan.is_spent() {
                return Ok(());
            }
            if let Some((end, _)) = piece.extent.filter(|_| !scan.needs(&piece)) {
                if scan.stop_at_hole(end, false) {
                    return Ok(());
                }
                scan.cursor = piece.first();
            } else if let Some(segment) = self.load(index, scan).await?
                && segment.first < scan.cursor
                && (scan.stop_at_hole(segment.end(), false) || !self.search(piece.object, &segment, scan).await?)
            {
                return Ok(());
            }
        }
        let expired = self.is_oldest(self.locate(scan.cursor - 1) + 1);
        scan.stop_at_hole(1, expired);
        Ok(())
    }

    /// Returns whether the page has room for more.
    async fn search(&self, object: Object, segment: &Segment, scan: &mut Scan<'_>) -> Result<bool, ArchiveError> {
        let bytes = segment.blocks.iter().map(|block| block.length as usize).sum();
        let has_room = self.log.compute(bytes, || scan.search(segment)).await;
        has_room.ok_or_else(|| ArchiveError::damaged(&self.log.path(object), "has a malformed block"))
    }

    /// `None` for an object that is absent or corrupt.
    async fn load(&mut self, index: usize, scan: &mut Scan<'_>) -> Result<Option<Arc<Segment>>, ArchiveError> {
        let object = self.pieces[index].object;
        if let Some((_, segment)) = self.current.clone().filter(|(current, _)| *current == object) {
            self.note(index, &segment);
            return Ok(Some(segment));
        }
        if scan.ahead.front().is_none_or(|(first, _)| *first != object) {
            let objects = scan.next_downloads(&self.pieces, index);
            let downloads: Vec<_> = objects.iter().map(|object| self.log.download(*object)).collect();
            let bodies = try_join_all(downloads).await?;
            scan.ahead = objects.into_iter().zip(bodies).collect();
        }
        let body = scan.ahead.pop_front().and_then(|(_, body)| body);
        scan.scanned += body.as_ref().map_or(0, Bytes::len).max(MIN_DOWNLOAD_BYTES);
        self.open(index, body).await
    }

    async fn open(&mut self, index: usize, body: Option<Bytes>) -> Result<Option<Arc<Segment>>, ArchiveError> {
        let (object, Some(body)) = (self.pieces[index].object, body) else { return Ok(None) };
        let segment = match self.log.open(object, &body).await {
            Ok(segment) => Arc::new(segment),
            Err(error) if error.is_corrupt() => {
                tracing::error!(%error, "found a corrupt object in an audit log");
                return Ok(None);
            }
            Err(error) => return Err(error),
        };
        self.note(index, &segment);
        self.current = Some((object, Arc::clone(&segment)));
        Ok(Some(segment))
    }

    /// Notes a segment's extent and the name of its successor, from its body.
    fn note(&mut self, index: usize, segment: &Segment) {
        let Object::Segment(name) = self.pieces[index].object else { return };
        let next = segment.successor(name);
        self.pieces[index].extent = Some((next.place.sequence, next.previous));
        self.pieces[index].written.get_or_insert_default();
        if self.pieces.get(index + 1).is_none_or(|piece| piece.object.place() > next.place) {
            self.pieces.insert(index + 1, Piece::unlisted(next));
        }
    }

    fn deadline(&self) -> Option<Instant> {
        self.page_time.map(|page_time| Instant::now() + page_time)
    }

    /// The last piece that starts at or before `sequence`.
    fn locate(&self, sequence: u64) -> usize {
        self.pieces.partition_point(|piece| piece.first() <= sequence).saturating_sub(1)
    }

    fn is_oldest(&self, index: usize) -> bool {
        self.pieces[..index].iter().all(|piece| piece.written.is_none())
    }

    async fn list_if_due(&mut self) -> Result<bool, ArchiveError> {
        let is_due = self.listed_at.is_none_or(|at| at.elapsed() >= LISTING_LASTS);
        if is_due {
            self.list().await?;
        }
        Ok(is_due)
    }

    async fn list(&mut self) -> Result<(), ArchiveError> {
        let began = Instant::now();
        self.pieces = self.log.catalog().await?.pieces;
        if self.pieces.first().is_none_or(|piece| piece.object.place() > Name::FIRST.place) {
            self.pieces.insert(0, Piece::unlisted(Name::FIRST));
        }
        (self.listed_at, self.current) = (Some(began), None);
        Ok(())
    }
}

impl Limit {
    fn add(self, events: &mut Vec<Stored>, bytes: &mut usize, sequence: u64, time: Timestamp, line: &[u8]) -> bool {
        let line = with_sequence(line, sequence);
        *bytes += line.len();
        let fits = events.is_empty() || (events.len() < self.events && *bytes <= self.bytes);
        events.extend(fits.then_some(Stored { sequence, time, line }));
        fits
    }
}

impl<'a> Scan<'a> {
    fn new(query: &'a Query, cursor: u64, is_backwards: bool, take: &'a mut (dyn FnMut(u64, Timestamp, &[u8]) -> bool + Send)) -> Self {
        let (filter, ahead) = (Filter::new(query), VecDeque::new());
        Self {
            filter,
            is_backwards,
            cursor,
            missing: None,
            is_jump: false,
            scanned: 0,
            has_found: false,
            take,
            buffer: Vec::new(),
            ahead,
            window: 1,
            deadline: None,
            start: cursor,
        }
    }

    /// Whether the page must end before the next piece. One that is late still advances, and uses what it has downloaded.
    fn is_spent(&self) -> bool {
        let is_late = self.deadline.is_some_and(|deadline| deadline <= Instant::now());
        self.scanned >= SCANNED_BYTES || (is_late && self.cursor != self.start && self.ahead.is_empty())
    }

    fn needs(&self, piece: &Piece) -> bool {
        piece.extent.is_none_or(|(end, times)| end > piece.first() && (self.is_backwards || end > self.cursor) && self.filter.overlaps(times))
    }

    /// The piece at `index`, and some of those that the page would read next.
    fn next_downloads(&mut self, pieces: &[Piece], index: usize) -> Vec<Object> {
        let (before, after) = (&pieces[..index], &pieces[index + 1..]);
        let others: Box<dyn Iterator<Item = &Piece>> = if self.is_backwards { Box::new(before.iter().rev()) } else { Box::new(after.iter()) };
        let (mut objects, mut bytes) = (vec![pieces[index].object], pieces[index].bytes);
        for piece in others.filter(|piece| self.needs(piece)).take(self.window - 1) {
            bytes += piece.bytes;
            if bytes > MAX_AHEAD_BYTES {
                break;
            }
            objects.push(piece.object);
        }
        self.window = MAX_AHEAD.min(2 * self.window);
        objects
    }

    /// Forwards: passes the hole before `sequence`, if there is one. Returns `false` if the hole belongs on the next page.
    fn skip_to(&mut self, sequence: u64, expired: bool) -> bool {
        if sequence <= self.cursor {
            return true;
        }
        if self.has_found || self.missing.is_some() {
            return false;
        }
        self.missing = Some(Missing { first: self.cursor, last: sequence - 1, expired });
        self.cursor = sequence;
        true
    }

    /// [`Self::skip_to`] for the hole between a segment's name and its first event.
    fn jump_to(&mut self, sequence: u64) -> bool {
        let is_hole = sequence > self.cursor;
        let has_passed = self.skip_to(sequence, false);
        self.is_jump |= is_hole && has_passed;
        has_passed
    }

    /// Backwards: passes the hole from `sequence` on, and returns whether there is one. It ends the page.
    fn stop_at_hole(&mut self, sequence: u64, expired: bool) -> bool {
        let is_hole = sequence < self.cursor;
        if is_hole {
            self.missing = Some(Missing { first: sequence, last: self.cursor - 1, expired });
            self.cursor = sequence;
        }
        is_hole
    }

    /// Returns whether the page has room for more, or `None` for a malformed block.
    fn search(&mut self, segment: &Segment) -> Option<bool> {
        let mut end = segment.first;
        let mut blocks = Vec::with_capacity(segment.blocks.len());
        for block in &segment.blocks {
            blocks.push((end, block));
            end += u64::from(block.count);
        }
        if self.is_backwards {
            blocks.reverse();
        }
        for (first, block) in blocks {
            let end = first + u64::from(block.count);
            let (wanted, passed) = if self.is_backwards { (first..end.min(self.cursor), first) } else { (first.max(self.cursor)..end, end) };
            if wanted.is_empty() {
                continue;
            }
            if self.filter.may_match(block) {
                if self.scanned >= SCANNED_BYTES {
                    return Some(false);
                }
                self.scanned += block.length as usize;
                let events = block.events(&mut self.buffer)?;
                for step in 0..wanted.end - wanted.start {
                    let sequence = if self.is_backwards { wanted.end - 1 - step } else { wanted.start + step };
                    let (time, line) = events[(sequence - first) as usize];
                    if self.filter.matches(time, line) {
                        if !(self.take)(sequence, time, line) {
                            self.cursor = sequence + u64::from(self.is_backwards);
                            return Some(false);
                        }
                        self.has_found = true;
                    }
                }
            }
            self.cursor = passed;
        }
        Some(true)
    }
}
