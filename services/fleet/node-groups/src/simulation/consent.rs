//! Fixed sequences with files on the machines, for results that the invariants leave open.

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::node_group::state;
use wheelhouse_kinds::time::api_time;
use wheelhouse_tenant_types::group_volumes::{self, DISCARDS_ANNOTATION, HOLDS_VOLUMES, MACHINES_RETAINED};
use wheelhouse_tenant_types::scaling::REMOVALS_ANNOTATION;

use super::hypervisor::Lie;
use super::lies::Lab;

const CAN_STOP: u64 = 0;
const ALWAYS_ON: u64 = 1;

impl Lab {
    fn open(&self) -> Vec<i64> {
        self.ordinals(|machine| self.is_open(machine))
    }

    fn all(&self) -> Vec<i64> {
        self.ordinals(|_| true)
    }

    fn id(&self, index: usize) -> String {
        self.machine(index, |machine| machine.instance.id.clone()).unwrap()
    }

    fn entries(&self, kind: &str) -> Vec<String> {
        group_volumes::entries(&self.status().conditions, kind).map(str::to_owned).collect()
    }

    fn annotate(&self, key: &str, value: String) {
        self.records.edit(&self.key, |group| group.metadata.annotations.get_or_insert_default().extend([(key.to_owned(), value)]));
    }

    fn assert_blocked(&self, message: &str) {
        let blockers = self.status().blocked_by;
        assert!(blockers.iter().any(|blocker| blocker.message.contains(message)), "{message}: {blockers:?}");
    }
}

#[tokio::test]
async fn a_roll_keeps_a_machine_whose_volume_selects_it_by_a_label() {
    let mut lab = Lab::new(ALWAYS_ON).await;
    lab.add_volume(0, true);
    lab.roll(true);
    lab.run(12).await;
    assert_eq!(lab.open(), [1, 3]);
}

#[tokio::test]
async fn a_scale_down_names_and_retains_a_deleted_volume_and_scaling_up_brings_it_back() {
    let mut lab = Lab::new(CAN_STOP).await;
    lab.add_volume(0, false);
    lab.set_deleted(0, true);
    lab.run(1).await;
    assert_eq!(lab.entries(HOLDS_VOLUMES), [format!("{} (deleted pvc-1)", lab.id(0))]);
    lab.scale(0);
    lab.run(12).await;
    assert!(lab.entries(MACHINES_RETAINED)[0].ends_with("(deleted pvc-1)"));
    assert_eq!((lab.all(), lab.open(), lab.entries("VolumesGivenUp")), (vec![1], vec![], vec![]));
    for lie in [Lie::Empty, Lie::None] {
        lab.rack.lock().lie = lie;
        lab.run(2).await;
    }
    lab.scale(1);
    lab.run(6).await;
    assert_eq!(lab.open(), [1]);
}

#[tokio::test]
async fn a_request_records_its_volumes_and_covers_no_later_one() {
    for is_deletion in [false, true] {
        let mut lab = Lab::new(ALWAYS_ON).await;
        lab.add_volume(0, false);
        lab.add_volume(1, false);
        lab.set_budget(false);
        lab.scale(0);
        let now = api_time(Timestamp::from_secs(lab.rack.lock().now));
        lab.records.edit(&lab.key, |group| group.metadata.deletion_timestamp = is_deletion.then_some(now));
        // Before the controller has seen the request.
        lab.add_volume(1, false);
        lab.run(2).await;
        assert_eq!(lab.entries("VolumesGivenUp"), [format!("{} (pvc-1)", lab.id(0)), format!("{} (pvc-2)", lab.id(1))]);
        lab.set_budget(true);
        lab.run(6).await;
        assert_eq!(lab.all(), [2]);
        assert_eq!(lab.status().blocked_by[0].reason, "NodeHoldsVolumes");
    }
}

#[tokio::test]
async fn a_cancelled_roll_uncordons_its_node_and_removes_the_replacement() {
    let mut lab = Lab::new(CAN_STOP).await;
    lab.set_budget(false);
    lab.roll(true);
    lab.run(4).await;
    assert_eq!((lab.all(), lab.open()), (vec![1, 2, 3], vec![3]));
    lab.roll(false);
    lab.run(4).await;
    assert_eq!(lab.open(), [1, 2]);
    lab.set_budget(true);
    lab.run(4).await;
    assert_eq!((lab.all(), state(&lab.records.get(&lab.key).unwrap())), (vec![1, 2], "Ready"));
}

#[tokio::test]
async fn too_many_machines_with_volumes_stay_until_the_user_lowers_the_size() {
    let mut lab = Lab::new(ALWAYS_ON).await;
    lab.add_volume(0, false);
    lab.add_volume(1, false);
    lab.run(1).await;
    // As an older release leaves a group whose driver had lost a machine for a while.
    lab.records.edit(&lab.key, |group| (group.spec.desired, group.status.as_mut().unwrap().desired) = (Some(1), 1));
    lab.run(12).await;
    assert_eq!(lab.open(), [1, 2]);
    lab.assert_blocked("holds volumes that no request gave up");
    for size in [3, 1] {
        lab.scale(size);
        lab.run(8).await;
    }
    assert_eq!((lab.all().len(), lab.rack.lock().removed), (1, 1));
}

#[tokio::test]
async fn a_machine_that_an_autoscaler_names_stays_open_while_it_has_a_deleted_volume() {
    let mut lab = Lab::new(ALWAYS_ON).await;
    lab.add_volume(0, false);
    lab.set_deleted(0, true);
    lab.annotate(REMOVALS_ANNOTATION, lab.id(0));
    lab.scale(1);
    lab.run(8).await;
    assert_eq!(lab.open(), [1, 2]);
    lab.assert_blocked("keeps deleted volumes");
}

#[tokio::test]
async fn an_unlisted_machine_with_a_volume_keeps_its_place_and_holds_up_no_other() {
    let mut lab = Lab::new(ALWAYS_ON).await;
    lab.add_volume(0, false);
    lab.machine(0, |machine| machine.is_cut_off = true);
    let lie = Lie::Omits(lab.id(0));
    lab.rack.lock().lie = lie;
    lab.run(20).await;
    assert_eq!(lab.all(), [1, 2]);
    lab.assert_blocked("which holds volumes");
    lab.scale(3);
    lab.run(6).await;
    assert_eq!(lab.open(), [2, 3]);
    lab.heal().await;
    assert_eq!(lab.open(), [1, 2, 3]);
}

#[tokio::test]
async fn a_discard_erases_a_dead_machine_only_with_the_volumes_that_it_names() {
    let mut lab = Lab::new(ALWAYS_ON).await;
    lab.add_volume(0, false);
    lab.add_volume(0, false);
    lab.set_deleted(0, true);
    lab.machine(0, |machine| machine.is_cut_off = true);
    lab.annotate(DISCARDS_ANNOTATION, format!("{} (deleted pvc-1)", lab.id(0)));
    lab.run(8).await;
    assert_eq!(lab.all(), [1, 2]);
    lab.machine(0, |machine| machine.folders.values_mut().for_each(|folder| folder.is_given_up = true));
    lab.rack.lock().allowance = 1;
    lab.annotate(DISCARDS_ANNOTATION, format!("{} (deleted pvc-1 deleted pvc-2)", lab.id(0)));
    lab.run(8).await;
    assert_eq!(lab.all(), [2, 3]);
}

#[tokio::test]
async fn a_machine_that_cannot_be_deleted_holds_up_no_repair() {
    let mut lab = Lab::new(CAN_STOP).await;
    let stuck = lab.id(0);
    lab.rack.lock().stuck = Some(stuck);
    for index in 0..2 {
        lab.machine(index, |machine| machine.is_cut_off = true);
    }
    lab.run(20).await;
    assert_eq!((lab.all(), lab.open()), (vec![1, 3, 4], vec![3, 4]));
}

#[tokio::test]
async fn a_scale_down_ends_no_machine_while_the_cluster_does_not_answer() {
    let mut lab = Lab::new(ALWAYS_ON).await;
    lab.add_volume(0, false);
    lab.cluster.change(|state| state.away = true);
    lab.records.edit(&lab.key, |group| group.status.as_mut().unwrap().instances.iter_mut().for_each(|known| known.state = "Joining".into()));
    lab.scale(0);
    lab.run(8).await;
    assert_eq!(lab.all(), [1, 2]);
    lab.heal().await;
    assert!(lab.all().is_empty());
}

#[tokio::test]
async fn the_node_of_an_unlisted_machine_stays_while_its_volumes_are_unknown() {
    let mut lab = Lab::new(ALWAYS_ON).await;
    lab.add_volume(0, true);
    lab.machine(0, |machine| machine.is_cut_off = true);
    let lie = Lie::Omits(lab.id(0));
    lab.rack.lock().lie = lie;
    lab.cluster.change(|state| state.volumes_unlisted = true);
    lab.run(20).await;
    lab.rack.lock().lie = Lie::None;
    lab.cluster.change(|state| state.volumes_unlisted = false);
    lab.run(20).await;
    assert!(lab.all().contains(&1));
}

#[tokio::test]
async fn a_request_keeps_its_time_while_the_list_is_rejected() {
    let mut lab = Lab::new(ALWAYS_ON).await;
    lab.add_volume(0, false);
    lab.rack.lock().lie = Lie::Empty;
    lab.scale(0);
    lab.run(2).await;
    lab.add_volume(1, false);
    lab.scale(1);
    lab.heal().await;
    assert!(lab.all().contains(&2));
}
