//! Answers as HTTP.
//!
//! A handler returns a [`Reply`] or a Status; only this file knows headers. Every API answer carries `Cache-Control: no-cache, private`.

pub mod abort;
pub mod bookmarks;
pub mod json_layout;
pub mod warnings;

use bytes::Bytes;
use http::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderName, HeaderValue, RETRY_AFTER};
use http::{HeaderMap, Response, StatusCode};
use wheelhouse_meta::Status;

use self::abort::Abort;
use self::warnings::add_warnings;
use crate::body::Body;
use crate::request::media::Encoding;

/// With those that the server and hyper add.
const USUAL_HEADERS: usize = 8;

/// A successful answer.
pub struct Reply {
    pub code: StatusCode,
    pub content_type: &'static str,
    pub body: Body,
    pub headers: Vec<(HeaderName, HeaderValue)>,
    /// Texts for `Warning` headers, before they are deduplicated.
    pub warnings: Vec<String>,
    /// All headers of an answer that is only passed on.
    relayed: Option<HeaderMap>,
    abort: Option<Abort>,
}

impl Reply {
    pub fn new(code: StatusCode, content_type: &'static str, body: impl Into<Body>) -> Self {
        Self { code, content_type, body: body.into(), headers: Vec::new(), warnings: Vec::new(), relayed: None, abort: None }
    }

    pub fn ok(content_type: &'static str, body: impl Into<Body>) -> Self {
        Self::new(StatusCode::OK, content_type, body)
    }

    pub fn text(body: impl Into<String>) -> Self {
        Self::ok("text/plain; charset=utf-8", body.into())
    }

    #[must_use]
    pub fn with_header(mut self, name: HeaderName, value: HeaderValue) -> Self {
        self.headers.push((name, value));
        self
    }

    #[must_use]
    pub fn with_warnings(mut self, warnings: Vec<String>) -> Self {
        self.warnings.extend(warnings);
        self
    }

    /// Answers with the headers of somebody behind this server.
    #[must_use]
    pub fn relaying(mut self, headers: HeaderMap) -> Self {
        self.relayed = Some(headers);
        self
    }

    /// Lets the producer of the body fail the response.
    #[must_use]
    pub fn aborted_by(mut self, abort: Abort) -> Self {
        self.abort = Some(abort);
        self
    }

    /// Whether the body is JSON of this server, with no header that depends on its exact bytes.
    pub fn is_plain_json(&self) -> bool {
        self.content_type == Encoding::Json.media_type() && self.relayed.is_none() && self.headers.is_empty()
    }

    pub fn into_response(self) -> Response<Body> {
        let mut response = Response::new(self.body);
        if let Some(abort) = self.abort {
            response.extensions_mut().insert(abort);
        }
        *response.status_mut() = self.code;
        let headers = response.headers_mut();
        headers.reserve(USUAL_HEADERS);
        if !self.content_type.is_empty() {
            headers.insert(CONTENT_TYPE, HeaderValue::from_static(self.content_type));
        }
        headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache, private"));
        // Replaces what is there already, and keeps what is repeated.
        headers.extend(self.relayed.unwrap_or_default());
        add_warnings(headers, &self.warnings);
        for (name, value) in self.headers {
            headers.insert(name, value);
        }
        response
    }
}

/// The answer that a Status is, in the client's encoding.
pub fn status_response(status: &Status, encoding: Encoding, warnings: &[String]) -> Response<Body> {
    let code = if status.code == 0 { 200 } else { status.code };
    let mut response = Response::new(Body::from(encode_status(status, encoding)));
    *response.status_mut() = StatusCode::from_u16(code).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(encoding.media_type()));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache, private"));
    if let Some(seconds) = status.retry_after_seconds() {
        headers.insert(RETRY_AFTER, HeaderValue::from(seconds));
    }
    add_warnings(headers, warnings);
    response
}

/// A Status in any encoding; JSON if the encoding fails.
pub fn encode_status(status: &Status, encoding: Encoding) -> Bytes {
    let json = status.to_json();
    match encoding {
        Encoding::Json => json.into(),
        Encoding::Yaml => yaml(&json),
        Encoding::Protobuf => {
            let value = serde_json::from_slice(&json).unwrap_or_default();
            let schema = wheelhouse_schema::struct_catalog().kind("", "v1", "Status").map(|kind| &kind.schema);
            let encoded = schema.and_then(|schema| wheelhouse_schema::protobuf::encode_object(&value, schema).ok());
            encoded.unwrap_or(json).into()
        }
    }
}

/// JSON text as YAML.
pub fn yaml(json: &[u8]) -> Bytes {
    let value: serde_json::Value = serde_json::from_slice(json).unwrap_or_default();
    crate::yaml::to_string(&value).into()
}

/// What Go's mux says about a path that nobody serves.
pub fn page_not_found() -> Reply {
    Reply::new(StatusCode::NOT_FOUND, "text/plain; charset=utf-8", "404 page not found\n".to_owned())
}
