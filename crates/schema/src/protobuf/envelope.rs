//! The envelope around every object and the frames of a watch.

use serde_json::Value;

use super::ProtobufError;
use super::wire::{LENGTH, Reader, field_len, put_bytes, put_nested, put_tag, put_varint};
use super::write::encode_into;
use crate::types::Schema;
use crate::wording::Wording;

/// What every enveloped object begins with.
pub const MAGIC: &[u8; 4] = b"k8s\0";

/// A `runtime.Unknown`: the envelope behind [`MAGIC`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unknown<'a> {
    pub api_version: String,
    pub kind: String,
    /// The object's message, or JSON when `content_type` says so.
    pub raw: &'a [u8],
    pub content_encoding: String,
    pub content_type: String,
}

/// Opens an enveloped body. Fails without the magic bytes.
pub fn open(bytes: &[u8]) -> Result<Unknown<'_>, ProtobufError> {
    let body = bytes
        .strip_prefix(MAGIC)
        .ok_or(ProtobufError::Malformed("provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]"))?;
    let mut unknown = Unknown::default();
    let mut reader = Reader::new(body);
    while let Some((number, wire)) = reader.tag()? {
        match (number, wire) {
            (1, LENGTH) => type_meta(reader.bytes()?, &mut unknown)?,
            (2, LENGTH) => unknown.raw = reader.bytes()?,
            (3, LENGTH) => unknown.content_encoding = text(reader.bytes()?),
            (4, LENGTH) => unknown.content_type = text(reader.bytes()?),
            (_, wire) => reader.skip(wire)?,
        }
    }
    Ok(unknown)
}

fn type_meta(bytes: &[u8], unknown: &mut Unknown<'_>) -> Result<(), ProtobufError> {
    let mut reader = Reader::new(bytes);
    while let Some((number, wire)) = reader.tag()? {
        match (number, wire) {
            (1, LENGTH) => unknown.api_version = text(reader.bytes()?),
            (2, LENGTH) => unknown.kind = text(reader.bytes()?),
            (_, wire) => reader.skip(wire)?,
        }
    }
    Ok(())
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Writes [`MAGIC`] and an envelope around a bare message.
pub fn seal(api_version: &str, kind: &str, raw: &[u8]) -> Vec<u8> {
    seal_with(api_version, kind, raw.len(), |out| out.extend_from_slice(raw))
}

/// Like [`seal`], for a message of `len` bytes that `write` appends.
pub(super) fn seal_with(api_version: &str, kind: &str, len: usize, write: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut out = Vec::with_capacity(len + api_version.len() + kind.len() + 24);
    out.extend_from_slice(MAGIC);
    put_head(&mut out, api_version, kind);
    put_length(&mut out, 2, len);
    write(&mut out);
    put_tail(&mut out);
    out
}

/// Writes [`MAGIC`] and the envelope of an object; apiVersion and kind are taken from the value.
pub fn encode_object(value: &Value, schema: &Schema) -> Result<Vec<u8>, ProtobufError> {
    let member = |key: &str| value.get(key).and_then(Value::as_str).unwrap_or_default();
    let mut out = Vec::with_capacity(1024);
    out.extend_from_slice(MAGIC);
    put_head(&mut out, member("apiVersion"), member("kind"));
    put_nested(&mut out, 2, |out| encode_into(value, schema, &Wording::default(), out))?;
    put_tail(&mut out);
    Ok(out)
}

/// The bytes of a list before and after its items, for a list that is sent in pieces. `items_len` is the length of all that [`put_list_item`] writes.
pub fn list_frame(api_version: &str, kind: &str, metadata: &Value, items_len: usize) -> Result<[Vec<u8>; 2], ProtobufError> {
    let mut list_meta = Vec::new();
    put_nested(&mut list_meta, 1, |out| encode_into(metadata, &crate::struct_catalog().list_meta(), &Wording::default(), out))?;
    let (mut head, mut tail) = (MAGIC.to_vec(), Vec::new());
    put_head(&mut head, api_version, kind);
    put_tag(&mut head, 2, LENGTH);
    put_varint(&mut head, (list_meta.len() + items_len) as u64);
    head.extend_from_slice(&list_meta);
    put_tail(&mut tail);
    Ok([head, tail])
}

/// Appends a bare message as an item of a list.
pub fn put_list_item(out: &mut Vec<u8>, item: &[u8]) {
    put_bytes(out, 2, item);
}

/// One frame of a protobuf watch: four bytes of length, then a bare WatchEvent whose object is `object`, enveloped with magic (what
/// [`encode_object`] wrote). The event itself has no envelope: its reader knows what it is.
pub fn watch_frame(event_type: &str, object: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(object.len() + 32);
    out.extend_from_slice(&[0; 4]);
    put_bytes(&mut out, 1, event_type.as_bytes());
    put_length(&mut out, 2, field_len(object.len()));
    put_bytes(&mut out, 1, object);
    let length = (out.len() - 4) as u32;
    out[..4].copy_from_slice(&length.to_be_bytes());
    out
}

fn put_head(out: &mut Vec<u8>, api_version: &str, kind: &str) {
    put_length(out, 1, field_len(api_version.len()) + field_len(kind.len()));
    put_bytes(out, 1, api_version.as_bytes());
    put_bytes(out, 2, kind.as_bytes());
}

/// Begins a length-delimited field. The caller appends its `len` bytes.
pub(super) fn put_length(out: &mut Vec<u8>, number: u32, len: usize) {
    put_tag(out, number, LENGTH);
    put_varint(out, len as u64);
}

/// contentEncoding and contentType, which are never set by the server.
fn put_tail(out: &mut Vec<u8>) {
    put_bytes(out, 3, b"");
    put_bytes(out, 4, b"");
}
