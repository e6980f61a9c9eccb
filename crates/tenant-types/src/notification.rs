//! What the service has last notified an account of.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A problem that lasts, or the last notification of its type and object in the past 10 minutes. The account's audit log has all of them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct Notification {
    /// Follows from the type and the object.
    #[schema(required)]
    pub id: String,
    /// Such as `ClusterDown`.
    #[serde(rename = "type")]
    #[schema(required)]
    pub kind: String,
    /// `firing` or `resolved`.
    #[schema(required)]
    pub state: String,
    /// What it is about, as a path below `/v1/`, such as `clusters/shop`.
    #[schema(required)]
    pub object: String,
    /// Name of the cluster that it concerns. Empty for the account.
    #[schema(required)]
    pub cluster: String,
    /// What is wrong, or why it is over.
    #[schema(required)]
    pub message: String,
    /// When it was sent, in RFC 3339.
    #[schema(required)]
    pub sent_at: String,
}
