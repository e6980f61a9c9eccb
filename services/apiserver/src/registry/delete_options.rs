//! Decodes and validates the options of a delete request.

use serde_json::{Map, Value};
use wheelhouse_kinds::framework::deletion::Propagation;
use wheelhouse_meta::Status;
use wheelhouse_meta::gvk::GroupKind;
use wheelhouse_meta::object::Object;
use wheelhouse_schema::{FieldValidation, Gate};

use super::{Call, corrupt};
use crate::request::media::{self, Encoding};
use crate::request::{Answer, decode};

/// `metav1.DeleteOptions`.
#[derive(Clone, Debug, Default)]
pub struct DeleteOptions {
    pub grace_period_seconds: Option<i64>,
    pub uid: Option<String>,
    pub resource_version: Option<String>,
    pub orphan_dependents: Option<bool>,
    /// From `propagationPolicy` or the deprecated `orphanDependents`.
    pub propagation: Option<Propagation>,
    pub dry_run: bool,
    /// Delete an object that cannot be decoded, and no other.
    pub only_if_corrupt: bool,
}

impl DeleteOptions {
    /// From the body, or from the query when there is none.
    pub fn parse(call: &Call<'_>) -> Answer<Self> {
        let options = options_object(call)?;
        let parsed = Self::from_object(&options)?;
        Ok(Self { only_if_corrupt: corrupt::is_asked(call, &options)?, ..parsed })
    }

    /// Validates decoded options. Null gives the defaults.
    pub fn from_object(options: &Value) -> Answer<Self> {
        let errors = wheelhouse_meta::validation::options::delete_options(options);
        if !errors.is_empty() {
            return Err(Status::invalid(&GroupKind::new("meta.k8s.io", "DeleteOptions"), "", &errors).into());
        }
        let orphan_dependents = options["orphanDependents"].as_bool();
        let propagation = match (orphan_dependents, options["propagationPolicy"].as_str()) {
            (None, None) => None,
            (Some(true), _) | (None, Some("Orphan")) => Some(Propagation::Orphan),
            (None, Some("Foreground")) => Some(Propagation::Foreground),
            _ => Some(Propagation::Background),
        };
        Ok(Self {
            grace_period_seconds: options["gracePeriodSeconds"].as_i64(),
            uid: options["preconditions"]["uid"].as_str().map(str::to_owned),
            resource_version: options["preconditions"]["resourceVersion"].as_str().map(str::to_owned),
            orphan_dependents,
            propagation,
            dry_run: options["dryRun"].as_array().is_some_and(|values| !values.is_empty()),
            only_if_corrupt: false,
        })
    }

    fn from_query(call: &Call<'_>) -> Answer<Value> {
        let mut options = Map::new();
        if let Some(seconds) = call.query.integer("gracePeriodSeconds")? {
            options.insert("gracePeriodSeconds".into(), seconds.into());
        }
        if let Some(orphan) = call.query.optional_flag("orphanDependents") {
            options.insert("orphanDependents".into(), orphan.into());
        }
        if let Some(policy) = call.query.first("propagationPolicy").filter(|policy| !policy.is_empty()) {
            options.insert("propagationPolicy".into(), policy.into());
        }
        if call.minor().has(Gate::AllowUnsafeMalformedObjectDeletion) && call.query.flag(corrupt::OPTION) {
            options.insert(corrupt::OPTION.into(), true.into());
        }
        let dry_run: Vec<&str> = call.query.all("dryRun").filter(|value| !value.is_empty()).collect();
        if !dry_run.is_empty() {
            options.insert("dryRun".into(), dry_run.into());
        }
        Ok(Value::Object(options))
    }

    fn from_body(call: &Call<'_>) -> Answer<Value> {
        let encoding = media::body_encoding(call.headers)?;
        let body = if encoding == Encoding::Json { strip_type(call.body)? } else { call.body.clone() };
        let schema =
            wheelhouse_schema::struct_catalog().kind("", "v1", "DeleteOptions").map_or(wheelhouse_schema::Schema::Any, |kind| kind.schema.clone());
        let version = enveloped_version(call.body, encoding).unwrap_or_else(|| "v1".to_owned());
        let expected = decode::Expected { api_version: &version, kind: "DeleteOptions", schema: &schema, custom: false };
        let decoded = decode::body(&body, encoding, expected, FieldValidation::Ignore)?;
        Ok(decoded.object)
    }
}

/// The version that a protobuf body names: that of any group stands for the same options.
fn enveloped_version(body: &[u8], encoding: Encoding) -> Option<String> {
    let envelope = wheelhouse_schema::protobuf::open(body).ok().filter(|_| encoding == Encoding::Protobuf)?;
    Some(envelope.api_version).filter(|version| !version.is_empty())
}

/// The options as admission receives them.
pub fn options_object(call: &Call<'_>) -> Answer<Value> {
    if call.body.is_empty() { DeleteOptions::from_query(call) } else { DeleteOptions::from_body(call) }
}

/// A JSON body without its apiVersion, so that any group's spelling of DeleteOptions is read as the one there is.
///
/// Fails with 400 for another kind, or if the body is not JSON.
fn strip_type(body: &bytes::Bytes) -> Answer<bytes::Bytes> {
    let sent: Value = serde_json::from_slice(body).map_err(|error| {
        let why = decode::go_syntax_error(body, &error);
        Status::bad_request(format!("couldn't get version/kind; json parse error: {why}"))
    })?;
    if !matches!(sent.kind(), "" | "DeleteOptions") {
        let version = if sent.api_version().is_empty() { "v1" } else { sent.api_version() };
        return Err(Status::bad_request(decode::unregistered(version, sent.kind())).into());
    }
    let Value::Object(mut fields) = sent else { return Ok(body.clone()) };
    fields.remove("apiVersion");
    fields.remove("kind");
    Ok(serde_json::to_vec(&fields).unwrap_or_default().into())
}
