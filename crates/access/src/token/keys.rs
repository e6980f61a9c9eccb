//! Keys that sign and verify service-account tokens.
//!
//! A key is named in a token's header by the base64url SHA-256 of its SubjectPublicKeyInfo, so that verifiers outside the cluster (cloud
//! IAM through the published key set) can pick it without trying all.

use std::sync::Arc;

use aws_lc_rs::digest;
use aws_lc_rs::encoding::AsDer;
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _, RSA_PKCS1_SHA256};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::errors::{Error, ErrorKind};
use jsonwebtoken::{Algorithm, DecodingKey, Header};
use serde_json::{Value, json};
use x509_parser::pem::Pem;
use x509_parser::prelude::FromDer;
use x509_parser::public_key::PublicKey as Parsed;
use x509_parser::x509::SubjectPublicKeyInfo;

#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    #[error("the key is not PEM")]
    NotPem,
    #[error("the key is neither RSA nor ECDSA P-256")]
    Unsupported,
    #[error("the key cannot be read: {0}")]
    Malformed(String),
}

/// A key that verifies tokens.
#[derive(Clone)]
pub struct VerifyingKey {
    pub(crate) id: String,
    pub(crate) algorithm: Algorithm,
    pub(crate) key: DecodingKey,
    /// Its entry in the published key set.
    pub(crate) jwk: Value,
}

/// The key that signs new tokens; it verifies them too.
#[derive(Clone)]
pub struct SigningKey {
    pair: Arc<Pair>,
    pub(crate) public: VerifyingKey,
}

/// A parsed private key. jsonwebtoken's `EncodingKey` is DER, and setting up an RSA key from that
/// costs more than the signature.
enum Pair {
    Rsa(aws_lc_rs::rsa::KeyPair),
    Ecdsa(EcdsaKeyPair),
}

impl VerifyingKey {
    /// Reads a SubjectPublicKeyInfo in DER.
    pub fn from_spki(der: &[u8]) -> Result<Self, KeyError> {
        let (_, spki) = SubjectPublicKeyInfo::from_der(der).map_err(|e| KeyError::Malformed(e.to_string()))?;
        let id = URL_SAFE_NO_PAD.encode(digest::digest(&digest::SHA256, der));
        let bits: &[u8] = &spki.subject_public_key.data;
        let parsed = spki.parsed().map_err(|e| KeyError::Malformed(e.to_string()))?;
        let text = |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes);
        match parsed {
            Parsed::RSA(rsa) => {
                let trim = |n: &[u8]| text(&n[n.iter().take_while(|b| **b == 0).count()..]);
                let jwk = json!({"use": "sig", "kty": "RSA", "kid": id, "alg": "RS256", "n": trim(rsa.modulus), "e": trim(rsa.exponent)});
                Ok(Self { id, algorithm: Algorithm::RS256, key: DecodingKey::from_rsa_der(bits), jwk })
            }
            // An uncompressed P-256 point: 0x04 and two coordinates of 32 bytes.
            Parsed::EC(_) if bits.len() == 65 && bits[0] == 4 => {
                let (x, y) = (text(&bits[1..33]), text(&bits[33..]));
                let jwk = json!({"use": "sig", "kty": "EC", "kid": id, "crv": "P-256", "alg": "ES256", "x": x, "y": y});
                Ok(Self { id, algorithm: Algorithm::ES256, key: DecodingKey::from_ec_der(bits), jwk })
            }
            _ => Err(KeyError::Unsupported),
        }
    }

    pub fn id(&self) -> &str {
        &self.id
    }

    /// Its entry in a key set.
    pub fn jwk(&self) -> &Value {
        &self.jwk
    }
}

impl SigningKey {
    /// Reads a private key in PKCS#8 PEM (`-----BEGIN PRIVATE KEY-----`): RSA of at least 2048 bits, or ECDSA on P-256.
    pub fn from_pem(pem: &[u8]) -> Result<Self, KeyError> {
        let der = first_pem(pem)?.contents;
        let malformed = |e: &dyn std::fmt::Display| KeyError::Malformed(e.to_string());
        if let Ok(pair) = aws_lc_rs::rsa::KeyPair::from_pkcs8(&der) {
            let spki = pair.public_key().as_der().map_err(|e| malformed(&e))?;
            return Ok(Self { pair: Arc::new(Pair::Rsa(pair)), public: VerifyingKey::from_spki(spki.as_ref())? });
        }
        let pair = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &der).map_err(|_| KeyError::Unsupported)?;
        let spki = pair.public_key().as_der().map_err(|e| malformed(&e))?;
        Ok(Self { pair: Arc::new(Pair::Ecdsa(pair)), public: VerifyingKey::from_spki(spki.as_ref())? })
    }

    pub fn public(&self) -> &VerifyingKey {
        &self.public
    }

    /// Returns a signed token in the compact form of RFC 7515, section 7.1.
    pub(super) fn sign(&self, header: &Header, claims: &impl serde::Serialize) -> Result<String, Error> {
        let parts = [serde_json::to_vec(header)?, serde_json::to_vec(claims)?];
        let message = parts.map(|json| URL_SAFE_NO_PAD.encode(json)).join(".");
        let random = SystemRandom::new();
        let signed = match &*self.pair {
            Pair::Rsa(pair) => {
                let mut signature = vec![0_u8; pair.public_modulus_len()];
                pair.sign(&RSA_PKCS1_SHA256, &random, message.as_bytes(), &mut signature).map(|()| signature)
            }
            Pair::Ecdsa(pair) => pair.sign(&random, message.as_bytes()).map(|signature| signature.as_ref().to_vec()),
        };
        let signature = signed.map_err(|error| ErrorKind::Signing(error.to_string()))?;
        Ok(format!("{message}.{}", URL_SAFE_NO_PAD.encode(signature)))
    }
}

fn first_pem(pem: &[u8]) -> Result<Pem, KeyError> {
    Pem::iter_from_buffer(pem).next().and_then(Result::ok).ok_or(KeyError::NotPem)
}

#[cfg(test)]
mod tests {
    use jsonwebtoken::{EncodingKey, encode};
    use wheelhouse_pki::RsaKey;

    use super::*;

    #[test]
    fn rsa_tokens_equal_those_of_jsonwebtoken() {
        let pem = RsaKey::generate().unwrap().to_pem();
        let key = SigningKey::from_pem(pem.as_bytes()).unwrap();
        let reference = EncodingKey::from_rsa_pem(pem.as_bytes()).unwrap();
        let header = Header::new(Algorithm::RS256);
        for length in 0..40 {
            let claims = json!({"sub": "é?~".repeat(length)});
            assert_eq!(key.sign(&header, &claims).unwrap(), encode(&header, &claims, &reference).unwrap());
        }
    }
}
