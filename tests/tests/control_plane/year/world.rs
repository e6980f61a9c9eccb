//! The service under test. It takes the steps of one fifth while its tenants work.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::runtime::Runtime;
use tokio::task::JoinSet;
use wheelhouse_tests::sickness::{Link, Storage, StorageFault};
use wheelhouse_tests::{Machine, Options, Process, Ran, Service, binary, holds, until};

use super::LIMIT;
use super::alerts::Alerts;
use super::blame::Episode;
use super::caller::{Caller, now};
use super::growth::{Fifth, Levels};
use super::plan::{FIFTHS, Fault, HOSTS, Size, Step};
use super::standing::{BURST_PAUSE, BURST_WRITERS, BUSY_PAUSE, Standing};
use super::tenants::Tenants;

const SAMPLE_PAUSE: Duration = Duration::from_secs(10);

/// Fields are dropped in this order: the tenants stop and the faults heal before the service stops.
pub struct World {
    work: JoinSet<()>,
    pub runtime: Runtime,
    pub storage: Storage,
    link: Link,
    pub alerts: Option<Alerts>,
    /// The host that has joined for this fifth, and its name.
    pub visitor: Option<(String, Machine)>,
    /// The bytes that those which have left had written.
    pub written_by_visitors: u64,
    _linked: Machine,
    pub service: Service,
    /// Those that run from the start to the end.
    pub processes: Vec<Process>,
    pub system: Caller,
    pub tenants: Arc<Tenants>,
    standing: Vec<Arc<Standing>>,
    pub episodes: Vec<Episode>,
    /// Of this fifth.
    samples: Vec<Levels>,
    size: Size,
}

impl World {
    pub fn start(size: Size, prometheus: Option<&Path>) -> Self {
        let mut service = Service::stopped(Options { default_timers: size.is_full, ..Options::default() });
        let storage = Storage::new(&service.data().join("archive"));
        service.set_environment(vec![
            storage.environment(),
            ("WHEELHOUSE_TEST_RETENTION_SECONDS", size.retention.as_secs().to_string()),
            ("WHEELHOUSE_SIGNUPS_PER_HOUR", (10 * size.accounts).to_string()),
            ("WHEELHOUSE_HEARTBEAT_SECONDS", if size.is_full { "10" } else { "2" }.to_owned()),
            // A host whose disk hangs for a fault's full length loses its replicas.
            ("WHEELHOUSE_GONE_SECONDS", "40".to_owned()),
        ]);
        service.up();
        // A host that joins earlier finds no backup, and takes no replicas until it has looked again.
        until("the system cluster is archived", LIMIT, || {
            holds(&service.operator().object(&["cluster", "system", "-n", "wheelhouse-system"]), "Archived").then_some(())
        });
        let mut linked = Machine::enrolled(&service, HOSTS[3]);
        let link = Link::of(&linked);
        linked.run();
        until_ready(&service, HOSTS[3]);

        let (runtime, tenants) = (Runtime::new().unwrap(), Arc::new(Tenants::of(&service, size.is_full)));
        let standing = runtime.block_on(tenants.create_standing(size.large));
        Self {
            work: JoinSet::new(),
            runtime,
            storage,
            link,
            alerts: prometheus.map(|program| Alerts::start(program, &service, &size)),
            visitor: None,
            written_by_visitors: 0,
            processes: service.processes().into_iter().chain([linked.process()]).collect(),
            _linked: linked,
            system: Caller::new("system", &wheelhouse_client::kubeconfig::read(service.operator().path()).unwrap(), &tenants.failures),
            service,
            tenants,
            standing,
            episodes: Vec::new(),
            samples: Vec::new(),
            size,
        }
    }

    /// `number` counts from 0.
    pub fn run_fifth(&mut self, number: usize, steps: &[Step]) -> Fifth {
        let (started, before) = (now(), self.totals());
        let (accounts, clusters, length) = (self.size.accounts / FIFTHS, self.size.clusters / FIFTHS, self.size.fifth());
        self.work.spawn_on(Arc::clone(&self.tenants).churn(number * accounts..(number + 1) * accounts, clusters, length), self.runtime.handle());
        for cluster in &self.standing {
            self.work.spawn_on(Arc::clone(cluster).keep_busy(length, BUSY_PAUSE), self.runtime.handle());
        }
        let pause = SAMPLE_PAUSE.min(length / 20);
        for step in steps {
            eprintln!("{:.0}: fifth {}: {step:?}", now(), number + 1);
            match *step {
                // The last letter of a name selects the ports.
                Step::Join => self.join(format!("host-{number}-e")),
                Step::Fault { fault, host, lasts } => self.suffer(fault, host, lasts),
                Step::Rest(lasts) => self.pass(lasts),
                Step::Leave => {
                    // On a slow machine too, the host serves for most of the fifth, and leaves while clusters are being created.
                    while self.tenants.created() < number * clusters + clusters * 9 / 10 {
                        self.pass(pause);
                    }
                    self.leave();
                }
            }
        }
        while !self.work.is_empty() {
            self.pass(pause);
        }
        self.samples.push(until("the system cluster answers", LIMIT, || self.levels()));
        let after = self.totals();
        let costs = std::array::from_fn(|index| (after[index] - before[index]) / clusters as f64);
        Fifth { samples: std::mem::take(&mut self.samples), costs, seconds: now() - started }
    }

    /// Lets the tenants work, and takes samples meanwhile.
    pub fn pass(&mut self, time: Duration) {
        let end = Instant::now() + time;
        while let Some(left) = end.checked_duration_since(Instant::now()) {
            std::thread::park_timeout(left.min(SAMPLE_PAUSE));
            // A short run would otherwise spend its time on samples.
            if left >= SAMPLE_PAUSE.min(self.size.fifth() / 10) {
                self.samples.extend(self.levels());
            }
            while let Some(ended) = self.work.try_join_next() {
                ended.expect("the tenants' work succeeds");
            }
        }
    }

    fn suffer(&mut self, fault: Fault, host: &str, lasts: Duration) {
        let started = now();
        match fault {
            Fault::HungDisk => self.storage.cause(StorageFault::HungDisk(self.service.host(host))),
            Fault::SlowDisk => self.storage.cause(StorageFault::SlowDisk(self.service.host(host))),
            Fault::ThrottledBucket => self.storage.cause(StorageFault::ThrottledBucket),
            Fault::RefusingBucket => self.storage.cause(StorageFault::RefusingBucket),
            Fault::LongLink => self.link.lengthen(),
            Fault::NarrowLink => {
                self.link.narrow();
                for cluster in self.standing.iter().filter(|cluster| cluster.caller.is_large) {
                    for _ in 0..BURST_WRITERS {
                        self.work.spawn_on(Arc::clone(cluster).keep_busy(lasts, BURST_PAUSE), self.runtime.handle());
                    }
                }
            }
        }
        self.pass(lasts);
        self.storage.heal();
        self.link.heal();
        self.episodes.push(Episode { fault, during: started..now() });
    }

    fn join(&mut self, name: String) {
        let machine = Machine::join_without_flags(&self.service, &name);
        until("the host serves its metrics", LIMIT, || (!self.service.metrics(&name).is_empty()).then_some(()));
        self.alerts.iter().for_each(|alerts| alerts.scrape(&self.service, Some(&name)));
        self.visitor = Some((name, machine));
    }

    /// As docs/operator/hosts.md retires a host.
    fn leave(&mut self) {
        let (name, mut machine) = self.visitor.take().expect("a host has joined");
        until_ready(&self.service, &name);
        let operator = self.service.operator();
        let mut evacuate = Command::new(binary("wheelhouse"));
        evacuate.args(["host", "evacuate", &name, "--wait=1m"]).env("WHEELHOUSE_SYSTEM_KUBECONFIG", operator.path());
        until("the host is empty", LIMIT, || (Ran::of(&mut evacuate).code == 0).then_some(()));
        self.alerts.iter().for_each(|alerts| alerts.scrape(&self.service, None));
        self.written_by_visitors += machine.process().written().unwrap();
        machine.stop();
        until("the Host is deleted", LIMIT, || (operator.run(&["delete", "host", &name, "--ignore-not-found"]).code == 0).then_some(()));
        machine.erase();
    }
}

fn until_ready(service: &Service, host: &str) {
    until(&format!("{host} takes replicas"), LIMIT, || {
        let host = service.operator().object(&["host", host]);
        (holds(&host, "Ready") && !holds(&host, "ArchiveMissing")).then_some(())
    });
}
