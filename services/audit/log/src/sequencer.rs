//! The leader's part: receives batches, numbers their events, and creates segments.
//!
//! ```text
//! confirm the term ─▶ find the tail ─▶ plan ─▶ create if absent ─▶ confirm the term ─▶ acknowledge
//!        ▲───────────────────────────────────────── it exists
//! ```

mod inbox;
mod plan;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};
use wheelhouse_archive::ArchiveError;
use wheelhouse_base::{Backoff, Clock, Timestamp};
use wheelhouse_runtime::Tasks;

use self::inbox::Inbox;
use self::plan::{Item, Plan, plan};
use crate::block::Block;
use crate::log::Tail;
use crate::segment::{Object, Segment};
use crate::wire::Batch;
use crate::{Event, Log, Loss, MalformedBatch, Timing};

const RETRIES: Backoff = Backoff { first: Duration::from_millis(250), max: Duration::from_secs(8) };

/// A creation that conflicts more often in a row counts as a failure of the bucket.
const MAX_CONFLICTS: usize = 4;

/// The replica that runs a sequencer.
#[async_trait]
pub trait Leader: Send + Sync + 'static {
    /// Asks a quorum whether this replica leads.
    async fn confirm(&self) -> Option<Lead>;

    /// The highest replica number from before a restore. Up to it, numbers may be unused, so one that no segment noted is not a loss.
    fn founded_after(&self) -> u64;

    /// The highest sequence that any leader is known to have stored, from outside the bucket. A log
    /// that ends below it has gone back.
    async fn known_head(&self) -> u64 {
        0
    }

    /// When the members started from copies of their disks, if all that answer did. The bucket and [`Self::known_head`] may have gone back
    /// with them.
    async fn copied_at(&self) -> Option<Timestamp> {
        None
    }

    /// Replaces [`Timing::cut_after`]. It is asked with each batch, and spools repeat theirs, so a shorter wait soon applies to waiting events.
    fn cut_after(&self) -> Option<Duration> {
        None
    }

    /// The events that record a loss, or none to excuse it. It may be called again for the same loss.
    async fn describe(&self, loss: &Loss) -> Vec<Event>;

    /// The log may have grown, and has recorded these losses.
    fn stored(&self, last_sequence: u64, losses: &[Loss]);
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lead {
    pub term: u64,
    /// The members. Segments note them, so one that leaves without retiring its spool is a loss even if it never sent anything.
    /// Their names are consecutive numbers, so a number that no segment noted is a loss too. If this is empty, no replica counts as gone.
    pub replicas: Vec<String>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("this replica no longer leads the audit log; the events may or may not be stored")]
pub struct NotLeader;

/// Cheap to clone. It has a task only while it has work, and it may outlive a term.
#[derive(Clone)]
pub struct Sequencer {
    shared: Arc<Shared>,
    tasks: Tasks,
}

struct Shared {
    id: u64,
    log: Log,
    leader: Arc<dyn Leader>,
    clock: Arc<dyn Clock>,
    timing: Timing,
    inbox: Mutex<Inbox>,
    scheduled: Notify,
}

enum Failure {
    Deposed,
    Bucket(ArchiveError),
}

impl Sequencer {
    pub fn new(log: Log, leader: Arc<dyn Leader>, clock: Arc<dyn Clock>, timing: Timing, tasks: Tasks) -> Self {
        Self { shared: Arc::new(Shared { id: rand::random(), log, leader, clock, timing, inbox: Mutex::default(), scheduled: Notify::new() }), tasks }
    }

    /// Answers a spool's batch, without waiting for the bucket.
    pub fn receive(&self, batch: Bytes) -> Result<Bytes, MalformedBatch> {
        let batch = Batch::decode(batch).ok_or(MalformedBatch)?;
        let Shared { leader, timing, .. } = &*self.shared;
        let timing = Timing { cut_after: leader.cut_after().unwrap_or(timing.cut_after), ..*timing };
        Ok(self.update(|inbox| inbox.receive(batch, timing, Instant::now())).encode())
    }

    /// Stores events at once, with everything else that has arrived. It waits for as long as the bucket is away.
    pub async fn append(&self, events: Vec<Event>) -> Result<(), NotLeader> {
        let blocks = Block::of(&events);
        self.update(|inbox| inbox.append(blocks, Instant::now())).await.map_err(|_| NotLeader)
    }

    /// Stores everything that has arrived.
    pub async fn flush(&self) -> Result<(), NotLeader> {
        self.append(Vec::new()).await
    }

    /// Compares the log with the members, and tests that the bucket still has its end. Uploads only if something has changed.
    pub fn check(&self) {
        self.update(|inbox| {
            inbox.wants_check = true;
            inbox.schedule(Instant::now());
        });
    }

    /// Why the last upload failed.
    pub fn error(&self) -> Option<String> {
        self.shared.inbox.lock().error.clone()
    }

    /// Whether events take longer than usual: an upload has failed or is late, or a spool has more than it could send.
    pub fn backlog(&self) -> bool {
        self.shared.inbox.lock().has_backlog(Instant::now())
    }

    /// Whether waiting is likely to store more: nothing fails, and there is a backlog or a spool is being emptied.
    pub fn is_catching_up(&self) -> bool {
        self.shared.inbox.lock().is_catching_up(Instant::now())
    }

    fn update<T>(&self, change: impl FnOnce(&mut Inbox) -> T) -> T {
        let mut inbox = self.shared.inbox.lock();
        let due = inbox.due;
        let result = change(&mut inbox);
        let (is_rescheduled, must_start) = (inbox.due != due, inbox.due.is_some() && !std::mem::replace(&mut inbox.is_running, true));
        drop(inbox);
        if must_start {
            let (shared, mut stop) = (Arc::clone(&self.shared), self.tasks.stop_signal());
            self.tasks.spawn("audit sequencer", async move {
                if stop.or(shared.run()).await.is_none() {
                    let mut inbox = shared.inbox.lock();
                    inbox.deposed();
                    inbox.is_running = false;
                }
            });
        } else if is_rescheduled {
            self.shared.scheduled.notify_one();
        }
        result
    }
}

impl Shared {
    async fn run(&self) {
        let (mut retries, mut losses) = (0, Vec::new());
        while self.wait_until_due().await {
            let wants_check = {
                let mut inbox = self.inbox.lock();
                (inbox.due, inbox.uploading_since) = (None, Some(Instant::now()));
                std::mem::take(&mut inbox.wants_check)
            };
            let outcome = self.upload(wants_check, &mut losses).await;
            let mut inbox = self.inbox.lock();
            inbox.uploading_since = None;
            match outcome {
                Ok(()) => retries = 0,
                Err(Failure::Deposed) => {
                    inbox.deposed();
                    inbox.is_running = inbox.due.is_some();
                    if !inbox.is_running {
                        return;
                    }
                }
                Err(Failure::Bucket(error)) => {
                    if inbox.error.replace(error.to_string()).is_none() {
                        tracing::warn!(log = %self.log.id(), error = %error.detailed(), "failed to upload audit events; retrying");
                    }
                    inbox.wants_check |= wants_check;
                    inbox.due = Some(Instant::now() + RETRIES.delay(retries));
                    retries += 1;
                }
            }
        }
    }

    /// Returns `false` when the task ends for lack of work.
    async fn wait_until_due(&self) -> bool {
        let rest_at = Instant::now() + self.timing.rest_after;
        loop {
            let deadline = {
                let mut inbox = self.inbox.lock();
                if inbox.due.unwrap_or(rest_at) <= Instant::now() {
                    inbox.is_running = inbox.due.is_some();
                    return inbox.is_running;
                }
                inbox.due.unwrap_or(rest_at)
            };
            let _ = timeout_at(deadline, self.scheduled.notified()).await;
        }
    }

    /// `losses` are those of an earlier attempt, which may have succeeded.
    async fn upload(&self, wants_check: bool, losses: &mut Vec<Loss>) -> Result<(), Failure> {
        let Lead { term, replicas } = self.leader.confirm().await.ok_or(Failure::Deposed)?;
        self.inbox.lock().unnoted.extend(replicas.iter().cloned());
        let known = self.inbox.lock().tail_in(term);
        // A tail that was read after the term was confirmed may be a later leader's, so the term is confirmed again.
        let (mut tail, mut confirmed) = match known {
            Some(tail) if !wants_check => (tail, Some(replicas)),
            known => (self.find_tail(known).await.map_err(Failure::Bucket)?, None),
        };
        for _ in 0..MAX_CONFLICTS {
            let members = match confirmed.take() {
                Some(members) => members,
                None => self.members_in(term).await?,
            };
            let silent_since = Instant::now().checked_sub(self.timing.handover_grace);
            let input = self.inbox.lock().input(self.id, members, silent_since, self.clock.now());
            if let Some(plan) = plan(&tail, input, self.leader.founded_after()) {
                let segment = self.segment(plan, losses).await;
                if !self.log.create(tail.next, &segment).await.map_err(Failure::Bucket)? {
                    tail = self.log.tail(Some(tail), self.clock.now()).await.map_err(Failure::Bucket)?;
                    continue;
                }
                let has_jumped = tail.has_jumped || segment.first > tail.next.place.sequence;
                tail = Tail { has_jumped, ..Tail::after(tail.next, &segment) };
            }
            let (members, last) = (self.members_in(term).await?, tail.next.place.sequence - 1);
            self.inbox.lock().settled(term, tail, &members, self.timing, Instant::now());
            self.leader.stored(last, &std::mem::take(losses));
            return Ok(());
        }
        Err(Failure::Bucket(ArchiveError::damaged(&self.log.path(Object::Segment(tail.next)), "conflicts with another upload")))
    }

    async fn members_in(&self, term: u64) -> Result<Vec<String>, Failure> {
        self.leader.confirm().await.filter(|lead| lead.term == term).map(|lead| lead.replicas).ok_or(Failure::Deposed)
    }

    /// Reads the tail from the bucket, or tests that the bucket still has the known one.
    async fn find_tail(&self, known: Option<Tail>) -> Result<Tail, ArchiveError> {
        let Some(mut tail) = known else { return self.first_tail().await };
        if let Some(last) = tail.last {
            tail.is_lost = self.log.download(Object::Segment(last)).await?.is_none();
        }
        self.log.tail(Some(tail), self.clock.now()).await
    }

    async fn first_tail(&self) -> Result<Tail, ArchiveError> {
        // Asked first, so that another leader's new segment does not look lost.
        let (head, copied_at) = tokio::join!(self.leader.known_head(), self.leader.copied_at());
        let mut tail = self.log.tail(None, self.clock.now()).await?;
        if let Some(copied_at) = copied_at.filter(|at| !tail.has_continued(*at, self.clock.now())) {
            tail.floor = tail.floor.max(copied_at.as_micros().cast_unsigned());
        }
        Ok(if tail.first(self.clock.now()) <= head { Tail { is_lost: true, floor: head.saturating_add(1), ..tail } } else { tail })
    }

    async fn segment(&self, plan: Plan, losses: &mut Vec<Loss>) -> Segment {
        let (mut blocks, mut described) = (Vec::new(), Vec::new());
        for item in plan.items {
            match item {
                Item::Block(block) => blocks.push(block),
                Item::Loss(loss) => {
                    let events = self.leader.describe(&loss).await;
                    blocks.extend(Block::of(&events));
                    described.extend((!events.is_empty()).then_some(loss));
                }
            }
        }
        if !described.is_empty() {
            *losses = described;
        }
        Segment { first: plan.first, progress: plan.progress, blocks }
    }
}
