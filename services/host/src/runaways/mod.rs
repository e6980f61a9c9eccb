//! Holds the controllers of a cluster that ends hosts.
//!
//! ```text
//! a controller panics, loops or is halted ─────────────┐
//! the host dies while a cluster's memory surges ─▶ file ┴─▶ a strike in the cluster's own store ─▶ two strikes: no leader runs its controllers
//! ```
//!
//! The object that causes it stays in the store, so each next leader would meet the same end. The strikes are in that store too: every leader
//! reads them before it starts a controller, also while the system cluster is down. A host's death without a record, as in a power cut, counts
//! against nobody. The system cluster is never suspected.

pub(crate) mod hold;
pub(crate) mod strike;
pub(crate) mod watch;

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use wheelhouse_base::{Clock, ClusterId, SystemClock};
use wheelhouse_runtime::watchdog::{Failure, Subject};
use wheelhouse_store::Store;

use self::strike::Strike;
use crate::directory::Directory;
use crate::replica::Replica;

/// The strikes that are not in their clusters' stores yet, and the one that counts if the process dies now.
const FILE: &str = "runaways.json";

const STORE_TIMEOUT: Duration = Duration::from_secs(10);

/// This host's record of clusters that ran away.
pub(crate) struct Runaways {
    directory: Directory,
    records: Mutex<Records>,
    /// Held while the file is written, so that readers of `records` do not wait for the disk.
    saving: Mutex<()>,
}

#[derive(Default)]
struct Records {
    pending: Vec<(ClusterId, Strike)>,
    suspect: Option<(ClusterId, Strike)>,
    /// The clusters whose controllers have taken a thread for good. The end of this process is on their record already.
    stuck: Vec<ClusterId>,
}

impl Runaways {
    /// The previous process's suspect becomes a strike.
    pub fn load(directory: Directory) -> Self {
        let pending: Vec<(ClusterId, Strike)> = directory.read_json_or_default(FILE).unwrap_or_else(|error| {
            tracing::warn!(%error, "failed to read which clusters ran away");
            Vec::new()
        });
        for (cluster, strike) in &pending {
            tracing::error!(%cluster, cause = strike.cause, "the previous process ended while a cluster ran away");
        }
        Self { directory, records: Mutex::new(Records { pending, ..Records::default() }), saving: Mutex::default() }
    }

    /// Names the replica whose memory runs away now, if there is one.
    pub fn suspect(&self, replica: Option<&Replica>) {
        let replica = replica.filter(|replica| !self.records.lock().stuck.contains(&replica.id.cluster));
        let cluster = replica.map(|replica| &replica.id.cluster);
        if self.records.lock().suspect.as_ref().map(|(cluster, _)| cluster) != cluster {
            let cause = |replica: &Replica| format!("the cluster's memory grew to {}, and its host ended", replica.memory.measure());
            self.change(|records| {
                records.suspect = cluster.cloned().zip(replica.map(|replica| Strike::now(replica.store.applied_revision(), cause(replica))))
            });
        }
    }

    /// Records a strike, until its cluster's store has it. `replica` is `None` if it has stopped meanwhile.
    pub fn add(&self, cluster: &ClusterId, replica: Option<&Replica>, subject: &Subject, failure: &Failure) {
        let strike = Strike::of_controller(replica.and_then(|replica| replica.store.snapshot_if_loaded()), subject, failure);
        tracing::error!(%cluster, cause = strike.cause, "a cluster's controller ran away");
        self.change(|records| {
            if !matches!(failure, Failure::Panicked(_)) {
                records.stuck.push(cluster.clone());
                records.suspect.take_if(|(suspect, _)| suspect == cluster);
            }
            // Two hold it.
            if records.pending.iter().filter(|(other, _)| other == cluster).count() < 2 {
                records.pending.push((cluster.clone(), strike));
            }
        });
    }

    /// Whether a controller has taken a thread that only a restart gets back.
    pub fn has_lost_thread(&self) -> bool {
        !self.records.lock().stuck.is_empty()
    }

    /// Waits for this host's strikes against the cluster to reach its store, unless that takes long, as on a full disk.
    pub async fn until_stored(&self, cluster: &ClusterId) {
        let give_up = Instant::now() + STORE_TIMEOUT;
        while self.records.lock().pending.iter().any(|(other, _)| other == cluster) && Instant::now() < give_up {
            tokio::time::sleep(STORE_TIMEOUT / 50).await;
        }
    }

    fn pending(&self) -> Vec<(ClusterId, Strike)> {
        self.records.lock().pending.clone()
    }

    /// Forgets a strike that is stored, and those of any cluster that are too old to count.
    fn remove(&self, stored: Option<&Strike>) {
        let is_done = |strike: &Strike| Some(strike) == stored || SystemClock.now().since(strike.at) > strike::WINDOW;
        if self.records.lock().pending.iter().any(|(_, strike)| is_done(strike)) {
            self.change(|records| records.pending.retain(|(_, strike)| !is_done(strike)));
        }
    }

    fn change(&self, change: impl FnOnce(&mut Records)) {
        let (_saving, mut records) = (self.saving.lock(), self.records.lock());
        change(&mut records);
        let all: Vec<(ClusterId, Strike)> = records.pending.iter().chain(&records.suspect).cloned().collect();
        drop(records);
        if let Err(error) = self.directory.write_json(FILE, &all) {
            tracing::warn!(%error, "failed to record which clusters ran away");
        }
    }
}
