//! Request bodies into objects, with upstream's refusals.
//!
//! A body is JSON, YAML or protobuf. Its `kind` and `apiVersion` must match the path; only those of a built-in kind may be missing. What the
//! schema does not know is dropped with a warning, refused, or dropped silently, as `fieldValidation` says.

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_meta::Status;
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_meta::gotext::quote;
use wheelhouse_meta::gvk::{GroupKind, GroupVersion};
use wheelhouse_objects::resource::{Resource, go_package};
pub(crate) use wheelhouse_schema::json_type;
use wheelhouse_schema::{FieldValidation, Schema, decode, decode_value, protobuf, strict_error};

use super::Answer;
use super::media::Encoding;

/// What a body is expected to be.
#[derive(Clone, Copy)]
pub struct Expected<'a> {
    pub api_version: &'a str,
    pub kind: &'a str,
    pub schema: &'a Schema,
    /// Whether it is a custom resource, of whose kinds upstream's decoder knows none.
    pub custom: bool,
}

impl<'a> Expected<'a> {
    /// An object of the resource, in its served version.
    pub fn of(resource: &'a Resource) -> Self {
        Self { api_version: &resource.api_version, kind: resource.info().kind, schema: &resource.schema, custom: resource.is_custom() }
    }
}

/// An object as sent, unknown fields gone, apiVersion and kind set.
#[derive(Debug)]
pub struct Decoded {
    pub object: Value,
    /// Texts for `Warning` headers.
    pub warnings: Vec<String>,
    /// The `kind` that a custom resource's body gave, if it is not the expected one. The caller decides whether that is an error.
    pub other_kind: Option<String>,
}

/// Reads a body. 400 for what is not an object of the expected kind, with the text of Go's decoder.
pub fn body(bytes: &Bytes, encoding: Encoding, expected: Expected<'_>, validation: FieldValidation) -> Answer<Decoded> {
    match encoding {
        Encoding::Json => json(bytes, bytes, expected, validation),
        Encoding::Yaml => {
            let document =
                crate::yaml::parse(bytes).map_err(|error| Status::bad_request(unrecognized(expected, bytes, &format!("yaml: {error}"))))?;
            let text = serde_json::to_vec(&document.value).unwrap_or_default();
            if validation == FieldValidation::Strict
                && let Some(why) = repeated_keys(&document.repeated)
            {
                let unknown = json(&text.into(), bytes, expected, FieldValidation::Warn)?.warnings;
                let why = [vec![why], unknown].concat().join(", ");
                let version = GroupVersion::parse(expected.api_version).unwrap_or_default().version;
                let message = format!(
                    "{} in version {} cannot be handled as a {}: strict decoding error: {why}",
                    expected.kind,
                    quote(&version),
                    expected.kind
                );
                return Err(Status::bad_request(message).into());
            }
            let mut decoded = json(&text.into(), bytes, expected, validation)?;
            if validation == FieldValidation::Warn {
                decoded.warnings.splice(0..0, document.repeated);
            }
            Ok(decoded)
        }
        Encoding::Protobuf => from_protobuf(bytes, expected, validation),
    }
}

/// Keys that a YAML document repeats, in the words of Go's strict decoder; `None` if there are none.
pub fn repeated_keys(repeated: &[String]) -> Option<String> {
    (!repeated.is_empty()).then(|| format!("yaml: unmarshal errors:\n  {}", repeated.join("\n  ")))
}

/// `sent` is what the client wrote, for messages; `text` is its JSON.
fn json(text: &Bytes, sent: &Bytes, expected: Expected<'_>, validation: FieldValidation) -> Answer<Decoded> {
    // Go decodes null, and so an empty YAML document, as an empty object.
    let is_null = text.trim_ascii() == b"null";
    let text: &[u8] = if is_null { b"{}" } else { text };
    let decoded = match decode(text, expected.schema, validation) {
        // A flawless body shows its type, so it needs no second parse for that.
        Ok(decoded) if decoded.problems.is_empty() && has_type(&decoded.value, expected) && std::str::from_utf8(text).is_ok() => {
            let mut object = decoded.value;
            set_type(&mut object, expected.api_version, expected.kind);
            return Ok(Decoded { object, warnings: Vec::new(), other_kind: None });
        }
        decoded => decoded,
    };
    let (api_version, kind) = match type_of(text) {
        Ok(found) => found,
        Err(why) => {
            return Err(Status::bad_request(unrecognized(expected, sent, &format!("couldn't get version/kind; json parse error: {why}"))).into());
        }
    };
    GroupVersion::parse(&api_version).map_err(|error| Status::bad_request(unrecognized(expected, sent, &error.to_string())))?;
    if !expected.custom {
        check_type(&api_version, &kind, expected)?;
    } else if kind.is_empty() {
        return Err(Status::bad_request(unrecognized(expected, sent, &missing_kind(&String::from_utf8_lossy(sent)))).into());
    }
    let shown_version = if api_version.is_empty() && !expected.custom { expected.api_version } else { &api_version };
    let shown_kind = if kind.is_empty() { expected.kind } else { &kind };
    let version = GroupVersion::parse(shown_version).unwrap_or_default().version;
    let cannot =
        |why: &str| Status::bad_request(format!("{shown_kind} in version {} cannot be handled as a {}: {why}", quote(&version), expected.kind));
    let decoded = decoded.map_err(|error| cannot(&error.to_string()))?;
    if !expected.custom {
        return finish(decoded, validation, expected).map_err(|why| cannot(&why).into());
    }
    if decoded.value.get("apiVersion").is_some_and(Value::is_null) {
        return Err(cannot(NULL_API_VERSION).into());
    }
    if api_version != expected.api_version {
        return Err(wrong_version(&api_version, expected).into());
    }
    let decoded = finish(decoded, validation, expected).map_err(|why| cannot(&why))?;
    Ok(Decoded { other_kind: (kind != expected.kind).then_some(kind), ..decoded })
}

fn has_type(object: &Value, expected: Expected<'_>) -> bool {
    let fits = |field: &str, wanted: &str| object.get(field).map_or(!expected.custom, |sent| sent == wanted);
    object.is_object() && fits("apiVersion", expected.api_version) && fits("kind", expected.kind)
}

/// Kubernetes' error for a custom resource whose `apiVersion` is null.
pub const NULL_API_VERSION: &str = ".apiVersion accessor error: <nil> is of the type <nil>, expected string";

/// Kubernetes' error for a custom resource without a `kind`.
pub fn missing_kind(document: &str) -> String {
    format!("Object 'Kind' is missing in '{document}'")
}

fn wrong_version(api_version: &str, expected: Expected<'_>) -> Status {
    Status::bad_request(format!("the API version in the data ({api_version}) does not match the expected API version ({})", expected.api_version))
}

/// A custom object of another kind decodes, and is refused as a bad value of its field.
pub fn wrong_kind(kind: &str, object: &Value, expected: Expected<'_>) -> Status {
    let group = GroupVersion::parse(expected.api_version).unwrap_or_default().group;
    let name = object["metadata"]["name"].as_str().unwrap_or_default();
    let errors = vec![FieldError::invalid(&Path::new("kind"), kind, format!("must be {}", expected.kind))].into();
    Status::invalid(&GroupKind::new(&group, kind), name, &errors)
}

/// Kubernetes checks a custom resource's metadata, then its other fields, and last the metadata of
/// embedded resources. Duplicates come before all of them.
fn sort_problems(problems: &mut [String], expected: Expected<'_>) {
    if expected.custom {
        problems.sort_by_cached_key(|problem| {
            let path = problem.strip_prefix("unknown field \"")?;
            Some((!path.starts_with("metadata."), path.rsplit_once(".metadata.").is_some_and(|(parent, _)| is_embedded(expected.schema, parent))))
        });
    }
}

/// Whether a path such as `spec.items[0]` leads to an embedded resource.
fn is_embedded(root: &Schema, path: &str) -> bool {
    let found = path.split(['.', '[']).try_fold(root, |schema, step| schema.items().or_else(|| schema.child(step)));
    matches!(found, Some(Schema::Struct(fields)) if fields.embedded_resource)
}

fn finish(mut decoded: wheelhouse_schema::Decoded, validation: FieldValidation, expected: Expected<'_>) -> Result<Decoded, String> {
    sort_problems(&mut decoded.problems, expected);
    if validation == FieldValidation::Strict
        && let Some(problems) = strict_error(&decoded.problems)
    {
        return Err(problems);
    }
    let mut object = decoded.value;
    set_type(&mut object, expected.api_version, expected.kind);
    Ok(Decoded { object, warnings: decoded.problems, other_kind: None })
}

/// The apiVersion and kind of a JSON object; empty where not given. The error is the text of Go's decoder.
fn type_of(text: &[u8]) -> Result<(String, String), String> {
    #[derive(serde::Deserialize)]
    struct TypeMeta {
        #[serde(rename = "apiVersion", default)]
        api_version: Option<String>,
        #[serde(default)]
        kind: Option<String>,
    }
    let go_struct = "struct { APIVersion string \"json:\\\"apiVersion,omitempty\\\"\"; Kind string \"json:\\\"kind,omitempty\\\"\" }";
    if text.is_empty() {
        return Err("unexpected end of JSON input".into());
    }
    match serde_json::from_slice::<TypeMeta>(text) {
        // serde also reads a struct from a list.
        Ok(_) if text.trim_ascii_start().starts_with(b"[") => Err(format!("json: cannot unmarshal array into Go value of type {go_struct}")),
        Ok(found) => Ok((found.api_version.unwrap_or_default(), found.kind.unwrap_or_default())),
        Err(error) => match serde_json::from_slice::<Value>(text) {
            Ok(Value::Object(fields)) => {
                // A repeated field is the strict decoder's business: the last one counts here, as in Go.
                let text = |name: &str| fields.get(name).cloned().unwrap_or_default();
                for (name, go_name) in [("apiVersion", "apiVersion"), ("kind", "kind")] {
                    if !matches!(text(name), Value::String(_) | Value::Null) {
                        return Err(format!("json: cannot unmarshal {} into Go struct field .{go_name} of type string", json_type(&text(name))));
                    }
                }
                let word = |name: &str| text(name).as_str().unwrap_or_default().to_owned();
                Ok((word("apiVersion"), word("kind")))
            }
            Ok(other) => Err(format!("json: cannot unmarshal {} into Go value of type {go_struct}", json_type(&other))),
            Err(_) => Err(go_syntax_error(text, &error)),
        },
    }
}

/// What Go's JSON scanner says about text that is not JSON.
pub fn go_syntax_error(text: &[u8], error: &serde_json::Error) -> String {
    wheelhouse_schema::json_syntax_error(text).unwrap_or_else(|| error.to_string())
}

fn from_protobuf(bytes: &Bytes, expected: Expected<'_>, validation: FieldValidation) -> Answer<Decoded> {
    let refused = |why: &str| Status::bad_request(unrecognized(expected, bytes, why));
    let envelope = protobuf::open(bytes).map_err(|error| refused(&error.to_string()))?;
    check_type(&envelope.api_version, &envelope.kind, expected)?;
    if envelope.content_type == super::media::JSON {
        return json(&Bytes::copy_from_slice(envelope.raw), bytes, expected, validation);
    }
    let mut object = protobuf::decode(envelope.raw, expected.schema).map_err(|error| refused(&error.to_string()))?;
    set_type(&mut object, expected.api_version, expected.kind);
    Ok(Decoded { object, warnings: Vec::new(), other_kind: None })
}

fn check_type(api_version: &str, kind: &str, expected: Expected<'_>) -> Answer<()> {
    let fits = |sent: &str, wanted: &str| sent.is_empty() || sent == wanted;
    // `/v1` spells out the core group's empty name. The beta Eviction has the same fields, and
    // cluster-autoscaler still sends it.
    let is_alias = matches!((api_version, expected.api_version, expected.kind), ("/v1", "v1", _) | ("policy/v1beta1", "policy/v1", "Eviction"));
    if (fits(api_version, expected.api_version) || is_alias) && (fits(kind, expected.kind) || expected.custom) {
        return Ok(());
    }
    if expected.custom {
        return Err(wrong_version(api_version, expected).into());
    }
    let sent_version = if api_version.is_empty() { expected.api_version } else { api_version };
    let sent_kind = if kind.is_empty() { expected.kind } else { kind };
    let group_version = match GroupVersion::parse(sent_version) {
        Ok(parsed) => parsed,
        Err(error) => return Err(Status::bad_request(error.to_string()).into()),
    };
    let is_known = |kind: &str| wheelhouse_schema::struct_catalog().kind(&group_version.group, &group_version.version, kind).is_some();
    // The other version of one kind is understood and then refused for the path it was sent to.
    if sent_kind == expected.kind && is_known(sent_kind) {
        return Err(wrong_version(sent_version, expected).into());
    }
    let why = if is_known(sent_kind.strip_suffix("List").unwrap_or(sent_kind)) {
        let package = go_package(expected.api_version.split_once('/').unwrap_or_default().0);
        format!("converting ({}.{sent_kind}) to ({package}.{}): unknown conversion", group_version.version, expected.kind)
    } else {
        unregistered(sent_version, sent_kind)
    };
    let version = quote(&group_version.version);
    Err(Status::bad_request(format!("{sent_kind} in version {version} cannot be handled as a {}: {why}", expected.kind)).into())
}

/// Upstream names the source line of its scheme; ours is the served version.
pub fn unregistered(api_version: &str, kind: &str) -> String {
    format!("no kind {} is registered for version {} in scheme \"pkg/api/legacyscheme/scheme.go:30\"", quote(kind), quote(api_version))
}

fn unrecognized(expected: Expected<'_>, bytes: &[u8], why: &str) -> String {
    format!("the object provided is unrecognized (must be of type {}): {why} ({})", expected.kind, summary(bytes))
}

/// The first bytes, in hex unless they begin a JSON object, as upstream shows them.
fn summary(bytes: &[u8]) -> String {
    const SHOWN: usize = 30;
    if bytes.is_empty() {
        return "<empty>".into();
    }
    let head = &bytes[..bytes.len().min(SHOWN)];
    let shown = if bytes[0] == b'{' { String::from_utf8_lossy(head).into_owned() } else { hex::encode(head) };
    if bytes.len() > SHOWN { format!("{shown} ...") } else { shown }
}

pub fn set_type(object: &mut Value, api_version: &str, kind: &str) {
    if let Some(fields) = object.as_object_mut() {
        for (field, wanted) in [("apiVersion", api_version), ("kind", kind)] {
            if fields.get(field).is_none_or(|found| found != wanted) {
                fields.insert(field.into(), wanted.into());
            }
        }
    }
}

/// Prunes an object that was made and not sent (the result of a patch).
pub fn prune(object: Value, expected: Expected<'_>, validation: FieldValidation) -> Result<Decoded, String> {
    finish(decode_value(object, expected.schema, validation).map_err(|error| error.to_string())?, validation, expected)
}
