//! Converts objects between JSON and protobuf as the server does, but without validation, which no
//! object with all its fields set passes.
//!
//! Each line of the input is `{"json": OBJECT, "protobuf": BASE64}`. Each line of the output has the
//! same keys, with each value made from the other one, or has `error`.

use anyhow::{Context, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use wheelhouse_objects::stored;
use wheelhouse_schema::{FieldValidation, Minor, catalog_of, decode_value, normalise, protobuf};

pub fn run(minor: Minor) -> anyhow::Result<()> {
    for line in std::io::stdin().lines() {
        let converted = convert(&serde_json::from_str::<Value>(&line?)?, minor);
        println!("{}", converted.unwrap_or_else(|error| json!({"error": error.to_string()})));
    }
    Ok(())
}

fn convert(forms: &Value, minor: Minor) -> anyhow::Result<Value> {
    let bytes = STANDARD.decode(forms["protobuf"].as_str().context("protobuf is not a string")?)?;
    let envelope = protobuf::open(&bytes)?;
    let (group, version) = envelope.api_version.split_once('/').unwrap_or(("", envelope.api_version.as_str()));
    let schema = &catalog_of(minor).kind(group, version, &envelope.kind).context("unknown kind")?.schema;
    let mut decoded = protobuf::decode(envelope.raw, schema)?;
    decoded["apiVersion"] = json!(envelope.api_version);
    decoded["kind"] = json!(envelope.kind);

    let mut object = decode_value(forms["json"].clone(), schema, FieldValidation::Ignore)?.value;
    normalise(&mut object, schema);
    let encoded = protobuf::encode(&object, schema)?;
    // Reads take this shortcut from the stored bytes.
    let record = stored::encode(&object);
    if let Some(revision) = object["metadata"]["resourceVersion"].as_str()
        && let Some(message) = protobuf::transcode(&record, revision, schema)
    {
        ensure!(message.to_vec() == encoded, "the transcoder and the encoder differ");
    }
    Ok(json!({"json": decoded, "protobuf": STANDARD.encode(protobuf::seal(&envelope.api_version, &envelope.kind, &encoded))}))
}
