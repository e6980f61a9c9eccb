//! The decisions, in a service that exists only as objects and whose clock the tests move.

mod site;
mod year;

use serde_json::json;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_tenant_types::consent::Consent;
use wheelhouse_tenant_types::{TaskName, TaskState};

use self::site::{DAY, HOUR, Site, at, key};
use super::{Write, expiry};

const START: &str = "2027-01-04T00:00:00Z";
const WINDOW: &str = "daily 02:00-06:00 UTC";

fn expiring() -> Site {
    let mut site = Site::new(at(START));
    site.add_cluster("pr", "v1.36", &json!({"expiresAt": "2027-01-04T02:00:00Z"}));
    site
}

/// Whether each of these seconds after the expiry deletes the cluster, for one leader.
fn deletes<const N: usize>(site: &Site, seconds: [i64; N]) -> [bool; N] {
    let mut due = None;
    let now = |second| Timestamp::from_secs(at(START) + 2 * HOUR + second);
    seconds.map(|second| matches!(expiry::decide(&site.view, &key("pr"), now(second), &mut due).write, Some(Write::Delete)))
}

#[test]
fn cluster_goes_on_time_and_survives_a_clock_that_is_a_year_ahead_for_less_than_an_hour() {
    const YEAR: i64 = 365 * DAY;
    assert_eq!(deletes(&expiring(), [-1, 0]), [false, true]);
    assert_eq!(deletes(&expiring(), [-HOUR, YEAR, YEAR + HOUR - 1, -10, 0]), [false, false, false, false, true]);
    assert_eq!(deletes(&expiring(), [DAY, DAY + HOUR]), [false, true], "a service that was off catches up");
}

#[test]
fn expiry_waits_for_a_restore_and_never_deletes_a_protected_cluster() {
    for spec in [json!({"restore": {"id": "a", "at": "latest"}}), json!({"deletionProtection": true})] {
        let mut site = expiring();
        site.patch_cluster("pr", json!({"spec": spec}));
        assert_eq!(deletes(&site, [0, 2 * HOUR]), [false; 2], "{spec}");
    }
}

#[test]
fn expiry_gives_up_the_volumes_of_its_own_groups() {
    let mut site = expiring();
    site.add_cluster("shop", "v1.36", &json!({}));
    let step = expiry::decide(&site.view, &key("pr"), Timestamp::from_secs(at(START) + 2 * HOUR), &mut None);
    let [(name, patch)] = &step.groups[..] else { panic!("{step:?}") };
    let consent = Consent::of(&serde_json::from_value::<NodeGroup>(patch.clone()).unwrap());
    assert_eq!((name.as_str(), consent.deletion, consent.expiry), ("pr.workers", true, true));
}

/// Clusters whose agents are outdated, and for which the new one has been offered for long enough.
fn outdated(clusters: usize) -> Site {
    let mut site = Site::new(at(START) - 3 * DAY);
    site.release("0.6.0");
    site.run_until(at(START));
    (0..clusters).for_each(|n| site.add_cluster(&format!("c{n}"), "v1.36", &json!({"maintenanceWindow": WINDOW, "autoUpgrade": ["agents"]})));
    site
}

#[test]
fn bad_agent_reaches_one_node_of_one_cluster_until_the_operator_has_looked() {
    let mut site = outdated(40);
    site.bad_versions.insert("0.6.0".into());
    site.run_until(at(START) + 10 * DAY);
    assert_eq!((site.acts.len(), site.trials), (1, 1));
    assert!(site.task("c0", TaskName::Agents).message.contains("until the operator has looked"));
    site.bad_versions.clear();
    site.approve();
    site.run_until(at(START) + 11 * DAY);
    assert!(site.agents().all(|version| version == "0.6.0"));
}

#[test]
fn agent_that_one_host_withdraws_gets_no_further_order() {
    let mut site = outdated(10);
    while site.acts.is_empty() {
        site.run_until(site.now + 60);
    }
    let ordered = site.acts.len();
    site.set_host("host-b", Some("0.5.0"));
    site.run_until(at(START) + 10 * DAY);
    assert!(ordered < 10 && site.acts.len() == ordered, "{:?}", site.acts);
}

#[test]
fn pause_ends_running_orders_and_their_tasks_continue_when_it_is_lifted() {
    for (name, setting) in [(TaskName::Agents, json!({"autoUpgrade": ["agents"]})), (TaskName::Machines, json!({"machineMaxAge": "1d"}))] {
        let mut site = outdated(0);
        site.add_cluster("shop", "v1.36", &json!({"maintenanceWindow": "daily 00:00-24:00 UTC"}));
        site.age_machines("shop", 2 * DAY);
        site.set("shop", &setting);
        while site.acts.is_empty() {
            site.run_until(site.now + 10);
        }
        site.run_until(site.now + 10);
        site.set("shop", &json!({"maintenancePausedUntil": "2028-01-01T00:00:00Z"}));
        site.run_until(site.now + HOUR);
        assert!(site.trials + site.replacements <= 1 && site.task("shop", name).message.contains("paused"), "{:?}", site.task("shop", name));
        site.set("shop", &json!({"maintenancePausedUntil": "none"}));
        site.run_until(site.now + HOUR);
        assert_eq!(site.task("shop", name).state, TaskState::Done);
    }
}

#[test]
fn blocked_upgrade_is_ordered_once_in_each_window_and_a_held_cluster_gets_no_order() {
    let mut site = Site::new(at("2027-06-01T00:00:00Z"));
    for name in ["blocked", "held"] {
        site.add_cluster(name, "v1.35", &json!({"maintenanceWindow": WINDOW, "autoUpgrade": ["version"]}));
    }
    site.patch_cluster("held", json!({"spec": {"held": true}}));
    site.blocked.insert("blocked".into());
    site.run_until(site.now + 3 * DAY);
    assert_eq!(site.acts.iter().map(|act| act.cluster.as_str()).collect::<Vec<_>>(), ["blocked"; 3]);
    assert_eq!(site.task("blocked", TaskName::Version).state, TaskState::Failed);
    assert_eq!(site.task("held", TaskName::Version).message, "the cluster is held");
}
