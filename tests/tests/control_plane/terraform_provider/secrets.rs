//! The provider uses no key, and stores no key, that the configuration did not ask for.

use serde_json::json;
use wheelhouse_tests::{Service, Terraform};

use crate::terraform::{attribute, kubectl, text_of};

const SHOP: &str = "wheelhouse_cluster.shop";

#[test]
fn the_state_has_a_private_key_only_on_request_and_an_empty_api_key_is_refused() {
    let service = Service::start();
    let tenant = service.tenant("first");
    let mut terraform = Terraform::of(&tenant);
    let apply = |argument: &str| {
        terraform.configure(&format!("resource \"wheelhouse_cluster\" \"shop\" {{\n  name = \"shop\"\n  {argument}\n}}\n"));
        terraform.apply().ok();
        terraform.settled();
    };
    let assert_no_credential = || {
        assert_eq!(["kubeconfig", "client_key"].map(|name| attribute(&terraform, SHOP, name)), ["", ""]);
        assert!(text_of(&attribute(&terraform, SHOP, "cluster_ca_certificate")).contains("BEGIN CERTIFICATE"));
        assert_eq!(tenant.api().get("/v1/clusters/shop/kubeconfigs").json()["items"], json!([]));
    };
    apply("");
    assert_no_credential();

    apply("kubeconfig_ttl = \"30d\"");
    let kubeconfig = attribute(&terraform, SHOP, "kubeconfig");
    apply("");
    assert_eq!(attribute(&terraform, SHOP, "kubeconfig"), kubeconfig, "an existing resource keeps its kubeconfig");
    kubectl(&terraform, text_of(&kubeconfig), &["get", "namespaces"]).ok();

    apply("kubeconfig_ttl = \"none\"");
    assert_no_credential();

    terraform.set("WHEELHOUSE_API_KEY", "");
    terraform.run(&["plan"]).assert_refused("Empty API key");
}
