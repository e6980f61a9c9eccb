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

/// The store's key that marks the Secret's token as withdrawn: it was replaced, or deleted by name and not with its namespace.
/// A restore does not bring such a token back. The host's ledger of credentials writes the mark.
pub fn withdrawal_key(secret: &Value) -> Option<String> {
    let token = secret["data"]["token"].as_str().filter(|_| secret["type"] == types::SERVICE_ACCOUNT_TOKEN)?;
    Some(format!("/wheelhouse/issued/withdrawn/{}", wheelhouse_pki::sha256_hex(token.as_bytes())))
}

/// Gives a past Secret the token of its `live` namesake if that is for the same account, and otherwise leaves it to the controller.
pub fn replace_token(past: &mut Value, live: &Value) {
    match live["data"].get("token").filter(|_| account_uid(live) == account_uid(past) && account_name(live).is_some()) {
        Some(token) => past["data"]["token"] = token.clone(),
        None => crate::framework::backup::remove(past, "/data", &["token"]),
    }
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
