//! Counts what placement has ordered on each host, and keeps the clusters that wait for a turn.
//!
//! A Host's status is a heartbeat old, and the view lacks the writes that are in flight. A decision enters the ledger before it is written, so the
//! next one counts it. Each reconcile replaces its own cluster's entry, and a new leader rebuilds all of them from the objects.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use wheelhouse_base::{HostName, ReplicaId, Revision, Timestamp};
use wheelhouse_kinds::fleet::Host;
use wheelhouse_kinds::view::{Key, View};

use crate::capacity::{MACHINE, MEMORY_PRESSURE_PERCENT, Machine};
use crate::names::HOSTS;
use crate::placement::Placement;

/// Copies that one host receives at once. A few keep its link and disk busy, and more would only delay each other and its clusters' writes.
pub const MOVES_PER_HOST: usize = 4;

/// A small cluster moves in seconds. A host with [`MOVES_PER_HOST`] older moves is passed over if another is as suitable.
const SLOW_AFTER: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(super) struct Ledger {
    claims: BTreeMap<Key, Claim>,
    hosts: BTreeMap<HostName, Load>,
    /// Decisions that the view does not show yet, with the resourceVersion of the Cluster that they replace.
    unwritten: BTreeMap<Key, (Option<String>, Placement)>,
    waiting: BTreeMap<Key, Waiter>,
    queue: BTreeSet<(Urgency, Timestamp, Key)>,
}

/// What one cluster takes of the hosts.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Claim {
    pub hosts: Vec<HostName>,
    pub arrivals: Vec<Arrival>,
    /// The memory that is reserved on each of the hosts.
    pub reserved: u64,
}

/// A member that does not have its data yet.
#[derive(Debug, PartialEq)]
pub(super) struct Arrival {
    pub replica: ReplicaId,
    pub host: HostName,
    /// The memory that it will need.
    pub bytes: u64,
    /// How long its copy counts against [`MOVES_PER_HOST`]. `None` in a new group, which copies nothing.
    pub copy_time: Option<Duration>,
}

/// The order of the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Urgency {
    /// One more failure would stop the cluster.
    NoSpare,
    Degraded,
    /// An evacuation, or more replicas.
    Planned,
    /// A new cluster, which waits only for memory.
    New,
}

/// Whether a host can take another replica now, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Intake {
    Open,
    /// All its moves are under way, and one should end soon.
    Busy,
    /// Its moves are overdue, and no longer count.
    Slow,
    /// All its moves are under way and slow, or the replicas on their way would use up its memory.
    Closed,
}

#[derive(Debug, Default)]
struct Load {
    members: i64,
    reserved: u128,
    /// When each copy began, and until when it counts.
    moves: BTreeMap<(Key, ReplicaId), (Timestamp, Timestamp)>,
    arriving_bytes: u64,
    /// Of replicas that have arrived since the heartbeat at this revision.
    arrived_bytes: (Revision, u64),
}

#[derive(Debug)]
struct Waiter {
    urgency: Urgency,
    since: Timestamp,
    host: Option<HostName>,
}

impl Ledger {
    /// Replaces a cluster's claim.
    pub fn record(&mut self, key: &Key, claim: Claim, view: &View, now: Timestamp) {
        self.unwritten.remove(key);
        if self.claims.get(key) == Some(&claim) {
            return;
        }
        let old = self.claims.remove(key).unwrap_or_default();
        for host in &claim.hosts {
            let load = self.hosts.entry(host.clone()).or_default();
            load.members += 1;
            load.reserved += u128::from(claim.reserved);
        }
        let mut began = BTreeMap::new();
        for arrival in &old.arrivals {
            let load = self.hosts.entry(arrival.host.clone()).or_default();
            load.arriving_bytes -= arrival.bytes;
            began.extend(load.moves.remove(&(key.clone(), arrival.replica)).map(|(since, _)| ((arrival.replica, &arrival.host), since)));
            if claim.hosts.contains(&arrival.host) && claim.arrivals.iter().all(|other| other.host != arrival.host) {
                let heartbeat = heartbeat(view, &arrival.host);
                load.arrived_bytes = (heartbeat, load.arrived_since(heartbeat) + arrival.bytes);
            }
        }
        for arrival in &claim.arrivals {
            let load = self.hosts.entry(arrival.host.clone()).or_default();
            load.arriving_bytes += arrival.bytes;
            let since = began.get(&(arrival.replica, &arrival.host)).copied().unwrap_or(now);
            load.moves.extend(arrival.copy_time.map(|time| ((key.clone(), arrival.replica), (since, since.plus(time)))));
        }
        for host in &old.hosts {
            let load = self.hosts.entry(host.clone()).or_default();
            load.members -= 1;
            load.reserved -= u128::from(old.reserved);
            if load.members == 0 {
                self.hosts.remove(host);
            }
        }
        if !claim.hosts.is_empty() {
            self.claims.insert(key.clone(), claim);
        }
    }

    /// The members that are ordered on a host.
    pub fn members(&self, host: &HostName) -> i64 {
        self.hosts.get(host).map_or(0, |load| load.members)
    }

    /// Whether the host's reservations, with `more` bytes, stay within half its memory. A replica needs about twice what it stores.
    pub fn can_reserve(&self, host: &HostName, more: u64, view: &View) -> bool {
        let machine = view.get::<Host>("", host.as_str()).and_then(|host| MACHINE.get(&host.metadata));
        let reserved = self.hosts.get(host).map_or(0, |load| load.reserved) + u128::from(more);
        machine.is_none_or(|machine| machine.memory_limit_bytes == 0 || reserved <= u128::from(machine.memory_limit_bytes / 2))
    }

    /// `copies` is false for the first members of a group.
    pub fn intake(&self, host: &HostName, copies: bool, view: &View, now: Timestamp) -> Intake {
        let Some(load) = self.hosts.get(host) else { return Intake::Open };
        let unreported = load.arriving_bytes + load.arrived_since(heartbeat(view, host));
        if unreported > 0
            && let Some(machine) = view.get::<Host>("", host.as_str()).and_then(|host| Machine::of(&host))
            && machine.memory_limit_bytes > 0
            && machine.memory_bytes + unreported >= machine.memory_limit_bytes / 100 * MEMORY_PRESSURE_PERCENT
        {
            return Intake::Closed;
        }
        let is_busy = copies && load.moves.values().filter(|(_, until)| now < *until).count() >= MOVES_PER_HOST;
        let is_slow = copies && load.moves.values().filter(|(since, _)| now.since(*since) >= SLOW_AFTER).count() >= MOVES_PER_HOST;
        match (is_busy, is_slow) {
            (false, false) => Intake::Open,
            (true, false) => Intake::Busy,
            (false, true) => Intake::Slow,
            (true, true) => Intake::Closed,
        }
    }

    /// Notes a decision until the cluster's next [`Ledger::record`].
    pub fn note_unwritten(&mut self, key: &Key, version: Option<String>, placement: Placement) {
        self.unwritten.insert(key.clone(), (version, placement));
    }

    /// The decision that was made for this version of the Cluster.
    pub fn unwritten(&self, key: &Key, version: Option<&String>) -> Option<&Placement> {
        self.unwritten.get(key).filter(|(decided_on, _)| decided_on.as_ref() == version).map(|(_, placement)| placement)
    }

    /// Queues a cluster, which keeps its place among those of the same urgency.
    pub fn wait(&mut self, key: &Key, urgency: Urgency, host: Option<HostName>, now: Timestamp) {
        let since = self.waiting.get(key).map_or(now, |waiter| waiter.since);
        self.stop_waiting(key);
        self.queue.insert((urgency, since, key.clone()));
        self.waiting.insert(key.clone(), Waiter { urgency, since, host });
    }

    pub fn stop_waiting(&mut self, key: &Key) {
        if let Some(waiter) = self.waiting.remove(key) {
            self.queue.remove(&(waiter.urgency, waiter.since, key.clone()));
        }
    }

    pub fn has_more_urgent(&self, urgency: Urgency) -> bool {
        self.queue.first().is_some_and(|(first, ..)| *first < urgency)
    }

    /// The waiting clusters in their order.
    pub fn queue(&self) -> impl Iterator<Item = &Key> {
        self.queue.iter().map(|(.., key)| key)
    }

    /// The host that a waiting cluster last asked for.
    pub fn awaited(&self, key: &Key) -> Option<&HostName> {
        self.waiting.get(key)?.host.as_ref()
    }
}

impl Load {
    fn arrived_since(&self, heartbeat: Revision) -> u64 {
        if self.arrived_bytes.0 == heartbeat { self.arrived_bytes.1 } else { 0 }
    }
}

fn heartbeat(view: &View, host: &HostName) -> Revision {
    view.record(&HOSTS, &Key::cluster(host.as_str())).map_or(0, |record| record.revision)
}
