//! The archive and a tenant's own copy in a real S3 server.

// Peer: MinIO (minio-server): It stores the service's backups and a tenant's own copy

use std::process::Command;

use serde_json::json;
use wheelhouse_tests::{Kubectl, Options, Ran, Service, Tenant, binary, holds, until};

use crate::archive::minio::{Minio, PASSWORD, USER};
use crate::archive::{SOON, burn, get, object, set, until_archived, until_ready};

const ARCHIVE: &str = "s3://backups/some/prefix";

#[test]
fn service_is_recovered_from_s3_and_a_tenant_reads_its_own_copy() {
    let Some(minio) = Minio::start() else { return };
    let mut environment = settings(&minio);
    environment.push(("WHEELHOUSE_ARCHIVE", ARCHIVE.to_owned()));
    let mut service = Service::start_with(Options { environment, ..Options::default() });
    let tenant = service.tenant("acme");
    let shop = tenant.create_cluster("shop");
    set(&shop, "kept", "in S3");
    new_service_is_refused_the_bucket(&service, &minio);
    copy_in_own_bucket_becomes_an_etcd_snapshot(&service, &shop, &minio);
    until_archived(&service);
    burn(&mut service);
    assert!(!service.data().join("archive").exists());

    service.up_with(&["--recover"]);
    until_ready(&service, "shop");
    assert_eq!(get(&shop, "kept").as_deref(), Some("in S3"));
    own_copy_has_the_last_write_before_a_deletion(&service, &tenant, &shop, &minio);

    // MinIO accepts an upload without a checksum under Object Lock. Amazon S3 does not.
    for uploads in [minio.uploads("some/prefix/"), minio.uploads("tenant/")] {
        assert!(!uploads.is_empty());
        assert_eq!(uploads.iter().find(|head| !head.contains("\r\nx-amz-checksum-sha256: ")), None);
    }
}

#[test]
fn rehearsal_holds_its_clusters_and_leaves_own_copies_alone() {
    let Some(minio) = Minio::start() else { return };
    let mut real = Service::start_with(Options { environment: settings(&minio), ..Options::default() });
    let shop = real.tenant("acme").create_cluster("shop");
    order_copy(&shop, "s3://backups/tenant", &minio.endpoint, &tenant_key(&real));
    until("the copy has a state", SOON, || minio.uploads("tenant/").iter().any(|head| head.contains("/base/")).then_some(()));
    until_archived(&real);
    real.stop();
    let uploads = minio.uploads("").len();

    let mut rehearsal = Service::stopped(Options { environment: settings(&minio), ..Options::default() });
    let [archive, copy, key] = ["archive", "copy", "recovery.key"].map(|name| path(&real, name));
    let flags = |location| ["--recover", "--rehearse", "--recovery-key", &key, "--archive", location];
    let refused = Ran::of(rehearsal.up_command().args(flags(&archive)));
    assert!(refused.code != 0 && refused.err.contains("rehearse on a copy"), "{refused:?}");
    assert!(Command::new("cp").args(["-a", &archive, &copy]).status().unwrap().success());
    rehearsal.up_with(&flags(&copy));
    until("the copy is reported as paused", SOON, || {
        object(&rehearsal, "shop").to_string().contains("while the recovered cluster is held").then_some(())
    });
    until_ready(&rehearsal, "shop");
    assert_eq!(object(&rehearsal, "shop")["spec"]["held"], true);
    assert!(rehearsal.printed().contains("a rehearsal starts no nodes"), "{}", rehearsal.printed());
    rehearsal.stop();
    assert_eq!(minio.uploads("").len(), uploads);
}

/// Only what the manual names. With a key in the environment, the client asks no metadata service.
fn settings(minio: &Minio) -> Vec<(&'static str, String)> {
    let settings = [
        ("AWS_ENDPOINT", minio.endpoint.as_str()),
        ("AWS_REGION", "us-east-1"),
        ("AWS_ACCESS_KEY_ID", USER),
        ("AWS_SECRET_ACCESS_KEY", PASSWORD),
        ("WHEELHOUSE_TENANT_BUCKET_ENDPOINTS", minio.endpoint.as_str()),
        ("NO_PROXY", "127.0.0.1"),
    ];
    settings.map(|(name, value)| (name, value.to_owned())).into()
}

fn path(service: &Service, name: &str) -> String {
    service.data().join(name).display().to_string()
}

fn tenant_key(service: &Service) -> String {
    service.host_tool(&["recovery-key", "--out", &path(service, "tenant.key")])
}

fn order_copy(shop: &Kubectl, url: &str, endpoint: &str, public_key: &str) {
    let data = json!({"url": url, "region": "us-east-1", "endpoint": endpoint, "accessKeyID": USER, "secretAccessKey": PASSWORD,
        "recoveryPublicKey": public_key});
    let metadata = json!({"name": "wheelhouse-backup-bucket", "namespace": "kube-system"});
    shop.apply(&json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": data}));
}

/// The snapshot as lossy text, or the error.
fn export(service: &Service, minio: &Minio, location: &str) -> Result<String, String> {
    let out = path(service, "shop.db");
    let _ = std::fs::remove_file(&out);
    let mut command = Command::new(binary("wheelhouse-host"));
    command.envs(settings(minio)).args(["export-archive", location, "--key", &path(service, "tenant.key"), "--out", &out]);
    let ran = Ran::of(&mut command);
    if ran.code == 0 { Ok(String::from_utf8_lossy(&std::fs::read(out).unwrap()).into_owned()) } else { Err(ran.err) }
}

fn new_service_is_refused_the_bucket(service: &Service, minio: &Minio) {
    until("the bucket is claimed", SOON, || holds(&object(service, "shop"), "Archived").then_some(()));
    let other = Service::stopped(Options { environment: settings(minio), ..Options::default() });
    for (location, refusal) in [(ARCHIVE, "holds the backups of another service"), ("s3:/backups/other", "is not an archive location")] {
        let ran = Ran::of(other.up_command().args(["--archive", location]));
        assert!(ran.code != 0 && ran.err.contains(refusal), "{ran:?}");
    }
}

fn copy_in_own_bucket_becomes_an_etcd_snapshot(service: &Service, shop: &Kubectl, minio: &Minio) {
    let key = tenant_key(service);
    let until_reported = |cause: &str| until(cause, SOON, || object(service, "shop").to_string().contains(cause).then_some(()));
    order_copy(shop, "s3://backups/tenant", &format!("{}/other", minio.endpoint), &key);
    until_reported("has not allowed this endpoint");
    order_copy(shop, "s3://absent/tenant", &minio.endpoint, &key);
    until_reported("the bucket does not exist");
    order_copy(shop, "s3://backups/tenant", &minio.endpoint, &key);

    assert!(export(service, minio, ARCHIVE).unwrap_err().contains("does not open with this recovery key"));
    let snapshot = until("the copy can be exported", SOON, || export(service, minio, "s3://backups/tenant").ok());
    assert!(snapshot.contains("/registry/configmaps/default/kept") && snapshot.contains("in S3"));
}

fn own_copy_has_the_last_write_before_a_deletion(service: &Service, tenant: &Tenant, shop: &Kubectl, minio: &Minio) {
    set(shop, "last", "just before the deletion");
    tenant.run(&["cluster", "delete", "shop", "--yes", "--wait"]).ok();
    assert!(export(service, minio, "s3://backups/tenant").unwrap().contains("just before the deletion"));
}
