//! A cluster whose uploads wait for five minutes, which is longer than any step here may take.

use wheelhouse_base::{Clock, SystemClock, rfc3339};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Service, holds, until};

use crate::archive::{SOON, get, object, set, until_archived, until_ready};

/// The values of a cluster's gauge on all hosts.
fn gauges(service: &Service, name: &str, cluster: &str) -> Vec<f64> {
    let series = format!("{name}{{cluster={}}} ", object(service, cluster)["status"]["clusterID"]);
    HOSTS.iter().filter_map(|host| service.metrics(host).lines().find_map(|line| line.strip_prefix(&series)?.parse().ok())).collect()
}

#[test]
fn an_undo_a_clone_and_a_restore_reach_what_still_waits_for_its_upload() {
    let service = Service::start();
    let tenant = service.tenant("acme");
    let shop = tenant.create_cluster("shop");
    let namespace = object(&service, "shop")["metadata"]["namespace"].as_str().unwrap().to_owned();
    let annotate = |wait: &str| {
        let setting = format!("settings.fleet.wheelhouse.dev/uploadWait={wait}");
        service.operator().run(&["annotate", "cluster", "shop", "-n", &namespace, "--overwrite", &setting])
    };
    assert!(annotate("6m").err.contains("must be from 1s to 5m, or none"));
    assert!(annotate("60").err.contains("must be a duration such as 90s, 5m, 8h or 30d, or none"));
    assert_ne!(tenant.run(&["cluster", "settings", "shop", "uploadWait=1s"]).code, 0);
    set(&shop, "kept", "1");
    until_archived(&service);
    annotate("5m").ok();
    for name in ["wheelhouse_archive_wait_seconds", "wheelhouse_audit_wait_seconds"] {
        until("every replica has the setting", SOON, || (gauges(&service, name, "shop") == [300.0; 3]).then_some(()));
    }

    shop.run(&["delete", "configmap", "kept"]).ok();
    let undo = until("the audit log offers the undo", SOON, || {
        let shown = tenant.run(&["cluster", "audit", "shop", "--verb", "delete", "--resource", "configmaps", "--clients"]);
        Some(format!("{}{}", shown.out, shown.err).lines().find_map(|line| line.trim().strip_prefix("wheelhouse "))?.to_owned())
    });
    tenant.run(&undo.split(' ').collect::<Vec<_>>()).ok();
    assert_eq!(get(&shop, "kept").as_deref(), Some("1"));

    set(&shop, "kept", "2");
    // Longer than the hosts' flags allow.
    until("the change waits", SOON, || gauges(&service, "wheelhouse_archive_lag_seconds", "shop").iter().any(|lag| *lag > 2.0).then_some(()));
    assert!(holds(&object(&service, "shop"), "Archived"));
    let then = rfc3339(SystemClock.now());
    tenant.run(&["cluster", "create", "copy", "--from", "shop", "--wait"]).ok();
    until_ready(&service, "copy");
    assert_eq!(get(&tenant.kubectl("copy"), "kept").as_deref(), Some("2"));
    assert_eq!(gauges(&service, "wheelhouse_archive_wait_seconds", "copy")[0], 1.0, "a clone has the service's wait");

    set(&shop, "kept", "3");
    tenant.run(&["cluster", "restore", "shop", "--at", &then, "--yes", "--wait"]).ok();
    assert_eq!(get(&shop, "kept").as_deref(), Some("2"));
}

#[test]
fn a_replica_that_has_restarted_asks_for_the_upload_of_a_time_that_it_does_not_know() {
    let mut service = Service::stopped(wheelhouse_tests::Options::default());
    service.set_environment(vec![("WHEELHOUSE_ARCHIVE_UPLOAD_SECONDS", "300".to_owned())]);
    service.up();
    let tenant = service.tenant("acme");
    let shop = tenant.create_cluster("shop");
    until("the first upload is done", SOON, || holds(&object(&service, "shop"), "Archived").then_some(()));
    set(&shop, "kept", "then");
    let lags = until("the change waits", SOON, || {
        Some(gauges(&service, "wheelhouse_archive_lag_seconds", "shop")).filter(|lags| lags.iter().any(|lag| *lag > 1.0))
    });
    let then = rfc3339(SystemClock.now());
    until("a second has passed", SOON, || (rfc3339(SystemClock.now())[..19] != then[..19]).then_some(()));
    set(&shop, "kept", "later");
    for (host, _) in HOSTS.iter().zip(lags).filter(|(_, lag)| *lag == 0.0) {
        service.kill_host(host);
        until("the follower has returned", SOON, || (gauges(&service, "wheelhouse_archive_wait_seconds", "shop") == [300.0; 3]).then_some(()));
        until_ready(&service, "shop");
    }
    // The endpoint takes the replicas in turn.
    for _ in HOSTS {
        let exported = tenant.run(&["cluster", "export", "shop", "--at", &then, "-n", "default", "configmaps"]).ok();
        assert!(exported.contains("value: then"), "{exported}");
    }
    assert_eq!(gauges(&service, "wheelhouse_archive_lag_seconds", "shop"), [0.0; 3], "no restarted replica has answered");
}
