//! The public keys of a cluster with a public issuer, and how verifiers outside it slow a rotation down.
//!
//! ```text
//! `cluster` reconciler ──asks──▶ annotation of the bundle Secret ◀──fills, in the bundle's own write── driver
//!          └──copies──▶ the Cluster's status ──▶ the tenant API's issuer listener
//! ```
//!
//! The annotation exists exactly while the issuer is public. It names the wrapped bundle that it describes, so a rotation by an older build is noticed.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_access::token::{KeyError, MAX_OUTSIDE_LIFE, SigningKey};
use wheelhouse_base::{Timestamp, fnv};
use wheelhouse_kinds::fleet::cluster::IssuerKey;
use wheelhouse_kinds::fleet::{Annotated, Annotation, annotations};
use wheelhouse_kinds::time::api_time;
use wheelhouse_pki::ClusterBundle;

use super::{KeyStatus, PENDING_LABEL};
use crate::names::BUNDLE_KEY;

const ANNOTATION: Annotation<Published> = annotations::ISSUER_KEYS.of();

/// How long a new key is published before it signs. Verifiers cache the key set, and not all fetch it again for an unknown key.
const LEAD: Duration = Duration::from_secs(3600);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct Published {
    /// The RSA keys; the one that signs is first.
    pub keys: Vec<IssuerKey>,
    /// An imported ECDSA key signs, which is never published.
    pub signs_with_ecdsa: bool,
    /// Seconds since 1970 from which `keys` has had these members.
    since: i64,
    /// A hash of the wrapped bundle.
    bundle: String,
}

impl Published {
    /// `None` unless the issuer is public.
    pub fn of(secret: &impl Annotated) -> Option<Self> {
        ANNOTATION.get(secret)
    }

    /// Whether the driver has yet to fill the annotation from the Secret's present bundle.
    pub fn is_outdated(secret: &Value) -> bool {
        Self::of(secret).is_some_and(|published| published.bundle != hash(&secret["data"][BUNDLE_KEY]))
    }

    /// The merge patch that asks the driver for the keys; `None` if it has been asked.
    pub fn request(secret: &Value) -> Option<Value> {
        let known = Self::of(secret);
        let is_asked = known.is_some() && !secret["metadata"]["labels"][PENDING_LABEL].is_null();
        (!is_asked).then(|| ANNOTATION.set_in(json!({"metadata": {"labels": {PENDING_LABEL: "true"}}}), &known.unwrap_or_default()))
    }

    /// The merge patch for an issuer that is no longer public.
    pub fn withdrawal() -> Value {
        ANNOTATION.patch(None)
    }

    /// With the keys of `bundle`.
    pub fn following(self, bundle: &ClusterBundle, now: Timestamp) -> Result<Self, KeyError> {
        let signing = rsa_key(&bundle.service_account_key)?;
        let signs_with_ecdsa = signing.is_none();
        let other = bundle.other_service_account_key().map(rsa_key).transpose()?.flatten();
        let keys: Vec<IssuerKey> = signing.into_iter().chain(other).collect();
        let ids = |keys: &[IssuerKey]| keys.iter().map(|key| key.kid.clone()).collect::<BTreeSet<_>>();
        let since = if ids(&keys) == ids(&self.keys) { self.since } else { now.as_secs() };
        Ok(Self { keys, signs_with_ecdsa, since, bundle: self.bundle })
    }

    /// Adds the annotation to a merge patch of `secret`, which may also replace the bundle.
    pub fn add_to(mut self, patch: &mut Value, secret: &Value) {
        self.bundle = hash(&patch.get("data").unwrap_or(&secret["data"])[BUNDLE_KEY]);
        ANNOTATION.set(patch, &self);
    }

    /// When a staged key may begin to sign.
    pub fn signs_from(&self) -> Timestamp {
        Timestamp::from_secs(self.since).plus(LEAD)
    }

    /// When the last token of an active key's predecessor expires for outside verifiers.
    pub fn retires_from(key: &KeyStatus) -> Timestamp {
        Timestamp::from_secs(key.active_since).plus(MAX_OUTSIDE_LIFE)
    }

    /// What keeps a staged key from signing.
    pub fn unaware_verifiers(&self, now: Timestamp) -> Option<String> {
        let until = self.signs_from();
        (now < until).then(|| format!("verifiers of the public issuer, which may not know the new key until {}", api_time(until).0))
    }

    /// What depends on the predecessor of an active key.
    pub fn outside_tokens(key: &KeyStatus, now: Timestamp) -> Option<String> {
        let until = Self::retires_from(key);
        (now < until).then(|| format!("tokens for verifiers of the public issuer: valid until {}", api_time(until).0))
    }
}

fn hash(wrapped: &Value) -> String {
    format!("{:016x}", fnv::hash64(wrapped.as_str().unwrap_or_default().bytes()))
}

/// `None` for a key of another type.
fn rsa_key(pem: &str) -> Result<Option<IssuerKey>, KeyError> {
    let key = SigningKey::from_pem(pem.as_bytes())?;
    let field = |name: &str| key.public().jwk()[name].as_str().map(str::to_owned);
    Ok(field("n").zip(field("e")).map(|(n, e)| IssuerKey { kid: key.public().id().to_owned(), n, e }))
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::ClusterId;
    use wheelhouse_pki::{EcKey, KeyKind, RsaKey};

    use super::*;

    fn at(seconds: i64) -> Timestamp {
        Timestamp::from_secs(1_800_000_000 + seconds)
    }

    fn bundle() -> ClusterBundle {
        ClusterBundle::create(ClusterId::from_random(1), &RsaKey::generate().unwrap(), at(0)).unwrap()
    }

    #[test]
    fn new_key_is_published_an_hour_before_it_signs_and_the_old_one_a_day_after() {
        let mut bundle = bundle();
        let first = Published::default().following(&bundle, at(0)).unwrap();
        bundle.stage(KeyKind::ServiceAccount, at(100)).unwrap();
        let staged = first.clone().following(&bundle, at(100)).unwrap().following(&bundle, at(200)).unwrap();
        assert_eq!((staged.keys.len(), &staged.keys[0]), (2, &first.keys[0]));
        assert_eq!([3699, 3700].map(|now| staged.unaware_verifiers(at(now)).is_some()), [true, false]);

        bundle.activate(KeyKind::ServiceAccount);
        assert_eq!(staged.clone().following(&bundle, at(3700)).unwrap().keys, [staged.keys[1].clone(), staged.keys[0].clone()]);
        let active = KeyStatus { active_since: at(0).as_secs(), ..KeyStatus::default() };
        assert_eq!([86_399, 86_400].map(|now| Published::outside_tokens(&active, at(now)).is_some()), [true, false]);
    }

    #[test]
    fn ecdsa_key_is_not_published() {
        let mut bundle = bundle();
        bundle.service_account_key = EcKey::generate().unwrap().to_pem();
        let published = Published::default().following(&bundle, at(0)).unwrap();
        assert!(published.signs_with_ecdsa && published.keys.is_empty());
    }
}
