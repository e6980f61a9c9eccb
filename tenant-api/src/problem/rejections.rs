//! Converts axum's plain-text rejections, such as a malformed query string or path, to problem documents.

use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};

use crate::problem::Problem;

/// A rejection is one line, which may quote the request.
const MAX_MESSAGE_BYTES: usize = 4096;

/// Response middleware. Other responses pass unchanged.
pub async fn as_problem(response: Response) -> Response {
    let is_plain = response.headers().get(CONTENT_TYPE).is_some_and(|value| value.as_bytes().starts_with(b"text/plain"));
    if response.status() != StatusCode::BAD_REQUEST || !is_plain {
        return response;
    }
    let detail = match axum::body::to_bytes(response.into_body(), MAX_MESSAGE_BYTES).await {
        Ok(message) => String::from_utf8_lossy(&message).replace("Failed to deserialize query string", "invalid query parameter"),
        Err(_) => "the URL is malformed".to_owned(),
    };
    Problem::bad_request(detail).into_response()
}
