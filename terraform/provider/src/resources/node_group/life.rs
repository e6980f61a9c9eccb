//! What is done to a node group.

use jiff::Timestamp;
use parking_lot::Mutex;
use wheelhouse_tenant_client::{Api, ApiError, Reply};
use wheelhouse_tenant_types::{self as types, NodeGroupPatch, NodeGroupState, consent};

use super::schema::told;
use super::state::{NodeGroup, blockers, is_settled};
use crate::framework::{Context, Diagnostic, Failure, Path};
use crate::resources::claims;
use crate::service::{self, CallError, Clock, LONG, explain, follow, is_fresh, parent, patiently};

pub async fn create(cx: &Context, wanted: NodeGroup) -> Result<NodeGroup, Failure<NodeGroup>> {
    let clock = Clock::start(wanted.timeout(|timeouts| &timeouts.create));
    let cluster = parent(cx, &wanted.cluster, None).await.map_err(|error| explained(cx, &wanted, "create", error))?;
    let wanted = NodeGroup { cluster_id: cluster.map(|cluster| cluster.id), shown_volumes: Some(consent::shown([])), ..wanted };
    let answer = ask_for(cx, &wanted, clock).await?;
    let group = wanted.clone().seen(answer);
    let sized = NodeGroup { desired: wanted.desired.or(group.desired), max: wanted.max.or(group.max), ..wanted.clone() };
    let changes = sized.changes(&NodeGroup { machines: wanted.machines.clone(), ..group.clone() });
    // What an unfinished apply asked for may have been configured otherwise.
    if changes == NodeGroupPatch::default() {
        return settled(cx, group, clock).await;
    }
    let patched = patch(cx, &group, &changes).await;
    let answer = patched.map_err(|error| Failure::from(explained(cx, &group, "update", error)).leaving(group))?;
    settled(cx, wanted.seen(answer), clock).await
}

async fn ask_for(cx: &Context, wanted: &NodeGroup, clock: Clock) -> Result<types::NodeGroup, Failure<NodeGroup>> {
    let failed = |error| Failure::from(explained(cx, wanted, "create", error));
    let key = format!("terraform/{}/{}", wanted.cluster, wanted.name);
    loop {
        let there = find(cx, wanted).await.map_err(failed)?;
        if there.as_ref().is_some_and(is_going) {
            gone(cx, wanted, clock).await.map_err(failed)?;
            continue;
        }
        let body = wanted.request();
        let made = patiently(cx, clock.patience(), || async { Ok(cx.api.once(&key)?.create_node_group(&wanted.cluster, &body).await?.value) }).await;
        return match (made, there) {
            (Ok(answer), None) => Ok(answer),
            (Ok(answer), Some(_)) if is_fresh(answer.created_at.as_deref(), Timestamp::now()) => {
                cx.warn(Diagnostic::warning(
                    format!("Adopted existing node group {} of cluster {}", wanted.name, wanted.cluster),
                    "An interrupted apply created it. It is now in the state.",
                ));
                Ok(answer)
            }
            (Ok(_), Some(_)) => Err(exists(wanted)),
            (Err(error), Some(_)) if error.code() == 409 => Err(exists(wanted)),
            (Err(error), _) if error.code() == 404 => {
                let mut told = explained(cx, wanted, "create", error);
                told.iter_mut().for_each(|diagnostic| diagnostic.path = Path::attribute("cluster"));
                Err(told.into())
            }
            (Err(error), _) => Err(failed(error)),
        };
    }
}

fn exists(wanted: &NodeGroup) -> Failure<NodeGroup> {
    let detail = format!(
        "To manage it with Terraform, import it: `terraform import wheelhouse_node_group.<label> {}/{}`. Otherwise choose another name.",
        wanted.cluster, wanted.name
    );
    Diagnostic::error(format!("A node group named {:?} already exists", wanted.name), detail).at(Path::attribute("name")).into()
}

pub async fn read(cx: &Context, state: NodeGroup) -> Result<Option<NodeGroup>, Failure<NodeGroup>> {
    let failed = |error| explained(cx, &state, "read", error);
    let Some(cluster) = parent(cx, &state.cluster, state.cluster_id.as_deref()).await.map_err(failed)? else { return Ok(None) };
    let answer = find(cx, &state).await.map_err(failed)?.filter(|answer| !is_going(answer));
    Ok(answer.map(|answer| NodeGroup { cluster_id: Some(cluster.id), shown_volumes: Some(consent::shown([&answer])), ..state }.seen(answer)))
}

pub async fn update(cx: &Context, prior: NodeGroup, wanted: NodeGroup) -> Result<NodeGroup, Failure<NodeGroup>> {
    let clock = Clock::start(wanted.timeout(|timeouts| &timeouts.update));
    // The service keeps the size that autoscaling chose, within the new range.
    let keeps_size = wanted.desired.is_none() && [wanted.autoscaling, prior.autoscaling].contains(&Some(true));
    let wanted = if keeps_size { wanted } else { wanted.sized() };
    let changes = wanted.changes(&prior);
    if wanted.roll_trigger.is_some() && wanted.roll_trigger != prior.roll_trigger {
        let failed = |error| explained(cx, &prior, "roll", error);
        if changes != NodeGroupPatch::default() {
            patch(cx, &prior, &changes).await.map_err(failed)?;
        }
        let answer = patiently(cx, LONG, || cx.api.roll_node_group(&prior.cluster, &prior.name)).await.map_err(failed)?;
        return settled(cx, wanted.seen(answer.value), clock).await;
    }
    if changes == NodeGroupPatch::default() {
        let (ready, desired) = (prior.ready, wanted.desired.or(prior.desired));
        return Ok(NodeGroup { ready, desired, ..wanted });
    }
    let answer = patch(cx, &prior, &changes).await.map_err(|error| explained(cx, &prior, "update", error))?;
    settled(cx, wanted.seen(answer), clock).await
}

pub async fn delete(cx: &Context, state: NodeGroup) -> Result<(), Failure<NodeGroup>> {
    let clock = Clock::start(state.timeout(|timeouts| &timeouts.delete));
    let failed = |error| Failure::from(explained(cx, &state, "delete", error));
    let (cluster, name) = (&state.cluster, &state.name);
    let send = |api: Api| async move { api.delete_node_group(cluster, name).await };
    match claims::give_up(cx, clock.patience(), cluster, state.shown_volumes.as_deref(), send).await {
        Err(error) if error.code() == 404 => Ok(()),
        Err(error) => Err(failed(error)),
        Ok(()) => gone(cx, &state, clock).await.map_err(failed),
    }
}

async fn find(cx: &Context, group: &NodeGroup) -> Result<Option<types::NodeGroup>, CallError> {
    service::find(cx, || cx.api.node_group(&group.cluster, &group.name)).await
}

fn is_going(answer: &types::NodeGroup) -> bool {
    answer.state == NodeGroupState::Deleting
}

async fn patch(cx: &Context, group: &NodeGroup, changes: &NodeGroupPatch) -> Result<types::NodeGroup, CallError> {
    let send = |api: Api| async move { api.patch_node_group(&group.cluster, &group.name, changes).await };
    Ok(claims::give_up(cx, LONG, &group.cluster, group.shown_volumes.as_deref(), send).await?.value)
}

/// Waits until the machines are as wanted, if that is wanted. A group that does not get there is kept, with what holds it back.
async fn settled(cx: &Context, group: NodeGroup, clock: Clock) -> Result<NodeGroup, Failure<NodeGroup>> {
    // A suspended cluster's machines start only when it resumes.
    if group.wait == Some(false) || service::cluster(cx, &group.cluster).await.is_ok_and(|cluster| cluster.suspended) {
        return Ok(group);
    }
    let what = format!("not all machines of node group {} are ready", group.name);
    let last = Mutex::new(None);
    let done = |answer: Option<&Reply<types::NodeGroup>>| answer.is_some_and(|answer| is_settled(answer));
    let progress = |answer: &Reply<types::NodeGroup>| *last.lock() = Some(answer.value.clone());
    match follow(cx, clock, |left| cx.api.follow_node_group(&group.cluster, &group.name, left, &what, &progress, &done)).await {
        Ok(answer) => Ok(group.seen(answer.unwrap_or_default().value)),
        Err(error) => {
            let mut told = explained(cx, &group, "roll out", error);
            let Some(last) = last.into_inner() else { return Err(Failure::from(told).leaving(group)) };
            if let Some(diagnostic) = told.first_mut() {
                diagnostic.detail = format!("{}\n\n{}", diagnostic.detail, blockers(&last)).trim_end().to_owned();
            }
            Err(Failure::from(told).leaving(group.seen(last)))
        }
    }
}

async fn gone(cx: &Context, group: &NodeGroup, clock: Clock) -> Result<(), CallError> {
    let what = format!("node group {} still exists", group.name);
    follow(cx, clock, |left| cx.api.follow_node_group(&group.cluster, &group.name, left, &what, |_| {}, |answer| answer.is_none())).await.map(drop)
}

/// The API's field names are not all ours.
fn explained(cx: &Context, group: &NodeGroup, verb: &str, error: CallError) -> Vec<Diagnostic> {
    match error {
        CallError::Api(ApiError::Refused { problem, .. }) if !problem.errors.is_empty() => {
            problem.errors.iter().map(|field| told(&field.field, &field.message)).collect()
        }
        error => explain(cx, &format!("Failed to {verb} node group {} of cluster {}", group.name, group.cluster), error),
    }
}
