//! A cluster's metrics for its tenant: what the host knows of a replica, and the pages of all replicas in one.
//!
//! ```text
//! scrape ─▶ any replica ─▶ cache (5 s) ─▶ peer call to each member's host ─▶ its page, or `wheelhouse_replica_up 0` after 2 s
//! ```
//!
//! The members come from the fleet's orders, so a scrape neither wakes the Raft group nor loads another replica's store. Process figures are from
//! the cluster's own meters: the host's would tell a tenant about its neighbours.

mod leader;

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Weak};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::FutureExt;
use futures::future::{BoxFuture, Shared, join_all};
use http::StatusCode;
use parking_lot::Mutex;
use serde_json::json;
use wheelhouse_base::{HostName, ReplicaId};
use wheelhouse_controllers::{QueueSeries, catalog};
use wheelhouse_maintenance::scrape::{Source, View};
use wheelhouse_meta::Status;
use wheelhouse_rocks::GroupId;
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::budget::Exhausted;
use wheelhouse_runtime::cpu_time::meter_with;
use wheelhouse_runtime::metrics::{Collection, Exposition, merge_pages};
use wheelhouse_scheduler::SchedulerMetrics;
use wheelhouse_store::Store;

use crate::host::Host;
use crate::peer_calls::{Call, PeerCalls, Refusal};
use crate::replica::Replica;
pub(crate) use leader::{LeaderMetrics, metered_transport};

/// The body is the JSON of a replica's id and a [`View`].
const PATH: &str = "/metrics/page";

/// Far below Prometheus' default scrape timeout of 10 s.
const REPLICA_TIMEOUT: Duration = Duration::from_secs(2);

/// However often a tenant scrapes, other hosts render a page at most once in this time for each replica that is asked.
const CACHE_TIME: Duration = Duration::from_secs(5);

static CONTROLLERS: LazyLock<Vec<&'static str>> = LazyLock::new(catalog::names);

type Gathered = Shared<BoxFuture<'static, Result<Bytes, Exhausted>>>;

/// One replica's part in its cluster's scrapes.
#[derive(Default)]
pub(crate) struct Scrapes {
    pub leader: LeaderMetrics,
    cache: Mutex<BTreeMap<View, Gathered>>,
}

/// Answers other hosts' calls for the pages of replicas here.
pub(crate) fn serve(host: &Arc<Host>) {
    let weak = Arc::downgrade(host);
    host.calls.serve(PATH, move |call| own_page(weak.clone(), call));
}

async fn own_page(host: Weak<Host>, call: Call) -> Result<Bytes, Refusal> {
    let (id, view): (ReplicaId, View) = serde_json::from_slice(&call.body).map_err(|error| Refusal::new(StatusCode::BAD_REQUEST, error))?;
    let replica = host.upgrade().and_then(|host| host.running_replica(&GroupId::new(call.cluster, id))).filter(|replica| replica.serves);
    let replica = replica.ok_or_else(|| Refusal::new(StatusCode::NOT_FOUND, "replica not found on this host"))?;
    let budget = replica.meters.cpu.clone();
    Ok(meter_with(budget, async move { Bytes::from(replica.server.replica_page(view)) }).await)
}

/// Gives the replica's API server the host's part of the metrics.
pub(crate) fn attach(host: &Host, replica: &Arc<Replica>) {
    let source = HostSource { calls: Arc::clone(&host.calls), host: host.file.name.clone(), replica: Arc::downgrade(replica) };
    replica.server.set_scrape_source(Box::new(source));
}

struct HostSource {
    calls: Arc<PeerCalls>,
    host: HostName,
    /// The replica owns the server that owns this.
    replica: Weak<Replica>,
}

#[async_trait]
impl Source for HostSource {
    fn collect(&self, view: View, page: &mut Collection) {
        let Some(replica) = self.replica.upgrade() else { return };
        let current = Metrics::default();
        replica.add_process_metrics(page, &current);
        match view {
            View::Scheduler => {
                page.add(&replica.scrapes.leader.scraped().scheduler, |_, _| true);
                SchedulerMetrics::new(current.clone()).declare();
            }
            View::ControllerManager => {
                page.add(&replica.scrapes.leader.scraped().controllers, |_, _| true);
                // Also while the controllers of an idle cluster are stopped.
                if replica.store.leadership().borrow().here {
                    for name in CONTROLLERS.iter() {
                        QueueSeries::of(&current, name);
                    }
                }
            }
            View::Default | View::ApiServer | View::Slis => {
                replica.update_limit_metrics(&current);
                replica.backup.update_metrics(&current);
                replica.audit.update_metrics(&current);
            }
        }
        // The tenant's Prometheus has its own label `cluster`, which the rules group by.
        page.add(&current, |_, labels| {
            labels.retain(|(label, _)| *label != "cluster");
            true
        });
    }

    async fn all_replicas(&self, view: View) -> Result<Bytes, Box<Status>> {
        let replica = self.replica.upgrade().ok_or_else(|| Status::service_unavailable("the replica has stopped"))?;
        let gathered = replica.scrapes.cache.lock().entry(view).or_insert_with(|| self.start_gathering(&replica, view)).clone();
        gathered.await.map_err(|error| Box::new(Status::too_many_requests(format!("{error}; try again later"), CACHE_TIME.as_secs() as u32)))
    }
}

impl HostSource {
    /// A task finishes the page even if the client leaves, and later takes it out of the cache.
    fn start_gathering(&self, replica: &Arc<Replica>, view: View) -> Gathered {
        let mut members: BTreeMap<ReplicaId, HostName> = replica.orders().borrow().members.iter().map(|m| (m.replica_id, m.host.clone())).collect();
        members.insert(replica.id.replica, self.host.clone());
        let (calls, cluster, transit) = (Arc::clone(&self.calls), replica.id.cluster.clone(), replica.server.transit().clone());
        let gathering = async move {
            let asked: Vec<_> =
                members.iter().map(|(id, host)| calls.call(host, PATH, &cluster, json!([id, view]).to_string().into(), REPLICA_TIMEOUT)).collect();
            let pages = join_all(asked).await;
            let page = merge(members.keys().copied().zip(pages.into_iter().map(Result::ok)).collect());
            transit.try_charge(page.len()).map(|charge| charge.hold(page))
        };
        let gathered = gathering.boxed().shared();
        let (finishing, owner, mut stop) = (gathered.clone(), self.replica.clone(), replica.tasks.stop_signal());
        replica.tasks.spawn("metrics-cache", async move {
            stop.or(finishing.then(|_| tokio::time::sleep(CACHE_TIME))).await;
            if let Some(owner) = owner.upgrade() {
                owner.scrapes.cache.lock().remove(&view);
            }
        });
        gathered
    }
}

fn merge(pages: Vec<(ReplicaId, Option<Bytes>)>) -> String {
    let mut up = Exposition::default();
    let help = "1 if the replica has answered this scrape within two seconds.";
    up.family("wheelhouse_replica_up", "gauge", help);
    for (id, page) in &pages {
        up.sample("wheelhouse_replica_up", &[("replica", id.to_string().as_str())], u8::from(page.is_some()), None);
    }
    merge_pages(pages.iter().filter_map(|(_, page)| std::str::from_utf8(page.as_ref()?).ok()).chain([up.0.as_str()]))
}

impl Replica {
    /// API server, scheduler and controllers share these meters, so each component reports the same figures.
    fn add_process_metrics(&self, page: &mut Collection, metrics: &Metrics) {
        if let Some(used) = self.meters.cpu_time() {
            let help = "CPU time that was charged to this replica, in seconds.";
            page.total("process_cpu_seconds_total", help, used.as_secs_f64());
        }
        let help = "Memory of this replica's objects, history, requests and controllers, in bytes.";
        metrics.gauge("process_resident_memory_bytes", help, &[]).set(self.memory.measure().total() as f64);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_replica_is_down_and_the_others_keep_their_series() {
        let page = "# HELP a Things.\n# TYPE a counter\na{replica=\"1\"} 7\n";
        let merged = merge(vec![(ReplicaId(1), Some(Bytes::from(page))), (ReplicaId(2), None)]);
        assert!(merged.starts_with(page), "{merged}");
        assert!(merged.ends_with("wheelhouse_replica_up{replica=\"1\"} 1\nwheelhouse_replica_up{replica=\"2\"} 0\n"), "{merged}");
    }
}
