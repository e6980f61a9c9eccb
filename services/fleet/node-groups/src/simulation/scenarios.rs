//! Fixed sequences on the simulation's site, for results that its invariant leaves open.

use wheelhouse_tenant_types::group_volumes::{self, HOLDS_VOLUMES, MACHINES_RETAINED};

use super::cloud::Lie;
use super::{DAY, Site};
use crate::data::{Holdings, Volume};

impl Site {
    fn open_nodes(&self) -> Vec<String> {
        self.cluster.change(|state| state.nodes.values().filter(|node| node.ready && !node.unschedulable).map(|node| node.name.clone()).collect())
    }

    fn entries(&self, kind: &str) -> Vec<String> {
        let conditions = self.records.get(&self.key).unwrap().status.unwrap().conditions;
        group_volumes::entries(&conditions, kind).map(str::to_owned).collect()
    }
}

#[tokio::test]
async fn a_scale_down_that_is_taken_back_uncordons_the_node() {
    let mut site = Site::new(0).await;
    site.set_budget(0);
    site.scale(0);
    site.run(5).await;
    assert!(site.open_nodes().is_empty());
    site.scale(1);
    site.set_budget(1);
    site.run(5).await;
    assert_eq!(site.open_nodes(), ["i-1"]);
}

#[tokio::test]
async fn a_scale_down_takes_the_empty_machine_before_an_unready_one_with_a_volume() {
    let mut site = Site::new(0).await;
    site.machine(0, |machine| machine.is_broken = true);
    site.scale(1);
    site.run(5).await;
    site.heal().await;
    assert_eq!(site.open_nodes(), ["i-1"]);
}

#[tokio::test]
async fn a_retained_machine_is_listed_and_returns_when_the_group_grows() {
    let mut site = Site::new(0).await;
    assert_eq!(site.entries(HOLDS_VOLUMES), ["i-1 (default/data-i-1)"]);
    site.scale(0);
    site.run(5).await;
    assert_eq!(site.entries(MACHINES_RETAINED)[0], "i-1 until 1970-01-19T13:51:10Z (default/data-i-1)");
    site.wait(6 * DAY).await;
    site.scale(1);
    site.run(5).await;
    assert_eq!(site.open_nodes(), ["i-1"]);
    assert!(site.entries(MACHINES_RETAINED).is_empty());
}

#[tokio::test]
async fn a_deleted_node_and_one_that_missed_a_rotation_get_no_token() {
    for is_deleted in [true, false] {
        let mut site = Site::new(0).await;
        site.cluster.change(|state| state.suspended = true);
        site.run(1).await;
        site.wait(400 * DAY).await;
        site.cluster.change(|state| {
            state.nodes.get_mut("i-1").unwrap().missed_rotation = true;
            state.nodes.retain(|name, _| !is_deleted || name != "i-1");
        });
        site.heal().await;
        assert_eq!(site.open_nodes(), ["i-2"]);
    }
}

#[tokio::test]
async fn a_retained_machine_whose_return_was_interrupted_gets_a_token_unless_the_ca_was_rotated() {
    for has_rotated in [false, true] {
        let mut site = Site::new(0).await;
        site.scale(0);
        site.run(5).await;
        site.scale(1);
        site.run(1).await;
        site.wait(400 * DAY).await;
        site.cluster.change(|state| state.has_rotated = has_rotated);
        site.heal().await;
        assert_eq!(site.is_ready("i-1"), !has_rotated);
    }
}

#[tokio::test]
async fn an_orphan_is_stopped_after_ten_minutes_and_never_terminated() {
    let mut site = Site::new(0).await;
    site.wait(0).await;
    let group = site.records.get(&site.key).unwrap();
    // A group that returns starts the ten minutes again.
    for _ in 0..2 {
        site.records.put(group.clone());
        site.wait(60).await;
        site.records.remove(&site.key);
        site.wait(0).await;
        site.wait(599).await;
        site.check("running machines", |machine| !machine.instance.stopped);
    }
    for seconds in [1, 400 * DAY] {
        site.wait(seconds).await;
        site.check("stopped machines", |machine| machine.instance.exists() && machine.instance.stopped);
    }
}

#[tokio::test]
async fn a_clock_that_is_a_year_ahead_for_a_while_erases_nothing() {
    for has_group in [true, false] {
        let mut site = Site::new(0).await;
        site.scale(0);
        site.run(5).await;
        if !has_group {
            site.records.remove(&site.key);
        }
        for (seconds, exists) in [(0, true), (365 * DAY, true), (3000, true), (-365 * DAY, true), (7 * DAY, true), (3600, false)] {
            site.wait(seconds).await;
            site.run(1).await;
            assert_eq!(site.account.lock().machines[0].instance.exists(), exists, "{seconds}");
        }
    }
}

#[tokio::test]
async fn a_group_whose_token_was_revoked_creates_another_before_it_launches() {
    for (revoked, expected) in [("other", "abc001"), ("abc001", "abc002")] {
        let mut site = Site::new(0).await;
        site.cluster.change(|state| state.revoked_tokens.push(revoked.to_owned()));
        site.scale(3);
        site.run(8).await;
        let template = site.records.get(&site.key).unwrap().status.unwrap().template.unwrap();
        assert_eq!((template.token.as_str(), site.open_nodes().len()), (expected, 3));
    }
}

#[tokio::test]
async fn a_roll_replaces_each_machine_once_from_a_new_template_and_waits_for_volumes() {
    let mut site = Site::new(0).await;
    let state = |site: &Site| wheelhouse_kinds::fleet::node_group::state(&site.records.get(&site.key).unwrap());
    site.roll(true);
    site.run(12).await;
    assert_eq!(site.open_nodes(), ["i-1", "i-3"]);
    assert_eq!((state(&site), site.cluster.change(|state| state.tokens)), ("Blocked", 2));
    site.roll(false);
    site.machine(0, |machine| machine.has_data = false);
    site.run(3).await;
    assert_eq!(site.open_nodes(), ["i-1", "i-3"]);
    site.roll(true);
    for _ in 0..30 {
        site.run(1).await;
        assert!(!site.open_nodes().is_empty());
    }
    assert_eq!(site.open_nodes(), ["i-4", "i-5"]);
    assert_eq!(state(&site), "Ready");
}

#[tokio::test]
async fn a_roll_an_update_and_a_repair_wait_until_a_deleted_volume_is_erased() {
    for cause in ["roll", "update", "repair"] {
        let mut site = Site::new(0).await;
        let set_trash = |site: &Site, has_trash: bool| {
            site.cluster.change(|state| state.volumes = Holdings::from_iter(has_trash.then(|| ("i-1".to_owned(), vec![Volume::deleted("pvc-1")]))))
        };
        match cause {
            "roll" => site.roll(true),
            "update" => site.records.edit(&site.key, |group| group.spec.image = "ami-2".into()),
            _ => site.machine(0, |machine| machine.is_broken = true),
        }
        site.run(12).await;
        site.machine(0, |machine| machine.has_data = false);
        set_trash(&site, true);
        site.run(12).await;
        assert!(site.account.lock().machines[0].instance.is_active(), "{cause}");
        let blockers = site.records.get(&site.key).unwrap().status.unwrap().blocked_by;
        assert!(blockers[0].message.starts_with("i-1 keeps deleted volumes"), "{cause}: {blockers:?}");
        // Only a running agent erases a volume.
        set_trash(&site, false);
        site.machine(0, |machine| machine.is_broken = false);
        site.run(1).await;
        site.machine(0, |machine| machine.is_broken = cause == "repair");
        site.run(12).await;
        assert!(!site.account.lock().machines[0].instance.exists(), "{cause}");
    }
}

#[tokio::test]
async fn a_cloud_that_shows_ready_nodes_as_stopped_or_terminated_costs_no_machine_and_no_node() {
    for (lie, state, rounds) in [(Lie::Stopped, "stopped", 12), (Lie::Terminated, "terminated", 1)] {
        let mut site = Site::new(0).await;
        site.account.lock().lie = Some(lie);
        site.run(rounds).await;
        assert_eq!(site.open_nodes(), ["i-1", "i-2"]);
        let blockers = site.records.get(&site.key).unwrap().status.unwrap().blocked_by;
        assert!(blockers.iter().any(|blocker| blocker.message.ends_with(&format!("i-2 as {state}, but its node is ready"))), "{blockers:?}");
        site.account.lock().lie = None;
        site.run(8).await;
        assert_eq!(site.open_nodes(), ["i-1", "i-2"]);
    }
}

#[tokio::test]
async fn stopped_instances_are_started_and_else_replaced_one_at_a_time() {
    for is_broken in [false, true] {
        let mut site = Site::new(0).await;
        for index in 0..2 {
            site.machine(index, |machine| (machine.has_data, machine.instance.stopped, machine.is_broken) = (false, true, is_broken));
        }
        for _ in 0..20 {
            site.run(1).await;
            let terminated = site.account.lock().machines.iter().filter(|machine| !machine.instance.exists()).count();
            assert!(terminated <= 1 + site.open_nodes().len(), "the second goes before the first is replaced");
        }
        assert_eq!(site.open_nodes(), if is_broken { ["i-3", "i-4"] } else { ["i-1", "i-2"] });
    }
}
