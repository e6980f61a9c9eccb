//! Responses that are too large to buffer, or too slow for the usual timeout.

use std::time::Duration;

use bytes::Bytes;
use http_body_util::BodyExt;
use serde_json::Value;
use wheelhouse_client::ResponseBody;

use crate::error::ApiError;

/// How long the server may send nothing. It reads a past state from the bucket before it sends the first byte.
pub(crate) const IDLE_TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// The body of a successful response. Its size and total duration are not limited.
pub struct Download {
    pub(crate) body: ResponseBody,
    pub(crate) address: String,
}

impl Download {
    /// The next bytes, or `None` at the end. A body that is cut off is an error.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, ApiError> {
        loop {
            let frame = tokio::time::timeout(IDLE_TIMEOUT, self.body.frame()).await.map_err(|_| idle(&self.address))?;
            let Some(frame) = frame else { return Ok(None) };
            let broken =
                |error| ApiError::Unreachable { address: self.address.clone(), reason: format!("the connection broke: {error}"), sent: true };
            if let Ok(data) = frame.map_err(broken)?.into_data() {
                return Ok(Some(data));
            }
        }
    }

    /// Reads the whole body.
    pub async fn json(mut self) -> Result<Value, ApiError> {
        let mut bytes = Vec::new();
        while let Some(chunk) = self.chunk().await? {
            bytes.extend_from_slice(&chunk);
        }
        serde_json::from_slice(&bytes).map_err(|error| ApiError::Answer(format!("the response is not JSON: {error}")))
    }
}

pub(crate) fn idle(address: &str) -> ApiError {
    ApiError::Slow { address: address.to_owned(), seconds: IDLE_TIMEOUT.as_secs() }
}
