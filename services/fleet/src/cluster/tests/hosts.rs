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
