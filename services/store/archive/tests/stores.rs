//! The probe and an archive's whole life in other people's object stores, each with its default settings, on loopback.

// Peer: Azurite (azurite): The bucket's probe, and an archive that is written, read and deleted
// Peer: rclone's S3 server (rclone): The bucket's probe, and an archive that is written, read and deleted
// Peer: SeaweedFS (seaweedfs): The bucket's probe, and an archive that is written, read and deleted

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic")]

use std::fs::File;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command};

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tempfile::TempDir;
use wheelhouse_archive::{Archive, Bucket, Feature, RecoveryKey, Selection};
use wheelhouse_base::{Clock, ClusterId, Moment, SystemClock};
use wheelhouse_mvcc::{Snapshot, Txn};
use wheelhouse_store::{MemoryStore, Store};
use wheelhouse_test_support::installed;

const USER: &str = "wheelhouse";
const PASSWORD: &str = "only-for-tests";

#[tokio::test]
async fn seaweedfs_lacks_nothing_until_versioning_is_turned_on() {
    let Some(program) = installed("seaweedfs", &[]) else { return };
    let (folder, ports) = (tempfile::tempdir().unwrap(), free_ports::<8>());
    let mut weed = Command::new(program);
    weed.args(["server", "-s3", "-dir=.", "-ip=127.0.0.1", "-master.telemetry=false", "-s3.port.iceberg=0"]);
    // Without peers, the master skips its election. It still holds the first upload for 15 s, for volume servers to join.
    weed.args(["-master.peers=none", "-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"]);
    let flags = ["s3", "master", "volume", "filer"].into_iter().flat_map(|part| [format!("-{part}.port"), format!("-{part}.port.grpc")]);
    weed.args(flags.zip(ports).map(|(flag, port)| format!("{flag}={port}")));
    weed.envs([("AWS_ACCESS_KEY_ID", USER), ("AWS_SECRET_ACCESS_KEY", PASSWORD)]);
    let server = Server::start(weed, folder, ports[0]);
    let bucket = server.s3_bucket();
    assert_eq!(bucket.probe().await.unwrap(), []);
    round_trip(&bucket).await;

    server.put_s3("backups?versioning=", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
    assert_eq!(bucket.probe().await.unwrap(), [Feature::Erasure]);
}

#[tokio::test]
async fn rclone_lacks_only_conditional_writes() {
    let Some(program) = installed("rclone", &[]) else { return };
    let (folder, [port]) = (tempfile::tempdir().unwrap(), free_ports());
    std::fs::create_dir(folder.path().join("data")).unwrap();
    let mut rclone = Command::new(program);
    rclone.args(["serve", "s3", "data", "--addr", &format!("127.0.0.1:{port}"), "--auth-key", &format!("{USER},{PASSWORD}")]);
    let server = Server::start(rclone, folder, port);
    let bucket = server.s3_bucket();
    assert_eq!(bucket.probe().await.unwrap(), [Feature::ConditionalCreate]);
    round_trip(&bucket).await;
}

#[tokio::test]
async fn azurite_lacks_nothing() {
    let Some((node, modules)) = installed("nodejs", &[]).zip(installed("azurite", &[])) else { return };
    let (folder, [port], key) = (tempfile::tempdir().unwrap(), free_ports(), STANDARD.encode(PASSWORD));
    let mut azurite = Command::new(Path::new(&node).join("node"));
    azurite.arg(Path::new(&modules).join(".bin/azurite-blob")).args([
        "--disableTelemetry",
        "--blobHost",
        "127.0.0.1",
        "--blobPort",
        &port.to_string(),
    ]);
    azurite.env("AZURITE_ACCOUNTS", format!("{USER}:{key}"));
    let server = Server::start(azurite, folder, port);

    // Shared Key signs eleven standard headers, which are all empty here. The account is named twice, because it is also in the path.
    let version = "x-ms-version:2023-11-03";
    let signed = format!("PUT{}{version}\n/{USER}/{USER}/backups\nrestype:container", "\n".repeat(12));
    let signature = STANDARD.encode(hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, PASSWORD.as_bytes()), signed.as_bytes()));
    server.put(&format!("{USER}/backups?restype=container"), &["-H", version, "-H", &format!("Authorization: SharedKey {USER}:{signature}")]);

    let endpoint = format!("{}/{USER}", server.endpoint);
    let account = [("AZURE_STORAGE_ACCOUNT_NAME", USER), ("AZURE_STORAGE_ACCOUNT_KEY", &key)];
    let bucket = open("az://backups/prefix", &[account, [("AZURE_STORAGE_ENDPOINT", &endpoint), ("AZURE_ALLOW_HTTP", "true")]].concat());
    assert_eq!(bucket.probe().await.unwrap(), []);
    round_trip(&bucket).await;
}

/// Stores a cluster's keys and a state of two parts, reads both back, and purges the cluster.
async fn round_trip(bucket: &Bucket) {
    let (cluster, key, now, store) = (ClusterId::from_random(1), RecoveryKey::generate(), SystemClock.now(), MemoryStore::default());
    for number in 0..5 {
        let txn = Txn::default().put(format!("large/{number}"), vec![number; 1 << 20]);
        store.commit(wheelhouse_mvcc::Command::Txn { txn, fence: None }).await.unwrap();
    }
    let archive = Archive::new(bucket.clone(), cluster.clone(), &[[7; 32]]);
    bucket.claim("service").await.unwrap();
    bucket.escrow(&cluster, key.public(), b"keys", now).await.unwrap();
    archive.save(&store.snapshot(), now).await.unwrap();

    assert!(bucket.confirms(now).await.unwrap());
    assert_eq!(*bucket.open_escrow(&cluster, &key).await.unwrap().secrets[0], b"keys");
    let records = |state: &Snapshot| state.range(b"", None).map(|record| (record.key.clone(), record.value.clone())).collect::<Vec<_>>();
    assert!(records(&archive.recall(Moment::Latest, &Selection::default()).await.unwrap().state) == records(&store.snapshot()));

    bucket.purge(&cluster).await.unwrap();
    assert_eq!((bucket.has_keys(&cluster).await.unwrap(), bucket.archived_bytes(&cluster).await.unwrap()), (false, 0));
}

fn open(location: &str, variables: &[(&str, &str)]) -> Bucket {
    Bucket::open_with(location, variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()).unwrap()
}

fn free_ports<const N: usize>() -> [u16; N] {
    [(); N].map(|()| TcpListener::bind("127.0.0.1:0").unwrap()).map(|listener| listener.local_addr().unwrap().port())
}

struct Server {
    endpoint: String,
    process: Child,
    folder: TempDir,
}

impl Server {
    fn start(mut command: Command, folder: TempDir, port: u16) -> Self {
        let log = File::create(folder.path().join("log")).unwrap();
        command.current_dir(folder.path()).env("HOME", folder.path()).stdout(log.try_clone().unwrap()).stderr(log);
        Self { endpoint: format!("http://127.0.0.1:{port}"), process: command.spawn().unwrap(), folder }
    }

    fn s3_bucket(&self) -> Bucket {
        self.put_s3("backups", "");
        open("s3://backups/prefix", &[("AWS_ENDPOINT", &self.endpoint), ("AWS_ACCESS_KEY_ID", USER), ("AWS_SECRET_ACCESS_KEY", PASSWORD)])
    }

    fn put_s3(&self, path: &str, body: &str) {
        let (user, unsigned) = (format!("{USER}:{PASSWORD}"), "x-amz-content-sha256: UNSIGNED-PAYLOAD");
        self.put(path, &["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", &user, "-H", unsigned, "-H", "Content-Type: text/xml", "--data", body]);
    }

    /// Waits until the server listens.
    fn put(&self, path: &str, arguments: &[&str]) {
        let mut curl = Command::new("curl");
        curl.args(["--disable", "--silent", "--show-error", "--fail-with-body", "--noproxy", "*", "-X", "PUT"]);
        curl.args(["--retry-connrefused", "--retry", "120", "--retry-delay", "1"]).arg(format!("{}/{path}", self.endpoint));
        let output = curl.args(arguments).output().unwrap();
        assert!(output.status.success(), "{output:?}\n{}", std::fs::read_to_string(self.folder.path().join("log")).unwrap());
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
