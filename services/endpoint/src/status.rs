//! Tells load balancers whether to send connections here.
//!
//! An endpoint whose machine is cut off from the others still accepts connections, and passes them to replicas that have no quorum.

use std::time::Duration;

use wheelhouse_base::routes::HostRoutes;
use wheelhouse_runtime::status_server::Page;

use crate::table::Table;

/// A new process routes by its saved table, and has this long to hear from the hosts before it counts as cut off.
const START_TIME: Duration = Duration::from_secs(2);

/// The page of a health check; `None` for a 404.
pub(crate) fn health(path: &str, table: &Table, is_draining: bool, uptime: Duration) -> Option<Page> {
    let is_readiness = matches!(path, "/readyz" | "/readyz/haproxy");
    match path {
        _ if is_readiness && table.hosts().next().is_none() => Some(Page::unavailable("no host is known yet\n")),
        _ if is_readiness && !reaches_quorum(table) && uptime < START_TIME => Some(Page::unavailable("starting\n")),
        _ if is_readiness && !reaches_quorum(table) => {
            Some(Page::unavailable(format!("only {} of {} hosts respond\n", table.heard().count(), table.hosts().count())))
        }
        // On a 404, HAProxy sends no new connections and keeps the open ones.
        "/readyz/haproxy" if is_draining => None,
        "/healthz" | "/livez" | "/readyz" if is_draining => Some(Page::unavailable("draining\n")),
        "/healthz" | "/livez" | "/readyz" | "/readyz/haproxy" => Some(Page::ok("ok\n")),
        _ => None,
    }
}

/// Whether a majority of the hosts responds, or else the leader of the system cluster and one more host.
///
/// The second rule keeps a working service reachable when half of its hosts are down, or dead ones have not been deleted. A leader alone proves
/// nothing, because it takes seconds to notice that it is cut off.
fn reaches_quorum(table: &Table) -> bool {
    let leads_system = |host: &HostRoutes| host.replicas.iter().any(|replica| replica.leader && replica.cluster.is_system());
    let heard = table.heard().count();
    2 * heard > table.hosts().count() || (heard >= 2 && table.heard().any(leads_system))
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::routes::{KnownHost, ReplicaRoute};
    use wheelhouse_base::{ClusterId, ReplicaId};

    use super::*;

    /// Hosts are letters. Those in `heard` respond, and `a` leads the system cluster.
    fn table(known: &str, heard: &str) -> Table {
        let host = |name: char| KnownHost { name: name.to_string().parse().unwrap(), clients: String::new(), peers: String::new() };
        let mut table = Table::default();
        for name in known.chars() {
            let replicas = vec![ReplicaRoute { cluster: ClusterId::system(), replica: ReplicaId(1), ready: true, leader: name == 'a' }];
            let hosts = known.chars().map(host).collect();
            table.report(HostRoutes { host: host(name), incarnation: String::new(), draining: false, replicas, hosts });
            table.set_late(&host(name).name, !heard.contains(name));
        }
        table
    }

    #[test]
    fn ready_needs_a_majority_or_the_system_leader_and_another_host() {
        let cases = [
            ("", "", 503),
            ("a", "a", 200),
            ("abc", "bc", 200),
            ("abc", "a", 503),
            ("abc", "", 503),
            ("abcd", "cd", 503),
            ("abcd", "ab", 200),
            ("abcde", "cde", 200),
            ("abcde", "de", 503),
        ];
        for (known, heard, status) in cases {
            assert_eq!(health("/readyz", &table(known, heard), false, START_TIME).unwrap().status, status, "{heard} of {known}");
        }
    }

    #[test]
    fn a_drain_differs_from_a_lost_quorum() {
        let statuses = |heard: &str, is_draining: bool| {
            ["/livez", "/readyz", "/readyz/haproxy"]
                .map(|path| health(path, &table("abc", heard), is_draining, START_TIME).map_or(404, |page| page.status))
        };
        assert_eq!(statuses("abc", false), [200, 200, 200]);
        assert_eq!(statuses("abc", true), [503, 503, 404]);
        assert_eq!(statuses("a", false), [200, 503, 503]);
        assert_eq!(health("/readyz", &table("abc", "a"), true, START_TIME).unwrap().body, "only 1 of 3 hosts respond\n");
    }

    #[test]
    fn new_process_is_starting_before_it_is_cut_off() {
        let body = |uptime| health("/readyz", &table("abc", ""), false, uptime).unwrap().body;
        assert_eq!([Duration::ZERO, START_TIME].map(body), ["starting\n", "only 0 of 3 hosts respond\n"]);
    }
}
