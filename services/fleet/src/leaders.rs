//! The reconciler that spreads the leaders of clusters in use over the hosts. A leader runs the controllers, so it works hardest.
//!
//! ```text
//! Cluster ─▶ its key notes who leads it ─▶ the key `round()` compares the hosts ─▶ an annotation on the leader's replica ─▶ its host transfers
//! ```
//!
//! A cluster is in use while a client watches it, as nodes and operators do. An idle cluster's leader costs nothing, so it neither counts nor moves.
//! A transfer needs a difference that is worth it, a cluster that is whole, and a host that has been Ready for a while. The leader's host also
//! refuses it if the other replica lags.
//!
//! Memory: who leads each cluster, and the transfers under way. A new leader lets all clusters settle again. An order that its predecessor left is
//! harmless, because it holds for one attempt in one term.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use wheelhouse_base::{HostName, Timestamp};
use wheelhouse_kinds::fleet::annotations::TRANSFER_LEADERSHIP;
use wheelhouse_kinds::fleet::cluster::MemberStatus;
use wheelhouse_kinds::fleet::conditions::{self, READY};
use wheelhouse_kinds::fleet::control_plane_replica::Role;
use wheelhouse_kinds::fleet::limits::Limit;
use wheelhouse_kinds::fleet::{Cluster, ControlPlaneReplica, Host, SYSTEM_NAMESPACE};
use wheelhouse_kinds::plan::{Operation, PatchStrategy, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, ObjectChange, View};

use crate::facts::facts;
use crate::host::Patience;
use crate::names::{CLUSTERS, HOSTS, REPLICAS};
use crate::rebalance::is_whole;

/// Transfers under way from or to one host. Each restarts a cluster's controllers.
pub(crate) const TRANSFERS_PER_HOST: usize = 2;

/// A host must lead so many clusters more than another, and also a tenth more. From two on, a transfer cannot reverse the difference.
const MIN_DIFFERENCE: usize = 3;

/// Heartbeats after which an order that had no effect is withdrawn.
const ORDER_HEARTBEATS: u32 = 6;

/// The least time between two attempts for one cluster.
const REST: Duration = Duration::from_secs(3600);

pub(crate) struct LeaderReconciler {
    pub patience: Patience,
}

#[derive(Default)]
pub(crate) struct Memory {
    leaders: BTreeMap<Key, Leadership>,
    led: BTreeMap<HostName, BTreeSet<Key>>,
    orders: BTreeMap<Key, Order>,
    last_round: Option<Timestamp>,
}

struct Leadership {
    /// `None` during an election, and while the cluster is idle.
    host: Option<HostName>,
    /// It stays until then.
    rests_until: Timestamp,
}

struct Order {
    replica: Key,
    from: HostName,
    to: HostName,
    at: Timestamp,
}

/// What a round knows of a host that is Ready. The counts assume that the orders succeed.
struct Share {
    leaders: usize,
    transfers: usize,
    receives: bool,
}

impl Reconciler for LeaderReconciler {
    type Memory = Memory;

    fn name(&self) -> &'static str {
        "fleet-leader-controller"
    }

    fn service_account(&self) -> &'static str {
        crate::expiry::SERVICE_ACCOUNT
    }

    fn field_manager(&self) -> Option<&'static str> {
        Some("fleet-leader-controller")
    }

    fn triggers(&self) -> Vec<Trigger> {
        // The heartbeats pace the rounds.
        let on_heartbeat = |_: &View, _: &ObjectChange| vec![round()];
        vec![Trigger::itself(CLUSTERS), Trigger { resource: HOSTS, keys: on_heartbeat }]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, memory: &mut Memory) -> Plan {
        if *key != round() {
            memory.note(key, view.get::<Cluster>(&key.namespace, &key.name).as_deref(), cx.now.plus(self.settling()));
            return Plan::default();
        }
        if memory.last_round.is_some_and(|last| last <= cx.now && cx.now.since(last) < self.patience.heartbeat) {
            return Plan::default();
        }
        memory.last_round = Some(cx.now);
        let mut operations = self.withdraw_orders(view, cx.now, memory);
        operations.extend(self.order_transfers(view, cx.now, memory));
        Plan { operations, ..Plan::default() }
    }
}

impl LeaderReconciler {
    /// How long a leadership, and a host's readiness, must have lasted. Five minutes by default, so that a rolling restart is not chased.
    fn settling(&self) -> Duration {
        self.patience.gone_after / 2
    }

    /// Ends the orders that were carried out or have timed out.
    fn withdraw_orders(&self, view: &View, now: Timestamp, memory: &mut Memory) -> Vec<Operation> {
        let is_over = |key: &Key, order: &mut Order| {
            let has_moved = memory.leaders.get(key).is_none_or(|leader| leader.host.as_ref().is_some_and(|host| *host != order.from));
            has_moved || now.since(order.at) >= self.patience.heartbeat * ORDER_HEARTBEATS
        };
        let ended = memory.orders.extract_if(.., is_over).map(|(_, order)| order.replica);
        ended.filter(|replica| view.record(&REPLICAS, replica).is_some()).map(|replica| annotate(replica, TRANSFER_LEADERSHIP.patch(None))).collect()
    }

    fn order_transfers(&self, view: &View, now: Timestamp, memory: &mut Memory) -> Vec<Operation> {
        let mut shares = self.shares(view, now, memory);
        let Some(fewest) = shares.values().filter(|share| share.receives).map(|share| share.leaders).min() else { return Vec::new() };
        let mut senders: Vec<(usize, HostName)> = shares.iter().map(|(host, share)| (share.leaders, host.clone())).collect();
        senders.sort_by(|a, b| b.cmp(a));
        let mut operations = Vec::new();
        for (_, from) in senders {
            for key in memory.led.get(&from).into_iter().flatten() {
                let (leaders, transfers) = (shares[&from].leaders, shares[&from].transfers);
                if transfers >= TRANSFERS_PER_HOST || !is_worth_it(leaders, fewest) {
                    break;
                }
                let Some(leadership) = memory.leaders.get_mut(key).filter(|leadership| leadership.rests_until <= now) else { continue };
                let Some(cluster) = view.get::<Cluster>(&key.namespace, &key.name).filter(|cluster| may_transfer(cluster)) else { continue };
                let is_open = |share: &Share| share.receives && share.transfers < TRANSFERS_PER_HOST && is_worth_it(leaders, share.leaders);
                let open = members(&cluster).filter(|member| shares.get(&member.host).is_some_and(is_open));
                let Some(to) = open.min_by_key(|member| shares[&member.host].leaders) else { continue };
                let Some((replica, term)) = leading_replica(view, &cluster, &from) else { continue };
                operations.push(annotate(replica.clone(), TRANSFER_LEADERSHIP.patch(&(term, to.replica_id))));
                leadership.rests_until = now.plus(REST);
                let order = Order { replica, from: from.clone(), to: to.host.clone(), at: now };
                order.count_in(&mut shares);
                memory.orders.insert(key.clone(), order);
            }
        }
        operations
    }

    fn shares(&self, view: &View, now: Timestamp, memory: &Memory) -> BTreeMap<HostName, Share> {
        let share = |host: &Host| {
            let facts = facts(host).filter(|facts| facts.silent_since.is_none())?;
            let ready_since = conditions::since(conditions::find(&host.status.as_ref()?.conditions, READY)?);
            let receives = facts.takes_replicas && !facts.evacuates && now.since(ready_since) >= self.settling();
            let leaders = memory.led.get(&facts.name).map_or(0, BTreeSet::len);
            Some((facts.name, Share { leaders, transfers: 0, receives }))
        };
        let mut shares = view.list::<Host>(None).filter_map(|host| share(&host)).collect();
        memory.orders.values().for_each(|order| order.count_in(&mut shares));
        shares
    }
}

impl Memory {
    /// Notes who leads a cluster now. A new leadership stays until `settled_at`.
    fn note(&mut self, key: &Key, cluster: Option<&Cluster>, settled_at: Timestamp) {
        let host = cluster.and_then(busy_leader);
        let old = self.leaders.remove(key);
        let (old_host, rests_until) = old.map_or((None, settled_at), |old| (old.host, old.rests_until));
        if let Some(old_host) = &old_host
            && let Some(led) = self.led.get_mut(old_host)
            && led.remove(key)
            && led.is_empty()
        {
            self.led.remove(old_host);
        }
        if let Some(host) = &host {
            self.led.entry(host.clone()).or_default().insert(key.clone());
        }
        if cluster.is_some() {
            let rests_until = if host == old_host { rests_until } else { rests_until.max(settled_at) };
            self.leaders.insert(key.clone(), Leadership { host, rests_until });
        }
    }
}

impl Order {
    fn count_in(&self, shares: &mut BTreeMap<HostName, Share>) {
        for (host, change) in [(&self.from, -1), (&self.to, 1)] {
            if let Some(share) = shares.get_mut(host) {
                share.leaders = share.leaders.saturating_add_signed(change);
                share.transfers += 1;
            }
        }
    }
}

/// The key of a round. Every Cluster's key has a namespace.
fn round() -> Key {
    Key::cluster("round")
}

fn is_worth_it(from: usize, to: usize) -> bool {
    from >= to + MIN_DIFFERENCE.max(to / 10)
}

/// The host that leads a tenant's cluster, if the cluster is in use.
fn busy_leader(cluster: &Cluster) -> Option<HostName> {
    let status = cluster.status.as_ref().filter(|_| !cluster.is_system() && !cluster.is_deleting())?;
    let is_watched = status.usage.iter().any(|usage| usage.name == Limit::Streams.name() && usage.used > 0);
    status.leader.parse().ok().filter(|_| is_watched)
}

/// A new leader would have to resume a restore or an upgrade.
fn may_transfer(cluster: &Cluster) -> bool {
    is_whole(cluster) && !cluster.is_restoring() && cluster.pending_upgrade().is_none()
}

fn members(cluster: &Cluster) -> impl Iterator<Item = &MemberStatus> {
    cluster.status.iter().flat_map(|status| &status.members)
}

/// The key and the term of the replica on `host`, if it still leads.
fn leading_replica(view: &View, cluster: &Cluster, host: &HostName) -> Option<(Key, u64)> {
    let member = members(cluster).find(|member| member.host == *host)?;
    let name = ControlPlaneReplica::object_name(&cluster.cluster_id(), member.replica_id);
    let term = view.get::<ControlPlaneReplica>(SYSTEM_NAMESPACE, &name)?.status.as_ref().filter(|status| status.role == Role::Leader)?.term;
    Some((Key::new(SYSTEM_NAMESPACE, name), term))
}

fn annotate(replica: Key, patch: serde_json::Value) -> Operation {
    Operation::Patch { resource: REPLICAS, key: replica, subresource: "", strategy: PatchStrategy::Merge, patch }
}
