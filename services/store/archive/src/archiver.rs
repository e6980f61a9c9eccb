//! Uploads a cluster's changes, for the length of one leadership.
//!
//! ```text
//! history ─▶ segments, every few seconds ─┐
//! state   ─▶ a base, when the log is long ├─▶ the current run
//!            checks, merging, retention  ─┘
//! ```
//!
//! The three run side by side, so that a large base does not delay the segments. The store's own history is the only buffer, and [`hold`] keeps it
//! until it is uploaded. If it is compacted while the bucket is away, the moments in between are lost, and a new run starts with the present.

mod attach;
mod hold;
mod timed;
mod upkeep;

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};
use wheelhouse_base::{Backoff, Point, Revision, Timestamp};
use wheelhouse_mvcc::{Event, Snapshot};
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_store::{ReadError, Store};
use zeroize::Zeroizing;

use self::hold::Hold;
use crate::base_upload::BaseUpload;
use crate::codec::{self, Digest};
use crate::names::{Name, RunId, Segment};
use crate::pending::{CUT_AFTER, Pending, SEGMENT_BYTES};
use crate::timeline::FOR_EVER;
use crate::{Archive, ArchiveError, Committed, RecoveryPublicKey, Retention, Timeline, Urgency};

const RETRY: Backoff = Backoff { first: Duration::from_millis(250), max: Duration::from_secs(5) };

/// Between looks at a store that is being written to.
const SCAN_PAUSE: Duration = Duration::from_millis(100);

/// A base is due when the log since the last one has grown to half of the state, and to at least this. That bounds the time of a restore.
const MIN_LOG_BYTES: u64 = 64 << 20;

/// A cluster that changes gets a base this often, so that older ones can expire.
const BASE_INTERVAL: Duration = Duration::from_secs(86_400);

/// Each gap is an object, so further ones in a segment are merged with the last.
const MAX_GAPS: usize = 16;

/// A lag or a series of failures that is worth a condition. A wait beyond [`CUT_AFTER`] does not count as lag.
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
    cut_after: watch::Sender<Duration>,
    hold: Arc<Hold>,
    /// For the requests that the history waits for. Those of bases and merges may take long.
    timed: Archive,
    /// Held during an upload of segments.
    log: tokio::sync::Mutex<Log>,
    /// Held during an upload of a base. Between attempts it has the unfinished upload, with the run as it was at its start.
    basing: tokio::sync::Mutex<Option<(RunProgress, BaseUpload)>>,
    progress: Mutex<Progress>,
    uploaded: Notify,
    is_superseded: watch::Sender<bool>,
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
    last_upload: Timestamp,
    /// A check did not find what was uploaded, and it has not been replaced yet.
    is_lost: bool,
}

impl Progress {
    fn has_base(&self) -> bool {
        self.run.is_some_and(|run| run.base.missing_since().is_none())
    }
}

#[derive(Clone, Copy)]
struct RunProgress {
    id: RunId,
    base: BaseState,
    log_bytes: u64,
}

/// Whether a run has a base from which its end can be reached.
#[derive(Clone, Copy, PartialEq)]
enum BaseState {
    WrittenAt(Timestamp),
    MissingSince(Timestamp),
}

impl BaseState {
    fn missing_since(self) -> Option<Timestamp> {
        match self {
            Self::WrittenAt(_) => None,
            Self::MissingSince(since) => Some(since),
        }
    }
}

impl Archiver {
    pub fn new(parts: ArchiverParts) -> Self {
        let hold = Arc::default();
        Self {
            timed: timed::timed(&parts.archive, &hold),
            hold,
            parts,
            cut_after: watch::Sender::new(CUT_AFTER),
            log: Default::default(),
            basing: Default::default(),
            progress: Default::default(),
            uploaded: Notify::new(),
            is_superseded: watch::Sender::new(false),
        }
    }

    /// Sets how long a change waits for others to share its upload.
    #[must_use]
    pub fn with_cut_after(self, cut_after: Duration) -> Self {
        self.set_cut_after(cut_after);
        self
    }

    /// Changes that wait while it runs. If the new one is shorter, the changes that already wait are uploaded at once.
    pub fn set_cut_after(&self, cut_after: Duration) {
        self.cut_after.send_if_modified(|current| std::mem::replace(current, cut_after) != cut_after);
    }

    /// Runs until the store stops. Cancel-safe.
    pub fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let _running = self.hold.start();
            tokio::select! {
                () = self.write_segments() => {}
                () = self.write_bases() => {}
                () = self.keep_up() => {}
                // The upkeep does not poll during a repair, which can take long.
                () = self.parts.archive.bucket.poll_canary() => {}
            }
        })
    }

    /// Makes the store's present state restorable, without waiting for anything to become due.
    pub fn flush(&self) -> BoxFuture<'_, Result<(), ArchiveError>> {
        Box::pin(async move {
            self.flush_log().await?;
            if self.has_backup() { Ok(()) } else { self.write_base_if_due().await }
        })
    }

    /// Like [`Self::flush`], but `None` if the bucket does not answer within `limit`. A slow upload may take longer than that.
    pub fn flush_unless_stalled(&self, limit: Duration) -> BoxFuture<'_, Option<Result<(), ArchiveError>>> {
        Box::pin(self.parts.archive.bucket.while_answering(limit, self.flush()))
    }

    /// Returns when a later group of the cluster has written to the archive. Nothing is uploaded from then on.
    pub async fn superseded(&self) {
        // The sender is a part of `self`.
        let _ = self.is_superseded.subscribe().wait_for(|is_superseded| *is_superseded).await;
    }

    /// The recovery key for which the cluster's keys are sealed.
    pub fn recipient(&self) -> &RecoveryPublicKey {
        &self.parts.escrow.recipient
    }

    /// The time of the oldest change that a recovery would lose now, heartbeats aside.
    pub fn behind_since(&self) -> Option<Timestamp> {
        let progress = self.progress.lock();
        progress.waiting_since.into_iter().chain(progress.run.and_then(|run| run.base.missing_since())).min()
    }

    /// Whether this leader has found or written a state that can be restored.
    pub fn has_backup(&self) -> bool {
        self.progress.lock().has_base()
    }

    /// Why the archive is behind, for the tenant. `None` while it keeps up.
    pub fn problem(&self) -> Option<String> {
        let (since, now) = (self.behind_since()?, self.parts.timeline.now());
        let behind_after = BEHIND_AFTER + self.cut_after.borrow().saturating_sub(CUT_AFTER);
        let progress = self.progress.lock();
        let is_writing_base = progress.run.is_some_and(|run| run.base.missing_since().is_some());
        let cause = match progress.failures {
            0 if self.parts.archive.bucket.is_silent() => "the backup bucket does not answer",
            0 if is_writing_base || now.since(progress.last_upload) < behind_after => "uploads are slow",
            0 => "the backup bucket does not answer",
            _ => &progress.last_error,
        };
        if progress.is_lost {
            let cause = if progress.failures > 0 || self.parts.archive.bucket.is_silent() { cause } else { "uploading it again" };
            return Some(format!("the latest backup is missing from the bucket: {cause}"));
        }
        let is_behind = progress.failures >= REPORTED_FAILURES || now.since(since) >= behind_after;
        is_behind.then(|| format!("changes since {} are not archived: {cause}", wheelhouse_base::rfc3339(Timestamp::from_secs(since.as_secs()))))
    }

    /// When the oldest change after `archived` was committed, heartbeats aside. For replicas that do not lead.
    pub fn first_change_after(archived: Revision, state: &Snapshot, timeline: &Timeline, urgency: fn(&Event) -> Urgency) -> Option<Committed> {
        let Ok(mut batches) = state.history_since(archived) else { return Some(timeline.committed(archived + 1)) };
        let first = batches.find(|batch| batch.events.iter().any(|event| urgency(event) > Urgency::Heartbeat))?;
        Some(timeline.committed(first.revision))
    }

    async fn write_segments(&self) {
        let ArchiverParts { store, timeline, urgency, .. } = &self.parts;
        // After a restore, the history since the cursor is gone, which makes a new run due at once.
        let archived = self.log.lock().await.cursor.map(|cursor| cursor.revision);
        let mut setting = self.cut_after.subscribe();
        let cut_after = *setting.borrow();
        let mut pending = Pending::after(archived.unwrap_or_else(|| store.snapshot().revision()), cut_after);
        // The previous leader may have left changes behind, which have waited already.
        pending.due = Some(Instant::now() + cut_after.min(CUT_AFTER));
        self.progress.lock().waiting_since.get_or_insert(timeline.now());
        loop {
            pending.scan(&store.snapshot(), *urgency, Instant::now());
            if let Some(revision) = pending.first_change {
                self.progress.lock().waiting_since.get_or_insert_with(|| timeline.time_of(revision));
            }
            let wait = pending.due.map_or(FOR_EVER, |due| due.saturating_duration_since(Instant::now()));
            if wait.is_zero() {
                match self.flush_log().await {
                    Ok(archived) => pending = Pending::after(archived, *setting.borrow()),
                    Err(error) => {
                        self.hold.failed();
                        self.back_off(&error).await;
                    }
                }
                continue;
            }
            let waited = tokio::select! {
                biased;
                () = self.hold.awaited.notified() => {
                    pending.due = Some(Instant::now());
                    continue;
                }
                _ = setting.changed() => {
                    pending.set_cut_after(*setting.borrow(), Instant::now());
                    continue;
                }
                waited = store.wait_for(pending.scanned + 1, wait) => waited.map(drop),
            };
            match waited {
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
        let (archive, secrets) = (&self.timed, secrets());
        let mut state = self.parts.store.snapshot();
        let mut cursor = match log.cursor.filter(|cursor| state.history_since(cursor.revision).is_ok()) {
            Some(cursor) if secrets == log.escrowed => cursor,
            continued => {
                let began = Instant::now();
                archive.bucket.claim(service).await?;
                // Before the keys are written: those of a superseded group would pass for the newest.
                let catalog = self.fenced_catalog().await?;
                if secrets != log.escrowed {
                    archive.bucket.escrow(&archive.cluster, recipient, &secrets, self.parts.timeline.now()).await?;
                    log.escrowed = secrets;
                }
                match continued {
                    Some(cursor) => cursor,
                    None => {
                        if let Some(overtaken) = log.cursor {
                            self.close_overtaken_run(overtaken).await?;
                        }
                        let cursor = self.attach(&catalog, &mut state).await?;
                        self.hold.attached(cursor.revision, began);
                        cursor
                    }
                }
            }
        };
        log.cursor = Some(cursor);
        let present = state.revision();
        while cursor.revision < present {
            cursor = self.write_segment(cursor, &state).await?;
            log.cursor = Some(cursor);
            // An older state would keep the uploaded history in memory.
            state = Some(self.parts.store.snapshot()).filter(|newer| newer.history_since(cursor.revision).is_ok()).unwrap_or(state);
        }
        if cursor.revision == state.revision() {
            self.hold.caught_up();
        }
        let mut progress = self.progress.lock();
        progress.waiting_since = None;
        if progress.has_base() {
            progress.failures = 0;
            progress.is_lost = false;
        }
        Ok(cursor.revision)
    }

    /// `state` has history after the cursor.
    async fn write_segment(&self, mut cursor: Cursor, state: &Snapshot) -> Result<Cursor, ArchiveError> {
        let ArchiverParts { timeline, urgency, .. } = &self.parts;
        let archive = &self.timed;
        let began = Instant::now();
        let mut written = 0;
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
                written += batch.events.iter().map(|event| (event.kv.key.len() + event.kv.value.len()) as u64).sum::<u64>();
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
        self.hold.uploaded(cursor.revision, written, began);
        let mut progress = self.progress.lock();
        progress.uploads += 1;
        progress.last_upload = timeline.now();
        progress.waiting_since = progress.waiting_since.map(|since| since.max(segment.last.time));
        if let Some(run) = &mut progress.run {
            run.log_bytes += body.len() as u64;
        }
        self.uploaded.notify_one();
        Ok(cursor)
    }

    async fn write_base_if_due(&self) -> Result<(), ArchiveError> {
        let mut basing = self.basing.lock().await;
        let ArchiverParts { archive, store, timeline, .. } = &self.parts;
        let Some(run) = self.progress.lock().run else { return Ok(()) };
        // A base from before a loss was found may not reach the run's end.
        basing.take_if(|(then, upload)| then.id != run.id || then.base != run.base || !upload.is_worth_resuming());
        let state = store.snapshot().without_history();
        let is_long = run.log_bytes >= MIN_LOG_BYTES.max(state.memory().live / 2);
        if let BaseState::WrittenAt(based) = run.base
            && basing.is_none()
            && !is_long
            && (run.log_bytes == 0 || timeline.now() < based.plus(crate::shortened(BASE_INTERVAL)))
        {
            return Ok(());
        }
        let time = timeline.time_of(state.revision());
        let (then, upload) = basing.get_or_insert_with(move || (run, BaseUpload::new(run.id, state, time)));
        let run = *then;
        upload.send(archive).await?;
        *basing = None;
        let mut progress = self.progress.lock();
        if let Some(current) = progress.run.as_mut().filter(|current| current.id == run.id) {
            *current = RunProgress { base: BaseState::WrittenAt(timeline.now()), log_bytes: current.log_bytes.saturating_sub(run.log_bytes), ..run };
            progress.failures = 0;
            progress.is_lost = false;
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
