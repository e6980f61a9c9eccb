//! Compares the process with its limit, and makes the clusters give way that `policy` chooses.
//!
//! ```text
//! NoGrowth: it stores no more ──▶ Waiting: its controllers stop, and its requests get little room ──▶ Stopping: its replica stops
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use wheelhouse_runtime::Stop;
use wheelhouse_runtime::ticks::tick;
use wheelhouse_store::Store;

use super::policy::{self, Level, Standing};
use super::{allocators, measure};
use crate::host::Host;
use crate::host::restarts::Restarts;
use crate::replica::Replica;
use crate::replica::memory::ReplicaMemory;

/// Memory grows by tens of MiB in this time at most.
const INTERVAL: Duration = Duration::from_millis(100);

/// With this much memory below half of the limit, the guard sleeps five times as long.
const AMPLE_BYTES: u64 = 1 << 30;

/// Working memory that has lasted for one or two of these is no surge any more.
const PERIOD: Duration = Duration::from_secs(60);

/// Between two returns of jemalloc's free pages, while memory is short. By itself it takes 10 s, and they count as resident until then.
const PURGE_INTERVAL: Duration = Duration::from_secs(1);

/// Controllers that must wait have ended within this time. No cluster starts a reconcile meanwhile, so that they build no further plan.
const CONTROLLERS_END_TIME: Duration = Duration::from_millis(300);

/// Controllers that stop have freed their memory within this time.
const WAIT_RELEASE_TIME: Duration = Duration::from_secs(2);

/// The same for a replica that stops, which first ends its tasks and uploads its last changes.
const STOP_RELEASE_TIME: Duration = Duration::from_secs(12);

/// For so long after a replica has stopped, what it still holds costs no other its place.
const LEAVING_TIME: Duration = Duration::from_secs(60);

/// A leader that has waited so long transfers the leadership, because another host may have room for its controllers.
const TRANSFER_AFTER: Duration = Duration::from_secs(30);

struct Guard {
    host: Arc<Host>,
    period_began: Instant,
    purged_at: Instant,
    /// Until when the last step may still be freeing memory, and the resident bytes at that step.
    releasing: Option<(Instant, u64)>,
    /// The most that surges have taken lately, and when. Freed memory stays resident until the next purge.
    surges: (u64, Instant),
    /// The replica that has a ceiling of its own.
    furthest: Option<String>,
    waits: BTreeMap<String, Wait>,
    wait_began: Option<Instant>,
    back_off: Restarts,
    leaving: Vec<Leaving>,
}

struct Wait {
    until: Instant,
    transfer_at: Instant,
}

struct Leaving {
    until: Instant,
    memory: Arc<ReplicaMemory>,
    reserved: u64,
}

/// A tenant's running replica.
struct Tenant {
    name: String,
    replica: Arc<Replica>,
    standing: Standing,
}

/// Runs until stopped.
pub(crate) async fn run(host: Arc<Host>, mut stop: Stop) {
    let (now, (releasing, furthest, waits, wait_began, back_off, leaving)) = (Instant::now(), Default::default());
    let mut guard = Guard { host, period_began: now, purged_at: now, surges: (0, now), releasing, furthest, waits, wait_began, back_off, leaving };
    let mut pause = INTERVAL;
    while stop.or(tick(pause)).await.is_some() {
        let used = guard.resident();
        pause = if used + AMPLE_BYTES < guard.host.memory.limit / 2 { 5 * INTERVAL } else { INTERVAL };
        guard.pass(used, Instant::now());
        let is_ending_controllers = guard.wait_began.is_some_and(|at| at.elapsed() < CONTROLLERS_END_TIME);
        guard.host.lanes.watchdog.allow(if is_ending_controllers { 0 } else { policy::allowance(used, guard.host.memory.limit) });
    }
    guard.host.runaways.suspect(None);
}

impl Guard {
    fn resident(&mut self) -> u64 {
        let used = measure::resident();
        if Level::NoGrowth.next(used, self.host.memory.limit) < Level::NoGrowth || self.purged_at.elapsed() < PURGE_INTERVAL {
            return used;
        }
        if let Err(error) = allocators::return_free_pages() {
            tracing::warn!(%error, "failed to return the allocator's free pages");
        }
        self.purged_at = Instant::now();
        measure::resident()
    }

    fn pass(&mut self, used: u64, now: Instant) {
        let host = Arc::clone(&self.host);
        let limit = host.memory.limit;
        host.lanes.watchdog.set_room(policy::room(used, limit));
        if now >= self.period_began + PERIOD {
            self.period_began = now;
            host.running().values().for_each(|replica| replica.memory.begin_period());
        }
        let before = *host.memory.level.lock();
        let level = before.next_with_reservations(used, host.memory.unused_reservations.load(Ordering::Relaxed), limit);
        if level != before {
            enter(&host, level, used);
        }
        self.leaving.retain(|leaving| now < leaving.until);
        if level.max(before) < Level::NoGrowth && self.waits.is_empty() {
            return;
        }

        let tenants = tenants(&host);
        let is_short = level >= Level::NoGrowth;
        let furthest = tenants.first().filter(|_| is_short);
        // A replica that is told to stop stays the suspect until it has freed its memory.
        if !(is_short && self.leaving.iter().any(|leaving| standing(&leaving.memory, leaving.reserved).runs_away(limit))) {
            host.runaways.suspect(furthest.filter(|tenant| tenant.standing.runs_away(limit)).map(|tenant| &*tenant.replica));
        }
        let lasting = used.saturating_sub(self.surges(&tenants, now));
        self.limit_growth(&tenants, is_short, lasting);
        self.end_waits(&tenants, level, now);
        self.begin_waits(&tenants, level, used, lasting, now);
        let is_releasing = self.releasing.is_some_and(|(until, then)| now < until && !policy::has_grown(then, used, limit));
        if level >= Level::Stopping && !is_releasing {
            self.stop_replicas(&tenants, used, lasting, now);
        }
    }

    /// Includes those of replicas that are stopping, and what was freed a moment ago.
    fn surges(&mut self, tenants: &[Tenant], now: Instant) -> u64 {
        let leaving = self.leaving.iter().map(|leaving| standing(&leaving.memory, leaving.reserved));
        let present = policy::surges(self.host.memory.limit, tenants.iter().map(|tenant| tenant.standing).chain(leaving));
        if present >= self.surges.0 || now >= self.surges.1 + 3 * PURGE_INTERVAL {
            self.surges = (present, now);
        }
        self.surges.0
    }

    fn limit_growth(&mut self, tenants: &[Tenant], is_short: bool, lasting: u64) {
        let (limit, stored) = (self.host.memory.limit, |tenant: &Tenant| tenant.replica.store.outline().memory().live);
        // Each store adds its own reservation to the ceiling.
        let largest = tenants.iter().map(|tenant| stored(tenant).saturating_sub(tenant.replica.store.reserved_memory())).max().unwrap_or(0);
        self.host.groups.set_memory_ceiling(policy::ceiling(lasting, limit, largest).filter(|_| is_short));

        let furthest = tenants.first().filter(|tenant| is_short && tenant.standing.is_to_blame(lasting, limit));
        let former = std::mem::replace(&mut self.furthest, furthest.map(|tenant| tenant.name.clone()));
        if let Some(former) = tenants.iter().find(|tenant| Some(&tenant.name) == former.as_ref() && former != self.furthest) {
            former.replica.store.set_own_ceiling(None);
        }
        if let Some(tenant) = furthest {
            tenant.replica.store.set_own_ceiling(Some(stored(tenant).max(policy::MIN_CEILING)));
        }
    }

    fn begin_waits(&mut self, tenants: &[Tenant], level: Level, used: u64, lasting: u64, now: Instant) {
        let standings: Vec<Standing> = tenants.iter().map(|tenant| tenant.standing).collect();
        for index in policy::to_wait(&standings, level, lasting, self.host.memory.limit) {
            let Tenant { name, replica, .. } = &tenants[index];
            if replica.memory.waiting.borrow().is_some() {
                continue;
            }
            let (held, delay) = (replica.memory.measure(), self.back_off.schedule(name, now));
            tracing::warn!(cluster = %replica.id.cluster, %held, "memory is short; the cluster's controllers and requests wait");
            self.waits.insert(name.clone(), Wait { until: now + delay.max(WAIT_RELEASE_TIME), transfer_at: now + TRANSFER_AFTER });
            self.releasing = Some((now + WAIT_RELEASE_TIME, used));
            self.wait_began = Some(now);
            replica.memory.waiting.send_replace(Some(held));
            replica.reapply_limits(&self.host.memory);
            replica.server.clear_caches();
            self.host.report_now();
        }
    }

    fn end_waits(&mut self, tenants: &[Tenant], level: Level, now: Instant) {
        let host = &self.host;
        self.waits.retain(|name, wait| {
            let Some(Tenant { replica, .. }) = tenants.iter().find(|tenant| tenant.name == *name) else { return false };
            if now >= wait.until && level < Level::Waiting {
                tracing::info!(cluster = %replica.id.cluster, "the cluster's controllers and requests continue");
                replica.memory.waiting.send_replace(None);
                replica.reapply_limits(&host.memory);
                host.report_now();
                return false;
            }
            if now >= wait.transfer_at && replica.store.leadership().borrow().here {
                wait.transfer_at = now + TRANSFER_AFTER;
                let store = replica.store.clone();
                // A failed transfer is repeated.
                replica.tasks.on(host.groups.runtime()).spawn_until_stopped("transfer", async move { drop(store.transfer_leadership(None).await) });
            }
            true
        });
    }

    fn stop_replicas(&mut self, tenants: &[Tenant], used: u64, lasting: u64, now: Instant) {
        let loaded = tenants.iter().filter(|tenant| tenant.replica.store.snapshot_if_loaded().is_some());
        let leaving = self.leaving.iter().map(|leaving| (standing(&leaving.memory, leaving.reserved), None));
        let candidates = loaded.map(|tenant| (tenant.standing, Some(tenant))).chain(leaving).collect();
        for Tenant { name, replica, standing } in policy::to_stop(candidates, lasting, self.host.memory.limit).into_iter().flatten() {
            let held = replica.memory.measure();
            tracing::error!(cluster = %replica.id.cluster, %held, "out of memory; stopping the cluster's replica");
            self.host.memory.mark_stopped(name, held.total().saturating_sub(standing.surge), held);
            self.leaving.push(Leaving { until: now + LEAVING_TIME, memory: Arc::clone(&replica.memory), reserved: replica.store.reserved_memory() });
            self.releasing = Some((now + STOP_RELEASE_TIME, used));
            self.host.reconcile_now();
        }
    }
}

/// The one that is furthest over comes first.
fn tenants(host: &Host) -> Vec<Tenant> {
    let running = host.running().into_iter().filter(|(name, replica)| !replica.id.cluster.is_system() && host.memory.stop_cause(name).is_none());
    let tenant =
        |(name, replica): (String, Arc<Replica>)| Tenant { name, standing: standing(&replica.memory, replica.store.reserved_memory()), replica };
    let mut tenants: Vec<Tenant> = running.map(tenant).collect();
    tenants.sort_by_key(|tenant| std::cmp::Reverse(tenant.standing.rank()));
    tenants
}

fn standing(memory: &ReplicaMemory, reserved: u64) -> Standing {
    let held = memory.measure();
    let over = held.total().saturating_sub(reserved);
    Standing { over, working: held.working(), surge: memory.surge().min(over) }
}

fn enter(host: &Host, level: Level, used: u64) {
    let memory = &host.memory;
    let before = std::mem::replace(&mut *memory.level.lock(), level);
    let (used_mib, limit_mib) = (used >> 20, memory.limit >> 20);
    if level > before {
        let furthest = tenants(host).first().map(|tenant| format!("{} with {}", tenant.replica.id.cluster, tenant.replica.memory.measure()));
        tracing::warn!(?level, used_mib, limit_mib, furthest_over = furthest, "memory pressure rose");
    } else {
        tracing::info!(?level, used_mib, limit_mib, "memory pressure fell");
    }
    let is_short = level >= Level::NoNewReplicas;
    host.vitals.send_if_modified(|vitals| std::mem::replace(&mut vitals.memory_pressure, is_short) != is_short);
    host.running().values().for_each(|replica| replica.reapply_limits(memory));
}
