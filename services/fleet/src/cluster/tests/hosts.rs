//! Hosts that are down when a cluster starts, and later.

use super::*;

impl World {
    fn founders(&self) -> Vec<u64> {
        self.replicas().iter().filter(|replica| replica.spec.founder).map(|replica| replica.spec.replica_id.0).collect()
    }

    fn member_ids(&self) -> Vec<u64> {
        self.cluster().spec.members.iter().map(|member| member.replica_id.0).collect()
    }
}

#[test]
fn others_found_the_group_with_the_same_members_when_its_founder_dies() {
    let mut world = World::new(&["a", "b", "c", "d"]);
    world.settle();
    world.view.apply(ObjectRef { resource: HOSTS, key: Key::cluster("a") }, None);
    world.settle();
    assert_eq!((world.founders(), world.member_ids()), (vec![1, 2, 3], vec![1, 2, 3]), "members stay until the group has run");

    world.report(1, &[2, 3, 1]);
    world.settle();
    assert_eq!((world.founders(), world.member_ids()), (vec![], vec![2, 3, 4]), "no founder ever has the new members");
}

#[test]
fn status_from_a_silent_host_expires_and_the_cluster_is_degraded() {
    let mut world = running();
    world.host("a", None);
    world.report(2, &[2, 1, 3]);
    world.settle();
    let ready = |replica: &Arc<ControlPlaneReplica>| {
        let status = replica.status.clone().unwrap();
        (status.conditions[0].status.clone(), status.role)
    };
    let expected = [("Unknown", Role::Unknown), ("True", Role::Leader), ("True", Role::Follower)].map(|(status, role)| (status.to_owned(), role));
    assert_eq!(world.replicas().iter().map(ready).collect::<Vec<_>>(), expected);
    assert_eq!((world.condition(READY).0, world.condition(conditions::DEGRADED).0), ("True".into(), "True".into()));

    world.host("a", Some(true));
    world.report(2, &[2, 1, 3]);
    world.settle();
    assert!(conditions::find(&world.cluster().status.as_ref().unwrap().conditions, conditions::DEGRADED).is_none());
}
