//! Secrets of type `kubernetes.io/service-account-token`, which hold a token of the ServiceAccount that their annotations name.

use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_meta::time;

use super::types;

pub const NAME_ANNOTATION: &str = "kubernetes.io/service-account.name";
pub const UID_ANNOTATION: &str = "kubernetes.io/service-account.uid";

/// The API server sets it to the [`date`] of the token's last use (KEP-2799).
pub const LAST_USED_LABEL: &str = "kubernetes.io/legacy-token-last-used";
/// The cleaner sets it to the [`date`] from which an unused token is refused.
pub const INVALID_SINCE_LABEL: &str = "kubernetes.io/legacy-token-invalid-since";
/// The ConfigMap in `kube-system` whose key `since` is the [`date`] on which tracking began.
pub const TRACKING_CONFIG_MAP: &str = "kube-apiserver-legacy-service-account-token-tracking";

/// The name of the Secret's account. `None` for a Secret of another type.
pub fn account_name(secret: &Value) -> Option<&str> {
    secret["metadata"]["annotations"][NAME_ANNOTATION].as_str().filter(|_| secret["type"] == types::SERVICE_ACCOUNT_TOKEN)
}

/// The uid of the Secret's account. Without one, the Secret belongs to any account of that name.
pub fn account_uid(secret: &Value) -> Option<&str> {
    secret["metadata"]["annotations"][UID_ANNOTATION].as_str().filter(|uid| !uid.is_empty())
}

/// Whether the account lists the Secret in `secrets`. Kubernetes takes that to mean that a release before 1.24 generated it.
pub fn is_listed(account: &Value, secret: &str) -> bool {
    account["secrets"].as_array().is_some_and(|references| references.iter().any(|reference| reference["name"] == secret))
}

/// The day in UTC, such as `2026-01-31`.
pub fn date(at: Timestamp) -> String {
    time::rfc3339(at).chars().take_while(|letter| *letter != 'T').collect()
}

/// The start of the day that [`date`] names.
pub fn parse_date(date: &str) -> Option<Timestamp> {
    time::parse(&format!("{date}T00:00:00Z"))
}
