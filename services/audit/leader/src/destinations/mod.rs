//! Runs `wheelhouse_delivery` for the audit logs that this host leads.
//!
//! ```text
//! Leading ─grown─▶ Delivery, one for each log ─▶ source.rs: the bucket, Gaps, notifications ─▶ the host's outlets
//! tenant API ─▶ routes.rs: a test event; the status, gathered from the leaders' hosts
//! ```
//!
//! A held clone has a log of its own, which is delivered like any other. A rehearsal of a recovery has no destinations.

mod failing;
mod routes;
mod source;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::time::{sleep, timeout};
use wheelhouse_base::{ClusterId, Term, Timestamp};
use wheelhouse_delivery::{Delivery, Log as _, Loss, Outlets, Source};
use wheelhouse_kinds::fleet::destinations::REMOVED_FOR;

pub(crate) use self::routes::{STATUS, answer, own_status};
use self::source::HostedLog;
use crate::{HostAudit, Leading, Subject};

/// The longest that destinations hold up a suspension or a deletion.
const FINISH_TIMEOUT: Duration = Duration::from_secs(5);

/// How long the last events of a cluster that has stopped are offered.
const LINGER: Duration = Duration::from_secs(3600);

/// If that time has passed while the service was down. It leaves room for a request that times out.
const SHORTEST_OFFER: Duration = Duration::from_secs(30);

/// How much longer an offer lasts for a destination that is not down, and waits for the bucket or for its turn. A log may be unreadable for good.
const EXTENSION: Duration = Duration::from_secs(3600);

/// The host's part.
#[derive(Default)]
pub(crate) struct Deliveries {
    outlets: OnceLock<Outlets>,
    /// By the account's namespace.
    running: Mutex<BTreeMap<String, Vec<Running>>>,
    /// The stopped clusters whose last events are being offered.
    lingering: Mutex<BTreeSet<ClusterId>>,
    failing: failing::Sent,
}

struct Running {
    /// `None` after the cluster has stopped.
    term: Option<Term>,
    delivery: Weak<Delivery>,
}

impl HostAudit {
    /// `None` without an archive. Their buckets follow the rules of tenants' own archives.
    fn outlets(&self) -> Option<&Outlets> {
        let backups = self.service.backups.as_ref()?;
        Some(
            self.deliveries.outlets.get_or_init(|| Outlets::new(self.egress.clone(), backups.tenant_endpoints().to_vec(), backups.runtime().clone())),
        )
    }
}

impl Deliveries {
    /// The delivery of a log in a term. It is created if nothing holds it, and each caller without a term gets its own.
    fn of(&self, log: HostedLog, term: Option<Term>) -> Arc<Delivery> {
        let source = Source { log: log.subject.log.to_string(), cluster: log.subject.cluster.clone() };
        let mut all = self.running.lock();
        // Forgets the accounts without a delivery. Not each time, so that the start of many leaders stays linear.
        if all.len().is_power_of_two() && !all.contains_key(&log.subject.namespace) {
            all.retain(|_, of_account| of_account.iter().any(|running| running.delivery.strong_count() > 0));
        }
        let of_account = all.entry(log.subject.namespace.clone()).or_default();
        of_account.retain(|running| running.delivery.strong_count() > 0);
        let mut in_term = of_account.iter().filter(|running| term.is_some() && running.term == term).filter_map(|running| running.delivery.upgrade());
        if let Some(delivery) = in_term.find(|delivery| *delivery.source() == source) {
            return delivery;
        }
        let destinations = log.host.accounts.destinations(&log.subject.namespace);
        let clock = Arc::clone(&log.host.service.clock);
        let delivery = Arc::new(Delivery::new(source, Box::new(log), destinations, clock));
        of_account.push(Running { term, delivery: Arc::downgrade(&delivery) });
        delivery
    }

    pub(super) fn of_account(&self, namespace: &str) -> Vec<Arc<Delivery>> {
        self.running.lock().get(namespace).into_iter().flatten().filter_map(|running| running.delivery.upgrade()).collect()
    }
}

/// Delivers a leadership's logs, until it is dropped.
pub(crate) async fn run(leading: &Arc<Leading>) {
    let (mut deliveries, mut running) = (BTreeMap::<Subject, Arc<Delivery>>::new(), FuturesUnordered::new());
    let mut grown = leading.logs();
    loop {
        for subject in grown {
            let start = |subject: &Subject| {
                let delivery = leading.host.deliveries.of(HostedLog::of(leading, subject), Some(leading.term));
                running.push(drive(leading, subject.clone(), Arc::clone(&delivery)));
                delivery
            };
            deliveries.entry(subject).or_insert_with_key(start).wake();
        }
        grown = tokio::select! {
            grown = leading.grown() => grown,
            Some(ended) = running.next() => {
                deliveries.remove(&ended);
                Vec::new()
            }
        };
    }
}

/// Returns the subject once its account is deleted, and the destinations have had their time for the last events.
async fn drive(leading: &Leading, subject: Subject, delivery: Arc<Delivery>) -> Subject {
    let expired = async {
        leading.until_deleted(&subject.owner).await;
        sleep(wheelhouse_archive::shortened(REMOVED_FOR)).await;
    };
    tokio::select! {
        () = delivery.run() => {}
        () = expired => {}
    }
    subject
}

/// Delivers the last events of a cluster that is being suspended or deleted. What is not accepted in time is offered after it has stopped.
pub(crate) async fn finish(leading: &Arc<Leading>) {
    let (host, cluster) = (&leading.host, &leading.replica.id.cluster);
    for subject in leading.logs() {
        let log = HostedLog::of(leading, &subject);
        let delivery = host.deliveries.of(log.clone(), Some(leading.term));
        let _ = timeout(FINISH_TIMEOUT, delivery.until_attempted()).await;
        let _ = timeout(FINISH_TIMEOUT, delivery.save()).await;
        let behind = delivery.behind();
        if !behind.is_empty() && host.deliveries.lingering.lock().insert(cluster.clone()) {
            let (cluster, mut stop) = (cluster.clone(), host.background.stop_signal());
            host.background.spawn("last-deliveries", async move {
                stop.or(linger(&log, behind)).await;
                log.host.deliveries.lingering.lock().remove(&cluster);
            });
        }
    }
}

/// Offers a deleted cluster's events until an hour after its deletion, and records what is left as a Gap in the account's log.
pub(crate) async fn finish_deleted(
    host: &Arc<HostAudit>,
    subject: Subject,
    log: wheelhouse_audit_log::Log,
    deleted_at: Timestamp,
) -> Result<(), String> {
    let log = HostedLog::of_deleted(host, subject, log);
    for destination in offer(&log, deleted_at.plus(LINGER).since(host.now()).max(SHORTEST_OFFER)).await {
        let message = format!("destination {destination}: {} were not delivered; undelete the cluster to deliver them", last_events(&log));
        log.record_in_account(&Loss { destination, message, events: None }).await?;
    }
    Ok(())
}

/// A restart of this host ends it. That loses nothing: a resume continues, and so does [`finish_deleted`] once the replicas are gone.
/// Both may run at once, on different hosts, which only repeats events.
async fn linger(log: &HostedLog, behind: Vec<String>) {
    let of_cluster = last_events(log);
    for name in &behind {
        let _ = log.notify(name, true, &format!("destination {name} has not accepted {of_cluster} yet")).await;
    }
    let still_behind = offer(log, LINGER).await;
    for name in behind.iter().filter(|name| !still_behind.contains(name)) {
        let _ = log.notify(name, false, &format!("destination {name} no longer waits for {of_cluster}")).await;
    }
}

/// Delivers the log of a stopped cluster for `limit`, or up to [`EXTENSION`] longer. Returns the destinations that are still behind.
async fn offer(log: &HostedLog, limit: Duration) -> Vec<String> {
    let delivery = log.host.deliveries.of(log.clone(), None);
    let delivering = async {
        tokio::select! {
            () = delivery.run() => {}
            () = delivery.until_delivered(limit) => {}
        }
    };
    let _ = timeout(limit + EXTENSION, delivering).await;
    let _ = timeout(FINISH_TIMEOUT, delivery.save()).await;
    delivery.behind()
}

fn last_events(log: &HostedLog) -> String {
    format!("the last events of cluster {}", log.subject.cluster.as_deref().unwrap_or_default())
}
