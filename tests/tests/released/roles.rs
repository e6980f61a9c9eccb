//! A release's API key is an owner's, and its account and clusters take providers, members and logins.

use serde_json::json;
use wheelhouse_tests::identity::Provider;
use wheelhouse_tests::{Ran, until};

use super::clients::{Kubectl, Person};
use super::saved::{Saved, TIMEOUT};

/// `certificate` is the saved kubeconfig of `shop`.
pub fn account_takes_roles(saved: &Saved, certificate: &Kubectl) {
    let read_secret = |kubectl: &Kubectl| kubectl.run(&["-n", "apps", "get", "secrets"]);
    let owner = saved.person("owner");
    let alice = viewer_logs_in(saved, &owner);
    read_secret(&owner.kubectl("shop", &["--exec"])).ok();

    // Releases before 0.3.0 did not store the viewers' role. This build's leader adds it.
    let viewer = alice.kubectl("shop", &[]);
    until("the viewer lists pods", TIMEOUT, || viewer.run(&["-n", "apps", "get", "pods", "-o", "name"]).out.contains("pod/").then_some(()));
    let refused = read_secret(&viewer);
    assert!(refused.err.contains("Forbidden") && refused.err.contains("acme:alice"), "{refused:?}");

    owner.run(&["member", "remove", "--user=acme:alice"]).ok();
    until("the viewer is refused", TIMEOUT, || (viewer.run(&["-n", "apps", "get", "pods"]).code != 0).then_some(()));
    read_secret(certificate).ok();
}

fn viewer_logs_in(saved: &Saved, owner: &Person) -> Person {
    let provider = Provider::start();
    // With its keys in the settings, the service does not dial the provider.
    let settings = json!({"issuer": {"url": provider.url()}, "jwks": provider.jwks(), "claimMappings": {"username": {"claim": "sub"}}});
    let file = owner.tenant.config().join("provider.json").display().to_string();
    std::fs::write(&file, settings.to_string()).expect("the settings are written");
    // The stored Hosts are from before the stop until this build has reported them.
    until("the provider is added", TIMEOUT, || (owner.run(&["provider", "add", "acme", "-f", &file]).code == 0).then_some(()));
    owner.run(&["member", "add", "--user=acme:alice", "--role=viewer"]).ok();

    let account = owner.run(&["account", "show", "-o", "json"]).json()["id"].as_str().expect("an id").to_owned();
    let now = saved.time.now().as_second();
    let token = provider.sign(&json!({"aud": format!("https://127.0.0.1:18444/{account}"), "sub": "alice", "iat": now, "exp": now + 3600}));
    let alice = saved.person("alice");
    let login = alice.command(&["login", "--account", &account, "--provider=acme"]).env("WHEELHOUSE_ID_TOKEN", token).output();
    Ran::of_output(login.expect("wheelhouse runs")).ok();
    alice
}
