//! Managing Cluster and NodeGroup objects with the kubeconfig from `wheelhouse account kubeconfig`.

mod backups;
mod guards;
mod versions;

use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_tests::{Https, Kubectl, Ran, Request, Service, Tenant, until};

const OBJECTS: &str = "/apis/fleet.wheelhouse.dev/v1/namespaces/default";

struct Account {
    tenant: Tenant,
    kubectl: Kubectl,
    /// With the kubeconfig's key.
    https: Https,
    key_id: String,
    /// On the system control plane.
    namespace: String,
}

impl Account {
    fn new(service: &Service, name: &str) -> Self {
        let tenant = service.tenant(name);
        let file = tenant.config().join("account.kubeconfig");
        let saved = tenant.run(&["account", "kubeconfig", &format!("--save={}", file.display()), "-o", "json"]).json();
        let kubectl = Kubectl::with_kubeconfig(file);
        let https = tenant.api().with_bearer(&kubectl.run(&["config", "view", "--raw", "-o", "jsonpath={.users[0].user.token}"]).ok());
        let namespace = format!("tenant-{}", tenant.api().get("/v1/tenants/me").json()["id"].as_str().expect("an id"));
        Self { tenant, kubectl, https, key_id: saved["id"].as_str().expect("an id").to_owned(), namespace }
    }

    fn send(&self, command: &[&str], manifest: &Value) -> Ran {
        self.kubectl.feed(&[command, &["-f", "-"]].concat(), &manifest.to_string())
    }
}

fn manifest(kind: &str, name: &str, spec: Value) -> Value {
    json!({"apiVersion": "fleet.wheelhouse.dev/v1", "kind": kind, "metadata": {"name": name}, "spec": spec})
}

fn workers(max: u32) -> Value {
    manifest("NodeGroup", "shop.workers", json!({"clusterRef": "shop", "instanceTypes": ["t3.micro"], "max": max}))
}

#[test]
fn an_account_kubeconfig_manages_only_its_own_objects() {
    let service = Service::start();
    let (owner, stranger) = (Account::new(&service, "owner"), Account::new(&service, "stranger"));
    apply_creates_and_updates(&owner);
    backups::origin_and_restore_cannot_be_set(&owner, &service.operator());
    guards::quotas_and_validation_apply(&owner, &service.operator());
    guards::service_fields_are_protected(&owner, &service.operator());
    guards::every_route_is_isolated(&owner, &stranger);
    guards::published_limits_are_enforced(&owner.tenant.api());
    guards::a_burst_is_throttled_for_its_account_only(&stranger, &owner);
    backups::deletion_protection_holds_until_it_is_turned_off(&owner);
    revoking_ends_a_watch(&owner);
    deleting_a_cluster_deletes_its_groups(&owner);
}

fn apply_creates_and_updates(owner: &Account) {
    let kubectl = &owner.kubectl;
    let shop = manifest("Cluster", "shop", json!({"replicas": 3, "suspended": false}));
    // Flux dry-runs every object of a commit before it applies the first.
    for object in [&shop, &workers(2)] {
        let result = owner.send(&["apply", "--server-side", "--dry-run=server", "-o", "json"], object).json();
        assert_eq!(result["metadata"]["resourceVersion"], Value::Null, "only an existing object has a version");
    }
    owner.send(&["apply"], &workers(2)).assert_refused("create it first");
    owner.send(&["apply"], &json!({"apiVersion": "v1", "kind": "List", "items": [shop]})).ok();
    owner.send(&["apply", "--server-side"], &workers(2)).ok();
    kubectl.run(&["wait", "cluster/shop", "--for=condition=Ready", "--timeout=2m"]).ok();
    assert!(owner.send(&["apply"], &shop).ok().contains("unchanged"));
    // Takes over the fields of the client-side apply, which rewrites managedFields.
    assert_eq!(owner.send(&["apply", "--server-side"], &shop).err, "");
    let managers = kubectl.run(&["get", "cluster", "shop", "-o", "jsonpath={.metadata.managedFields[*].manager}"]).ok();
    assert!(managers.contains("kubectl") && !managers.contains("client-side"), "{managers}");
    owner.send(&["apply"], &shop).ok();
    assert_eq!(owner.send(&["diff", "--server-side"], &workers(2)).ok(), "");
    owner.send(&["apply", "--server-side", "--field-manager=other"], &workers(3)).assert_refused("conflict");
    owner.send(&["apply", "--server-side"], &workers(3)).ok();

    let mut group = kubectl.object(&["ng", "shop.workers"]);
    group["spec"]["desired"] = 2.into();
    owner.send(&["replace"], &group).ok();
    owner.send(&["replace"], &group).assert_refused("has been modified");
    let group = owner.tenant.api().get("/v1/clusters/shop/node-groups/workers").json();
    assert_eq!((&group["desired"], &group["max"]), (&json!(2), &json!(3)));
    let table = kubectl.run(&["get", "all", "-A", "--field-selector=metadata.namespace=default"]).ok();
    assert!(table.contains("Ready") && table.contains("0/2"), "{table}");
    for format in ["plaintext", "plaintext-openapiv2"] {
        assert!(kubectl.run(&["explain", "nodegroup.spec.desired", "--output", format]).ok().contains("Desired number of nodes"));
    }
    let initial = "watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true&timeoutSeconds=1";
    let events = owner.https.get(format!("{OBJECTS}/clusters?{initial}")).body;
    assert!(events.contains("ADDED") && events.contains("k8s.io/initial-events-end") && !events.contains("host-"), "{events}");
}

fn revoking_ends_a_watch(owner: &Account) {
    let api = owner.tenant.api();
    let keys = api.get("/v1/api-keys").json();
    let full = keys["items"].as_array().into_iter().flatten().find(|key| key["scope"] == "account").and_then(|key| key["id"].as_str());
    owner.tenant.run(&["api-key", "revoke", full.expect("a full key")]).assert_refused("last API key");

    let mut watch = owner.kubectl.start(&["get", "ng", "--watch", "--no-headers"]);
    assert!(watch.line().contains("0/2"));
    api.send(&Request::new("PATCH", "/v1/clusters/shop/node-groups/workers", r#"{"desired":3}"#)).json();
    assert!(watch.line().contains("0/3"));
    owner.tenant.run(&["api-key", "revoke", &owner.key_id]).ok();
    assert_eq!(watch.line(), "");
    assert_eq!(owner.https.get(format!("{OBJECTS}/clusters")).status, 401);
    std::fs::write(owner.kubectl.path(), owner.tenant.run(&["account", "kubeconfig"]).ok()).expect("the kubeconfig is written");
}

fn deleting_a_cluster_deletes_its_groups(owner: &Account) {
    let kubectl = &owner.kubectl;
    kubectl.run(&["delete", "cluster", "shop", "--cascade=orphan"]).assert_refused("cannot orphan");
    kubectl.run(&["delete", "cluster", "shop", "--dry-run=server"]).ok();
    assert_eq!(kubectl.run(&["get", "cluster", "shop", "-o", "jsonpath={.metadata.deletionTimestamp}"]).ok(), "");
    kubectl.run(&["delete", "cluster", "shop", "--cascade=foreground", "--timeout=2m"]).ok();
    until("the group is deleted", Duration::from_secs(60), || kubectl.run(&["get", "all", "-o", "name"]).ok().is_empty().then_some(()));
}
