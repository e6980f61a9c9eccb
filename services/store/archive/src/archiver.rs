//! Uploads a cluster's changes, for the length of one leadership.
//!
//! ```text
//! history ─▶ segments, every few seconds ─┐
//! state   ─▶ a base, when the log is long ├─▶ the current run
//!            merging and retention       ─┘
//! ```
//!
//! The three run side by side, so that a large base does not delay the segments. The store's own history is the only buffer: if it is compacted
//! while the bucket is away, the moments in between are lost, and a new run starts with the present.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};
use wheelhouse_base::{Backoff, Point, Revision, Timestamp};
use wheelhouse_mvcc::{Event, Snapshot};
use wheelhouse_store::{ReadError, Store};
use zeroize::Zeroizing;

use crate::catalog::Run;
use crate::codec::{self, Digest};
use crate::names::{Base, Name, RunId, Segment};
use crate::pending::{CUT_AFTER, Pending, SEGMENT_BYTES};
use crate::timeline::FOR_EVER;
use crate::{Archive, ArchiveError, Catalog, Committed, RecoveryPublicKey, Retention, Timeline, Urgency};

const RETRY: Backoff = Backoff { first: Duration::from_millis(250), max: Duration::from_secs(5) };

/// Between looks at a store that is being written to.
const SCAN_PAUSE: Duration = Duration::from_millis(100);

/// A base is due when the log since the last one has grown to half of the state, and to at least this. That bounds the time of a restore.
const MIN_LOG_BYTES: u64 = 64 << 20;

/// A cluster that changes gets a base this often, so that older ones can expire.
const BASE_INTERVAL: Duration = Duration::from_secs(86_400);

/// Between merges while a cluster changes. Its archive then has at most 720 small segments.
const TIDY_INTERVAL: Duration = Duration::from_secs(3600);

/// Each gap is an object, so further ones in a segment are merged with the last.
const MAX_GAPS: usize = 16;

/// A lag or a series of failures that is worth a condition.
const BEHIND_AFTER: Duration = Duration::from_secs(30);
const REPORTED_FAILURES: u32 = 4;

/// What a recovery needs in order to read the archive. It is stored before the first object that needs it.
pub struct Escrow {
    /// Identifies the service; see [`Bucket::claim`](crate::Bucket::claim).
    pub service: String,
    pub recipient: RecoveryPublicKey,
    pub secrets: Box<dyn Fn() -> Zeroizing<Vec<u8>> + Send + Sync>,
}

pub struct ArchiverParts {
    pub archive: Archive,
    pub store: Arc<dyn Store>,
    pub timeline: Timeline,
    pub escrow: Escrow,
    pub retention: Retention,
    /// The revision at which this Raft group was rebuilt from an archive, or 0.
    pub founded: Revision,
    /// The archived revision that this group was rebuilt from, with the time of the rebuilding.
    pub rebuilt_from: Option<Point>,
    pub urgency: fn(&Event) -> Urgency,
}

pub struct Archiver {
    parts: ArchiverParts,
    /// Held during an upload of segments.
    log: tokio::sync::Mutex<Log>,
    /// Held during an upload of a base.
    basing: tokio::sync::Mutex<()>,
    progress: Mutex<Progress>,
    uploaded: Notify,
}

#[derive(Default)]
struct Log {
    cursor: Option<Cursor>,
    escrowed: Zeroizing<Vec<u8>>,
}

/// The end of the archive.
#[derive(Clone, Copy)]
struct Cursor {
    run: RunId,
    revision: Revision,
    digest: Digest,
    /// The last change whose time is known.
    known: Point,
}

#[derive(Default)]
struct Progress {
    /// Known after the first upload.
    run: Option<RunProgress>,
    /// The time of the oldest change that waits, heartbeats aside.
    waiting_since: Option<Timestamp>,
    failures: u32,
    last_error: String,
    /// Uploads so far.
    uploads: u64,
}

#[derive(Clone, Copy)]
struct RunProgress {
    id: RunId,
    /// The time of the base from which the run's end can be reached, or since when there is none.
    base: Result<Timestamp, Timestamp>,
    log_bytes: u64,
}

impl Archiver {
    pub fn new(parts: ArchiverParts) -> Self {
        Self { parts, log: Default::default(), basing: Default::default(), progress: Default::default(), uploaded: Notify::new() }
    }

    /// Runs until the store stops. Cancel-safe.
    pub async fn run(&self) {
        tokio::select! {
            () = self.write_segments() => {}
            () = self.write_bases() => {}
            () = self.tidy() => {}
        }
    }

    /// Makes the store's present state restorable, without waiting for anything to become due.
    pub async fn flush(&self) -> Result<(), ArchiveError> {
        self.flush_log().await?;
        let has_base = self.progress.lock().run.is_some_and(|run| run.base.is_ok());
        if has_base { Ok(()) } else { self.write_base_if_due().await }
    }

    /// The time of the oldest change that a recovery would lose now, heartbeats aside.
    pub fn behind_since(&self) -> Option<Timestamp> {
        let progress = self.progress.lock();
        progress.waiting_since.into_iter().chain(progress.run.and_then(|run| run.base.err())).min()
    }

    /// Why the archive is behind, for the tenant. `None` while it keeps up.
    pub fn problem(&self) -> Option<String> {
        let since = self.behind_since()?;
        let progress = self.progress.lock();
        let is_behind = progress.failures >= REPORTED_FAILURES || self.parts.timeline.now().since(since) >= BEHIND_AFTER;
        let cause = if progress.failures > 0 { &progress.last_error } else { "uploads are slow" };
        is_behind.then(|| format!("changes since {} are not archived: {cause}", wheelhouse_base::rfc3339(Timestamp::from_secs(since.as_secs()))))
    }

    /// When the oldest change after `archived` was committed, heartbeats aside. For replicas that do not lead.
    pub fn first_change_after(archived: Revision, state: &Snapshot, timeline: &Timeline, urgency: fn(&Event) -> Urgency) -> Option<Committed> {
        let mut pending = Pending::after(archived);
        pending.scan(state, urgency, Instant::now());
        pending.first_change.map(|revision| timeline.committed(revision))
    }

    async fn write_segments(&self) {
        let ArchiverParts { store, timeline, urgency, .. } = &self.parts;
        // After a restore, the history since the cursor is gone, which makes a new run due at once.
        let archived = self.log.lock().await.cursor.map(|cursor| cursor.revision);
        let mut pending = Pending::after(archived.unwrap_or_else(|| store.snapshot().revision()));
        // The previous leader may have left changes behind.
        pending.due = Some(Instant::now() + CUT_AFTER);
        self.progress.lock().waiting_since.get_or_insert(timeline.now());
        loop {
            pending.scan(&store.snapshot(), *urgency, Instant::now());
            if let Some(revision) = pending.first_change {
                self.progress.lock().waiting_since.get_or_insert_with(|| timeline.time_of(revision));
            }
            let wait = pending.due.map_or(FOR_EVER, |due| due.saturating_duration_since(Instant::now()));
            if wait.is_zero() {
                match self.flush_log().await {
                    Ok(archived) => pending = Pending::after(archived),
                    Err(error) => self.back_off(&error).await,
                }
                continue;
            }
            match store.wait_for(pending.scanned + 1, wait).await.map(drop) {
                Err(ReadError::Stopped) => return,
                // The first change is scanned at once, so that the lag never reads zero while one waits.
                Ok(()) if pending.first_change.is_some() => sleep(SCAN_PAUSE).await,
                _ => {}
            }
        }
    }

    /// Looks after each segment, so a cluster that does not change gets no new base.
    async fn write_bases(&self) {
        loop {
            self.uploaded.notified().await;
            while let Err(error) = self.write_base_if_due().await {
                self.back_off(&error).await;
            }
        }
    }

    /// Makes no request for a cluster that has not changed and has nothing left to expire.
    async fn tidy(&self) {
        let (mut uploads, mut next_pass) = (None, None);
        loop {
            // Spread out, because a host's leaderships all begin at once.
            sleep(TIDY_INTERVAL.mul_f64(rand::random_range(0.5..1.0))).await;
            let (now, uploaded) = (self.parts.timeline.now(), self.progress.lock().uploads);
            if uploads == Some(uploaded) && next_pass.is_none_or(|due| now < due) {
                continue;
            }
            match self.parts.archive.tidy(self.parts.retention, now).await {
                Ok(tidied) => {
                    (uploads, next_pass) = (Some(uploaded), tidied.will_expire.then(|| now.plus(BASE_INTERVAL)));
                    if tidied.needs_base {
                        self.repair(now).await;
                    }
                }
                Err(error) => tracing::warn!(cluster = %self.parts.archive.cluster, error = error.detailed(), "failed to tidy the archive; retrying"),
            }
        }
    }

    /// Whatever removed a piece may have removed the keys too.
    async fn repair(&self, now: Timestamp) {
        self.log.lock().await.escrowed.clear();
        while let Err(error) = self.flush_log().await {
            self.back_off(&error).await;
        }
        if let Some(run) = &mut self.progress.lock().run {
            run.base = Err(now);
        }
        self.uploaded.notify_one();
    }

    async fn back_off(&self, error: &ArchiveError) {
        let archive = &self.parts.archive;
        archive.metrics.counter("wheelhouse_archive_failures_total", "Failed attempts to write to the cluster's archive.", &[]).increment();
        let failures = {
            let mut progress = self.progress.lock();
            progress.last_error = error.to_string();
            progress.failures += 1;
            progress.failures
        };
        if failures.is_power_of_two() {
            tracing::warn!(cluster = %archive.cluster, error = error.detailed(), failures, "failed to archive; retrying");
        }
        sleep(RETRY.delay(failures - 1)).await;
    }

    /// Uploads all revisions up to the present one, and returns that.
    async fn flush_log(&self) -> Result<Revision, ArchiveError> {
        let mut log = self.log.lock().await;
        let Escrow { service, recipient, secrets } = &self.parts.escrow;
        let (archive, secrets) = (&self.parts.archive, secrets());
        if secrets != log.escrowed {
            archive.bucket.claim(service).await?;
            archive.bucket.escrow(&archive.cluster, recipient, &secrets, self.parts.timeline.now()).await?;
            log.escrowed = secrets;
        }
        let mut state = self.parts.store.snapshot();
        let mut cursor = match log.cursor.filter(|cursor| state.history_since(cursor.revision).is_ok()) {
            Some(cursor) => cursor,
            None => self.attach(&mut state).await?,
        };
        log.cursor = Some(cursor);
        while cursor.revision < state.revision() {
            cursor = self.write_segment(cursor, &state).await?;
            log.cursor = Some(cursor);
        }
        let mut progress = self.progress.lock();
        progress.waiting_since = None;
        if progress.run.is_some_and(|run| run.base.is_ok()) {
            progress.failures = 0;
        }
        Ok(cursor.revision)
    }

    /// Continues the newest run if `state` continues it, or else opens a new one. `state` may be replaced with a newer one.
    async fn attach(&self, state: &mut Snapshot) -> Result<Cursor, ArchiveError> {
        let catalog = self.parts.archive.catalog().await?;
        if catalog.runs.last().is_some_and(|run| run.id.founded > self.parts.founded) {
            return Err(ArchiveError::Superseded);
        }
        if let Some(cursor) = self.resume(&catalog, state).await? {
            return Ok(cursor);
        }
        // The archive may be ahead only because this replica was deposed. After a barrier, it is not.
        // A state that is ahead needs none, which matters to the last upload of a deleted cluster, whose quorum is gone.
        if catalog.runs.last().is_some_and(|run| run.end().revision > state.revision()) {
            *state = self.parts.store.barrier().await.map_err(|_| ArchiveError::NoQuorum)?;
            if let Some(cursor) = self.resume(&catalog, state).await? {
                return Ok(cursor);
            }
        }
        self.close_previous_run(&catalog).await?;
        let run = RunId { founded: self.parts.founded, random: rand::random() };
        let known = Point { revision: state.revision(), time: self.parts.timeline.time_of(state.revision()) };
        let cursor = Cursor { run, revision: state.revision(), digest: self.parts.archive.digest(state).await, known };
        tracing::info!(cluster = %self.parts.archive.cluster, revision = cursor.revision, "starting a new run of the archive");
        let since = self.behind_since().unwrap_or_else(|| self.parts.timeline.now());
        self.begin(RunProgress { id: run, base: Err(since), log_bytes: 0 });
        Ok(cursor)
    }

    /// A group that was rebuilt from a run's last state continues that state, so it covers the time in between.
    async fn close_previous_run(&self, catalog: &Catalog) -> Result<(), ArchiveError> {
        let previous = catalog.runs.iter().rfind(|run| !run.bases.is_empty()).filter(|run| run.id.founded < self.parts.founded);
        match previous.zip(self.parts.rebuilt_from) {
            Some((run, at)) if run.end().revision == at.revision => self.parts.archive.put(Name::Idle(Base { run: run.id, at }), &[]).await,
            _ => Ok(()),
        }
    }

    async fn resume(&self, catalog: &Catalog, state: &Snapshot) -> Result<Option<Cursor>, ArchiveError> {
        let Some(run) = catalog.runs.last().filter(|run| run.id.founded == self.parts.founded) else { return Ok(None) };
        let end = run.end();
        let Ok(then) = state.at(end.revision) else { return Ok(None) };
        let digest = match self.digest_at_end(run, end).await {
            Err(ArchiveError::Damaged { .. }) => return Ok(None),
            digest => digest?,
        };
        if digest != self.parts.archive.digest(&then).await {
            return Ok(None);
        }
        let base = run.bases.last().filter(|_| run.spans().last().is_some_and(|span| span.to.revision == end.revision));
        let log_bytes = base.map_or(0, |base| run.chain(base.at.revision).iter().map(|(_, bytes)| bytes).sum());
        self.begin(RunProgress { id: run.id, base: base.map(|base| base.at.time).ok_or(end.time), log_bytes });
        Ok(Some(Cursor { run: run.id, revision: end.revision, digest, known: end }))
    }

    async fn digest_at_end(&self, run: &Run, end: Point) -> Result<Digest, ArchiveError> {
        let archive = &self.parts.archive;
        match run.segments.iter().find(|(segment, _)| segment.last == end) {
            Some((segment, _)) => archive.get(Name::Segment(*segment), |body| Some(codec::decode_segment(body)?.pop()?.digest)).await,
            None => archive.get(Name::Index(Base { run: run.id, at: end }), |body| Some(codec::decode_index(body)?.digest)).await,
        }
    }

    fn begin(&self, run: RunProgress) {
        self.progress.lock().run = Some(run);
        if run.base.is_err() {
            self.uploaded.notify_one();
        }
    }

    /// `state` has history after the cursor.
    async fn write_segment(&self, mut cursor: Cursor, state: &Snapshot) -> Result<Cursor, ArchiveError> {
        let ArchiverParts { archive, timeline, urgency, .. } = &self.parts;
        let (mut body, mut gaps, mut covered) = (Vec::new(), Vec::new(), None::<Segment>);
        let encode = || {
            for batch in state.history_since(cursor.revision).expect("the caller checked the history") {
                let committed = timeline.committed(batch.revision);
                let point = Point { revision: batch.revision, time: committed.latest };
                if committed.is_exact() {
                    cursor.known = point;
                } else if batch.events.iter().any(|event| urgency(event) > Urgency::Heartbeat) {
                    let first = Point { time: cursor.known.time.max(committed.earliest), ..cursor.known };
                    add_gap(&mut gaps, Segment { run: cursor.run, first, last: point });
                }
                cursor.digest.apply(batch);
                cursor.revision = batch.revision;
                codec::push_entry(&mut body, batch, point.time, cursor.digest);
                covered = Some(Segment { run: cursor.run, first: covered.map_or(point, |covered| covered.first), last: point });
                if body.len() >= SEGMENT_BYTES {
                    break;
                }
            }
        };
        archive.compute(encode).await;
        let segment = covered.expect("the caller checked that a revision follows the cursor");
        // Gaps go first: without its gap, a segment would answer for times that it does not know.
        for gap in gaps {
            archive.put(Name::Gap(gap), &[]).await?;
        }
        archive.put(Name::Segment(segment), &body).await?;
        let mut progress = self.progress.lock();
        progress.uploads += 1;
        progress.waiting_since = progress.waiting_since.map(|since| since.max(segment.last.time));
        if let Some(run) = &mut progress.run {
            run.log_bytes += body.len() as u64;
        }
        self.uploaded.notify_one();
        Ok(cursor)
    }

    async fn write_base_if_due(&self) -> Result<(), ArchiveError> {
        let _basing = self.basing.lock().await;
        let ArchiverParts { archive, store, timeline, .. } = &self.parts;
        let Some(run) = self.progress.lock().run else { return Ok(()) };
        let state = store.snapshot().without_history();
        let is_long = run.log_bytes >= MIN_LOG_BYTES.max(state.memory().live / 2);
        if run.base.is_ok_and(|based| !is_long && (run.log_bytes == 0 || timeline.now() < based.plus(BASE_INTERVAL))) {
            return Ok(());
        }
        archive.write_base(run.id, &state, timeline.time_of(state.revision())).await?;
        let mut progress = self.progress.lock();
        if let Some(current) = progress.run.as_mut().filter(|current| current.id == run.id) {
            *current = RunProgress { base: Ok(timeline.now()), log_bytes: current.log_bytes.saturating_sub(run.log_bytes), ..run };
            progress.failures = 0;
        }
        Ok(())
    }
}

fn add_gap(gaps: &mut Vec<Segment>, gap: Segment) {
    let is_full = gaps.len() == MAX_GAPS;
    match gaps.last_mut().filter(|last| is_full || last.first.revision == gap.first.revision) {
        Some(last) => last.last = gap.last,
        None => gaps.push(gap),
    }
}
