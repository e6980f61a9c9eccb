//! The shipped alerts fire on their faults and only then, as Prometheus evaluates them.

use std::process::Command;

use wheelhouse_test_support::installed;
use wheelhouse_tests::Ran;

#[test]
fn alerts_fire_before_a_disk_is_full_or_a_certificate_expires() {
    let Some(promtool) = installed("promtool", &[]) else { return };
    Ran::of(Command::new(promtool).args(["test", "rules", "install/alerts.yaml"])).ok();
}
