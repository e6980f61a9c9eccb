//! A group with its real archiver: while the bucket works, no change leaves the history before its upload. Time is virtual.

#[path = "../../../archive/tests/simulation/bucket.rs"]
#[expect(dead_code, reason = "the archive's own tests use the rest")]
mod bucket;

use tokio::time::{Instant, sleep};
use wheelhouse_archive::{Archive, Archiver, ArchiverParts, Bucket, Escrow, RecoveryKey, Retention, Selection, Timeline, Urgency};
use wheelhouse_base::{Moment, Revision};
use wheelhouse_store::CommitError;

use self::bucket::{Faults, FaultyBucket, PausedClock};
use super::*;

const LIMIT: u64 = 256 << 10;
const LARGE: usize = 32 << 10;

/// Writes of `LARGE` that make eight histories.
const BURST: usize = 64;

/// Time for an upload and the compaction after it.
const UPLOADED: Duration = Duration::from_secs(10);

struct Archived {
    _managers: Vec<Arc<GroupManager>>,
    stores: Vec<ReplicatedStore>,
    /// One for each store. Only the one that a test runs uploads.
    archivers: Vec<Arc<Archiver>>,
    leader: usize,
    bucket: Arc<FaultyBucket>,
    archive: Archive,
}

impl Archived {
    /// Starts a group whose first write is archived.
    async fn start() -> Self {
        let world = World::new(3);
        let (managers, stores) = three(&world).await;
        let clock = PausedClock { began: Instant::now(), ahead: Duration::ZERO };
        let bucket = Arc::new(FaultyBucket::new(0, clock));
        let archive = Archive::new(Bucket::new(bucket.clone()), world.cluster.clone(), &[[7; 32]]);
        let recipient = RecoveryKey::generate().public().clone();
        let archiver_of = |store: &ReplicatedStore| {
            let archiver = Arc::new(Archiver::new(ArchiverParts {
                archive: archive.clone(),
                store: Arc::new(store.clone()),
                timeline: Timeline::new(Arc::new(clock)),
                escrow: Escrow { service: "ours".into(), recipient: recipient.clone(), secrets: Box::new(|| vec![7; 32].into()) },
                retention: Retention::default(),
                founded: 0,
                rebuilt_from: None,
                urgency: |_| Urgency::Normal,
            }));
            store.set_history_limit(LIMIT);
            store.set_history_holder(Arc::<Archiver>::downgrade(&archiver));
            archiver
        };
        let archivers: Vec<_> = stores.iter().map(archiver_of).collect();
        let leader = leader(&stores).await;
        stores[leader].commit(put("/first", "value")).await.unwrap();
        archivers[leader].flush().await.unwrap();
        Self { _managers: managers, stores, archivers, leader, bucket, archive }
    }

    /// Runs `work` beside the leader's archiver.
    async fn archiving<T>(&self, work: impl Future<Output = T>) -> T {
        tokio::select! {
            biased;
            () = self.archivers[self.leader].run() => panic!("the store has stopped"),
            done = work => done,
        }
    }

    /// Writes through a follower, as most clients do.
    async fn write(&self, key: &str, bytes: usize) -> Result<Outcome, CommitError> {
        self.stores[(self.leader + 1) % 3].commit(put(key, &"x".repeat(bytes))).await
    }

    /// Rewrites one key until a write is refused, and returns how many succeeded.
    async fn write_until_refused(&self) -> usize {
        for written in 0..BURST {
            match self.write("/hot", LARGE).await {
                Ok(_) => {}
                Err(CommitError::Overloaded) => return written,
                Err(error) => panic!("{error}"),
            }
        }
        BURST
    }

    fn history(&self) -> u64 {
        self.stores[self.leader].snapshot().memory().history
    }

    fn revision(&self) -> Revision {
        self.stores[self.leader].snapshot().revision()
    }

    /// The revisions after the first write that cannot be restored.
    async fn lost(&self) -> Vec<Revision> {
        let catalog = self.archive.catalog().await.unwrap();
        (2..=self.revision()).filter(|revision| !catalog.reaches(*revision)).collect()
    }

    async fn assert_whole_and_trimmed(&self) {
        assert_eq!(self.lost().await, [0; 0]);
        assert!(self.history() <= LIMIT, "{} bytes of history", self.history());
    }
}

#[tokio::test(start_paused = true)]
async fn moment_before_a_mass_deletion_survives_a_stalled_uploader() {
    let group = Archived::start().await;
    let store = &group.stores[group.leader];
    // It has started, and is then not polled, as on a host without CPU time for it.
    let mut uploader = group.archivers[group.leader].run();
    assert!(futures::poll!(&mut uploader).is_pending());
    for number in 0..BURST {
        group.write(&format!("/large/{number}"), LARGE).await.unwrap();
    }
    let full = group.revision();
    for number in 0..BURST {
        store.commit(Command::Txn { txn: Txn::default().delete(format!("/large/{number}")), fence: None }).await.unwrap();
    }
    sleep(Duration::from_secs(60)).await;

    tokio::time::timeout(UPLOADED, uploader).await.unwrap_err();
    let recalled = group.archive.recall(Moment::Revision(full), &Selection::default()).await.unwrap();
    assert_eq!(recalled.state.len(), BURST + 1);
    group.assert_whole_and_trimmed().await;
}

#[tokio::test(start_paused = true)]
async fn large_writes_wait_for_a_stalled_uploader_and_small_ones_pass() {
    let group = Archived::start().await;
    let mut uploader = group.archivers[group.leader].run();
    assert!(futures::poll!(&mut uploader).is_pending());
    assert!(group.write_until_refused().await < BURST);
    assert!((LIMIT..2 * LIMIT).contains(&group.history()), "{} bytes of history", group.history());
    group.write("/lease", 500).await.unwrap();

    let began = Instant::now();
    let resumed = async {
        sleep(Duration::from_secs(1)).await;
        tokio::time::timeout(UPLOADED, uploader).await.unwrap_err();
    };
    let (waited, ()) = tokio::join!(async { group.write("/hot", LARGE).await.map(|_| began.elapsed()) }, resumed);
    assert_eq!(waited.unwrap().as_secs(), 1);
    group.assert_whole_and_trimmed().await;
}

#[tokio::test(start_paused = true)]
async fn next_leader_uploads_what_the_previous_one_held() {
    let mut group = Archived::start().await;
    assert_eq!(group.write_until_refused().await, BURST, "no write waits for an archiver that has not started");
    let next = (group.leader + 1) % 3;
    group.stores[group.leader].transfer_leadership(Some(ReplicaId(next as u64))).await.unwrap();
    group.leader = next;
    group.write("/hot", LARGE).await.unwrap();
    sleep(Duration::from_secs(60)).await;

    group.archiving(sleep(Duration::from_secs(60))).await;
    group.assert_whole_and_trimmed().await;
}

#[tokio::test(start_paused = true)]
async fn slow_bucket_paces_a_burst_and_loses_nothing() {
    let group = Archived::start().await;
    group.bucket.faults.lock().max_delay = Duration::from_millis(300);
    let burst = async {
        for _ in 0..BURST {
            group.write("/hot", LARGE).await.unwrap();
            assert!(group.history() < 4 * LIMIT, "{} bytes of history", group.history());
        }
        sleep(UPLOADED).await;
    };
    group.archiving(burst).await;
    group.assert_whole_and_trimmed().await;
}

#[tokio::test(start_paused = true)]
async fn failing_or_crawling_bucket_delays_writes_briefly_and_the_hold_returns_with_it() {
    let failing = Faults { failures: 1.0, ..Faults::default() };
    let crawling = Faults { max_delay: Duration::from_secs(600), ..Faults::default() };
    for (faults, seconds) in [(failing, 3), (crawling, 11)] {
        let group = Archived::start().await;
        let outage = async {
            *group.bucket.faults.lock() = faults;
            let began = Instant::now();
            while group.write_until_refused().await < BURST {
                assert!(began.elapsed().as_secs() < seconds);
            }
            assert!(began.elapsed().as_secs() <= seconds, "{:?}", began.elapsed());
            sleep(Duration::from_secs(60)).await;
            assert!(group.history() <= LIMIT && group.archivers[group.leader].problem().is_some());

            *group.bucket.faults.lock() = Faults::default();
            sleep(Duration::from_secs(1200)).await;
            let lost = group.lost().await;
            assert!(!lost.is_empty());
            group.bucket.faults.lock().max_delay = Duration::from_millis(300);
            assert_eq!(group.write_until_refused().await, BURST);
            sleep(UPLOADED).await;
            assert_eq!(group.lost().await, lost);
        };
        group.archiving(outage).await;
    }
}

#[tokio::test(start_paused = true)]
async fn writes_that_change_nothing_do_not_use_up_the_allowance() {
    let group = Archived::start().await;
    let archiver = &group.archivers[group.leader];
    let conflicts = async {
        let began = Instant::now();
        for _ in 0..BURST {
            wheelhouse_store::HistoryHolder::admit(&**archiver, LARGE as u64, LIMIT).await;
        }
        assert_eq!(began.elapsed(), Duration::ZERO);
    };
    group.archiving(conflicts).await;
}

#[tokio::test(start_paused = true)]
async fn replica_that_awaits_its_holder_compacts_nothing() {
    let world = World::new(1);
    let manager = world.manager_with(0, Limits { awaits_history_holder: true, ..Limits::default() });
    let store = manager.start(world.spec(0, Start::Found { voters: vec![(ReplicaId(0), host(0))] })).await.unwrap();
    store.set_history_limit(LIMIT);
    for _ in 0..BURST {
        store.commit(put("/hot", &"x".repeat(LARGE))).await.unwrap();
    }
    sleep(UPLOADED).await;
    assert_eq!(store.snapshot().history_len(), BURST);
}
