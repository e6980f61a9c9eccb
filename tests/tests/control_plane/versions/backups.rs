//! The minor after a restore, a clone and an undelete.

use serde_json::json;
use wheelhouse_tests::{Kubectl, Service, Tenant, until};

use super::{SOON, assert_fails, assert_runs, cluster};

#[test]
fn restores_clones_and_undeletes_keep_or_check_the_minor() {
    let service = Service::start();
    let tenant = service.tenant("first");
    tenant.cli("cluster create shop --version=1.35 --wait=2m").ok();
    let shop = tenant.kubectl("shop");
    until("the first backup exists", SOON, || tenant.cli("cluster backups shop -o json").json()["spans"].get(0).map(drop));
    let old = mark(&shop, "old");
    tenant.cli("cluster upgrade shop").ok();
    let upgraded = mark(&shop, "upgraded");
    create_policy(&shop);
    let with_policy = mark(&shop, "policy");
    until("the moments are archived", SOON, || {
        let backups = tenant.cli("cluster backups shop -o json").json();
        backups["spans"].as_array()?.iter().any(|span| span["to"]["revision"].as_u64() >= Some(with_policy)).then_some(())
    });

    a_clone_has_the_minor_of_its_moment_or_a_newer_one(&tenant, old, with_policy);

    let restore = |at: u64| tenant.cli(&format!("cluster restore shop --at={at} --yes --wait=2m"));
    restore(old).ok();
    assert_runs(&tenant, "shop", "v1.36");
    assert_eq!(marked(&shop), "old");

    // The restore has removed the policy, and left the way back open.
    tenant.cli("cluster rollback shop").ok();
    assert_fails(&restore(with_policy), "labeller");
    assert_eq!(marked(&shop), "old");
    restore(upgraded).ok();
    assert_runs(&tenant, "shop", "v1.35");
    assert_eq!(marked(&shop), "upgraded");

    an_undeleted_cluster_has_its_minor_and_its_way_back(&tenant);
}

fn a_clone_has_the_minor_of_its_moment_or_a_newer_one(tenant: &Tenant, old: u64, with_policy: u64) {
    tenant.cli(&format!("cluster create older --from=shop@{with_policy} --version=1.35")).ok();
    for (name, flag, version) in [("then", "", "v1.35"), ("newer", " --version=1.37", "v1.37")] {
        tenant.cli(&format!("cluster create {name} --from=shop@{old} --wait=2m{flag}")).ok();
        assert_runs(tenant, name, version);
        assert_eq!(marked(&tenant.kubectl(name)), "old");
        assert_fails(&tenant.cli(&format!("cluster rollback {name}")), "no upgrade to roll back");
    }
    let failed = until("the older clone fails", SOON, || Some(cluster(tenant, "older")).filter(|clone| clone["restore"]["phase"] == "Failed"));
    assert!(failed["restore"]["message"].as_str().unwrap().contains("v1.36"), "{failed}");
}

fn an_undeleted_cluster_has_its_minor_and_its_way_back(tenant: &Tenant) {
    for version in ["1.36", "1.37"] {
        tenant.cli(&format!("cluster upgrade shop --to={version}")).ok();
    }
    tenant.cli("cluster delete shop --yes --wait=2m").ok();
    tenant.cli("cluster undelete shop --wait=2m").ok();
    let shop = tenant.kubectl("shop");
    let served = || shop.run(&["get", "--raw", "/wheelhouse/version"]).json()["minor"].take();
    assert_eq!(json!([cluster(tenant, "shop")["version"], served(), marked(&shop)]), json!(["v1.37", "v1.37", "upgraded"]));
    tenant.cli("cluster rollback shop").ok();
    assert_eq!(served(), "v1.36");
}

/// Writes a word into the cluster, and returns that moment.
fn mark(kubectl: &Kubectl, word: &str) -> u64 {
    kubectl.apply(&json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "mark"}, "data": {"word": word}}));
    kubectl.object(&["configmap", "mark"])["metadata"]["resourceVersion"].as_str().unwrap().parse().unwrap()
}

/// A follower may still be frozen just after a restore.
fn marked(kubectl: &Kubectl) -> String {
    until("the cluster serves", SOON, || Some(kubectl.object(&["configmap", "mark"])))["data"]["word"].as_str().unwrap().to_owned()
}

fn create_policy(kubectl: &Kubectl) {
    let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]});
    let expression = "Object{metadata: Object.metadata{labels: {'a': 'b'}}}";
    let mutation = json!({"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": expression}});
    kubectl.apply(&json!({
        "apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingAdmissionPolicy", "metadata": {"name": "labeller"},
        "spec": {"matchConstraints": {"resourceRules": [rule]}, "reinvocationPolicy": "Never", "mutations": [mutation]},
    }));
}
