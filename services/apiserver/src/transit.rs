//! The cluster's memory budget for data in transit: request bodies while they are processed, and responses until their clients have read them.
//!
//! Priority and fairness counts requests and releases a seat before the response is sent, so it does not bound memory. What does not fit this
//! account gets a 429 with `Retry-After`, and other clusters on the host are unaffected. [`backlog`] reclaims bytes from stalled clients.

pub mod backlog;
pub mod decoded;

use bytes::{Buf, BufMut, Bytes};
use http::{HeaderMap, Method, request};
use http_body_util::BodyExt;
use wheelhouse_base::limits::MAX_REQUEST_BYTES;
use wheelhouse_meta::Status;
pub(crate) use wheelhouse_objects::budget::{charge_records, too_many_requests};
use wheelhouse_runtime::budget::{Account, Charge, Exhausted};

use crate::body::{Body, ProxyBody};
use crate::request::Answer;

/// A write holds its body as bytes and as several decoded trees.
const DECODED_FACTOR: usize = 8;

/// Charged for every write, also one without a body: its response cannot be refused afterwards.
const WRITE_BYTES: usize = 4 * 1024;

/// Reserved for a list that is sent in pieces: the pieces that were read ahead, the largest object, and the state of gzip.
const STREAMED_LIST_BYTES: usize = 2 << 20;

/// Reads a request body of at most 3 MiB. The charge grows as the bytes arrive, and must be kept until the request is answered.
pub async fn read_body(parts: &request::Parts, body: &mut Option<ProxyBody>, account: &Account) -> Answer<(Bytes, Option<Charge>)> {
    if matches!(parts.method, Method::GET | Method::HEAD) {
        return Ok((Bytes::new(), None));
    }
    let too_large = || Box::new(Status::request_entity_too_large(format!("limit is {MAX_REQUEST_BYTES}")));
    if content_length(&parts.headers).is_some_and(|length| length > MAX_REQUEST_BYTES as u64) {
        return Err(too_large());
    }
    let Some(mut body) = body.take() else { return Ok((Bytes::new(), None)) };
    let (mut bytes, mut length) = (Vec::new(), 0);
    let mut charge = account.try_charge(WRITE_BYTES);
    loop {
        let frame = match body.frame().await {
            Some(Ok(frame)) => frame,
            Some(Err(error)) => return Err(Status::bad_request(format!("the body could not be read: {error}")).into()),
            None => break,
        };
        let Ok(data) = frame.into_data() else { continue };
        length += data.remaining();
        if length > MAX_REQUEST_BYTES {
            return Err(too_large());
        }
        // A refused body is still read to its end. Over HTTP/2, a client that is sending would otherwise see a reset and not the 429.
        charge = charge.and_then(|mut charge| charge.try_grow(DECODED_FACTOR * data.remaining()).map(|()| charge));
        match charge {
            Ok(_) => bytes.put(data),
            Err(_) => bytes = Vec::new(),
        }
    }
    Ok((bytes.into(), Some(charge.map_err(too_many_requests)?)))
}

pub fn content_length(headers: &HeaderMap) -> Option<u64> {
    headers.get(http::header::CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

/// Charges a response until its last byte has left the process. `refusable` must be false if the request changed something. Watches charge their
/// events themselves.
pub fn charge_response(body: Body, refusable: bool, account: &Account) -> Result<Body, Exhausted> {
    let charge = |bytes| if refusable { account.try_charge(bytes) } else { Ok(account.charge(bytes)) };
    let body = match body.into_bytes() {
        Ok(bytes) => return Ok(charge(bytes.len())?.hold(bytes).into()),
        Err(body) => body,
    };
    let pieces = match body.into_pieces() {
        Ok(pieces) => pieces,
        Err(stream) => return Ok(stream),
    };
    let (reserved, account) = (charge(STREAMED_LIST_BYTES)?, account.clone());
    Ok(Body::pieces(pieces.map(move |piece| {
        let _reserved = &reserved;
        account.charge(piece.len()).hold(piece)
    })))
}
