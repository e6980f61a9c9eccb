//! A disk that fills up during a restore.

use std::fs::{self, File};
use std::io::Read;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;
use wheelhouse_base::{Clock, SystemClock, rfc3339};
use wheelhouse_tests::{Options, Request, Service, until};

use crate::disks::hosts::{SOON, until_all_replicas_serve};
use crate::disks::mount::Mount;

const DISK_MIB: u64 = 2048;
const OBJECTS: usize = 300;
const CONFIG_MAPS: &str = "/api/v1/namespaces/default/configmaps";

/// Below the tests' reserve of 64 MiB.
const LEFT_MIB: u64 = 48;

#[test]
#[ignore = "writes 300 MB twice; `make soak ARGS=restore` runs it"]
fn restore_waits_for_room_and_then_finishes() {
    let Some(disk) = Mount::small(DISK_MIB) else { return };
    let mut service = Service::stopped(Options::default());
    std::os::unix::fs::symlink(disk.path(), service.data().join("host-b")).unwrap();
    service.up();
    let tenant = service.tenant("first");
    tenant.run(&["cluster", "create", "demo", "--wait=3m"]).ok();
    let kubectl = tenant.kubectl("demo");
    until_all_replicas_serve(&service, 2);
    // Beyond its CPU limit, the cluster would give way to every other test.
    let operator = service.operator();
    let namespace =
        operator.run(&["get", "clusters", "-A", "--field-selector=metadata.name=demo", "-o=jsonpath={.items[0].metadata.namespace}"]).ok();
    operator.run(&["patch", "cluster", "demo", "-n", &namespace, "--type=merge", "-p", r#"{"spec":{"limits":{"cpuMillicores":4000}}}"#]).ok();

    let mut random = vec![0; 700_000];
    File::open("/dev/urandom").unwrap().read_exact(&mut random).unwrap();
    let (value, https) = (STANDARD.encode(random), kubectl.https());
    let without_echo = https.adding_header("Accept: application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1");
    for number in 0..OBJECTS {
        let object = format!(r#"{{"metadata":{{"name":"large-{number}"}},"data":{{"value":"{value}"}}}}"#);
        assert_eq!(without_echo.send(&Request::new("POST", CONFIG_MAPS, object)).status, 201);
    }
    let count = || kubectl.run(&["get", "configmaps", "--no-headers"]).out.matches("large-").count();
    assert_eq!(count(), OBJECTS);
    let full = rfc3339(SystemClock.now());
    kubectl.run(&["delete", "--disable-compression", "--raw", CONFIG_MAPS]).ok();

    assert_eq!(tenant.api().post("/v1/clusters/demo/restore", json!({"at": full})).status, 202);
    until("the cluster is frozen", SOON, || (https.get("/api/v1/namespaces/default").status == 503).then_some(()));
    let filler = disk.path().join("filler");
    // The restore takes space between the two calls.
    until("the disk is filled", SOON, || {
        let (file, space) = (File::create(&filler).unwrap(), rustix::fs::statvfs(disk.path()).unwrap());
        rustix::fs::fallocate(file, rustix::fs::FallocateFlags::empty(), 0, space.f_bavail * space.f_frsize - (LEFT_MIB << 20)).ok()
    });
    let restore = || tenant.api().get("/v1/clusters/demo").json()["restore"].clone();
    let delayed = until("the disk is full", SOON, || {
        Some(restore()).filter(|restore| restore["phase"] != "Running" || restore.to_string().contains("disk space"))
    });
    // If the full host exits, the other two finish without it.
    assert!(delayed["phase"] != "Failed" && [0, OBJECTS].contains(&count()), "no client may see half a restore: {delayed}");

    fs::remove_file(filler).unwrap();
    until("the restore finishes", SOON, || (restore()["phase"] == "Succeeded").then_some(()));
    until("every object is back", SOON, || (count() == OBJECTS).then_some(()));
}
