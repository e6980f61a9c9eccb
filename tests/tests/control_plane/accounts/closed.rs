//! The defaults of a service that others reach: who signs up, who gets machines, and the clusters' URLs.

use serde_json::{Value, json};
use wheelhouse_tests::{Options, Ran, Request, Service, Tenant, can_run, string, until};

use crate::service::SOON;

fn sign_up(service: &Service, name: &str, flags: &str) -> Ran {
    service.visitor(name).cli(format!("signup --name {name} --email {name}@example.com {flags}").trim())
}

#[test]
fn a_published_service_needs_its_generated_code_until_it_is_opened() {
    let mut service = Service::start();
    let code_of = |service: &Service, host: &str| service.host_tool(&["invitation", "--data-dir", &service.data().join(host).to_string_lossy()]);
    let code = code_of(&service, "host-b").trim().to_owned();
    assert!(!service.printed().contains(&code), "loopback needs no code");
    let local = service.tenant("local").api().anonymous();
    for proxied in ["X-Forwarded-For: 192.0.2.7", "Host: k8s.example.com"].map(|header| local.with_header(header)) {
        let status =
            |invitation: Option<&str>| proxied.post("/v1/tenants", json!({"name": "a", "email": "a@example.com", "invitation": invitation})).status;
        assert_eq!([status(None), status(Some("guess")), status(Some(&code))], [403, 403, 201]);
        assert!(proxied.get("/sign-up").body.contains("Invitation code"));
    }
    assert!(!local.get("/sign-up").body.contains("Invitation code"));

    service.stop();
    service.set_environment(vec![("WHEELHOUSE_PUBLIC_URL", "https://k8s.example.com".into())]);
    service.up();
    sign_up(&service, "stranger", "").assert_refused("invitation code is missing or wrong");
    sign_up(&service, "invited", &format!("--invitation {code}")).ok();
    assert!(service.printed().contains(&format!("needs the invitation code {code}")), "{}", service.printed());

    service.stop();
    service.up_with(&["--open-sign-up"]);
    sign_up(&service, "stranger", "").ok();
}

/// `wheelhouse tenant …` as the operator.
fn operate(service: &Service, line: &str) -> Ran {
    service.visitor("operator").cli(&format!("tenant {line} --kubeconfig {}", service.operator().path().display()))
}

fn id_of(tenant: &Tenant) -> String {
    string(&tenant.json("whoami")["id"])
}

fn has_local(tenant: &Tenant) -> bool {
    tenant.cli("node-group providers -o name").ok().contains("local")
}

#[test]
fn only_the_first_account_and_named_ones_get_local_machines() {
    if !can_run() {
        return;
    }
    let service = Service::start();
    let [first, second, third] = ["first", "second", "third"].map(|name| service.tenant(name));
    until("the first account has the provider", SOON, || has_local(&first).then_some(()));
    assert_eq!([has_local(&second), has_local(&third)], [false, false]);
    second.cli("cluster create shop --wait").ok();
    let create = "node-group create shop pool --provider local --desired 0 --max 1";
    second.cli(create).assert_refused("ask the operator");

    let id = id_of(&second);
    operate(&service, "allow nobody local").assert_refused("no tenant has the ID");
    operate(&service, &format!("allow {id} local")).ok();
    assert_eq!([has_local(&second), has_local(&third)], [true, false]);
    second.cli(create).ok();

    operate(&service, &format!("disallow {id} local")).ok();
    second.cli("node-group scale shop pool --desired 1").ok();
    let group = || second.json("node-group get shop pool").to_string();
    until("the controller refuses a machine", SOON, || group().contains("not available to this account").then_some(()));
    second.cli("node-group scale shop pool --desired 0").ok();

    assert_eq!(first.api().send(&Request::new("DELETE", "/v1/tenants/me", "")).status, 202);
    assert!(!has_local(&second), "the second account does not become the first");
    operate(&service, "allow all local").ok();
    assert!(has_local(&third));
    operate(&service, &format!("disallow {id} local")).assert_refused("tenant disallow all local");
}

#[test]
fn a_service_without_a_record_of_grants_leaves_accounts_the_providers_of_their_groups() {
    let mut service = Service::start();
    let [_first, second, third] = ["first", "second", "third"].map(|name| service.tenant(name));
    let create_group = |tenant: &Tenant| {
        tenant.cli("cluster create shop").ok();
        tenant.cli("node-group create shop pool --instance-types m7i.large --desired 0").ok();
    };
    create_group(&second);
    service.operator().run(&["-n", "wheelhouse-system", "delete", "configmap", "provider-grants"]).ok();
    service.stop();
    service.up();
    let record = ["-n", "wheelhouse-system", "get", "configmap", "provider-grants"];
    until("the leader has created the record", SOON, || (service.operator().run(&record).code == 0).then_some(()));
    create_group(&third);
    service.stop();
    service.up();
    let grants = operate(&service, "providers -o json").json();
    let of_ec2: Vec<_> = grants["items"].as_array().expect("a list").iter().filter(|grant| grant["provider"] == "ec2").collect();
    assert_eq!(of_ec2, [&json!({"id": id_of(&second), "provider": "ec2"})], "a later group grants nothing");
    assert_eq!(grants["items"].as_array().map(Vec::len), Some(2), "one account is the first: {grants}");
}

#[test]
fn clusters_at_one_address_have_their_own_urls_and_older_kubeconfigs_work() {
    let mut service = Service::stopped(Options::default());
    service.up_with(&["--advertise", "localhost"]);
    let tenant = service.tenant("first");
    for name in ["one", "two"] {
        let kubectl = tenant.create_cluster(name);
        let cluster = tenant.json(&format!("cluster get {name}"));
        let [endpoint, id, server_name] = ["endpoint", "id", "serverName"].map(|field| string(&cluster[field]));
        let server_with = |flags: &str| {
            let kubeconfig: Value = serde_norway::from_str(&tenant.cli(format!("cluster kubeconfig {name} {flags}").trim()).ok()).expect("YAML");
            string(&kubeconfig["clusters"][0]["cluster"]["server"])
        };
        for flags in ["", "--exec", "--by-path"] {
            assert_eq!(server_with(flags), format!("{endpoint}/clusters/{id}"), "{flags}");
        }
        assert_eq!(server_with("--by-name"), endpoint.replace("localhost", &server_name));
        kubectl.run(&["create", "configmap", name]).ok();
        kubectl.through(endpoint.trim_start_matches("https://")).run(&["get", "configmap", name]).ok();
    }
}
