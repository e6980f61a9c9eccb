//! One story at two sizes: a burst of clusters, a cordon, and the death of a host. Run it with `--nocapture` for the figures.

use std::collections::BTreeSet;

use super::*;

const ZONES: usize = 3;

#[test]
fn work_follows_the_change_with_12_hosts_and_160_clusters() {
    run(12, 160);
}

#[test]
#[ignore = "takes minutes, and several GB"]
fn work_follows_the_change_with_100_hosts_and_50_000_clusters() {
    run(100, 50_000);
}

fn run(hosts: usize, clusters: usize) {
    let mut service = Service::new(hosts, ZONES);
    service.add_clusters(clusters, 3);
    service.run(3);
    assert!(service.all_are_whole());
    let members = service.members();
    for zone in 0..ZONES {
        let counts: Vec<usize> = (zone..hosts).step_by(ZONES).map(|number| members[&host_name(number)]).collect();
        assert_eq!(counts.iter().sum::<usize>(), clusters, "each cluster has a replica in each zone");
        assert!(spread(&counts).1 - spread(&counts).0 <= 1, "{counts:?}");
    }
    let (_, reconciles) = take_reconciles(&mut service, "creating the clusters");
    assert!(reconciles <= 10 * clusters);

    service.run(30);
    assert_eq!(take_reconciles(&mut service, "heartbeats").1, 0);

    let dead = host_name(1);
    let own: BTreeSet<Key> = service.replicas_on(&dead).iter().map(|replica| cluster_of(replica)).collect();
    let partners: BTreeSet<_> = own.iter().flat_map(|key| service.cluster(key).unwrap().spec.members.clone()).map(|member| member.host).collect();
    assert!(partners.len() > hosts / 2, "the copies will come from many hosts: {partners:?}");
    service.patch_host(&dead, json!({"spec": {"unschedulable": true}}));
    service.run(1);
    assert_eq!(take_reconciles(&mut service, "a cordon"), (own.clone(), own.len()));

    service.set_down(&dead, true);
    service.run(GIVEN_UP);
    let mut seconds = 0;
    while !service.replicas_on(&dead).is_empty() {
        service.run(10);
        seconds += 10;
        assert!(seconds < 600, "{} clusters still wait", service.waiting());
    }
    let (touched, reconciles) = take_reconciles(&mut service, "a dead host");
    let transferred: BTreeSet<Key> = service.transfers.iter().map(|(_, cluster, _)| cluster.clone()).collect();
    println!("meanwhile {} leaders were transferred", transferred.len());
    assert_eq!(touched.iter().find(|cluster| !own.contains(cluster) && !transferred.contains(cluster)), None);
    assert!(reconciles <= 25 * own.len() + 6 * transferred.len());

    let received: Vec<usize> = tally(service.copies.iter().map(|(_, host)| host)).into_values().collect();
    let (fewest, most) = spread(&received);
    println!("{} replicas went to {} hosts, {fewest} to {most} each, at most {} at once", own.len(), received.len(), service.most_copies);
    assert_eq!((service.copies.len(), received.len()), (own.len(), (1..hosts).step_by(ZONES).count() - 1), "one copy each, within the zone");
    assert!(10 * fewest * received.len() >= 9 * own.len() && 10 * most * received.len() <= 11 * own.len(), "{received:?}");
    assert_eq!(service.most_copies, MOVES_PER_HOST);
    assert_eq!(service.waiting(), 0);
}

fn spread(counts: &[usize]) -> (usize, usize) {
    (*counts.iter().min().unwrap(), *counts.iter().max().unwrap())
}

/// The clusters that the cluster reconciler has seen since the last call, and its reconciles of them.
fn take_reconciles(service: &mut Service, cause: &str) -> (BTreeSet<Key>, usize) {
    let mut all = std::mem::take(&mut service.api.reconciles);
    let totals: BTreeMap<_, usize> = all.iter().map(|(name, keys)| (*name, keys.values().sum())).collect();
    println!("reconciles for {cause}: {totals:?}");
    let mut clusters = all.remove("fleet-cluster-controller").unwrap_or_default();
    clusters.retain(|key, _| !key.namespace.is_empty());
    (clusters.keys().cloned().collect(), clusters.values().sum())
}
