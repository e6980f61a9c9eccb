//! Deletions while hosts are down.

use wheelhouse_kinds::fleet::conditions::READY;

use super::*;
use crate::tombstones::KEPT;

/// Deletes the only cluster while these hosts are not Ready.
fn deleted_without(down: &[&str]) -> (Service, Key) {
    let mut service = Service::new(3, 3);
    let key = service.add_clusters(1, 3).remove(0);
    service.run(3);
    down.iter().for_each(|host| service.set_down(host, true));
    service.run(NOTICED);
    service.api.delete(CLUSTERS, &key);
    service.run(2);
    (service, key)
}

/// Whether each replica object of the host is deleted.
fn tombstones(service: &Service, host: &str) -> Vec<bool> {
    let mut deleted: Vec<bool> = service.replicas_on(host).iter().map(|replica| replica.is_deleting()).collect();
    deleted.sort_unstable();
    deleted
}

#[test]
fn name_is_free_at_once_and_the_returning_host_destroys_only_the_old_replica() {
    let (mut service, key) = deleted_without(&["h002"]);
    assert!(service.cluster(&key).is_none());
    service.add_cluster(&key, 3);
    service.run(GIVEN_UP);
    assert!(service.cluster(&key).unwrap().is_ready());
    assert_eq!(tombstones(&service, "h002"), [false, true], "a host that is given up would only quarantine a replica without an object");
    service.set_down("h002", false);
    service.run(12);
    assert_eq!((tombstones(&service, "h002"), service.all_are_whole()), (vec![false], true));
}

#[test]
fn deletion_waits_for_a_majority_that_could_serve_again_and_names_its_hosts() {
    let (mut service, key) = deleted_without(&["h001", "h002"]);
    let expected = "the cluster is being deleted; waiting for the replicas on h001 (not ready), h002 (not ready) to be destroyed";
    assert_eq!(service.condition(&key, PROGRESSING).message, expected);
    service.set_down("h001", false);
    service.run(2);
    assert!(service.cluster(&key).is_none());

    let (mut service, key) = deleted_without(&["h001", "h002"]);
    service.run(GIVEN_UP);
    assert!(service.cluster(&key).is_none(), "hosts that are given up are not awaited");
}

#[test]
fn deletion_names_a_host_that_has_just_failed_until_it_is_not_ready() {
    let mut service = Service::new(3, 3);
    let key = service.add_clusters(1, 3).remove(0);
    service.run(3);
    service.set_down("h002", true);
    service.api.delete(CLUSTERS, &key);
    service.run(2);
    assert_eq!(service.condition(&key, READY).message, "the cluster is being deleted; waiting for the replicas on h002 to be destroyed");
    service.run(NOTICED);
    assert!(service.cluster(&key).is_none());
}

#[test]
fn tombstone_of_a_host_that_never_returns_goes() {
    let endings: [fn(&mut Service); 3] = [
        |service| _ = service.api.delete(HOSTS, &Key::cluster("h002")),
        |service| service.evacuate("h002"),
        |service| service.api.now = service.api.now.plus(KEPT),
    ];
    for end in endings {
        let (mut service, _) = deleted_without(&["h002"]);
        service.run(GIVEN_UP);
        assert_eq!(tombstones(&service, "h002"), [true]);
        end(&mut service);
        service.run(1);
        assert_eq!(tombstones(&service, "h002"), [false; 0]);
    }
}
