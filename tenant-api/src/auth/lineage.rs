//! Who a credential stems from: its creator, that one's creator, and so on.
//!
//! Each credential stores the whole chain, because a key in the middle may be revoked long before
//! the person at its start leaves.

use std::collections::BTreeSet;

use wheelhouse_kinds::fleet::ApiKey;
use wheelhouse_kinds::fleet::account_settings::AccountSettingsSpec;
use wheelhouse_kinds::fleet::account_settings::ended::{key_of_source, key_source};

use crate::auth::Caller;

/// A key that replaces itself daily would grow its chain for ever.
const MAX_KEYS: usize = 16;

/// The creators of a credential that the caller creates.
pub(crate) fn of_new(caller: &Caller, settings: &AccountSettingsSpec) -> Vec<String> {
    let key = caller.stored_key();
    extended(caller.user(), [behind(key), settings.group_sources(&key.spec.groups)].concat())
}

/// What the holder of `key` stems from. A login is named, so that revoking it ends what it has created.
pub(crate) fn behind(key: &ApiKey) -> Vec<String> {
    if key.is_login() { vec![key_source(key.name())] } else { key.creators() }
}

/// Drops only keys, and not the person behind them.
fn extended(creator: &str, mut chain: Vec<String>) -> Vec<String> {
    chain.insert(0, creator.to_owned());
    if chain.iter().take_while(|link| key_of_source(link).is_some()).count() > MAX_KEYS {
        chain.remove(MAX_KEYS / 2);
    }
    chain
}

/// A user and the keys that stem from them, or everybody.
#[derive(serde::Serialize)]
pub(crate) struct Creators(Option<BTreeSet<String>>);

impl Creators {
    pub fn new(user: Option<&str>) -> Self {
        Self(user.map(|user| BTreeSet::from([user.to_owned()])))
    }

    /// Adds the keys that stem from these creators, through any number of steps.
    pub fn follow(&mut self, keys: &[ApiKey]) {
        let Some(names) = &mut self.0 else { return };
        let chains: Vec<_> = keys.iter().map(|key| (key_source(key.name()), key.creators())).collect();
        let mut known = 0;
        while known < names.len() {
            known = names.len();
            for (name, chain) in &chains {
                if chain.iter().any(|link| names.contains(link)) {
                    names.insert(name.clone());
                }
            }
        }
    }

    /// Whether a key that [`Self::follow`] has seen is one of them.
    pub fn include(&self, key: &ApiKey) -> bool {
        self.0.as_ref().is_none_or(|names| names.contains(&key_source(key.name())))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn keys_without_the_annotation_are_followed_by_their_creators() {
        let keys: [ApiKey; 5] = [("c", "key:b"), ("b", "key:a"), ("a", "acme:ann"), ("other", "acme:bob"), ("first", "")]
            .map(|(name, creator)| serde_json::from_value(json!({"metadata": {"name": name}, "spec": {"createdBy": creator}})).unwrap());
        let mut creators = Creators::new(Some("acme:ann"));
        creators.follow(&keys);
        assert_eq!(keys.each_ref().map(|key| creators.include(key)), [true, true, true, false, false]);
    }

    #[test]
    fn a_long_chain_keeps_the_creator_and_the_person() {
        let chain = (0..40).fold(vec!["acme:ann".to_owned()], |chain, n| extended(&format!("key:{n}"), chain));
        assert_eq!((chain.len(), chain[0].as_str(), chain[MAX_KEYS].as_str()), (MAX_KEYS + 1, "key:39", "acme:ann"));
    }
}
