//! Admits `etcdctl snapshot save` on a hosted cluster, and audits its ranges and watches.
//!
//! A snapshot contains the Secrets that the rest of the etcd API seals. So RBAC must allow it, the audit log records it, and the client must have
//! asked for it in the TLS handshake: `wheelhouse cluster etcd` lends its certificate to every process that reaches its port, and asks only for
//! those of its own user.

use std::sync::Arc;

use tonic::Code;
use tonic::metadata::MetadataMap;
use wheelhouse_apiserver::etcd_snapshot::{ExportRequest, audit_read};
use wheelhouse_apiserver::{ApiServer, ConnectionInfo};
use wheelhouse_etcd::{Admission, Read, SnapshotPolicy};
use wheelhouse_etcd_file::{SnapshotFile, Translated};
use wheelhouse_maintenance::etcd_snapshot::{Export, Exported};
use wheelhouse_meta::{GroupResource, Status};
use wheelhouse_mvcc::{KeyRange, Snapshot};
use wheelhouse_objects::frozen;
use wheelhouse_objects::resource::ROOT;
use wheelhouse_objects::version::minor_of;
use wheelhouse_runtime::budget::{Account, Charge};

/// The ALPN name of HTTP/2 with snapshots. `services/cli/src/commands/etcd.rs` offers it.
pub const PROTOCOL: &[u8] = b"wheelhouse-etcd-snapshots";

/// Snapshots at once on one replica. Each keeps the objects of its revision in memory while they are overwritten.
pub const MAX_RUNNING: usize = 2;

const URI: &str = "/etcdserverpb.Maintenance/Snapshot";

const NOT_REQUESTED: &str =
    "a snapshot contains Secrets: run etcdctl as the user who runs `wheelhouse cluster etcd`, or start that with --snapshots-for-all";

/// The policy of one connection.
pub struct HostedSnapshots {
    pub server: Arc<ApiServer>,
    pub connection: ConnectionInfo,
    /// Whether the handshake chose [`PROTOCOL`].
    pub requested: bool,
    /// The replica's running snapshots.
    pub running: Account,
}

impl HostedSnapshots {
    async fn reserve(&self, request: &ExportRequest<'_>, state: &Snapshot) -> Result<Vec<Charge>, Box<Status>> {
        request.authorize().await?;
        if !self.requested {
            return Err(Status::forbidden(&GroupResource::new("", "secrets"), "", NOT_REQUESTED).into());
        }
        let busy = |reason: String| Status::too_many_requests(format!("{reason}; try again later"), 1);
        Ok(vec![
            self.running.try_charge(1).map_err(|_| busy(format!("{MAX_RUNNING} snapshots of this cluster are running")))?,
            self.server.streams().try_charge(1).map_err(|_| busy("the cluster is at its limit of streams".to_owned()))?,
            self.server.transit().try_charge(SnapshotFile::memory_bytes(state)).map_err(|exhausted| busy(exhausted.to_string()))?,
        ])
    }
}

#[tonic::async_trait]
impl SnapshotPolicy for HostedSnapshots {
    async fn admit(&self, metadata: MetadataMap, state: &Snapshot) -> Result<Admission, tonic::Status> {
        let request = ExportRequest::new(&self.server, &self.connection);
        let reserved = self.reserve(&request, state).await;
        request.record(URI, &metadata.into_headers(), reserved.as_ref().map(|_| state.revision()).map_err(AsRef::as_ref));
        let charges = reserved.map_err(|refusal| grpc_status(&refusal))?;
        let minor = minor_of(state).map_err(|error| tonic::Status::unavailable(error.to_string()))?;
        let mut export = Export::new(self.server.shared().catalogue_of(minor), state);
        Ok(Admission {
            translation: Box::new(move |record| export.record(record).map(|Exported { key, value }| Translated { key, value })),
            cpu: self.server.cpu().clone(),
            charges,
        })
    }

    fn admit_state(&self, state: &Snapshot) -> Result<(), tonic::Status> {
        check_complete(state)
    }

    async fn admit_read(&self, read: Read, key: &[u8], range_end: &[u8]) -> Result<(), tonic::Status> {
        let (verb, path) = match read {
            Read::Range => ("list", "/etcdserverpb.KV/Range"),
            Read::Watch => ("watch", "/etcdserverpb.Watch/Watch"),
        };
        audit_read(&self.server, &self.connection, verb, path, key, range_end).await.map_err(|refusal| grpc_status(&refusal))
    }
}

/// Refuses the states during a restore or an import, and the empty one before a cluster is loaded from its archive.
fn check_complete(state: &Snapshot) -> Result<(), tonic::Status> {
    frozen::check(state).map_err(|refusal| grpc_status(&refusal))?;
    let is_empty = state.records(&KeyRange::prefix(ROOT)).next().is_none();
    if is_empty { Err(tonic::Status::unavailable("etcdserver: the cluster has no objects yet; try again shortly")) } else { Ok(()) }
}

fn grpc_status(refusal: &Status) -> tonic::Status {
    let code = match refusal.code {
        429 => Code::ResourceExhausted,
        503 => Code::Unavailable,
        _ => Code::PermissionDenied,
    };
    tonic::Status::new(code, format!("etcdserver: {}", refusal.message))
}

#[cfg(test)]
mod tests {
    use wheelhouse_mvcc::{Command, Txn};
    use wheelhouse_store::{MemoryStore, Store};

    use super::*;

    #[tokio::test]
    async fn empty_and_frozen_states_are_unavailable() {
        let store = MemoryStore::default();
        let code = || check_complete(&store.snapshot()).map_err(|status| status.code());
        assert_eq!(code(), Err(Code::Unavailable));
        let load = Txn::default().put(frozen::KEY, "{}").put("/registry/core/namespaces/default", "{}");
        for (txn, expected) in [(load, Err(Code::Unavailable)), (Txn::default().delete(frozen::KEY), Ok(()))] {
            store.commit(Command::Txn { txn, fence: None }).await.unwrap();
            assert_eq!(code(), expected);
        }
    }
}
