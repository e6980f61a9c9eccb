//! Errors as RFC 9457 problem documents. `type` is a stable URI reference that programs may test; `detail` is for people and says what to do next.

pub(crate) mod rejections;

use axum::http::{HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use wheelhouse_base::phrases::{self, ALREADY_EXISTS, BEING_IMPORTED, EXCEEDED_QUOTA};
use wheelhouse_client::ClientError;
use wheelhouse_meta::field::ErrorList;
use wheelhouse_meta::status::RESOURCE_VERSION_TOO_LARGE;
use wheelhouse_tenant_types::{self as types, FieldProblem};

/// The `reason` of the Status that replaces a 403 of a cluster that is still being created.
pub(crate) const STARTING: &str = "ClusterStarting";

#[derive(Debug, Clone, PartialEq)]
pub struct Problem {
    pub status: StatusCode,
    /// The last part of `type`, e.g. `quota-exceeded`.
    pub kind: &'static str,
    pub title: &'static str,
    pub detail: String,
    /// Which fields of the body are wrong: `{"field": "replicas", "message": "…"}`.
    pub errors: Vec<FieldProblem>,
    pub retry_after: Option<u32>,
}

impl Problem {
    pub fn new(status: StatusCode, kind: &'static str, title: &'static str, detail: impl Into<String>) -> Self {
        Self { status, kind, title, detail: detail.into(), errors: Vec::new(), retry_after: None }
    }

    pub fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "bad-request", "The request is malformed", detail)
    }

    pub fn invalid(field: &str, message: impl Into<String>) -> Self {
        let message = message.into();
        let mut problem = Self::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid", "The request has invalid fields", format!("{field}: {message}"));
        problem.errors.push(FieldProblem { field: field.to_owned(), message });
        problem
    }

    /// Fails with 422 if a validation found errors.
    pub(crate) fn unless_empty(errors: &ErrorList) -> Result<(), Self> {
        if errors.is_empty() {
            return Ok(());
        }
        let detail = errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
        let errors = errors.iter().map(|error| FieldProblem { field: error.field.to_string(), message: error.body() }).collect();
        Err(Self { detail, errors, ..Self::invalid("", "") })
    }

    pub fn unauthorized(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::UNAUTHORIZED, "unauthorized", "No valid API key", detail)
    }

    pub fn not_found(what: &str, name: &str) -> Self {
        Self::new(StatusCode::NOT_FOUND, "not-found", "Not found", phrases::not_found(what, name))
    }

    pub fn conflict(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, "conflict", "Conflict", detail)
    }

    pub(crate) fn already_exists(what: &str, name: &str) -> Self {
        Self::conflict(format!("{what} {name:?} {ALREADY_EXISTS}"))
    }

    pub fn unavailable(detail: impl Into<String>) -> Self {
        let mut problem = Self::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", "Service unavailable", detail);
        problem.retry_after = Some(2);
        problem
    }

    /// What was asked for may have been done or not.
    pub fn unknown(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::GATEWAY_TIMEOUT, "unknown-outcome", "The request timed out", detail)
    }

    pub fn internal(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", "Internal error", detail)
    }

    /// A tenant's cluster responded, but not with what was asked for.
    pub(crate) fn cluster_error(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_GATEWAY, "cluster-error", "Cannot read from the cluster", detail)
    }

    pub fn suspended() -> Self {
        let detail = "this account is suspended and its data is kept; ask the operator to resume it";
        Self::new(StatusCode::FORBIDDEN, "suspended", "The account is suspended", detail)
    }

    pub fn too_large(limit: usize) -> Self {
        Self::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", "The body is too large", format!("the request body exceeds {limit} bytes"))
    }

    pub fn too_many(detail: impl Into<String>, retry_after: u32) -> Self {
        let mut problem = Self::new(StatusCode::TOO_MANY_REQUESTS, "too-many-requests", "Too many requests", detail);
        problem.retry_after = Some(retry_after);
        problem
    }

    /// The problem behind an answer of the system API, or of a tenant's cluster, to a request about `what`.
    pub fn from_client(what: &str, name: &str, error: &ClientError) -> Self {
        let expired = |detail: &str| Self::new(StatusCode::GONE, "expired", "The list has expired", detail);
        match error.code() {
            400 => Self::bad_request(error.to_string()),
            code if matches!(code, 413 | 414 | 431) || matches!(error, ClientError::Request(_)) => {
                Self::bad_request(format!("a name or value is too long for the {what}"))
            }
            410 => expired("the `continue` token is too old; list again from the first page"),
            // A list has no name, and only its token can ask for a revision.
            504 if name.is_empty() && has_cause(error, RESOURCE_VERSION_TOO_LARGE) => {
                expired("the `continue` token is not from this list; list again from the first page")
            }
            404 => Self::not_found(what, name),
            409 if error.reason() == STARTING => Self::conflict(error.to_string()),
            409 if error.is_already_exists() => Self::already_exists(what, name),
            409 => Self::conflict(format!("another request changed {what} {name:?} at the same time; try again")),
            422 => match error {
                ClientError::Status(status) => {
                    let causes = status.details.iter().flat_map(|details| &details.causes);
                    let errors: Vec<_> =
                        causes.map(|cause| FieldProblem { field: public_field(&cause.field).to_owned(), message: cause.message.clone() }).collect();
                    let texts: Vec<_> = errors.iter().map(|error| format!("{}: {}", error.field, error.message)).collect();
                    Self { detail: texts.join("; "), errors, ..Self::invalid("", "") }
                }
                _ => Self::bad_request(error.to_string()),
            },
            403 => Self::new(StatusCode::FORBIDDEN, "forbidden", "Not allowed", error.to_string()),
            429 => Self::too_many("the control plane is busy; try again", 1),
            _ if error.is_unserved() => open_import(&error.to_string()).unwrap_or_else(|| {
                tracing::warn!(error = error as &dyn std::error::Error, what, name, "control plane unavailable");
                Self::unavailable(format!("the control plane that stores the {what} is unavailable; try again"))
            }),
            504 | 0 if !matches!(error, ClientError::Decode { .. }) => {
                tracing::warn!(error = error as &dyn std::error::Error, what, name, "control plane request timed out");
                Self::unknown(format!(
                    "the control plane did not respond in time, and the request may have succeeded; check the {what} before you retry"
                ))
            }
            _ => {
                tracing::error!(error = error as &dyn std::error::Error, what, name, "unexpected control plane response");
                Self::internal(format!("failed to process the {what}; ask the operator to check the log"))
            }
        }
    }
}

/// Whether the system control plane refused an object for the tenant's quota.
pub(crate) fn exceeds_quota(error: &ClientError) -> bool {
    error.code() == 403 && error.to_string().contains(EXCEEDED_QUOTA)
}

fn has_cause(error: &ClientError, reason: &str) -> bool {
    let ClientError::Status(status) = error else { return false };
    status.details.iter().flat_map(|details| &details.causes).any(|cause| cause.reason == reason)
}

/// `spec.replicas` of the Cluster object is `replicas` of the API.
fn public_field(path: &str) -> &str {
    path.strip_prefix("spec.").or_else(|| path.strip_prefix("metadata.")).unwrap_or(path)
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let body = types::Problem {
            r#type: format!("https://wheelhouse.dev/problems/{}", self.kind),
            title: self.title.to_owned(),
            status: self.status.as_u16(),
            detail: self.detail.clone(),
            errors: self.errors.clone(),
        };
        let mut response = (self.status, json!(body).to_string()).into_response();
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
        if let Some(seconds) = self.retry_after {
            headers.insert(header::RETRY_AFTER, HeaderValue::from(seconds));
        }
        if self.status == StatusCode::UNAUTHORIZED {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer realm=\"wheelhouse\""));
        }
        // For the console, which shows problems as pages.
        response.extensions_mut().insert(self);
        response
    }
}

pub async fn no_route(uri: Uri) -> Problem {
    Problem::new(StatusCode::NOT_FOUND, "no-route", "Not found", format!("route {} not found; see /openapi.json", uri.path()))
}

pub async fn no_method(uri: Uri) -> Problem {
    let detail = format!("{} does not support this method; see /openapi.json", uri.path());
    Problem::new(StatusCode::METHOD_NOT_ALLOWED, "method-not-allowed", "Method not allowed", detail)
}

/// The 409 for a cluster's own 503, if its message reports an open import. The Cluster object does not tell that from a start.
pub(crate) fn open_import(message: &str) -> Option<Problem> {
    let detail = "the cluster's import is not finished; repeat `wheelhouse cluster import`, or delete the cluster";
    message.contains(BEING_IMPORTED).then(|| Problem::conflict(detail))
}

/// Whether a path belongs to the Kubernetes API of accounts, which reports problems as `Status` objects.
pub(crate) fn is_kubernetes_path(path: &str) -> bool {
    matches!(path.split('/').nth(1), Some("api" | "apis" | "openapi" | "version"))
}

#[cfg(test)]
mod tests {
    use axum::http::Method;
    use wheelhouse_client::TransportError;
    use wheelhouse_meta::Status;

    use super::*;

    #[test]
    fn a_token_of_another_cluster_and_an_open_import_are_not_server_errors() {
        let status = |name, status: Status| Problem::from_client("cluster", name, &ClientError::Status(Box::new(status))).status.as_u16();
        assert_eq!(["", "demo"].map(|name| status(name, Status::resource_version_too_large(9, 1))), [410, 504]);
        assert_eq!(status("", Status::service_unavailable("the cluster is being imported; try again shortly")), 409);
    }

    #[test]
    fn only_what_was_not_done_may_be_tried_again() {
        let problem = |error: ClientError| Problem::from_client("cluster", "demo", &error);
        let answer = |code| problem(ClientError::Foreign { method: Method::POST, path: String::new(), code, text: String::new() });
        let (address, refused) = (String::new(), || std::io::Error::from(std::io::ErrorKind::ConnectionRefused));
        let connect = problem(TransportError::Connect { address: address.clone(), source: refused() }.into());
        for problem in [connect, answer(503)] {
            assert_eq!((problem.status.as_u16(), problem.retry_after), (503, Some(2)), "{problem:?}");
        }
        let broken = problem(TransportError::Broken { address, source: refused().into() }.into());
        for problem in [broken, answer(504)] {
            assert_eq!((problem.status.as_u16(), problem.retry_after), (504, None), "{problem:?}");
        }
    }
}
