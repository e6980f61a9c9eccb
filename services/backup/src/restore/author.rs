//! Records who ordered a restore, for the audit log and for diffs.

use std::time::Duration;

use tokio::time::{sleep, timeout};
use wheelhouse_access::audit::SERVICE_USER;
use wheelhouse_base::{Point, Revision};
use wheelhouse_kinds::fleet::cluster::backup::{Origin, OriginKind};
use wheelhouse_kinds::fleet::{Annotation, ControlPlaneReplica, GROUP, SYSTEM_NAMESPACE, VERSION, annotations};
use wheelhouse_maintenance::backup::rewinds::Rewind;
use wheelhouse_mvcc::Txn;

use super::step::Ending;
use super::{RETRY, Restorer};
use crate::keys::{self, FROZEN, Marker};

/// Outlasts an election in the system cluster. A longer outage must not hold up a restore.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

impl Restorer<'_> {
    /// `None` if no restore runs, or the system cluster is down.
    pub(super) async fn author(&self) -> Option<String> {
        self.own_annotation(annotations::RESTORE_AUTHOR).await
    }

    /// Of this replica's object. `None` also if the system cluster is down.
    pub(super) async fn own_annotation(&self, annotation: Annotation<str>) -> Option<String> {
        let replicas = self.backup.service.system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE);
        let name = ControlPlaneReplica::object_name(&self.replica.id.cluster, self.replica.id.replica);
        let lookup = async {
            loop {
                if let Ok(found) = replicas.find::<ControlPlaneReplica>(&name).await {
                    return found;
                }
                sleep(RETRY.first).await;
            }
        };
        let own = timeout(LOOKUP_TIMEOUT, Box::pin(lookup)).await.ok()??;
        annotation.get(&own.metadata)
    }

    /// Empty for a restore that has failed, or whose last transaction has committed already.
    pub(super) fn record_in_place(&self, ending: &Ending) -> Txn {
        match (ending, keys::read(&self.state(), FROZEN)) {
            (Ending::Restored { .. }, Some(Marker::Restoring { target, before, author, .. })) => {
                self.record(author.unwrap_or_else(|| SERVICE_USER.to_owned()), target, before)
            }
            _ => Txn::default(),
        }
    }

    /// Empty unless a tenant has ordered this group with `--lost`.
    pub(super) async fn record_rebuild(&self, origin: &Origin, target: Point) -> Txn {
        let is_rebuilt = origin.kind == OriginKind::Recovery && !self.replica.id.cluster.is_system();
        let Some(archive) = self.backup.archive.as_ref().filter(|_| is_rebuilt) else { return Txn::default() };
        let Some(author) = self.author().await else { return Txn::default() };
        let catalog = self.persist("list the archive", None, || archive.catalog()).await;
        self.record(author, target, catalog.end().unwrap_or(target).revision)
    }

    fn record(&self, user: String, target: Point, before: Revision) -> Txn {
        Rewind::new(user, target, before, self.backup.service.clock.now()).record(&self.state(), self.replica.id.replica)
    }
}
