//! The words that embedded objects keep through a write ([`Wording`]).

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_objects::resource::Resource;
use wheelhouse_schema::{Schema, Wording, protobuf};

use super::Call;
use crate::request::media::{self, Encoding};

/// Those of the object that this request writes in place of `record`. A whole object is written as it was sent, and the result of a patch as this server
/// writes. What a request leaves alone stays as it was.
pub fn of_write(call: &Call<'_>, resource: &Resource, record: Option<&Bytes>) -> Wording {
    if !resource.embeds() {
        return Wording::default();
    }
    let before = record.map(|value| resource.wording(value)).unwrap_or_default();
    match (call.info.verb.as_str(), call.subresource()) {
        ("patch", "") => Wording::default(),
        ("create" | "update", "") => sent(call),
        ("create" | "update", _) => before.or(sent(call)),
        _ => before,
    }
}

/// Whether a record says the same of an object's spec in other words, which counts as a change.
pub fn differs(resource: &Resource, object: &Value, wording: &Wording, record: &Bytes) -> bool {
    let text = |wording: &Wording| {
        let mut out = Vec::new();
        wording.write(&mut out, &object["spec"], resource.stored_schema.child("spec").unwrap_or(&Schema::Any));
        out
    };
    resource.embeds() && text(wording) != text(&resource.wording(record))
}

/// YAML has none of its own: it is made into JSON first.
fn sent(call: &Call<'_>) -> Wording {
    let schema = &call.resource().schema;
    match media::body_encoding(call.headers) {
        Ok(Encoding::Json) => Wording::of_json(call.body, schema),
        Ok(Encoding::Protobuf) => match protobuf::open(call.body) {
            Ok(envelope) if envelope.content_type == media::JSON => Wording::of_json(envelope.raw, schema),
            Ok(envelope) => protobuf::decode_worded(envelope.raw, schema).map(|(_, wording)| wording).unwrap_or_default(),
            Err(_) => Wording::default(),
        },
        Ok(Encoding::Yaml) | Err(_) => Wording::default(),
    }
}
