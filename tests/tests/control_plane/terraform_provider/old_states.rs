//! A state that the provider of release 0.2.0 wrote plans no change, and keeps its credentials.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;
use wheelhouse_tests::{Service, Tenant, Terraform, binary};

use crate::terraform::{attribute, kubectl, text_of};

const PROGRAM: &str = "terraform-provider-wheelhouse";

/// The attributes of each resource in 0.2.0. This list never changes.
const ATTRIBUTES: [(&str, &str); 4] = [
    ("wheelhouse_api_key", "created_at description id key"),
    (
        "wheelhouse_cluster",
        "client_certificate client_key cluster_ca_certificate created_at deletion_protection endpoint from held id kubeconfig \
         kubeconfig_expires_at kubeconfig_id kubeconfig_ttl name network replicas timeouts tls_server_name version",
    ),
    (
        "wheelhouse_node_group",
        "autoscaling cluster created_at desired disk_gib drain_timeout_seconds id image instance_types join_deadline_seconds labels machines max \
         max_unavailable min name ready scale_down_delay_seconds spot subnets taints timeouts wait",
    ),
    ("wheelhouse_node_token", "ca_cert_hash cluster created_at description expires_at id join_command token ttl"),
];

const CONFIGURATION: &str = r#"
resource "wheelhouse_cluster" "old" {
  name = "old"
  # settings
}

resource "wheelhouse_api_key" "old" {
  description = "ci"
}

resource "wheelhouse_node_token" "old" {
  cluster = wheelhouse_cluster.old.name
}

resource "wheelhouse_node_group" "old" {
  cluster        = wheelhouse_cluster.old.name
  name           = "old"
  instance_types = ["m7g.large"]
  wait           = false
}
"#;

/// Needs no older build: it cuts this provider's state down to the attributes of 0.2.0.
pub fn a_state_with_the_attributes_of_0_2_0_is_kept(tenant: &Tenant) {
    let terraform = Terraform::of(tenant);
    // That release issued a kubeconfig for 30 days without the argument.
    terraform.configure(&CONFIGURATION.replace("# settings", "kubeconfig_ttl = \"30d\""));
    terraform.apply().ok();
    terraform.configure(CONFIGURATION);
    let mut state = terraform.state();
    for resource in state["resources"].as_array_mut().expect("resources") {
        let (_, old) = ATTRIBUTES.iter().find(|(kind, _)| resource["type"] == *kind).expect("a resource of the configuration");
        let attributes = resource["instances"][0]["attributes"].as_object_mut().expect("attributes");
        attributes.retain(|name, _| old.split(' ').any(|old| old == name));
        assert_eq!(attributes.len(), old.split(' ').count(), "an attribute of 0.2.0 is gone: {old}");
    }
    fs::write(terraform.folder().join("terraform.tfstate"), state.to_string()).expect("the state is written");
    state_is_kept(tenant, &terraform);
}

#[test]
#[ignore = "needs an older build; run by `make upgrade-test`"]
fn rolling_upgrade_keeps_the_state_of_the_older_provider() {
    let older = PathBuf::from(std::env::var_os("WHEELHOUSE_BASE_BIN").expect("WHEELHOUSE_BASE_BIN names the older programs")).join(PROGRAM);
    if !older.exists() {
        wheelhouse_test_support::skip("the folder of the older programs has no Terraform provider");
        return;
    }
    let service = Service::start();
    let tenant = service.tenant("old");
    let terraform = Terraform::of(&tenant);
    terraform.use_provider(&older);
    terraform.configure(CONFIGURATION);
    terraform.apply().ok();
    terraform.use_provider(&binary(PROGRAM));
    state_is_kept(&tenant, &terraform);
}

fn state_is_kept(tenant: &Tenant, terraform: &Terraform) {
    let secrets = || -> [Value; 3] {
        [("cluster", "kubeconfig"), ("api_key", "key"), ("node_token", "token")]
            .map(|(kind, name)| attribute(terraform, &format!("wheelhouse_{kind}.old"), name))
    };
    let before = secrets();
    terraform.settled();
    terraform.run(&["plan", "-detailed-exitcode", "-refresh=false"]).ok();

    terraform.configure(&CONFIGURATION.replace("# settings", "deletion_protection = true"));
    let applied = terraform.apply().ok();
    assert!(applied.contains("0 added, 1 changed, 0 destroyed"), "{applied}");
    terraform.settled();
    assert!(secrets() == before, "a credential was replaced");
    kubectl(terraform, text_of(&before[0]), &["get", "secrets", "--all-namespaces"]).ok();
    assert_eq!(tenant.api().with_bearer(text_of(&before[1])).get("/v1/api-keys").status, 200, "the key is still an owner's");
}
