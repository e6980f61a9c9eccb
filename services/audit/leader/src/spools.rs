//! The spools of one replica, in `spool/REPLICA/LOG/` of the data directory. A system replica has one for each account that it serves.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::join_all;
use parking_lot::Mutex;
use wheelhouse_audit_log::{ACCOUNT_SPOOL_BYTES, CLUSTER_SPOOL_BYTES, Folder, Keys, Spool, SpoolParts, Timing};
use wheelhouse_backup::Id;
use wheelhouse_base::Clock;
use wheelhouse_kinds::fleet::ControlPlaneReplica;
use wheelhouse_pki::ClusterBundle;
use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::cpu_time::CpuBudget;
use wheelhouse_runtime::removal::{self, Loss};

use crate::peers::{LogLink, Route};
use crate::reserve::{Reserving, Spare};
use crate::{HostAudit, Owner};

/// The spools are closed by then, so their tasks have nothing left to write.
const STOP_GRACE: Duration = Duration::from_secs(1);

pub(super) struct Spools {
    pub keys: Keys,
    id: Id,
    clock: Arc<dyn Clock>,
    folder: PathBuf,
    spare: Arc<Spare>,
    route: Arc<Route>,
    /// Not the replica's, because a watch writes its last event while those stop.
    tasks: Tasks,
    open: Mutex<BTreeMap<Owner, Spool>>,
    /// Held while a spool is opened, so that no folder has two.
    opening: tokio::sync::Mutex<()>,
    is_closed: AtomicBool,
}

impl Spools {
    /// Opens every spool that is on disk, and that of a tenant's cluster in any case.
    pub async fn open(host: &HostAudit, id: Id, bundle: &ClusterBundle, route: Arc<Route>, budget: Option<CpuBudget>) -> io::Result<Arc<Self>> {
        let folder = host.spool_folder(&ControlPlaneReplica::object_name(&id.cluster, id.replica));
        let tasks = Tasks::with_budget(format!("{id} audit"), budget);
        let spare = Arc::clone(&host.spare);
        let spools = Self {
            keys: keys_of(bundle),
            id,
            clock: Arc::clone(&host.service.clock),
            folder,
            spare,
            route,
            tasks,
            open: Mutex::default(),
            opening: Default::default(),
            is_closed: AtomicBool::new(false),
        };
        if let Err(error) = spools.open_all().await {
            spools.close().await;
            return Err(error);
        }
        Ok(Arc::new(spools))
    }

    async fn open_all(&self) -> io::Result<()> {
        if !self.id.cluster.is_system() {
            return self.of(&Owner::Cluster).await.map(drop);
        }
        let entries = match std::fs::read_dir(&self.folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            entries => entries?.collect::<io::Result<Vec<_>>>()?,
        };
        for entry in entries {
            if let Some(owner) = entry.file_name().to_str().and_then(Owner::parse) {
                self.of(&owner).await?;
            }
        }
        Ok(())
    }

    pub fn get(&self, owner: &Owner) -> Option<Spool> {
        self.open.lock().get(owner).cloned()
    }

    /// Opens the spool if this is its first use.
    pub async fn of(&self, owner: &Owner) -> io::Result<Spool> {
        if let Some(spool) = self.get(owner) {
            return Ok(spool);
        }
        let _opening = self.opening.lock().await;
        if let Some(spool) = self.get(owner) {
            return Ok(spool);
        }
        let parts = SpoolParts {
            disk: Arc::new(Reserving { folder: Folder::new(self.folder.join(owner.name())), spare: Arc::clone(&self.spare) }),
            log: owner.log(&self.id.cluster),
            replica: self.id.replica.to_string(),
            keys: Arc::clone(&self.keys),
            limit: if *owner == Owner::Cluster { CLUSTER_SPOOL_BYTES } else { ACCOUNT_SPOOL_BYTES },
            link: Arc::new(LogLink { route: Arc::clone(&self.route), log: owner.name() }),
            clock: Arc::clone(&self.clock),
            timing: Timing::default(),
            tasks: self.tasks.clone(),
        };
        let spool = Spool::open(parts).await?;
        self.open.lock().insert(owner.clone(), spool.clone());
        Ok(spool)
    }

    pub fn all(&self) -> Vec<Spool> {
        self.open.lock().values().cloned().collect()
    }

    pub fn owners(&self) -> Vec<Owner> {
        self.open.lock().keys().cloned().collect()
    }

    /// Removes a spool with its folder, unless it is in use or has events. No request may be about to use it.
    pub async fn remove_if_idle(&self, owner: &Owner) -> io::Result<()> {
        let _opening = self.opening.lock().await;
        if !self.get(owner).is_some_and(|spool| spool.is_idle()) {
            return Ok(());
        }
        let (owned, folder) = (self.folder.clone(), self.folder.join(owner.name()));
        tokio::task::spawn_blocking(move || removal::permit(&owned, &folder, Loss::OwnFiles)?.run()).await??;
        self.open.lock().remove(owner);
        Ok(())
    }

    /// Returns once the bucket has every event.
    pub async fn drained(&self) {
        join_all(self.all().iter().map(|spool| spool.drained())).await;
    }

    /// A later event would open a spool again, while the replica's next start may own its folder.
    pub fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Relaxed)
    }

    pub async fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
        for error in join_all(self.all().iter().map(|spool| spool.close())).await.into_iter().filter_map(Result::err) {
            tracing::warn!(replica = %self.id, %error, "failed to close an audit spool; its log will report a gap");
        }
        self.tasks.stop(STOP_GRACE).await;
    }
}

/// A rotation restarts the replica, so its keys never change.
pub(super) fn keys_of(bundle: &ClusterBundle) -> Keys {
    let keys = bundle.archive_keys();
    Arc::new(move || keys.clone())
}

/// Whether a replica's closed spools may have something to send. One that is drained has only an empty file.
pub(super) fn holds_events(folder: &Path) -> bool {
    let entries = |folder: &Path| std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries(folder).any(|spool| entries(&spool.path()).any(|file| file.metadata().is_ok_and(|file| file.len() > 0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_with_records_is_worth_a_hand_over() {
        let replica = tempfile::tempdir().unwrap();
        let spool = replica.path().join("cluster");
        std::fs::create_dir(&spool).unwrap();
        std::fs::write(spool.join("1"), "").unwrap();
        assert!(!holds_events(replica.path()) && !holds_events(&replica.path().join("absent")));
        std::fs::write(spool.join("2"), "record").unwrap();
        assert!(holds_events(replica.path()));
    }
}
