//! Sends the spool of a replica that no longer runs here to its cluster's leader.
//!
//! A destroyed replica normally does that within a moment. If it cannot, because the bucket is away or an older build leads, its objects are
//! destroyed and the move ends all the same. Only its file stays, in quarantine, because it has the spool's keys. A replica that the fleet gave
//! up while its host was away is in quarantine too, and delivers its events in the same way.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use wheelhouse_base::{Backoff, ClusterId, HostName};
use wheelhouse_client::{ClientError, ListOptions};
use wheelhouse_kinds::fleet::control_plane_replica::Role;
use wheelhouse_kinds::fleet::{ControlPlaneReplica, GROUP, SYSTEM_NAMESPACE, VERSION};
use wheelhouse_runtime::{Stop, Tasks};

use super::peers::Route;
use super::spools::{self, Spools};
use crate::directory::{DirectoryError, ReplicaFile};
use crate::host::Host;
use crate::inventory::{ACTIVE, QUARANTINED};

/// How long the destruction of a replica waits. Other replicas of this host do not start meanwhile.
const WAIT: Duration = Duration::from_secs(3);

/// Between two lists of the cluster's replicas.
const POLL: Backoff = Backoff { first: Duration::from_millis(100), max: Duration::from_secs(60) };

const STOP_GRACE: Duration = Duration::from_secs(2);

/// Why a replica no longer runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Departure {
    /// Its spool is complete, so the log needs no Gap.
    Removed,
    /// It had lost its data, and perhaps events with it.
    Lost,
    /// It may be assigned again.
    Quarantined,
    /// Its quarantine is over, and the spool is given up.
    Expired,
}

impl Host {
    /// Hands over the spool of a replica whose objects are destroyed, and removes it together with the replica's file.
    pub(crate) async fn remove_with_spool(self: &Arc<Self>, name: &str, file: &ReplicaFile, departure: Departure) -> Result<(), DirectoryError> {
        // Members are destroyed by a deletion, whose last upload has emptied them, and after a lost quorum, when the survivors still hold events.
        let is_member = file.spec.suspended && file.spec.members.iter().any(|member| member.replica_id == file.spec.replica_id);
        let is_emptied = is_member && !spools::holds_events(&spools::folder(&self.directory, name));
        if is_emptied || departure == Departure::Expired || self.backups.is_none() || self.audit.is_off() {
            self.stop_hand_over(name).await;
            self.remove_spool(name)?;
            return self.directory.remove_replica(name);
        }
        let Some(mut done) = self.start_hand_over(name, file, departure) else { return Ok(()) };
        let waited = timeout(WAIT, &mut done).await;
        if matches!(waited, Ok(Ok(()))) {
            return self.directory.remove_replica(name);
        }
        tracing::warn!(replica = name, "failed to hand over the audit spool in time; keeping it in quarantine and retrying");
        if self.directory.path(&format!("{ACTIVE}/{name}.json")).exists() {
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
    pub(crate) fn hand_over_quarantined(self: &Arc<Self>, files: &BTreeMap<String, ReplicaFile>) {
        let quarantined = std::fs::read_dir(self.directory.path(QUARANTINED)).into_iter().flatten().flatten();
        for entry in quarantined.filter(|_| self.backups.is_some() && !self.audit.is_off()) {
            let entry = entry.file_name();
            let Some((name, file)) = entry.to_str().and_then(|entry| files.get_key_value(entry.strip_suffix(".json")?)) else { continue };
            if spools::folder(&self.directory, name).exists() && !self.directory.path(&format!("{ACTIVE}/{name}.json")).exists() {
                self.start_hand_over(name, file, Departure::Quarantined);
            }
        }
    }

    /// Closes the spool of `name`, if it is being handed over.
    pub(crate) async fn stop_hand_over(&self, name: &str) {
        let tasks = self.audit.leaving.lock().remove(name);
        if let Some(tasks) = tasks {
            tasks.stop(STOP_GRACE).await;
        }
    }

    pub(crate) async fn stop_hand_overs(&self) {
        let all = std::mem::take(&mut *self.audit.leaving.lock());
        futures::future::join_all(all.values().map(|tasks| tasks.stop(STOP_GRACE))).await;
    }

    /// The receiver gets a value once the spool is removed. `None` if a hand-over runs already.
    fn start_hand_over(self: &Arc<Self>, name: &str, file: &ReplicaFile, departure: Departure) -> Option<oneshot::Receiver<()>> {
        let mut leaving = self.audit.leaving.lock();
        if leaving.contains_key(name) {
            return None;
        }
        let (tasks, (sender, done)) = (Tasks::new(format!("{name} audit")), oneshot::channel());
        let (host, key, file, stop) = (Arc::clone(self), name.to_owned(), file.clone(), tasks.stop_signal());
        tasks.spawn("hand-over", async move {
            match host.hand_over(&key, &file, departure, stop).await {
                Ok(true) => drop(sender.send(())),
                Ok(false) => return,
                Err(error) => tracing::warn!(replica = key, error = format!("{error:#}"), "failed to hand over an audit spool; retrying"),
            }
            // Last, because it drops this task.
            host.audit.leaving.lock().remove(&key);
        });
        leaving.insert(name.to_owned(), tasks);
        Some(done)
    }

    /// Returns `false` if it was stopped first.
    async fn hand_over(&self, name: &str, file: &ReplicaFile, departure: Departure, mut stop: Stop) -> anyhow::Result<bool> {
        let cluster = &file.spec.cluster_id;
        let Some(hosts) = stop.or(self.hosts_of(cluster)).await else { return Ok(false) };
        let route = Route::among(self, cluster.clone(), hosts.unwrap_or_default());
        let bundle = file.bundle(&self.keys).map_err(anyhow::Error::msg)?;
        let spools = Spools::open(self, &file.spec, &bundle, Arc::clone(&route), None).await?;
        let sending = async {
            // A system replica reports once instead, which also covers the logs of the accounts that it never served.
            let is_complete = departure != Departure::Lost;
            spools.all().iter().filter(|_| is_complete && !cluster.is_system()).for_each(|spool| spool.retire());
            spools.drained().await;
            let mut pause = POLL.first;
            while is_complete && cluster.is_system() && route.report_emptied(file.spec.replica_id).await.is_err() {
                sleep(pause).await;
                pause = POLL.after(pause);
            }
        };
        let until_cluster_is_deleted = async {
            let mut pause = POLL.first;
            loop {
                sleep(pause).await;
                pause = POLL.after(pause);
                match self.hosts_of(cluster).await {
                    Ok(hosts) if hosts.is_empty() && departure != Departure::Quarantined => return,
                    Ok(hosts) => route.set_hosts(hosts),
                    Err(_) => {}
                }
            }
        };
        let is_done = tokio::select! {
            () = sending => true,
            () = until_cluster_is_deleted => true,
            () = stop.stopped() => false,
        };
        spools.close().await;
        if is_done {
            self.remove_spool(name)?;
        }
        Ok(is_done)
    }

    /// The hosts of a cluster's replicas, the leader's first.
    async fn hosts_of(&self, cluster: &ClusterId) -> Result<Vec<HostName>, ClientError> {
        let options = ListOptions { field_selector: format!("spec.clusterID={cluster}"), ..ListOptions::default() };
        let mut replicas: Vec<ControlPlaneReplica> =
            self.system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE).items(&options).await?;
        replicas.retain(|replica| !replica.is_deleting());
        replicas.sort_by_key(|replica| !replica.status.as_ref().is_some_and(|status| status.role == Role::Leader));
        Ok(replicas.into_iter().map(|replica| replica.spec.host).collect())
    }

    fn remove_spool(&self, name: &str) -> Result<(), DirectoryError> {
        let path = spools::folder(&self.directory, name);
        match std::fs::remove_dir_all(&path) {
            Err(source) if source.kind() != io::ErrorKind::NotFound => Err(DirectoryError::Write { path, source }),
            _ => Ok(()),
        }
    }
}
