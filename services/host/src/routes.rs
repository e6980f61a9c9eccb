//! What this host tells endpoints, and how.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::sync::watch;
use wheelhouse_base::routes::{BEAT, HostRoutes, KnownHost, ReplicaRoute, RoutesLine};
use wheelhouse_base::{ClusterId, HostName, ReplicaId};
use wheelhouse_endpoint::changes::Encoder;

/// A burst of changes (a start, an election in many groups) goes out as one line.
const GATHER: Duration = Duration::from_millis(10);

/// A reader that takes nothing for so long is gone.
const WRITE_TIME: Duration = Duration::from_secs(5);

/// The state that streams follow. Clones share it.
#[derive(Clone)]
pub struct Routes(watch::Sender<HostRoutes>, Arc<Mutex<Vec<KnownHost>>>, Arc<Mutex<BTreeMap<ClusterId, u64>>>);

impl Routes {
    pub fn new(host: KnownHost, incarnation: String, hosts: Vec<KnownHost>) -> Self {
        Self(watch::Sender::new(HostRoutes { host, incarnation, draining: false, replicas: Vec::new(), hosts }), Arc::default(), Arc::default())
    }

    /// Replaces the replicas; says nothing if nothing changed.
    pub fn set_replicas(&self, replicas: &BTreeMap<(ClusterId, ReplicaId), (bool, bool)>) {
        let of = |((cluster, replica), (ready, leader)): (&(ClusterId, ReplicaId), &(bool, bool))| ReplicaRoute {
            cluster: cluster.clone(),
            replica: *replica,
            ready: *ready,
            leader: *leader,
        };
        let fresh: Vec<ReplicaRoute> = replicas.iter().map(of).collect();
        self.0.send_if_modified(|routes| std::mem::replace(&mut routes.replicas, fresh.clone()) != fresh);
    }

    /// Replaces the sizes of the large clusters.
    pub fn set_nodes(&self, nodes: &BTreeMap<ClusterId, u64>) {
        self.0.send_if_modified(|_| std::mem::replace(&mut *self.2.lock(), nodes.clone()) != *nodes);
    }

    pub fn set_hosts(&self, hosts: Vec<KnownHost>) {
        self.0.send_if_modified(|routes| std::mem::replace(&mut routes.hosts, hosts.clone()) != hosts);
    }

    /// Adds a host, or brings its addresses up to date.
    pub fn learn(&self, host: KnownHost) -> Vec<KnownHost> {
        self.0.send_if_modified(|routes| {
            let before = routes.hosts.clone();
            routes.hosts.retain(|h| h.name != host.name);
            routes.hosts.push(host.clone());
            routes.hosts.sort_by(|a, b| a.name.cmp(&b.name));
            routes.hosts != before
        });
        self.hosts()
    }

    pub fn hosts(&self) -> Vec<KnownHost> {
        self.0.borrow().hosts.clone()
    }

    pub(crate) fn own_peers_address(&self) -> String {
        self.0.borrow().host.peers.clone()
    }

    /// Keeps the addresses of the hosts in `members` that are about to be forgotten, and returns all such hosts. A deleted host votes until its
    /// replicas are replaced.
    pub fn keep_former(&self, hosts: &[KnownHost], members: impl FnOnce() -> BTreeSet<HostName>) -> Vec<KnownHost> {
        let mut former = self.1.lock().clone();
        former.extend(self.hosts());
        former.retain(|old| !hosts.iter().any(|host| host.name == old.name));
        if !former.is_empty() {
            let members = members();
            former.retain(|old| members.contains(&old.name));
        }
        self.1.lock().clone_from(&former);
        former
    }

    /// The peers address of a host, also of a deleted one that is still a member of a group.
    pub fn peers_address(&self, name: &HostName) -> Option<String> {
        let find = |hosts: &[KnownHost]| hosts.iter().find(|host| host.name == *name).map(|host| host.peers.clone());
        let known = find(&self.0.borrow().hosts);
        known.or_else(|| find(&self.1.lock()))
    }

    pub fn drain(&self) {
        self.0.send_if_modified(|routes| !std::mem::replace(&mut routes.draining, true));
    }

    /// Writes the present state to one reader, and then what changes, until it leaves.
    pub async fn stream(&self, mut to: impl AsyncWrite + Unpin) -> io::Result<()> {
        let mut encoder = Encoder::default();
        let mut updates = self.0.subscribe();
        updates.mark_changed();
        loop {
            let line = match tokio::time::timeout(BEAT, updates.changed()).await {
                Err(_) => b"\n".to_vec(),
                Ok(Err(_)) => return Ok(()),
                Ok(Ok(())) => {
                    tokio::time::sleep(GATHER).await;
                    let routes = updates.borrow_and_update().clone();
                    let nodes = self.2.lock().clone();
                    let mut line = encoder.encode(RoutesLine { routes, nodes })?;
                    line.push(b'\n');
                    line
                }
            };
            let write = async {
                to.write_all(&line).await?;
                to.flush().await
            };
            tokio::time::timeout(WRITE_TIME, write).await.map_err(|_| io::ErrorKind::TimedOut)??;
        }
    }
}

/// The hosts to know once the API has listed some. One that it never listed stays: while a service is new, hosts register in any order, and whoever
/// forgot the one that serves the API would never find it again. `listed` remembers who was in a list.
pub fn still_known(known: &[KnownHost], now: Vec<KnownHost>, listed: &mut BTreeSet<HostName>) -> Vec<KnownHost> {
    listed.extend(now.iter().map(|host| host.name.clone()));
    let told = known.iter().filter(|host| !listed.contains(&host.name)).cloned();
    let mut hosts: Vec<KnownHost> = now.into_iter().chain(told).collect();
    hosts.sort_by(|a, b| a.name.cmp(&b.name));
    hosts
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncBufReadExt, BufReader};

    #[test]
    fn a_host_is_forgotten_only_after_it_was_listed() {
        let host = |name: &str| KnownHost { name: name.parse().unwrap(), clients: format!("{name}:1"), peers: format!("{name}:2") };
        let names = |hosts: &[KnownHost]| hosts.iter().map(|host| host.name.to_string()).collect::<Vec<_>>();
        let mut listed = BTreeSet::new();
        // Told of `a` when it joined, `b` is the first that registers.
        let known = still_known(&[host("a"), host("b")], vec![host("b")], &mut listed);
        assert_eq!(names(&known), ["a", "b"]);
        let known = still_known(&known, vec![host("c"), host("a"), host("b")], &mut listed);
        assert_eq!(names(&known), ["a", "b", "c"]);
        assert_eq!(names(&still_known(&known, vec![host("b"), host("c")], &mut listed)), ["b", "c"], "`a` was deleted");
    }

    #[tokio::test]
    async fn readers_get_the_present_and_every_change() {
        let host = KnownHost { name: "a".parse().unwrap(), clients: "a:1".into(), peers: "a:2".into() };
        let routes = Routes::new(host.clone(), "1".into(), vec![host.clone()]);
        let (ours, theirs) = tokio::io::duplex(1 << 20);
        let writing = tokio::spawn({
            let routes = routes.clone();
            async move { routes.stream(ours).await }
        });
        let mut lines = BufReader::new(theirs).lines();
        let first: HostRoutes = serde_json::from_str(&lines.next_line().await.unwrap().unwrap()).unwrap();
        assert_eq!((first.hosts, first.draining), (vec![host], false));
        routes.set_replicas(&BTreeMap::from([((ClusterId::system(), ReplicaId(1)), (true, false))]));
        routes.drain();
        let second: serde_json::Value = serde_json::from_str(&lines.next_line().await.unwrap().unwrap()).unwrap();
        assert!(second["draining"] == true && second["replicas"][0]["ready"] == true, "{second}");
        assert_eq!(lines.next_line().await.unwrap().unwrap(), "", "a beat when nothing changes");
        writing.abort();
    }

    #[tokio::test]
    async fn readers_of_changes_get_only_what_changed() {
        let host = KnownHost { name: "a".parse().unwrap(), clients: "a:1".into(), peers: "a:2".into() };
        let routes = Routes::new(host.clone(), "1".into(), vec![host]);
        routes.set_replicas(&BTreeMap::from([((ClusterId::system(), ReplicaId(1)), (true, false))]));
        let (ours, theirs) = tokio::io::duplex(1 << 20);
        let reading = async {
            let mut lines = BufReader::new(theirs).lines();
            let first: HostRoutes = serde_json::from_str(&lines.next_line().await.unwrap().unwrap()).unwrap();
            routes.drain();
            (first.replicas.len(), lines.next_line().await.unwrap().unwrap())
        };
        tokio::select! {
            ended = routes.stream(ours) => panic!("the stream ended: {ended:?}"),
            read = reading => assert_eq!(read, (1, r#"{"draining":true}"#.to_owned())),
        }
    }
}
