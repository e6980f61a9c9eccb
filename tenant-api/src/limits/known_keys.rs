//! API keys that were valid a moment ago, so that the rate limit can tell accounts apart before any read.
//!
//! A key names its account, but a client could forge that name to drain a neighbour's limit or to escape its own. This never authenticates a request.

use std::collections::HashMap;
use std::time::Duration;

use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;
use parking_lot::Mutex;
use wheelhouse_base::Timestamp;
use wheelhouse_tenant_types::parse::bearer;

use crate::draw::sha256;

/// How long a revoked key can still count against its account.
const LIFETIME: Duration = Duration::from_secs(600);

/// At this number all keys are forgotten, and the next request with each counts against its address.
const MAX_KEYS: usize = 65_536;

/// By the key's hash: its account, and when it was renewed.
#[derive(Default)]
pub(crate) struct KnownKeys(Mutex<HashMap<String, (String, Timestamp)>>);

impl KnownKeys {
    /// Returns whether the key was new or due for renewal, which is at most every five minutes.
    pub fn remember(&self, hash: &str, account: &str, now: Timestamp) -> bool {
        let mut keys = self.0.lock();
        if keys.get(hash).is_some_and(|(_, seen)| now.since(*seen) < LIFETIME / 2) {
            return false;
        }
        // Before the table grows, so that its size follows the keys in use.
        if keys.len() == keys.capacity() {
            keys.retain(|_, (_, seen)| now.since(*seen) < LIFETIME);
            let kept = keys.len();
            keys.reserve(kept);
        }
        if keys.len() >= MAX_KEYS {
            keys.clear();
        }
        keys.insert(hash.to_owned(), (account.to_owned(), now));
        true
    }

    /// The account of a request's bearer token, if that is known.
    pub fn account_of(&self, headers: &HeaderMap, now: Timestamp) -> Option<String> {
        let hash = sha256(bearer(headers.get(AUTHORIZATION)?.to_str().ok()?)?);
        self.0.lock().get(&hash).filter(|(_, seen)| now.since(*seen) < LIFETIME).map(|(account, _)| account.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_that_are_no_longer_used_take_no_memory() {
        let keys = KnownKeys::default();
        for key in 0..10_000 {
            keys.remember(&key.to_string(), "acme", Timestamp::from_secs(60 * key));
        }
        assert!(keys.0.lock().capacity() < 100);
    }

    #[test]
    fn only_a_recently_valid_key_names_its_account() {
        let (keys, now) = (KnownKeys::default(), Timestamp::from_secs(100));
        let account_of = |key: &str, at| keys.account_of(&HeaderMap::from_iter([(AUTHORIZATION, format!("Bearer {key}").parse().unwrap())]), at);
        assert_eq!([now, now].map(|at| keys.remember(&sha256("whk_acme_secret"), "acme", at)), [true, false]);
        assert_eq!(account_of("whk_acme_secret", now).as_deref(), Some("acme"));
        assert_eq!([account_of("whk_acme_guess", now), account_of("whk_acme_secret", now.plus(LIFETIME))], [None, None]);
    }
}
