//! The node's side of `wheelhouse image`. These routes are not Kubernetes', and need the right `nodes/proxy`.
//!
//! ```text
//! GET    /images                                  {"items": [{"name", "id", "size"}]}
//! PUT    /images/uploads/ID?size=BYTES&offset=N   a part of a tar archive of that size
//! POST   /images/uploads/ID?size=BYTES            imports it; the body lists its images as [{"name", "id"}]
//! DELETE /images?name=NAME
//! ```

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{Method, Request, StatusCode};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use serde_json::json;
use tokio::sync::oneshot;

use super::State;
use super::answer::{self, Answer};
use super::query::Query;
use crate::images::import::{Expected, ImportError, Importer};
use crate::images::uploads::{self, UploadError};
use crate::node::{eviction, machine};

/// A request's body is held in memory. The CLI sends half of this.
const MAX_BODY: usize = 8 << 20;
/// A client that stalls must not keep its part in memory. This allows 14 kB/s.
const BODY_TIMEOUT: Duration = Duration::from_secs(600);

struct Refusal(StatusCode, String);

impl From<ImportError> for Refusal {
    fn from(error: ImportError) -> Self {
        let status = match &error {
            ImportError::NotLoaded(_) => StatusCode::GONE,
            ImportError::OtherRuntime(_) => StatusCode::NOT_IMPLEMENTED,
            ImportError::Upload(UploadError::Id) => StatusCode::BAD_REQUEST,
            ImportError::Upload(UploadError::Incomplete { .. }) => StatusCode::CONFLICT,
            ImportError::Upload(UploadError::NoRoom { .. }) => StatusCode::INSUFFICIENT_STORAGE,
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        };
        Self(status, error.to_string())
    }
}

/// `upload` is the ID in the path, if it has one.
pub(super) async fn serve(state: &Arc<State>, upload: Option<String>, query: &Query, request: Request<Incoming>) -> Answer {
    let result = match upload {
        None if request.method() == Method::GET => list(state).await,
        None => importer(state).remove(query.text("name").unwrap_or_default()).await.map(done).map_err(Refusal::from),
        Some(id) if request.method() == Method::PUT => store_part(state, id, query, request).await.map(done),
        Some(id) => import(state, id, query, request).await.map(done),
    };
    result.unwrap_or_else(|Refusal(status, message)| answer::text(status, message))
}

fn done((): ()) -> Answer {
    answer::json(&json!({}))
}

fn importer(state: &State) -> Importer<'_> {
    Importer { images: &state.images, runtime: &state.runtime, socket: &state.config.socket }
}

async fn list(state: &State) -> Result<Answer, Refusal> {
    let mut items = Vec::new();
    for image in state.runtime.images().await.map_err(ImportError::from)? {
        items.extend(state.images.loaded.names_of(&image).into_iter().map(|name| json!({"name": name, "id": image.id, "size": image.size})));
    }
    Ok(answer::json(&json!({"items": items})))
}

async fn store_part(state: &State, id: String, query: &Query, request: Request<Incoming>) -> Result<(), Refusal> {
    let (size, offset) = (number(query, "size")?, number(query, "offset")?);
    // Read even if it is refused, because a client that is still sending would miss the response.
    let part = body(request).await?;
    if offset.saturating_add(part.len() as u64) > size {
        return Err(Refusal(StatusCode::BAD_REQUEST, "the part ends after the archive's size".to_owned()));
    }
    if offset == 0 {
        check_node(state, size).await?;
    }
    let uploads = state.images.uploads.clone();
    let written = tokio::task::spawn_blocking(move || uploads.write(&id, offset, &part)).await;
    Ok(written.map_err(|_| stopping())?.map_err(ImportError::from)?)
}

async fn check_node(state: &State, size: u64) -> Result<(), ImportError> {
    importer(state).check_runtime().await?;
    let reserve = state.config.disk_reserve;
    uploads::check_room(size, machine::space(&state.config.root), reserve)?;
    let disk = state.runtime.folders().await?.images.map(|folder| machine::space(&folder)).unwrap_or_default();
    let is_separate = disk.size != machine::space(&state.config.root).size;
    Ok(uploads::check_room(size, disk, if is_separate { eviction::image_reserve(reserve) } else { reserve })?)
}

async fn import(state: &Arc<State>, id: String, query: &Query, request: Request<Incoming>) -> Result<(), Refusal> {
    let size = number(query, "size")?;
    let invalid = |error| Refusal(StatusCode::BAD_REQUEST, format!("invalid list of images: {error}"));
    let expected: Vec<Expected> = serde_json::from_slice(&body(request).await?).map_err(invalid)?;
    let ((sender, result), own) = (oneshot::channel(), Arc::clone(state));
    // In a task, so that a client that loses its connection does not abort the import.
    state.tasks.spawn_until_stopped("import images", async move {
        let _ = sender.send(importer(&own).import(&id, size, &expected, own.clock.now()).await);
    });
    Ok(result.await.map_err(|_| stopping())??)
}

fn stopping() -> Refusal {
    Refusal(StatusCode::SERVICE_UNAVAILABLE, "the node's agent is stopping".to_owned())
}

fn number(query: &Query, name: &str) -> Result<u64, Refusal> {
    query.text(name).and_then(|text| text.parse().ok()).ok_or_else(|| Refusal(StatusCode::BAD_REQUEST, format!("{name} must be a number of bytes")))
}

async fn body(request: Request<Incoming>) -> Result<Bytes, Refusal> {
    match tokio::time::timeout(BODY_TIMEOUT, Limited::new(request.into_body(), MAX_BODY).collect()).await {
        Ok(Ok(body)) => Ok(body.to_bytes()),
        Ok(Err(error)) => Err(Refusal(StatusCode::BAD_REQUEST, format!("failed to read a body of at most {MAX_BODY} bytes: {error}"))),
        Err(_) => Err(Refusal(StatusCode::REQUEST_TIMEOUT, "timed out reading the request's body".to_owned())),
    }
}
