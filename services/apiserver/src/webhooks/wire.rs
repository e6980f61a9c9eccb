//! Writes a webhook's path and reads its response as client-go does.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, percent_encode};
use serde_json::Value;
use wheelhouse_schema::{FieldValidation, Schema, decode, json_type, struct_catalog, untrusted};

/// What Go's `net/url` escapes in a path.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~')
    .remove(b'$')
    .remove(b'&')
    .remove(b'+')
    .remove(b',')
    .remove(b':')
    .remove(b';')
    .remove(b'=')
    .remove(b'@');

/// The URL without a fragment, and with a cleaned and escaped path: `/a/./b c/` becomes `/a/b%20c`.
pub(super) fn clean_url(url: &str) -> String {
    let url = url.split('#').next().unwrap_or_default();
    let (url, query) = url.split_once('?').unwrap_or((url, ""));
    let (origin, path) = url.split_at(url.match_indices('/').nth(2).map_or(url.len(), |(at, _)| at));
    let path: Vec<u8> = percent_decode_str(path).collect();
    let mut segments: Vec<String> = Vec::new();
    for segment in path.split(|byte| *byte == b'/') {
        match segment {
            b"" | b"." => {}
            b".." => drop(segments.pop()),
            _ => segments.push(percent_encode(segment, ESCAPED).to_string()),
        }
    }
    format!("{origin}/{}{}{query}", segments.join("/"), if query.is_empty() { "" } else { "?" })
}

/// Reads the response to `review`, in JSON or YAML. A null field is absent from the result.
pub(super) fn read_review(body: &[u8], review: &Value) -> Result<Value, String> {
    let from_yaml;
    let json = if body.trim_ascii_start().starts_with(b"{") {
        body
    } else {
        from_yaml = crate::yaml::parse(body)?.value.to_string();
        from_yaml.as_bytes()
    };
    let group = review["apiVersion"].as_str().and_then(|version| version.split('/').next()).unwrap_or_default();
    let kind = struct_catalog().kind(group, "v1", review["kind"].as_str().unwrap_or_default());
    // Go fails the call over a field of the wrong type. Under the policy Ignore that would turn a
    // denial into an admission, so such a response is read without its schema.
    let answer = match kind.map(|kind| read(json, &kind.schema)) {
        Some(Ok(answer)) => answer,
        _ => read(json, &Schema::Any)?,
    };
    if answer.is_object() { Ok(answer) } else { Err(format!("expected an object, found {}", json_type(&answer))) }
}

/// Whether a JSON patch has no operations. Go encodes a nil list as `null`.
pub(super) fn is_empty_patch(patch: &[u8]) -> Result<bool, String> {
    match read(patch, &Schema::Any)? {
        Value::Null => Ok(true),
        Value::Array(operations) => Ok(operations.is_empty()),
        other => Err(format!("json: cannot unmarshal {} into Go value of type jsonpatch.Patch", json_type(&other))),
    }
}

fn read(json: &[u8], schema: &Schema) -> Result<Value, String> {
    untrusted::check(json).map_err(|error| error.to_string())?;
    decode(json, schema, FieldValidation::Ignore).map(|decoded| decoded.value).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn path_is_cleaned_and_escaped() {
        for (path, cleaned) in [("", "/"), ("/a/", "/a"), ("//a/../b c#", "/b%20c"), ("/%41%2Fé?", "/A/%C3%A9")] {
            assert_eq!(clean_url(&format!("https://a:1{path}")), format!("https://a:1{cleaned}"));
        }
    }

    #[test]
    fn response_may_have_nulls_and_be_yaml_but_must_be_an_object() {
        let review = json!({"apiVersion": "admission.k8s.io/v1beta1", "kind": "AdmissionReview"});
        for body in [r#"{"response": {"status": {"code": 409, "reason": null}}}"#, "response:\n  status: {code: 409}"] {
            assert_eq!(read_review(body.as_bytes(), &review), Ok(json!({"response": {"status": {"code": 409}}})));
        }
        assert!(read_review(b"[]", &review).is_err());
    }
}
