//! Pulls through containerd from a registry with and without a login.

use serde_json::{Value, json};
use wheelhouse_tests::Vm;

use crate::workloads::registry::{self, ADDRESS, LOGIN};
use crate::workloads::{Cluster, pod};

#[test]
fn private_images_run_only_with_a_valid_login() {
    let Some(cluster) = Cluster::start() else { return };
    let mut node = Vm::new(&cluster.lan, "vm-1");
    registry::start(&node);
    configure_logins(&node);
    let providers = format!("--image-credential-provider-config={}", node.at("providers.json").display());
    cluster.join(&mut node, &[&providers, "--image-credential-provider-bin-dir=/bin", "--max-parallel-image-pulls=2"]);
    for (name, password) in [("valid", "secret"), ("copy", "secret"), ("wrong", "typo")] {
        cluster.run(&format!("create secret docker-registry {name} --docker-server={ADDRESS} --docker-username=bob --docker-password={password}"));
    }

    // Two pods wait for one image and leave the second slot to the others.
    for name in ["stalled-1", "stalled-2"] {
        cluster.create(&pulling(name, "stalled", "IfNotPresent", &[]));
    }
    let pulls = [("public", &[][..]), ("private", &["absent", "wrong", "valid"]), ("by-node", &[]), ("by-provider", &[])];
    pulls.iter().for_each(|(name, secrets)| cluster.create(&pulling(name, name, "IfNotPresent", secrets)));
    pulls.iter().for_each(|(name, _)| drop(cluster.ready(&format!("pod/{name}"))));
    cluster.run("delete pod stalled-1 stalled-2 --timeout=60s");
    assert!(cluster.run("get events --field-selector reason=FailedToRetrieveImagePullSecret").contains("(absent)"));

    node.kill_agent();
    node.start();
    cluster.create(&pulling("same-login", "private", "Never", &["copy"]));
    cluster.create(&pulling("no-login", "private", "Never", &[]));
    cluster.create(&pulling("wrong-login", "private", "IfNotPresent", &["wrong"]));
    cluster.ready("pod/same-login");
    for (name, expected) in [("pod/no-login", "ErrImageNeverPull"), ("pod/wrong-login", "401 Unauthorized")] {
        cluster.wait(name, expected, |pod| pod["status"]["containerStatuses"][0]["state"]["waiting"].to_string().contains(expected));
    }
}

fn configure_logins(node: &Vm) {
    std::fs::create_dir_all(node.at("state/kubelet")).unwrap();
    let logins = json!({"auths": {format!("{ADDRESS}/by-node"): {"auth": LOGIN}}});
    std::fs::write(node.at("state/kubelet/config.json"), logins.to_string()).unwrap();
    let version = "credentialprovider.kubelet.k8s.io/v1";
    let response = json!({"apiVersion": version, "kind": "CredentialProviderResponse", "cacheKeyType": "Registry",
        "auth": {ADDRESS: {"username": "bob", "password": "secret"}}});
    let provider = json!({"name": "echo", "args": [response.to_string()], "apiVersion": version,
        "matchImages": [format!("{ADDRESS}/by-provider")], "defaultCacheDuration": "12h"});
    let config = json!({"apiVersion": "kubelet.config.k8s.io/v1", "kind": "CredentialProviderConfig", "providers": [provider]});
    std::fs::write(node.at("providers.json"), config.to_string()).unwrap();
}

pub fn pulling(name: &str, repository: &str, policy: &str, secrets: &[&str]) -> Value {
    let mut pod = pod(name, "sleep 100000");
    pod["spec"]["containers"][0]["image"] = format!("{ADDRESS}/{repository}:1").into();
    pod["spec"]["containers"][0]["imagePullPolicy"] = policy.into();
    pod["spec"]["imagePullSecrets"] = secrets.iter().map(|name| json!({"name": name})).collect();
    pod
}
