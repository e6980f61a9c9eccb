//! What admission asks of the server that it runs in, beside stored objects.

use std::fmt;

use serde_json::Value;
use wheelhouse_schema::{Minor, Schema};

use super::Plugin;
use crate::attributes::{Attributes, Decision};

/// A group, version and resource under which objects are served.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    pub group: String,
    pub version: String,
    pub resource: String,
}

/// Where a rule that is about a request has found it: as the request names it, or at one of the other places of the same objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Matched {
    Requested,
    /// By its position in [`Server::others`].
    Other(usize),
}

pub trait Server: Sync {
    /// The cluster's minor when the request began.
    fn minor(&self) -> Minor;

    /// False only on a test server that has turned the plugin off.
    fn runs(&self, _plugin: Plugin) -> bool {
        true
    }

    /// Whether somebody may do something.
    fn authorize(&self, attributes: &Attributes<'_>) -> Decision;

    /// Where else the objects of the request are served.
    fn others(&self) -> &[Place];

    /// An object, in the version that the plugins work on, as it is at a place.
    fn object_at(&self, object: &Value, place: Matched) -> Value;

    /// The way back.
    fn object_from(&self, object: Value, place: Matched) -> Value;

    /// Decodes and defaults an object that a policy or webhook has changed, in the version of `place`. The error is the decoder's message.
    fn decode_mutated(&self, object: Value, place: Matched) -> Result<Value, String> {
        let _ = place;
        Ok(object)
    }

    /// The schema of the request's object at a place, if the server has one.
    fn schema(&self, _place: Matched) -> Option<&Schema> {
        None
    }

    /// The plural of a served kind, and whether it is namespaced.
    fn resource_of_kind(&self, _group: &str, _version: &str, _kind: &str) -> Option<(String, bool)> {
        None
    }

    /// The audiences of a token whose request names none.
    fn default_audiences(&self) -> Vec<String> {
        Vec::new()
    }

    /// Whether verifiers outside the cluster can check its new tokens.
    fn has_public_issuer(&self) -> bool {
        false
    }

    /// The request's own options object.
    fn options(&self) -> Value;

    /// Whether the plugins run once more, since a webhook or a policy changed the object.
    fn is_again(&self) -> bool {
        false
    }

    /// Notes a verdict of Pod Security for its metrics. `minor` is `None` for the latest standard.
    fn note_pod_security(&self, _mode: &'static str, _level: &'static str, _minor: Option<u32>, _is_allowed: bool) {}

    /// Notes that the policy of a binding has applied a mutation, which asks for a second round.
    fn note_mutation(&self, _binding: &str) {}

    /// Whether that was noted. Only such a binding can take part in the second round.
    fn has_mutated(&self, _binding: &str) -> bool {
        true
    }
}

impl fmt::Debug for dyn Server + '_ {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Server")
    }
}

/// For admission by itself: objects have one version, and nobody may do anything.
pub struct Alone;

impl Server for Alone {
    fn minor(&self) -> Minor {
        Minor::UNRECORDED
    }

    fn authorize(&self, _: &Attributes<'_>) -> Decision {
        Decision::NoOpinion { reason: String::new() }
    }

    fn others(&self) -> &[Place] {
        &[]
    }

    fn object_at(&self, object: &Value, _: Matched) -> Value {
        object.clone()
    }

    fn object_from(&self, object: Value, _: Matched) -> Value {
        object
    }

    fn options(&self) -> Value {
        Value::Null
    }
}
