//! What a service lacked before it had audit logs and the tenant API's metrics, and still runs without.

use std::net::TcpListener;

use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::webhook::Webhook;
use wheelhouse_tests::{Options, Request, Service, until};

use super::destinations::Moto;
use super::{SOON, until_event};

#[test]
#[ignore = "starts moto"]
fn bucket_without_conditional_writes_turns_the_logs_off_until_it_has_them() {
    let Some(moto) = Moto::start() else { return };
    moto.send("PUT", "/backups");
    let webhook = Webhook::start();
    let environment = |conditions: &str| {
        let settings = [
            ("AWS_ENDPOINT", moto.url.as_str()),
            ("AWS_REGION", "us-east-1"),
            ("AWS_ACCESS_KEY_ID", "id"),
            ("AWS_SECRET_ACCESS_KEY", "key"),
            ("AWS_CONDITIONAL_PUT", conditions),
            ("NO_PROXY", "127.0.0.1"),
            ("WHEELHOUSE_EGRESS_ALLOW", webhook.address()),
        ];
        Vec::from(settings.map(|(name, value)| (name, value.to_owned())))
    };
    let archive = ["--archive", "s3://backups/service"];
    let mut service = Service::stopped(Options { environment: environment("disabled"), ..Options::default() });
    service.up_with(&archive);
    let is_off = |host: &&str| service.metrics(host).contains("\nwheelhouse_audit_bucket_unsupported 1");
    until("the hosts have tested the bucket", SOON, || HOSTS.iter().all(is_off).then_some(()));

    let tenant = service.tenant("acme");
    let api = tenant.api();
    tenant.create_cluster("shop").run(&["create", "configmap", "unrecorded"]).ok();
    let added = api.send(&Request::new("POST", "/v1/destinations", webhook.destination("siem").to_string()));
    for answer in [api.get("/v1/audit"), api.get("/v1/clusters/shop/audit"), added] {
        assert!(answer.status == 409 && answer.body.contains("does not support conditional writes"), "{answer:?}");
    }
    tenant.run(&["cluster", "delete", "shop", "--yes", "--wait"]).ok();
    for host in HOSTS {
        let log = std::fs::read_to_string(service.data().join(format!("logs/{host}.log"))).unwrap();
        assert!(log.contains("audit logs are off") && !log.contains("failed to store the last audit events"), "{log}");
    }

    service.stop();
    service.set_environment(environment("etag"));
    service.up_with(&archive);
    tenant.create_cluster("blog").run(&["create", "configmap", "recorded"]).ok();
    until_event(&api, "/v1/clusters/blog/audit", "the write has an event", |event| event["objectRef"]["name"] == "recorded");
}

#[test]
fn up_warns_if_the_port_of_the_tenant_apis_metrics_is_taken() {
    let mut service = Service::stopped(Options::default());
    let command = service.up_command();
    let first: u16 = command.get_args().skip_while(|argument| *argument != "--host-port").nth(1).unwrap().to_str().unwrap().parse().unwrap();
    let _taken = TcpListener::bind(("127.0.0.1", first + 2998)).unwrap();
    service.up();
    assert!(service.printed().contains("warning: the tenant API serves no metrics"), "{}", service.printed());
}
