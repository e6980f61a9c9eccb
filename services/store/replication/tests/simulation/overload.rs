//! Many groups on three hosts, in virtual time: slow hosts and disks cause no elections, and failed hosts are still replaced quickly.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use wheelhouse_base::{ClusterId, HostName, ManualClock, ReplicaId};
use wheelhouse_mvcc::{Command, Txn};
use wheelhouse_replication::{GroupManager, HostParts, Limits, MemoryNetwork, ReplicaSpec, ReplicatedStore, Start};
use wheelhouse_rocks::DataKey;
use wheelhouse_rocks::{HostDisk, MemoryDisk};
use wheelhouse_store::Store;

const ELECTIONS: &str = "wheelhouse_consensus_elections_won_total";
const WAKEUPS: &str = "wheelhouse_consensus_wakeups_total";

const HIBERNATE_AFTER: Duration = Duration::from_secs(8);

/// Longer than every timer that can start an election.
const SETTLE: Duration = Duration::from_secs(6);

struct Hosts {
    network: MemoryNetwork,
    disks: Vec<MemoryDisk>,
    managers: Vec<Arc<GroupManager>>,
    /// By group, then by host.
    groups: Vec<Vec<ReplicatedStore>>,
}

fn name(host: usize) -> HostName {
    format!("host-{host}").parse().unwrap()
}

async fn write(store: &ReplicatedStore) {
    store.commit(Command::Txn { txn: Txn::default().put("/a", "1"), fence: None }).await.unwrap();
}

async fn time_until(condition: impl Fn() -> bool) -> Duration {
    let began = Instant::now();
    while !condition() {
        assert!(began.elapsed() < Duration::from_secs(60), "the condition was not reached");
        sleep(Duration::from_millis(10)).await;
    }
    began.elapsed()
}

impl Hosts {
    /// Starts groups founded by host 0, whose first vote requests find no other replica.
    async fn start(groups: usize) -> Self {
        wheelhouse_replication::seed(1);
        let mut hosts = Self { network: MemoryNetwork::default(), disks: Vec::new(), managers: Vec::new(), groups: vec![Vec::new(); groups] };
        hosts.network.set_delay(Duration::from_millis(1));
        let key = DataKey::random();
        let voters: Vec<_> = (0..3).map(|host| (ReplicaId(host as u64), name(host))).collect();
        for (replica, host) in voters.clone() {
            let disk = MemoryDisk::default();
            let transport = hosts.network.host(host.clone());
            let parts = HostParts { host, disk: HostDisk::simulated(&disk), transport, clock: Arc::new(ManualClock::default()) };
            let manager = GroupManager::with_limits(parts, Limits { park_after: Some(HIBERNATE_AFTER), ..Limits::default() });
            for (group, stores) in hosts.groups.iter_mut().enumerate() {
                let start = if replica.0 == 0 { Start::Found { voters: voters.clone() } } else { Start::Join };
                let spec = ReplicaSpec { cluster: ClusterId::from_random(group as u64), replica, key: key.clone(), start };
                stores.push(manager.start(spec).await.unwrap());
            }
            hosts.disks.push(disk);
            hosts.managers.push(manager);
            sleep(Duration::from_millis(30)).await;
        }
        hosts
    }

    async fn hibernated(groups: usize) -> Self {
        let hosts = Self::start(groups).await;
        time_until(|| hosts.all_hibernate()).await;
        assert!(hosts.all_led_from(&[0]));
        hosts
    }

    fn all_hibernate(&self) -> bool {
        self.groups.iter().flatten().all(ReplicatedStore::is_parked)
    }

    fn all_led_from(&self, hosts: &[usize]) -> bool {
        self.groups.iter().all(|stores| hosts.iter().any(|host| stores[*host].leadership().borrow().here))
    }

    /// A counter's sum over all hosts.
    fn count(&self, series: &str) -> u64 {
        let text: String = self.managers.iter().map(|manager| manager.metrics().render()).collect();
        text.lines().filter_map(|line| line.strip_prefix(series)).map(|value| value.trim().parse::<u64>().unwrap()).sum()
    }
}

#[tokio::test(start_paused = true)]
async fn a_founder_that_starts_first_does_not_wait_for_the_election_timeout() {
    let hosts = Hosts::start(5).await;
    let took = time_until(|| hosts.all_led_from(&[0])).await;
    assert!(took < Duration::from_millis(750), "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn a_late_host_causes_no_election_no_failed_write_and_no_wakeup() {
    let hosts = Hosts::hibernated(5).await;
    let leadership = hosts.groups[0][0].leadership();
    // Each stall raises the limit for the next one.
    for millis in [500, 1500, 3000] {
        write(&hosts.groups[0][1]).await;
        hosts.network.stall(&name(0), Duration::from_millis(millis));
        write(&hosts.groups[0][1]).await;
        sleep(SETTLE).await;
    }
    assert!(!leadership.has_changed().unwrap(), "the leader's controllers keep running");
    assert_eq!(hosts.count(ELECTIONS), 5);
    assert_eq!(hosts.count(WAKEUPS), 3, "only the replicas of the written group");
}

#[tokio::test(start_paused = true)]
async fn slow_disks_cause_no_election() {
    let hosts = Hosts::hibernated(1).await;
    let leadership = hosts.groups[0][0].leadership();
    hosts.disks.iter().for_each(|disk| disk.set_sync_delay(Duration::from_millis(900)));
    for _ in 0..10 {
        write(&hosts.groups[0][1]).await;
    }
    assert!(!leadership.has_changed().unwrap());
}

#[tokio::test(start_paused = true)]
async fn a_frozen_host_is_replaced_after_the_silence_limit() {
    let hosts = Hosts::hibernated(5).await;
    write(&hosts.groups[0][0]).await;
    hosts.network.stall(&name(0), Duration::from_secs(10));
    let took = time_until(|| hosts.all_led_from(&[1, 2])).await;
    assert!((1800..3000).contains(&took.as_millis()), "{took:?}");
    time_until(|| hosts.groups.iter().all(|stores| stores[0].leadership().borrow().leader.is_some_and(|leader| leader.0 != 0))).await;
    assert_eq!(hosts.count(ELECTIONS), 10, "the host follows when it is back");
}

#[tokio::test(start_paused = true)]
async fn a_killed_host_with_100_leaders_is_replaced_within_a_second_and_requests_go_first() {
    let hosts = Hosts::hibernated(100).await;
    hosts.disks.iter().for_each(|disk| disk.set_sync_delay(Duration::from_millis(5)));
    let last_in_queue = hosts.groups.iter().map(|stores| &stores[1]).max_by_key(|store| store.id().clone()).unwrap();
    let killed = Instant::now();
    hosts.network.down(&name(0));
    write(last_in_queue).await;
    assert!(killed.elapsed() < Duration::from_millis(200), "{:?}", killed.elapsed());
    assert!(!hosts.all_led_from(&[1, 2]), "idle groups take turns");
    time_until(|| hosts.all_led_from(&[1, 2])).await;
    assert!(killed.elapsed() < Duration::from_secs(1), "{:?}", killed.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_follower_that_was_cut_off_hibernates_again_without_waking_its_group() {
    let hosts = Hosts::hibernated(5).await;
    hosts.network.stall(&name(2), Duration::from_millis(1500));
    hosts.groups[0][2].barrier().await.unwrap();
    sleep(SETTLE).await;
    assert!(hosts.all_hibernate());
    assert_eq!(hosts.count(WAKEUPS), 1, "only the replica whose read timed out");
    assert_eq!(hosts.count(ELECTIONS), 5);
}

#[tokio::test(start_paused = true)]
async fn recent_leader_changes_delay_an_election_on_silence_but_not_on_a_kill() {
    let hosts = Hosts::hibernated(1).await;
    for (from, to) in [(0, 1), (1, 2), (2, 0)] {
        hosts.groups[0][from].transfer_leadership(Some(ReplicaId(to))).await.unwrap();
        sleep(Duration::from_secs(1)).await;
    }
    hosts.network.stall(&name(0), Duration::from_secs(3));
    sleep(SETTLE).await;
    assert_eq!(hosts.count(ELECTIONS), 4);
    hosts.network.down(&name(0));
    let took = time_until(|| hosts.all_led_from(&[1, 2])).await;
    assert!(took < Duration::from_millis(200), "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn retries_do_not_disrupt_an_election_on_slow_disks() {
    for millis in [50, 150, 300] {
        let hosts = Hosts::hibernated(8).await;
        let terms = || hosts.groups.iter().map(|stores| stores[1].leadership().borrow().term).collect::<Vec<_>>();
        let expected: Vec<_> = terms().iter().map(|term| term + 1).collect();
        hosts.disks.iter().for_each(|disk| disk.set_sync_delay(Duration::from_millis(millis)));
        hosts.network.down(&name(0));
        time_until(|| hosts.all_led_from(&[1, 2])).await;
        assert_eq!(terms(), expected, "syncs of {millis} ms");
    }
}
