//! The account's lasting record of revocations, and which credentials each one ends.
//!
//! A credential names its *creators*: the keys and the user that it stems from, the nearest first, and then that user's login and groups.
//! It also has the [stamp](AccountSettingsSpec::last_stamp) that the record had when it was created. A later entry that names one of its creators
//! ends it. No cluster stores the record, so this also holds for a credential that returns with a restore, an undelete or a clone.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::json;
use wheelhouse_base::{ClusterId, Timestamp};

use super::{AccountSettingsSpec, Member};
use crate::fleet::role::{Grant, Role};

/// About 6,000 keys. Running clusters apply an entry at once, so dropping the oldest matters only to one that returns from before it.
const MAX_ENDED_BYTES: usize = 384 << 10;

const KEY: &str = "key:";
const GROUP: &str = "wheelhouse:group:";
const SECRET: &str = "wheelhouse:secret:";

/// One revocation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Ended {
    /// A user, or the result of [`key_source`], [`group_source`] or [`secret_source`].
    pub source: String,
    /// Above that of every earlier entry, whatever the clocks say.
    pub at: Timestamp,
    /// Set if the source has only lost this role. Credentials then stay where their user has another that is as high.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<Grant>,
    /// The user's groups by their logins, which may be newer than those that a credential names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// Keys that stem from the source and stay, together with their credentials.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub except: Vec<String>,
    /// The owner has kept all that the source created.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps: bool,
    /// When the entry is no longer needed, because all that it ends has expired.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
}

/// An API key or a login as a creator.
pub fn key_source(id: &str) -> String {
    format!("{KEY}{id}")
}

/// The ID of the key that a creator names.
pub fn key_of_source(source: &str) -> Option<&str> {
    source.strip_prefix(KEY)
}

/// A group as a creator.
pub fn group_source(group: &str) -> String {
    format!("{GROUP}{group}")
}

/// One kubeconfig or node token, by the name of its Secret.
pub fn secret_source(cluster: &ClusterId, name: &str) -> String {
    format!("{SECRET}{cluster}/{name}")
}

/// The user among a credential's creators.
pub fn user_among(creators: &[String]) -> Option<&str> {
    creators.iter().map(String::as_str).find(|name| ![KEY, GROUP, SECRET].iter().any(|prefix| name.starts_with(prefix)))
}

/// The groups among a credential's creators.
pub fn groups_among(creators: &[String]) -> impl Iterator<Item = String> {
    creators.iter().filter_map(|name| name.strip_prefix(GROUP)).map(str::to_owned)
}

impl Ended {
    /// Ends all that stems from `source`.
    pub fn of(source: String) -> Self {
        Self { source, ..Self::default() }
    }

    /// Whether it may end credentials in any cluster, and not only one that was deleted by name.
    pub fn concerns_all_clusters(&self) -> bool {
        !self.keeps && !self.source.starts_with(SECRET)
    }

    fn reaches(&self, creators: &[String]) -> bool {
        let position = creators.iter().position(|name| *name == self.source);
        !self.keeps && position.is_some_and(|position| !creators[..position].iter().any(|name| self.except.contains(name)))
    }
}

impl AccountSettingsSpec {
    /// The `at` of the latest revocation, or 0.
    pub fn last_stamp(&self) -> Timestamp {
        self.ended.last().map(|ended| ended.at).unwrap_or_default()
    }

    /// Records a revocation. A full record drops the entries of single credentials first, and then the oldest.
    pub fn end(&mut self, ended: Ended, now: Timestamp) {
        self.end_all(vec![ended], now);
    }

    /// [`end`](Self::end) for several.
    pub fn end_all(&mut self, all: Vec<Ended>, now: Timestamp) {
        let first = now.as_micros().max(self.last_stamp().as_micros() + 1);
        self.ended.retain(|ended| ended.until.is_none_or(|until| now < until));
        let earlier = self.ended.len();
        self.ended.extend(all.into_iter().zip(first..).map(|(ended, at)| Ended { at: Timestamp::from_micros(at), ..ended }));

        let size = |ended: &Ended| json!(ended).to_string().len();
        let mut excess = self.ended.iter().map(size).sum::<usize>().saturating_sub(MAX_ENDED_BYTES);
        let mut order: Vec<&Ended> = self.ended[..earlier].iter().collect();
        order.sort_by_key(|ended| !ended.source.starts_with(SECRET));
        let mut dropped = BTreeSet::new();
        for ended in order {
            if excess == 0 {
                break;
            }
            excess = excess.saturating_sub(size(ended));
            dropped.insert(ended.at);
        }
        self.ended.retain(|ended| !dropped.contains(&ended.at));
    }

    /// Whether the record names this source.
    pub fn has_ended(&self, source: &str) -> bool {
        self.ended.iter().any(|ended| ended.source == source)
    }

    /// Whether a revocation after the stamp `since` names one of these creators.
    pub fn concerns(&self, creators: &[String], since: Timestamp) -> bool {
        self.reaching(creators, since).next().is_some()
    }

    /// Whether such a revocation ends the credential in the cluster of this name.
    pub fn ends(&self, creators: &[String], since: Timestamp, cluster: &str) -> bool {
        self.reaching(creators, since).any(|ended| ended.role.as_ref().is_none_or(|lost| self.is_demoted(ended, lost, creators, cluster)))
    }

    /// The sources of those of a user's groups that have a role.
    pub fn group_sources(&self, groups: &[String]) -> Vec<String> {
        let has_role = |group: &&String| self.members.iter().any(|member| member.group == **group);
        groups.iter().filter(has_role).map(|group| group_source(group)).collect()
    }

    /// Whether the user that directly created a credential has no role any more. Without its groups, any group of the provider may be theirs.
    pub fn has_left(&self, creators: &[String]) -> bool {
        let Some(user) = user_among(creators).filter(|user| creators[0] == *user) else { return false };
        let groups: Vec<String> = groups_among(creators).collect();
        let is_of_provider = |member: &Member| member.user.is_empty() && user.split(':').next() == Some(member.provider());
        let may_have_group = groups.is_empty() && !self.has_ended(user) && self.members.iter().any(is_of_provider);
        !may_have_group && self.grants_of(user, &groups).is_empty()
    }

    fn reaching(&self, creators: &[String], since: Timestamp) -> impl Iterator<Item = &Ended> {
        self.ended.iter().rev().take_while(move |ended| ended.at > since).filter(move |ended| ended.reaches(creators))
    }

    /// A member that was added after the revocation does not undo it.
    fn is_demoted(&self, ended: &Ended, lost: &Grant, creators: &[String], cluster: &str) -> bool {
        let user = user_among(std::slice::from_ref(&ended.source)).or_else(|| user_among(creators)).unwrap_or_default();
        let groups: Vec<String> = groups_among(creators).chain(ended.groups.iter().cloned()).collect();
        let counts = |member: &&Member| member.added_after < Some(ended.at) && member.includes(user, &groups) && member.grant.covers(cluster);
        let left = self.members.iter().filter(counts).map(|member| member.grant.role).max();
        // Inside a cluster an owner is an admin, and the lower roles create credentials only through RoleBindings of their own.
        lost.covers(cluster) && left.is_none_or(|left| left < Role::Admin && lost.role >= Role::Admin)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    const NOW: Timestamp = Timestamp::from_secs(1000);

    fn names(text: &str) -> Vec<String> {
        text.split(' ').map(|name| name.strip_prefix('@').map_or_else(|| name.to_owned(), group_source)).collect()
    }

    fn after(members: Value, ended: Ended) -> AccountSettingsSpec {
        let mut settings: AccountSettingsSpec = serde_json::from_value(json!({"members": members})).unwrap();
        settings.end(ended, NOW);
        settings
    }

    fn losing(source: &str, role: Role) -> Ended {
        Ended { role: Some(Grant::everywhere(role)), ..Ended::of(names(source).remove(0)) }
    }

    #[test]
    fn a_key_ends_what_stems_from_it_except_through_a_key_that_stays() {
        let settings = after(json!([]), Ended { except: names("key:b"), ..Ended::of(key_source("a")) });
        let ends = |creators| settings.ends(&names(creators), Timestamp::default(), "shop");
        assert_eq!(["key:a", "key:c key:a", "key:a key:b", "key:b key:a", "key:x"].map(ends), [true, true, true, false, false]);
        assert!(!settings.ends(&names("key:a"), settings.last_stamp(), "shop"), "it was created afterwards");
        assert!(!after(json!([]), Ended { keeps: true, ..Ended::of(key_source("a")) }).concerns(&names("key:a"), Timestamp::default()));
    }

    #[test]
    fn a_lost_role_ends_credentials_only_where_no_other_is_as_high() {
        let members = json!([
            {"user": "acme:ann", "role": "admin", "clusters": ["pr-*"]},
            {"user": "acme:ann", "role": "viewer", "clusters": ["*"]},
            {"group": "acme:sre", "role": "admin", "clusters": ["db"]},
            {"user": "acme:ann", "role": "owner", "clusters": ["*"], "addedAfter": NOW},
        ]);
        let ends = |ended: Ended, creators: &str| {
            let settings = after(members.clone(), ended);
            ["pr-1", "shop", "db"].map(|cluster| settings.ends(&names(creators), Timestamp::default(), cluster))
        };
        assert_eq!(ends(losing("acme:ann", Role::Owner), "acme:ann"), [false, true, true]);
        assert_eq!(ends(losing("acme:ann", Role::Owner), "acme:ann @acme:sre"), [false, true, false]);
        assert_eq!(ends(Ended { groups: names("acme:sre"), ..losing("acme:ann", Role::Owner) }, "acme:ann"), [false, true, false]);
        assert_eq!(ends(losing("acme:ann", Role::Auditor), "acme:ann"), [false; 3]);
        assert_eq!(ends(losing("@acme:dev", Role::Admin), "acme:bob key:login @acme:dev @acme:sre"), [true, true, false]);
        assert_eq!(ends(losing("@acme:dev", Role::Admin), "acme:bob @acme:sre"), [false; 3]);
    }

    #[test]
    fn stamps_rise_when_the_clock_goes_back_and_a_full_record_keeps_its_keys() {
        let mut settings = after(json!([]), Ended::of(key_source("a")));
        let single = |number| Ended::of(secret_source(&ClusterId::from_random(1), &format!("{number:0100}")));
        settings.end_all((0..2000).map(single).collect(), Timestamp::default());
        settings.end_all((2000..3000).map(single).collect(), Timestamp::default());
        assert_eq!(settings.last_stamp().as_micros(), NOW.as_micros() + 3000);
        assert_eq!([key_source("a"), single(0).source, single(1999).source].map(|source| settings.has_ended(&source)), [true, false, true]);
        crate::fleet::schema::assert_known(&super::super::schema::schema(), &json!({"spec": settings}));
    }
}
