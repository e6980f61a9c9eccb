//! Errors.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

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
}

/// An invalid field.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FieldProblem {
    /// Path of the field, such as `network.podCIDR`.
    pub field: String,
    /// What is wrong with it.
    pub message: String,
}
