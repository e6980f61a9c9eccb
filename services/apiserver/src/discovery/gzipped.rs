//! Compresses each built-in OpenAPI document once for the process.
//!
//! All clusters of a minor share the result, so a document with a cluster's own kinds must never
//! be passed in. That also bounds the memory.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use flate2::Compression;
use http::header::{CONTENT_ENCODING, HeaderMap, HeaderValue};
use parking_lot::Mutex;
use wheelhouse_heap::uncharged;
use wheelhouse_schema::openapi::Document;

use super::{has_tag, hashed};
use crate::compress::gzip::{self, Part};
use crate::compress::{MIN_BYTES, accepts_gzip};
use crate::respond::Reply;

#[derive(Default)]
pub struct Gzipped {
    by_hash: Mutex<HashMap<String, Arc<OnceLock<Bytes>>>>,
}

impl Gzipped {
    /// Like [`hashed`], but compressed if the document is large and the client accepts gzip.
    pub fn reply(&self, content_type: &'static str, document: &Document, headers: &HeaderMap) -> Reply {
        let Document { json, hash } = document;
        if json.len() < MIN_BYTES || !accepts_gzip(headers) || has_tag(headers, hash) {
            return hashed(content_type, json, hash, headers);
        }
        let slot = self.by_hash.lock().entry(hash.clone()).or_default().clone();
        let gzipped = slot.get_or_init(|| uncharged(|| gzip::join([&deflate(json)])));
        hashed(content_type, gzipped, hash, headers).with_header(CONTENT_ENCODING, HeaderValue::from_static("gzip"))
    }
}

/// Compresses a part that is kept, and sent many times. That pays for more than the fastest level.
pub fn deflate(plain: &[u8]) -> Part {
    Part::new(plain, Compression::new(4))
}

#[cfg(test)]
mod tests {
    use flate2::read::GzDecoder;
    use http::header::{ACCEPT_ENCODING, IF_NONE_MATCH};

    use super::*;

    #[test]
    fn each_document_is_compressed_only_for_a_client_that_accepts_gzip_and_lacks_it() {
        let gzipped = Gzipped::default();
        for letter in ["A", "B", "A"] {
            let text = letter.repeat(MIN_BYTES);
            let document = Document { json: text.clone().into(), hash: letter.to_owned() };
            let get = |headers: &HeaderMap, is_compressed: bool| {
                let response = gzipped.reply("text/plain", &document, headers).into_response();
                assert_eq!(response.headers().contains_key(CONTENT_ENCODING), is_compressed);
                response.body().as_bytes().unwrap().to_vec()
            };
            let mut headers = HeaderMap::new();
            assert_eq!(get(&headers, false), text.as_bytes());
            headers.insert(ACCEPT_ENCODING, HeaderValue::from_static("gzip"));
            assert_eq!(std::io::read_to_string(GzDecoder::new(get(&headers, true).as_slice())).unwrap(), text);
            headers.insert(IF_NONE_MATCH, format!("\"{letter}\"").parse().unwrap());
            assert!(get(&headers, false).is_empty());
        }
    }
}
