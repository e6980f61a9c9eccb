//! A host whose file system really runs out of space.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::symlink;

use wheelhouse_tests::{Options, Resume, Service, until};

use crate::disks::hosts::{SOON, until_all_replicas_serve};
use crate::disks::mount::Mount;

/// Room for the reserve of 64 MiB, the ballast and RocksDB's preallocated files.
const DISK_MIB: u64 = 256;

#[test]
fn host_restarts_on_a_full_disk_and_loses_nothing() {
    let Some(disk) = Mount::small(DISK_MIB) else { return };
    let mut service = Service::stopped(Options::default());
    symlink(disk.path(), service.data().join("host-b")).unwrap();
    service.up();
    let tenant = service.tenant("first");
    tenant.run(&["cluster", "create", "demo", "--wait=3m"]).ok();
    let kubectl = tenant.kubectl("demo");
    until_all_replicas_serve(&service, 2);
    for name in ["kept", "deleted"] {
        kubectl.run(&["create", "configmap", name]).ok();
    }
    let run = |arguments: &[&str]| kubectl.run(&[arguments, &["--request-timeout=10s"]].concat());
    let (filler, ballast) = (disk.path().join("filler"), disk.path().join("ballast"));
    assert!(ballast.exists());

    let filled = io::copy(&mut File::open("/dev/zero").unwrap(), &mut File::create(&filler).unwrap());
    assert_eq!(filled.unwrap_err().kind(), ErrorKind::StorageFull);
    // RocksDB could go on for long in the space that it preallocated.
    service.kill_host("host-b");
    until_all_replicas_serve(&service, 2);
    assert!(!ballast.exists());
    until("writes are refused", SOON, || {
        let refused = run(&["annotate", "configmap", "kept", "--overwrite", &format!("at={:?}", std::time::Instant::now())]);
        refused.err.contains("out of disk space").then_some(())
    });
    until("deletes work", SOON, || (run(&["delete", "configmap", "deleted", "--ignore-not-found"]).code == 0).then_some(()));

    fs::remove_file(filler).unwrap();
    until("writes resume", SOON, || (run(&["annotate", "configmap", "kept", "--overwrite", "at=end"]).code == 0).then_some(()));
    // Without host-a, every quorum includes the host that was full.
    let host = service.host("host-a");
    host.signal("STOP").unwrap();
    let resume = Resume(host);
    let names = until("the other two hosts serve", SOON, || Some(run(&["get", "configmaps", "-o", "name"])).filter(|ran| ran.code == 0)).out;
    assert!(names.contains("configmap/kept") && !names.contains("configmap/deleted"), "{names}");
    drop(resume);
}
