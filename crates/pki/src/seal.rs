//! Sealing: AES-256-GCM under a key that never leaves the process in the clear.
//!
//! A sealed text is `1` (the format), 12 random bytes of nonce, ciphertext, 16 bytes of tag. The context (what is sealed and for whom) is
//! authenticated, so that one cluster's keys cannot be put in another's place.

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::hmac;
use aws_lc_rs::rand::{SecureRandom, SystemRandom};

const FORMAT: u8 = 1;

#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum SealError {
    #[error("a sealing key must be 32 bytes long")]
    KeyLength,
    #[error("failed to generate random bytes")]
    Randomness,
    #[error("the encrypted data has an unknown format")]
    Format,
    #[error("failed to decrypt: the data is damaged, or was encrypted with another key or for another purpose")]
    Refused,
}

/// A 256-bit key that seals other keys: the operator's, or a host's own.
#[derive(Clone, derive_more::Debug)]
#[debug("SealingKey")]
pub struct SealingKey {
    bytes: [u8; 32],
    fallback: Option<[u8; 32]>,
}

impl SealingKey {
    pub fn generate() -> Result<Self, SealError> {
        let mut bytes = [0; 32];
        SystemRandom::new().fill(&mut bytes).map_err(|_| SealError::Randomness)?;
        Ok(Self::new(bytes))
    }

    pub fn from_bytes(bytes: &[u8]) -> Result<Self, SealError> {
        bytes.try_into().map(Self::new).map_err(|_| SealError::KeyLength)
    }

    pub fn as_bytes(&self) -> &[u8; 32] {
        &self.bytes
    }

    /// For a rotation: this key seals, and `other` also opens.
    #[must_use]
    pub fn with_fallback(&self, other: &Self) -> Self {
        Self { bytes: self.bytes, fallback: Some(other.bytes) }
    }

    #[must_use]
    pub fn without_fallback(&self) -> Self {
        Self::new(self.bytes)
    }

    pub fn fallback(&self) -> Option<Self> {
        self.fallback.map(Self::new)
    }

    /// A key for another purpose, from which this one cannot be told. The same each time.
    pub fn derive(&self, purpose: &str) -> Self {
        let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &self.bytes), purpose.as_bytes());
        let mut key = [0; 32];
        key.copy_from_slice(tag.as_ref());
        Self::new(key)
    }

    pub fn seal(&self, plain: &[u8], context: &str) -> Result<Vec<u8>, SealError> {
        let mut nonce = [0; NONCE_LEN];
        SystemRandom::new().fill(&mut nonce).map_err(|_| SealError::Randomness)?;
        let mut text = plain.to_vec();
        let aad = Aad::from(context.as_bytes());
        self.key()?.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), aad, &mut text).map_err(|_| SealError::Refused)?;
        Ok([&[FORMAT], nonce.as_slice(), &text].concat())
    }

    pub fn open(&self, sealed: &[u8], context: &str) -> Result<Vec<u8>, SealError> {
        let body = sealed.strip_prefix(&[FORMAT]).ok_or(SealError::Format)?;
        let (nonce, text) = body.split_at_checked(NONCE_LEN).ok_or(SealError::Format)?;
        let nonce = Nonce::try_assume_unique_for_key(nonce).map_err(|_| SealError::Format)?;
        let mut text = text.to_vec();
        match self.key()?.open_in_place(nonce, Aad::from(context.as_bytes()), &mut text) {
            Ok(plain) => Ok(plain.to_vec()),
            Err(_) => self.fallback().ok_or(SealError::Refused)?.open(sealed, context),
        }
    }

    fn new(bytes: [u8; 32]) -> Self {
        Self { bytes, fallback: None }
    }

    fn key(&self) -> Result<LessSafeKey, SealError> {
        UnboundKey::new(&AES_256_GCM, &self.bytes).map(LessSafeKey::new).map_err(|_| SealError::KeyLength)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn derived_keys_differ_by_purpose_and_from_their_source() {
        let key = SealingKey::from_bytes(&[7; 32]).unwrap();
        let derived = key.derive("sessions");
        assert_eq!(derived.as_bytes(), key.derive("sessions").as_bytes());
        assert_ne!(derived.as_bytes(), key.derive("forms").as_bytes());
        assert_ne!(derived.as_bytes(), key.as_bytes());
    }

    #[test]
    fn only_the_same_key_and_context_open() {
        let (key, other) = (SealingKey::generate().unwrap(), SealingKey::generate().unwrap());
        let sealed = key.seal(b"secret", "bundle/c-1").unwrap();
        assert_eq!(key.open(&sealed, "bundle/c-1").unwrap(), b"secret");
        assert_eq!(key.open(&sealed, "bundle/c-2"), Err(SealError::Refused));
        assert_eq!(other.open(&sealed, "bundle/c-1"), Err(SealError::Refused));
        assert_eq!(key.open(&sealed[..5], "bundle/c-1"), Err(SealError::Format));
        let mut changed = sealed.clone();
        *changed.last_mut().unwrap() ^= 1;
        assert_eq!(key.open(&changed, "bundle/c-1"), Err(SealError::Refused));
        assert_ne!(key.seal(b"secret", "bundle/c-1").unwrap(), sealed, "nonces are fresh");
    }
}
