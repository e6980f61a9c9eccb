//! Connects `wheelhouse_audit_leader` to this host's calls, disk and replica files.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use bytes::Bytes;
use http::StatusCode;
use tokio::time::timeout;
use wheelhouse_audit_leader::calls::Peers;
use wheelhouse_audit_leader::{Departure, PATHS, ReplicaAudit, Replicas};
use wheelhouse_base::{ClusterId, HostName};
use wheelhouse_fleet::notifications::Sink;
use wheelhouse_kinds::fleet::notification::NotificationSpec;
use wheelhouse_rocks::HostDisk;

use super::Host;
use crate::directory::inventory::{ACTIVE, QUARANTINED};
use crate::directory::{DirectoryError, ReplicaFile};
use crate::peer_calls::{CallError, PeerCalls, Refusal};

/// How long the destruction of a replica waits. Other replicas of this host do not start meanwhile.
const WAIT: Duration = Duration::from_secs(3);

/// The bytes that spools may still take. Leaves the database half a reserve to grow in.
pub(super) fn spare_bytes(disk: Arc<HostDisk>) -> Box<dyn Fn() -> u64 + Send + Sync> {
    Box::new(move || disk.space().map_or(u64::MAX, |space| space.free.saturating_sub((disk.reserve() / 2).saturating_mul(3))))
}

impl Host {
    /// Registers the handlers of other hosts' calls.
    pub(crate) fn serve_audit_calls(self: &Arc<Self>) {
        for path in PATHS {
            let weak = Arc::downgrade(self);
            self.calls.serve(path, move |call| {
                let host = weak.upgrade();
                async move {
                    let host = host.ok_or_else(|| Refusal::new(StatusCode::SERVICE_UNAVAILABLE, "the host is stopping"))?;
                    host.audit.answer(&*host, path, call).await
                }
            });
        }
    }

    pub(crate) async fn send_last_events(&self) {
        let running = self.running().values().map(|replica| Arc::clone(&replica.audit)).collect();
        self.audit.send_last_events(running).await;
    }

    /// Hands over the spool of a replica whose objects are destroyed, and removes it together with the replica's file.
    pub(super) async fn remove_with_spool(self: &Arc<Self>, name: &str, file: &ReplicaFile, departure: Departure) -> Result<(), DirectoryError> {
        if !self.audit.needs_hand_over(name, &file.spec, departure) {
            self.audit.stop_hand_over(name).await;
            self.audit.remove_spool(name).map_err(|source| DirectoryError::Write { path: self.audit.spool_folder(name), source })?;
            return self.directory.remove_replica(name);
        }
        let Some(mut done) = self.audit.start_hand_over(name, &file.spec, file.bundle(&self.keys), departure) else { return Ok(()) };
        let waited = timeout(WAIT, &mut done).await;
        if matches!(waited, Ok(Ok(()))) {
            return self.directory.remove_replica(name);
        }
        tracing::warn!(replica = name, "failed to hand over the audit spool in time; keeping it in quarantine and retrying");
        if self.has_active_file(name) {
            self.directory.quarantine(name, SystemTime::now())?;
        }
        if waited.is_err() {
            let (host, name) = (Arc::clone(self), name.to_owned());
            self.background.spawn("audit-hand-over", async move {
                if done.await.is_ok()
                    && let Err(error) = host.directory.remove_replica(&name)
                {
                    tracing::warn!(replica = name, %error, "failed to remove the file of a destroyed replica");
                }
                host.reconcile_now();
            });
        }
        Ok(())
    }

    /// Starts to send the spools of the quarantined replicas among `files`.
    pub(super) fn hand_over_quarantined(&self, files: &BTreeMap<String, ReplicaFile>) {
        let quarantined = std::fs::read_dir(self.directory.path(QUARANTINED)).into_iter().flatten().flatten();
        for entry in quarantined.filter(|_| self.audit.keeps_logs()) {
            let entry = entry.file_name();
            let Some((name, file)) = entry.to_str().and_then(|entry| files.get_key_value(entry.strip_suffix(".json")?)) else { continue };
            if self.audit.spool_folder(name).exists() && !self.has_active_file(name) {
                self.audit.start_hand_over(name, &file.spec, file.bundle(&self.keys), Departure::Quarantined);
            }
        }
    }

    fn has_active_file(&self, name: &str) -> bool {
        self.directory.path(&format!("{ACTIVE}/{name}.json")).exists()
    }
}

impl Replicas for Host {
    fn running(&self, cluster: &ClusterId) -> Vec<Arc<ReplicaAudit>> {
        self.replicas_of(cluster).iter().map(|replica| Arc::clone(&replica.audit)).collect()
    }

    fn is_stored(&self, name: &str) -> bool {
        self.has_active_file(name) && !self.lost().contains_key(name)
    }
}

#[async_trait]
impl Sink for Host {
    async fn send(&self, account: &str, notification: &NotificationSpec) -> Result<(), String> {
        self.audit.send(account, notification).await
    }
}

#[async_trait]
impl wheelhouse_fleet::unattended::Service for Host {
    async fn record(&self, account: &str, entry: wheelhouse_access::audit::Entry) -> Result<(), String> {
        self.audit.record_in_account(account, &entry).await
    }

    fn has_right_clock(&self) -> bool {
        self.vitals.borrow().clock_ahead_minutes.is_none()
    }
}

#[async_trait]
impl Peers for PeerCalls {
    async fn call(&self, host: &HostName, path: &'static str, cluster: &ClusterId, body: Bytes, timeout: Duration) -> Result<Bytes, CallError> {
        PeerCalls::call(self, host, path, cluster, body, timeout).await
    }
}
