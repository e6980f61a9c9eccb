//! Moves the archive as the manual says, and then to an empty location.

use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Service, Tenant, until};

use crate::archive::{SOON, copy_into, now, set, until_archived};

/// The sequence of the event in which the ConfigMap `name` was created.
fn sequence_of(tenant: &Tenant, name: &str) -> u64 {
    until("the log has the write", SOON, || {
        let log = Some(tenant.run(&["cluster", "audit", "shop", "--verb=create", "--resource=configmaps", "-o", "json"]))
            .filter(|ran| ran.code == 0)?
            .json();
        let event = log["items"].as_array()?.iter().find(|event| event["objectRef"]["name"] == name)?;
        event["annotations"]["wheelhouse.dev/sequence"].as_str()?.parse().ok()
    })
}

#[test]
#[ignore = "takes a minute"]
fn copied_archive_keeps_the_past_and_no_move_repeats_a_sequence() {
    let mut service = Service::start();
    let tenant = service.tenant("acme");
    let [shop, _blog] = ["shop", "blog"].map(|name| tenant.create_cluster(name));
    until_archived(&service);
    set(&shop, "first", "yes");
    let moment = now(&shop);
    tenant.run(&["cluster", "delete", "blog", "--yes", "--wait"]).ok();
    let first = sequence_of(&tenant, "first");
    let [old, copy, empty] = ["archive", "copy", "empty"].map(|name| service.data().join(name));

    service.stop();
    copy_into(&old, &copy);
    std::fs::remove_dir_all(old).unwrap();
    service.up_with(&["--archive", copy.to_str().unwrap()]);
    let logs = HOSTS.map(|host| std::fs::read_to_string(service.data().join(format!("logs/{host}.log"))).unwrap());
    assert!(logs.concat().contains("the archive's location has changed"));
    set(&shop, "second", "yes");
    let second = sequence_of(&tenant, "second");
    assert!(sequence_of(&tenant, "first") == first && second > first);
    tenant.run(&["cluster", "undelete", "blog", "--wait"]).ok();
    tenant.run(&["cluster", "create", "past", "--from", &format!("shop@{moment}"), "--wait"]).ok();

    service.stop();
    service.up_with(&["--archive", empty.to_str().unwrap()]);
    set(&shop, "third", "yes");
    assert!(sequence_of(&tenant, "third") > second);
}
