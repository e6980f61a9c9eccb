//! What is done to a node group.

use jiff::Timestamp;
use parking_lot::Mutex;
use serde_json::Value as Json;
use wheelhouse_tenant_client::ApiError;

use super::schema::told;
use super::state::{NodeGroup, blockers, is_settled};
use crate::framework::{Context, Diagnostic, Failure, Path};
use crate::service::{CallError, Clock, LONG, SHORT, explain, follow, is_fresh, patiently};

pub async fn create(cx: &Context, wanted: NodeGroup) -> Result<NodeGroup, Failure<NodeGroup>> {
    let clock = Clock::start(wanted.timeout(|timeouts| &timeouts.create));
    let answer = ask_for(cx, &wanted, clock).await?;
    let group = wanted.clone().seen(&answer);
    let sized = NodeGroup { desired: wanted.desired.or(group.desired), max: wanted.max.or(group.max), ..wanted.clone() };
    let changes = sized.changes(&NodeGroup { machines: wanted.machines.clone(), ..group.clone() });
    // What an unfinished apply asked for may have been configured otherwise.
    if changes.as_object().is_none_or(serde_json::Map::is_empty) {
        return settled(cx, group, clock).await;
    }
    let patched = patch(cx, &group, &changes).await;
    let answer = patched.map_err(|error| Failure::from(explained(cx, &group, "update", error)).leaving(group))?;
    settled(cx, wanted.seen(&answer), clock).await
}

async fn ask_for(cx: &Context, wanted: &NodeGroup, clock: Clock) -> Result<Json, Failure<NodeGroup>> {
    let failed = |error| Failure::from(explained(cx, wanted, "create", error));
    let key = format!("terraform/{}/{}", wanted.cluster, wanted.name);
    loop {
        let there = find(cx, wanted).await.map_err(failed)?;
        if there.as_ref().is_some_and(is_going) {
            gone(cx, wanted, clock).await.map_err(failed)?;
            continue;
        }
        let (path, body) = (wanted.groups(), wanted.request());
        let made = patiently(cx, clock.patience(), || cx.api.post_once(&path, &body, &key)).await;
        return match (made, there) {
            (Ok(answer), None) => Ok(answer),
            (Ok(answer), Some(_)) if is_fresh(&answer, Timestamp::now()) => {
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
    match find(cx, &state).await {
        Ok(answer) => Ok(answer.filter(|answer| !is_going(answer)).map(|answer| state.seen(&answer))),
        Err(error) => Err(explained(cx, &state, "read", error).into()),
    }
}

pub async fn update(cx: &Context, prior: NodeGroup, wanted: NodeGroup) -> Result<NodeGroup, Failure<NodeGroup>> {
    let clock = Clock::start(wanted.timeout(|timeouts| &timeouts.update));
    // The service keeps the size that autoscaling chose, within the new range.
    let keeps_size = wanted.desired.is_none() && [wanted.autoscaling, prior.autoscaling].contains(&Some(true));
    let wanted = if keeps_size { wanted } else { wanted.sized() };
    let changes = wanted.changes(&prior);
    if changes.as_object().is_some_and(serde_json::Map::is_empty) {
        let (ready, desired) = (prior.ready, wanted.desired.or(prior.desired));
        return Ok(NodeGroup { ready, desired, ..wanted });
    }
    let answer = patch(cx, &prior, &changes).await.map_err(|error| explained(cx, &prior, "update", error))?;
    settled(cx, wanted.seen(&answer), clock).await
}

pub async fn delete(cx: &Context, state: NodeGroup) -> Result<(), Failure<NodeGroup>> {
    let clock = Clock::start(state.timeout(|timeouts| &timeouts.delete));
    let path = state.path();
    let failed = |error| Failure::from(explained(cx, &state, "delete", error));
    match patiently(cx, clock.patience(), || cx.api.delete(&path)).await {
        Err(error) if error.code() == 404 => Ok(()),
        Err(error) => Err(failed(error)),
        Ok(()) => gone(cx, &state, clock).await.map_err(failed),
    }
}

async fn find(cx: &Context, group: &NodeGroup) -> Result<Option<Json>, CallError> {
    let path = group.path();
    match patiently(cx, SHORT, || cx.api.get(&path)).await {
        Ok(answer) => Ok(Some(answer)),
        Err(error) if error.code() == 404 => Ok(None),
        Err(error) => Err(error),
    }
}

fn is_going(answer: &Json) -> bool {
    answer["state"] == "Deleting"
}

async fn patch(cx: &Context, group: &NodeGroup, changes: &Json) -> Result<Json, CallError> {
    let path = group.path();
    patiently(cx, LONG, || cx.api.patch(&path, changes)).await
}

/// Waits until the machines are as wanted, if that is wanted. A group that does not get there is kept, with what holds it back.
async fn settled(cx: &Context, group: NodeGroup, clock: Clock) -> Result<NodeGroup, Failure<NodeGroup>> {
    if group.wait == Some(false) {
        return Ok(group);
    }
    let (path, what) = (group.path(), format!("not all machines of node group {} are ready", group.name));
    let last = Mutex::new(Json::Null);
    let done = |answer: Option<&Json>| answer.is_some_and(is_settled);
    let progress = |answer: &Json| last.lock().clone_from(answer);
    match follow(cx, &path, clock, &what, progress, done).await {
        Ok(answer) => Ok(group.seen(&answer.unwrap_or_default())),
        Err(error) => {
            let last = last.into_inner();
            let mut told = explained(cx, &group, "roll out", error);
            if let Some(diagnostic) = told.first_mut() {
                diagnostic.detail = format!("{}\n\n{}", diagnostic.detail, blockers(&last)).trim_end().to_owned();
            }
            let left = if last.is_null() { group } else { group.seen(&last) };
            Err(Failure::from(told).leaving(left))
        }
    }
}

async fn gone(cx: &Context, group: &NodeGroup, clock: Clock) -> Result<(), CallError> {
    let (path, what) = (group.path(), format!("node group {} still exists", group.name));
    follow(cx, &path, clock, &what, |_| {}, |answer| answer.is_none()).await.map(drop)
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
