//! Placement's counts, and the queue of moves.

use wheelhouse_kinds::fleet::conditions::PLACED;

use super::*;
use crate::capacity::{MACHINE, Machine, REPLICA_BYTES};

/// Clusters on three hosts, and then further hosts in the zone of `h002`.
fn with_spares(clusters: usize, spares: usize) -> Service {
    let mut service = Service::new(3, 3);
    service.add_clusters(clusters, 3);
    service.run(3);
    (3..3 + spares).for_each(|number| service.add_host(number, 2));
    service
}

#[test]
fn evacuation_fills_empty_hosts_evenly_in_turns_also_across_a_change_of_leader() {
    let mut service = with_spares(21, 3);
    service.evacuate("h002");
    service.api.settle();
    assert_eq!(service.waiting(), 21 - 3 * MOVES_PER_HOST);
    service.api.elect_leader();
    service.run(40);
    assert_eq!(service.members().into_values().collect::<Vec<_>>(), [21, 21, 7, 7, 7]);
    assert_eq!((service.most_copies, service.waiting(), service.all_are_whole()), (MOVES_PER_HOST, 0, true));
}

#[test]
fn new_cluster_starts_although_its_first_host_is_evacuated_before_it_has_replicas() {
    let mut service = Service::new(4, 3);
    let key = service.add_clusters(1, 3).remove(0);
    let members: Vec<_> = (0..3).map(|number| json!({"replicaID": number + 1, "host": host_name(number)})).collect();
    assert!(service.api.patch(CLUSTERS, &key, json!({"spec": {"members": members, "lastReplicaID": 3}})));
    service.evacuate("h000");
    service.run(30);
    assert!(service.all_are_whole());
    assert_eq!(service.members().into_keys().collect::<Vec<_>>(), ["h001", "h002", "h003"]);
}

#[test]
fn host_that_finishes_no_copy_is_passed_over() {
    let mut service = with_spares(16, 2);
    service.stuck.insert(host_name(3));
    service.evacuate("h002");
    service.run(100);
    assert_eq!((service.members()["h003"], service.members()["h004"]), (MOVES_PER_HOST, 16 - MOVES_PER_HOST));
}

#[test]
fn stuck_moves_to_the_only_spare_host_stop_counting_after_five_minutes() {
    let mut service = with_spares(10, 1);
    service.stuck.insert(host_name(3));
    service.evacuate("h002");
    let started = [290, 20].map(|seconds| {
        service.run(seconds);
        service.copies.len()
    });
    assert_eq!(started, [MOVES_PER_HOST, 2 * MOVES_PER_HOST]);
}

#[test]
fn clusters_without_a_spare_replica_overtake_an_evacuation() {
    let mut service = Service::new(6, 3);
    service.add_clusters(24, 3);
    service.run(3);
    let exposed: Vec<Key> = service.replicas_on("h005").iter().map(|replica| cluster_of(replica)).collect();
    service.add_host(6, 2);
    service.patch_host("h005", json!({"spec": {"unschedulable": true}}));
    service.evacuate("h002");
    service.run(1);
    service.set_down("h005", true);
    service.api.delete(HOSTS, &Key::cluster("h005"));
    service.run(90);
    let order: Vec<bool> = service.copies.iter().map(|(cluster, _)| exposed.contains(cluster)).collect();
    assert_eq!(order, [vec![false; MOVES_PER_HOST], vec![true; 12], vec![false; 12 - MOVES_PER_HOST]].concat());
}

#[test]
fn burst_stops_at_the_limit_of_replicas_and_continues_after_a_deletion() {
    let mut service = Service::new(3, 3);
    service.patch_host("h000", json!({"status": {"capacity": {"replicas": 5}}}));
    let clusters = service.add_clusters(6, 3);
    service.run(3);
    assert_eq!(service.members()["h000"], 5);
    assert_eq!(service.condition(&clusters[5], PLACED).message, "no host for 1 of 3 replicas; of 3 hosts: 2 free, 1 full");
    service.api.delete(CLUSTERS, &clusters[0]);
    service.run(70);
    assert!(service.all_are_whole());
}

#[test]
fn burst_waits_for_a_heartbeat_once_its_replicas_could_fill_the_memory() {
    let mut service = Service::new(3, 3);
    let machine = Machine { memory_bytes: 67 * REPLICA_BYTES, memory_limit_bytes: 100 * REPLICA_BYTES, ..Machine::default() };
    service.patch_host("h000", MACHINE.patch(&machine));
    service.add_clusters(5, 3);
    let placed_and_waiting = [9, 3].map(|seconds| {
        service.run(seconds);
        (service.members()["h000"], service.waiting())
    });
    assert_eq!(placed_and_waiting, [(3, 2), (5, 0)]);
}
