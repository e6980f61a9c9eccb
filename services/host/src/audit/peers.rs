//! The calls between hosts.
//!
//! | Path | From, to | Body | Answer |
//! |---|---|---|---|
//! | `/audit/batch` | a spool, the leader | the log's name, a line feed, the batch | the sequencer's |
//! | `/audit/replica` | the leader, a replica's host | the replica's id | a [`Presence`] |
//! | `/audit/emptied` | a replica that leaves, the leader | the replica's id | empty, once it is noted |

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http::StatusCode;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use wheelhouse_audit_log::Link;
use wheelhouse_base::{ClusterId, HostName, ReplicaId};
use wheelhouse_kinds::fleet::ControlPlaneReplica;
use wheelhouse_replication::ReplicatedStore;
use wheelhouse_store::Store;

use super::{Leading, Owner};
use crate::host::Host;
use crate::inventory::ACTIVE;
use crate::peer_calls::{Call, CallError, PeerCalls, Refusal};

const BATCH: &str = "/audit/batch";
const REPLICA: &str = "/audit/replica";
const EMPTIED: &str = "/audit/emptied";

/// A batch has a few megabytes at most.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a replica without clients tries to empty its spool before it answers.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
const PRESENCE_TIMEOUT: Duration = Duration::from_secs(2);

/// What a host knows of a replica's events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Presence {
    /// It has events, or may get some.
    Present,
    /// It serves no clients, and the bucket has all its events.
    Emptied,
    /// The host has no archive, or runs an older build.
    Unrecorded,
    /// It was destroyed or has lost its data.
    Absent,
}

/// The way to a cluster's leader.
pub(super) struct Route {
    calls: Arc<PeerCalls>,
    cluster: ClusterId,
    /// A member knows its leader.
    store: Option<ReplicatedStore>,
    /// A former member tries the hosts of the present ones.
    hosts: Mutex<Vec<HostName>>,
}

/// A spool's way to its sequencer.
pub(super) struct LogLink {
    pub route: Arc<Route>,
    pub log: String,
}

impl Route {
    pub fn to_leader_of(host: &Host, store: ReplicatedStore) -> Arc<Self> {
        Arc::new(Self { calls: Arc::clone(&host.calls), cluster: store.id().cluster.clone(), store: Some(store), hosts: Mutex::default() })
    }

    pub fn among(host: &Host, cluster: ClusterId, hosts: Vec<HostName>) -> Arc<Self> {
        Arc::new(Self { calls: Arc::clone(&host.calls), cluster, store: None, hosts: Mutex::new(hosts) })
    }

    pub fn set_hosts(&self, hosts: Vec<HostName>) {
        *self.hosts.lock() = hosts;
    }

    /// Reports to the leader that a replica's spool is empty.
    pub async fn report_emptied(&self, replica: ReplicaId) -> Result<(), String> {
        self.call(EMPTIED, replica.to_string().into()).await.map(drop)
    }

    async fn call(&self, path: &'static str, body: Bytes) -> Result<Bytes, String> {
        let mut failure = "the cluster has no leader".to_owned();
        for host in self.candidates() {
            match self.calls.call(&host, path, &self.cluster, body.clone(), CALL_TIMEOUT).await {
                Ok(answer) => return Ok(answer),
                Err(error) => failure = format!("{host}: {error}"),
            }
        }
        Err(failure)
    }

    fn candidates(&self) -> Vec<HostName> {
        let Some(store) = &self.store else { return self.hosts.lock().clone() };
        let leader = store.leadership().borrow().leader;
        store.members().into_iter().filter(|member| Some(member.replica) == leader).map(|member| member.host).collect()
    }
}

#[async_trait]
impl Link for LogLink {
    async fn send(&self, batch: Bytes) -> Result<Bytes, String> {
        self.route.call(BATCH, [self.log.as_bytes(), b"\n".as_slice(), &batch[..]].concat().into()).await
    }
}

/// Asks the host `at` about one of its replicas. `None` if it does not answer.
pub(super) async fn presence(host: &Host, cluster: &ClusterId, replica: ReplicaId, at: &HostName) -> Option<Presence> {
    match host.calls.call(at, REPLICA, cluster, replica.to_string().into(), PRESENCE_TIMEOUT).await {
        Ok(answer) => serde_json::from_slice(&answer).ok(),
        Err(CallError::OlderHost) => Some(Presence::Unrecorded),
        Err(_) => None,
    }
}

/// Registers this host's handlers.
pub(crate) fn serve(host: &Arc<Host>) {
    for path in [BATCH, REPLICA, EMPTIED] {
        let weak = Arc::downgrade(host);
        host.calls.serve(path, move |call| {
            let host = weak.upgrade();
            async move {
                let host = host.ok_or_else(|| Refusal::new(StatusCode::SERVICE_UNAVAILABLE, "the host is stopping"))?;
                match path {
                    BATCH => receive_batch(&host, &call).await,
                    REPLICA => Ok(serde_json::to_vec(&own_presence(&host, &call.cluster, replica_id(&call)?).await).unwrap_or_default().into()),
                    _ => note_emptied(&host, &call).await,
                }
            }
        });
    }
}

async fn receive_batch(host: &Host, call: &Call) -> Result<Bytes, Refusal> {
    let end = call.body.iter().position(|byte| *byte == b'\n').unwrap_or(0);
    let owner = std::str::from_utf8(&call.body[..end]).ok().and_then(Owner::parse);
    let owner = owner.filter(|owner| (*owner == Owner::Cluster) != call.cluster.is_system());
    let owner = owner.ok_or_else(|| Refusal::new(StatusCode::BAD_REQUEST, "the batch names no log of this cluster"))?;
    let leading = leading(host, call)?;
    // The sequencer would drop the batch without an error, and the spool would send it again and again.
    leading.claim_bucket().await.map_err(|error| Refusal::new(StatusCode::SERVICE_UNAVAILABLE, error))?;
    leading.sequencer(&owner).receive(call.body.slice(end + 1..)).map_err(|error| Refusal::new(StatusCode::BAD_REQUEST, error))
}

async fn note_emptied(host: &Host, call: &Call) -> Result<Bytes, Refusal> {
    let (leading, replica) = (leading(host, call)?, replica_id(call)?);
    leading.note_emptied(&[replica]).await.map_err(|error| Refusal::new(StatusCode::SERVICE_UNAVAILABLE, error))?;
    Ok(Bytes::new())
}

async fn own_presence(host: &Host, cluster: &ClusterId, id: ReplicaId) -> Presence {
    let name = ControlPlaneReplica::object_name(cluster, id);
    let Some(replica) = host.replicas_of(cluster).into_iter().find(|replica| replica.id.replica == id) else {
        let is_stored = host.directory.path(&format!("{ACTIVE}/{name}.json")).exists() && !host.lost().contains_key(&name);
        return if is_stored || host.audit.leaving.lock().contains_key(&name) { Presence::Present } else { Presence::Absent };
    };
    let Some(spools) = replica.audit.spools.as_ref().filter(|_| !host.audit.is_off()) else { return Presence::Unrecorded };
    let is_emptied = !replica.serves && tokio::time::timeout(DRAIN_TIMEOUT, spools.drained()).await.is_ok();
    if is_emptied { Presence::Emptied } else { Presence::Present }
}

fn leading(host: &Host, call: &Call) -> Result<Arc<Leading>, Refusal> {
    let leading = host.replicas_of(&call.cluster).iter().find_map(|replica| replica.audit.leading());
    leading.ok_or_else(|| Refusal::new(StatusCode::MISDIRECTED_REQUEST, "it does not lead the cluster, or has no archive"))
}

fn replica_id(call: &Call) -> Result<ReplicaId, Refusal> {
    serde_json::from_slice(&call.body).map_err(|_| Refusal::new(StatusCode::BAD_REQUEST, "the body is not a replica id"))
}
