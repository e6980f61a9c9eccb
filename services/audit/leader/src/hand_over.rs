//! Sends the spool of a replica that no longer runs here to its cluster's leader.
//!
//! A destroyed replica normally does that within a moment. If it cannot, because the bucket is away, its objects are
//! destroyed and the move ends all the same. Only its file stays, in quarantine, because it has the spool's keys. A replica that the fleet gave
//! up while its host was away is in quarantine too, and delivers its events in the same way.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use tokio::sync::oneshot;
use tokio::time::sleep;
use wheelhouse_backup::Id;
use wheelhouse_base::{Backoff, ClusterId, HostName};
use wheelhouse_client::{ClientError, ListOptions};
use wheelhouse_kinds::fleet::control_plane_replica::{ReplicaSpec, Role};
use wheelhouse_kinds::fleet::{ControlPlaneReplica, GROUP, SYSTEM_NAMESPACE, VERSION};
use wheelhouse_pki::ClusterBundle;
use wheelhouse_runtime::removal::{self, Loss};
use wheelhouse_runtime::{Stop, Tasks};

use crate::HostAudit;
use crate::peers::Route;
use crate::spools::{self, Spools};

/// Between two lists of the cluster's replicas.
const POLL: Backoff = Backoff { first: Duration::from_millis(100), max: Duration::from_secs(60) };

const STOP_GRACE: Duration = Duration::from_secs(2);

/// Why a replica no longer runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Departure {
    /// Its spool is complete, so the log needs no Gap.
    Removed,
    /// It had lost its data, and perhaps events with it.
    Lost,
    /// It may be assigned again.
    Quarantined,
    /// Its quarantine is over, and the spool is given up.
    Expired,
}

impl HostAudit {
    /// Holds the spools of the replica `name`, if it ever had an event.
    pub fn spool_folder(&self, name: &str) -> PathBuf {
        self.service.data_dir.join("spool").join(name)
    }

    /// False if the spool of a destroyed replica can be removed at once.
    pub fn needs_hand_over(&self, name: &str, spec: &ReplicaSpec, departure: Departure) -> bool {
        // Members are destroyed by a deletion, whose last upload has emptied them, and after a lost quorum, when the survivors still hold events.
        let is_member = spec.suspended && spec.members.iter().any(|member| member.replica_id == spec.replica_id);
        let is_emptied = is_member && !spools::holds_events(&self.spool_folder(name));
        !is_emptied && departure != Departure::Expired && self.keeps_logs()
    }

    /// Closes the spool of `name`, if it is being handed over.
    pub async fn stop_hand_over(&self, name: &str) {
        let tasks = self.leaving.lock().remove(name);
        if let Some(tasks) = tasks {
            tasks.stop(STOP_GRACE).await;
        }
    }

    pub async fn stop_hand_overs(&self) {
        let all = std::mem::take(&mut *self.leaving.lock());
        futures::future::join_all(all.values().map(|tasks| tasks.stop(STOP_GRACE))).await;
    }

    /// The receiver gets a value once the spool is removed. `None` if a hand-over runs already.
    /// `bundle` has the cluster's keys, or why they cannot be read.
    pub fn start_hand_over(
        self: &Arc<Self>,
        name: &str,
        spec: &ReplicaSpec,
        bundle: Result<ClusterBundle, String>,
        departure: Departure,
    ) -> Option<oneshot::Receiver<()>> {
        let mut leaving = self.leaving.lock();
        if leaving.contains_key(name) {
            return None;
        }
        let (tasks, (sender, done)) = (Tasks::new(format!("{name} audit")), oneshot::channel());
        let (host, key, spec, stop) = (Arc::clone(self), name.to_owned(), spec.clone(), tasks.stop_signal());
        tasks.spawn("hand-over", async move {
            match host.hand_over(&key, &spec, bundle, departure, stop).await {
                Ok(true) => drop(sender.send(())),
                Ok(false) => return,
                Err(error) => tracing::warn!(replica = key, error = format!("{error:#}"), "failed to hand over an audit spool; retrying"),
            }
            // Last, because it drops this task.
            host.leaving.lock().remove(&key);
        });
        leaving.insert(name.to_owned(), tasks);
        Some(done)
    }

    /// Returns `false` if it was stopped first.
    async fn hand_over(
        &self,
        name: &str,
        spec: &ReplicaSpec,
        bundle: Result<ClusterBundle, String>,
        departure: Departure,
        mut stop: Stop,
    ) -> anyhow::Result<bool> {
        let cluster = &spec.cluster_id;
        let Some(hosts) = stop.or(self.hosts_of(cluster)).await else { return Ok(false) };
        let route = Route::among(self, cluster.clone(), hosts.unwrap_or_default());
        let bundle = bundle.map_err(anyhow::Error::msg)?;
        let failed = |verb: &str| format!("failed to {verb} {}", self.spool_folder(name).display());
        let spools = Spools::open(self, Id::of(spec), &bundle, Arc::clone(&route), None).await.with_context(|| failed("read"))?;
        let sending = async {
            // A system replica reports once instead, which also covers the logs of the accounts that it never served.
            let is_complete = departure != Departure::Lost;
            spools.all().iter().filter(|_| is_complete && !cluster.is_system()).for_each(|spool| spool.retire());
            spools.drained().await;
            let mut pause = POLL.first;
            while is_complete && cluster.is_system() && route.report_emptied(spec.replica_id).await.is_err() {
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
            self.remove_spool(name).with_context(|| failed("write"))?;
        }
        Ok(is_done)
    }

    /// The hosts of a cluster's replicas, the leader's first.
    async fn hosts_of(&self, cluster: &ClusterId) -> Result<Vec<HostName>, ClientError> {
        let options = ListOptions { field_selector: format!("spec.clusterID={cluster}"), ..ListOptions::default() };
        let mut replicas: Vec<ControlPlaneReplica> =
            self.service.system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE).items(&options).await?;
        replicas.retain(|replica| !replica.is_deleting());
        replicas.sort_by_key(|replica| !replica.status.as_ref().is_some_and(|status| status.role == Role::Leader));
        Ok(replicas.into_iter().map(|replica| replica.spec.host).collect())
    }

    /// Removes the spools of `name`, which must be closed. Missing is fine.
    pub fn remove_spool(&self, name: &str) -> io::Result<()> {
        removal::permit(&self.spool_folder(""), &self.spool_folder(name), Loss::OwnFiles)?.run()
    }
}
