//! A rolling upgrade and rollback under load.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::mpsc;

use wheelhouse_tests::{Https, Request, binary};

use super::*;

/// Writes that each mix of builds must acknowledge before the next host restarts.
const WRITES_PER_STEP: usize = 50;

/// Creates ConfigMaps and sends each name, or `None` if it was not acknowledged, until the receiver is dropped.
fn write_until_dropped(api: &Https, results: &mpsc::Sender<Option<String>>) {
    for n in 0..u64::MAX {
        let name = format!("written-{n}");
        let body = serde_json::json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}});
        let created = api.send(&Request::new("POST", "/api/v1/namespaces/default/configmaps", body.to_string())).status == 201;
        if results.send(created.then_some(name)).is_err() {
            return;
        }
    }
}

/// The ConfigMaps as one replica lists them.
fn names_on(api: &Https, replica: u64) -> BTreeSet<String> {
    let api = api.named(&format!("r{replica}.{}", api.server_name));
    let list = until("the replica serves", SOON, || Some(api.get("/api/v1/namespaces/default/configmaps")).filter(|list| list.status == 200));
    list.json()["items"].as_array().into_iter().flatten().filter_map(|item| item["metadata"]["name"].as_str().map(str::to_owned)).collect()
}

#[test]
#[ignore = "needs an older build; run by `make upgrade-test`"]
fn rolling_upgrade_and_rollback_lose_no_write() {
    let old = PathBuf::from(std::env::var_os("WHEELHOUSE_BASE_BIN").expect("WHEELHOUSE_BASE_BIN names the older programs")).join("wheelhouse-host");
    let service = Service::start();
    let tenant = service.tenant("first");
    let demo = World::create(&service, &tenant);
    // An older build would not shrink it again.
    fix_system_size(&service);
    let mut machines = NEW_HOSTS.map(|name| Machine::join(&service, name));
    until("six hosts are ready", SOON, || (demo.ready_hosts() == 6).then_some(()));
    machines.iter_mut().for_each(|machine| machine.restart_with(old.clone()));
    demo.evacuate_first_hosts();

    let api = demo.kubectl.https();
    let (sender, results) = mpsc::channel();
    let writer_api = api.clone();
    let writer = std::thread::spawn(move || write_until_dropped(&writer_api, &sender));
    let mut acknowledged = BTreeSet::from(["kept".to_owned()]);
    for program in [binary("wheelhouse-host"), old] {
        for (machine, name) in machines.iter_mut().zip(NEW_HOSTS) {
            machine.restart_with(program.clone());
            until_metric(&service, name, "wheelhouse_host_replicas ", 2);
            acknowledged.extend(results.try_iter().flatten());
            let wanted = acknowledged.len() + WRITES_PER_STEP;
            until("writes continue", SOON, || {
                acknowledged.extend(results.try_iter().flatten());
                (acknowledged.len() >= wanted).then_some(())
            });
            for replica in 4..=6 {
                assert_eq!(&acknowledged - &names_on(&api, replica), BTreeSet::new(), "missing on replica {replica}");
            }
            println!("{name} runs {}: all replicas have {} acknowledged writes", program.display(), acknowledged.len());
        }
    }
    drop(results);
    writer.join().unwrap();
    assert_eq!(demo.replica_ids(), [4, 5, 6], "no replica was replaced");
}
