//! Finds the other nodes that this node's pods do not reach, by connecting to the gateway of each one's pod CIDR in turn.
//!
//! Both ends of a broken path report it. The condition taints nothing, so one broken node costs the others no pods.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::net::TcpSocket;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use wheelhouse_cni::daemon::{PeerCheck, Report};

use super::PERIOD;
use crate::conditions::Finding;
use crate::network::HEALTH_PORT;
use crate::pod_probe::inside;

/// New peers in each round, beside those that have been failing.
const PER_ROUND: usize = 4;
/// The condition names no more.
const MAX_NAMED: usize = 10;
/// Allows for a slow link, and for one lost packet.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// A dead node is tainted by then, and a dead relay replaced.
const LASTING: Duration = Duration::from_secs(60);
/// For a path that the Nodes already show to be unlikely. A new node has published its key by then.
const LASTING_IF_DOUBTFUL: Duration = Duration::from_secs(12);

/// Never returns. `namespace` is `None` while this node's own pod network does not work.
pub async fn check(own: &str, report: &watch::Receiver<Report>, namespace: &watch::Sender<Option<Arc<File>>>, publish: impl Fn(Vec<Finding>)) {
    // Each node starts after its own name, so that they do not all call the same ones.
    let mut rounds = Rounds { last: own.to_owned(), ..Rounds::default() };
    loop {
        sleep(PERIOD).await;
        let (peers, namespace) = (Arc::clone(&report.borrow().peers), namespace.borrow().clone());
        let chosen = rounds.choose(&peers);
        let gateways = chosen.iter().map(|peer| peer.gateway).collect();
        let Some(answers) = probe(namespace, gateways).await else {
            rounds.failing.clear();
            continue;
        };
        rounds.record(chosen.into_iter().zip(answers), Instant::now()).map(&publish);
    }
}

#[derive(Default)]
struct Rounds {
    /// The peer that had its turn last.
    last: String,
    /// Since when each has not answered.
    failing: BTreeMap<String, Instant>,
    has_verdict: bool,
}

impl Rounds {
    /// `peers` is sorted by name.
    fn choose<'a>(&mut self, peers: &'a [PeerCheck]) -> Vec<&'a PeerCheck> {
        let named = |name: &String| peers.binary_search_by(|peer| peer.name.cmp(name)).ok().map(|index| &peers[index]);
        let mut chosen: Vec<&PeerCheck> = self.failing.keys().filter_map(named).collect();
        let (before, after) = peers.split_at(peers.partition_point(|peer| peer.name <= self.last));
        let others = after.iter().chain(before).filter(|peer| !self.failing.contains_key(&peer.name));
        for peer in others.take(PER_ROUND.min(MAX_NAMED - chosen.len())) {
            self.last.clone_from(&peer.name);
            chosen.push(peer);
        }
        chosen.sort_by_key(|peer| &peer.name);
        chosen
    }

    /// `None` while a restarted agent cannot yet tell whether the condition that it found still holds.
    fn record<'a>(&mut self, answers: impl Iterator<Item = (&'a PeerCheck, bool)>, now: Instant) -> Option<Vec<Finding>> {
        let silent: Vec<_> =
            answers.filter(|(_, answered)| !answered).map(|(peer, _)| (peer, *self.failing.get(&peer.name).unwrap_or(&now))).collect();
        self.failing = silent.iter().map(|(peer, since)| (peer.name.clone(), *since)).collect();
        let mut by_advice: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (peer, _) in silent.iter().filter(|(peer, since)| now - *since >= if peer.is_doubtful { LASTING_IF_DOUBTFUL } else { LASTING }) {
            by_advice.entry(&peer.advice).or_default().push(&peer.name);
        }
        self.has_verdict |= silent.is_empty() || !by_advice.is_empty();
        let finding =
            |(advice, names): (&str, Vec<&str>)| Finding { reason: "NoAnswer", message: format!("pods cannot reach {}: {advice}", names.join(", ")) };
        self.has_verdict.then(|| by_advice.into_iter().map(finding).collect())
    }
}

/// Whether each address answers. `None` if that cannot be tried.
async fn probe(namespace: Option<Arc<File>>, addresses: Vec<IpAddr>) -> Option<Vec<bool>> {
    let namespace = namespace?;
    if addresses.is_empty() {
        return Some(Vec::new());
    }
    let open = |address: IpAddr| if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }.map(|socket| (socket, address));
    let sockets = inside(namespace, move || addresses.into_iter().map(open).collect::<Result<Vec<_>, _>>()).await.ok()?.ok()?;
    let connect = |(socket, address): (TcpSocket, IpAddr)| async move {
        // A refusal has made the trip too: a node without kube-proxy has nothing on this port.
        let connected = timeout(CONNECT_TIMEOUT, socket.connect(SocketAddr::new(address, HEALTH_PORT))).await;
        connected.is_ok_and(|result| result.err().is_none_or(|error| error.kind() == ErrorKind::ConnectionRefused))
    };
    Some(join_all(sockets.into_iter().map(connect)).await)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The messages after each round, in which the peers that `is_silent` accepts do not answer.
    fn play(count: usize, rounds: u32, is_silent: impl Fn(&str, u32) -> bool) -> Vec<Option<String>> {
        let peer = |number| PeerCheck { name: format!("n{number:02}"), gateway: [10, 0, 0, 1].into(), advice: "advice".into(), is_doubtful: false };
        let peers: Vec<PeerCheck> = (0..count).map(peer).collect();
        let (mut state, start) = (Rounds::default(), Instant::now());
        let round = |round: u32| {
            let answers = state.choose(&peers).into_iter().map(|peer| (peer, !is_silent(&peer.name, round)));
            state.record(answers, start + PERIOD * round).map(|findings| findings.into_iter().map(|finding| finding.message).collect())
        };
        (0..rounds).map(round).collect()
    }

    #[test]
    fn a_silent_peer_is_named_after_a_minute_and_no_longer_once_it_answers() {
        let said = play(3, 15, |name, round| name == "n01" && round < 14);
        assert_eq!(said[11..], [None, Some("pods cannot reach n01: advice".to_owned()), said[12].clone(), Some(String::new())]);
    }

    #[test]
    fn every_peer_gets_its_turn_and_at_most_ten_are_named() {
        assert_eq!(play(40, 22, |name, _| name == "n39")[21].as_deref(), Some("pods cannot reach n39: advice"));
        assert_eq!(play(40, 30, |_, _| true)[29].as_ref().unwrap().matches('n').count(), "cannot".matches('n').count() + MAX_NAMED);
    }
}
