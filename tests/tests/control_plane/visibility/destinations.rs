//! Destinations, against listeners on loopback and moto. Back-off, expiry and the hour after a removal are tested in `wheelhouse-delivery`.

// Peer: moto (moto): It receives audit events in place of Amazon S3

use std::collections::BTreeSet;
use std::fs;
use std::net::TcpStream;
use std::process::{Command, Stdio};

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use wheelhouse_tests::identity::merged;
use wheelhouse_tests::webhook::{Behaviour, Webhook};
use wheelhouse_tests::{Answer, Https, Options, Ran, Request, Service, Spawned, Terraform, free_port, observe, until};

use super::{SOON, annotation, until_event};

const KEY: &[u8] = b"0123456789abcdefghijklmnopqrstuv";

/// A service that may dial one listener.
pub(super) fn start() -> (Service, Webhook) {
    let webhook = Webhook::start();
    let environment = vec![("WHEELHOUSE_EGRESS_ALLOW", webhook.address().to_owned())];
    (Service::start_with(Options { environment, ..Options::default() }), webhook)
}

pub(super) fn add(api: &Https, destination: &Value) -> Answer {
    api.send(&Request::new("POST", "/v1/destinations", destination.to_string()))
}

fn status(api: &Https, name: &str) -> Value {
    api.get(format!("/v1/destinations/{name}")).json()["status"].clone()
}

pub(super) fn until_received(webhook: &Webhook, name: &str, what: &str, is_wanted: impl Fn(&Value) -> bool) -> Value {
    until(what, SOON, || {
        let events = webhook.events(name);
        observe(|| format!("{} events, the last: {:?}", events.len(), events.last()));
        events.into_iter().find(&is_wanted)
    })
}

pub(super) fn is_about(event: &Value, object: &str) -> bool {
    event["objectRef"]["name"] == object
}

#[test]
fn a_destination_that_an_owner_removes_first_receives_everything_up_to_its_own_removal() {
    let (service, webhook) = start();
    let tenant = service.tenant("acme");
    let shop = tenant.create_cluster("shop");
    shop.run(&["create", "configmap", "too-early"]).ok();
    // An event that is still on its way may follow the destination's first in the log.
    until_event(&tenant.api(), "/v1/clusters/shop/audit?verb=create&resource=configmaps", "the write is in the log", |event| {
        is_about(event, "too-early")
    });
    let secret = format!("whsec_{}", STANDARD.encode(KEY));
    let settings = merged(webhook.destination("siem"), &json!({"webhook": {"secret": secret, "headers": {"Authorization": "Bearer hunter2"}}}));
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, settings.to_string()).unwrap();
    tenant.run(&["destination", "add", "siem", "-f", file.path().to_str().unwrap()]).ok();
    tenant.run(&["destination", "test", "siem"]).ok();
    assert_eq!(webhook.events("siem").iter().filter(|event| event["verb"] == "test").count(), 2);
    let shown = tenant.run(&["destination", "list", "-o", "json"]).ok() + &service.operator().run(&["get", "destinations", "-A", "-o", "json"]).ok();
    assert!(shown.contains("Healthy") && !shown.contains("hunter2") && !shown.contains(&secret), "{shown}");
    add(&tenant.api(), &webhook.destination("stays")).json();

    shop.run(&["create", "configmap", "before"]).ok();
    tenant.run(&["destination", "remove", "siem"]).ok();
    shop.run(&["create", "configmap", "after"]).ok();
    let before = until_received(&webhook, "siem", "the write before the removal", |event| is_about(event, "before"));
    assert_eq!(annotation(&before, "cluster"), "shop");
    until_received(&webhook, "siem", "the removal", |event| event["requestURI"] == "/v1/destinations/siem" && event["responseStatus"]["code"] == 204);

    // Its last events have not been stored when the cluster goes.
    shop.run(&["create", "configmap", "last"]).ok();
    tenant.run(&["cluster", "delete", "shop", "--yes"]).ok();
    until_received(&webhook, "stays", "the last write of a deleted cluster", |event| is_about(event, "last"));
    assert!(!webhook.events("siem").iter().any(|event| ["too-early", "after", "last"].iter().any(|name| is_about(event, name))));
    for request in webhook.requests("siem") {
        let signed = format!("{}.{}.{}", request.headers["webhook-id"], request.headers["webhook-timestamp"], request.body);
        let signature = STANDARD.encode(hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, KEY), signed.as_bytes()));
        assert_eq!(request.headers["webhook-signature"], format!("v1,{signature}"));
        assert_eq!(request.headers["authorization"], "Bearer hunter2");
    }
}

#[test]
fn a_destination_that_hangs_or_points_inward_holds_up_only_itself() {
    let (service, webhook) = start();
    let (own, other) = (service.tenant("own"), service.tenant("other"));
    let api = own.api();

    let inward = Webhook::start();
    let refused = add(&api, &inward.destination("inward"));
    assert!(refused.status == 422 && refused.body.contains("is not a public address"), "{refused:?}");
    assert!(inward.requests("inward").is_empty());
    for code in [302, 500] {
        webhook.behave("hostile", Behaviour::Answer(code, "private text".repeat(1000)));
        let refused = add(&api, &webhook.destination("hostile"));
        assert!(refused.status == 422 && refused.body.contains(&format!("status {code}")) && !refused.body.contains("private text"), "{refused:?}");
    }
    assert_eq!(api.get("/v1/destinations").json()["items"], json!([]));

    for name in ["hangs", "fails", "works"] {
        add(&api, &webhook.destination(name)).json();
    }
    add(&api, &json!({"name": "rejects", "otlp": {"url": webhook.url("rejects"), "ca": webhook.ca()}})).json();
    assert!(webhook.requests("rejects")[0].json()["resourceLogs"][0]["scopeLogs"][0]["logRecords"][0]["body"]["stringValue"].is_string());
    add(&other.api(), &webhook.destination("neighbour")).json();
    webhook.behave("hangs", Behaviour::Hang);
    webhook.behave("fails", Behaviour::Answer(503, String::new()));
    webhook.behave("rejects", Behaviour::Answer(400, String::new()));
    let is_new_key = |event: &Value| event["requestURI"] == "/v1/api-keys" && event["responseStatus"]["code"] == 201;
    for tenant in [&own, &other] {
        tenant.run(&["api-key", "create"]).ok();
    }
    for name in ["works", "neighbour"] {
        until_received(&webhook, name, "the new key", is_new_key);
    }
    let logs = |name| webhook.events(name).iter().map(|event| annotation(event, "log").to_owned()).collect::<BTreeSet<_>>();
    assert_eq!(logs("works").intersection(&logs("neighbour")).collect::<Vec<_>>(), ["test"], "each account receives only its own log");
    let failing = until("the failure is shown", SOON, || Some(status(&api, "fails")).filter(|status| status["state"] == "Failing"));
    assert!(failing["error"].as_str().unwrap().contains("status 503"), "{failing}");
    assert_eq!(status(&api, "works")["state"], "Healthy");

    let mended = merged(webhook.destination("fails"), &json!({"webhook": {"url": webhook.url("mended")}}));
    api.send(&Request::new("PUT", "/v1/destinations/fails", mended.to_string())).json();
    until_received(&webhook, "mended", "the backlog", is_new_key);
    until_event(&api, "/v1/audit", "a Gap for the rejected records", |event| annotation(event, "destination") == "rejects");
    until_received(&webhook, "works", "the notification", |event| annotation(event, "notification") == "DestinationFailing");
}

#[test]
#[ignore = "restarts the service"]
fn a_restarted_service_delivers_what_an_idle_cluster_has_pending() {
    let (mut service, webhook) = start();
    let tenant = service.tenant("acme");
    let shop = tenant.create_cluster("shop");
    add(&tenant.api(), &webhook.destination("siem")).json();
    webhook.behave("siem", Behaviour::Answer(503, String::new()));
    shop.run(&["create", "configmap", "pending"]).ok();
    until_event(&tenant.api(), "/v1/clusters/shop/audit", "the write is stored", |event| is_about(event, "pending"));
    service.stop();
    webhook.behave("siem", Behaviour::Accept);
    service.up();
    until_received(&webhook, "siem", "the pending write", |event| is_about(event, "pending"));
}

#[test]
#[ignore = "runs Terraform ten times"]
fn terraform_manages_a_destination_and_notices_a_change_outside() {
    let (service, webhook) = start();
    let tenant = service.tenant("acme");
    let terraform = Terraform::of(&tenant);
    let example = fs::read_to_string("../terraform/provider/examples/resources/wheelhouse_destination/resource.tf").unwrap();
    let local = example.replace(r#""https://siem.example.com/kubernetes""#, &format!("{:?}, ca = {:?}", webhook.url("siem"), webhook.ca()));
    assert!(!local.contains("example.com"), "the service would dial another host: {local}");
    terraform.configure(&local);
    terraform.apply().ok();
    terraform.settled();
    let elsewhere = merged(webhook.destination("siem"), &json!({"webhook": {"url": webhook.url("elsewhere")}}));
    tenant.api().send(&Request::new("PUT", "/v1/destinations/siem", elsewhere.to_string())).json();
    assert!(terraform.apply().ok().contains("0 added, 1 changed, 0 destroyed"));
    fs::remove_file(terraform.folder().join("terraform.tfstate")).unwrap();
    terraform.run(&["import", "wheelhouse_destination.siem", "siem"]).ok();
    assert!(terraform.apply().ok().contains("0 added, 1 changed, 0 destroyed"));
    terraform.settled();
    terraform.configure("");
    terraform.apply().ok();
    assert_eq!(tenant.api().get("/v1/destinations").json()["items"], json!([]));
}

pub(super) struct Moto {
    _server: Spawned,
    pub url: String,
}

impl Moto {
    pub fn start() -> Option<Self> {
        let (program, port) = (wheelhouse_test_support::installed("moto", &[])?, free_port());
        let mut command = Command::new(program);
        command.args(["-H", "127.0.0.1", "-p", &port.to_string()]).env("AWS_EC2_METADATA_DISABLED", "true");
        let moto =
            Self { _server: Spawned(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()), url: format!("http://127.0.0.1:{port}") };
        until("moto listens", SOON, || TcpStream::connect(("127.0.0.1", port)).ok());
        Some(moto)
    }

    fn curl(&self, method: &str, path: &str) -> Command {
        let mut curl = Command::new("curl");
        curl.args(["-sSf", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "id:key", "-X", method]);
        curl.arg(format!("{}{path}", self.url));
        curl
    }

    pub fn send(&self, method: &str, path: &str) -> String {
        Ran::of(self.curl(method, path)).ok()
    }

    /// The lines of a compressed object of the bucket `audit`.
    fn events(&self, key: &str) -> Vec<Value> {
        let file = tempfile::NamedTempFile::new().unwrap();
        Ran::of(self.curl("GET", &format!("/audit/{key}")).arg("-o").arg(file.path())).ok();
        let lines = Ran::of(Command::new("gzip").arg("-dc").stdin(fs::File::open(&file).unwrap())).ok();
        lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }
}

#[test]
#[ignore = "starts moto"]
fn a_bucket_receives_objects_that_are_named_by_their_events() {
    let Some(moto) = Moto::start() else { return };
    let environment = vec![("WHEELHOUSE_TENANT_BUCKET_ENDPOINTS", moto.url.clone())];
    let service = Service::start_with(Options { environment, ..Options::default() });
    let api = service.tenant("acme").api();
    let s3 = json!({"url": "s3://audit/acme", "region": "us-east-1", "endpoint": moto.url, "accessKeyID": "id", "secretAccessKey": "key"});
    let destination = json!({"name": "vault", "s3": s3});
    let not_allowed = merged(destination.clone(), &json!({"s3": {"endpoint": format!("{}/other", moto.url)}}));
    for (destination, cause) in [(&not_allowed, "has not allowed this endpoint"), (&destination, "the bucket does not exist")] {
        let refused = add(&api, destination);
        assert!(refused.status == 422 && refused.body.contains(cause), "{refused:?}");
    }
    moto.send("PUT", "/audit");
    add(&api, &destination).json();
    api.send(&Request::new("POST", "/v1/api-keys", "")).json();
    let key = until("an object of the account's log", SOON, || {
        let listing = moto.send("GET", "/audit");
        let mut keys = listing.split("<Key>").skip(1).filter_map(|rest| rest.split('<').next());
        keys.find(|key| !key.starts_with("acme/test/")).map(str::to_owned)
    });
    let events = moto.events(&key);
    let (first, last) = (&events[0], &events[events.len() - 1]);
    let day = first["stageTimestamp"].as_str().unwrap()[..10].replace('-', "/");
    let (log, from, to) = (annotation(first, "log"), annotation(first, "sequence"), annotation(last, "sequence"));
    assert_eq!(key, format!("acme/{log}/{day}/{from:0>12}-{to:0>12}.jsonl.gz"));
}
