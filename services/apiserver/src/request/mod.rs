//! Reading a request: path, query, media types and body.

pub mod decode;
pub mod gojson;
pub mod media;
pub mod prefix;
#[cfg(test)]
mod properties;
pub mod strict;

use http::{HeaderMap, Uri, header};
use wheelhouse_meta::Status;
pub(crate) use wheelhouse_objects::{path, query};

/// What a step of a request gives, or the Status that ends it. Boxed because a Status is large and rare.
pub type Answer<T> = Result<T, Box<Status>>;

/// The host and port that the client asked: a header in HTTP/1.1, a part of the URI in HTTP/2.
pub fn host<'r>(headers: &'r HeaderMap, uri: &'r Uri) -> Option<&'r str> {
    let header = headers.get(header::HOST).and_then(|value| value.to_str().ok());
    header.or_else(|| uri.authority().map(http::uri::Authority::as_str))
}
