//! Fixed sequences with files on the machines, for results that the invariants leave open.

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::annotations::{DISCARD_INSTANCES, REFRESH_VOLUMES, REMOVE_INSTANCES};
use wheelhouse_kinds::fleet::conditions::{self, Reading};
use wheelhouse_kinds::fleet::node_group::state;
use wheelhouse_kinds::time::api_time;
use wheelhouse_tenant_types::consent::{self, INVENTORY, Request};
use wheelhouse_tenant_types::group_volumes::{self, HOLDS_VOLUMES, MACHINES_RETAINED};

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

    fn record(&self, request: Request<'_>) {
        self.records.edit(&self.key, |group| consent::record(group, request));
    }

    fn has_annotation(&self, key: &str) -> bool {
        self.records.get(&self.key).unwrap().annotation(key).is_some()
    }

    fn delete_without_record(&self) {
        self.records.edit(&self.key, |group| group.metadata.deletion_timestamp = Some(api_time(Timestamp::default())));
    }

    /// Lets the hypervisor accept the loss of one machine's files.
    fn expect_loss(&self, index: usize) {
        self.machine(index, |machine| machine.folders.values_mut().for_each(|folder| folder.is_given_up = true));
        self.rack.lock().allowance = 1;
    }

    /// The first of two machines has a volume, and the controller has seen it.
    async fn with_volume(seed: u64) -> Self {
        let mut lab = Self::new(seed).await;
        lab.add_volume(0, false);
        lab.run(1).await;
        lab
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
        lab.run(1).await;
        lab.scale(0);
        if is_deletion {
            lab.records.delete(&lab.key);
        }
        // Before the controller has seen the request.
        lab.add_volume(1, false);
        lab.run(2).await;
        let mut expected = [format!("{} (pvc-1)", lab.id(0)), format!("{} (pvc-2)", lab.id(1))];
        // A lower size lists the newest machine first.
        expected.rotate_left(usize::from(!is_deletion));
        assert_eq!(lab.entries("VolumesGivenUp"), expected);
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
    lab.run(1).await;
    lab.annotate(REMOVE_INSTANCES.key, lab.id(0));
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
    let mut lab = Lab::with_volume(ALWAYS_ON).await;
    lab.record(Request::Discard(&lab.id(0)));
    lab.add_volume(0, false);
    lab.set_deleted(0, true);
    lab.machine(0, |machine| machine.is_cut_off = true);
    // As an unreleased build stored a discard.
    lab.annotate(DISCARD_INSTANCES.key, format!("{} (deleted pvc-1 deleted pvc-2)", lab.id(0)));
    lab.run(8).await;
    assert_eq!((lab.all(), lab.has_annotation(consent::RECORD.key)), (vec![1, 2], false));
    lab.expect_loss(0);
    lab.record(Request::Discard(&lab.id(0)));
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
    let mut lab = Lab::with_volume(ALWAYS_ON).await;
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
async fn a_request_covers_no_volume_that_appears_while_the_list_is_rejected() {
    let mut lab = Lab::with_volume(ALWAYS_ON).await;
    lab.rack.lock().lie = Lie::Empty;
    lab.scale(0);
    lab.run(2).await;
    lab.add_volume(1, false);
    lab.scale(1);
    lab.heal().await;
    assert!(lab.all().contains(&2));
}

#[tokio::test]
async fn a_lower_size_without_a_record_removes_only_empty_machines_until_the_user_repeats_it() {
    let mut lab = Lab::with_volume(ALWAYS_ON).await;
    // As an unreleased build stored consent.
    let reading = Reading { kind: "VolumesGivenUp", status: Some(true), reason: "ScalingDown", message: format!("{} (pvc-1)", lab.id(0)) };
    lab.records.edit(&lab.key, |group| _ = conditions::set(&mut group.status.as_mut().unwrap().conditions, reading, 1, Timestamp::default()));
    lab.shrink_without_record(0);
    lab.run(8).await;
    assert_eq!((lab.all(), lab.open(), lab.entries("VolumesGivenUp")), (vec![1], vec![1], vec![]));
    lab.assert_blocked("run `wheelhouse node-group scale demo pool --desired 0`");
    lab.expect_loss(0);
    lab.record(Request::Size(0));
    lab.run(8).await;
    assert!(lab.all().is_empty());
}

#[tokio::test]
async fn a_deletion_without_a_record_keeps_the_volumes_until_the_user_repeats_it() {
    for is_cluster_gone in [false, true] {
        let mut lab = Lab::with_volume(CAN_STOP).await;
        lab.delete_without_record();
        // No drain precedes the end of a deleted cluster's machines.
        lab.cluster.change(|state| {
            state.gone = is_cluster_gone;
            state.pods.clear();
            state.nodes.values_mut().for_each(|node| node.unschedulable = is_cluster_gone);
        });
        lab.run(8).await;
        assert_eq!(lab.ordinals(|machine| machine.instance.is_active()), [1]);
        lab.assert_blocked("run `wheelhouse node-group delete demo pool`");
        lab.expect_loss(0);
        lab.records.delete(&lab.key);
        lab.run(8).await;
        assert_eq!((lab.records.get(&lab.key), lab.rack.lock().removed), (None, 1));
    }
}

#[tokio::test]
async fn a_suspended_group_without_an_inventory_can_be_deleted_with_its_cluster() {
    let mut lab = Lab::with_volume(CAN_STOP).await;
    lab.records.edit(&lab.key, |group| _ = group.metadata.annotations.as_mut().unwrap().remove(INVENTORY.key));
    lab.cluster.change(|state| state.suspended = true);
    lab.run(3).await;
    lab.expect_loss(0);
    lab.records.delete(&lab.key);
    lab.cluster.change(|state| state.gone = std::mem::take(&mut state.suspended));
    lab.run(4).await;
    assert_eq!((lab.records.get(&lab.key), lab.rack.lock().removed), (None, 1));
}

#[tokio::test]
async fn a_record_is_used_once() {
    let mut lab = Lab::with_volume(CAN_STOP).await;
    lab.scale(0);
    lab.run(8).await;
    assert_eq!((lab.rack.lock().removed, lab.has_annotation(consent::RECORD.key)), (1, false));
    for size in [1, 0] {
        lab.records.edit(&lab.key, |group| group.spec.desired = Some(size));
        lab.run(8).await;
        assert_eq!(lab.open(), [1]);
    }
}

#[tokio::test]
async fn the_record_of_a_failed_deletion_covers_no_lower_size_and_expires() {
    let mut lab = Lab::with_volume(ALWAYS_ON).await;
    lab.record(Request::Deletion);
    lab.shrink_without_record(0);
    lab.run(22).await;
    lab.delete_without_record();
    lab.run(8).await;
    assert_eq!(lab.all(), [1]);
}

#[tokio::test]
async fn a_refresh_is_answered_and_only_new_volumes_advance_the_time_that_clients_send_back() {
    let mut lab = Lab::with_volume(ALWAYS_ON).await;
    let time = |lab: &Lab| conditions::since(conditions::find(&lab.status().conditions, HOLDS_VOLUMES).unwrap());
    let first = time(&lab);
    lab.annotate(REFRESH_VOLUMES.key, "true".to_owned());
    lab.run(1).await;
    assert_eq!((time(&lab), lab.has_annotation(REFRESH_VOLUMES.key)), (first, false));
    lab.add_volume(0, false);
    lab.run(1).await;
    assert!(time(&lab) > first);
}

#[tokio::test]
async fn a_suspended_clusters_group_is_deleted_unless_that_would_erase_or_take_volumes_unasked() {
    for (provider, is_recorded) in [(CAN_STOP, true), (CAN_STOP, false), (ALWAYS_ON, true)] {
        let mut lab = Lab::with_volume(provider).await;
        lab.cluster.change(|state| {
            state.suspended = true;
            state.pods.clear();
            state.nodes.values_mut().for_each(|node| node.unschedulable = true);
        });
        lab.run(3).await;
        if is_recorded {
            lab.expect_loss(0);
            lab.records.delete(&lab.key);
        } else {
            lab.delete_without_record();
        }
        lab.run(6).await;
        assert_eq!(lab.all(), [1], "only the empty machine is terminated");
        if (provider, is_recorded) == (CAN_STOP, true) {
            assert_eq!((lab.records.get(&lab.key), lab.rack.lock().removed), (None, 1));
        } else {
            lab.assert_blocked("run `wheelhouse cluster resume demo`");
        }
    }
}
