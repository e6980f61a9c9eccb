//! `/openapi/v2` of a cluster that has kinds of its own, joined from compressed parts.
//!
//! The document has several megabytes and differs between clusters, but its parts are shared. Go
//! clients accept gzip, so an addition is kept only in that form, and inflated for other clients.

use std::sync::OnceLock;

use bytes::Bytes;
use http::header::{CONTENT_ENCODING, HeaderMap, HeaderValue};
use wheelhouse_heap::uncharged;
use wheelhouse_schema::openapi::{Addition, Documents, V2_PROTOBUF_CONTENT_TYPE};

use super::gzipped::deflate;
use super::{has_tag, hashed};
use crate::compress::accepts_gzip;
use crate::compress::gzip::{self, Part};
use crate::request::media::JSON;
use crate::respond::Reply;

/// The compressed parts of one minor's built-in document.
#[derive(Default)]
pub struct Swagger {
    json: OnceLock<[Part; 3]>,
    protobuf: OnceLock<Part>,
}

/// A compressed [`Addition`] in one encoding.
pub struct Deflated {
    /// In protobuf, this has the paths too.
    definitions: Part,
    paths: Option<Part>,
    hash: String,
}

impl Swagger {
    /// Sends [`Documents::v2_with`]. `builtin` must be the same in each call, and the `additions` must have the requested encoding.
    pub fn reply(&self, builtin: &Documents, additions: &[&Deflated], protobuf: bool, headers: &HeaderMap) -> Reply {
        let content_type = if protobuf { V2_PROTOBUF_CONTENT_TYPE } else { JSON };
        let hash = builtin.v2_hash_of(additions.iter().map(|more| more.hash.as_str()).collect(), protobuf);
        let reply = |body: Bytes| hashed(content_type, &body, &hash, headers);
        if has_tag(headers, &hash) {
            return reply(Bytes::new());
        }
        let parts = self.parts(builtin, additions, protobuf);
        if !accepts_gzip(headers) {
            return reply(parts.into_iter().map(Part::inflate).collect::<Vec<_>>().concat().into());
        }
        reply(gzip::join(parts)).with_header(CONTENT_ENCODING, HeaderValue::from_static("gzip"))
    }

    fn parts<'a>(&'a self, builtin: &Documents, additions: &[&'a Deflated], protobuf: bool) -> Vec<&'a Part> {
        let additions = additions.iter().copied();
        if protobuf {
            let own = self.protobuf.get_or_init(|| uncharged(|| deflate(&builtin.v2_protobuf().json)));
            return std::iter::once(own).chain(additions.map(|more| &more.definitions)).collect();
        }
        let [head, definitions, paths] = self.json.get_or_init(|| uncharged(|| builtin.v2_sections().map(deflate)));
        let mut parts = vec![head];
        parts.extend(additions.clone().rev().map(|more| &more.definitions));
        parts.push(definitions);
        parts.extend(additions.rev().filter_map(|more| more.paths.as_ref()));
        parts.push(paths);
        parts
    }
}

impl Deflated {
    pub fn new(addition: &Addition, protobuf: bool) -> Self {
        Self {
            definitions: deflate(if protobuf { addition.protobuf() } else { addition.definitions() }),
            paths: (!protobuf).then(|| deflate(addition.paths())),
            hash: addition.hash().to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use flate2::read::GzDecoder;
    use http::header::{ACCEPT_ENCODING, ETAG};
    use serde_json::{Value, json};
    use wheelhouse_schema::Minor;

    use super::*;

    #[test]
    fn joined_parts_equal_the_plain_document_in_each_encoding() {
        let (builtin, swagger) = (Documents::of(Minor::UNRECORDED, Vec::new()), Swagger::default());
        let described = |name: &str| json!({"paths": {name: {}}, "definitions": {name: {"type": "object"}}});
        let additions = [described("a"), json!({}), described("b")].map(|document| Addition::new(document, |_| true, &builtin));
        let additions = additions.each_ref();
        let whole: Value = serde_json::from_slice(&builtin.v2_with(&additions, false)).unwrap();
        assert_eq!((&whole["paths"]["a"], &whole["definitions"]["b"]), (&json!({}), &json!({"type": "object"})));
        for protobuf in [false, true] {
            let deflated = additions.map(|addition| Deflated::new(addition, protobuf));
            let get = |coding| {
                let headers = HeaderMap::from_iter([(ACCEPT_ENCODING, HeaderValue::from_static(coding))]);
                swagger.reply(&builtin, &deflated.each_ref(), protobuf, &headers).into_response()
            };
            let (plain, mut inflated) = (get("identity"), Vec::new());
            GzDecoder::new(get("gzip").body().as_bytes().unwrap()).read_to_end(&mut inflated).unwrap();
            assert_eq!(builtin.v2_with(&additions, protobuf), inflated);
            assert_eq!(plain.body().as_bytes().unwrap(), inflated);
            assert_eq!(plain.headers()[ETAG], format!("\"{}\"", builtin.v2_hash_of(additions.iter().map(|more| more.hash()).collect(), protobuf)));
        }
    }
}
