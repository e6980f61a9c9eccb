//! Errors.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::words::open_enum;

/// An error, as defined by RFC 9457.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Problem {
    /// Stable URI that identifies the kind of error.
    #[schema(required)]
    pub r#type: String,
    /// Summary of that kind of error.
    #[schema(required)]
    pub title: String,
    /// HTTP status code.
    #[schema(required)]
    pub status: u16,
    /// What failed and what to do next.
    pub detail: String,
    /// The invalid fields of the request.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<FieldProblem>,
    /// A state that lasts until you change it, so a retry does not help.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub reason: Option<ProblemReason>,
}

/// An invalid field.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FieldProblem {
    /// Path of the field, such as `network.podCIDR`.
    pub field: String,
    /// What is wrong with it.
    pub message: String,
}

open_enum! {
    /// Why a request fails until the user acts. It comes with a 409 or a 503.
    ProblemReason { ClusterSuspended }
}

impl Problem {
    /// Whether the request needs a cluster that is suspended.
    pub fn is_cluster_suspended(&self) -> bool {
        self.reason == Some(ProblemReason::ClusterSuspended)
    }
}
