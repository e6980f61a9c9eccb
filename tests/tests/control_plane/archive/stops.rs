//! Clusters that stop while the bucket is away, and a bucket or a recovery key that changes while they are stopped.

use std::path::Path;
use std::process::Command;

use serde_json::Value;
use wheelhouse_base::{Clock, SystemClock, rfc3339};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Machine, Ran, Service, Tenant, binary, until};

use crate::archive::{SOON, burn, during_outage, get, object, set, until_archived, until_ready};

#[test]
fn stopped_clusters_keep_their_last_writes_and_stay_recoverable() {
    // A new cluster's first revisions must precede its first upload.
    let mut service = Service::start_with_default_timers();
    let tenant = service.tenant("acme");
    suspension_and_deletion_wait_for_the_bucket(&service, &tenant);
    suspended_cluster_is_missed_and_archived_again(&mut service);
    new_recovery_key_opens_stopped_clusters_and_the_old_one_nothing(&mut service);
}

#[test]
fn recovery_key_that_one_host_replaces_holds_on_hosts_with_the_old_flags() {
    let service = Service::start();
    let tenant = service.tenant("acme");
    let [_shop, _blog] = ["shop", "blog"].map(|name| tenant.create_cluster(name));
    tenant.run(&["cluster", "delete", "blog", "--yes", "--wait"]).ok();
    until_archived(&service);
    let mut machine = Machine::join(&service, "host-d");
    until("the host has run with the service's settings", SOON, || {
        let saved: Value = serde_json::from_slice(&std::fs::read(machine.data().join("service.json")).ok()?).ok()?;
        saved["agreed"].is_object().then_some(())
    });
    machine.stop();
    let public_key = service.host_tool(&["recovery-key", "--out", &service.data().join("new.key").display().to_string()]);
    machine.set("WHEELHOUSE_RECOVERY_PUBLIC_KEY", &public_key);
    machine.run();
    let until_only_the_new_key_opens = |clusters: usize| {
        until("the new key opens every file", SOON, || {
            Some(check_archive(&service, "new.key"))
                .filter(|ran| ran.out.matches(": ok, ").count() == clusters && !ran.err.contains("another recovery key"))
        })
    };
    until_only_the_new_key_opens(3);

    let is_offered = || Some(tenant.run(&["cluster", "list", "--deleted"])).filter(|ran| ran.code == 0).map(|ran| ran.out.contains("blog"));
    assert_eq!(is_offered(), Some(true));
    HOSTS.iter().for_each(|host| service.kill_host(host));
    std::fs::rename(service.data().join("archive/wheelhouse"), service.data().join("lost")).unwrap();
    until_only_the_new_key_opens(2);
    until("a deleted cluster without an archive is not offered", SOON, || (is_offered() == Some(false)).then_some(()));
}

#[test]
fn hosts_that_return_to_a_copy_archive_again_and_a_recovery_keeps_the_profile() {
    let mut service = Service::start();
    let tenant = service.tenant("acme");
    let shop = tenant.create_cluster("shop");
    let (data, aside) = (service.data(), tempfile::tempdir().unwrap());
    let copy_hosts =
        |from: &Path, to: &Path| assert!(Command::new("cp").arg("-a").args(HOSTS.map(|host| from.join(host))).arg(to).status().unwrap().success());
    service.stop();
    copy_hosts(&data, aside.path());
    service.up();
    until("the deletion is accepted", SOON, || (tenant.run(&["cluster", "delete", "shop", "--yes", "--wait"]).code == 0).then_some(()));
    tenant.run(&["cluster", "undelete", "shop", "--wait"]).ok();
    until_archived(&service);
    service.stop();
    HOSTS.iter().for_each(|host| std::fs::remove_dir_all(data.join(host)).unwrap());
    copy_hosts(aside.path(), &data);
    service.up();
    set(&shop, "returned", "yes");
    until_archived(&service);

    burn(&mut service);
    std::fs::remove_dir_all(data.join("api")).unwrap();
    let config = "wheelhouse/config.json";
    let operator = data.parent().unwrap().join("operator");
    std::fs::copy(tenant.config().join(config), operator.join(config)).unwrap();
    service.up_with(&["--recover"]);
    std::fs::copy(operator.join(config), tenant.config().join(config)).unwrap();
    assert!(tenant.run(&["cluster", "list", "-o", "name"]).ok().contains("shop"));
    until_ready(&service, "shop");
    assert_eq!(get(&shop, "returned").as_deref(), Some("yes"));
}

fn archived(service: &Service, name: &str) -> Value {
    let cluster = object(service, name);
    cluster["status"]["conditions"].as_array().into_iter().flatten().find(|condition| condition["type"] == "Archived").cloned().unwrap_or_default()
}

fn check_archive(service: &Service, key: &str) -> Ran {
    let mut command = Command::new(binary("wheelhouse-host"));
    Ran::of(command.arg("check-archive").arg(service.data().join("archive")).arg("--key").arg(service.data().join(key)))
}

fn suspension_and_deletion_wait_for_the_bucket(service: &Service, tenant: &Tenant) {
    let (shop, blog) = (tenant.create_cluster("shop"), tenant.create_cluster("blog"));
    let refused = tenant.run(&["cluster", "restore", "shop", "--at", "10", "--yes"]);
    assert!(refused.code != 0 && refused.err.contains("cannot restore 10"), "an age without its unit: {refused:?}");
    let idle = during_outage(service, || {
        [&shop, &blog].iter().for_each(|kubectl| set(kubectl, "acknowledged", "yes"));
        tenant.run(&["cluster", "suspend", "shop"]).ok();
        tenant.run(&["cluster", "delete", "blog", "--yes"]).ok();
        tenant.run(&["cluster", "create", "copy", "--from", "shop"]).ok();
        for name in ["shop", "blog"] {
            let is_waiting = || archived(service, name)["message"].as_str()?.starts_with("waiting to archive the last changes").then_some(());
            until("the cluster names what it waits for", SOON, is_waiting);
        }
        let lag = format!("wheelhouse_archive_lag_seconds{{cluster={}}} ", object(service, "shop")["status"]["clusterID"]);
        let is_lagging = |host: &&str| service.metrics(host).lines().any(|line| line.starts_with(&lag) && !line.ends_with(" 0"));
        until("the leader reports a lag, which must go when it stops", SOON, || HOSTS.iter().any(is_lagging).then_some(()));
        let is_counted =
            |host: &&str| service.metrics(host).lines().any(|line| line.starts_with("wheelhouse_clusters_not_archived ") && !line.ends_with(" 0"));
        until("the alert's metric counts them", SOON, || HOSTS.iter().any(is_counted).then_some(()));
        rfc3339(SystemClock.now())
    });
    until("the deleted cluster is gone", SOON, || (object(service, "blog").is_null() && archived(service, "shop")["status"] == "True").then_some(()));
    tenant.run(&["cluster", "undelete", "blog", "--wait"]).ok();
    until_ready(service, "copy");
    assert_eq!([get(&blog, "acknowledged"), get(&tenant.kubectl("copy"), "acknowledged")], [Some("yes".to_owned()), Some("yes".to_owned())]);
    until_archived(service);
    let exported = tenant.run(&["cluster", "export", "blog", "--at", &idle, "-n", "default", "configmaps"]).ok();
    assert!(exported.contains("name: acknowledged"), "a time after the last change before a deletion: {exported}");
}

fn suspended_cluster_is_missed_and_archived_again(service: &mut Service) {
    let id = object(service, "shop")["status"]["clusterID"].as_str().unwrap().to_owned();
    until("the archive is whole", SOON, || (check_archive(service, "recovery.key").code == 0).then_some(()));
    let root = service.data().join("archive/wheelhouse");
    ["keys", "cluster"].iter().for_each(|folder| std::fs::remove_dir_all(root.join("1").join(folder).join(&id)).unwrap());
    let checked = check_archive(service, "recovery.key");
    assert!(checked.code != 0 && checked.out.contains(&format!("{id}: FAILED")), "{checked:?}");

    std::fs::rename(root, service.data().join("lost")).unwrap();
    until("every cluster is archived again", SOON, || (check_archive(service, "recovery.key").out.matches(": ok, ").count() == 4).then_some(()));
}

fn new_recovery_key_opens_stopped_clusters_and_the_old_one_nothing(service: &mut Service) {
    let key = service.data().join("new.key").display().to_string();
    service.host_tool(&["recovery-key", "--out", &key]);
    until("the suspended cluster has stopped", SOON, || (archived(service, "shop")["reason"] == "Complete").then_some(()));
    service.stop();
    service.up_with(&["--recovery-key", &key]);
    until("the new key opens every file", SOON, || {
        Some(check_archive(service, "new.key")).filter(|ran| ran.code == 0 && !ran.err.contains("warning"))
    });
    assert!(check_archive(service, "recovery.key").err.contains("does not open with this recovery key"));
}
