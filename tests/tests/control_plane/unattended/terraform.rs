//! Terraform beside a time to live and an automatic upgrade.

use wheelhouse_tests::Terraform;
use wheelhouse_tests::unattended::{open_window, until_task};

use super::versions::Calendar;

#[test]
fn plan_is_empty_after_an_automatic_upgrade_and_a_ttl_changes_in_place() {
    let calendar = Calendar::start();
    let tenant = calendar.service.tenant("first");
    let terraform = Terraform::of(&tenant);
    let apply = |attributes: &str| {
        terraform
            .configure(&format!("resource \"wheelhouse_cluster\" \"shop\" {{\n  name = \"shop\"\n  kubeconfig_ttl = \"365d\"\n{attributes}\n}}\n"));
        let applied = terraform.apply().ok();
        terraform.settled();
        (tenant.api().get("/v1/clusters/shop").json(), applied)
    };
    tenant.run(&["account", "settings", "--default-cluster-ttl=1h"]).ok();
    let (first, applied) = apply("version = \"1.35\"");
    assert!(applied.contains("Cluster shop expires at"), "{applied}");
    assert!(apply("version = \"1.35\"\nttl = \"2h\"").0["expiresAt"].as_str() > first["expiresAt"].as_str());
    assert!(apply("version = \"1.35\"\ndeletion_protection = true").0["expiresAt"].is_null());

    let window = open_window(calendar.deprecate());
    let settings = format!("settings = {{ autoUpgrade = \"version\", maintenanceWindow = {:?} }}", window.split_once('=').unwrap().1);
    apply(&format!("version = \"1.35\"\n{settings}"));
    until_task(&tenant, "shop", "version", "Done", "to v1.36");
    terraform.settled();
    for attributes in ["version = \"1.35\"", "version = \"v1.36\""] {
        let (cluster, _) = apply(attributes);
        assert_eq!([&cluster["id"], &cluster["version"]], [&first["id"], &"v1.36".into()]);
    }
}
