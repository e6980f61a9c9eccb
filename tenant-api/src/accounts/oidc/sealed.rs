//! The state of a login in progress. The browser or the CLI carries it, sealed, so any process can take the next step.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Serialize;
use serde::de::DeserializeOwned;
use wheelhouse_base::Timestamp;
use wheelhouse_pki::SealingKey;

use crate::problem::Problem;

/// Visitors can have values sealed, so these do not use the sessions' own key.
const PURPOSE: &str = "logins";

/// A value that only the service can read or make, for a limited time.
pub trait Sealed: Serialize + DeserializeOwned {
    /// Differs between the types, so that no value opens as another.
    const CONTEXT: &'static str;
    const LIFE: Duration;

    /// In base64url.
    fn seal(&self, session_key: &SealingKey, now: Timestamp) -> Result<String, Problem> {
        let plain = serde_json::to_vec(&(now.plus(Self::LIFE), self)).expect("text and numbers serialise");
        let sealed = session_key.derive(PURPOSE).seal(&plain, Self::CONTEXT).map_err(|_| Problem::internal("failed to encrypt the login"))?;
        Ok(URL_SAFE_NO_PAD.encode(sealed))
    }

    /// `None` for a forged or an expired value.
    fn open(text: &str, session_key: &SealingKey, now: Timestamp) -> Option<Self> {
        let plain = session_key.derive(PURPOSE).open(&URL_SAFE_NO_PAD.decode(text).ok()?, Self::CONTEXT).ok()?;
        let (expires, value): (Timestamp, Self) = serde_json::from_slice(&plain).ok()?;
        (now < expires).then_some(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Sealed for u8 {
        const CONTEXT: &'static str = "one";
        const LIFE: Duration = Duration::from_secs(60);
    }

    impl Sealed for u16 {
        const CONTEXT: &'static str = "another";
        const LIFE: Duration = Duration::from_secs(60);
    }

    #[test]
    fn a_value_opens_with_its_key_as_its_type_until_it_expires() {
        let (key, now) = (SealingKey::generate().unwrap(), Timestamp::from_secs(100));
        let text = 7u8.seal(&key, now).unwrap();
        assert_eq!(u8::open(&text, &key, Timestamp::from_secs(159)), Some(7));
        assert_eq!(u8::open(&text, &key, Timestamp::from_secs(160)), None);
        assert_eq!(u8::open(&text, &SealingKey::generate().unwrap(), now), None);
        assert_eq!(u16::open(&text, &key, now), None);
    }
}
