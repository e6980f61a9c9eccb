//! What one revocation writes into the account's settings, and which API keys end with it. Pure.

use axum::http::StatusCode;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::account_settings::AccountSettingsSpec;
use wheelhouse_kinds::fleet::account_settings::ended::{Ended, group_source, groups_among, key_source, user_among};
use wheelhouse_kinds::fleet::{ApiKey, Grant};
use wheelhouse_tenant_types::{KeyChoice, Revocation};

use crate::auth::lineage::Creators;
use crate::problem::Problem;

/// The `kind` of the refusal that asks what becomes of a key's keys.
pub const CREATED_KEYS: &str = "created-keys";

/// Keys that a refusal names.
const NAMED_KEYS: usize = 20;

/// What loses its access.
#[derive(Clone, Copy)]
pub enum Subject<'a> {
    /// The API key or the login with this ID.
    Key(&'a str),
    /// All logins of this user.
    Logins(&'a str),
    /// The member with this ID.
    Member(&'a str),
    /// A user who has lost this role with a group.
    InGroup(&'a str, &'a Grant),
    /// All that stems from this user or key, whether that still exists or not.
    Creator(&'a str),
}

/// One request.
pub(super) struct Request<'a> {
    pub subject: Subject<'a>,
    pub options: &'a Revocation,
    /// All of the account's keys and logins.
    pub keys: &'a [ApiKey],
    /// The keys that end only if they are the subject, each with the reason.
    pub protected: Vec<(&'a str, &'static str)>,
    pub now: Timestamp,
}

pub(super) struct Plan<'a> {
    /// What its credentials name as their creator.
    pub source: String,
    pub revoked: Vec<&'a ApiKey>,
    /// The protected keys that would have ended, each with the reason.
    pub kept: Vec<(&'a ApiKey, &'static str)>,
}

impl<'a> Request<'a> {
    /// Changes `settings`. The revoked keys' objects must then be deleted.
    pub fn apply(&self, settings: &mut AccountSettingsSpec) -> Result<Plan<'a>, Problem> {
        let (ended, named) = self.remove_subject(settings)?;
        let mut creators = Creators::new(Some(&ended.source));
        creators.follow(self.keys);
        let is_named = |key: &ApiKey| named.iter().any(|named| named.name() == key.name());
        let is_reached = |key: &&ApiKey| creators.include(key) && !key.is_expired(self.now) && !is_named(key);
        // A member's logins have whatever role is left.
        let created: Vec<&ApiKey> = self.keys.iter().filter(is_reached).filter(|key| ended.role.is_none() || !key.is_login()).collect();

        let choice = match (self.options.keys, self.subject) {
            (Some(choice), _) => choice,
            (None, _) if self.options.keep_credentials => KeyChoice::Keep,
            (None, Subject::Key(_) | Subject::Logins(_)) if !created.is_empty() => return Err(choice_needed(&ended.source, &created)),
            (None, _) => KeyChoice::Revoke,
        };
        let mut plan = Plan { source: ended.source.clone(), revoked: named.clone(), kept: Vec::new() };
        let mut except = Vec::new();
        for key in created {
            let ends = choice == KeyChoice::Revoke && (ended.role.is_none() || outranks_its_user(key, &ended.groups, settings));
            match self.protected.iter().find(|(id, _)| *id == key.name()) {
                None if ends => plan.revoked.push(key),
                protection => {
                    plan.kept.extend(protection.filter(|_| ends).map(|(_, reason)| (key, *reason)));
                    except.push(key_source(key.name()));
                }
            }
        }

        plan.revoked.iter().for_each(|key| settings.revoke(key.name(), self.now));
        let of_keys = plan.revoked.iter().filter(|key| !key.is_login()).map(|key| key_source(key.name())).filter(|source| *source != plan.source);
        let stays_after = |source: &str| {
            let stems = |key: &&ApiKey| except.contains(&key_source(key.name())) && key.creators().iter().any(|name| name == source);
            self.keys.iter().filter(stems).map(|key| key_source(key.name())).collect()
        };
        let mut all: Vec<Ended> = of_keys.map(|source| Ended { except: stays_after(&source), ..Ended::of(source) }).collect();
        all.push(Ended { except: except.clone(), ..ended });
        all.iter_mut().for_each(|ended| ended.keeps = self.options.keep_credentials);
        settings.end_all(all, self.now);
        Ok(plan)
    }

    /// Returns the record of the subject, and the keys that it names.
    fn remove_subject(&self, settings: &mut AccountSettingsSpec) -> Result<(Ended, Vec<&'a ApiKey>), Problem> {
        let keys = self.keys.iter();
        match self.subject {
            Subject::Key(id) => {
                let (named, source): (Vec<_>, _) = (keys.filter(|key| key.name() == id).collect(), key_source(id));
                // What a revoked key was allowed to keep can be revoked in the same way later.
                let has_kept = settings.ended.iter().rfind(|ended| ended.source == source).is_some_and(|ended| ended.keeps);
                if named.is_empty() && !has_kept { Err(Problem::not_found("API key", id)) } else { Ok((Ended::of(source), named)) }
            }
            Subject::Logins(user) => match keys.filter(|key| key.spec.user == user).collect::<Vec<_>>() {
                // A misspelt name must not look like a success.
                logins if logins.is_empty() => Err(Problem::not_found("login of user", user)),
                logins => Ok((Ended::of(user.to_owned()), logins)),
            },
            Subject::Creator(name) => Ok((Ended::of(name.to_owned()), Vec::new())),
            Subject::Member(id) => {
                let index = settings.members.iter().position(|member| member.id() == id).ok_or_else(|| Problem::not_found("member", id))?;
                let member = settings.members.remove(index);
                let source = if member.user.is_empty() { group_source(&member.group) } else { member.user };
                Ok((self.losing(source, member.grant, settings), Vec::new()))
            }
            Subject::InGroup(user, grant) => Ok((self.losing(user.to_owned(), grant.clone(), settings), Vec::new())),
        }
    }

    fn losing(&self, source: String, role: Grant, settings: &AccountSettingsSpec) -> Ended {
        let logins = self.keys.iter().filter(|key| key.is_login() && key.spec.user == source && !key.is_expired(self.now));
        let mut groups: Vec<String> =
            logins.flat_map(|login| groups_among(&settings.group_sources(&login.spec.groups)).collect::<Vec<_>>()).collect();
        groups.sort();
        groups.dedup();
        Ended { role: Some(role), groups, ..Ended::of(source) }
    }
}

/// Whether the key can do anything that the user behind it cannot.
fn outranks_its_user(key: &ApiKey, groups: &[String], settings: &AccountSettingsSpec) -> bool {
    let creators = key.creators();
    let groups: Vec<String> = groups_among(&creators).chain(groups.iter().cloned()).collect();
    let left = settings.grants_of(user_among(&creators).unwrap_or_default(), &groups);
    // A pattern that matches another's text covers all that the other does.
    key.grants(settings).0.iter().any(|grant| grant.clusters.iter().any(|pattern| left.on_cluster(pattern) < Some(grant.role)))
}

fn choice_needed(source: &str, created: &[&ApiKey]) -> Problem {
    let name =
        |key: &&ApiKey| if key.spec.description.is_empty() { key.name().to_owned() } else { format!("{} ({:?})", key.name(), key.spec.description) };
    let mut names: Vec<String> = created.iter().take(NAMED_KEYS).map(name).collect();
    names.extend((created.len() > NAMED_KEYS).then(|| format!("{} more", created.len() - NAMED_KEYS)));
    let detail = format!(
        "{source} has created API keys that still work: {}; choose what becomes of them with `wheelhouse api-key revoke --keys keep` or `--keys revoke`",
        names.join(", ")
    );
    Problem::new(StatusCode::CONFLICT, CREATED_KEYS, "This key has created other keys", detail)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use wheelhouse_kinds::fleet::annotations::CREATED_BY;

    use super::*;

    /// Ann's login has created `ci`, which has created `next`, and the viewer `look`.
    fn keys() -> Vec<ApiKey> {
        let key = |name: &str, creators: &[&str], spec: Value| {
            let creators: Vec<String> = creators.iter().map(|name| (*name).to_owned()).collect();
            serde_json::from_value(CREATED_BY.set_in(json!({"metadata": {"name": name}, "spec": spec}), &creators)).unwrap()
        };
        vec![
            key("first", &[], json!({})),
            key("login", &[], json!({"user": "acme:ann"})),
            key("ci", &["acme:ann", "key:login"], json!({})),
            key("next", &["key:ci", "acme:ann", "key:login"], json!({})),
            key("look", &["acme:ann", "key:login"], json!({"role": "viewer", "clusters": ["pr-*"]})),
        ]
    }

    /// The revoked keys, and whether a kubeconfig of the login, of `ci` and of `next` ends.
    fn outcome(subject: impl Fn(&AccountSettingsSpec) -> String, kind: fn(&str) -> Subject<'_>, options: Value, protected: &str) -> Value {
        let members = ["owner", "viewer"].map(|role| json!({"user": "acme:ann", "role": role, "clusters": ["*"]}));
        let mut settings: AccountSettingsSpec = serde_json::from_value(json!({"members": members})).unwrap();
        let (name, keys, options) = (subject(&settings), keys(), serde_json::from_value(options).unwrap());
        let request =
            Request { subject: kind(&name), options: &options, keys: &keys, protected: vec![(protected, "")], now: Timestamp::from_secs(1) };
        let plan = match request.apply(&mut settings) {
            Ok(plan) => plan,
            Err(problem) => return json!(problem.kind),
        };
        let chain = ["key:next", "key:ci", "acme:ann", "key:login"].map(str::to_owned);
        let ends = [2, 1, 0].map(|start| settings.ends(&chain[start..], Timestamp::default(), "shop"));
        json!([plan.revoked.iter().map(|key| key.name()).collect::<Vec<_>>(), ends])
    }

    #[test]
    fn a_key_that_has_created_keys_is_revoked_only_with_a_choice() {
        let revoke = |id: &'static str, options| outcome(|_| id.to_owned(), |id| Subject::Key(id), options, "");
        assert_eq!(revoke("next", json!({})), json!([["next"], [false, false, true]]));
        assert_eq!([revoke("ci", json!({})), revoke("login", json!({}))], [CREATED_KEYS; 2]);
        assert_eq!(revoke("ci", json!({"keys": "keep"})), json!([["ci"], [false, true, false]]));
        assert_eq!(revoke("ci", json!({"keys": "revoke"})), json!([["ci", "next"], [false, true, true]]));
        assert_eq!(revoke("ci", json!({"keepCredentials": true})), json!([["ci"], [false, false, false]]));
        assert_eq!(revoke("login", json!({"keys": "keep"})), json!([["login"], [true, false, false]]));
    }

    #[test]
    fn a_key_that_is_gone_is_found_only_while_its_credentials_are_kept() {
        let (mut settings, options) = (AccountSettingsSpec::default(), Revocation::default());
        let request = Request { subject: Subject::Key("old"), options: &options, keys: &[], protected: Vec::new(), now: Timestamp::from_secs(1) };
        settings.end(Ended { keeps: true, ..Ended::of(key_source("old")) }, Timestamp::default());
        assert_eq!([(); 2].map(|()| request.apply(&mut settings).is_ok()), [true, false]);
        assert!(settings.ends(&[key_source("old")], Timestamp::default(), "shop"));
    }

    #[test]
    fn a_lost_role_takes_the_keys_that_outrank_what_is_left_except_a_protected_one() {
        let remove = |row: usize, options, protected| outcome(|settings| settings.members[row].id(), |id| Subject::Member(id), options, protected);
        assert_eq!(remove(0, json!({}), ""), json!([["ci", "next"], [true, true, true]]));
        assert_eq!(remove(0, json!({}), "next"), json!([["ci"], [true, true, false]]));
        assert_eq!(remove(0, json!({"keepCredentials": true}), ""), json!([[], [false, false, false]]));
        assert_eq!(remove(1, json!({}), ""), json!([[], [false, false, false]]));
    }
}
