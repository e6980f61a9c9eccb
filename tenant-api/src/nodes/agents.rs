//! The nodes' agents: the offered builds, the join script, and orders to upgrade.

use std::time::Duration;

use axum::Json;
use axum::http::StatusCode;
use futures::future::join_all;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ListMeta;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_kinds::fleet::cluster::settings::Record;
use wheelhouse_pki::ClusterBundle;
use wheelhouse_tenant_types::agent_protocol::{self, AgentNode, Order, PATH, PROGRESS_NAME};
use wheelhouse_tenant_types::{AgentBuild, AgentUpgrade, AgentUpgradeRequest, Agents, JoinScript, UpgradePhase};

use crate::auth::Caller;
use crate::cluster_access::bundle;
use crate::cluster_access::reader::{ClusterReader, require_ready, unreachable};
use crate::clusters::{OnCluster, patch_spec};
use crate::draw::Draw;
use crate::pages::Sent;
use crate::problem::Problem;
use crate::state::App;

const JSON: &str = "application/json";
const DEFAULT_TRIAL_SECONDS: u32 = 60;
const MAX_TRIAL_SECONDS: u32 = 600;
/// Enough for the 100 waves of 5,000 nodes with the longest trial.
const ORDER_LIFE: Duration = Duration::from_secs(24 * 3600);
const ORDER_ID_LENGTH: usize = 10;
/// Of 250 nodes each: twice the largest cluster.
const MAX_PAGES: usize = 40;

#[derive(Deserialize)]
struct List<T> {
    metadata: ListMeta,
    items: Vec<T>,
}

/// `GET /v1/clusters/{name}/agents`
pub async fn get(OnCluster(app, caller, cluster): OnCluster) -> Result<Json<Agents>, Problem> {
    Ok(Json(read(&app, &caller, &cluster).await?))
}

/// `POST /v1/clusters/{name}/agents`
pub async fn post(OnCluster(app, caller, cluster): OnCluster, sent: Sent<AgentUpgradeRequest>) -> Result<(StatusCode, Json<AgentUpgrade>), Problem> {
    Ok((StatusCode::ACCEPTED, Json(upgrade(&app, &caller, &cluster, sent.read()?.trial_seconds).await?)))
}

/// `GET /v1/clusters/{name}/join-script`
pub async fn join_script(OnCluster(app, caller, cluster): OnCluster) -> Result<Json<JoinScript>, Problem> {
    Ok(Json(script(&app, &caller, &cluster).await?))
}

pub async fn script(app: &App, caller: &Caller, cluster: &Cluster) -> Result<JoinScript, Problem> {
    require_ready(cluster)?;
    let bundle = bundle(app, cluster).await?;
    // Any host's build can join, so this also works while the hosts are being upgraded.
    let builds: Vec<AgentBuild> = ClusterReader::as_service(app, caller, cluster, &bundle)?.json(PATH, JSON).await.map_err(|_| unreachable())?;
    if builds.is_empty() {
        return Err(Problem::conflict("the service offers no agent; ask the operator to install wheelhouse-node on the hosts"));
    }
    let authority = bundle.authority().map_err(|_| Problem::internal("failed to parse the cluster's CA"))?;
    let server_name = format!("{}.{}", cluster.cluster_id(), app.base_domain);
    Ok(JoinScript::new(&app.endpoint, &server_name, &authority.hash(), &bundle.trusted_cas(), &builds))
}

pub async fn read(app: &App, caller: &Caller, cluster: &Cluster) -> Result<Agents, Problem> {
    let reader = ClusterReader::open(app, caller, cluster).await?;
    let bundle = bundle(app, cluster).await?;
    // First, so that the nodes are at least as new as a result.
    let upgrade = last_upgrade(app, caller, cluster, &bundle).await?.map(|(_, status)| status);
    let builds = common_builds(app, caller, cluster, &bundle).await?;
    Ok(agent_protocol::agents(builds, list(&reader).await?, upgrade))
}

pub async fn nodes(app: &App, caller: &Caller, cluster: &Cluster) -> Result<Vec<AgentNode>, Problem> {
    list(&ClusterReader::open(app, caller, cluster).await?).await
}

/// All Nodes, each reduced to a `T` as it is decoded.
pub(super) async fn list<T: DeserializeOwned>(reader: &ClusterReader) -> Result<Vec<T>, Problem> {
    let mut nodes = Vec::new();
    let mut next = String::new();
    for _ in 0..MAX_PAGES {
        let query = serde_urlencoded::to_string([("limit", "250"), ("continue", next.as_str())]).unwrap_or_default();
        let page: List<T> = reader.json(&format!("/api/v1/nodes?{query}"), JSON).await?;
        nodes.extend(page.items);
        next = page.metadata.continue_.unwrap_or_default();
        if next.is_empty() {
            return Ok(nodes);
        }
    }
    Err(Problem::conflict("the cluster has too many nodes to list here; use kubectl"))
}

/// Returns a running upgrade to the same builds instead of starting another.
pub async fn upgrade(app: &App, caller: &Caller, cluster: &Cluster, trial_seconds: Option<u32>) -> Result<AgentUpgrade, Problem> {
    let trial_seconds = trial_seconds.unwrap_or(DEFAULT_TRIAL_SECONDS);
    if !(1..=MAX_TRIAL_SECONDS).contains(&trial_seconds) {
        return Err(Problem::invalid("trialSeconds", format!("must be between 1 and {MAX_TRIAL_SECONDS} seconds")));
    }
    require_ready(cluster)?;
    if cluster.spec.held {
        return Err(Problem::conflict("the cluster is held; release it first"));
    }
    let bundle = bundle(app, cluster).await?;
    let builds = common_builds(app, caller, cluster, &bundle).await?;
    if builds.is_empty() {
        return Err(Problem::conflict("the cluster's hosts offer no common agent; try again when the operator has upgraded all of them"));
    }
    let last = last_upgrade(app, caller, cluster, &bundle).await?;
    if let Some((_, status)) = last.filter(|(order, status)| order.builds == builds && status.phase == UpgradePhase::Running) {
        return Ok(status);
    }
    let now = app.clock.now();
    let order = Order { id: Draw::fresh().id(ORDER_ID_LENGTH), builds, trial_seconds, expires: now.plus(ORDER_LIFE).as_secs() };
    let fields = Order::SETTING.set_to(&Record(Some(order.clone())));
    patch_spec(caller, cluster.name(), fields).await?;
    Ok(order.status(None, now.as_secs()))
}

async fn last_upgrade(app: &App, caller: &Caller, cluster: &Cluster, bundle: &ClusterBundle) -> Result<Option<(Order, AgentUpgrade)>, Problem> {
    let Some(order) = Order::of(&cluster.settings()) else { return Ok(None) };
    let path = format!("/api/v1/namespaces/kube-system/configmaps?fieldSelector=metadata.name%3D{PROGRESS_NAME}");
    let stored: List<ConfigMap> = ClusterReader::as_service(app, caller, cluster, bundle)?.json(&path, JSON).await?;
    let status = order.status(stored.items.first(), app.clock.now().as_secs());
    Ok(Some((order, status)))
}

/// The builds that a node gets from whichever replica it reaches.
async fn common_builds(app: &App, caller: &Caller, cluster: &Cluster, bundle: &ClusterBundle) -> Result<Vec<AgentBuild>, Problem> {
    let readers = ClusterReader::of_replicas(app, Some(caller), cluster, bundle)?;
    let reads: Vec<_> = readers.iter().map(|reader| reader.json::<Vec<AgentBuild>>(PATH, JSON)).collect();
    let offers = join_all(reads).await.into_iter().flatten();
    offers.reduce(|common, other| common.into_iter().filter(|build| other.contains(build)).collect()).ok_or_else(unreachable)
}
