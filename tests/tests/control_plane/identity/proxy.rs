//! The CLI, the Terraform provider and the service's calls outside, through tinyproxy on loopback.

use std::fs;
use std::net::TcpStream;
use std::process::{Command, Stdio};

use serde_json::json;
use wheelhouse_tests::identity::{Company, Provider, SOON, merged};
use wheelhouse_tests::{Options, Ran, Spawned, Terraform, free_port, until};

#[test]
fn clients_and_calls_outside_use_a_proxy_and_the_filter_still_applies() {
    let Some(program) = wheelhouse_test_support::installed("tinyproxy", &[]) else { return };
    let (folder, port) = (tempfile::tempdir().expect("a temporary folder"), free_port());
    let (settings, log) = (folder.path().join("conf"), folder.path().join("log"));
    fs::write(&settings, format!("Listen 127.0.0.1\nPort {port}\nBasicAuth user secret\nLogFile \"{}\"\n", log.display()))
        .expect("the file is written");
    let _proxy = Spawned(Command::new(program).args(["-d", "-c"]).arg(&settings).stdout(Stdio::null()).spawn().expect("tinyproxy starts"));
    until("the proxy listens", SOON, || TcpStream::connect(("127.0.0.1", port)).ok());
    let url = |password: &str| format!("http://user:{password}@127.0.0.1:{port}");
    let tunnels = |target: &str| fs::read_to_string(&log).expect("a log").matches(&format!(": CONNECT {target}")).count();

    let company = Company::start_with(Options { environment: vec![("WHEELHOUSE_EGRESS_PROXY", url("secret"))], ..Options::default() });
    let account = company.account("acme");
    let private = json!({"name": "private", "issuer": {"url": Provider::start().url()}});
    assert!(account.add_provider(&merged(company.provider_for(&account.id), &private)).body.contains("--egress-allow"));
    assert_eq!([company.provider.address(), ""].map(tunnels), [2, 2], "the discovery document and the keys, and nothing else");

    // As in Go, only the name in lower case bypasses the proxy.
    let endpoint = company.service.api_url().replace("127.0.0.1", "LOCALHOST");
    let whoami = |endpoint: &str, password: &str, exceptions: &str| {
        let mut command = account.tenant.command(&["whoami", "--endpoint", endpoint]);
        Ran::of(command.env("HTTPS_PROXY", url(password)).env("NO_PROXY", exceptions))
    };
    whoami(&endpoint, "secret", "other.test").ok();
    let refused = whoami(&endpoint, "wrong", "other.test");
    assert!(refused.err.contains("user and password") && refused.err.contains("NO_PROXY") && !refused.err.contains("wrong"), "{refused:?}");
    whoami(&endpoint, "wrong", "localhost").ok();
    whoami(&company.service.api_url(), "wrong", "other.test").ok();

    let before = tunnels("LOCALHOST");
    let mut terraform = Terraform::of(&account.tenant);
    terraform.set("HTTPS_PROXY", &url("secret"));
    terraform.set("NO_PROXY", "other.test");
    terraform.configure(&format!("provider \"wheelhouse\" {{\n  endpoint = {endpoint:?}\n}}\ndata \"wheelhouse_versions\" \"all\" {{}}\n"));
    terraform.apply().ok();
    assert!(tunnels("LOCALHOST") > before);
}
