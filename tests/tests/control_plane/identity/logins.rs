//! Logins against real parts: the certified oidc-provider as the company's provider, Chromium as the browser, and openid-client as a second
//! client of our `/oauth` routes. Their scripts are in `tests/oidc`.

// Peer: oidc-provider (oidc-provider): Members log in through it, in Chromium
// Peer: openid-client (openid-client): It logs in at the tenant API's OAuth routes

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use wheelhouse_test_support::installed;
use wheelhouse_tests::identity::{Account, Company, SOON, merged, server_certificate};
use wheelhouse_tests::{Kubectl, Options, Ran, Spawned, Tenant, free_port, until};

const ALICE: &str = "acme:alice@example.com";

/// It has the characters that Basic authentication must encode (RFC 6749, 2.3.1).
const CLIENT_SECRET: &str = "a secret: +&%/=";

struct World {
    company: Company,
    account: Account,
    /// What `tools/install oidc` and `tools/browser` print.
    modules: [(&'static str, PathBuf); 2],
    /// For `provider.mjs`.
    provider: Value,
}

#[test]
fn a_viewer_logs_in_with_the_companys_provider() {
    let (Some(oidc), Some(browser)) = (installed("oidc", &[]), installed("browser", &[])) else { return };
    // To the browser, `localhost` is another site than the service's 127.0.0.1. So cookies are treated as with a real provider.
    let address = format!("localhost:{}", free_port());
    let company = Company::allowing(&[&address], Options::default());
    let account = company.sign_up("company");
    let (ca, certificate, key) = server_certificate(&[]);
    let user = |name: &str, is_verified: bool, groups: &[&str]| json!({"email": format!("{name}@example.com"), "email_verified": is_verified, "groups": groups});
    let callback = format!("{}/sign-in/{}/acme/callback", company.service.api_url(), account.id);
    let provider = json!({
        "url": format!("https://{address}"), "certificate": certificate, "key": key,
        "client": {"client_id": "wheelhouse", "client_secret": CLIENT_SECRET, "redirect_uris": [callback]},
        "users": {
            "alice": user("alice", true, &["dev", "system:masters"]),
            "eve": user("eve", false, &["dev"]),
            "mallory": user("mallory", true, &["system:masters"]),
        },
    });
    let world = World { company, account, modules: [("WHEELHOUSE_OIDC", oidc), ("WHEELHOUSE_BROWSER", browser)], provider };
    let provider = world.start_provider();
    owner_adds_the_provider_and_a_group(&world, &ca);

    let alice = world.company.service.visitor("alice");
    let kubectl = viewer_lists_pods_and_no_more(&world, &alice);
    openid_client_accepts_our_routes(&world);
    world.script("console.mjs", &[&world.account.id]).ok();

    drop(provider);
    alice.run(&["cluster", "token", "shop", "--refresh"]).ok();
    kubectl.run(&["get", "pods"]).ok();
    let _provider_with_a_new_key = world.start_provider();
    plugin_logs_in_again(&world, &alice, &kubectl);
}

fn owner_adds_the_provider_and_a_group(world: &World, ca: &str) {
    let owner = &world.account.tenant;
    let settings = json!({
        "issuer": {"url": world.provider["url"], "certificateAuthority": ca},
        "claimMappings": {"username": {"claim": "email"}, "groups": {"claim": "groups"}},
        "login": {"clientID": "wheelhouse", "clientSecret": CLIENT_SECRET, "scopes": ["email", "groups"], "hours": 2},
    });
    let file = owner.config().join("acme.json").display().to_string();
    std::fs::write(&file, settings.to_string()).expect("the settings are written");
    let added = owner.run(&["provider", "add", "acme", "-f", &file]);
    let callback = world.provider["client"]["redirect_uris"][0].as_str().expect("a URL");
    assert!(added.code == 0 && format!("{}{}", added.out, added.err).contains(callback), "the owner learns what to register: {added:?}");
    owner.run(&["member", "add", "--group=acme:dev", "--role=viewer", "--cluster=shop"]).ok();

    let admin = world.account.cluster("shop");
    admin.run(&["create", "secret", "generic", "password", "--from-literal=value=hidden"]).ok();
    until("the pod is created", SOON, || (admin.run(&["run", "web", "--image=web"]).code == 0).then_some(()));
}

fn viewer_lists_pods_and_no_more(world: &World, alice: &Tenant) -> Kubectl {
    let logged_in = world.allow_in_browser(alice.command(&["login", "--account", &world.account.id])).ok();
    assert!(logged_in.contains(&format!("as {ALICE} for")), "{logged_in}");
    let kubectl = alice.kubectl("shop");
    assert!(kubectl.kubeconfig().contains("exec:") && !kubectl.kubeconfig().contains("whr_"), "{}", kubectl.kubeconfig());

    let user = kubectl.run(&["auth", "whoami", "-o", "json"]).json()["status"]["userInfo"].take();
    assert_eq!(user["username"], ALICE);
    assert_eq!(user["groups"], json!(["acme:dev", "acme:system:masters", "wheelhouse:viewers", "system:authenticated"]));
    // A controller fills the aggregated roles of a new cluster.
    until("the viewer lists pods", SOON, || (kubectl.run(&["get", "pods", "-o", "name"]).out == "pod/web\n").then_some(()));
    for command in ["get secret password", "delete pod web", "get pods --as=admin --as-group=system:masters"] {
        let refused = kubectl.run(&command.split(' ').collect::<Vec<_>>());
        assert!(refused.err.contains("Forbidden") && refused.err.contains(ALICE), "{command}: {refused:?}");
    }
    for command in ["cluster delete shop --yes", "cluster kubeconfig shop --certificate", "api-key create"] {
        let refused = alice.run(&command.split(' ').collect::<Vec<_>>());
        assert!(refused.code == 4 && refused.err.contains("needs the role"), "{command}: {refused:?}");
    }
    assert_eq!(alice.run(&["cluster", "get", "shop", "-o", "json"]).json()["state"], "Ready");
    kubectl
}

fn openid_client_accepts_our_routes(world: &World) {
    let account = &world.account;
    account.add_provider(&merged(world.company.provider_for(&account.id), &json!({"name": "ci"}))).json();
    account.add_member(&json!({"user": "ci:deploy", "role": "admin", "clusters": ["pr-*"]}));
    world.script("client.mjs", &[&account.id, &account.id_token("deploy", &[])]).ok();
}

/// The service has the provider's previous key in its cache.
fn plugin_logs_in_again(world: &World, alice: &Tenant, kubectl: &Kubectl) {
    world.account.tenant.run(&["api-key", "revoke", "--user", ALICE]).ok();
    until("the revoked login is refused", SOON, || (kubectl.run(&["get", "pods"]).code != 0).then_some(()));
    let mut plugin = alice.command(&["cluster", "token", "shop", "--refresh"]);
    let refused = Ran::of(&mut plugin);
    assert!(refused.code == 4 && refused.err.contains("wheelhouse login --account"), "without a terminal it only advises: {refused:?}");

    plugin.env("KUBERNETES_EXEC_INFO", json!({"spec": {"interactive": true}}).to_string());
    assert_eq!(world.allow_in_browser(plugin).json()["kind"], "ExecCredential");
    assert_eq!(kubectl.run(&["get", "pods", "-o", "name"]).ok(), "pod/web\n");
}

impl World {
    fn node(&self, script: &str) -> Command {
        let mut node = Command::new("node");
        node.arg(Path::new("oidc").join(script)).envs(self.modules.clone());
        node.env("CONSOLE_URL", self.company.service.api_url()).env("NODE_EXTRA_CA_CERTS", &self.account.api.ca);
        node
    }

    fn script(&self, script: &str, arguments: &[&str]) -> Ran {
        Ran::of(self.node(script).args(arguments))
    }

    fn start_provider(&self) -> Spawned {
        let mut node = self.node("provider.mjs");
        node.env("PROVIDER", self.provider.to_string()).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut provider = Spawned(node.spawn().expect("node runs"));
        let output = BufReader::new(provider.stdout.as_mut().expect("a piped output"));
        assert!(output.lines().map_while(Result::ok).any(|line| line == "listening"), "oidc-provider has ended");
        provider
    }

    /// Runs a command that prints an address to log in at, and logs in there as Alice.
    fn allow_in_browser(&self, mut command: Command) -> Ran {
        let mut cli = command.env("BROWSER", "true").stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("wheelhouse runs");
        let mut err = String::new();
        for line in BufReader::new(cli.stderr.take().expect("a piped output")).lines().map_while(Result::ok) {
            if line.starts_with("https://") {
                let browser = self.script("cli.mjs", &[&line, "alice", "Allow"]);
                if browser.code != 0 {
                    err += &browser.err;
                    let _ = cli.kill();
                }
            }
            err += &(line + "\n");
        }
        Ran { err, ..Ran::of_output(cli.wait_with_output().expect("wheelhouse ends")) }
    }
}
