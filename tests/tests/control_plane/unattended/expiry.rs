//! Clusters that delete themselves.

use std::collections::BTreeMap;
use std::process::Command;

use serde_json::{Value, json};
use wheelhouse_base::{Clock, Moment, SystemClock, Timestamp};
use wheelhouse_kinds::fleet::cluster::DEFAULT_VERSION;
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::unattended::{expire_in, operator};
use wheelhouse_tests::{Machine, Options, Ran, Request, Service, Tenant, binary, clock, holds, observe, until};

use super::{SOON, author_of_act, until_notified};

fn time(text: &Value) -> Option<Timestamp> {
    match text.as_str()?.parse() {
        Ok(Moment::Time(at)) => Some(at),
        _ => None,
    }
}

/// The minutes until the cluster expires.
fn minutes_left(tenant: &Tenant, cluster: &str) -> Option<u64> {
    let expires = time(&tenant.run(&["cluster", "get", cluster, "-o", "json"]).json()["expiresAt"])?;
    Some((expires.since(SystemClock.now()).as_secs() + 30) / 60)
}

/// Runs the manual's script as a job that never cleans up.
fn run_recipe(service: &Service, key: &str) -> Ran {
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/tenant/expiry.md")).unwrap();
    let script = page.split_once("```sh\n# ci.sh").and_then(|(_, rest)| rest.split_once("```")).expect("the page has the recipe").0;
    let (job, folder) = (service.visitor("job"), tempfile::tempdir().unwrap());
    let path = format!("{}:{}", binary("wheelhouse").parent().unwrap().display(), std::env::var("PATH").unwrap());
    let mut shell = Command::new("sh");
    shell.arg("-c").arg(format!("#{script}")).current_dir(folder.path()).env("HOME", folder.path()).env("XDG_CONFIG_HOME", job.config());
    Ran::of(shell.envs([("PATH", path.as_str()), ("CI_KEY", key), ("PULL_REQUEST", "412")]).env_remove("KUBECONFIG"))
}

#[test]
fn cluster_of_a_killed_job_is_announced_deleted_in_its_authors_name_and_can_be_undeleted() {
    let service = Service::start();
    let owner = service.tenant("first");
    owner.run(&["cluster", "create", "golden", "--set", "cloneTargets=pr-*", "--wait"]).ok();
    let key = owner.run(&["api-key", "create", "--role=admin", "--cluster=pr-*", "--max-cluster-ttl=8h", "-o", "json"]).json();
    assert_eq!(key["maxClusterTTLSeconds"], 8 * 3600);
    let job = owner.with_key(key["key"].as_str().unwrap());

    let golden = owner.kubectl("golden");
    golden.run(&["create", "cronjob", "invoices", "--image=busybox", "--schedule=0 0 1 1 *"]).ok();
    let source = || (golden.object(&["cronjob", "invoices"]), owner.json("cluster get golden")["generation"].take());
    let before = source();
    let ran = run_recipe(&service, key["key"].as_str().unwrap());
    assert!(ran.out.contains("Cloned from: golden") && ran.out.contains("cronjob/default/invoices stays suspended"), "{ran:?}");
    assert_eq!(source(), before);
    assert!(ran.code == 0 && ran.err.contains("It is then deleted with all the volumes"), "{ran:?}");
    assert_eq!(["golden", "pr-412"].map(|name| minutes_left(&owner, name)), [None, Some(120)]);
    run_recipe(&service, key["key"].as_str().unwrap()).ok();
    job.run(&["cluster", "extend", "pr-412", "--ttl=1m"]).ok();
    let expires = time(&owner.api().get("/v1/clusters/pr-412").json()["expiresAt"]).unwrap();
    assert!(owner.run(&["cluster", "list"]).ok().contains("EXPIRES IN"));
    let unchanged = owner.api().post("/v1/clusters/pr-412/upgrade", json!({"to": DEFAULT_VERSION})).json();
    assert_eq!(time(&unchanged["cluster"]["expiresAt"]), Some(expires));

    limits_hold(&owner, &job);
    extension_wins_and_a_clone_inherits_nothing(&service, &owner);

    until_notified(&owner, "ClusterExpiring");
    let deleted = until("the cluster can be undeleted", SOON, || {
        let list = owner.api().get("/v1/deleted-clusters").json();
        list["items"].as_array()?.iter().find(|deleted| deleted["name"] == "pr-412").cloned()
    });
    assert!(time(&deleted["deletedAt"]).unwrap() >= expires, "{deleted}");
    assert_eq!(author_of_act(&owner, "automatic, for expiresAt"), format!("key:{}", key["id"].as_str().unwrap()));
    owner.run(&["cluster", "undelete", "pr-412", "--wait"]).ok();
    assert_eq!(["pr-412", "kept"].map(|name| minutes_left(&owner, name).is_some()), [false, true]);

    let import = owner.api().with_bearer(key["key"].as_str().unwrap()).send(&Request::new("POST", "/v1/imports", r#"{"name": "pr-import"}"#)).json();
    assert_eq!(import["cluster"]["expiresAt"], owner.api().get("/v1/clusters/pr-import").json()["expiresAt"]);
    assert_eq!(minutes_left(&owner, "pr-import"), Some(8 * 60));
}

fn limits_hold(owner: &Tenant, job: &Tenant) {
    job.run(&["cluster", "create", "pr-1", "--ttl=9h"]).assert_refused("at most 8h");
    job.run(&["cluster", "create", "pr-1", "--ttl=none"]).assert_refused("at most 8h");
    job.run(&["cluster", "create", "pr-1", "--deletion-protection"]).assert_refused("must have a time to live");
    owner.run(&["cluster", "create", "pr-1", "--deletion-protection", "--ttl=1h"]).assert_refused("--ttl none");
    job.run(&["cluster", "extend", "pr-412", "--ttl=none"]).assert_refused("at most 8h");
    owner.run(&["cluster", "protect", "pr-412"]).assert_refused("exclude each other");
    owner.run(&["cluster", "settings", "golden", "expiresAt=2020-01-01"]).assert_refused("1 minute to 30 days");
    assert_eq!(owner.api().post("/v1/clusters", json!({"name": "a", "ttlSeconds": u64::MAX})).status, 422);

    let created = |tenant: &Tenant, flags: &[&str]| {
        tenant.run(&[&["cluster", "create", "pr-1"], flags].concat()).ok();
        let left = minutes_left(tenant, "pr-1");
        owner.run(&["cluster", "unprotect", "pr-1"]).ok();
        tenant.run(&["cluster", "delete", "pr-1", "--yes", "--wait"]).ok();
        left
    };
    assert_eq!(created(job, &[]), Some(8 * 60));
    owner.run(&["account", "settings", "--default-cluster-ttl=3h"]).ok();
    assert_eq!([created(job, &[]), created(owner, &["--ttl=none"]), created(owner, &["--deletion-protection"])], [Some(180), None, None]);
    owner.run(&["account", "settings", "--default-cluster-ttl=none"]).ok();
}

fn extension_wins_and_a_clone_inherits_nothing(service: &Service, owner: &Tenant) {
    owner.run(&["cluster", "create", "kept", "--set=maintenanceWindow=Sat 02:00-06:00 UTC", "--wait"]).ok();
    expire_in(service, owner, "kept", 15);
    owner.run(&["cluster", "extend", "kept", "--ttl=1h"]).ok();
    owner.run(&["cluster", "create", "copy", "--from=kept"]).ok();
    let settings = owner.run(&["cluster", "settings", "copy", "-o", "json"]).json();
    assert_eq!([&settings["expiresAt"], &settings["maintenanceWindow"]], ["none"; 2]);
}

#[test]
fn leader_whose_clock_jumps_a_year_ahead_expires_no_cluster_key_or_backup() {
    let service = Service::start();
    let (tenant, system) = (service.tenant("first"), service.operator());
    let file = service.data().join("clock");
    clock::set(&file, "+0");
    let mut machine = Machine::enrolled(&service, "host-d");
    clock::environment(&file).into_iter().for_each(|(name, value)| machine.set(name, &value));
    machine.run();
    tenant.run(&["cluster", "create", "pr", "--ttl=2h", "--wait"]).ok();
    let key = tenant.with_key(tenant.run(&["api-key", "create", "--ttl=2h"]).ok().trim());
    until("host-c is empty", SOON, || (operator(&service, &["host", "evacuate", "host-c", "--wait=20s"]).code == 0).then_some(()));
    let oldest_backup = || {
        let answer = Some(tenant.api().get("/v1/clusters/pr/backup")).filter(|answer| answer.status == 200)?;
        time(&answer.json()["spans"][0]["from"]["time"])
    };
    let before = until("the cluster has a backup", SOON, oldest_backup);
    let leaders = || system.run(&["get", "clusters", "-A", "-o", "jsonpath={.items[*].status.leader}"]).out;
    until("host-d leads the system cluster", SOON, || {
        ask_leaders_to_yield(&service, "host-d");
        leaders().ends_with("host-d").then_some(())
    });

    clock::set(&file, "+365d");
    until("host-d has lost its leaderships", SOON, || Some(leaders()).filter(|hosts| hosts.contains(' ') && !hosts.contains("host-d")));
    let is_ready = || holds(&system.object(&["host", "host-d"]), "Ready");
    until("host-d is not ready", SOON, || (!is_ready()).then_some(()));
    clock::set(&file, "+0");
    until("host-d is ready again", SOON, || is_ready().then_some(()));

    assert_eq!(key.run(&["cluster", "get", "pr", "--wait", "-o", "json"]).json()["state"], "Ready");
    assert_eq!(until("the backups are listed", SOON, oldest_backup), before);
    machine.stop();
}

fn ask_leaders_to_yield(service: &Service, host: &str) {
    let replicas = service.operator().object(&["controlplanereplicas", "-A"]);
    let all = || replicas["items"].as_array().into_iter().flatten();
    for leader in all().filter(|replica| replica["status"]["role"] == "Leader" && replica["spec"]["host"] != host) {
        let Some(next) = all().find(|it| it["spec"]["host"] == host && it["spec"]["clusterID"] == leader["spec"]["clusterID"]) else { continue };
        let order = format!("fleet.wheelhouse.dev/transfer-leadership={}", json!([leader["status"]["term"], next["spec"]["replicaID"]]));
        service.operator().run(&["annotate", "cpr", leader["metadata"]["name"].as_str().unwrap(), "-n", "wheelhouse-system", "--overwrite", &order]);
    }
}

#[test]
#[ignore = "three minutes; run by `make soak ARGS=unattended`"]
fn hundred_clusters_expire_and_none_early_across_the_death_of_the_leader() {
    const CLUSTERS: usize = 100;
    let service = Service::start_with(Options { environment: vec![("WHEELHOUSE_SIGNUPS_PER_HOUR", "100".into())], ..Options::default() });
    let tenants: Vec<Tenant> = (0..CLUSTERS / 5).map(|number| service.tenant(&format!("t{number}"))).collect();
    let each = || (0..CLUSTERS).map(|number| (&tenants[number / 5], format!("c{number}")));
    each().for_each(|(tenant, name)| drop(tenant.run(&["cluster", "create", &name, "--ttl=1h", "--wait"]).ok()));
    let extend = |(tenant, name): (&Tenant, String)| {
        (name.clone(), time(&tenant.run(&["cluster", "extend", &name, "--ttl=1m", "-o", "json"]).json()["expiresAt"]).unwrap())
    };
    let expiries: BTreeMap<String, Timestamp> = each().map(extend).collect();

    let leader = service.operator().object(&["cluster", "system", "-n", "wheelhouse-system"])["status"]["leader"].as_str().unwrap().to_owned();
    let mut sorted: Vec<Timestamp> = expiries.values().copied().collect();
    sorted.sort();
    until("half of them are due", SOON, || (SystemClock.now() >= sorted[CLUSTERS / 2]).then_some(()));
    service.kill_host(HOSTS.into_iter().find(|host| *host == leader).unwrap());

    until("only the system cluster is left", 2 * SOON, || {
        let names = service.operator().run(&["get", "clusters", "-A", "-o", "name"]).out;
        (names.lines().count() == 1).then_some(())
    });
    // The offer to undelete has the time at which the deletion was done. That bounds its start, if the leader died before it logged the response.
    let deleted = until("all of them are deleted", SOON, || {
        let lists = tenants.iter().map(|tenant| tenant.api().get("/v1/deleted-clusters").json());
        let deleted: Vec<Value> = lists.flat_map(|list| list["items"].as_array().cloned().unwrap_or_default()).collect();
        observe(|| format!("{} are deleted", deleted.len()));
        (deleted.len() == CLUSTERS).then_some(deleted)
    });
    let logs = tenants.iter().flat_map(|tenant| tenant.api().get("/v1/audit?limit=1000").json()["items"].as_array().cloned().unwrap_or_default());
    let events: Vec<Value> = logs.filter(|event| event["annotations"].to_string().contains("the time to live ended")).collect();
    let (mut starts, mut ends) = (BTreeMap::<i64, usize>::new(), BTreeMap::<i64, usize>::new());
    for cluster in &deleted {
        let delay = |at: &Value| time(at).unwrap().as_secs() - expiries[cluster["name"].as_str().unwrap()].as_secs();
        let own: Vec<&Value> = events.iter().filter(|event| event["objectRef"]["name"] == cluster["name"]).collect();
        assert!(!own.is_empty() && own.iter().all(|event| delay(&event["stageTimestamp"]) >= 0), "{cluster}: {own:?}");
        let accepted = own.iter().find(|event| event["responseStatus"]["code"] == 202);
        *starts.entry(delay(accepted.map_or(&cluster["deletedAt"], |event| &event["stageTimestamp"]))).or_default() += 1;
        *ends.entry(delay(&cluster["deletedAt"])).or_default() += 1;
    }
    eprintln!("clusters by the seconds from their expiry to the start of their deletion: {starts:?}, and to its end: {ends:?}");
}
