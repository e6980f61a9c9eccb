//! Bodies that are not a stored object: a Scale, a Binding, an Eviction, a TokenRequest, a review or the options of a stream.
//!
//! Admission sees such a body, and not the object that the request then changes. The type comes from the route's registration.

use serde_json::Value;
use wheelhouse_access::admission::Operation;
use wheelhouse_objects::resource::{Route, Target};
use wheelhouse_schema::{FieldValidation, Schema};

use super::admission::Admitted;
use super::{Call, meta};
use crate::request::decode::{self, Expected};
use crate::request::{Answer, media};

pub struct BodyType {
    api_version: String,
    kind: &'static str,
    pub schema: &'static Schema,
}

impl BodyType {
    /// `None` if the route takes the stored object itself.
    pub fn of(route: &Route) -> Option<Self> {
        let resource = &route.resource;
        let (group, version, kind) = match route.target {
            Target::Subresource(subresource) => subresource.body?,
            _ if resource.is_stored() => return None,
            _ => (resource.entry.group, resource.entry.version, resource.info().kind),
        };
        let api_version = if group.is_empty() { version.to_owned() } else { format!("{group}/{version}") };
        let schema = wheelhouse_schema::catalog_of(resource.minor).kind(group, version, kind).map_or(&Schema::Any, |kind| &kind.schema);
        Some(Self { api_version, kind, schema })
    }

    /// For the handler of such a route.
    pub fn required(call: &Call<'_>) -> Self {
        Self::of(call.route).expect("the route is registered with the type of its body")
    }

    pub fn expected(&self) -> Expected<'_> {
        Expected { api_version: &self.api_version, kind: self.kind, schema: self.schema, custom: false }
    }

    /// Decodes a POST, in canonical form and with the path's namespace.
    pub fn decode(&self, call: &Call<'_>, validation: FieldValidation) -> Answer<Value> {
        let decoded = decode::body(call.body, media::body_encoding(call.headers)?, self.expected(), validation)?;
        call.warn(decoded.warnings);
        let mut body = decoded.object;
        meta::place(&mut body, call.namespace())?;
        call.warn(meta::dedup_owners(&mut body, false));
        Ok(self.canonical(body))
    }

    /// Decodes a body that a policy or a webhook has changed.
    pub fn decode_mutated(&self, body: Value) -> Result<Value, String> {
        Ok(self.canonical(decode::prune(body, self.expected(), FieldValidation::Ignore)?.object))
    }

    fn canonical(&self, mut body: Value) -> Value {
        wheelhouse_schema::normalise(&mut body, self.schema);
        decode::set_type(&mut body, &self.api_version, self.kind);
        body
    }
}

/// Runs both phases of admission on the body of a POST. `prepare` completes and validates it in between.
pub async fn admit(call: &Call<'_>, mut body: Value, dry_run: bool, prepare: impl FnOnce(&mut Value) -> Answer<()>) -> Answer<(Value, Admitted)> {
    let mutated = call.admit_mutating(Operation::Create, &mut body, None, dry_run).await?;
    prepare(&mut body)?;
    let admitted = call.admit_validating(mutated, Operation::Create, &body, None, dry_run).await?;
    Ok((body, admitted))
}
