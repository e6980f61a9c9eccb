//! Who a credential stems from: its creator, that one's creator, and so on.
//!
//! Each credential stores the whole chain, because a key in the middle may be revoked long before
//! the person at its start leaves.

use std::collections::BTreeSet;

use wheelhouse_kinds::fleet::{Annotated, ApiKey, annotations};

use crate::auth::Caller;

/// A key that replaces itself daily would grow its chain for ever.
const MAX_LINKS: usize = 16;

/// Annotates a credential that the caller creates.
pub(crate) fn record(credential: &mut impl Annotated, caller: &Caller) {
    annotations::CREATED_BY.set(credential, &extended(caller.user(), of_key(caller.stored_key())));
}

/// Never drops the last link, which is the only one that can be a person.
fn extended(creator: &str, mut chain: Vec<String>) -> Vec<String> {
    chain.insert(0, creator.to_owned());
    chain.dedup();
    if chain.len() > MAX_LINKS {
        chain.remove(MAX_LINKS / 2);
    }
    chain
}

pub(crate) fn recorded(credential: &impl Annotated) -> Vec<String> {
    annotations::CREATED_BY.get(credential).unwrap_or_default()
}

/// A login stems from its user. A key of an older build names at most its creator.
pub(crate) fn of_key(key: &ApiKey) -> Vec<String> {
    let chain = recorded(&key.metadata);
    if chain.is_empty() { [&key.spec.user, &key.spec.created_by].into_iter().filter(|name| !name.is_empty()).cloned().collect() } else { chain }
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
        let chains: Vec<_> = keys.iter().map(|key| (format!("key:{}", key.name()), of_key(key))).collect();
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

    pub fn made(&self, chain: &[String]) -> bool {
        self.0.as_ref().is_none_or(|names| chain.iter().any(|link| names.contains(link)))
    }

    /// Whether a key that [`Self::follow`] has seen is one of them.
    pub fn include(&self, key: &ApiKey) -> bool {
        self.made(&[format!("key:{}", key.name())])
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
        assert_eq!((chain.len(), chain[0].as_str(), chain[MAX_LINKS - 1].as_str()), (MAX_LINKS, "key:39", "acme:ann"));
    }
}
