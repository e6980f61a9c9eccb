//! What a full cluster still does in time: binding pods, listing them, and losing its leader.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tokio::runtime::Runtime;
use wheelhouse_tests::Service;
use wheelhouse_tests::process::HOSTS;

use crate::account::Operator;
use crate::figure::Figure;
use crate::go_load::GoLoad;

const POLL: Duration = Duration::from_millis(500);
const CATCH_UP_LIMIT: Duration = Duration::from_secs(600);

/// Step, figure and target. The second figure includes the pauses of the process that simulates all nodes.
const LATENCIES: [(&str, &str, Option<&str>); 3] = [
    ("paced", "creation_to_binding_p99", Some("<= 1000")),
    ("paced-to-node", "creation_to_node_p99", None),
    ("list", "list_of_all_pods_max", Some("<= 30000")),
];

pub struct Trials<'a> {
    pub runtime: &'a Runtime,
    pub service: &'a Service,
    pub cluster_id: &'a str,
    /// Starts the figures' names.
    pub prefix: String,
}

impl Trials<'_> {
    /// Times bindings and lists. Returns the flaws; a failed step does not stop the next.
    pub fn latencies(&self, load: &mut GoLoad) -> Vec<String> {
        let mut flaws = Vec::new();
        for (step, name, target) in LATENCIES {
            match load.step(step) {
                Ok(done) => {
                    let figure = Figure::new(format!("{}_{name}", self.prefix), done.p99, "ms").note(done.flaw());
                    target.into_iter().fold(figure, Figure::target).print();
                    flaws.extend(done.flaw());
                }
                Err(error) => flaws.push(format!("{error:#}")),
            }
        }
        flaws
    }

    /// Requests may fail until the nodes have reconnected, but not afterwards, and every node must stay Ready.
    pub fn lose_leader(&self, load: &mut GoLoad) -> Result<()> {
        self.kill_leader(load)?;
        let after = load.step("rest")?;
        Figure::new(format!("{}_after_kill_write_p99", self.prefix), after.p99, "ms").note(after.flaw()).print();
        Figure::new(format!("{}_kill_to_watches_resumed", self.prefix), load.step("resumed")?.seconds * 1e3, "ms").print();
        load.flawless_step("rest")?;
        load.flawless_step("usable").map(drop)
    }

    fn kill_leader(&self, load: &mut GoLoad) -> Result<()> {
        let (leader, _) = self.runtime.block_on(Operator::of(self.service)?.leadership(self.cluster_id)).context("the cluster has no leader")?;
        let other = HOSTS.into_iter().find(|host| *host != leader).expect("there are three hosts");
        self.service.host(&leader).signal("KILL")?;
        let killed = Instant::now();
        let report = |name: &str, target| Figure::time(format!("{}_{name}", self.prefix), killed.elapsed()).target(target).print();
        load.step("write")?;
        report("kill_to_next_write", "<= 1000");
        load.step("bind")?;
        report("kill_to_next_binding", "<= 10000");
        // `wheelhouse up` starts the host again. It has caught up when it has what another host had a moment ago.
        loop {
            let wanted = self.revision(other);
            #[expect(clippy::disallowed_methods, reason = "the main thread drives the load, outside the runtime")]
            std::thread::sleep(POLL);
            if wanted.is_some() && self.revision(&leader) >= wanted {
                report("kill_to_caught_up", "<= 60000");
                return Ok(());
            }
            ensure!(killed.elapsed() < CATCH_UP_LIMIT, "{leader} did not catch up within {CATCH_UP_LIMIT:?}");
        }
    }

    fn revision(&self, host: &str) -> Option<u64> {
        let series = format!("etcd_debugging_mvcc_current_revision{{cluster=\"{}\"}} ", self.cluster_id);
        self.service.metrics(host).lines().find_map(|line| line.strip_prefix(&series)?.parse().ok())
    }
}
