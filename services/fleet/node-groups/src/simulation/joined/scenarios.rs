//! The sequences with which seeds have found faults, spelled out so that they outlast a change of the steps.

use std::collections::BTreeSet;

use super::super::cloud::DAY;
use super::super::hypervisor::Lie;
use super::pods;
use super::site::Site;
use super::user::{Storage, Target};

const SHOP: &str = "shop";
/// A seed whose driver cannot stop machines.
const ALWAYS_ON: u64 = 1;

/// A running database with the marker 1, and its machine.
async fn shop(storage: Storage) -> (Site, String) {
    let mut site = Site::new(ALWAYS_ON).await;
    site.user.databases = &[SHOP];
    site.user.storage.insert(SHOP, storage);
    site.begin().await;
    let machine = site.oracle.files[&1].machine.clone();
    (site, machine)
}

impl Site {
    #[track_caller]
    fn assert_told(&self, line: &str) {
        assert_eq!(self.oracle.violated, BTreeSet::new());
        assert!(self.oracle.story().contains(line), "the story lacks {line:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_volume_erased_while_its_node_was_unreachable_does_not_return_empty() {
    let (mut site, machine) = shop(Storage::Owned).await;
    site.delete(SHOP, Target::Namespace).await;
    site.run(5).await;
    site.cut_off(&machine, true);
    site.wait(8 * DAY).await;
    site.undo(0, false, false).await;
    site.recover().await;
    site.run(5).await;
    assert!(!site.pods.is_running(&site.plane.view(), SHOP));
    assert!(!site.undo(0, false, false).await);
    site.assert_told("that data is gone; pass --without-data to accept that");

    site.delete(SHOP, Target::Claim).await;
    site.run(5).await;
    site.assert_told("it writes the marker 2");
}

#[tokio::test(start_paused = true)]
async fn a_machine_stays_if_its_volume_and_its_node_are_deleted_between_two_readings() {
    let (mut site, machine) = shop(Storage::Owned).await;
    site.seen.change(|state| state.away = true);
    site.delete(SHOP, Target::Namespace).await;
    site.run(5).await;
    site.cut_off(&machine, true);
    site.delete_node(&machine).await;
    site.seen.change(|state| state.away = false);
    site.run(10).await;
    site.assert_told("NodeHoldsVolumes");
    site.recover().await;
    assert!(site.undo(0, false, false).await);
    site.run(5).await;
    site.assert_told("finds the marker Some(1)");
}

#[tokio::test(start_paused = true)]
async fn the_data_of_a_labelled_volume_is_unknown_without_a_node_that_reports() {
    let (mut site, machine) = shop(Storage::Labelled).await;
    site.delete(SHOP, Target::Namespace).await;
    site.run(5).await;
    site.undo(0, false, true).await;
    site.assert_told("its data still exists on the volume");
    site.cut_off(&machine, true);
    site.run(1).await;
    site.undo(0, false, true).await;
    site.assert_told(&format!("its data is unknown until node {machine} reports again"));
    site.delete_node(&machine).await;
    assert!(!site.undo(0, false, false).await);
    site.assert_told("selects no Node");
    site.recover().await;
    site.run(5).await;
    site.assert_told("finds the marker Some(1)");
}

#[tokio::test(start_paused = true)]
async fn the_old_data_of_a_recreated_claim_is_unknown_while_its_node_is_unreachable() {
    let (mut site, machine) = shop(Storage::Retained).await;
    site.delete(SHOP, Target::Claim).await;
    site.run(6).await;
    assert!(pods::claim(&site.plane.view(), SHOP).is_some());
    site.cut_off(&machine, true);
    site.run(1).await;
    site.undo(0, false, true).await;
    site.assert_told("whose data is unknown");
}

#[tokio::test(start_paused = true)]
async fn a_removed_machine_that_a_stale_list_shows_again_does_not_keep_a_place() {
    let (mut site, machine) = shop(Storage::Owned).await;
    let earlier = site.rack.lock().truth();
    site.resize(Some(0));
    site.run(8).await;
    site.lie(Lie::Stale(earlier), "is stale");
    site.run(3).await;
    site.assert_told(&format!("{machine} NotReady"));
    site.recover().await;
    site.resize(Some(2));
    site.run(10).await;
    assert_eq!(site.open().len(), 2);
    assert!(site.status().instances.iter().all(|known| known.id != machine));
}

#[tokio::test(start_paused = true)]
async fn a_machine_that_survived_its_deletion_keeps_its_place_when_the_list_omits_it() {
    let (mut site, machine) = shop(Storage::Owned).await;
    site.rack.lock().stuck = Some(machine.clone());
    site.resize(Some(0));
    site.run(8).await;
    site.assert_told(&format!("{machine} Terminating"));
    site.cut_off(&machine, true);
    site.resize(Some(2));
    site.run(4).await;
    site.lie(Lie::Omits(machine.clone()), "omits it");
    site.run(15).await;
    assert!(site.shown_holders().contains(&machine), "{}", site.oracle.story());
}
