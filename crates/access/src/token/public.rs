//! The public issuer: an `iss` under which verifiers outside the cluster find its keys.
//!
//! It changes only the `iss` of new tokens. The keys and the default audience stay, and tokens of either issuer are always accepted, so
//! replicas need not agree on the moment of a change.

use std::time::Duration;

use jsonwebtoken::Algorithm;
use serde_json::Value;
use wheelhouse_base::ClusterId;

use super::{Claims, Issuer, SignatureError};

/// The longest life of a token for another audience than the API server. Outside verifiers do not see a pod's deletion, and Google
/// refuses longer ones.
pub const MAX_OUTSIDE_LIFE: Duration = Duration::from_secs(24 * 3600);

/// The default is that of a server which cannot have a public issuer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PublicIssuer {
    /// The last segment of every public URL that the cluster has had.
    cluster: Option<ClusterId>,
    /// `None` while it is disabled.
    url: Option<String>,
}

impl PublicIssuer {
    pub fn new(cluster: ClusterId, url: Option<String>) -> Self {
        Self { cluster: Some(cluster), url }
    }

    /// The public `iss` of new tokens. `None` also until an imported ECDSA key is rotated: only RSA keys are published, as Azure requires.
    pub fn url(&self, own: &Issuer) -> Option<&str> {
        self.url.as_deref().filter(|_| own.signing.public.algorithm == Algorithm::RS256)
    }

    /// `own` under the public URL.
    pub fn issuer(&self, own: &Issuer) -> Option<Issuer> {
        self.url(own).map(|url| Issuer { url: url.to_owned(), ..own.clone() })
    }

    /// Like [`Issuer::verify`], for tokens of either issuer.
    pub fn verify(&self, own: &Issuer, token: &str) -> Result<Claims, SignatureError> {
        own.verify_also(token, |iss| self.cluster.as_ref().is_some_and(|id| iss.rsplit('/').next() == Some(id.as_str())))
    }
}

/// Shortens a TokenRequest for an outside audience to [`MAX_OUTSIDE_LIFE`].
pub fn limit_lifetime(request: &mut Value, issuer: &Issuer) {
    let spec = &request["spec"];
    let is_outside = spec["audiences"].as_array().into_iter().flatten().any(|audience| !issuer.audiences.iter().any(|own| audience == own));
    if is_outside && spec["expirationSeconds"].as_u64().is_some_and(|asked| asked > MAX_OUTSIDE_LIFE.as_secs()) {
        request["spec"]["expirationSeconds"] = MAX_OUTSIDE_LIFE.as_secs().into();
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::token::SigningKey;
    use crate::token::tests::issuer;

    fn url(cluster: u64) -> String {
        format!("https://issuer.test/account/{}", ClusterId::from_random(cluster))
    }

    fn rsa_issuer() -> Issuer {
        use aws_lc_rs::encoding::{AsDer, Pkcs8V1Der};
        use aws_lc_rs::rsa::{KeyPair, KeySize};
        use base64::Engine;

        let der: Pkcs8V1Der<'static> = KeyPair::generate(KeySize::Rsa2048).unwrap().as_der().unwrap();
        let pem = format!("-----BEGIN PRIVATE KEY-----\n{}\n-----END PRIVATE KEY-----\n", base64::prelude::BASE64_STANDARD.encode(der.as_ref()));
        Issuer { signing: SigningKey::from_pem(pem.as_bytes()).unwrap(), ..issuer() }
    }

    #[test]
    fn only_an_rsa_key_signs_under_the_public_url_and_the_audience_stays() {
        let (public, own) = (PublicIssuer::new(ClusterId::from_random(1), Some(url(1))), rsa_issuer());
        assert_eq!(public.issuer(&own).map(|issuer| (issuer.url, issuer.audiences)), Some((url(1), own.audiences.clone())));
        assert_eq!(public.url(&issuer()), None);
        assert_eq!(PublicIssuer::new(ClusterId::from_random(1), None).url(&own), None);
    }

    #[test]
    fn both_issuers_are_accepted_after_disabling_but_no_other_cluster_or_key() {
        let (own, disabled) = (issuer(), PublicIssuer::new(ClusterId::from_random(1), None));
        let sign = |signer: &Issuer, iss: String| signer.sign(&Claims { iss, ..Claims::default() }).unwrap();
        assert!(disabled.verify(&own, &sign(&own, own.url.clone())).is_ok());
        assert!(disabled.verify(&own, &sign(&own, url(1))).is_ok());
        assert_eq!(disabled.verify(&own, &sign(&own, url(2))), Err(SignatureError::Foreign));
        assert_eq!(disabled.verify(&own, &sign(&issuer(), url(1))), Err(SignatureError::UnknownKey));
        assert_eq!(PublicIssuer::default().verify(&own, &sign(&own, url(1))), Err(SignatureError::Foreign));
    }

    #[test]
    fn only_a_token_with_an_outside_audience_is_limited_to_a_day() {
        let own = issuer();
        let limited = |audiences: Value, seconds: u64| {
            let mut request = json!({"spec": {"audiences": audiences, "expirationSeconds": seconds}});
            limit_lifetime(&mut request, &own);
            request["spec"]["expirationSeconds"].as_u64().unwrap()
        };
        assert_eq!([limited(json!(["vault"]), 86_401), limited(json!([own.url, "vault"]), 1 << 30)], [86_400; 2]);
        assert_eq!([limited(json!([own.url]), 90_000), limited(Value::Null, 90_000), limited(json!(["vault"]), 600)], [90_000, 90_000, 600]);
    }
}
