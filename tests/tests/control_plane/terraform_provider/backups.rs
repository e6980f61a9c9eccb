//! Clones, restores and deletion protection.

use serde_json::json;
use wheelhouse_tests::{Kubectl, Tenant, Terraform, until};

use crate::terraform::{SOON, attribute, flat, text_of};

pub fn a_cluster_is_cloned_restored_and_protected(tenant: &Tenant) {
    let terraform = Terraform::of(tenant);
    terraform.configure(&shop(""));
    terraform.apply().ok();

    until("the first backup exists", SOON, || tenant.run(&["cluster", "backups", "shop", "-o", "json"]).json()["spans"].get(0).map(drop));
    let kubectl = tenant.kubectl("shop");
    kubectl.run(&["create", "cronjob", "invoices", "--image=busybox", "--schedule=0 0 1 1 *"]).ok();
    kubectl.run(&["create", "configmap", "kept"]).ok();
    let at: u64 = text_of(&kubectl.object(&["configmap", "kept"])["metadata"]["resourceVersion"]).parse().expect("a revision");
    kubectl.run(&["create", "configmap", "undone"]).ok();
    until("the write is archived", SOON, || {
        let backups = tenant.run(&["cluster", "backups", "shop", "-o", "json"]).json();
        (backups["spans"].as_array()?.last()?["to"]["revision"].as_u64()? >= at).then_some(())
    });

    terraform.configure(&(shop("deletion_protection = true") + &copy(at, true) + &restore(at)));
    terraform.apply().ok();
    assert_eq!(attribute(&terraform, "wheelhouse_cluster_restore.shop", "restored_revision"), at);
    assert_eq!(terraform.output("restorable"), true);
    assert_eq!([has_only_the_first_write(&kubectl), has_only_the_first_write(&tenant.kubectl("copy"))], [true; 2]);

    terraform.configure(&(shop("deletion_protection = true") + &copy(at, false) + &restore(at)));
    let applied = terraform.apply().ok();
    assert!(applied.contains("0 added, 1 changed, 0 destroyed") && applied.contains("cronjob/default/invoices stays suspended"), "{applied}");
    assert_eq!(tenant.api().get("/v1/clusters/copy").json()["held"], false);
    let is_suspended = || tenant.kubectl("copy").object(&["cronjob", "invoices"])["spec"]["suspend"] == true;
    assert!(is_suspended());
    terraform.configure(&(shop("deletion_protection = true") + &copy(at, false).replace("held =", "resume_jobs = true\nheld =") + &restore(at)));
    terraform.apply().ok();
    assert!(!is_suspended());

    terraform.configure(&(shop("") + &copy(at + 1, false)));
    assert!(terraform.run(&["plan"]).ok().contains("wheelhouse_cluster.copy must be replaced"));
    terraform.configure("");
    let refused = terraform.apply();
    assert!(refused.code == 1 && flat(&refused).contains("protect"), "{refused:?}");
    terraform.configure(&shop("deletion_protection = false"));
    terraform.apply().ok();
    terraform.run(&["destroy", "-auto-approve"]).ok();
    assert_eq!(tenant.api().get("/v1/clusters").json()["items"], json!([]));
}

fn shop(settings: &str) -> String {
    format!("resource \"wheelhouse_cluster\" \"shop\" {{\n  name = \"shop\"\n  {settings}\n}}\n")
}

fn copy(at: u64, held: bool) -> String {
    format!(
        r#"resource "wheelhouse_cluster" "copy" {{
  name = "copy"
  from = {{ cluster = wheelhouse_cluster.shop.name, at = {at} }}
  held = {held}
}}
"#
    )
}

fn restore(at: u64) -> String {
    format!(
        r#"data "wheelhouse_cluster_backups" "shop" {{
  cluster = "shop"
}}

resource "wheelhouse_cluster_restore" "shop" {{
  cluster = wheelhouse_cluster.shop.name
  at      = {at}
}}

output "restorable" {{
  value = anytrue([for period in data.wheelhouse_cluster_backups.shop.periods : period.from_revision <= {at} && {at} <= period.to_revision])
}}
"#
    )
}

fn has_only_the_first_write(kubectl: &Kubectl) -> bool {
    let names = kubectl.run(&["get", "configmaps", "-o", "name"]).ok();
    names.contains("configmap/kept") && !names.contains("configmap/undone")
}
