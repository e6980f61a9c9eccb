//! Announces the addresses of LoadBalancer Services on the node's links, each from one node at a time.
//!
//! ```text
//! addresses that this node can serve -> locate: their links -> elect: heartbeats on each link -> configure: guard, ip address, ARP, NDP
//! ```
//!
//! The election does not involve the API server, so failover works during an outage of the control plane. The stages run concurrently, so that a slow
//! program delays no heartbeat. Without addresses they all sleep, and no socket is open.

mod election;
mod guard;
mod link;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::net::{IpAddr, UdpSocket};
use std::sync::Arc;
use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::Service;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use wheelhouse_base::SystemClock;
use wheelhouse_client::Client;
use wheelhouse_client::events::EventRecorder;
use wheelhouse_kinds::plan::{EventNote, EventType};
use wheelhouse_net::nft::NftError;
use wheelhouse_net::{Family, Holder, Recheck};
use wheelhouse_runtime::Stop;

use election::Election;
pub use guard::Declared;
use guard::Guard;
use link::{Link, Placement};

use crate::facts::{Assignment, ServiceName};

const HEARTBEAT: Duration = Duration::from_millis(200);
/// How often held addresses are renewed: three times per lifetime.
const RENEWAL: Duration = Duration::from_secs(3);
/// How often the links are read again.
const RELOCATION: Duration = Duration::from_secs(15);
/// Bounds the work of one tick if the port is flooded.
const MAX_HEARTBEATS_PER_TICK: usize = 4096;

/// The link of each held address, and when the node last claimed it.
type Held = BTreeMap<IpAddr, (Link, Instant)>;

/// The addresses that this node can serve.
pub type Announceable = BTreeMap<IpAddr, Assignment>;

pub async fn run(
    cluster: String,
    client: Client,
    addresses: watch::Receiver<Announceable>,
    declared: watch::Receiver<Option<Declared>>,
    holder: Holder,
    mut stop: Stop,
) {
    let (placed, placement) = watch::channel(Placement::new());
    let (won, held) = watch::channel(Held::new());
    let (lost, conflicts) = mpsc::unbounded_channel();
    let electing = elect(&cluster, addresses.clone(), placement, won, lost);
    stop.or(async { tokio::join!(locate(addresses, placed), electing, configure(held, declared, holder), report(client, conflicts)) }).await;
}

/// Removes the addresses that an agent has left, and then their guard.
pub async fn remove(holder: &Holder) -> Result<(), NftError> {
    let withdrawal = async { link::apply(&link::announced().await?.iter().map(|(address, link)| link.remove(address)).collect::<String>()).await };
    if let Err(error) = withdrawal.await {
        tracing::warn!(%error, "failed to remove the load balancer addresses; they expire by themselves");
    }
    for family in Family::BOTH {
        Guard::new(family, holder.clone()).cover(&BTreeSet::new(), &Declared::default()).await?;
    }
    Ok(())
}

/// Sends a value only if it differs from the last one.
pub fn publish<T: PartialEq>(sender: &watch::Sender<T>, value: T) {
    sender.send_if_modified(|current| std::mem::replace(current, value) != *current);
}

/// Waits for a change, or for the period unless idle. Returns false once the sender is gone.
async fn next<T>(input: &mut watch::Receiver<T>, period: Duration, is_idle: bool) -> bool {
    tokio::select! {
        changed = input.changed() => changed.is_ok(),
        () = tokio::time::sleep(period), if !is_idle => true,
    }
}

async fn locate(mut input: watch::Receiver<Announceable>, output: watch::Sender<Placement>) {
    let mut addresses = BTreeSet::new();
    while next(&mut input, RELOCATION, addresses.is_empty()).await {
        let previous = std::mem::replace(&mut addresses, input.borrow_and_update().keys().copied().collect());
        match link::place(&addresses).await {
            Ok(placement) => {
                for address in addresses.difference(&previous).filter(|address| placement.values().all(|placed| !placed.contains(address))) {
                    tracing::warn!(%address, "not announcing a load balancer address that is not a free address in a subnet of this node");
                }
                output.send_replace(placement);
            }
            Err(error) => tracing::warn!(%error, "failed to list the network interfaces; retrying"),
        }
    }
}

async fn elect(
    cluster: &str,
    assigned: watch::Receiver<Announceable>,
    mut input: watch::Receiver<Placement>,
    output: watch::Sender<Held>,
    conflicts: mpsc::UnboundedSender<(IpAddr, ServiceName)>,
) {
    let id = RandomState::new().hash_one(std::process::id());
    let mut links: BTreeMap<Link, (UdpSocket, Election)> = BTreeMap::new();
    while next(&mut input, HEARTBEAT, links.is_empty()).await {
        let (placement, assigned) = (input.borrow_and_update(), assigned.borrow());
        links.retain(|link, _| placement.contains_key(link));
        let mut held = Held::new();
        for (link, addresses) in placement.iter() {
            if !links.contains_key(link) {
                let socket =
                    link.heartbeat_socket().inspect_err(|error| tracing::warn!(link = link.name, %error, "failed to open the heartbeat port"));
                links.extend(socket.map(|socket| (link.clone(), (socket, Election::new(id, cluster)))));
            }
            if let Some((socket, election)) = links.get_mut(link) {
                let candidates = addresses.iter().filter_map(|address| Some((*address, assigned.get(address)?.since))).collect();
                for address in exchange(socket, election, &candidates) {
                    assigned.get(&address).into_iter().for_each(|assignment| drop(conflicts.send((address, assignment.service.clone()))));
                }
                held.extend(election.held().map(|(address, claimed)| (address, (link.clone(), claimed))));
            }
        }
        publish(&output, held);
    }
}

/// Records each conflict as an event. It fetches the Service for its UID, which `kubectl describe` needs and the node's watch omits.
async fn report(client: Client, mut conflicts: mpsc::UnboundedReceiver<(IpAddr, ServiceName)>) {
    let events = EventRecorder::new(client.clone(), "kube-proxy", Arc::new(SystemClock));
    while let Some((address, ServiceName { namespace, name })) = conflicts.recv().await {
        tracing::warn!(%address, "not announcing a load balancer address that another cluster had first");
        let message = format!("Another cluster on the nodes' network had {address} first, and gets its traffic. Give this cluster other addresses.");
        let recorded = async {
            let service: Service = client.api("", "v1", "services", &namespace).get(&name).await?;
            events.record(&EventNote::about::<Service>(&service.metadata, EventType::Warning, "AddressConflict", message)).await
        };
        if let Err(error) = recorded.await {
            tracing::warn!(%address, %error, "failed to record the conflict as an event");
        }
    }
}

/// Returns the addresses that have just turned out to be another cluster's.
fn exchange(socket: &UdpSocket, election: &mut Election, addresses: &BTreeMap<IpAddr, i64>) -> Vec<IpAddr> {
    let now = Instant::now();
    let (mut buffer, mut lost) = ([0; 1500], Vec::new());
    for _ in 0..MAX_HEARTBEATS_PER_TICK {
        let Ok(length) = socket.recv(&mut buffer) else { break };
        lost.extend(election.receive(&buffer[..length], now));
    }
    for heartbeat in election.tick(addresses, now) {
        // If the link is down, the missing heartbeat is the right signal.
        let _ = socket.send_to(&heartbeat, link::HEARTBEATS);
    }
    lost
}

/// An address is guarded from before it is added until the kernel no longer has it. An earlier agent's guard stays until the Services are listed.
async fn configure(mut input: watch::Receiver<Held>, mut declared: watch::Receiver<Option<Declared>>, holder: Holder) {
    let mut held = Held::new();
    let mut notifications = JoinSet::new();
    let mut guards = Family::BOTH.map(|family| (family, Guard::new(family, holder.clone())));
    let mut recheck = Recheck::every(RENEWAL);
    // What the machine may have. `None` until that was read, because an earlier agent's addresses outlive it.
    let mut present: Option<BTreeSet<IpAddr>> = None;
    loop {
        let is_idle = held.is_empty() && present.as_ref().is_some_and(BTreeSet::is_empty);
        tokio::select! {
            Ok(()) = input.changed() => {}
            Ok(()) = declared.changed() => {}
            () = recheck.due(), if !is_idle => {}
            else => return,
        }
        let Some(ports) = declared.borrow_and_update().clone() else { continue };
        if present.as_ref().is_none_or(|present| present.iter().any(|address| !held.contains_key(address))) {
            match link::announced().await {
                Ok(announced) => present = Some(announced.into_keys().collect()),
                Err(error) => tracing::warn!(%error, "failed to list the network interfaces; retrying"),
            }
        }
        let previous = std::mem::replace(&mut held, input.borrow_and_update().clone());
        let Some(present) = &mut present else {
            held.clear();
            continue;
        };
        present.extend(held.keys());
        for (family, guard) in &mut guards {
            if let Err(error) = guard.cover(present, &ports).await {
                tracing::error!(%error, "failed to close the node's ports at the load balancer addresses; withdrawing them and retrying");
                held.retain(|address, _| Family::of(address) != *family);
            }
        }
        let removals = previous.iter().filter(|(address, _)| !held.contains_key(address)).map(|(address, (link, _))| link.remove(address));
        let commands: String = removals.chain(held.iter().map(|(address, (link, _))| link.add(address))).collect();
        if let Err(error) = link::apply(&commands).await {
            tracing::warn!(%error, "failed to configure the load balancer addresses; retrying");
        }
        while notifications.try_join_next().is_some() {}
        for (address, (link, claimed)) in &held {
            let before = previous.get(address).map(|(_, claimed)| claimed);
            if before.is_none() {
                tracing::info!(%address, link = link.name, "announcing a load balancer address");
            }
            // Repeated at the first renewal, in case a node that lost a conflict notified last.
            if before != Some(claimed) || (held == previous && claimed.elapsed() < 2 * RENEWAL) {
                notifications.spawn(notify(link.clone(), *address));
            }
        }
    }
}

async fn notify(link: Link, address: IpAddr) {
    if let Err(error) = link.notify_neighbours(address).await {
        tracing::warn!(%address, %error, "failed to update the neighbours' caches, so failover is slow; IPv4 needs the package iputils-arping");
    }
}
