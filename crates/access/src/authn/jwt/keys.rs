//! An issuer's public keys: a JWK Set (RFC 7517).

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::{Algorithm, DecodingKey};
use serde_json::Value;
use wheelhouse_base::text;
use wheelhouse_schema::untrusted;

use super::{Refusal, Token};

/// Bounds what a cache holds for an issuer. Large providers publish about ten.
const MAX_KEYS: usize = 100;

/// Signature checks for one token. More than one key fits only if ids are missing.
const MAX_TRIES: usize = 8;

const MAX_ID_BYTES: usize = 512;

const RSA: [Algorithm; 6] = [Algorithm::RS256, Algorithm::RS384, Algorithm::RS512, Algorithm::PS256, Algorithm::PS384, Algorithm::PS512];

/// The keys of a set that can verify signatures.
#[derive(Debug)]
pub struct KeySet(Vec<Key>);

#[derive(Debug)]
struct Key {
    id: Option<String>,
    algorithms: Vec<Algorithm>,
    key: DecodingKey,
}

impl KeySet {
    /// Skips keys of other types and uses (RFC 7517, section 5). The error quotes nothing.
    pub fn parse(json: &[u8]) -> Result<Self, String> {
        Self::from_json(&untrusted::from_slice::<Value>(text::decode_lossy(json).as_bytes()).unwrap_or_default())
    }

    pub(super) fn from_json(set: &Value) -> Result<Self, String> {
        let entries = set["keys"].as_array().ok_or("expected a JSON object with the list `keys`")?;
        if entries.len() > MAX_KEYS {
            return Err(format!("the set has more than {MAX_KEYS} keys"));
        }
        if entries.iter().any(|entry| entry.get("d").or(entry.get("k")).is_some()) {
            return Err("the set contains a private or a symmetric key; use public keys only".to_owned());
        }
        let keys: Vec<Key> = entries.iter().filter_map(Key::from_json).collect();
        if keys.is_empty() {
            return Err("the set has no key for signatures: RSA of 2048 to 8192 bits, P-256 or P-384".to_owned());
        }
        Ok(Self(keys))
    }

    /// False if the token names a key that the issuer may have added since.
    pub fn has_key_for(&self, token: &Token) -> bool {
        self.candidates(token).next().is_some()
    }

    /// Checks the signature alone.
    pub fn verify(&self, token: &Token) -> Result<(), Refusal> {
        if !self.has_key_for(token) {
            return Err(Refusal::new("signature", "the issuer has no key with the token's `kid` and `alg`"));
        }
        let verifies =
            |key: &Key| jsonwebtoken::crypto::verify(&token.signature, token.signed.as_bytes(), &key.key, token.algorithm).unwrap_or(false);
        if self.candidates(token).take(MAX_TRIES).any(verifies) { Ok(()) } else { Err(Refusal::new("signature", "the signature is invalid")) }
    }

    fn candidates(&self, token: &Token) -> impl Iterator<Item = &Key> {
        let has_id = move |key: &Key| key.id.is_none() || token.key_id.is_none() || key.id == token.key_id;
        self.0.iter().filter(move |key| has_id(key) && key.algorithms.contains(&token.algorithm))
    }
}

impl Key {
    fn from_json(entry: &Value) -> Option<Self> {
        let id = entry["kid"].as_str().filter(|id| !id.is_empty());
        let is_for_signatures = entry.get("use").is_none_or(|usage| usage.as_str() == Some("sig"))
            && entry["key_ops"].as_array().is_none_or(|operations| operations.iter().any(|operation| operation.as_str() == Some("verify")));
        if !is_for_signatures || id.is_some_and(|id| id.len() > MAX_ID_BYTES) {
            return None;
        }
        let (mut algorithms, key) = match (entry["kty"].as_str()?, entry["crv"].as_str()) {
            ("RSA", _) => (RSA.to_vec(), rsa(entry)?),
            ("EC", Some("P-256")) => (vec![Algorithm::ES256], point(entry, 32)?),
            ("EC", Some("P-384")) => (vec![Algorithm::ES384], point(entry, 48)?),
            _ => return None,
        };
        if let Some(name) = entry["alg"].as_str() {
            let named = name.parse::<Algorithm>().ok();
            algorithms.retain(|algorithm| Some(*algorithm) == named);
        }
        (!algorithms.is_empty()).then(|| Self { id: id.map(str::to_owned), algorithms, key })
    }
}

fn rsa(entry: &Value) -> Option<DecodingKey> {
    let (modulus, exponent) = (number(&entry["n"])?, number(&entry["e"])?);
    ((256..=1024).contains(&modulus.len()) && exponent.len() <= 8).then(|| DecodingKey::from_rsa_raw_components(&modulus, &exponent))
}

/// An uncompressed point whose coordinates have `size` bytes each.
fn point(entry: &Value, size: usize) -> Option<DecodingKey> {
    let mut point = vec![4];
    for coordinate in [number(&entry["x"])?, number(&entry["y"])?] {
        point.resize(point.len() + size.checked_sub(coordinate.len())?, 0);
        point.extend(coordinate);
    }
    Some(DecodingKey::from_ec_der(&point))
}

/// Big-endian, without leading zeros. Some issuers pad numbers, or their base64.
fn number(value: &Value) -> Option<Vec<u8>> {
    let bytes = URL_SAFE_NO_PAD.decode(value.as_str()?.trim_end_matches('=')).ok()?;
    Some(bytes.into_iter().skip_while(|byte| *byte == 0).collect())
}
