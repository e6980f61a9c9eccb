//! Every setting that tenants change by name, through the CLI, a clone, an undelete and Terraform.

use serde_json::{Value, json};
use wheelhouse_kinds::fleet::cluster::settings::Setting;
use wheelhouse_tests::{Kubectl, Request, Service, Terraform, until};

use crate::service::SOON;

#[test]
fn settings_are_changed_by_name_and_carried() {
    let service = Service::start();
    let tenant = &service.tenant("setter");
    let settings = |cluster: &str| tenant.json(&format!("cluster settings {cluster}"));
    tenant.json("cluster create shop --pod-cidr 10.8.0.0/16 --wait");
    for body in [r#"{"deletionProtection":true,"held":true}"#, r#"{"deletionProtection":"true"}"#, r#"{"publicIssuer":"https://a.test"}"#] {
        assert_eq!(tenant.api().send(&Request::new("PATCH", "/v1/clusters/shop/settings", body)).status, 422, "{body}");
    }
    assert_eq!(tenant.run(&["cluster", "settings", "shop", "deletionProtection="]).code, 2);
    assert_eq!(settings("shop"), examples(|_| false));

    for ineffective in ["fillVolumes=false", "maintenancePausedUntil=2020-01-01"] {
        tenant.run(&["cluster", "settings", "shop", ineffective]).assert_refused(ineffective.split('=').next().expect("a name"));
    }
    // A protected cluster cannot expire, and the example of a pause passes.
    let is_set = |setting: &Setting| !["expiresAt", "fillVolumes", "maintenancePausedUntil"].contains(&setting.name);
    for setting in Setting::all_public().filter(|setting| is_set(setting)) {
        tenant.run(&["cluster", "settings", "shop", &format!("{}={}", setting.name, setting.example)]).ok();
    }
    assert_eq!(settings("shop"), examples(is_set));
    the_parameters_take_effect(&tenant.kubectl("shop"));
    until("the cluster is archived", SOON, || tenant.json("cluster backups shop")["spans"].get(0).map(drop));
    tenant.json("cluster create copy --from shop --wait");
    assert_eq!(settings("copy"), examples(|setting| setting.is_cloned));

    let unprotected = tenant.json("cluster settings shop deletionProtection=false");
    tenant.json("cluster delete shop --yes --wait");
    let id = tenant.json("cluster undelete shop")["id"].to_string();
    assert_eq!(settings("shop"), unprotected);

    let example = std::fs::read_to_string("../terraform/provider/examples/resources/wheelhouse_cluster_setting/resource.tf").expect("the example");
    let terraform = Terraform::of(tenant);
    terraform.configure(&example.replace("wheelhouse_cluster.shop.id", &id));
    terraform.apply().ok();
    terraform.settled();
    terraform.run(&["destroy", "-auto-approve"]).ok();
    assert_eq!(tenant.json("cluster get shop")["deletionProtection"], true);
}

fn the_parameters_take_effect(kubectl: &Kubectl) {
    let low_port = ["create", "service", "nodeport", "low", "--tcp=80", "--node-port=20000"];
    until("a Service gets a port of the new range", SOON, || (kubectl.run(&low_port).code == 0).then_some(()));

    let size = json!({"cpu": "4", "memory": "4Gi", "pods": "9"});
    for name in ["empty", "used"] {
        kubectl.apply(&json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "status": {"allocatable": size}}));
    }
    let create = |name: &str, node: &str| {
        let containers = json!([{"name": "c", "image": "i", "resources": {"requests": {"cpu": "1", "memory": "1Gi"}}}]);
        let spec = json!({"nodeName": node, "containers": containers, "tolerations": [{"operator": "Exists"}]});
        kubectl.apply(&json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}));
    };
    until("pods can be created", SOON, || kubectl.object(&["serviceaccount", "default"]).as_object().map(drop));
    create("first", "used");
    // Until the setting has reached the leader, its scheduler chooses the empty node every time.
    until("the scheduler packs", SOON, || {
        create("second", "");
        let node = until("the pod is bound", SOON, || kubectl.object(&["pod", "second"])["spec"]["nodeName"].as_str().map(str::to_owned));
        kubectl.run(&["delete", "pod", "second", "--force"]).ok();
        (node == "used").then_some(())
    });
}

/// The chosen settings with their examples, and the others with their defaults.
fn examples(is_chosen: fn(&Setting) -> bool) -> Value {
    let value =
        |setting: &Setting| if is_chosen(setting) { setting.parse(setting.example).expect("a valid example") } else { setting.default_value() };
    Setting::all_public().map(|setting| (setting.name, value(setting))).collect()
}
