//! Kubernetes versions, upgrades and rollbacks on real processes. `accounts/versions.rs` has the commands' own behaviour, `import.rs` the
//! imports, `released/data.rs` old data, `workloads/versions.rs` the nodes, and `service_model` the failures.
//!
//! # What can go wrong, and its tests
//!
//! A name without a prefix is in this package. `apiserver` stands for `services/apiserver/tests/versions`.
//!
//! | Sequence | Tests |
//! |---|---|
//! | The leader dies between check and switch | `an_order_excludes_others_and_outlives_its_leader`; host: `leader_that_follows_a_check_checks_again_and_one_that_follows_the_switch_does_not` |
//! | A host goes back to an older build | `rolling_upgrade_in_reverse_does_not_harm_a_cluster_of_another_minor` (`make upgrade-test`); host: `replica_of_a_minor_that_this_build_lacks_is_unreadable`; fleet: `older_host_gets_no_replica_of_another_minor` |
//! | An old system replica refuses updates of a newer Cluster | kinds: `minor_is_offered_once_all_hosts_list_it`, `version_is_checked_only_when_it_changes_and_then_follows_the_status`; fleet: `order_that_an_older_system_replica_dropped_ends_as_failed` |
//! | The system cluster is recovered with the old version | `minors_survive_clones_restores_and_a_recovery`; host: `recovered_cluster_has_no_order_that_could_roll_it_back`; fleet: `version_follows_the_latest_record_and_never_a_missing_report` |
//! | Terraform pins a version, and someone upgrades | `a_new_version_is_an_update_in_place_that_keeps_the_id` |
//! | A new default enters a template, and all pods roll | `a_cluster_goes_up_and_back_without_an_interruption`; apiserver: `rewriting_all_workloads_after_a_switch_makes_no_new_revision` |
//! | A watch from before the switch strips new fields | apiserver: `watches_from_before_an_upgrade_deliver_new_fields`, `only_the_watches_of_a_vanished_kind_end` |
//! | A write of the newer minor commits after the rollback | apiserver: `a_late_write_is_reported_and_does_not_return_with_the_next_upgrade`; host: `write_that_commits_after_the_rollback_is_deleted_or_reported_as_ordered` |
//! | A rollback silently ends a MutatingAdmissionPolicy | `a_tenant_rehearses_upgrades_and_rolls_back`, `restores_clones_and_undeletes_keep_or_check_the_minor`; apiserver: `a_policy_a_gated_value_and_a_stock_kubelet_block_and_are_named` |
//! | An upgrade meets a restore or an import | `an_order_excludes_others_and_outlives_its_leader`, `an_import_is_repeated_with_its_version_or_an_older_one`; kinds: `no_order_during_a_restore_an_import_or_a_suspension`; apiserver: `a_frozen_cluster_does_not_switch` |

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic")]

mod backups;
mod faults;
mod serving;

use std::time::Duration;

use serde_json::Value;
use wheelhouse_tests::{Kubectl, Ran, Tenant, until};

const SOON: Duration = Duration::from_secs(90);

fn cluster(tenant: &Tenant, name: &str) -> Value {
    tenant.cli(&format!("cluster get {name} -o json")).json()
}

#[track_caller]
fn assert_fails(ran: &Ran, reason: &str) {
    assert!(ran.code == 1 && (ran.err.contains(reason) || ran.out.contains(reason)), "expected {reason:?}: {ran:?}");
}

/// The tenant API and every replica have this version. A replica may be starting, but its first response counts.
#[track_caller]
fn assert_runs(tenant: &Tenant, name: &str, version: &str) {
    assert_eq!(cluster(tenant, name)["version"], version, "{name}");
    let kubeconfig = || Some(tenant.cli(&format!("cluster kubeconfig {name}"))).filter(|ran| ran.code == 0);
    let path = tenant.config().join(format!("{name}.kubeconfig"));
    std::fs::write(&path, until(&format!("{name} issues a kubeconfig"), SOON, kubeconfig).out).unwrap();
    let api = Kubectl::with_kubeconfig(path).https();
    for replica in 1..=3 {
        let api = api.named(&format!("r{replica}.{}", api.server_name));
        // The list is linearizable, so the replica has caught up when it returns.
        until(&format!("replica {replica} of {name} serves"), SOON, || (api.get("/api/v1/namespaces").status == 200).then_some(()));
        let served = api.get("/version").json();
        assert!(served["gitVersion"].as_str().unwrap().starts_with(&format!("{version}.")), "replica {replica} of {name}: {served}");
    }
}
