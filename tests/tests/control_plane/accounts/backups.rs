//! The command line's backup commands. Each step builds on the previous ones.

use serde_json::{Value, json};
use wheelhouse_tests::{Kubectl, Tenant, string, until};

use crate::service::SOON;

const CONFIG: &str = "host a\n\tport 80\n\n---\n# end\n";

pub fn past_states_are_read_and_restored(tenant: &Tenant) {
    tenant.json("cluster create shop --deletion-protection --wait");
    // Earlier states are only in the store's history, which the restore in place compacts.
    until("the first backup exists", SOON, || tenant.json("cluster backups shop")["spans"].get(0).map(drop));
    let kubectl = tenant.kubectl("shop");
    kubectl.run(&["create", "namespace", "web"]).ok();
    let before = write(&kubectl, CONFIG, "hunter1");
    let after = write(&kubectl, &CONFIG.replace("80", "81"), "hunter2");
    until("the writes are archived", SOON, || {
        let spans = tenant.json("cluster backups shop")["spans"].clone();
        (spans.as_array()?.last()?["to"]["revision"].as_u64()? >= after).then_some(())
    });

    a_diff_shows_changed_lines_and_masks_secrets(tenant, before);
    selected_objects_are_restored_only_with_yes(tenant, &kubectl, before);
    a_restore_in_place_prints_the_command_that_undoes_it(tenant, &kubectl, after);
    a_clone_is_held_and_accepts_an_export(tenant, before, after);
    a_deleted_cluster_is_undeleted(tenant, &kubectl);
}

/// Applies a ConfigMap and a Secret, and returns the revision that has both.
fn write(kubectl: &Kubectl, config: &str, password: &str) -> u64 {
    let metadata = json!({"name": "app", "namespace": "web"});
    kubectl.apply(&json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"app.conf": config}}));
    kubectl.apply(&json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"password": password}}));
    string(&kubectl.object(&["secret", "app", "-n", "web"])["metadata"]["resourceVersion"]).parse().expect("a revision")
}

fn config(kubectl: &Kubectl) -> Value {
    kubectl.object(&["configmap", "app", "-n", "web"])["data"]["app.conf"].clone()
}

fn a_diff_shows_changed_lines_and_masks_secrets(tenant: &Tenant, before: u64) {
    let command = format!("cluster diff shop --from {before} -n web cm,secrets");
    let diff = tenant.cli(&command).ok();
    assert!(diff.contains("Changed configmap/web/app by kubectl") && diff.contains("\n-    \tport 80\n+    \tport 81\n"), "{diff}");
    assert!(diff.contains("*** (after)") && !diff.contains("hunter") && !diff.contains("aHVudGVy"), "{diff}");
    assert!(tenant.cli(&format!("{command} --show-secrets")).ok().contains("aHVudGVyMg=="));
}

fn selected_objects_are_restored_only_with_yes(tenant: &Tenant, kubectl: &Kubectl, before: u64) {
    let planned = tenant.cli(&format!("cluster restore shop --at {before} -n web --kind configmaps"));
    assert!(planned.code == 0 && planned.out.contains("configmap/web/app") && !planned.out.contains("secret/"), "{planned:?}");
    assert_ne!(config(kubectl), CONFIG);
    tenant.cli(suggested(&planned.err)).ok();
    assert_eq!(config(kubectl), CONFIG);
}

fn a_restore_in_place_prints_the_command_that_undoes_it(tenant: &Tenant, kubectl: &Kubectl, after: u64) {
    assert_eq!(tenant.cli("cluster restore shop --at 10s").code, 2, "a restore needs a confirmation");
    let too_old = tenant.cli("cluster restore shop --at 2d --yes");
    assert!(too_old.code == 1 && too_old.err.contains("revision"), "the reason lists what can be restored: {too_old:?}");

    let restored = tenant.cli(&format!("cluster restore shop --at {after} --yes")).ok();
    assert_eq!(config(kubectl), CONFIG.replace("80", "81"));
    tenant.cli(&format!("{} --yes", suggested(&restored))).ok();
    assert_eq!(config(kubectl), CONFIG);
}

fn a_clone_is_held_and_accepts_an_export(tenant: &Tenant, before: u64, after: u64) {
    let created = tenant.cli(&format!("cluster create copy --from shop@{after} --wait"));
    assert!(created.code == 0 && created.err.contains("wheelhouse cluster release copy"), "{created:?}");
    assert_eq!(tenant.json("cluster release copy")["held"], false);
    let copy = tenant.kubectl("copy");
    assert_ne!(config(&copy), CONFIG);
    copy.feed(&["apply", "-f", "-"], &tenant.cli(&format!("cluster export shop --at {before} -n web")).ok()).ok();
    assert_eq!(config(&copy), CONFIG);
}

fn a_deleted_cluster_is_undeleted(tenant: &Tenant, kubectl: &Kubectl) {
    let refused = tenant.cli("cluster delete shop --yes");
    assert!(refused.code == 1 && refused.err.contains("protect"), "{refused:?}");
    let id = tenant.json("cluster unprotect shop")["id"].clone();
    tenant.json("cluster delete shop --yes --wait");
    assert_eq!(tenant.json("cluster list --deleted")["items"][0]["id"], id);
    assert_eq!(tenant.json("cluster undelete shop --name again --wait")["id"], id);
    until("the old kubeconfig works", SOON, || (kubectl.run(&["get", "namespace", "web"]).code == 0).then_some(()));
    assert_eq!(config(kubectl), CONFIG);
    assert_eq!(tenant.cli("cluster undelete absent").code, 3);
}

/// The arguments of the last `wheelhouse` command that `output` mentions.
fn suggested(output: &str) -> &str {
    output.rsplit_once("wheelhouse ").expect("a suggested command").1.trim_end()
}
