//! Where new ids and secrets come from.
//!
//! A request draws from the system's generator. The console's form for signing up draws from the token that the form was served with: sent twice,
//! it asks for the same names, finds them made, and shows the same secret, in whichever process it arrives. So nothing need be remembered
//! between the two. A request with an `Idempotency-Key` draws from that key in the same way. What was made too long ago is not shown again.

use std::time::Duration;

use aws_lc_rs::hmac;
use aws_lc_rs::rand::{SecureRandom, SystemRandom};
use wheelhouse_base::Timestamp;

use crate::problem::Problem;

/// How long after a secret was made its form may ask for it again: a double click and a slow link, not a page that is found open later.
const REPEATABLE: Duration = Duration::from_secs(120);

/// The same for a request with an `Idempotency-Key`: a client that was interrupted may come back on the same day.
pub const KEY_REPEATABLE: Duration = Duration::from_secs(24 * 3600);

/// The same for a sign-up, which is not authenticated: only long enough to retry after a timeout.
const SIGN_UP_REPEATABLE: Duration = Duration::from_secs(600);

/// A source of ids and secrets.
pub struct Draw(Option<Repeated>);

struct Repeated {
    key: hmac::Key,
    drawn: u64,
    /// How long after it was made something may be asked for again.
    within: Duration,
    /// What a person is told who asks later.
    too_late: &'static str,
    fingerprint: Option<String>,
}

impl Draw {
    /// From the system's generator: no two draws are alike.
    pub fn fresh() -> Self {
        Self(None)
    }

    /// From a secret that belongs to one form: the same draws in the same order each time.
    pub fn of_form(secret: &[u8]) -> Self {
        let too_late = "this form was already submitted; reload the page to submit it again";
        Self(Some(Repeated { key: hmac::Key::new(hmac::HMAC_SHA256, secret), drawn: 0, within: REPEATABLE, too_late, fingerprint: None }))
    }

    /// From a secret that belongs to one tenant's use of one idempotency key.
    pub fn of_key(secret: &[u8]) -> Self {
        let too_late = "this Idempotency-Key was used more than a day ago; use another one";
        Self(Some(Repeated { key: hmac::Key::new(hmac::HMAC_SHA256, secret), drawn: 0, within: KEY_REPEATABLE, too_late, fingerprint: None }))
    }

    /// From a secret that belongs to one sign-up request with an idempotency key.
    pub fn of_sign_up(secret: &[u8]) -> Self {
        let too_late = "this sign-up was completed more than ten minutes ago; use another Idempotency-Key to create another account";
        Self(Some(Repeated { key: hmac::Key::new(hmac::HMAC_SHA256, secret), drawn: 0, within: SIGN_UP_REPEATABLE, too_late, fingerprint: None }))
    }

    /// Sets the hash of the request body that a retry must match.
    pub fn with_fingerprint(self, fingerprint: Option<String>) -> Self {
        Self(self.0.map(|repeated| Repeated { fingerprint, ..repeated }))
    }

    /// The hash of the request body that a retry must match, if any.
    pub fn fingerprint(&self) -> Option<&str> {
        self.0.as_ref()?.fingerprint.as_deref()
    }

    /// Whether what exists already may have been made by the same form or key.
    pub fn repeats(&self) -> bool {
        self.0.is_some()
    }

    /// Refuses to show a secret again that was made too long ago.
    pub fn still_repeatable(&self, created: Option<Timestamp>, now: Timestamp) -> Result<(), Problem> {
        let Some(repeated) = &self.0 else { return Err(Problem::conflict("the object already exists")) };
        match created {
            Some(created) if now.since(created) <= repeated.within => Ok(()),
            _ => Err(Problem::conflict(repeated.too_late)),
        }
    }

    pub fn bytes(&mut self, length: usize) -> Vec<u8> {
        let Some(repeated) = &mut self.0 else { return random_bytes(length) };
        let mut bytes = Vec::new();
        while bytes.len() < length {
            bytes.extend_from_slice(hmac::sign(&repeated.key, &repeated.drawn.to_be_bytes()).as_ref());
            repeated.drawn += 1;
        }
        bytes.truncate(length);
        bytes
    }

    /// `length` characters of lower-case base32: 5 bits each.
    pub fn id(&mut self, length: usize) -> String {
        const ALPHABET: &[u8; 32] = b"abcdefghijklmnopqrstuvwxyz234567";
        self.bytes(length).iter().map(|byte| char::from(ALPHABET[usize::from(byte & 31)])).collect()
    }
}

/// From the system's generator.
pub fn random_bytes(length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    SystemRandom::new().fill(&mut bytes).expect("the operating system's generator does not fail once it is seeded");
    bytes
}

/// Lower-case hexadecimal.
pub fn sha256(text: &str) -> String {
    wheelhouse_pki::sha256_hex(text.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_draws_the_same_again_and_another_form_does_not() {
        let draw = |secret: &[u8]| {
            let mut draw = Draw::of_form(secret);
            (draw.id(10), draw.bytes(40))
        };
        assert_eq!(draw(b"one"), draw(b"one"));
        let ((id, bytes), (other_id, other_bytes)) = (draw(b"one"), draw(b"two"));
        assert!(id != other_id && bytes != other_bytes);
        assert_eq!((id.len(), bytes.len()), (10, 40));
        assert_ne!(bytes[..32], Draw::of_form(b"one").bytes(32)[..], "a second draw is not the first again");
        assert_ne!(Draw::fresh().bytes(16), Draw::fresh().bytes(16));
    }

    #[test]
    fn what_was_made_long_ago_is_not_shown_again() {
        let made = Timestamp::from_secs(1000);
        for (draw, within) in [(Draw::of_form(b"f"), REPEATABLE), (Draw::of_key(b"k"), KEY_REPEATABLE)] {
            assert!(draw.still_repeatable(Some(made), made.plus(within)).is_ok());
            assert!(draw.still_repeatable(Some(made), made.plus(within).plus(Duration::from_secs(1))).is_err());
            assert!(draw.still_repeatable(None, made).is_err());
        }
        assert!(Draw::fresh().still_repeatable(Some(made), made).is_err());
    }
}
