//! One cluster with its archiver, and an oracle that remembers every state.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use wheelhouse_archive::{Archive, ArchiveError, Archiver, ArchiverParts, Bucket, Escrow, RecoveryKey, Retention, Selection, Timeline, Urgency};
use wheelhouse_base::{Clock, ClusterId, Moment, Revision, Timestamp};
use wheelhouse_mvcc::{Command, Snapshot, State, Txn};
use wheelhouse_store::{HistoryHolder, MemoryStore, Store};

use crate::bucket::{FaultyBucket, PausedClock};

pub const KEY: [u8; 32] = [7; 32];
pub const HEARTBEAT: &str = "heartbeat";

pub struct World {
    pub clock: PausedClock,
    pub bucket: Arc<FaultyBucket>,
    pub store: Arc<MemoryStore>,
    pub archive: Archive,
    pub recovery_key: RecoveryKey,
    /// Every state, with the time at which it was written.
    pub oracle: BTreeMap<Revision, (Timestamp, Snapshot)>,
    timeline: Timeline,
    leader: Option<(Arc<Archiver>, JoinHandle<()>)>,
}

pub fn cluster() -> ClusterId {
    ClusterId::from_random(1)
}

pub fn records(state: &Snapshot) -> Vec<(Bytes, Bytes, Revision)> {
    state.range(b"", None).map(|record| (record.key.clone(), record.value.clone(), record.mod_revision)).collect()
}

fn follow(store: &Arc<MemoryStore>, clock: PausedClock) -> Timeline {
    let timeline = Timeline::new(Arc::new(clock));
    let (follower, followed) = (timeline.clone(), store.clone());
    tokio::spawn(async move { follower.follow(&*followed).await });
    timeline
}

impl World {
    pub fn new(seed: u64) -> Self {
        let clock = PausedClock { began: Instant::now(), ahead: Duration::ZERO };
        let (bucket, store) = (Arc::new(FaultyBucket::new(seed, clock)), Arc::new(MemoryStore::new(State::new())));
        let timeline = follow(&store, clock);
        let oracle = [(1, (clock.now(), store.snapshot()))].into();
        let archive = Archive::new(Bucket::new(bucket.clone()), cluster(), &[KEY]);
        Self { clock, bucket, store, archive, recovery_key: RecoveryKey::generate(), oracle, timeline, leader: None }
    }

    pub fn parts(&self) -> ArchiverParts {
        ArchiverParts {
            archive: Archive::new(Bucket::new(self.bucket.clone()), cluster(), &[KEY]),
            store: self.store.clone(),
            timeline: self.timeline.clone(),
            escrow: Escrow { service: "ours".into(), recipient: self.recovery_key.public().clone(), secrets: Box::new(|| KEY.to_vec().into()) },
            retention: Retention::default(),
            founded: 0,
            rebuilt_from: None,
            urgency: |event| if event.kv.key == HEARTBEAT { Urgency::Heartbeat } else { Urgency::Normal },
        }
    }

    /// Kills the leader wherever it is, and starts another one.
    pub fn elect_with(&mut self, parts: ArchiverParts) {
        self.elect_archiver(Archiver::new(parts));
    }

    pub fn elect_archiver(&mut self, archiver: Archiver) {
        let archiver = Arc::new(archiver);
        let running = archiver.clone();
        if let Some((_, task)) = self.leader.replace((archiver, tokio::spawn(async move { running.run().await }))) {
            task.abort();
        }
    }

    pub fn elect(&mut self) {
        self.elect_with(self.parts());
    }

    /// Restarts every replica. The times of the revisions are forgotten.
    pub async fn restart(&mut self) {
        self.timeline = follow(&self.store, self.clock);
        self.elect();
        tokio::task::yield_now().await;
    }

    /// The revision that the store had at `time`.
    pub fn revision_at(&self, time: Timestamp) -> Revision {
        *self.oracle.iter().rfind(|(_, (written, _))| *written <= time).unwrap().0
    }

    pub fn archiver(&self) -> &Archiver {
        &self.leader.as_ref().unwrap().0
    }

    pub async fn write(&mut self, txn: Txn) -> Revision {
        self.store.commit(Command::Txn { txn, fence: None }).await.unwrap();
        let state = self.store.snapshot();
        self.oracle.entry(state.revision()).or_insert((self.clock.now(), state.without_history()));
        state.revision()
    }

    /// Writes, and lets `seconds` pass.
    pub async fn put(&mut self, key: &str, seconds: u64) -> Revision {
        let revision = self.write(Txn::default().put(key.to_owned(), format!("at {}", self.oracle.len()))).await;
        tokio::time::sleep(Duration::from_secs(seconds)).await;
        revision
    }

    pub async fn compact(&self) {
        self.store.commit(Command::Compact { revision: self.store.snapshot().revision() }).await.unwrap();
    }

    /// Compacts as far as the archiver allows, as a leader does whose history is over its limit.
    pub async fn trim(&self) {
        let revision = self.archiver().held_after().unwrap_or_else(|| self.store.snapshot().revision());
        self.store.commit(Command::Compact { revision }).await.unwrap();
    }

    /// Recalls a moment, checks it against the oracle, and returns its revision.
    pub async fn recall(&self, moment: Moment) -> Result<Revision, ArchiveError> {
        let recalled = self.archive.recall(moment, &Selection::default()).await?;
        assert_eq!(records(&recalled.state), records(&self.oracle[&recalled.point.revision].1), "{moment}");
        Ok(recalled.point.revision)
    }

    pub async fn spans(&self) -> Vec<(Revision, Revision)> {
        self.archive.catalog().await.unwrap().spans().iter().map(|span| (span.from.revision, span.to.revision)).collect()
    }
}

impl Drop for World {
    fn drop(&mut self) {
        self.store.stop();
    }
}
