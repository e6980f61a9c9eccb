//! What a service refuses until its operator opens it.

use serde_json::json;
use wheelhouse_tests::{Ran, Service};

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
