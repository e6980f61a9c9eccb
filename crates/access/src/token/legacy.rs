//! The tokens in Secrets of type `kubernetes.io/service-account-token`.
//!
//! They have their own issuer and claims, and neither an audience nor an expiry. One is valid while its Secret exists and still contains it.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};

use super::{Bound, Claims, Reference};
use crate::lookups::Lookups;

pub(crate) const ISSUER: &str = "kubernetes/serviceaccount";

/// kube-controller-manager sets this label on the Secret of a token that has not been used for a year.
const INVALID_SINCE: &str = "kubernetes.io/legacy-token-invalid-since";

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
}

impl LegacyClaims {
    pub(super) fn new(namespace: &str, secret: &str, account: &str, account_uid: &str) -> Self {
        Self {
            iss: ISSUER.to_owned(),
            sub: format!("system:serviceaccount:{namespace}:{account}"),
            namespace: namespace.to_owned(),
            secret: secret.to_owned(),
            account: account.to_owned(),
            account_uid: account_uid.to_owned(),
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
/// `None` if the token is revoked.
pub(crate) fn bind(claims: &Claims, token: &str, lookups: &dyn Lookups) -> Option<Claims> {
    let mut claims = claims.clone();
    let reference = claims.kubernetes.secret.as_mut()?;
    let secret = lookups.get("", "secrets", &claims.kubernetes.namespace, &reference.name)?;
    let is_current = secret["data"]["token"] == STANDARD.encode(token) && secret["metadata"]["labels"][INVALID_SINCE].is_null();
    secret["metadata"]["uid"].as_str()?.clone_into(&mut reference.uid);
    is_current.then_some(claims)
}

#[cfg(test)]
mod tests {
    use jsonwebtoken::{Algorithm, Header, encode};
    use serde_json::{Value, json};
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
        let [token, forged] = [&own, &foreign].map(|issuer| encode(&Header::new(Algorithm::ES256), &claims, &issuer.signing.key).expect("a token"));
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
        assert_eq!(user(&token, &token, json!({INVALID_SINCE: "2026-01-01"}), "account-uid"), None);
        assert_eq!(user(&token, &token, json!({}), "uid of a new account"), None);
        assert_eq!(user(&forged, &forged, json!({}), "account-uid"), None);
    }
}
