//! The bodies of requests and responses as JSON, for the levels `Request` and `RequestResponse`.
//!
//! Only the registry's requests have bodies in their events. Streams, aggregated APIs and paths outside the API groups have none, so neither do
//! backups and imports. A body is measured before it is decoded, and a list is read only up to the cap.

use std::io::Write;

use bytes::Bytes;
use flate2::write::MultiGzDecoder;
use http::header::CONTENT_ENCODING;
use serde_json::Value;
use wheelhouse_access::audit::Verdict;
use wheelhouse_maintenance::{backup, import};
use wheelhouse_meta::Status;
use wheelhouse_schema::{MAX_DEPTH, Minor, Schema, catalog_of, protobuf, untrusted};

use crate::body::Body;
use crate::registry::Call;
use crate::request::media;
use crate::request::path::{RequestInfo, is_below};
use crate::respond::Reply;

/// The largest body in an event, both as it was sent and as JSON.
const MAX_BYTES: usize = 256 * 1024;

/// A larger body is decoded in one of the cluster's CPU slots.
const LIGHT_BYTES: usize = 16 * 1024;

/// A body, or why an event lacks it.
pub type Kept = Result<Value, Omitted>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Omitted {
    #[error("may hold a secret")]
    Secret,
    #[error("over 256 KiB")]
    TooLarge,
    /// Readers of the log could not parse the event.
    #[error("nested too deeply")]
    TooDeep,
    #[error("not decodable")]
    Undecodable,
}

/// Whether the request or its response may hold a Secret's data or a token.
pub fn holds_secrets(info: &RequestInfo) -> bool {
    match (info.group.as_str(), info.resource.as_str()) {
        ("", "secrets") | ("authentication.k8s.io", "tokenreviews") => true,
        ("", "serviceaccounts") => info.subresource == "token",
        _ => is_below(&info.path, backup::PATH) || info.path.starts_with(import::PATH),
    }
}

/// Keeps the request's body for its event, as it was sent: without defaults.
pub async fn keep_request(call: &Call<'_>, verdict: Verdict) {
    if call.body.is_empty() {
        return;
    }
    // A patch is not an object.
    let omit_managed_fields = verdict.omit_managed_fields && call.info.verb != "patch";
    let content_type = media::content_type(call.headers);
    let kept = keep(call, Encoded { pieces: std::slice::from_ref(call.body), content_type: &content_type, omit_managed_fields }).await;
    call.trail.seen().request = Some(kept);
}

/// Keeps the response's body for its event. The client gets the same bytes.
pub async fn keep_response(call: &Call<'_>, verdict: Verdict, mut reply: Reply) -> Reply {
    if call.streaming.is_some() {
        return reply;
    }
    let is_gzip = reply.headers.iter().any(|(name, _)| *name == CONTENT_ENCODING);
    let (pieces, body) = peek(reply.body, is_gzip);
    reply.body = body;
    if !pieces.is_empty() {
        let content_type = reply.content_type;
        let kept = keep(call, Encoded { pieces: &pieces, content_type, omit_managed_fields: verdict.omit_managed_fields }).await;
        call.trail.seen().response = Some(kept);
    }
    reply
}

/// The body of a failed request.
pub fn of_failure(status: &Status, info: &RequestInfo) -> Kept {
    if holds_secrets(info) {
        return Err(Omitted::Secret);
    }
    if status.message.len() > MAX_BYTES {
        return Err(Omitted::TooLarge);
    }
    checked(serde_json::to_value(status).map_err(|_| Omitted::Undecodable)?)
}

/// The pieces of a body up to the first one beyond the cap, and the whole body again. Shares the bytes, unless they are a list that
/// the cache holds compressed.
fn peek(body: Body, is_gzip: bool) -> (Vec<Bytes>, Body) {
    let body = match body.into_bytes() {
        Ok(bytes) => return (vec![bytes.clone()], bytes.into()),
        Err(body) => body,
    };
    let mut rest = match body.into_pieces() {
        Ok(pieces) => pieces.fuse(),
        Err(body) => return (Vec::new(), body),
    };
    let mut unzipped = is_gzip.then(|| MultiGzDecoder::new(Vec::new()));
    let (mut head, mut plain, mut bytes) = (Vec::new(), Vec::new(), 0);
    while bytes <= MAX_BYTES
        && let Some(piece) = rest.next()
    {
        head.push(piece.clone());
        let piece = match &mut unzipped {
            None => piece,
            Some(decoder) => match decoder.write_all(&piece).and_then(|()| decoder.flush()) {
                Ok(()) => Bytes::from(std::mem::take(decoder.get_mut())),
                Err(_) => break,
            },
        };
        bytes += piece.len();
        plain.push(piece);
    }
    (plain, Body::pieces(head.into_iter().chain(rest)))
}

struct Encoded<'a> {
    pieces: &'a [Bytes],
    content_type: &'a str,
    omit_managed_fields: bool,
}

async fn keep(call: &Call<'_>, body: Encoded<'_>) -> Kept {
    if holds_secrets(call.info) {
        return Err(Omitted::Secret);
    }
    let bytes: usize = body.pieces.iter().map(Bytes::len).sum();
    if bytes > MAX_BYTES {
        return Err(Omitted::TooLarge);
    }
    let (minor, schema) = (call.minor(), &call.resource().schema);
    // Little YAML can stand for much.
    let is_light = bytes <= LIGHT_BYTES && !body.content_type.ends_with("yaml");
    if is_light { body.decode(minor, schema) } else { call.server.cpu().compute("audit", || body.decode(minor, schema)).await }
}

impl Encoded<'_> {
    /// `schema` applies to protobuf that names no kind.
    fn decode(&self, minor: Minor, schema: &Schema) -> Kept {
        let bytes: Vec<u8> = self.pieces.concat();
        let decoded = match self.content_type {
            media::PROTOBUF => from_protobuf(&bytes, minor, schema),
            media::YAML | media::APPLY_YAML => crate::yaml::parse(&bytes).ok().map(|document| document.value),
            _ => untrusted::from_slice(&bytes).ok(),
        };
        let mut value = decoded.ok_or(Omitted::Undecodable)?;
        if self.omit_managed_fields {
            remove_managed_fields(&mut value);
        }
        checked(value)
    }
}

fn from_protobuf(bytes: &[u8], minor: Minor, fallback: &Schema) -> Option<Value> {
    let envelope = protobuf::open(bytes).ok()?;
    if envelope.content_type == media::JSON {
        return untrusted::from_slice(envelope.raw).ok();
    }
    if envelope.kind.is_empty() {
        return protobuf::decode(envelope.raw, fallback).ok();
    }
    let (group, version) = envelope.api_version.split_once('/').unwrap_or(("", envelope.api_version.as_str()));
    let mut value = protobuf::decode(envelope.raw, &catalog_of(minor).kind(group, version, &envelope.kind)?.schema).ok()?;
    let fields = value.as_object_mut()?;
    fields.insert("kind".to_owned(), envelope.kind.as_str().into());
    fields.insert("apiVersion".to_owned(), envelope.api_version.as_str().into());
    Some(value)
}

/// Of an object, the items of a list, and the objects in a table.
fn remove_managed_fields(value: &mut Value) {
    fn remove(object: &mut Value) {
        if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
            metadata.remove("managedFields");
        }
    }
    remove(value);
    value.get_mut("items").and_then(Value::as_array_mut).into_iter().flatten().for_each(remove);
    value.get_mut("rows").and_then(Value::as_array_mut).into_iter().flatten().filter_map(|row| row.get_mut("object")).for_each(remove);
}

fn checked(value: Value) -> Kept {
    inspect(&value, 0)?;
    if value.to_string().len() > MAX_BYTES { Err(Omitted::TooLarge) } else { Ok(value) }
}

/// Finds a Secret that was sent to the wrong path, or that a custom resource embeds.
fn inspect(value: &Value, depth: usize) -> Result<(), Omitted> {
    match value {
        _ if depth > MAX_DEPTH => Err(Omitted::TooDeep),
        Value::Array(items) => items.iter().try_for_each(|item| inspect(item, depth + 1)),
        Value::Object(fields) => {
            let contents: &[&str] = match value["kind"].as_str() {
                Some("Secret") => &["data", "stringData"],
                Some("SecretList") => &["items"],
                Some("TokenRequest" | "TokenReview") => &["spec", "status"],
                _ => &[],
            };
            if contents.iter().any(|field| fields.contains_key(*field)) {
                return Err(Omitted::Secret);
            }
            fields.values().try_for_each(|field| inspect(field, depth + 1))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use serde_json::json;

    use super::*;

    #[test]
    fn list_of_any_length_is_read_only_up_to_the_cap() {
        let made = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&made);
        let pieces = (0..1000).map(move |_| {
            counter.fetch_add(1, Ordering::Relaxed);
            Bytes::from(vec![b' '; MAX_BYTES / 4])
        });
        let (head, body) = peek(Body::pieces(pieces), false);
        assert_eq!((head.len(), made.load(Ordering::Relaxed)), (5, 5));
        assert_eq!(body.into_pieces().ok().unwrap().count(), 1000);
    }

    #[test]
    fn embedded_secret_is_found_but_a_reference_to_one_is_not() {
        assert_eq!(checked(json!({"spec": {"manifests": [{"kind": "Secret", "stringData": {"a": "b"}}]}})), Err(Omitted::Secret));
        assert!(checked(json!({"involvedObject": {"kind": "Secret", "name": "a"}})).is_ok());
    }

    #[test]
    fn body_that_would_make_its_event_unparsable_is_left_out() {
        assert_eq!(checked((0..120).fold(json!(1), |inner, _| json!([inner]))), Err(Omitted::TooDeep));
    }
}
