//! The calls between hosts.
//!
//! | Path | From, to | Body | Answer |
//! |---|---|---|---|
//! | `/audit/batch` | a spool, the leader | the log's name, a line feed, the batch | the sequencer's |
//! | `/audit/batch` | a reader, the leader | empty | empty, once the waiting events are stored |
//! | `/audit/replica` | the leader, a replica's host | the replica's id | a [`Presence`] |
//! | `/audit/emptied` | a replica that leaves, the leader | the replica's id | empty, once it is noted |
//! | `/audit/head` | a new leader, a member's host | the log's id | the last sequence stored there |
//! | `/audit/head` | the same | empty | the [`Continuity`] of its disk |

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::future::BoxFuture;
use http::StatusCode;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use wheelhouse_audit_log::{Link, LogId, transfer_time};
use wheelhouse_backup::{Group, Replica};
use wheelhouse_base::{ClusterId, HostName, ReplicaId};
use wheelhouse_kinds::fleet::ControlPlaneReplica;
use wheelhouse_store::Store;

use crate::calls::{Call, Peers, Refusal};
use crate::stamp::Continuity;
use crate::{HostAudit, Leading, Owner, ReplicaAudit, destinations};

const BATCH: &str = "/audit/batch";
const REPLICA: &str = "/audit/replica";
const EMPTIED: &str = "/audit/emptied";
const HEAD: &str = "/audit/head";

/// The calls that a host must pass to [`HostAudit::answer`].
pub const PATHS: [&str; 5] = [BATCH, REPLICA, EMPTIED, HEAD, destinations::STATUS];

/// Without the [`transfer_time`].
const CALL_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a replica without clients tries to empty its spool before it answers.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
const PRESENCE_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a read waits for the upload that it has asked for.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(2);

/// A dead member delays a new leader's first segment by this much.
const HEAD_TIMEOUT: Duration = Duration::from_secs(1);

/// The replicas on this host.
pub trait Replicas: Send + Sync {
    fn running(&self, cluster: &ClusterId) -> Vec<Arc<ReplicaAudit>>;

    /// Whether the replica `name` is assigned here and has its data, even if it does not run.
    fn is_stored(&self, name: &str) -> bool;
}

/// What a host knows of a replica's events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Presence {
    /// It has events, or may get some.
    Present,
    /// It serves no clients, and the bucket has all its events.
    Emptied,
    /// The host has no archive.
    Unrecorded,
    /// It was destroyed or has lost its data.
    Absent,
}

/// The way to a cluster's leader.
pub(super) struct Route {
    peers: Arc<dyn Peers>,
    cluster: ClusterId,
    /// A member knows its leader. Not a [`Replica`], whose API server holds this route.
    member: Option<(Arc<dyn Store>, Arc<dyn Group>)>,
    /// A former member tries the hosts of the present ones.
    hosts: Mutex<Vec<HostName>>,
}

/// A spool's way to its sequencer.
pub(super) struct LogLink {
    pub route: Arc<Route>,
    pub log: String,
}

impl Route {
    pub fn to_leader_of(host: &HostAudit, replica: &Replica) -> Arc<Self> {
        let member = Some((Arc::clone(&replica.store), Arc::clone(&replica.group)));
        Arc::new(Self { peers: Arc::clone(&host.peers), cluster: replica.id.cluster.clone(), member, hosts: Mutex::default() })
    }

    pub fn among(host: &HostAudit, cluster: ClusterId, hosts: Vec<HostName>) -> Arc<Self> {
        Arc::new(Self { peers: Arc::clone(&host.peers), cluster, member: None, hosts: Mutex::new(hosts) })
    }

    pub fn set_hosts(&self, hosts: Vec<HostName>) {
        *self.hosts.lock() = hosts;
    }

    /// Reports to the leader that a replica's spool is empty.
    pub async fn report_emptied(&self, replica: ReplicaId) -> Result<(), String> {
        self.call(EMPTIED, replica.to_string().into()).await.map(drop)
    }

    /// Asks the leader to store the events that wait. After a failure, the reader gets what the bucket has.
    pub async fn ask_for_upload(&self) {
        let _ = tokio::time::timeout(UPLOAD_TIMEOUT, self.call(BATCH, Bytes::new())).await;
    }

    async fn call(&self, path: &'static str, body: Bytes) -> Result<Bytes, String> {
        let mut failure = "the cluster has no leader".to_owned();
        for host in self.candidates() {
            match self.peers.call(&host, path, &self.cluster, body.clone(), CALL_TIMEOUT + transfer_time(body.len())).await {
                Ok(answer) => return Ok(answer),
                Err(error) => failure = format!("{host}: {error}"),
            }
        }
        Err(failure)
    }

    fn candidates(&self) -> Vec<HostName> {
        let Some((store, group)) = &self.member else { return self.hosts.lock().clone() };
        let leader = store.leadership().borrow().leader;
        leader.and_then(|leader| group.members().remove(&leader)).into_iter().collect()
    }
}

#[async_trait]
impl Link for LogLink {
    async fn send(&self, batch: Bytes) -> Result<Bytes, String> {
        self.route.call(BATCH, [self.log.as_bytes(), b"\n".as_slice(), &batch[..]].concat().into()).await
    }
}

impl Leading {
    /// Asks the host `at` about one of its replicas. `None` if it does not answer.
    pub(super) async fn presence(&self, replica: ReplicaId, at: &HostName) -> Option<Presence> {
        let answer = self.host.peers.call(at, REPLICA, &self.replica.id.cluster, replica.to_string().into(), PRESENCE_TIMEOUT).await;
        serde_json::from_slice(&answer.ok()?).ok()
    }

    /// Asks the host `at` how far it has led a log. `None` if it has not, or does not answer.
    pub(super) async fn head_at(&self, log: &LogId, at: &HostName) -> Option<u64> {
        serde_json::from_slice(&self.host.peers.call(at, HEAD, &self.replica.id.cluster, log.to_string().into(), HEAD_TIMEOUT).await.ok()?).ok()
    }

    /// Asks the host `at` about its disk. `None` if it does not answer.
    pub(super) async fn continuity_at(&self, at: &HostName) -> Option<Continuity> {
        serde_json::from_slice(&self.host.peers.call(at, HEAD, &self.replica.id.cluster, Bytes::new(), HEAD_TIMEOUT).await.ok()?).ok()
    }
}

impl HostAudit {
    /// Answers another host's call of one of the [`PATHS`].
    pub fn answer<'a>(&'a self, replicas: &'a dyn Replicas, path: &'a str, call: Call) -> BoxFuture<'a, Result<Bytes, Refusal>> {
        Box::pin(async move {
            match path {
                BATCH if call.body.is_empty() && !call.cluster.is_system() => upload_for_reader(replicas, &call).await,
                BATCH => receive_batch(replicas, &call).await,
                REPLICA => Ok(serde_json::to_vec(&own_presence(self, replicas, &call.cluster, replica_id(&call)?).await).unwrap_or_default().into()),
                EMPTIED => note_emptied(replicas, &call).await,
                HEAD if call.body.is_empty() => Ok(serde_json::json!(self.continuity).to_string().into()),
                HEAD => own_head(self, replicas, &call),
                destinations::STATUS => Ok(destinations::own_status(self, &String::from_utf8_lossy(&call.body))),
                _ => Err(Refusal::new(StatusCode::NOT_IMPLEMENTED, "unknown call")),
            }
        })
    }
}

async fn receive_batch(replicas: &dyn Replicas, call: &Call) -> Result<Bytes, Refusal> {
    let end = call.body.iter().position(|byte| *byte == b'\n').unwrap_or(0);
    let owner = std::str::from_utf8(&call.body[..end]).ok().and_then(Owner::parse);
    let owner = owner.filter(|owner| (*owner == Owner::Cluster) != call.cluster.is_system());
    let owner = owner.ok_or_else(|| Refusal::new(StatusCode::BAD_REQUEST, "the batch names no log of this cluster"))?;
    let leading = leading(replicas, call)?;
    // The sequencer would drop the batch without an error, and the spool would send it again and again.
    leading.claim_bucket().await.map_err(|error| Refusal::new(StatusCode::SERVICE_UNAVAILABLE, error))?;
    leading.sequencer(&owner).receive(call.body.slice(end + 1..)).map_err(|error| Refusal::new(StatusCode::BAD_REQUEST, error))
}

async fn upload_for_reader(replicas: &dyn Replicas, call: &Call) -> Result<Bytes, Refusal> {
    let uploaded = tokio::time::timeout(UPLOAD_TIMEOUT, leading(replicas, call)?.upload_for_reader()).await;
    uploaded.map(|()| Bytes::new()).map_err(|_| Refusal::new(StatusCode::SERVICE_UNAVAILABLE, "the upload is late"))
}

async fn note_emptied(replicas: &dyn Replicas, call: &Call) -> Result<Bytes, Refusal> {
    let (leading, replica) = (leading(replicas, call)?, replica_id(call)?);
    leading.note_emptied(&[replica]).await.map_err(|error| Refusal::new(StatusCode::SERVICE_UNAVAILABLE, error))?;
    Ok(Bytes::new())
}

async fn own_presence(host: &HostAudit, replicas: &dyn Replicas, cluster: &ClusterId, id: ReplicaId) -> Presence {
    let name = ControlPlaneReplica::object_name(cluster, id);
    let Some(audit) = replicas.running(cluster).into_iter().find(|audit| audit.replica.id.replica == id) else {
        return if replicas.is_stored(&name) || host.leaving.lock().contains_key(&name) { Presence::Present } else { Presence::Absent };
    };
    let Some(spools) = audit.spools.as_ref().filter(|_| !host.is_off()) else { return Presence::Unrecorded };
    let is_emptied = !audit.replica.serves && tokio::time::timeout(DRAIN_TIMEOUT, spools.drained()).await.is_ok();
    if is_emptied { Presence::Emptied } else { Presence::Present }
}

fn own_head(host: &HostAudit, replicas: &dyn Replicas, call: &Call) -> Result<Bytes, Refusal> {
    let log = String::from_utf8_lossy(&call.body).parse::<LogId>().map_err(|error| Refusal::new(StatusCode::BAD_REQUEST, error))?;
    let head = replicas.running(&call.cluster).iter().filter_map(|audit| host.noted_head(&audit.replica.id, &log)).max();
    Ok(serde_json::json!(head).to_string().into())
}

fn leading(replicas: &dyn Replicas, call: &Call) -> Result<Arc<Leading>, Refusal> {
    let leading = replicas.running(&call.cluster).iter().find_map(|audit| audit.leading());
    leading.ok_or_else(|| Refusal::new(StatusCode::MISDIRECTED_REQUEST, "it does not lead the cluster, or has no archive"))
}

fn replica_id(call: &Call) -> Result<ReplicaId, Refusal> {
    serde_json::from_slice(&call.body).map_err(|_| Refusal::new(StatusCode::BAD_REQUEST, "the body is not a replica id"))
}
