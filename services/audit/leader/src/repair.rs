//! Gives every committed write of a client an event, whatever happened to the replica that took it.
//!
//! ```text
//! receipts after the checkpoint ─▶ Checklist ◀─ events after the checkpoint
//!                                      └─ still open after the grace period ─▶ an event from the receipt ─▶ the log
//! ```
//!
//! The leader compares all the time, and not only after a Gap. So it need not know whether a host was killed, is cut off or will ever return.
//! A recovered event is crossed off like any other, and the checkpoint moves only then: the next leader continues an interrupted repair. If the
//! original arrives after all, the log has both, under one audit id.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};
use wheelhouse_access::audit::{Entry, Receipt};
use wheelhouse_audit_log::Reader;
use wheelhouse_backup::keys::{self, FOUNDED, Founded};
use wheelhouse_base::{Backoff, Revision, Timestamp};
use wheelhouse_kinds::fleet::cluster::backup::OriginKind;
use wheelhouse_maintenance::backup::receipts::Committed;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_runtime::ticks::tick;

use crate::checklist::{Checklist, Checkpoint, Write};
use crate::{Leading, Owner};

/// The longest that a write waits while spools send their backlog.
const MAX_GRACE: Duration = Duration::from_secs(300);

/// Between steps while there is work. It is short, because a busy store soon compacts its history.
const PAUSE: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(4) };

/// `wait_for` needs a timeout, and loads the store when it expires.
const FOREVER: Duration = Duration::from_secs(365 * 86_400);

const UPLOAD_TIMEOUT: Duration = Duration::from_secs(10);

/// About 40 MB, reached only while the bucket is away. Further receipts wait in the store and its archive.
const MAX_OPEN_WRITES: usize = 100_000;

/// The checkpoint is saved this long after writes were verified, and at most with every second upload of events. It is also saved once a next
/// leader would read this many events or revisions again.
const SAVE_AFTER: Duration = Duration::from_secs(10);
const SAVE_AFTER_EVENTS: u64 = 10_000;
const SAVE_AFTER_REVISIONS: Revision = 100_000;

/// Writes that need no event, such as the renewals of a lease, move the checkpoint only this often.
const SAVE_UNAUDITED_AFTER: Duration = Duration::from_secs(3600);

pub(super) struct Repair {
    list: Checklist<Committed>,
    /// In the ledger.
    saved: Option<Checkpoint>,
    /// The revision of the last receipt, and when the first one after the saved checkpoint was taken.
    unsaved: Option<(Revision, Instant)>,
    /// When receipts last made the checkpoint due.
    noted: Option<Instant>,
    /// Kept while writes are open.
    reader: Option<Reader>,
    /// The log's head when it was last compared with all open writes.
    compared_at: Option<u64>,
    /// When the bucket last failed, or a spool had a backlog. The originals of open writes may still be on their way then.
    troubled: Timestamp,
}

/// Why a step runs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Occasion {
    Writes,
    /// The log has grown and no receipt was written, so an unloaded store stays unloaded.
    Events,
    /// The cluster stops, and the spools that answer are empty.
    Stop,
}

impl Leading {
    /// Runs until it is dropped. Without writes or events, it waits without a timer.
    pub(super) async fn repair_writes(&self) {
        let store = &*self.replica.store;
        while let Some(revision) = self.awaits_origin() {
            Box::pin(keys::changed(store, FOUNDED, revision)).await;
        }
        let (mut occasion, mut pause, mut watch) = (Occasion::Writes, PAUSE.first, None);
        loop {
            let stepped = Box::pin(self.step(occasion)).await;
            if let Err(error) = &stepped
                && pause == PAUSE.first
            {
                tracing::info!(cluster = %self.replica.id.cluster, %error, "failed to compare the audit log with the store; retrying");
            }
            pause = if stepped.is_ok() { PAUSE.first } else { PAUSE.after(pause) };
            occasion = match stepped.ok().flatten() {
                Some(revision) => {
                    // Kept until the next write, because a new watch would load an unloaded store.
                    let written = watch.get_or_insert_with(|| Box::pin(self.until_receipt_after(revision)));
                    tokio::select! {
                        biased;
                        () = written.as_mut() => Occasion::Writes,
                        () = self.repair_due.notified() => Occasion::Events,
                    }
                }
                None => Occasion::Writes,
            };
            if occasion == Occasion::Writes {
                watch = None;
                // A retry waits its whole backoff.
                if pause == PAUSE.first { tick(pause) } else { sleep(pause) }.await;
            }
        }
    }

    /// Repairs and saves without a grace period.
    pub(super) async fn repair_now(&self) -> anyhow::Result<()> {
        while self.step(Occasion::Stop).await?.is_none() {}
        Ok(())
    }

    /// Leaves the store unloaded while `revision` is its last.
    async fn until_receipt_after(&self, revision: Revision) {
        let _ = self.replica.store.wait_for(revision + 1, FOREVER).await;
        keys::changed(&*self.replica.store, Receipt::KEY, revision).await;
    }

    /// The store's revision, while a new group has not loaded its first state.
    fn awaits_origin(&self) -> Option<Revision> {
        let has_origin = self.replica.orders().borrow().origin.as_ref().is_some_and(|origin| origin.kind != OriginKind::Import);
        has_origin.then(|| self.replica.store.snapshot()).filter(|state| state.get(FOUNDED.as_bytes()).is_none()).map(|state| state.revision())
    }

    /// Returns the revision after which a receipt makes new work, or `None` if work is left.
    async fn step(&self, occasion: Occasion) -> anyhow::Result<Option<Revision>> {
        let mut slot = self.repair.lock().await;
        if slot.is_none() {
            let saved = self.ledger().await?.verified;
            *slot = Some(Box::new(Repair::new(saved, &self.replica.store.snapshot())));
        }
        let repair = slot.as_mut().expect("it was just set");
        let stepped = repair.step(self, occasion).await;
        if stepped.is_err() {
            repair.troubled = self.host.now();
        }
        stepped
    }
}

impl Repair {
    fn new(saved: Option<Checkpoint>, state: &Snapshot) -> Self {
        // A checkpoint is ahead of the store after all hosts have returned to a copy of their data.
        let start = saved.filter(|saved| saved.revision <= state.revision());
        let start = start.unwrap_or(Checkpoint { revision: state.history_start().saturating_sub(1), ..saved.unwrap_or_default() });
        let list = Checklist::new(start);
        Self { list, saved, unsaved: None, noted: None, reader: None, compared_at: None, troubled: Timestamp::default() }
    }

    async fn step(&mut self, leading: &Leading, occasion: Occasion) -> anyhow::Result<Option<Revision>> {
        // Before the store's revision; see the checklist.
        let head = leading.head.load(Ordering::Acquire);
        let has_all = self.collect(leading, occasion).await?;
        let sequencer = leading.sequencer(&Owner::Cluster);
        if sequencer.backlog() {
            self.troubled = leading.host.now();
        }
        let has_overdue = self.list.has_overdue(self.due(leading, occasion));
        // Slow uploads may never leave a pause for a flush. The events that they store are still crossed off.
        let flushed = if has_overdue { timeout(UPLOAD_TIMEOUT, sequencer.flush()).await } else { Ok(Ok(())) };
        if (has_overdue && flushed == Ok(Ok(()))) || self.compared_at != Some(head) {
            self.compare(leading).await?;
        }
        self.compared_at = has_all.then_some(head);
        self.list.compared(if has_all { head } else { 0 });
        flushed??;
        if has_overdue {
            self.recover(leading, occasion).await?;
        }
        self.save(leading, occasion).await?;
        if self.list.open_writes() > 0 || !has_all || self.unsaved.is_some() {
            return Ok(None);
        }
        self.reader = None;
        Ok(Some(self.list.reached().revision))
    }

    /// Adds the new receipts to the checklist. Returns whether it has reached the store's revision.
    async fn collect(&mut self, leading: &Leading, occasion: Occasion) -> anyhow::Result<bool> {
        let (store, reached) = (&leading.replica.store, self.list.reached().revision);
        if leading.replica.group.revision() == reached || (occasion == Occasion::Events && store.snapshot_if_loaded().is_none()) {
            return Ok(true);
        }
        if self.list.open_writes() >= MAX_OPEN_WRITES {
            return Ok(false);
        }
        let state = store.snapshot();
        let (after, until) = span(&state, reached);
        if after >= until {
            self.list.add([], until);
            return Ok(true);
        }
        let receipts = leading.replica.server.receipts(after, until).await?;
        if receipts.unknown {
            tracing::warn!(cluster = %leading.replica.id.cluster, after, until, "cannot verify the audit log: receipts are compacted and not archived");
        }
        if !receipts.entries.is_empty() || self.noted.is_none_or(|noted| noted.elapsed() >= SAVE_UNAUDITED_AFTER) {
            self.unsaved = Some((receipts.reached, self.unsaved.map_or_else(Instant::now, |(_, since)| since)));
            self.noted = Some(Instant::now());
        }
        let now = leading.host.now();
        let write = |receipt: Committed| {
            let since = if receipt.is_restore() { Timestamp::default() } else { now };
            (receipt.revision, Write { audit_id: receipt.audit_id().to_owned(), receipt, since })
        };
        self.list.add(receipts.entries.into_iter().map(write), receipts.reached);
        Ok(receipts.reached == state.revision())
    }

    /// Crosses off the writes whose events are in the bucket.
    async fn compare(&mut self, leading: &Leading) -> anyhow::Result<()> {
        let mut after = self.list.reached().sequence;
        while self.list.open_writes() > 0 {
            let (list, reader) = (&mut self.list, self.reader.get_or_insert_with(|| leading.log_of(&Owner::Cluster).reader()));
            let reached = reader.scan(after, |line| list.cross_off(line)).await?;
            // The head is 0 until this leader has read it.
            if reached <= after || (1..=reached).contains(&leading.head.load(Ordering::Acquire)) {
                break;
            }
            after = reached;
        }
        Ok(())
    }

    async fn recover(&mut self, leading: &Leading, occasion: Occasion) -> anyhow::Result<()> {
        let due = self.due(leading, occasion);
        let entries: Vec<Entry> = self.list.take_overdue(due, leading.host.now()).into_iter().map(Committed::to_entry).collect();
        if !entries.is_empty() {
            tracing::info!(cluster = %leading.replica.id.cluster, writes = entries.len(), "recovering audit events from receipts");
            timeout(UPLOAD_TIMEOUT, leading.append_to(&Owner::Cluster, &entries)).await??;
        }
        Ok(())
    }

    /// Writes that have waited since this time are overdue.
    fn due(&self, leading: &Leading, occasion: Occasion) -> Timestamp {
        let now = leading.host.now();
        let usual = leading.timers().audit_repair();
        let grace = match occasion {
            Occasion::Stop => Duration::ZERO,
            _ if now.since(self.troubled) < usual => MAX_GRACE.max(usual),
            _ => usual,
        };
        Timestamp::from_micros(now.as_micros() - grace.as_micros() as i64)
    }

    async fn save(&mut self, leading: &Leading, occasion: Occasion) -> anyhow::Result<()> {
        let (verified, saved) = (self.list.verified(), self.saved.unwrap_or_default());
        let save_after = SAVE_AFTER.max(2 * leading.timers().audit_upload());
        let is_due = self.saved.is_none() || occasion == Occasion::Stop || self.unsaved.is_some_and(|(_, since)| since.elapsed() >= save_after);
        if !is_due && verified.sequence < saved.sequence + SAVE_AFTER_EVENTS && verified.revision < saved.revision + SAVE_AFTER_REVISIONS {
            return Ok(());
        }
        // The old hosts of a recovered service must not move the checkpoint back.
        if verified.revision >= saved.revision {
            leading.edit_ledger(|ledger| ledger.verified = Some(verified)).await?;
            self.saved = Some(verified);
        }
        self.unsaved = self.unsaved.filter(|(last, _)| *last > verified.revision).map(|(last, _)| (last, Instant::now()));
        Ok(())
    }
}

/// The revisions `(after, until]` in which to look for the receipts that follow `reached`. It leaves out what would be read from the archive in vain.
fn span(state: &Snapshot, mut reached: Revision) -> (Revision, Revision) {
    // The receipts of the group before a recovery or an undelete are only in the archive.
    if let Some(founded) = keys::read::<Founded>(state, FOUNDED).filter(|founded| reached < founded.revision && founded.revision <= state.revision())
    {
        if reached < founded.from.revision {
            return (reached, founded.from.revision);
        }
        reached = founded.revision;
    }
    if state.get(Receipt::KEY.as_bytes()).is_none_or(|last| last.mod_revision <= reached) {
        return (state.revision(), state.revision());
    }
    let kept = state.history_start().saturating_sub(1);
    let is_quiet_until_kept = || {
        let mut events = state.history_of(kept, |key| key == Receipt::KEY.as_bytes()).into_iter().flatten().flat_map(|batch| &batch.events);
        let first = events.find(|event| event.kv.key == Receipt::KEY.as_bytes());
        first.is_some_and(|first| first.prev.as_ref().is_none_or(|before| before.mod_revision <= reached))
    };
    (if reached < kept && is_quiet_until_kept() { kept } else { reached }, state.revision())
}
