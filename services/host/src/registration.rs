//! This host's own object in the system API, and its heartbeat.

use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use tokio::sync::watch;
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_client::PatchKind;
use wheelhouse_fleet::capacity::{MACHINE, Machine};
use wheelhouse_fleet::facts::CLOCK_SKEW;
use wheelhouse_kinds::fleet::conditions::{self, ARCHIVE_MISSING, MEMORY_PRESSURE, READY, Reading, reason};
use wheelhouse_kinds::fleet::host::{HostSpec, capabilities};
use wheelhouse_kinds::fleet::level::OlderProgram;
use wheelhouse_kinds::fleet::{GROUP, Host, VERSION, annotations};
use wheelhouse_runtime::Stop;

use crate::host::disk_health::{DISK_STALLED, DiskState};
use crate::membership_checks::enrolment::{self, EnrolmentError};
use crate::service_settings::ArchiveGap;

/// Between attempts while the system API does not answer.
const RETRY: Duration = Duration::from_secs(1);

/// How long a host that has just started waits to be called back, before it reports that it is unreachable.
const CALL_BACK: Duration = Duration::from_secs(3);

/// Field manager of this host's writes.
const MANAGER: &str = "wheelhouse-host";

/// What the host says of itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Vitals {
    pub draining: bool,
    pub disk_full: bool,
    pub disk: DiskState,
    pub memory_pressure: bool,
    /// Other hosts answer this one, and none calls it.
    pub unreachable: bool,
    /// Set while the clock is too far from the other hosts'. Negative if it is behind.
    pub clock_ahead_minutes: Option<i64>,
    pub archive_gap: Option<ArchiveGap>,
    pub replicas: i64,
    pub leaders: i64,
}

pub struct Registration {
    pub host: Arc<crate::host::Host>,
    pub incarnation: String,
}

/// Enough to find that no file has changed.
const AGENTS_TIMEOUT: Duration = Duration::from_millis(50);

impl Registration {
    /// Writes the object if it is missing or out of date, then a heartbeat at every interval and with every change that others act on.
    pub async fn run(self, mut stop: Stop) {
        let mut changes = self.host.vitals.subscribe();
        let mut last_error = String::new();
        let mut gauge = crate::host::capacity::Gauge::start();
        let called = async { drop(changes.wait_for(|vitals| !vitals.unreachable).await) };
        stop.or(tokio::time::timeout(CALL_BACK, called)).await;
        loop {
            let vitals = *changes.borrow_and_update();
            // Hashing a new agent must not hold up a heartbeat. Until it ends, the heartbeat lacks the list, and no window installs one.
            let agents = tokio::time::timeout(AGENTS_TIMEOUT, self.host.agents.builds()).await.ok();
            let machine = Machine { agents, ..gauge.read(&self.host, &self.incarnation) };
            let older = self.host.serving.older_programs.list();
            let pause = match stop.or(self.beat(vitals, &machine, &older)).await {
                None => return,
                Some(Ok(())) => {
                    last_error.clear();
                    self.host.set_enrolled(true);
                    self.host.patience.heartbeat
                }
                Some(Err(error @ EnrolmentError::Retired)) => {
                    self.host.set_enrolled(false);
                    if std::mem::replace(&mut last_error, error.to_string()) != last_error {
                        tracing::error!(%error, "host is retired");
                    }
                    self.host.patience.heartbeat
                }
                Some(Err(error)) => {
                    let text = error.to_string();
                    if text != last_error {
                        tracing::info!(error = %text, "failed to send a heartbeat");
                        last_error = text;
                    }
                    RETRY
                }
            };
            tokio::select! {
                () = stop.stopped() => return,
                () = tokio::time::sleep(pause) => {}
                () = telling_change(&mut changes, vitals) => {}
                () = self.host.serving.older_programs.until_other_than(&older) => {}
            }
        }
    }

    async fn beat(&self, vitals: Vitals, machine: &Machine, older: &[OlderProgram]) -> Result<(), EnrolmentError> {
        let hosts = self.host.system.api(GROUP, VERSION, "hosts", "");
        let name = self.host.file.name.as_str();
        let wanted = HostSpec { zone: self.host.file.zone.clone(), unschedulable: false, addresses: self.host.file.addresses.clone() };
        let host = enrolment::own_object(&self.host.system, &self.host.directory, name, &wanted).await?;
        if host.spec.zone != wanted.zone || host.spec.addresses != wanted.addresses {
            let patch = json!({"spec": {"zone": wanted.zone, "addresses": wanted.addresses}});
            hosts.patch::<Host>(name, "", PatchKind::Merge, MANAGER, &patch).await?;
        }
        let mut status = host.status.clone().unwrap_or_default();
        // The fleet replaces the replicas of a host by how long it has not been ready.
        let now = Timestamp::from_secs(SystemClock.now().as_secs() - 60 * vitals.clock_ahead_minutes.unwrap_or(0));
        let (ready, why, message) = match vitals {
            Vitals { draining: true, .. } => (false, reason::DRAINING, "the host is shutting down"),
            Vitals { disk_full: true, .. } => (false, reason::DISK_FULL, "free disk space is below the reserve"),
            Vitals { disk: DiskState::Stalled, .. } => (false, DISK_STALLED, "writes to the disk hang or are slow; check the data directory's disk"),
            Vitals { unreachable: true, .. } => (false, reason::UNREACHABLE, "no other host reaches the peers address; check it and the firewall"),
            Vitals { clock_ahead_minutes: Some(_), .. } => (false, CLOCK_SKEW, "the clock differs from the other hosts'; synchronise it"),
            _ => (true, reason::HEARTBEAT, ""),
        };
        let reading = Reading { kind: READY, status: Some(ready), reason: why, message: message.to_owned() };
        conditions::set(&mut status.conditions, reading, host.generation(), now);
        if vitals.memory_pressure {
            let message = "the host is short of memory and takes no new replicas".to_owned();
            let reading = Reading { kind: MEMORY_PRESSURE, status: Some(true), reason: reason::LOW_MEMORY, message };
            conditions::set(&mut status.conditions, reading, host.generation(), now);
        } else {
            status.conditions.retain(|condition| condition.type_ != MEMORY_PRESSURE);
        }
        if let Some(gap) = vitals.archive_gap {
            let why = if gap == ArchiveGap::Unreachable { reason::UNREACHABLE } else { reason::SETTINGS_DIFFER };
            let reading = Reading { kind: ARCHIVE_MISSING, status: Some(true), reason: why, message: gap.message().to_owned() };
            conditions::set(&mut status.conditions, reading, host.generation(), now);
        } else {
            status.conditions.retain(|condition| condition.type_ != ARCHIVE_MISSING);
        }
        status.last_heartbeat = Some(wheelhouse_kinds::time::api_time(now));
        status.incarnation = self.incarnation.clone();
        status.older_programs = older.to_vec();
        status.replicas = vitals.replicas;
        status.leaders = vitals.leaders;
        let mut patch = json!({"status": status});
        MACHINE.set(&mut patch, machine);
        annotations::CAPABILITIES.set(&mut patch, capabilities::of_this_build(&self.incarnation).as_str());
        hosts.patch::<Host>(name, "status", PatchKind::Merge, MANAGER, &patch).await?;
        Ok(())
    }
}

/// Resolves when something changed that placement depends on; counts wait for the next heartbeat.
async fn telling_change(vitals: &mut watch::Receiver<Vitals>, before: Vitals) {
    let telling = |v: &Vitals| Vitals { replicas: before.replicas, leaders: before.leaders, ..*v } != before;
    if vitals.wait_for(telling).await.is_err() {
        std::future::pending().await
    }
}
