//! The routes for copies of volumes, below `/wheelhouse/backup`.
//!
//! `GET /volumes` lists the claims with their last copies and their [`standing`], `POST /volumes` orders copies now, and `GET /volume-copies` lists those of one claim.

pub(crate) mod check;
pub mod placement;
pub mod standing;
mod users;
pub mod waiting;

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;
use serde::Deserialize;
use serde_json::{Value, json};
use wheelhouse_access::Answer;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, MODE_ANNOTATION, Mode, STATE_ANNOTATION, Volume, VolumeCopy, is_unreachable};
use wheelhouse_kinds::core::persistentvolume::node_disk;
use wheelhouse_meta::{Reason, Status};
use wheelhouse_mvcc::{KeyRange, KeyValue, Snapshot};
use wheelhouse_objects::reads::{at_least, linearizable};
use wheelhouse_objects::stored;

use self::standing::{Standing, State};
use crate::Reply;
use crate::backup::{RecallError, Request};

pub const VOLUMES_PREFIX: &str = "/registry/core/persistentvolumes/";
pub const CLAIMS_PREFIX: &str = "/registry/core/persistentvolumeclaims/";
pub const NODES_PREFIX: &str = "/registry/core/nodes/";
pub const PODS_PREFIX: &str = "/registry/core/pods/";

/// Without an interval, a copy that a user has ordered is late after this.
pub const LATE_WITHOUT_INTERVAL: Duration = Duration::from_secs(3600);
/// The leader and the replicas write to the same PersistentVolume.
const MAX_ATTEMPTS: usize = 8;

/// The copies that a cluster can restore. The host implements it with the cluster's archive.
#[async_trait]
pub trait Copies: Send + Sync {
    /// The setting `volumeBackups`.
    fn interval(&self) -> Option<Duration>;

    /// The copy, and the claim that it was taken of as `namespace/name`.
    async fn find(&self, id: &CopyId) -> Result<(VolumeCopy, String), RecallError>;

    /// This cluster's latest copies of claims of this name, newest first.
    async fn of_claim(&self, namespace: &str, claim: &str) -> Result<Vec<VolumeCopy>, RecallError>;
}

/// Selects one claim, or all.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Order {
    /// `namespace/name`
    claim: Option<String>,
}

/// The node-disk volumes that are bound to claims, by name.
pub fn all(state: &Snapshot) -> Vec<Volume> {
    let range = KeyRange::prefix(format!("{VOLUMES_PREFIX}{}", node_disk::volume_name("")));
    state.records(&range).filter_map(|record| bound(state, &decode(record))).collect()
}

/// One of [`all`].
pub fn find(state: &Snapshot, name: &str) -> Option<Volume> {
    bound(state, &object(state, VOLUMES_PREFIX, name)?)
}

/// An object of the core group. `path` is its name, after its namespace and a slash if it has one.
pub fn object(state: &Snapshot, prefix: &str, path: &str) -> Option<Value> {
    state.get(format!("{prefix}{path}").as_bytes()).map(|record| decode(record))
}

/// `Null` for a value that is not JSON. The result has the wrong `kind`.
pub fn decode(record: &KeyValue) -> Value {
    stored::decode(&record.value, "v1", "Object", record.mod_revision).unwrap_or_default()
}

/// [`Volume::problem`], for a cluster that makes copies at `interval`.
pub fn problem(state: &Snapshot, volume: &Volume, interval: Option<Duration>, now: Timestamp) -> Option<String> {
    // Only an open order needs the Node, which is large.
    let node = if volume.copies.is_open() { object(state, NODES_PREFIX, &volume.node) } else { None };
    volume.problem(node.as_ref(), interval.unwrap_or(LATE_WITHOUT_INTERVAL), now)
}

fn bound(state: &Snapshot, volume: &Value) -> Option<Volume> {
    let reference = &volume["spec"]["claimRef"];
    Volume::of(volume, &object(state, CLAIMS_PREFIX, &format!("{}/{}", reference["namespace"].as_str()?, reference["name"].as_str()?))?)
}

fn copies<'a>(request: &Request<'a>) -> Answer<&'a dyn Copies> {
    let message = "this service has no archive, so volumes cannot be copied; ask the operator to set one up";
    request.past.and_then(|past| past.copies()).ok_or_else(|| Status::failure(409, Reason::Conflict, message, None).into())
}

pub(crate) async fn list(request: &Request<'_>) -> Answer<Reply> {
    let state = linearizable(request.cluster.store).await?;
    let standings = standing::standings(&state, "", request.cluster.clock.now());
    show(request, &state, &all(&state), waiting::all(&state).iter().map(waiting::Waiting::item).collect(), &standings)
}

pub(crate) async fn history(request: &Request<'_>) -> Answer<Reply> {
    let (namespace, claim) = request.query.text("claim").split_once('/').ok_or_else(|| Status::bad_request("claim must be NAMESPACE/NAME"))?;
    Reply::json(&json!({"items": copies(request)?.of_claim(namespace, claim).await?.iter().map(public).collect::<Vec<_>>()}))
}

/// Returns the volumes that it has ordered copies of.
pub(crate) async fn order(request: &Request<'_>) -> Answer<Reply> {
    let Order { claim } = serde_json::from_slice(request.body).map_err(|error| Status::bad_request(format!("invalid request: {error}")))?;
    let refuse = |message: String| Err(Status::failure(409, Reason::Conflict, message, None).into());
    copies(request)?;
    let mut volumes = all(&linearizable(request.cluster.store).await?);
    volumes.retain(|volume| claim.as_ref().is_none_or(|claim| *claim == format!("{}/{}", volume.namespace, volume.claim)));
    let found = volumes.len();
    volumes.retain(|volume| volume.mode != Mode::Off);
    match claim {
        _ if !volumes.is_empty() => {}
        Some(claim) if found == 0 => {
            return refuse(format!("no claim {claim:?} is bound to a node-disk volume; check its name, its class and its phase"));
        }
        Some(claim) => return refuse(format!("the claim {claim:?} has opted out with its annotation {MODE_ANNOTATION}, or is ephemeral")),
        None if found > 0 => return refuse("the cluster has no node-disk volumes to copy: all have opted out, or are ephemeral".to_owned()),
        None => return refuse("the cluster has no node-disk volumes to copy".to_owned()),
    }
    for volume in &volumes {
        order_one(request, &volume.name).await?;
    }
    let state = at_least(request.cluster.store, request.registry.revision()).await?;
    show(request, &state, &volumes.iter().filter_map(|volume| find(&state, &volume.name)).collect::<Vec<_>>(), Vec::new(), &[])
}

async fn order_one(request: &Request<'_>, name: &str) -> Answer<()> {
    let resource = request.catalogue.stored("", "persistentvolumes").ok_or_else(Status::path_not_found)?;
    let mut attempts = 1;
    loop {
        let state = linearizable(request.cluster.store).await?;
        let (Some(mut object), Some(mut volume)) = (object(&state, VOLUMES_PREFIX, name), find(&state, name)) else { return Ok(()) };
        volume.copies.order(request.cluster.clock.now());
        object["kind"] = resource.info().kind.into();
        object["metadata"]["annotations"][STATE_ANNOTATION] = json!(volume.copies).to_string().into();
        match request.registry.update(resource, &object, false).await {
            Err(status) if status.is(Reason::Conflict) && attempts < MAX_ATTEMPTS => attempts += 1,
            updated => return updated.map(drop),
        }
    }
}

/// Adds `volumes` to `items`.
fn show(request: &Request<'_>, state: &Snapshot, volumes: &[Volume], mut items: Vec<Value>, standings: &[Standing]) -> Answer<Reply> {
    let interval = copies(request).ok().and_then(Copies::interval);
    items.extend(volumes.iter().map(|volume| {
        json!({
            "namespace": volume.namespace, "claim": volume.claim, "volume": volume.name, "node": volume.node,
            "nodeLost": volume.copies.is_open() && is_lost(state, &volume.node),
            "excluded": volume.mode == Mode::Off, "live": volume.mode == Mode::Live, "lastCopy": volume.copies.last.as_ref().map(public),
            "ordered": volume.copies.ordered, "ended": volume.copies.ended, "failure": volume.copies.failure,
            "problem": problem(state, volume, interval, request.cluster.clock.now()),
        })
    }));
    let by_name: HashMap<_, _> = standings.iter().map(|one| ((one.namespace.clone(), one.claim.clone()), one)).collect();
    for item in &mut items {
        let [namespace, claim] = ["namespace", "claim"].map(|field| item[field].as_str().unwrap_or_default().to_owned());
        let Some(standing) = by_name.get(&(namespace, claim)) else { continue };
        if item["restoring"] == true || (standing.is_orphaned && standing.state == State::Blocked) {
            item["problem"] = standing.message.as_str().into();
        }
    }
    items.sort_by_cached_key(|item| ["namespace", "claim"].map(|field| item[field].as_str().map(str::to_owned)));
    Reply::json(&json!({"intervalSeconds": interval.map(|interval| interval.as_secs()), "items": items, "claims": standings}))
}

fn public(copy: &VolumeCopy) -> Value {
    let pause = Duration::from_millis(copy.pause_millis).as_secs_f64();
    json!({"id": copy.id, "time": copy.time, "bytes": copy.bytes, "uploadedBytes": copy.uploaded_bytes, "pauseSeconds": pause})
}

/// Whether the node does not exist or has stopped reporting.
fn is_lost(state: &Snapshot, node: &str) -> bool {
    object(state, NODES_PREFIX, node).is_none_or(|node| is_unreachable(&node))
}
