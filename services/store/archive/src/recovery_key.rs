//! The operator's recovery key. Hosts have its public half, and encrypt each cluster's keys for it with HPKE (RFC 9180).
//!
//! HPKE comes with rustls. The `age` format would do the same with some forty further crates.

use std::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rustls::crypto::aws_lc_rs::hpke::DH_KEM_X25519_HKDF_SHA256_AES_256 as SUITE;
use rustls::crypto::hpke::{EncapsulatedSecret, Hpke, HpkePrivateKey, HpkePublicKey};
use zeroize::Zeroizing;

use crate::envelope::fingerprint;

const PUBLIC_PREFIX: &str = "wheelhouse-recovery-public-1:";
const SECRET_PREFIX: &str = "wheelhouse-recovery-secret-1:";
const INFO: &[u8] = b"wheelhouse recovery 1";

/// The length of X25519 keys, and of the encapsulated secret.
const KEY_BYTES: usize = 32;

pub struct RecoveryKey {
    secret: HpkePrivateKey,
    public: RecoveryPublicKey,
}

#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{PUBLIC_PREFIX}{}", encode(&self.0))]
pub struct RecoveryPublicKey(Vec<u8>);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidKey {
    #[error("expected a line that starts with {0}")]
    Missing(&'static str),
    #[error("this is the secret key, which must not be on a host; pass the line that starts with {PUBLIC_PREFIX}")]
    Secret,
    #[error("the key is incomplete or mistyped")]
    Checksum,
}

impl RecoveryKey {
    pub fn generate() -> Self {
        let (public, secret) = SUITE.generate_key_pair().expect("the system has random numbers");
        Self { secret, public: RecoveryPublicKey(public.0) }
    }

    pub fn public(&self) -> &RecoveryPublicKey {
        &self.public
    }

    /// The content of a key file: both halves, a line each.
    pub fn to_file(&self) -> Zeroizing<String> {
        Zeroizing::new(format!("{}\n{SECRET_PREFIX}{}\n", self.public, encode(self.secret.secret_bytes())))
    }

    /// `None` if the data is damaged, or was encrypted for another key or under another name.
    pub(crate) fn open(&self, name: &str, sealed: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
        let (secret, body) = sealed.split_at_checked(KEY_BYTES)?;
        SUITE.open(&EncapsulatedSecret(secret.to_vec()), INFO, name.as_bytes(), body, &self.secret).ok().map(Zeroizing::new)
    }
}

impl RecoveryPublicKey {
    pub(crate) fn seal(&self, name: &str, plain: &[u8]) -> Result<Vec<u8>, rustls::Error> {
        let (secret, body) = SUITE.seal(INFO, name.as_bytes(), plain, &HpkePublicKey(self.0.clone()))?;
        Ok([secret.0, body].concat())
    }
}

impl FromStr for RecoveryKey {
    type Err = InvalidKey;

    fn from_str(file: &str) -> Result<Self, InvalidKey> {
        Ok(Self { secret: decode(file, SECRET_PREFIX)?.into(), public: RecoveryPublicKey(decode(file, PUBLIC_PREFIX)?) })
    }
}

impl FromStr for RecoveryPublicKey {
    type Err = InvalidKey;

    fn from_str(text: &str) -> Result<Self, InvalidKey> {
        if text.contains(SECRET_PREFIX) { Err(InvalidKey::Secret) } else { decode(text, PUBLIC_PREFIX).map(Self) }
    }
}

/// With a checksum: any 32 bytes are a valid public key, so a typo would otherwise show only on the day of a recovery.
fn encode(key: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode([key, &fingerprint(&[key])[..4]].concat())
}

fn decode(text: &str, prefix: &'static str) -> Result<Vec<u8>, InvalidKey> {
    let (_, rest) = text.split_once(prefix).ok_or(InvalidKey::Missing(prefix))?;
    let word = rest.split_whitespace().next().unwrap_or_default();
    let mut key = URL_SAFE_NO_PAD.decode(word).map_err(|_| InvalidKey::Checksum)?;
    key.truncate(KEY_BYTES);
    if key.len() == KEY_BYTES && encode(&key) == word { Ok(key) } else { Err(InvalidKey::Checksum) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_key_and_name_open() {
        let key = RecoveryKey::generate();
        let public: RecoveryPublicKey = key.public().to_string().parse().unwrap();
        let sealed = public.seal("keys/a", b"secret").unwrap();
        let saved_on_windows: RecoveryKey = format!("\u{feff}{}", key.to_file().replace('\n', " \r\n")).parse().unwrap();
        assert_eq!(**saved_on_windows.open("keys/a", &sealed).unwrap(), *b"secret");
        assert!(key.open("keys/b", &sealed).is_none());
        assert!(RecoveryKey::generate().open("keys/a", &sealed).is_none());
    }

    #[test]
    fn mistyped_and_swapped_keys_are_refused() {
        let key = RecoveryKey::generate();
        let mut public = key.public().to_string();
        assert_eq!(public.parse::<RecoveryKey>().err(), Some(InvalidKey::Missing(SECRET_PREFIX)));
        assert_eq!(key.to_file().parse::<RecoveryPublicKey>(), Err(InvalidKey::Secret));
        assert_eq!(public[..public.len() - 4].parse::<RecoveryPublicKey>(), Err(InvalidKey::Checksum));
        let typo = if public[40..].starts_with('a') { "b" } else { "a" };
        public.replace_range(40..41, typo);
        assert_eq!(public.parse::<RecoveryPublicKey>(), Err(InvalidKey::Checksum));
    }
}
