//! Plans moves that even out the number of replicas on the hosts, without making any cluster's spread over zones worse.
//! Then it evens out the leaders, which run the controllers and so need more memory and CPU.

use std::collections::{BTreeMap, BTreeSet};

use wheelhouse_base::HostName;
use wheelhouse_kinds::fleet::Cluster;

use crate::placement::HostFacts;

/// One running cluster.
#[derive(Clone, Debug)]
pub struct Group {
    pub hosts: Vec<HostName>,
    /// Moving the leader costs an election, so another cluster's follower is preferred.
    pub leader: Option<HostName>,
    /// False for a cluster that only counts towards its hosts' load.
    pub is_movable: bool,
}

/// Replaces one replica, or transfers one leadership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    /// An index into the planner's groups.
    pub group: usize,
    pub from: HostName,
    pub to: HostName,
}

/// Whether exactly the ordered members vote and serve.
pub fn is_whole(cluster: &Cluster) -> bool {
    let Some(status) = cluster.status.as_ref().filter(|status| status.observed_generation == cluster.generation()) else { return false };
    cluster.is_ready() && status.members.len() == cluster.spec.members.len() && status.members.iter().all(|member| member.ready && member.voter)
}

/// Returns moves to carry out in order. Each goes to a host with at least two replicas fewer, so the plan is finite.
pub fn plan(hosts: &[HostFacts], mut groups: Vec<Group>) -> Vec<Move> {
    let zones: BTreeMap<&HostName, &str> = hosts.iter().map(|host| (&host.name, host.zone.as_str())).collect();
    let mut held: BTreeMap<HostName, BTreeSet<usize>> = BTreeMap::new();
    for (index, group) in groups.iter().enumerate() {
        group.hosts.iter().for_each(|host| _ = held.entry(host.clone()).or_default().insert(index));
    }
    let count = |host: &HostFacts| held.get(&host.name).map_or(0, BTreeSet::len);
    let mut loads: Vec<(usize, &HostFacts)> = hosts.iter().map(|host| (count(host), host)).collect();
    let mut moves = Vec::new();
    loop {
        loads.sort_by_key(|&(load, host)| (load, &host.name));
        let Some(next) = next_move(&loads, &groups, &held, &zones) else { return moves };
        for (load, host) in &mut loads {
            *load = *load + usize::from(host.name == next.to) - usize::from(host.name == next.from);
        }
        groups[next.group].hosts.retain(|host| *host != next.from);
        groups[next.group].hosts.push(next.to.clone());
        held.entry(next.from.clone()).or_default().remove(&next.group);
        held.entry(next.to.clone()).or_default().insert(next.group);
        moves.push(next);
    }
}

/// Returns leadership transfers to carry out in order. Each goes to a host with at least two
/// leaders fewer.
pub fn plan_leaders(hosts: &[HostFacts], groups: &[Group]) -> Vec<Move> {
    let mut leaders: Vec<Option<&HostName>> = groups.iter().map(|group| group.leader.as_ref()).collect();
    let count = |host: &HostName| leaders.iter().filter(|leader| **leader == Some(host)).count();
    let mut loads: BTreeMap<&HostName, usize> = hosts.iter().map(|host| (&host.name, count(&host.name))).collect();
    let mut moves = Vec::new();
    loop {
        let before = moves.len();
        for (index, group) in groups.iter().enumerate().filter(|(_, group)| group.is_movable) {
            let open = hosts.iter().filter(|host| host.takes_replicas && !host.evacuates && group.hosts.contains(&host.name));
            let emptiest = open.map(|host| &host.name).min_by_key(|host| loads[host]);
            let Some((from, to)) = leaders[index].zip(emptiest) else { continue };
            if loads.get(from).is_some_and(|high| loads[to] + 2 <= *high) {
                loads.entry(from).and_modify(|load| *load -= 1);
                loads.entry(to).and_modify(|load| *load += 1);
                leaders[index] = Some(to);
                moves.push(Move { group: index, from: from.clone(), to: to.clone() });
            }
        }
        if moves.len() == before {
            return moves;
        }
    }
}

/// From the fullest host to the emptiest one that some cluster allows. `loads` is ascending, and `held` has each host's groups.
fn next_move(
    loads: &[(usize, &HostFacts)],
    groups: &[Group],
    held: &BTreeMap<HostName, BTreeSet<usize>>,
    zones: &BTreeMap<&HostName, &str>,
) -> Option<Move> {
    for &(high, from) in loads.iter().rev() {
        for &(_, to) in loads.iter().filter(|(low, to)| low + 2 <= high && to.takes_replicas && !to.evacuates) {
            let fits = |group: &Group| {
                let in_zone = |zone: &str| group.hosts.iter().filter(|host| **host != from.name && zones.get(host) == Some(&zone)).count();
                group.is_movable && !group.hosts.contains(&to.name) && in_zone(&to.zone) <= in_zone(&from.zone)
            };
            let fitting = held.get(&from.name).into_iter().flatten().map(|index| (*index, &groups[*index])).filter(|(_, group)| fits(group));
            if let Some((group, _)) = fitting.min_by_key(|(_, group)| group.leader.as_ref() == Some(&from.name)) {
                return Some(Move { group, from: from.name.clone(), to: to.name.clone() });
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `a1` is host a in zone 1, and `-` cordons it.
    fn parse(hosts: &str) -> Vec<HostFacts> {
        let facts = |word: &str| HostFacts {
            name: word[..1].parse().unwrap(),
            zone: word[1..2].to_owned(),
            takes_replicas: !word.ends_with('-'),
            reason: "",
            silent_since: None,
            evacuates: false,
            may_return: false,
            load: 0,
        };
        hosts.split(' ').map(facts).collect()
    }

    /// All clusters start on a, b and c. Returns the hosts' loads after the plan.
    fn balanced(hosts: &str, clusters: usize) -> Vec<usize> {
        let hosts = parse(hosts);
        let mut groups = vec![Group { hosts: hosts[..3].iter().map(|host| host.name.clone()).collect(), leader: None, is_movable: true }; clusters];
        for step in plan(&hosts, groups.clone()) {
            let members = &mut groups[step.group].hosts;
            assert!(!members.contains(&step.to));
            *members.iter_mut().find(|host| **host == step.from).unwrap() = step.to;
        }
        assert_eq!(plan(&hosts, groups.clone()), []);
        hosts.iter().map(|host| groups.iter().filter(|group| group.hosts.contains(&host.name)).count()).collect()
    }

    #[test]
    fn new_hosts_get_their_share() {
        assert_eq!(balanced("a1 b2 c3 d4 e5", 10), [6; 5]);
        assert_eq!(balanced("a1 b2 c3 d4 e5-", 4), [3, 3, 3, 3, 0]);
    }

    #[test]
    fn no_cluster_gets_two_replicas_in_one_zone() {
        assert_eq!(balanced("a1 b2 c3 d1", 10), [5, 10, 10, 5]);
    }

    #[test]
    fn leaders_spread_over_the_members_hosts_that_take_replicas() {
        for (hosts, expected) in [("a1 b2 c3 d4", [7, 7, 7, 0]), ("a1 b2 c3- d4", [11, 10, 0, 0])] {
            let hosts = parse(hosts);
            let names: Vec<HostName> = hosts.iter().map(|host| host.name.clone()).collect();
            let mut groups = vec![Group { hosts: names[..3].to_vec(), leader: Some(names[0].clone()), is_movable: true }; 21];
            for step in plan_leaders(&hosts, &groups) {
                assert_eq!(groups[step.group].leader.replace(step.to), Some(step.from));
            }
            let led: Vec<usize> = names.iter().map(|name| groups.iter().filter(|group| group.leader.as_ref() == Some(name)).count()).collect();
            assert_eq!(led, expected);
            assert_eq!(plan_leaders(&hosts, &groups), []);
        }
    }
}
