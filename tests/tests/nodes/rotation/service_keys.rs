//! The keys of the service itself: the operator key, the system cluster's data key and the host keys.

use std::process::Command;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;
use wheelhouse_kinds::fleet::account_settings::Login;
use wheelhouse_kinds::fleet::{API_VERSION, tenant_namespace};
use wheelhouse_pki::SealingKey;
use wheelhouse_tests::{Ran, Service, Tenant, binary, until};

use crate::rotation::{SOON, WAIT, operator};

const HOSTS: [&str; 3] = ["host-a", "host-b", "host-c"];

/// Ends with a restart of the whole service.
pub fn replace(service: &mut Service, tenant: &Tenant, cluster: &str) {
    let old = key_files(service, "operator.key");
    let token = || service.host_tool(&["token", "--data-dir", &service.data().join("host-a").display().to_string()]);
    let old_token = token();
    let account = tenant.api().get("/v1/tenants/me").json()["id"].as_str().expect("an account has an id").to_owned();
    store_client_secret(service, &account, &old[0]);
    assert!(operator(service, &["key", "rotate", "system", "ca"]).err.contains("operator CA"));
    assert_eq!(operator(service, &["key", "rotate", "c-aaaaaaaaaa", "data"]).code, 3);

    // A host that dies in the middle of three rotations holds them up and then catches up.
    operator(service, &["operator-key", "rotate"]).ok();
    operator(service, &["key", "rotate", "system", "data"]).ok();
    operator(service, &["key", "rotate", cluster, "data"]).ok();
    service.kill_host("host-b");
    let finish = |args: &[&str]| until(&format!("{args:?} succeeds"), SOON, || (operator(service, args).code == 0).then_some(()));
    finish(&["operator-key", "rotate", WAIT]);
    for cluster in ["system", cluster] {
        finish(&["key", "rotate", cluster, "data", WAIT]);
    }
    for cluster in ["system", cluster] {
        finish(&["key", "retire", cluster, "data"]);
    }
    finish(&["operator-key", "retire", WAIT]);
    for cluster in ["system", cluster] {
        finish(&["key", "retire", cluster, "data", WAIT]);
    }

    let new = key_files(service, "operator.key");
    assert!(new.iter().all(|key| *key == new[0] && *key != old[0]));
    assert_eq!(client_secret(service, &account, &new[0]), "hunter2");
    let refused = join(service, &old_token);
    assert!(refused.err.contains("was not issued by this service"), "{refused:?}");
    let accepted = join(service, &token());
    assert!(accepted.err.contains("exists already"), "{accepted:?}");
    until("the tenant API decrypts a bundle without a restart", SOON, || (tenant.run(&["cluster", "kubeconfig", "demo"]).code == 0).then_some(()));

    assert!(rotate_host_key(service, "host-a").err.contains("stop the host"));
    service.stop();
    let old = key_files(service, "host.key");
    for host in HOSTS {
        rotate_host_key(service, host).ok();
    }
    assert!(key_files(service, "host.key").iter().all(|key| !old.contains(key)));
    service.up();
}

fn sealing_key(file: &str) -> SealingKey {
    SealingKey::from_bytes(&STANDARD.decode(file.trim()).expect("a key file is base64")).expect("a key has 32 bytes")
}

/// As the operator, because the tenant API would dial the provider.
fn store_client_secret(service: &Service, account: &str, key_file: &str) {
    let mut login = Login { client_id: "app".into(), ..Login::default() };
    login.seal_secret("hunter2", account, "acme", &sealing_key(key_file)).expect("the secret is sealed");
    let issuer = json!({"url": "https://id.invalid", "audiences": ["app"]});
    let provider = json!({"name": "acme", "issuer": issuer, "claimMappings": {"username": {"claim": "sub"}}, "login": login});
    let metadata = json!({"name": "settings", "namespace": tenant_namespace(account)});
    service.operator().apply(&json!({"apiVersion": API_VERSION, "kind": "AccountSettings", "metadata": metadata, "spec": {"providers": [provider]}}));
}

fn client_secret(service: &Service, account: &str, key_file: &str) -> String {
    let mut settings = until("the settings are read", SOON, || {
        Some(service.operator().object(&["accountsettings", "settings", "-n", &tenant_namespace(account)])).filter(|found| found.is_object())
    });
    let login: Login = serde_json::from_value(settings["spec"]["providers"][0]["login"].take()).expect("the provider has a login");
    login.open_secret(account, "acme", &sealing_key(key_file)).expect("the key opens the secret").unwrap_or_default()
}

fn key_files(service: &Service, name: &str) -> [String; 3] {
    HOSTS.map(|host| std::fs::read_to_string(service.data().join(host).join(name)).expect("a host has its keys"))
}

fn rotate_host_key(service: &Service, host: &str) -> Ran {
    Ran::of(Command::new(binary("wheelhouse-host")).args(["rotate-key", "--data-dir"]).arg(service.data().join(host)))
}

/// Asks to join under a name that is taken, which a host checks after the token. `flags` is the output of `wheelhouse-host token`.
fn join(service: &Service, flags: &str) -> Ran {
    let host: serde_json::Value = serde_json::from_slice(&std::fs::read(service.data().join("host-a/host.json")).expect("host.json")).expect("JSON");
    let [peers, domain] = [&host["addresses"]["peers"], &host["baseDomain"]].map(|field| field.as_str().expect("a field of host.json"));
    let folder = tempfile::tempdir().expect("a temporary folder");
    let identity = ["--name", "host-b", "--base-domain", domain, "--peers-listen", peers];
    Ran::of(
        Command::new(binary("wheelhouse-host"))
            .args(["join", "--host", peers])
            .args(identity)
            .args(flags.split_whitespace())
            .arg("--data-dir")
            .arg(folder.path()),
    )
}
