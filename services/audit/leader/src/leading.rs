//! The logs that a replica sequences, for the length of one leadership.
//!
//! It is independent of the controllers, so it continues while they are stopped, the store is unloaded or a restore runs. A suspended cluster has
//! one while its stores run without clients.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};
use wheelhouse_access::audit::{Entry, annotation};
use wheelhouse_archive::{ArchiveError, Bucket, CUT_AFTER};
use wheelhouse_audit_log::{Cause, Event, Keys, Lead, Leader, Log, LogId, Loss, NotLeader, Sequencer, Timing};
use wheelhouse_backup::Replica;
use wheelhouse_backup::flags::Timers;
use wheelhouse_base::{Clock, HostName, ReplicaId, Term, Timestamp, rfc3339};
use wheelhouse_kinds::fleet::{tenant_namespace, tenant_of_namespace};
use wheelhouse_runtime::Tasks;

use crate::ledger::Ledger;
use crate::notify::Occurrence;
use crate::repair::Repair;
use crate::{HostAudit, Owner, ReplicaAudit};

/// Before a new leader compares the log with the store and the members: a minimum and a spread. The elections after a host's failure go first.
const START_DELAY_MILLIS: (u64, u64) = (1000, 2000);

/// How long the audit log holds up a suspension or a deletion, unless events are still on their way to the bucket.
const FINISH_TIMEOUT: Duration = Duration::from_secs(15);

/// The longest that it does so in any case. A full spool takes about this long at 4 Mbit/s.
const MAX_FINISH_TIME: Duration = Duration::from_secs(600);

pub(crate) struct Leading {
    pub host: Arc<HostAudit>,
    pub replica: Arc<Replica>,
    pub(super) term: Term,
    pub(super) bucket: Bucket,
    pub(super) keys: Keys,
    this: Weak<Self>,
    /// The replica's.
    tasks: Tasks,
    pub(super) members_changed: watch::Receiver<()>,
    pub(super) sequencers: Mutex<BTreeMap<Owner, Sequencer>>,
    /// The last sequence that this leader has stored in a cluster's log.
    pub(super) head: AtomicU64,
    /// For the destinations.
    grown: Changed,
    pub(super) unmerged: Changed,
    /// The members, and former ones that are still handing over their spools.
    pub(super) roster: Mutex<BTreeMap<ReplicaId, HostName>>,
    pub(super) ledger: tokio::sync::Mutex<Option<Ledger>>,
    pub(super) repair: tokio::sync::Mutex<Option<Box<Repair>>>,
    pub(super) repair_due: Notify,
    pub(super) survey_due: Notify,
    /// When the last upload for a reader began. Held during that upload.
    read_upload: tokio::sync::Mutex<Option<Instant>>,
}

/// One log, and whose it is.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Subject {
    /// The account's.
    pub namespace: String,
    /// The cluster's name. `None` for the account's own log.
    pub cluster: Option<String>,
    pub log: LogId,
    pub(super) owner: Owner,
}

/// The logs that have grown since one consumer last asked.
#[derive(Default)]
pub(super) struct Changed {
    owners: Mutex<BTreeSet<Owner>>,
    added: Notify,
}

/// A sequencer's view of the leadership. Its tasks are the replica's, and end when the term is no longer confirmed.
struct LogLeader {
    leading: Weak<Leading>,
    clock: Arc<dyn Clock>,
    owner: Owner,
}

impl Subject {
    /// The account's id.
    pub fn account(&self) -> &str {
        tenant_of_namespace(&self.namespace).unwrap_or_default()
    }
}

impl Changed {
    fn add(&self, owner: &Owner) {
        self.owners.lock().insert(owner.clone());
        self.added.notify_one();
    }

    /// Cancel-safe.
    pub async fn wait(&self) {
        while self.owners.lock().is_empty() {
            self.added.notified().await;
        }
    }

    pub fn take(&self) -> BTreeSet<Owner> {
        std::mem::take(&mut *self.owners.lock())
    }
}

impl Leading {
    /// Leads until `tasks` is dropped. Does nothing without an archive.
    pub fn start(audit: &ReplicaAudit, term: Term, tasks: &Tasks) {
        let ReplicaAudit { host, replica, .. } = audit;
        let (Some(backups), Some(spools)) = (&host.service.backups, &audit.spools) else { return };
        let leading = Arc::new_cyclic(|this| Self {
            host: Arc::clone(host),
            replica: Arc::clone(replica),
            term,
            bucket: backups.bucket().clone(),
            keys: Arc::clone(&spools.keys),
            this: this.clone(),
            tasks: audit.tasks.clone(),
            members_changed: audit.members_changed.subscribe(),
            sequencers: Mutex::default(),
            head: AtomicU64::new(0),
            grown: Changed::default(),
            unmerged: Changed::default(),
            roster: Mutex::default(),
            ledger: Default::default(),
            repair: Default::default(),
            repair_due: Notify::new(),
            survey_due: Notify::new(),
            read_upload: Default::default(),
        });
        *leading.roster.lock() = leading.members();
        *audit.leading.lock() = Arc::downgrade(&leading);
        tasks.spawn("audit", leading.run());
    }

    async fn run(self: Arc<Self>) {
        let checking = async {
            if self.is_system() {
                tokio::join!(self.follow_members(), self.survey_members(), Box::pin(self.keep_all_logs()));
                return;
            }
            Box::pin(self.note_serving()).await;
            let jitter = RandomState::new().hash_one(&self.replica.id.cluster) % START_DELAY_MILLIS.1;
            sleep(Duration::from_millis(START_DELAY_MILLIS.0 + jitter)).await;
            tokio::join!(self.follow_members(), self.survey_members(), self.repair_writes(), self.follow_bucket(), self.warn_of_kubeconfigs());
        };
        tokio::select! {
            biased;
            () = self.host.until_off() => {}
            _ = async { tokio::join!(checking, self.merge_logs(), crate::destinations::run(&self)) } => {}
        }
    }

    /// Brings every event into the bucket, as far as the replicas answer. For a cluster that serves no clients and is about to stop.
    pub async fn finish(self: &Arc<Self>) {
        let finishing = async {
            // After an outage, the sequencer may still be waiting for its next attempt.
            self.sequencer(&Owner::Cluster).flush().await?;
            let emptied = self.empty_members().await;
            self.repair_now().await?;
            anyhow::Ok(self.note_emptied(&emptied).await?)
        };
        let stalled = async {
            sleep(FINISH_TIMEOUT).await;
            while self.sequencer(&Owner::Cluster).is_catching_up() {
                sleep(FINISH_TIMEOUT).await;
            }
        };
        let finished = tokio::select! {
            finished = finishing => finished,
            _ = timeout(MAX_FINISH_TIME, stalled) => Err(anyhow::anyhow!("timed out")),
        };
        if let Err(error) = finished {
            tracing::warn!(cluster = %self.replica.id.cluster, error = format!("{error:#}"), "failed to store the last audit events");
        }
        crate::destinations::finish(self).await;
    }

    /// A tenant cluster's log, or those of all accounts.
    pub fn logs(&self) -> Vec<Subject> {
        let owners = if self.is_system() { Owner::accounts(&self.replica.store.snapshot()) } else { vec![Owner::Cluster] };
        owners.into_iter().map(|owner| self.subject(owner)).collect()
    }

    /// Waits until logs have grown since the last call. Cancel-safe, and for one consumer.
    pub async fn grown(&self) -> Vec<Subject> {
        self.grown.wait().await;
        self.grown.take().into_iter().filter(|owner| self.exists(owner)).map(|owner| self.subject(owner)).collect()
    }

    /// Returns once the events are in the bucket, and waits while it is away.
    pub(super) async fn append_to(&self, owner: &Owner, entries: &[Entry]) -> Result<(), NotLeader> {
        self.sequencer(owner).append(entries.iter().map(event).collect()).await
    }

    /// Stores the events that wait, for a reader. Readers cause no more uploads than the default wait would.
    pub(super) async fn upload_for_reader(&self) {
        let mut last = self.read_upload.lock().await;
        if last.is_none_or(|last| last.elapsed() >= CUT_AFTER) {
            *last = Some(Instant::now());
            let _ = self.sequencer(&Owner::Cluster).flush().await;
        }
    }

    pub(super) fn timers(&self) -> Timers {
        self.replica.timers(&self.host.service)
    }

    pub(super) fn is_current(&self) -> bool {
        let now = *self.replica.store.leadership().borrow();
        now.here && now.term == self.term && !self.host.is_off()
    }

    /// Nothing is written to another service's bucket.
    pub(super) async fn claim_bucket(&self) -> Result<(), ArchiveError> {
        let Some(backups) = &self.host.service.backups else { return Ok(()) };
        self.host.claimed.get_or_try_init(|| backups.claim()).await.copied()
    }

    pub(super) fn is_system(&self) -> bool {
        self.replica.id.cluster.is_system()
    }

    pub(super) fn log_of(&self, owner: &Owner) -> Log {
        Log::new(self.bucket.clone(), owner.log(&self.replica.id.cluster), Arc::clone(&self.keys)).charged_to(self.replica.server.cpu().clone())
    }

    pub(super) fn sequencer(&self, owner: &Owner) -> Sequencer {
        let create = || {
            let clock = Arc::clone(&self.host.service.clock);
            let leader = Arc::new(LogLeader { leading: self.this.clone(), clock: Arc::clone(&clock), owner: owner.clone() });
            Sequencer::new(self.log_of(owner), leader, clock, Timing::default(), self.tasks.clone())
        };
        self.sequencers.lock().entry(owner.clone()).or_insert_with(create).clone()
    }

    /// Compares the logs in use with the bucket and the roster.
    pub(super) fn check_logs(&self) {
        if !self.is_system() {
            self.sequencer(&Owner::Cluster);
        }
        let sequencers: Vec<Sequencer> = self.sequencers.lock().values().cloned().collect();
        sequencers.iter().for_each(Sequencer::check);
    }

    /// A spool that still has events of a deleted account sends them again, to a new sequencer.
    pub(super) fn drop_deleted_sequencers(&self) {
        let owners: Vec<Owner> = self.sequencers.lock().keys().cloned().collect();
        for owner in owners.iter().filter(|owner| !self.exists(owner)) {
            self.sequencers.lock().remove(owner);
        }
    }

    /// Returns soon after the log's account is deleted, and never for a cluster's log.
    pub(super) async fn until_deleted(&self, owner: &Owner) {
        if *owner == Owner::Cluster {
            return std::future::pending().await;
        }
        while self.exists(owner) {
            sleep(wheelhouse_archive::shortened(crate::deleted_accounts::INTERVAL)).await;
        }
    }

    /// Notifies the account of a Gap that is in the bucket.
    pub(super) fn announce_gap(&self, owner: &Owner, message: String) {
        if self.exists(owner) {
            let subject = self.subject(owner.clone());
            self.host.notices.raise(Occurrence::AuditGap, subject.account(), subject.cluster.as_deref().unwrap_or_default(), message);
        }
    }

    /// False for a deleted account, whose id another may have by now.
    fn exists(&self, owner: &Owner) -> bool {
        match owner {
            Owner::Cluster => true,
            Owner::Account { id, .. } => Owner::account(&self.replica.store.snapshot(), id).as_ref() == Some(owner),
        }
    }

    pub(super) fn subject(&self, owner: Owner) -> Subject {
        let (namespace, cluster) = match &owner {
            Owner::Account { id, .. } => (tenant_namespace(id), None),
            Owner::Cluster => {
                let cluster = self.replica.orders().borrow().cluster_ref.clone();
                (cluster.namespace, Some(cluster.name))
            }
        };
        Subject { namespace, cluster, log: owner.log(&self.replica.id.cluster), owner }
    }

    /// An emptied bucket is a loss too.
    async fn follow_bucket(&self) {
        let mut watch = self.bucket.watch();
        loop {
            Box::pin(watch.emptied()).await;
            self.check_logs();
        }
    }
}

#[async_trait]
impl Leader for LogLeader {
    async fn confirm(&self) -> Option<Lead> {
        let leading = self.leading.upgrade()?;
        leading.claim_bucket().await.ok()?;
        if !leading.replica.group.confirm_leadership(leading.term).await {
            return None;
        }
        let mut replicas = leading.members();
        replicas.extend(leading.roster.lock().clone());
        Box::pin(leading.excuse_new_members(&replicas)).await;
        Some(Lead { term: leading.term, replicas: replicas.keys().map(ToString::to_string).collect() })
    }

    fn founded_after(&self) -> u64 {
        let orders = self.leading.upgrade().map(|leading| leading.replica.orders());
        orders.and_then(|orders| Some(orders.borrow().origin.as_ref()?.after_replica_id)).unwrap_or_default()
    }

    async fn known_head(&self) -> u64 {
        let Some(leading) = self.leading.upgrade() else { return 0 };
        leading.members_head(&self.owner.log(&leading.replica.id.cluster)).await
    }

    async fn copied_at(&self) -> Option<Timestamp> {
        self.leading.upgrade()?.members_copied_at().await
    }

    fn cut_after(&self) -> Option<Duration> {
        Some(self.leading.upgrade()?.timers().audit_upload())
    }

    async fn describe(&self, loss: &Loss) -> Vec<Event> {
        if matches!(loss.cause, Cause::Gone)
            && let Some(leading) = self.leading.upgrade()
            && let Ok(ledger) = leading.ledger().await
            && loss.replica.parse().is_ok_and(|id| ledger.emptied.contains(&ReplicaId(id)))
        {
            return Vec::new();
        }
        vec![gap_event(loss, self.clock.now())]
    }

    fn stored(&self, last_sequence: u64, losses: &[Loss]) {
        let Some(leading) = self.leading.upgrade() else { return };
        leading.note_head(&self.owner.log(&leading.replica.id.cluster), last_sequence);
        leading.head.store(last_sequence, Ordering::Release);
        leading.grown.add(&self.owner);
        leading.unmerged.add(&self.owner);
        leading.repair_due.notify_one();
        leading.survey_due.notify_one();
        losses.iter().for_each(|loss| leading.announce_gap(&self.owner, message(loss)));
    }
}

pub(super) fn gap(message: &str, now: Timestamp) -> Entry {
    Entry::gap(&uuid::Uuid::new_v4().to_string(), message, now)
}

pub(super) fn gap_event(loss: &Loss, now: Timestamp) -> Event {
    let mut entry = gap(&message(loss), now);
    if !loss.replica.is_empty() {
        entry = entry.annotated(annotation::REPLICA, loss.replica.as_str());
    }
    if let Cause::Dropped { events } = loss.cause {
        entry = entry.annotated(annotation::LOST, events.to_string());
    }
    event(&entry)
}

pub(super) fn message(loss: &Loss) -> String {
    if loss.replica.is_empty() {
        return loss.cause.to_string();
    }
    let since = if loss.since == Timestamp::default() { "the log's start".to_owned() } else { rfc3339(loss.since) };
    format!("{} (replica {}, from {since} to {})", loss.cause, loss.replica, rfc3339(loss.until))
}

pub(super) fn event(entry: &Entry) -> Event {
    Event { time: entry.time, line: entry.to_line() }
}
