//! A cluster that has run away, or gives way on a full host.

use wheelhouse_kinds::fleet::conditions::{CONTROLLERS_HELD, Reading, WITHIN_LIMITS};

use super::*;

impl World {
    /// Sets a condition of one replica.
    fn tell(&mut self, index: usize, kind: &str, status: bool, reason: &str, message: &str) {
        let mut replica = (*self.replicas()[index]).clone();
        let reading = Reading { kind, status: Some(status), reason, message: message.to_owned() };
        conditions::set(&mut replica.status.as_mut().unwrap().conditions, reading, 1, self.now);
        self.put(REPLICAS, json!(replica));
        self.settle();
    }

    fn message(&self, kind: &str) -> Option<String> {
        conditions::find(&self.cluster().status.as_ref()?.conditions, kind).map(|condition| condition.message.clone())
    }

    fn member_hosts(&self) -> Vec<String> {
        self.cluster().spec.members.iter().map(|member| member.host.to_string()).collect()
    }
}

#[test]
fn held_cluster_keeps_its_dead_host_and_its_faulted_replica_until_the_hold_ends() {
    for is_host_dead in [true, false] {
        let mut world = running();
        world.host("d", Some(true));
        world.tell(0, CONTROLLERS_HELD, true, reason::RUNAWAY, "it ran away");
        assert_eq!(world.message(CONTROLLERS_HELD).as_deref(), Some("it ran away"));
        let (before, last) = (world.member_hosts(), world.replicas()[2].spec.host.to_string());
        if is_host_dead {
            world.host(&last, None);
        } else {
            world.tell(2, READY, false, reason::FAULTED, "");
        }
        world.now = world.now.plus(Duration::from_secs(86_400));
        world.settle();
        assert_eq!(world.member_hosts(), before);

        let mut leader = (*world.replicas()[0]).clone();
        leader.status.as_mut().unwrap().conditions.retain(|condition| condition.type_ != CONTROLLERS_HELD);
        world.put(REPLICAS, json!(leader));
        world.settle();
        assert_eq!((world.message(CONTROLLERS_HELD), world.cluster().spec.last_replica_id), (None, 4));
    }
}

#[test]
fn hold_stands_while_the_cluster_has_no_leader() {
    let mut world = running();
    world.tell(0, CONTROLLERS_HELD, true, reason::RUNAWAY, "it ran away");
    let leader = world.replicas()[0].spec.host.to_string();
    world.host(&leader, None);
    world.settle();
    assert_eq!((world.condition(READY).1.as_str(), world.message(CONTROLLERS_HELD).as_deref()), (reason::NO_QUORUM, Some("it ran away")));
}

#[test]
fn follower_that_gives_way_tells_the_tenant_what_took_the_memory() {
    let mut world = running();
    world.tell(2, WITHIN_LIMITS, false, reason::LOW_MEMORY, "took 90 MiB (requests 80)");
    assert_eq!(world.condition(WITHIN_LIMITS), ("False".to_owned(), reason::LOW_MEMORY.to_owned()));
    assert_eq!(world.message(WITHIN_LIMITS).as_deref(), Some("took 90 MiB (requests 80)"));
}
