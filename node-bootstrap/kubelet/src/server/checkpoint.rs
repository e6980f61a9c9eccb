//! `POST /checkpoint/{namespace}/{pod}/{container}`: has the runtime write a running container's state to an archive (KEP-2008).

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::time::Duration;

use http::StatusCode;
use serde_json::json;
use wheelhouse_meta::time::rfc3339;

use super::State;
use super::answer::{self, Answer};
use super::query::Query;
use super::route::Named;
use crate::lifecycle;

/// The kubelet's timeout for calls of the runtime.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(120);
const MAX_TIMEOUT_SECONDS: u64 = 3600;

pub(super) async fn serve(state: &State, named: &Named, query: &Query) -> Answer {
    let Named { namespace, pod, container, .. } = named;
    let Some(view) = state.shared.named(namespace, pod) else {
        return answer::text(StatusCode::NOT_FOUND, "pod does not exist");
    };
    if view.pod.spec.as_ref().and_then(|spec| lifecycle::find(spec, container)).is_none() {
        return answer::text(StatusCode::NOT_FOUND, format!("container {container} does not exist"));
    }
    let timeout = match query.text("timeout").map(str::parse) {
        None | Some(Ok(0)) => DEFAULT_TIMEOUT,
        Some(Ok(seconds @ 1..=MAX_TIMEOUT_SECONDS)) => Duration::from_secs(seconds),
        Some(_) => return answer::text(StatusCode::BAD_REQUEST, format!("timeout must be a number of seconds from 0 to {MAX_TIMEOUT_SECONDS}")),
    };
    let failed =
        |cause: String| answer::text(StatusCode::INTERNAL_SERVER_ERROR, format!("checkpointing of {namespace}/{pod}/{container} failed ({cause})"));
    let Some(running) = view.runtime.latest(container).filter(|latest| latest.is_running()) else {
        return failed(format!("container {container} is not running"));
    };
    // An archive holds the container's memory, with every secret in it.
    let directory = state.config.root.join("checkpoints");
    if let Err(error) = DirBuilder::new().recursive(true).mode(0o700).create(&directory) {
        return failed(format!("failed to create {}: {error}", directory.display()));
    }
    let archive = directory.join(format!("checkpoint-{pod}_{namespace}-{container}-{}.tar", rfc3339(state.clock.now()))).display().to_string();
    match state.runtime.checkpoint(&running.id, &archive, timeout).await {
        Ok(()) => answer::json(&json!({"items": [archive]})),
        Err(error) if error.is_unimplemented() => failed("the container runtime does not support checkpoints".to_owned()),
        Err(error) => failed(error.to_string()),
    }
}
