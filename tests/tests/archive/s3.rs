//! The archive in an S3 bucket, against moto on loopback.

use std::net::TcpListener;
use std::process::{Child, Command, Stdio};

use serde_json::json;
use wheelhouse_tests::{Kubectl, Options, Ran, Service, binary, until};

use crate::archive::{SOON, burn, create, get, object, set, until_archived, until_ready};

struct Moto(Child);

impl Drop for Moto {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn service_is_recovered_from_s3_and_a_tenant_reads_its_own_copy() {
    let Some(program) = wheelhouse_test_support::installed("moto", &[]) else { return };
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port().to_string();
    let mut moto = Command::new(program);
    let _moto = Moto(moto.args(["-H", "127.0.0.1", "-p", &port]).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
    let endpoint = format!("http://127.0.0.1:{port}");
    until("moto has the bucket", SOON, || {
        let put =
            Command::new("curl").args(["--disable", "--silent", "--fail", "--noproxy", "*", "-X", "PUT", &format!("{endpoint}/backups")]).output();
        put.unwrap().status.success().then_some(())
    });

    // With a key in the environment, the client asks no metadata service.
    let settings = [
        ("WHEELHOUSE_ARCHIVE", "s3://backups/some/prefix"),
        ("AWS_ENDPOINT", &endpoint),
        ("AWS_ALLOW_HTTP", "true"),
        ("AWS_REGION", "us-east-1"),
        ("AWS_ACCESS_KEY_ID", "test"),
        ("AWS_SECRET_ACCESS_KEY", "test"),
        ("WHEELHOUSE_TENANT_BUCKET_ENDPOINTS", &endpoint),
        ("NO_PROXY", "127.0.0.1"),
    ];
    let mut service =
        Service::start_with(Options { environment: settings.map(|(name, value)| (name, value.to_owned())).into(), ..Options::default() });
    let shop = create(&service.tenant("acme"), "shop");
    set(&shop, "kept", "in S3");
    copy_in_own_bucket_becomes_an_etcd_snapshot(&service, &shop, &endpoint);
    until_archived(&service);
    burn(&mut service);
    assert!(!service.data().join("archive").exists());

    service.up_with(&["--recover"]);
    until_ready(&service, "shop");
    assert_eq!(get(&shop, "kept").as_deref(), Some("in S3"));
}

fn copy_in_own_bucket_becomes_an_etcd_snapshot(service: &Service, shop: &Kubectl, endpoint: &str) {
    let path = |name: &str| service.data().join(name).display().to_string();
    let public_key = service.host_tool(&["recovery-key", "--out", &path("tenant.key")]);
    let order = |endpoint: &str| {
        let data = json!({"url": "s3://backups/tenant", "region": "us-east-1", "endpoint": endpoint, "accessKeyID": "a", "secretAccessKey": "b",
            "recoveryPublicKey": public_key});
        shop.apply(&json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "wheelhouse-backup-bucket", "namespace": "kube-system"}, "stringData": data}));
    };
    order(&format!("{endpoint}/other"));
    until("the endpoint is refused", SOON, || object(service, "shop").to_string().contains("has not allowed this endpoint").then_some(()));
    order(endpoint);

    let export = |location: &str| {
        let mut command = Command::new(binary("wheelhouse-host"));
        command.envs([("AWS_ENDPOINT", endpoint), ("AWS_ALLOW_HTTP", "true"), ("AWS_ACCESS_KEY_ID", "a"), ("AWS_SECRET_ACCESS_KEY", "b")]);
        command.env("NO_PROXY", "127.0.0.1").args(["export-archive", location, "--key", &path("tenant.key"), "--out", &path("shop.db")]);
        Ran::of_output(command.output().unwrap())
    };
    assert!(export("s3://backups/some/prefix").err.contains("does not open with this recovery key"));
    until("the copy can be exported", SOON, || (export("s3://backups/tenant").code == 0).then_some(()));
    let snapshot = String::from_utf8_lossy(&std::fs::read(path("shop.db")).unwrap()).into_owned();
    assert!(snapshot.contains("/registry/configmaps/default/kept") && snapshot.contains("in S3"));
}
