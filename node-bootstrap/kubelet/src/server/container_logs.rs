//! `/containerLogs/{namespace}/{pod}/{container}`: which of a container's logs is meant, and how much of it. The choice is pure.

use std::time::Duration;

use http::StatusCode;
use k8s_openapi::api::core::v1::{ContainerState, ContainerStatus, Pod};
use tokio::sync::{mpsc, watch};
use wheelhouse_base::Timestamp;

use super::State;
use super::answer::{self, Answer};
use super::query::Query;
use super::route::Named;
use crate::lifecycle;
use crate::logs::{self, Options, Reader, Writer};
use crate::pods::PodView;
use crate::spec::meta;

/// Pieces of 64 KiB that wait for a slow client.
const PIECES: usize = 2;

/// What is asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Asked {
    options: Options,
    previous: bool,
}

/// Why a query cannot be served: it cannot be read, or it makes no sense.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BadQuery {
    Decode,
    Invalid,
}

/// The fields of `PodLogOptions`, and the older `tail`.
fn asked(query: &Query, now: Timestamp) -> Result<Asked, BadQuery> {
    let number = |name: &str, least: i64| match query.integer(name) {
        Err(_) => Err(BadQuery::Decode),
        Ok(Some(number)) if number < least => Err(BadQuery::Invalid),
        Ok(number) => Ok(number),
    };
    let size = |number: i64| usize::try_from(number).unwrap_or(usize::MAX);
    let tail = match query.text("tail") {
        Some("all") => None,
        Some(_) => number("tail", 0)?,
        None => number("tailLines", 0)?,
    };
    let seconds = number("sinceSeconds", 1)?;
    let time = query.text("sinceTime").map(|text| wheelhouse_meta::time::parse(text).ok_or(BadQuery::Decode)).transpose()?;
    let since = match (seconds, time) {
        (Some(_), Some(_)) => return Err(BadQuery::Invalid),
        (Some(seconds), None) => {
            let ago = Duration::from_secs(u64::try_from(seconds).unwrap_or(0));
            Some(Timestamp::from_micros(now.as_micros().saturating_sub(i64::try_from(ago.as_micros()).unwrap_or(i64::MAX))))
        }
        (None, time) => time,
    };
    let stream = match query.text("stream") {
        None | Some("All") => None,
        // Both of them cannot be had together, as upstream has it.
        Some(_) if tail.is_some() => return Err(BadQuery::Invalid),
        Some("Stdout") => Some("stdout"),
        Some("Stderr") => Some("stderr"),
        Some(_) => return Err(BadQuery::Invalid),
    };
    let options = Options {
        follow: query.flag("follow"),
        tail: tail.map(size),
        since,
        timestamps: query.flag("timestamps"),
        limit_bytes: number("limitBytes", 1)?.map(size),
        stream,
    };
    Ok(Asked { options, previous: query.flag("previous") })
}

/// The id of the container whose log is meant; the texts are upstream's, and are what `kubectl logs` shows.
fn container_id(pod: &str, name: &str, status: Option<&ContainerStatus>, previous: bool) -> Result<String, String> {
    let Some(status) = status else { return Err(format!("container {name:?} in pod {pod:?} is not available")) };
    let terminated = |state: &Option<ContainerState>| state.as_ref().and_then(|state| state.terminated.clone());
    let last = terminated(&status.last_state).and_then(|last| last.container_id);
    if previous {
        return last.ok_or_else(|| format!("previous terminated container {name:?} in pod {pod:?} not found"));
    }
    let state = status.state.clone().unwrap_or_default();
    let now = match (&state.running, &state.terminated) {
        (Some(_), _) => status.container_id.clone(),
        (None, Some(terminated)) => terminated.container_id.clone(),
        (None, None) => None,
    };
    if let Some(id) = now.or(last) {
        return Ok(id);
    }
    let waits = |why: &str| format!("container {name:?} in pod {pod:?} is waiting to start: {why}");
    match state.waiting.map(|waiting| waiting.reason.unwrap_or_default()) {
        Some(reason) if reason == "ErrImagePull" => Err(waits("image can't be pulled")),
        Some(reason) if reason == "ImagePullBackOff" => Err(waits("trying and failing to pull image")),
        Some(reason) => Err(waits(&reason)),
        None => Err(format!("container {name:?} in pod {pod:?} is waiting to start - no logs yet")),
    }
}

fn status_of<'a>(pod: &'a Pod, name: &str) -> Option<&'a ContainerStatus> {
    let status = pod.status.as_ref()?;
    let all = [&status.container_statuses, &status.init_container_statuses, &status.ephemeral_container_statuses];
    all.into_iter().flat_map(|list| list.iter().flatten()).find(|status| status.name == name)
}

/// Follows one container by what its pod's worker sees.
struct Followed<'a> {
    state: &'a State,
    uid: String,
    id: String,
    changes: watch::Receiver<()>,
}

impl Writer for Followed<'_> {
    fn has_ended(&mut self) -> bool {
        self.changes.mark_unchanged();
        let Some(view) = self.state.shared.pod(&self.uid) else { return true };
        !view.runtime.containers.iter().any(|container| container.id == self.id && container.is_alive())
    }

    async fn changed(&mut self) {
        // An error means that the kubelet stops, of which the follower hears otherwise.
        if self.changes.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

pub(super) fn serve(state: &std::sync::Arc<State>, named: &Named, query: &Query) -> Answer {
    let asked = match asked(query, state.clock.now()) {
        Ok(asked) => asked,
        Err(BadQuery::Decode) => return answer::message(StatusCode::BAD_REQUEST, "Unable to decode query."),
        Err(BadQuery::Invalid) => return answer::message(StatusCode::UNPROCESSABLE_ENTITY, "Invalid request."),
    };
    let Some(PodView { pod, runtime, .. }) = state.shared.named(&named.namespace, &named.pod) else {
        return answer::text(StatusCode::NOT_FOUND, format!("pod {:?} does not exist\n", named.pod));
    };
    let Named { container: name, .. } = named;
    if pod.spec.as_ref().and_then(|spec| lifecycle::find(spec, name)).is_none() {
        return answer::text(StatusCode::NOT_FOUND, format!("container {name:?} not found in pod {:?}\n", named.pod));
    }
    let full_id = match container_id(&named.pod, name, status_of(&pod, name), asked.previous) {
        Ok(id) => id,
        Err(why) => return answer::text(StatusCode::BAD_REQUEST, why),
    };
    let id = full_id.split_once("://").map_or(full_id.as_str(), |(_, id)| id).to_owned();
    let Some(attempt) = runtime.containers.iter().find(|container| container.id == id).map(|container| container.attempt) else {
        // The container was collected, and its log with it.
        return answer::text(StatusCode::BAD_REQUEST, format!("unable to retrieve container logs for {full_id}"));
    };
    let m = &pod.metadata;
    let folder = state.config.pod_logs(meta(&m.namespace), meta(&m.name), meta(&m.uid)).join(name);
    let reader = match Reader::open(&folder.join(format!("{attempt}.log")), &asked.options) {
        Ok(reader) => reader,
        Err(error) => return answer::text(StatusCode::BAD_REQUEST, error.to_string()),
    };
    let (sender, receiver) = mpsc::channel(PIECES);
    let (state, uid, stop) = (std::sync::Arc::clone(state), meta(&m.uid).to_owned(), state.tasks.stop_signal());
    let tasks = state.tasks.clone();
    tasks.spawn("container log", async move {
        let followed = Followed { state: &state, uid, id, changes: state.shared.changes() };
        let follow = asked.options.follow.then(|| (state.watches.follow(&folder), followed));
        logs::pass_on(reader, follow, sender, stop).await;
    });
    answer::pieces(receiver)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn queries_are_read_as_the_apis_options() {
        let now = Timestamp::from_secs(1000);
        let of = |query: &str| asked(&Query::parse(query), now);
        assert_eq!(of(""), Ok(Asked::default()));
        let all = of("follow=true&tailLines=5&sinceSeconds=10&timestamps=true&limitBytes=7&previous=true").unwrap();
        let options =
            Options { follow: true, tail: Some(5), since: Some(Timestamp::from_secs(990)), timestamps: true, limit_bytes: Some(7), stream: None };
        assert_eq!(all, Asked { options, previous: true });
        assert_eq!(of("sinceTime=1970-01-01T00:00:05Z&stream=Stderr").unwrap().options.stream, Some("stderr"));
        assert_eq!(of("tail=all"), Ok(Asked::default()));
        assert_eq!(of("tail=3").unwrap().options.tail, Some(3));
        assert_eq!((of("tailLines=x"), of("sinceTime=soon")), (Err(BadQuery::Decode), Err(BadQuery::Decode)));
        for invalid in [
            "tailLines=-1",
            "limitBytes=0",
            "sinceSeconds=0",
            "sinceSeconds=1&sinceTime=1970-01-01T00:00:05Z",
            "stream=x",
            "stream=Stdout&tailLines=1",
        ] {
            assert_eq!(of(invalid), Err(BadQuery::Invalid), "{invalid}");
        }
    }

    #[test]
    fn the_container_that_is_meant_follows_from_the_status() {
        let id = |state: serde_json::Value, last: serde_json::Value, previous| {
            let status = json!({"name": "c", "image": "", "imageID": "", "ready": false, "restartCount": 1, "containerID": "containerd://now",
                "state": state, "lastState": last});
            container_id("p", "c", Some(&serde_json::from_value(status).unwrap()), previous)
        };
        let ended = |id: &str| json!({"terminated": {"exitCode": 1, "containerID": id}});
        let waits = |reason: &str| json!({"waiting": {"reason": reason}});
        assert_eq!(id(json!({"running": {}}), ended("old"), false), Ok("containerd://now".into()));
        assert_eq!(id(json!({"running": {}}), ended("old"), true), Ok("old".into()));
        assert_eq!(id(ended("now"), json!({}), false), Ok("now".into()));
        assert_eq!(id(waits("CrashLoopBackOff"), ended("old"), false), Ok("old".into()));
        let error = |text: &str| Err(text.to_owned());
        assert_eq!(id(json!({"running": {}}), json!({}), true), error("previous terminated container \"c\" in pod \"p\" not found"));
        assert_eq!(id(waits("ErrImagePull"), json!({}), false), error("container \"c\" in pod \"p\" is waiting to start: image can't be pulled"));
        assert_eq!(id(waits("PodInitializing"), json!({}), false), error("container \"c\" in pod \"p\" is waiting to start: PodInitializing"));
        assert_eq!(container_id("p", "c", None, false), error("container \"c\" in pod \"p\" is not available"));
    }
}
