//! The service under test, and the model of its clusters.
//!
//! `wheelhouse up` runs the first three hosts, which are cordoned. Tenants' replicas run on further machines, which the test can stop and erase.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::File;
use std::process::Command;
use std::time::Duration;

use serde_json::Value;
use tokio::runtime::Runtime;
use wheelhouse_base::{Point, Span, Timestamp};
use wheelhouse_schema::Minor;
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::sickness::{Link, Storage};
use wheelhouse_tests::trail::{Acknowledged, Trail};
use wheelhouse_tests::{Machine, Options, Ran, Service, Tenant, binary, observe, until};

use super::delivered::Losses;
use super::history::{Bounds, History, Names};
use super::load::{self, Writer};
use super::minors::Minors;
use super::stopped::Stopped;

/// Every operation ends within this time once the failures are healed.
pub const LIMIT: Duration = Duration::from_secs(120);

const MACHINES: [&str; 5] = ["host-d", "host-e", "host-f", "host-g", "host-h"];

/// A hold lasts for this many attempts of the busiest writer: about a second, or ten if all attempts time out.
const HOLD_ATTEMPTS: usize = 10;

pub struct World {
    /// Those that serve. There is always one.
    pub clusters: Vec<Cluster>,
    pub stopped: Vec<(Stopped, Cluster)>,
    /// The folder that is the bucket.
    pub archive: String,
    /// Before the service, so that they are dropped first.
    pub machines: BTreeMap<&'static str, Machine>,
    pub service: Service,
    pub tenants: [Tenant; 2],
    pub runtime: Runtime,
    /// Clusters that were ever created.
    pub created: usize,
    /// Maintenance windows that were ever set.
    pub windows: u64,
    /// When the last failure ended.
    pub healed: Timestamp,
    /// From when to when a host's clock was wrong.
    pub wrong_clocks: Vec<(Timestamp, Timestamp)>,
    /// Requests to the bucket hang until it is closed.
    pub hanging_bucket: Option<File>,
    /// The machine whose memory is capped.
    pub capped: Option<&'static str>,
    /// They stay after a healing, because the host still uses them.
    pub storage: Option<Storage>,
    pub link: Option<Link>,
    /// The destination of both tenants.
    pub trail: RefCell<Trail>,
    pub losses: Losses,
}

pub struct Cluster {
    pub name: String,
    pub tenant: usize,
    pub kubeconfig: String,
    pub history: History,
    pub minors: Minors,
    /// The fields of the tenant API's cluster that steps have set.
    pub settings: BTreeMap<&'static str, Value>,
    pub writer: Option<Writer>,
    /// The requests that must reach the webhook, also those that a restore has undone.
    pub acknowledged: Vec<Acknowledged>,
}

impl World {
    pub fn start() -> Self {
        let trail = Trail::start();
        // The node of `Maintain` sends no heartbeats.
        let timers = [("WHEELHOUSE_HEARTBEAT_SECONDS", "2".to_owned()), ("WHEELHOUSE_NODE_GRACE_SECONDS", "3600".to_owned())];
        let environment = timers.into_iter().chain([trail.allowance()]).collect();
        // Failures must meet changes and events that are not uploaded yet.
        let service = Service::start_with(Options { environment, default_timers: true, ..Options::default() });
        let tenants = ["first", "second"].map(|name| service.tenant(name));
        tenants.iter().for_each(|tenant| trail.subscribe(&tenant.api()));
        let mut world = Self {
            clusters: Vec::new(),
            stopped: Vec::new(),
            archive: service.data().join("archive").display().to_string(),
            machines: BTreeMap::new(),
            service,
            tenants,
            runtime: Runtime::new().unwrap(),
            created: 0,
            windows: 0,
            healed: Timestamp::default(),
            wrong_clocks: Vec::new(),
            hanging_bucket: None,
            capped: None,
            storage: None,
            link: None,
            trail: RefCell::new(trail),
            losses: Losses::default(),
        };
        world.add_first_machines();
        for tenant in 0..2 {
            let name = world.new_name();
            world.until_done(tenant, &["cluster", "create", &name]);
            world.adopt(tenant, name, &Bounds::default(), Minor::FOR_NEW_CLUSTERS);
        }
        world
    }

    pub fn add_first_machines(&mut self) {
        self.ensure_machines(3);
        HOSTS.iter().for_each(|host| self.operator_until_done(&["host", "cordon", host]));
    }

    pub fn ensure_machines(&mut self, count: usize) {
        while let Some(name) = self.free_machine().filter(|_| self.machines.len() < count) {
            self.machines.insert(name, Machine::join_without_flags(&self.service, name));
        }
    }

    pub fn free_machine(&self) -> Option<&'static str> {
        MACHINES.into_iter().find(|name| !self.machines.contains_key(name))
    }

    pub fn machine_name(&self, pick: usize) -> &'static str {
        self.machines.keys().nth(pick % self.machines.len()).unwrap()
    }

    pub fn machine(&mut self, name: &str) -> &mut Machine {
        self.machines.get_mut(name).unwrap()
    }

    pub fn new_name(&mut self) -> String {
        self.created += 1;
        format!("c{}", self.created)
    }

    /// Waits for a new cluster, checks its first state, and adds it to the model.
    pub fn adopt(&mut self, tenant: usize, name: String, expected: &Bounds, minor: Minor) {
        self.until_done(tenant, &["cluster", "get", &name, "--wait=20s"]);
        let kubeconfig = self.until_done(tenant, &["cluster", "kubeconfig", &name]);
        let (history, minors) = (History::default(), Minors::new(minor));
        self.clusters.push(Cluster { name, tenant, kubeconfig, history, minors, settings: BTreeMap::new(), writer: None, acknowledged: Vec::new() });
        self.begin_epoch(self.clusters.len() - 1, expected);
    }

    pub fn begin_epoch(&mut self, index: usize, expected: &Bounds) {
        let (point, found) = self.read(index);
        let cluster = &mut self.clusters[index];
        expected.check(&found).unwrap_or_else(|wrong| panic!("{} is not in the state that was asked for: {wrong}", cluster.name));
        cluster.history.begin(point, &found);
    }

    pub fn read(&self, index: usize) -> (Point, Names) {
        let cluster = &self.clusters[index];
        let attempt = || load::read(&self.runtime, &cluster.kubeconfig).inspect_err(|error| observe(|| error.clone())).ok();
        until(&format!("{} answers", cluster.name), LIMIT, attempt)
    }

    pub fn spans(&self, index: usize) -> Vec<Span> {
        let cluster = &self.clusters[index];
        let mut status: Value = serde_json::from_str(&self.until_done(cluster.tenant, &["cluster", "backups", &cluster.name, "-o", "json"])).unwrap();
        serde_json::from_value(status["spans"].take()).unwrap_or_default()
    }

    pub fn start_writers(&mut self, except: Option<usize>) {
        for (_, cluster) in self.clusters.iter_mut().enumerate().filter(|(index, _)| Some(*index) != except) {
            cluster.writer = Some(Writer::start(&self.runtime, &cluster.kubeconfig, cluster.history.reads().last().unwrap().revision));
        }
    }

    pub fn stop_writer(&mut self, index: usize) {
        let cluster = &mut self.clusters[index];
        if let Some(writer) = cluster.writer.take() {
            let (writes, acknowledged) = writer.stop(&self.runtime);
            cluster.history.extend(writes);
            cluster.acknowledged.extend(acknowledged);
        }
    }

    pub fn stop_writers(&mut self) {
        (0..self.clusters.len()).for_each(|index| self.stop_writer(index));
    }

    /// Lets the writers work under the present conditions.
    pub fn hold(&self) {
        let writers: Vec<_> = self.clusters.iter().filter_map(|cluster| cluster.writer.as_ref()).map(|writer| (writer, writer.attempts())).collect();
        let has_worked = |(writer, before): &(&Writer, usize)| writer.attempts() >= before + HOLD_ATTEMPTS;
        until("the writers have worked", LIMIT, || (writers.is_empty() || writers.iter().any(has_worked)).then_some(()));
    }

    /// Repeats a tenant's command until it succeeds, and returns its output.
    pub fn until_done(&self, tenant: usize, args: &[&str]) -> String {
        until(&format!("{args:?} succeeds"), LIMIT, || Some(self.tenants[tenant].run(args)).filter(|ran| ran.code == 0)).out
    }

    pub fn operator(&self, args: &[&str]) -> Ran {
        Ran::of(self.operator_command(args))
    }

    pub fn operator_command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(binary("wheelhouse"));
        command.args(args).env("WHEELHOUSE_SYSTEM_KUBECONFIG", self.service.operator().path());
        command
    }

    pub fn operator_until_done(&self, args: &[&str]) {
        until(&format!("{args:?} succeeds"), LIMIT, || (self.operator(args).code == 0).then_some(()));
    }

    /// All objects of a kind in the system cluster.
    pub fn system_objects(&self, plural: &str) -> Vec<Value> {
        let path = format!("/apis/fleet.wheelhouse.dev/{}/{plural}", wheelhouse_kinds::fleet::VERSION);
        let mut list = until(&format!("the {plural} are listed"), LIMIT, || {
            let kubeconfig = wheelhouse_client::kubeconfig::read(self.service.operator().path()).unwrap();
            load::get(&self.runtime, &kubeconfig, &path).inspect_err(|error| observe(|| error.clone())).ok()
        });
        std::mem::take(list["items"].as_array_mut().unwrap())
    }

    /// Waits until the system cluster's object of a cluster, or null, passes `is_wanted`.
    pub fn until_cluster(&self, name: &str, what: &str, is_wanted: impl Fn(&Value) -> bool) -> Value {
        until(&format!("{name} {what}"), LIMIT, || {
            let found = self.system_objects("clusters").into_iter().find(|cluster| cluster["metadata"]["name"] == name).unwrap_or_default();
            observe(|| found["status"].to_string());
            Some(found).filter(&is_wanted)
        })
    }

    /// How often a host has logged `text`.
    pub fn logged(&self, host: &str, text: &str) -> usize {
        std::fs::read_to_string(self.path(&format!("logs/{host}.log"))).unwrap().matches(text).count()
    }

    pub fn path(&self, name: &str) -> String {
        self.service.data().join(name).display().to_string()
    }
}

/// Runs one of the system's programs.
pub fn run(program: &str, args: &[&str]) {
    Ran::of(Command::new(program).args(args)).ok();
}
