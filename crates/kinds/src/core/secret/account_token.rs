//! Secrets of type `kubernetes.io/service-account-token`, which hold a token of the ServiceAccount that their annotations name.

use serde_json::Value;

use super::types;

pub const NAME_ANNOTATION: &str = "kubernetes.io/service-account.name";
pub const UID_ANNOTATION: &str = "kubernetes.io/service-account.uid";

/// The name of the Secret's account. `None` for a Secret of another type.
pub fn account_name(secret: &Value) -> Option<&str> {
    secret["metadata"]["annotations"][NAME_ANNOTATION].as_str().filter(|_| secret["type"] == types::SERVICE_ACCOUNT_TOKEN)
}

/// The uid of the Secret's account. Without one, the Secret belongs to any account of that name.
pub fn account_uid(secret: &Value) -> Option<&str> {
    secret["metadata"]["annotations"][UID_ANNOTATION].as_str().filter(|uid| !uid.is_empty())
}
