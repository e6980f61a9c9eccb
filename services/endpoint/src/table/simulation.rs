//! The real table, stream encoding and files, with simulated hosts.

use std::cell::Cell;

use parking_lot::RwLock;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use wheelhouse_base::routes::RoutesLine;
use wheelhouse_pki::loopback_address;

use super::*;
use crate::changes::Encoder;
use crate::saved::{FILE, Saver};
use crate::streams::load;

thread_local! {
    /// Replicas that lookups have read.
    pub(super) static READ: Cell<usize> = const { Cell::new(0) };
}

struct Service {
    hosts: Vec<(RoutesLine, Encoder)>,
    table: RwLock<Table>,
    saver: Saver,
    data: tempfile::TempDir,
}

fn known(number: usize) -> KnownHost {
    KnownHost { name: format!("host-{number}").parse().unwrap(), clients: format!("10.0.0.{number}:6444"), peers: format!("10.0.0.{number}:6445") }
}

fn cluster(number: usize) -> ClusterId {
    ClusterId::from_random(number as u64)
}

fn replica(number: usize, id: usize) -> ReplicaRoute {
    ReplicaRoute { cluster: cluster(number), replica: ReplicaId(id as u64), ready: true, leader: id == 1 }
}

fn json(table: &Table) -> String {
    serde_json::to_string(table).unwrap()
}

impl Service {
    /// Each cluster has three replicas, on neighbouring hosts.
    fn new(hosts: usize, clusters: usize) -> Self {
        let routes = |host| {
            let all = (0..clusters).flat_map(|number| (1..=3).map(move |id| (number, id)));
            let replicas = all.filter(|(number, id)| (number + id) % hosts == host).map(|(number, id)| replica(number, id)).collect();
            HostRoutes { host: known(host), incarnation: "1".into(), draining: false, replicas, hosts: (0..hosts).map(known).collect() }
        };
        let lines = (0..hosts).map(|host| (RoutesLine { routes: routes(host), nodes: BTreeMap::new() }, Encoder::default()));
        let data = tempfile::tempdir().unwrap();
        let mut service = Self { hosts: lines.collect(), table: RwLock::default(), saver: Saver::new(data.path().to_owned()), data };
        (0..hosts).for_each(|host| service.connect(host));
        service
    }

    fn connect(&mut self, host: usize) {
        let (now, encoder) = &mut self.hosts[host];
        *encoder = Encoder::default();
        let line: RoutesLine = serde_json::from_slice(&encoder.encode(now.clone()).unwrap()).unwrap();
        self.saver.note(&self.table.write().take_report(&line.routes, &line.nodes).edits);
    }

    /// Returns the bytes on the stream.
    fn change(&mut self, host: usize, change: impl FnOnce(&mut RoutesLine)) -> usize {
        let (now, encoder) = &mut self.hosts[host];
        change(now);
        let line = encoder.encode(now.clone()).unwrap();
        let outcome = self.table.write().take_change(&known(host).name, "1", serde_json::from_slice(&line).unwrap());
        self.saver.note(&outcome.unwrap().edits);
        line.len() + 1
    }

    fn save(&self) -> usize {
        self.saver.save(&self.table).unwrap()
    }

    fn load(&self) -> Table {
        load(self.data.path()).unwrap()
    }
}

fn work_follows_the_change(hosts: usize, clusters: usize) {
    let mut service = Service::new(hosts, clusters);
    let (whole_table, whole_report) = (service.save(), serde_json::to_vec(&service.hosts[0].0).unwrap().len());

    READ.set(0);
    let route = Route { cluster: cluster(clusters / 2), replica: None };
    assert_eq!(service.table.read().candidates(&route, |_| 0, |_| false, 0).len(), 3);
    let lookup = READ.get();
    assert!((3..=3 * 16).contains(&lookup), "a binary search on each of three hosts read {lookup} replicas");
    assert_eq!(service.table.read().cluster_at(loopback_address(&route.cluster).into()), Some(route.cluster));

    let streamed = service.change(0, |line| line.routes.replicas[7].ready = false);
    let written = service.save();
    assert!(streamed < 100 && written < 120, "one replica's change took {streamed} bytes on the stream and {written} on disk");

    let (mut churn_streamed, mut churn_written) = (0, 0);
    for number in clusters..clusters + 100 {
        for id in 1..=3 {
            churn_streamed += service.change((number + id) % hosts, |line| line.routes.replicas.push(replica(number, id)));
        }
        for id in 1..=3 {
            churn_streamed += service.change((number + id) % hosts, |line| drop(line.routes.replicas.pop()));
        }
        churn_written += service.save();
    }
    assert!(churn_streamed < 100 * 400 && churn_written < 100 * 550, "{churn_streamed} and {churn_written} bytes");
    let loaded = service.load();
    assert!(json(&loaded) == json(&service.table.read()));
    assert!((clusters..clusters + 100).all(|number| !loaded.knows(&cluster(number))));
    println!("table: {whole_table} B; report: {whole_report} B; lookup: {lookup} replicas; change: {streamed} B streamed, {written} B written");
    println!("a cluster's creation and deletion: {} B streamed, {} B written", churn_streamed / 100, churn_written / 100);
}

#[test]
fn work_follows_the_change_with_1000_clusters() {
    work_follows_the_change(30, 1000);
}

#[test]
#[ignore = "takes several seconds"]
fn work_follows_the_change_with_100_hosts_and_50000_clusters() {
    work_follows_the_change(100, 50_000);
}

#[test]
fn the_journal_never_outgrows_the_table_and_deleted_clusters_leave_nothing() {
    let mut service = Service::new(3, 10);
    let (table, index) = (service.save(), service.table.read().index.clone());
    for number in 10..200 {
        service.change(0, |line| line.routes.replicas.push(replica(number, 1)));
        service.change(0, |line| drop(line.routes.replicas.pop()));
        service.save();
        let on_disk: u64 = std::fs::read_dir(service.data.path()).unwrap().map(|file| file.unwrap().metadata().unwrap().len()).sum();
        assert!(on_disk <= 2 * table as u64);
    }
    assert_eq!(service.table.read().index, index);
}

#[test]
fn a_journal_counts_up_to_its_damage_and_only_for_its_own_table() {
    let mut service = Service::new(3, 10);
    service.save();
    for number in [10, 11] {
        service.change(0, |line| line.routes.replicas.push(replica(number, 1)));
    }
    service.save();
    let knows = |service: &Service| [0, 10, 11].map(|number| service.load().knows(&cluster(number)));
    assert_eq!(knows(&service), [true, true, true]);

    let journal = service.data.path().join("routes.journal");
    let lines = std::fs::read(&journal).unwrap();
    std::fs::write(&journal, &lines[..lines.len() - 5]).unwrap();
    assert_eq!(knows(&service), [true, true, false]);

    // A journal does not apply to another table.
    std::fs::write(service.data.path().join(FILE), json(&Service::new(3, 5).table.read())).unwrap();
    assert_eq!(knows(&service), [true, false, false]);
}

#[test]
fn only_a_small_table_is_rewritten_for_a_deleted_cluster() {
    let rewrites = |clusters| {
        let service = Service::new(3, clusters);
        let whole = service.save();
        service.saver.drop_deleted();
        service.save() == whole
    };
    assert_eq!([rewrites(10), rewrites(1000)], [true, false]);
}

#[test]
fn a_failed_write_is_followed_by_a_whole_table() {
    let mut service = Service::new(3, 10);
    service.save();
    std::fs::remove_file(service.data.path().join("routes.journal")).unwrap();
    service.change(0, |line| line.routes.draining = true);
    assert!(service.saver.save(&service.table).is_err());
    service.save();
    assert_eq!(json(&service.load()), json(&service.table.read()));
}

#[test]
fn a_table_of_release_0_4_0_opens_and_is_written_alike() {
    let host = r#"{"name":"a","clients":"a:1","peers":"a:2"}"#;
    let replica = r#"{"cluster":"system","replica":1,"ready":true,"leader":true}"#;
    let routes = format!(r#"{{"host":{host},"incarnation":"1","draining":false,"replicas":[{replica}],"hosts":[{host}]}}"#);
    let text = format!(r#"{{"reports":{{"a":{{"routes":{routes},"nodes":{{"system":2000}}}}}},"hosts":{{"a":{host}}}}}"#);
    let table: Table = serde_json::from_str(&text).unwrap();
    assert_eq!(table.nodes(&ClusterId::system()), 2000);
    assert_eq!(serde_json::to_string(&table.stored()).unwrap(), text);
}

#[test]
fn a_deleted_host_leaves_at_the_first_change_after_its_stream_ends() {
    let mut service = Service::new(4, 4);
    service.change(3, |line| line.routes.replicas.push(replica(9, 1)));
    service.save();
    (0..3).for_each(|host| _ = service.change(host, |line| line.routes.hosts.truncate(3)));
    assert!(service.table.read().mentions(&known(3).peers));
    service.table.write().lost(&known(3).name);
    service.change(0, |line| line.routes.draining = true);
    service.save();
    for table in [&service.load(), &service.table.read()] {
        assert!(!table.mentions(&known(3).peers) && !table.knows(&cluster(9)));
    }
    assert!(service.table.write().take_change(&known(3).name, "1", Default::default()).is_none());
    assert!(service.table.write().take_change(&known(0).name, "0", Default::default()).is_none(), "a change of an earlier process");
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn changes_and_the_journal_give_the_table_that_whole_reports_give(steps in prop::collection::vec((0..3usize, 0..7u8, 0..8usize, 1..3usize), 0..60)) {
        let mut service = Service::new(3, 4);
        for (host, action, number, id) in steps {
            let is_other = |other: &ReplicaRoute| crate::changes::key(other) != (&cluster(number), ReplicaId(id as u64));
            service.change(host, |line| match action {
                0..=2 => {
                    line.routes.replicas.retain(is_other);
                    line.routes.replicas.extend((action > 0).then(|| ReplicaRoute { ready: action == 1, ..replica(number, id) }));
                }
                3 => _ = line.nodes.insert(cluster(number), id as u64),
                4 => _ = line.nodes.remove(&cluster(number)),
                _ => line.routes.draining = id == 1,
            });
            if action == 6 {
                service.save();
                service.connect(host);
            }
        }
        service.save();
        let mut whole = Table::default();
        for (line, _) in &service.hosts {
            whole.report_with_nodes(line.routes.clone(), line.nodes.clone());
        }
        for table in [&service.load(), &service.table.read()] {
            prop_assert_eq!(json(table), json(&whole));
            prop_assert_eq!(&table.index, &whole.index);
        }
        for number in 0..8 {
            let reported = service.hosts.iter().flat_map(|(line, _)| &line.routes.replicas).filter(|replica| replica.cluster == cluster(number));
            prop_assert_eq!(service.table.read().replicas(&cluster(number)).count(), reported.count());
        }
    }
}
