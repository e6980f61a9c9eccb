//! The tokens in Secrets of type `kubernetes.io/service-account-token`.
//!
//! They have their own issuer and claims, and neither an audience nor an expiry. One is valid while its Secret exists and still contains it.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_kinds::core::secret::account_token::INVALID_SINCE_LABEL;

use super::{Bound, Claims, Reference};
use crate::authn::service_account::TokenError;
use crate::lookups::Lookups;

pub(crate) const ISSUER: &str = "kubernetes/serviceaccount";

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct LegacyClaims {
    iss: String,
    sub: String,
    #[serde(rename = "kubernetes.io/serviceaccount/namespace")]
    namespace: String,
    #[serde(rename = "kubernetes.io/serviceaccount/secret.name")]
    secret: String,
    #[serde(rename = "kubernetes.io/serviceaccount/service-account.name")]
    account: String,
    #[serde(rename = "kubernetes.io/serviceaccount/service-account.uid")]
    account_uid: String,
    /// Kubernetes has none, and so gives a Secret that is created again the very token that its deletion revoked.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    jti: String,
}

impl LegacyClaims {
    pub(super) fn new(namespace: &str, secret: &str, account: &str, account_uid: &str, id: &str) -> Self {
        Self {
            iss: ISSUER.to_owned(),
            sub: format!("system:serviceaccount:{namespace}:{account}"),
            namespace: namespace.to_owned(),
            secret: secret.to_owned(),
            account: account.to_owned(),
            account_uid: account_uid.to_owned(),
            jti: id.to_owned(),
        }
    }
}

impl From<LegacyClaims> for Claims {
    fn from(legacy: LegacyClaims) -> Self {
        let kubernetes = Bound {
            namespace: legacy.namespace,
            secret: Some(Reference { name: legacy.secret, uid: String::new() }),
            serviceaccount: Reference { name: legacy.account, uid: legacy.account_uid },
            ..Bound::default()
        };
        Self { iss: ISSUER.to_owned(), sub: legacy.sub, kubernetes, ..Self::default() }
    }
}

/// The claims with the uid of the Secret that contains `token`, so that they are checked like those of any token that is bound to a Secret.
/// Fails with the message for a TokenReview if the token is revoked.
pub(crate) fn bind(claims: &Claims, token: &str, lookups: &dyn Lookups) -> Result<Claims, String> {
    let secret = secret_of(claims, token, lookups).ok_or_else(|| TokenError::Invalidated.to_string())?;
    let [name, uid] = ["name", "uid"].map(|field| secret["metadata"][field].as_str().unwrap_or_default().to_owned());
    if is_marked_invalid(&secret) {
        let (namespace, account) = (&claims.kubernetes.namespace, &claims.kubernetes.serviceaccount.name);
        return Err(format!(
            "the token in secret {namespace}/{name} for service account {namespace}/{account} has been marked invalid. \
             Request a new token, or remove the '{INVALID_SINCE_LABEL}' label from the secret to use this one again"
        ));
    }
    let mut claims = claims.clone();
    claims.kubernetes.secret = Some(Reference { name, uid });
    Ok(claims)
}

/// The Secret that the claims name, if it still contains `token`.
pub(crate) fn secret_of(claims: &Claims, token: &str, lookups: &dyn Lookups) -> Option<Value> {
    let secret = lookups.get("", "secrets", &claims.kubernetes.namespace, &claims.kubernetes.secret.as_ref()?.name)?;
    (secret["data"]["token"] == STANDARD.encode(token)).then_some(secret)
}

pub(crate) fn is_marked_invalid(secret: &Value) -> bool {
    secret["metadata"]["labels"][INVALID_SINCE_LABEL].as_str().is_some_and(|date| !date.is_empty())
}

#[cfg(test)]
mod tests {
    use jsonwebtoken::{Algorithm, Header};
    use serde_json::json;
    use wheelhouse_base::Timestamp;

    use super::*;
    use crate::authn;
    use crate::lookups::MemoryLookups;
    use crate::token::tests::issuer;

    #[test]
    fn legacy_token_is_valid_only_while_its_secret_contains_it() {
        let claim = |name: &str| format!("kubernetes.io/serviceaccount/{name}");
        let claims = json!({
            "iss": ISSUER, "sub": "system:serviceaccount:ns:ci", claim("namespace"): "ns", claim("secret.name"): "ci-token",
            claim("service-account.name"): "ci", claim("service-account.uid"): "account-uid",
        });
        let (own, foreign) = (issuer(), issuer());
        let [token, forged] = [&own, &foreign].map(|issuer| issuer.signing.sign(&Header::new(Algorithm::ES256), &claims).expect("a token"));
        let user = |token: &str, stored: &str, labels: Value, account_uid: &str| {
            let metadata = json!({"name": "ci-token", "namespace": "ns", "uid": "secret-uid", "labels": labels});
            let lookups = MemoryLookups::default()
                .with("", "serviceaccounts", json!({"metadata": {"name": "ci", "namespace": "ns", "uid": account_uid}}))
                .with("", "secrets", json!({"metadata": metadata, "data": {"token": STANDARD.encode(stored)}}));
            let accepted = authn::token(token, own.verify(token).as_ref(), &own, &own.audiences, &lookups, Timestamp::from_secs(0));
            accepted.ok().map(|accepted| accepted.user.name)
        };
        assert_eq!(user(&token, &token, json!({}), "account-uid").as_deref(), Some("system:serviceaccount:ns:ci"));
        assert_eq!(user(&token, "another token", json!({}), "account-uid"), None);
        assert_eq!(user(&token, &token, json!({INVALID_SINCE_LABEL: "2026-01-01"}), "account-uid"), None);
        assert_eq!(user(&token, &token, json!({}), "uid of a new account"), None);
        assert_eq!(user(&forged, &forged, json!({}), "account-uid"), None);
    }
}
