//! A host behind a link of 10 Mbit/s with an endless buffer.

use std::sync::Weak;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use tokio::time::{Instant, sleep};
use wheelhouse_replication::{FrameReceiver, MemoryTransport, NotSent, PeerTransport};
use wheelhouse_runtime::Metrics;

use super::*;

const MIB: usize = 1 << 20;
const BYTES_PER_SECOND: u32 = 1_250_000;
const SLOW: usize = 2;

/// Counts the bytes for the slow host.
struct Metered(Arc<MemoryTransport>, Arc<AtomicUsize>);

impl PeerTransport for Metered {
    fn attach(&self, receiver: Weak<dyn FrameReceiver>) {
        self.0.attach(receiver);
    }

    fn send(&self, to: &HostName, frame: Bytes) -> Result<(), NotSent> {
        if *to != host(SLOW) {
            return self.0.send(to, frame);
        }
        self.1.fetch_add(frame.len(), Ordering::Relaxed);
        self.0.send(to, frame)
    }
}

/// Three hosts with a large and a small cluster, which host 0 leads.
struct Hosts {
    world: World,
    managers: Vec<Arc<GroupManager>>,
    large: Vec<ReplicatedStore>,
    small: Vec<ReplicatedStore>,
    sent: Arc<AtomicUsize>,
}

/// A write of values that do not compress.
fn put_random(first_key: usize, values: usize, bytes: usize) -> Command {
    let txn = (first_key..first_key + values).fold(Txn::default(), |txn, key| {
        let mut value = vec![0; bytes];
        StdRng::seed_from_u64(key as u64).fill_bytes(&mut value);
        txn.put(format!("/large/{key}"), value)
    });
    Command::Txn { txn, fence: None }
}

impl Hosts {
    async fn new() -> Self {
        let (world, sent) = (World::new(3), Arc::new(AtomicUsize::new(0)));
        let (mut managers, mut large, mut small) = (Vec::new(), Vec::new(), Vec::new());
        for i in 0..3 {
            let transport = Arc::new(Metered(world.network.host(host(i)), sent.clone()));
            let parts = HostParts { host: host(i), disk: HostDisk::simulated(&world.disks[i]), transport, clock: Arc::new(ManualClock::default()) };
            managers.push(GroupManager::with_limits(parts, Limits { log: LogLimits { entries: 100, kept: 20 }, ..Limits::default() }));
        }
        for (i, manager) in managers.iter().enumerate().rev() {
            let spec = world.spec(i, if i == 0 { world.founding() } else { Start::Join });
            small.insert(0, manager.start(ReplicaSpec { cluster: ClusterId::from_random(10), ..spec.clone() }).await.unwrap());
            large.insert(0, manager.start(spec).await.unwrap());
        }
        sleep(Duration::from_secs(2)).await;
        assert_eq!([leader(&large).await, leader(&small).await], [0, 0]);
        Self { world, managers, large, small, sent }
    }

    /// Writes to the large cluster while its replica on the slow host is stopped, and starts that again behind the slow link.
    async fn fall_behind(&mut self, mebibytes: usize, small_writes: usize) {
        self.managers[SLOW].stop(&self.world.id(SLOW)).await;
        for key in 0..mebibytes {
            self.large[0].commit(put_random(key, 1, MIB)).await.unwrap();
        }
        for _ in 0..small_writes {
            self.large[0].commit(put("/small", "1")).await.unwrap();
        }
        sleep(Duration::from_secs(5)).await;
        self.world.network.limit_rate(&host(SLOW), BYTES_PER_SECOND);
        self.large[SLOW] = self.managers[SLOW].start(self.world.spec(SLOW, Start::Resume)).await.unwrap();
        self.sent.store(0, Ordering::Relaxed);
    }

    /// Uses the small cluster on the slow host until the large one has caught up. Returns the longest time of a write and a read together.
    async fn slowest_request_during_catch_up(&self, value_bytes: usize) -> Duration {
        let (began, mut slowest) = (Instant::now(), Duration::ZERO);
        while self.large[SLOW].outline().revision() < self.large[0].outline().revision() {
            assert!(began.elapsed() < Duration::from_secs(60), "the replica does not catch up");
            let asked = Instant::now();
            self.small[SLOW].commit(put_random(0, 1, value_bytes)).await.unwrap();
            self.small[SLOW].barrier().await.unwrap();
            slowest = slowest.max(asked.elapsed());
            sleep(Duration::from_millis(500)).await;
        }
        slowest
    }

    fn sent_mebibytes(&self) -> f64 {
        self.sent.load(Ordering::Relaxed) as f64 / MIB as f64
    }

    /// A metric of host 0 about its link to host `peer`.
    fn gauge(&self, name: &'static str, peer: usize) -> f64 {
        let metrics = Metrics::default();
        self.managers[0].report_links(&metrics);
        metrics.gauge(name, "", &[("peer", host(peer).as_str())]).value()
    }
}

#[tokio::test(start_paused = true)]
async fn a_catch_up_sends_each_entry_once_and_does_not_delay_a_neighbour() {
    for (value_bytes, limit) in [(100, 400), (50_000, 600)] {
        let mut hosts = Hosts::new().await;
        hosts.fall_behind(12, 0).await;
        let began = Instant::now();
        let slowest = hosts.slowest_request_during_catch_up(value_bytes).await;
        assert!(slowest < Duration::from_millis(limit), "{slowest:?} with values of {value_bytes} bytes");
        assert!((12.0..13.0).contains(&hosts.sent_mebibytes()), "{} MiB", hosts.sent_mebibytes());
        assert!(began.elapsed() < Duration::from_secs(13), "the link needs 10 s, and it took {:?}", began.elapsed());
    }
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_keeps_its_finished_parts_when_the_link_breaks() {
    let mut sent = Vec::new();
    for breaks in [false, true] {
        let mut hosts = Hosts::new().await;
        hosts.fall_behind(6, 400).await;
        if breaks {
            sleep(Duration::from_secs(5)).await;
            (0..SLOW).for_each(|i| hosts.world.network.cut(&host(i), &host(SLOW)));
            sleep(Duration::from_secs(8)).await;
            hosts.world.network.mend_all();
            sleep(Duration::from_secs(2)).await;
        }
        let slowest = hosts.slowest_request_during_catch_up(100).await;
        assert!(slowest < Duration::from_millis(400), "{slowest:?}");
        assert_eq!(hosts.large[SLOW].barrier().await.unwrap().len(), 7);
        sent.push(hosts.sent_mebibytes());
    }
    assert!(sent[0] > 6.0 && sent[1] < sent[0] + 1.5, "at most one part is sent again: {sent:?} MiB");
}

#[tokio::test(start_paused = true)]
async fn a_forwarded_write_that_needs_longer_than_the_usual_deadline_commits() {
    let hosts = Hosts::new().await;
    (0..3).for_each(|i| hosts.world.network.limit_rate(&host(i), BYTES_PER_SECOND));
    let began = Instant::now();
    hosts.large[SLOW].commit(put_random(0, 8, MIB)).await.unwrap();
    assert!(began.elapsed() > Duration::from_secs(12));
    assert!(hosts.sent_mebibytes() < 8.2, "{} MiB", hosts.sent_mebibytes());
}

#[tokio::test(start_paused = true)]
async fn a_replica_reports_that_it_is_far_behind_and_the_leader_reports_the_link() {
    let mut hosts = Hosts::new().await;
    hosts.fall_behind(16, 0).await;
    sleep(Duration::from_secs(8)).await;
    assert_eq!([&hosts.large[SLOW], &hosts.large[1], &hosts.small[SLOW]].map(|store| *store.far_behind().borrow()), [true, false, false]);
    assert!(hosts.gauge("wheelhouse_peer_backlog_bytes", SLOW) > MIB as f64);
    assert!(hosts.gauge("wheelhouse_peer_backlog_seconds", SLOW) > 4.0);
    assert!((0.03..0.2).contains(&hosts.gauge("wheelhouse_peer_round_trip_seconds", SLOW)));
    assert!((0.001..0.01).contains(&hosts.gauge("wheelhouse_peer_round_trip_seconds", 1)));
    assert_eq!(hosts.gauge("wheelhouse_peer_backlog_seconds", 1), 0.0);

    sleep(Duration::from_secs(10)).await;
    assert!(!*hosts.large[SLOW].far_behind().borrow());
    assert_eq!(hosts.gauge("wheelhouse_peer_backlog_seconds", SLOW), 0.0);
}
