//! CSI volumes on real nodes, with a driver that checks the order of its calls. Needs root.
#![cfg(test)]

mod driver;
mod faults;
mod limits;
mod postgres;
mod site;
mod stateful;
mod variants;

use site::Site;

#[test]
fn volumes_follow_their_pods_and_keep_their_data() {
    let Some(mut site) = Site::start() else { return };
    stateful::the_driver_is_announced(&site);
    let volume = stateful::a_stateful_set_starts(&site);
    stateful::statistics_come_from_the_driver(&site, &volume);
    stateful::a_mounted_volume_grows(&site, &volume);
    stateful::the_claim_moves_with_its_data(&site, &volume);
    variants::ephemeral_and_block_volumes_end_with_their_pod(&site);
    faults::the_driver_dies_in_each_step(&site);
    stateful::a_restarted_agent_needs_no_driver(&mut site, &volume);
    stateful::leave_keeps_a_mounted_volume(&mut site, &volume);
    assert_eq!(site.driver.violations(), [""; 0]);
}

#[test]
#[ignore = "slow; make soak runs it"]
fn volumes_survive_faults() {
    let Some(mut site) = Site::start() else { return };
    faults::the_agent_is_killed_in_each_step(&mut site);
    faults::an_orphan_waits_for_its_driver(&mut site);
    faults::a_half_published_orphan_is_undone(&mut site);
    faults::the_machine_reboots(&mut site);
    faults::a_refused_volume_does_not_keep_its_pod(&site);
    faults::a_volume_that_cannot_be_unstaged_outlives_its_pod(&mut site);
    faults::a_pod_that_waits_for_its_attachment_can_be_deleted(&site);
    faults::a_recreated_node_gets_its_drivers_back(&site);
    faults::a_driver_in_another_zone_is_refused(&site);
    site.assert_clean();
}

#[test]
#[ignore = "slow; make soak runs it"]
fn other_drivers_and_volumes_work() {
    let Some(site) = Site::start() else { return };
    variants::pods_share_one_staged_volume(&site);
    variants::an_unmounted_volume_grows_at_its_next_mount(&site);
    variants::an_infeasible_expansion_is_reported(&site);
    variants::a_driver_without_attach_and_stage_republishes(&site);
    variants::a_local_device_is_passed_on(&site);
    variants::a_node_disk_claim_has_statistics(&site);
    variants::an_in_tree_volume_names_its_driver(&site);
    site.assert_clean();
}

#[test]
#[ignore = "slow; make soak runs it"]
fn volume_limits_follow_the_driver() {
    let Some(site) = Site::start() else { return };
    limits::the_limit_is_read_periodically(&site);
    limits::an_exhausted_node_fails_the_pod_and_corrects_its_limit(&site);
    site.assert_clean();
}
