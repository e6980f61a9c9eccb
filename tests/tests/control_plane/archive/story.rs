//! What docs/tenant/backup.md promises, in the order in which a bad week would need it.

use std::process::Command;

use serde_json::json;
use wheelhouse_base::{Clock, SystemClock, rfc3339};
use wheelhouse_tests::{Kubectl, Ran, Service, Tenant, binary, until};

use crate::archive::{SOON, burn, get, now, object, revision, set, until_archived, until_ready};

const PASSWORD: &str = "correct-horse-battery";

#[test]
fn objects_clusters_and_the_whole_service_come_back_from_the_archive() {
    // This story keeps the default timers, so it shows what an operator's service does. Its clone also has to wait for an upload.
    let mut service = Service::start_with_default_timers();
    let tenant = service.tenant("acme");
    let shop = tenant.create_cluster("shop");

    let with_web = deleted_namespace_returns_alone(&tenant, &shop);
    let copy = clone_is_held_and_has_no_credentials_of_the_original(&tenant, &shop);
    restore_in_place_can_be_undone(&tenant, &shop);
    deleted_cluster_is_undeleted(&service, &tenant, &shop);

    set(&shop, "last", "before the fire");
    let version = revision(&shop);
    until_archived(&service);
    burn(&mut service);
    archive_is_encrypted_and_opens_only_with_its_key(&service);

    // The tenant's profile keeps trusting the CA that was in this folder.
    std::fs::remove_dir_all(service.data().join("api")).unwrap();
    service.up_with(&["--recover"]);
    assert!(service.printed().contains("/shop (c-") && service.printed().contains("last archived change at"), "{}", service.printed());
    ["system", "shop", "copy"].iter().for_each(|name| until_ready(&service, name));
    assert_eq!((get(&shop, "last").as_deref(), get(&copy, "own").as_deref()), (Some("before the fire"), Some("the clone's")));
    assert!(revision(&shop) > version + (1 << 32), "clients must not see resource versions go back");
    let exported = tenant.run(&["cluster", "export", "shop", "--at", &with_web, "-n", "web", "deployments"]).ok();
    assert!(exported.contains("name: front"), "moments from before the recovery stay reachable: {exported}");
    tenant.create_cluster("new");
}

fn deleted_namespace_returns_alone(tenant: &Tenant, shop: &Kubectl) -> String {
    shop.run(&["create", "namespace", "web"]).ok();
    shop.run(&["-n", "web", "create", "deployment", "front", "--image=nginx"]).ok();
    shop.run(&["-n", "web", "create", "secret", "generic", "db", &format!("--from-literal=password={PASSWORD}")]).ok();
    let uid = shop.object(&["-n", "web", "deployment", "front"])["metadata"]["uid"].clone();
    set(shop, "outside", "then");
    until("the Deployment has a pod", SOON, || shop.object(&["-n", "web", "pods"])["items"].get(0).map(drop));
    let before = rfc3339(SystemClock.now());
    shop.run(&["delete", "namespace", "web"]).ok();
    set(shop, "outside", "now");

    tenant.run(&["cluster", "restore", "shop", "--at", &before, "--namespace", "web", "--yes"]).ok();
    assert_eq!(shop.object(&["-n", "web", "deployment", "front"])["metadata"]["uid"], uid);
    assert_eq!(shop.run(&["-n", "web", "get", "secret", "db", "--template={{.data.password | base64decode}}"]).ok(), PASSWORD);
    assert_eq!(get(shop, "outside").as_deref(), Some("now"));
    before
}

fn clone_is_held_and_has_no_credentials_of_the_original(tenant: &Tenant, shop: &Kubectl) -> Kubectl {
    shop.run(&["create", "job", "mail", "--image=busybox"]).ok();
    shop.run(&["create", "cronjob", "invoices", "--image=busybox", "--schedule=0 0 1 1 *"]).ok();
    shop.run(&["-n", "kube-system", "create", "configmap", "wheelhouse-load-balancer", "--from-literal=addresses=192.0.2.200"]).ok();
    set(shop, "just-written", "yes");
    tenant.run(&["cluster", "create", "copy", "--from", "shop", "--wait"]).ok();
    let copy = tenant.kubectl("copy");
    assert_eq!(get(&copy, "just-written").as_deref(), Some("yes"));
    assert_ne!(copy.https().with_certificate_of(&shop.https()).get("/api/v1/namespaces").status, 200);
    assert_eq!(tenant.api().get("/v1/clusters/copy/kubeconfigs").json()["items"].as_array().unwrap().len(), 1);

    let pods = |namespace| copy.object(&["-n", namespace, "pods"])["items"].as_array().map_or(0, Vec::len);
    until("the clone's Deployment has a pod", SOON, || (pods("web") == 1).then_some(()));
    assert_eq!(pods("default"), 0, "a held cluster runs no Job");
    assert_ne!(copy.run(&["-n", "kube-system", "get", "configmap", "wheelhouse-load-balancer"]).code, 0);
    assert!(tenant.cli("cluster get copy").ok().contains("Cloned from: shop, as it was at"));

    let listed = "cronjob/default/invoices stays suspended\njob/default/mail stays suspended\ndeployment/web/front starts\n";
    assert!(tenant.cli("cluster release copy --dry-run").ok().starts_with(listed) && tenant.json("cluster get copy")["held"] == true);
    assert!(tenant.cli("cluster release copy").ok().starts_with(listed));
    let suspended = |cluster: &Kubectl| cluster.run(&["get", "cronjob,job", "-o", "jsonpath={.items[*].spec.suspend}"]).ok();
    assert_eq!([suspended(&copy), suspended(shop)], ["true true", "false false"]);
    tenant.cli("cluster release copy --resume-jobs").ok();
    assert_eq!(suspended(&copy), "false false");
    until("the released clone runs its Job", SOON, || (pods("default") == 1).then_some(()));
    set(&copy, "own", "the clone's");
    copy
}

fn restore_in_place_can_be_undone(tenant: &Tenant, shop: &Kubectl) {
    let revoked = tenant.api().send(&wheelhouse_tests::Request::new("POST", "/v1/clusters/shop/kubeconfigs", json!({}).to_string())).json();
    set(shop, "changed", "then");
    let (then, old_version) = (now(shop), revision(shop));
    set(shop, "changed", "now");
    set(shop, "added", "now");
    let path = format!("/v1/clusters/shop/kubeconfigs/{}", revoked["id"].as_str().unwrap());
    assert!(tenant.api().send(&wheelhouse_tests::Request::new("DELETE", path, "")).status < 300);
    let pod = until("a pod", SOON, || Some(shop.object(&["-n", "web", "pods"])["items"].get(0)?["metadata"]["uid"].clone()));
    let before_restore = now(shop);

    let refused = tenant.run(&["cluster", "restore", "shop", "--at", "2020-01-01T00:00:00Z", "--yes"]);
    assert!(refused.code != 0 && refused.err.contains("these moments can be restored"), "{refused:?}");
    tenant.run(&["cluster", "restore", "shop", "--at", &then, "--yes"]).ok();
    assert_eq!((get(shop, "changed").as_deref(), get(shop, "added")), (Some("then"), None));
    assert_eq!(shop.object(&["-n", "web", "pods"])["items"][0]["metadata"]["uid"], pod, "running pods are left alone");
    assert!(!tenant.api().get("/v1/clusters/shop/kubeconfigs").body.contains(revoked["id"].as_str().unwrap()), "a revoked kubeconfig stays revoked");
    let watch = shop.run(&["get", "--raw", &format!("/api/v1/configmaps?watch=1&timeoutSeconds=1&resourceVersion={old_version}")]);
    assert!(format!("{watch:?}").contains("too old resource version"), "watchers must list again: {watch:?}");

    tenant.run(&["cluster", "restore", "shop", "--at", &before_restore, "--yes"]).ok();
    assert_eq!((get(shop, "changed").as_deref(), get(shop, "added").as_deref()), (Some("now"), Some("now")));
}

fn deleted_cluster_is_undeleted(service: &Service, tenant: &Tenant, shop: &Kubectl) {
    set(shop, "final", "written just before the deletion");
    for (name, manager) in [("of-group", wheelhouse_kinds::fleet::node_group::FIELD_MANAGER), ("joined", "kubelet")] {
        let node = serde_json::json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "spec": {"providerID": name}});
        shop.feed(&["create", "--field-manager", manager, "-f", "-"], &node.to_string()).ok();
    }
    tenant.run(&["cluster", "delete", "shop", "--yes"]).ok();
    until("the cluster is gone", SOON, || (object(service, "shop").is_null() && !object(service, "copy").is_null()).then_some(()));
    tenant.run(&["cluster", "undelete", "shop", "--wait"]).ok();
    assert_eq!(get(shop, "final").as_deref(), Some("written just before the deletion"));
    assert_eq!(shop.run(&["delete", "node", "of-group", "joined", "--ignore-not-found", "-o", "name"]).ok(), "node/joined\n");
}

fn archive_is_encrypted_and_opens_only_with_its_key(service: &Service) {
    let path = |name: &str| service.data().join(name).display().to_string();
    let grep = Command::new("grep").args(["-rlE", "just-written|PRIVATE KEY|acme@example.com", &path("archive")]).output().unwrap();
    assert_eq!((grep.status.code(), &grep.stdout[..]), (Some(1), &b""[..]));

    let checked = service.host_tool(&["check-archive", &path("archive"), "--key", &path("recovery.key")]);
    assert_eq!(checked.matches(": ok, ").count(), 3, "{checked}");
    service.host_tool(&["recovery-key", "--out", &path("other.key")]);
    let mut wrong_key = Command::new(binary("wheelhouse-host"));
    wrong_key.args(["init", "--name", "a", "--data-dir", &path("other"), "--recover", &path("archive"), "--key", &path("other.key")]);
    let (wrong_key, forgotten_flag) = (Ran::of(&mut wrong_key), Ran::of(service.up_command()));
    assert!(wrong_key.code != 0 && wrong_key.err.contains("does not open with this recovery key"), "{wrong_key:?}");
    assert!(forgotten_flag.code != 0 && forgotten_flag.err.contains("pass --recover"), "{forgotten_flag:?}");
}
