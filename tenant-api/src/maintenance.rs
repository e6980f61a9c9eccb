//! Shows what a cluster's next maintenance window will do, and what the last one did. The fleet does the work.

use axum::Json;
use k8s_openapi::api::core::v1::ConfigMap;
use wheelhouse_base::{Timestamp, rfc3339};
use wheelhouse_client::ListOptions;
use wheelhouse_kinds::fleet::cluster::settings::table::MAINTENANCE_WINDOW;
use wheelhouse_kinds::fleet::{self, Cluster, Host, NodeGroup, Notification, SYSTEM_NAMESPACE, notification};
use wheelhouse_tenant_types::agent_offer::{self, Offer};
use wheelhouse_tenant_types::maintenance_plan::{self as plan, OldMachines, RUN, Run, UPGRADE_DUE};
use wheelhouse_tenant_types::{Maintenance, MaintenanceTask, TaskName, TaskState};

use crate::auth::Caller;
use crate::clusters::OnCluster;
use crate::nodes::agents;
use crate::problem::Problem;
use crate::state::App;

/// What a task would do, or why it would do nothing.
type Preview = Result<String, String>;

/// `GET /v1/clusters/{name}/maintenance`
pub async fn get(OnCluster(app, caller, cluster): OnCluster) -> Result<Json<Maintenance>, Problem> {
    Ok(Json(read(&app, &caller, &cluster).await?))
}

pub async fn read(app: &App, caller: &Caller, cluster: &Cluster) -> Result<Maintenance, Problem> {
    let (now, window, last) = (app.clock.now(), cluster.setting(&MAINTENANCE_WINDOW), RUN.get(&cluster.metadata));
    let paused_until = plan::paused_until(cluster, now).map(rfc3339);
    let mut shown = Maintenance { window: window.as_ref().map(ToString::to_string), paused_until, next: None, last: None };
    let next_after = |time| window.as_ref()?.next(time).map(|occurrence| Run::of(cluster, occurrence));
    let next = match next_after(now) {
        Some(run) if last.as_ref().is_some_and(|last| (last.opens, last.closes) == (run.opens, run.closes)) => {
            next_after(Timestamp::from_secs(run.closes))
        }
        next => next,
    };
    if let Some(mut run) = next {
        // Always later than now, which tells the plans that this is a preview.
        let at = Timestamp::from_secs(run.starts.max(now.as_secs() + 1));
        for name in plan::chosen(cluster) {
            let preview = match (plan::obstacle(cluster, at), name) {
                (Some(obstacle), _) => Err(obstacle),
                (None, TaskName::Agents) => preview_agents(app, caller, cluster, at).await?,
                (None, TaskName::Version) => preview_version(caller, cluster, [now, at]).await?,
                (None, _) => preview_machines(caller, cluster, run.opens).await?,
            };
            let state = if preview.is_ok() { TaskState::Planned } else { TaskState::Skipped };
            run.set(MaintenanceTask::new(name, state, preview.unwrap_or_else(|reason| reason)));
        }
        shown.next = Some(run.shown());
    }
    shown.last = last.map(Run::shown);
    Ok(shown)
}

async fn preview_agents(app: &App, caller: &Caller, cluster: &Cluster, at: Timestamp) -> Result<Preview, Problem> {
    let hosts = app.system.api(fleet::GROUP, fleet::VERSION, "hosts", "").items(&ListOptions::default()).await;
    let hosts: Vec<Host> = hosts.map_err(|error| Problem::from_client("list of hosts", "", &error))?;
    let Some(builds) = agent_offer::common(&hosts) else { return Ok(Err(plan::OFFER_UNKNOWN.to_owned())) };
    let stored = app.system.api("", "v1", "configmaps", SYSTEM_NAMESPACE).find::<ConfigMap>(agent_offer::NAME).await;
    let offer = Offer::read(stored.map_err(|error| Problem::from_client("offer of agents", "", &error))?.as_ref()).following(builds, app.clock.now());
    if let Some(obstacle) = offer.obstacle(at) {
        return Ok(Err(obstacle));
    }
    Ok(match agents::nodes(app, caller, cluster).await {
        Ok(nodes) => plan::agents(&offer, &nodes, String::new(), at).map(|(_, message)| message),
        Err(problem) => Ok(format!("upgrades the outdated agents, which cannot be counted now: {}", problem.detail)),
    })
}

async fn preview_version(caller: &Caller, cluster: &Cluster, times: [Timestamp; 2]) -> Result<Preview, Problem> {
    let name = format!("{}.{}", UPGRADE_DUE.to_ascii_lowercase(), cluster.name());
    let notice = caller.objects(notification::PLURAL).find::<Notification>(&name).await;
    let notice = notice.map_err(|error| Problem::from_client("notification", &name, &error))?;
    Ok(plan::version(cluster, notice.as_ref(), crate::level::for_minors(&caller.system).await?, "", times)
        .map(|order| plan::describe_upgrade(&order)))
}

async fn preview_machines(caller: &Caller, cluster: &Cluster, opens: i64) -> Result<Preview, Problem> {
    let groups: Vec<NodeGroup> =
        caller.node_groups().items(&ListOptions::default()).await.map_err(|error| Problem::from_client("node group", "", &error))?;
    let own = groups.iter().filter(|group| group.spec.cluster_ref == cluster.name());
    Ok(OldMachines::find(own, plan::launched_before(cluster, opens).unwrap_or(i64::MIN)).plan())
}
