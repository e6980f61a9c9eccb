//! What clients see of each minor, and of the steps between them.

use serde_json::{Value, json};
use tokio::runtime::Runtime;
use wheelhouse_tests::{Faults, Kubectl, Service, Tenant, Traffic, until, workload};

use super::{SOON, assert_fails, assert_runs, cluster};

/// Resources, and the first version that has each.
const RESOURCES: [(&str, &str); 6] = [
    ("deployments.apps", "v1.35"),
    ("mutatingadmissionpolicies.admissionregistration.k8s.io", "v1.36"),
    ("clustertrustbundles.certificates.k8s.io", "v1.37"),
    ("podcertificaterequests.certificates.k8s.io", "v1.37"),
    ("devicetaintrules.resource.k8s.io", "v1.37"),
    ("storageversionmigrations.storagemigration.k8s.io", "v1.37"),
];

const ROUTES: [(&str, &str); 5] = [("upgrade", "v1.36"), ("rollback", "v1.35"), ("upgrade", "v1.36"), ("upgrade", "v1.37"), ("rollback", "v1.36")];

#[test]
fn a_cluster_goes_up_and_back_without_an_interruption() {
    let service = Service::start();
    let tenant = service.tenant("first");
    for (name, flag, version) in [("shop", " --version=1.35", "v1.35"), ("plain", "", "v1.36"), ("new", " --version=v1.37", "v1.37")] {
        tenant.cli(&format!("cluster create {name} --wait=2m{flag}")).ok();
        assert_runs(&tenant, name, version);
        assert_discovers(&tenant.kubectl(name), version);
    }
    refusals_change_nothing(&tenant);

    let shop = tenant.kubectl("shop");
    create_workloads(&shop);
    let before = until("the workloads have their pods", SOON, || Some(dependents(&shop)).filter(|found| found.lines().count() == 5));
    let runtime = Runtime::new().unwrap();
    let mut traffic = runtime.block_on(Traffic::start(&shop.kubeconfig(), 3)).unwrap();
    for (round, (command, version)) in ROUTES.into_iter().enumerate() {
        if version == "v1.37" {
            let report = tenant.cli("cluster upgrade shop --rehearse -o json").json();
            assert_eq!(json!([report["to"], report["refused"], report["rollbackFailure"]]), json!([version, {}, null]), "{report}");
        }
        let (from, check) = (cluster(&tenant, "shop")["version"].take(), tenant.cli(&format!("cluster {command} shop --dry-run -o json")).json());
        assert_eq!(json!([check["to"], check["blocked"], cluster(&tenant, "shop")["version"]]), json!([version, false, from]), "{check}");

        tenant.cli(&format!("cluster {command} shop")).ok();
        assert_runs(&tenant, "shop", version);
        assert_discovers(&shop, version);
        rewrite_workloads(&shop, round + 1);
        assert_eq!(dependents(&shop), before, "after the {command} to {version}");
        assert_eq!(runtime.block_on(traffic.faults()), Faults::default(), "after the {command} to {version}");
    }
    assert_fails(&tenant.cli("cluster rollback shop"), "no upgrade to roll back");
    assert_runs(&tenant, "plain", "v1.36");
    requests_that_the_next_minor_refuses_block_it(&tenant);
}

#[track_caller]
fn assert_discovers(kubectl: &Kubectl, version: &str) {
    assert!(kubectl.run(&["version"]).out.contains(&format!("Server Version: {version}.")));
    let listed = kubectl.run(&["api-resources", "-o", "name"]).ok();
    for (resource, since) in RESOURCES {
        assert_eq!(listed.lines().any(|line| line == resource), since <= version, "{resource} in {version}");
    }
}

fn refusals_change_nothing(tenant: &Tenant) {
    let orders = || tenant.cli("cluster list -o json").json()["items"].as_array().unwrap().iter().map(order).collect::<Vec<_>>();
    let before = orders();
    for (command, reason) in [
        ("create old --version=1.34", "v1.35"),
        ("upgrade shop --to=1.37", "upgrade to v1.36 first"),
        ("upgrade plain --to=1.35", "older"),
        ("upgrade new", "the newest"),
        ("rollback new", "no upgrade to roll back"),
        ("create copy --from=new --version=1.36", "cannot be older"),
    ] {
        assert_fails(&tenant.cli(&format!("cluster {command}")), reason);
    }
    assert_eq!(orders(), before);
}

fn order(cluster: &Value) -> Value {
    json!([cluster["name"], cluster["version"], cluster["upgrade"]])
}

/// Without nodes their pods stay pending, which is enough to see a rollout.
fn create_workloads(kubectl: &Kubectl) {
    for (kind, name) in [("Deployment", "web"), ("StatefulSet", "db")] {
        let (labels, spec) = (json!({"app": name}), workload::pod(name, "true")["spec"].take());
        let template = json!({"metadata": {"labels": labels}, "spec": spec});
        let spec = json!({"replicas": if name == "web" { 2 } else { 1 }, "selector": {"matchLabels": labels}, "template": template});
        kubectl.apply(&json!({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}));
    }
}

/// The write gives the templates this minor's defaults. Returns when its controllers have reconciled them.
fn rewrite_workloads(kubectl: &Kubectl, round: usize) {
    let patch = json!({"spec": {"minReadySeconds": round}}).to_string();
    kubectl.run(&["patch", "deployment/web", "statefulset/db", "--patch", &patch]).ok();
    until("the controllers have reconciled the workloads", SOON, || {
        let list = kubectl.object(&["deployments,replicasets,statefulsets"]);
        list["items"].as_array()?.iter().all(|object| object["status"]["observedGeneration"] == object["metadata"]["generation"]).then_some(())
    });
}

/// A line with the name and uid of each object that a rollout would add or replace.
fn dependents(kubectl: &Kubectl) -> String {
    let columns = "custom-columns=KIND:.kind,NAME:.metadata.name,UID:.metadata.uid";
    kubectl.run(&["get", "pods,replicasets,controllerrevisions", "--no-headers", "-o", columns]).ok()
}

fn requests_that_the_next_minor_refuses_block_it(tenant: &Tenant) {
    tenant.cli("cluster create lenient --version=1.35 --wait=2m").ok();
    let kubectl = tenant.kubectl("lenient");
    let policy = |name: &str| {
        let spec = json!({"podSelector": {}, "ingress": [{"from": [{"ipBlock": {"cidr": "10.0.0.5/24"}}]}]});
        json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": name}, "spec": spec})
    };
    kubectl.apply(&policy("host-bits"));
    // The replica that took the write stores its count afterwards.
    let check = until("the check blocks", SOON, || Some(tenant.cli("cluster upgrade lenient --dry-run")).filter(|ran| ran.code != 0));
    assert_fails(&check, "StrictIPCIDRValidation");
    assert_fails(&tenant.cli("cluster upgrade lenient"), "host-bits");
    assert_eq!(order(&cluster(tenant, "lenient")), json!(["lenient", "v1.35", null]));

    tenant.cli("cluster upgrade lenient --force").ok();
    kubectl.run(&["label", "networkpolicy", "host-bits", "still=editable"]).ok();
    assert_fails(&kubectl.feed(&["create", "-f", "-"], &policy("another").to_string()), "10.0.0.5/24");
}
