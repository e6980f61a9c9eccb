//! Errors as Kubernetes `Status` objects.

use axum::Json;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::header::RETRY_AFTER;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use wheelhouse_client::ClientError;

use super::NAMESPACE;
use crate::problem::{Problem, is_kubernetes_path};

/// A `Status` that reports a failure.
#[derive(Debug)]
pub struct Failure(pub Value);

impl Failure {
    pub fn new(code: u16, message: impl Into<String>) -> Self {
        let reason = match code {
            400 => "BadRequest",
            401 => "Unauthorized",
            403 => "Forbidden",
            404 => "NotFound",
            405 => "MethodNotAllowed",
            408 | 504 => "Timeout",
            409 => "Conflict",
            413 => "RequestEntityTooLarge",
            415 => "UnsupportedMediaType",
            422 => "Invalid",
            429 => "TooManyRequests",
            503 => "ServiceUnavailable",
            _ => "InternalError",
        };
        let message: String = message.into();
        Self(json!({"apiVersion": "v1", "kind": "Status", "metadata": {}, "status": "Failure", "code": code, "reason": reason, "message": message}))
    }

    pub fn no_route() -> Self {
        Self::new(404, "the server could not find the requested resource")
    }

    pub fn wrong_namespace() -> Self {
        Self::new(403, format!("an account's objects are in namespace {NAMESPACE:?}; use that namespace"))
    }

    /// Whether the resourceVersion was out of date. A conflict between field managers has causes.
    pub fn is_stale(&self) -> bool {
        self.0["reason"] == "Conflict" && self.0["details"]["causes"][0].is_null()
    }
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        let mut failure = match problem.kind {
            "no-route" => Self::no_route(),
            "method-not-allowed" => Self::new(405, "the server does not allow this method on the requested resource"),
            _ => Self::new(problem.status.as_u16(), problem.detail),
        };
        if let Some(seconds) = problem.retry_after {
            failure.0["details"] = json!({"retryAfterSeconds": seconds});
        }
        failure
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        match error {
            // A 401 is about this service's credential, not the caller's.
            ClientError::Status(status) if status.code != 401 => Self(json!(status)),
            error => Problem::from_client("object", "", &error).into(),
        }
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        let code = self.0["code"].as_u64().and_then(|code| StatusCode::from_u16(u16::try_from(code).ok()?).ok());
        let retry_after = self.0["details"]["retryAfterSeconds"].as_u64().map(|seconds| [(RETRY_AFTER, seconds)]);
        (code.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR), retry_after, Json(self.0)).into_response()
    }
}

/// Middleware that converts problem documents on this API's paths, such as those of the shared limits.
pub async fn as_status(request: Request, next: Next) -> Response {
    let is_kubernetes = is_kubernetes_path(request.uri().path());
    let response = next.run(request).await;
    match response.extensions().get::<Problem>() {
        Some(problem) if is_kubernetes => Failure::from(problem.clone()).into_response(),
        _ => response,
    }
}
