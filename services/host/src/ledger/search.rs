//! Lists the entries of some creators, or marks those that a revocation ends. Pure.

use std::collections::BTreeSet;

use bytes::Bytes;
use serde::Deserialize;
use serde_json::{Value, json};
use wheelhouse_apiserver::security::ledger;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::node_group::NODE_LABEL;
use wheelhouse_meta::time::{self, rfc3339};
use wheelhouse_mvcc::{Snapshot, Txn};
use wheelhouse_tenant_types::{IssuedCredential, IssuedCredentials};

use super::entry::{Entry, Kind, TOKEN_SECRET_TYPE, account_of, admits_anonymous, below, data, object_at, subjects, text};
use super::revocations::{Revocations, reason_to_keep};

const SECRETS: &str = "/registry/core/secrets/";

/// Entries that one transaction changes: about 200 kB.
const MAX_CHANGES: usize = 1000;

/// The tenant API's request.
#[derive(Deserialize)]
pub(super) struct Query {
    /// `None` selects everybody.
    creators: Option<BTreeSet<String>>,
    /// Revokes all of `creators`, as the tenant API of 0.5.0 asks during an upgrade.
    revoke: bool,
    /// Applies the account's revocations, up to this one at least.
    pub apply: Option<Timestamp>,
}

impl Query {
    pub fn applying(stamp: Timestamp) -> Self {
        Self { creators: Some(BTreeSet::new()), revoke: false, apply: Some(stamp) }
    }

    pub fn revokes(&self) -> bool {
        self.revoke || self.apply.is_some()
    }

    /// After a revocation, `items` has the credentials whose objects must be removed.
    pub fn run(&self, state: &Snapshot, revocations: &Revocations<'_>, now: Timestamp, txn: &mut Txn) -> IssuedCredentials {
        let mut found = IssuedCredentials::default();
        for (key, entry) in entries(state) {
            let is_theirs = self.creators.as_ref().is_none_or(|names| entry.creators.iter().any(|name| names.contains(name)));
            let is_concerned = self.apply.is_some() && (entry.revoked || revocations.concerns(&entry));
            if !is_theirs && !is_concerned && !entry.creators.is_empty() {
                continue;
            }
            let object = entry.object.as_ref().map(|key| object_at(state, key)).unwrap_or_default();
            let works = !entry.is_gone(state, now) && still_applies(&entry, &object, state, now);
            let show = |description: Option<String>| shown(&entry, &object, revocations, description);
            let ends_with_mark = matches!(entry.kind, Kind::Token | Kind::Certificate | Kind::Request);
            if !is_concerned && entry.creators.is_empty() {
                // A node group replaces its own token every few minutes.
                let is_of_group = entry.kind == Kind::NodeToken && object["metadata"]["labels"][NODE_LABEL].is_string();
                found.unattributed.extend((works && !is_of_group && !revocations.has_ended(&entry, state)).then(|| show(None)));
            } else if !self.revokes() {
                if works && !revocations.has_ended(&entry, state) {
                    let reason = reason_to_keep(&entry, state);
                    if reason.is_some() { &mut found.kept } else { &mut found.items }.push(show(reason));
                }
            } else if entry.revoked {
                found.items.extend((works && !ends_with_mark && !object["metadata"]["deletionTimestamp"].is_string()).then(|| show(None)));
            } else if txn.success.len() < MAX_CHANGES {
                let is_reached = is_theirs || revocations.reaches(&entry);
                let reason = (is_reached && works).then(|| reason_to_keep(&entry, state)).flatten();
                // What does not work now is marked too, because a restore could bring it back.
                let revoked = is_reached && reason.is_none() && entry.kind != Kind::Binding;
                found.revoked.extend((revoked && works && ends_with_mark).then(|| show(None)));
                found.kept.extend(reason.map(|reason| show(Some(reason))));
                if revoked || is_concerned {
                    let uid = object["metadata"]["annotations"]["kubernetes.io/service-account.uid"].as_str().filter(|_| works);
                    let account_uid = uid.map(str::to_owned).or(entry.account_uid);
                    Entry { revoked, since: revocations.stamp(), account_uid, ..entry }.put(&key, state, txn);
                }
            }
        }
        found
    }
}

/// The stored entries, and those that Secrets without one would have.
fn entries(state: &Snapshot) -> impl Iterator<Item = (Bytes, Entry)> {
    let stored = below(state, ledger::PREFIX).filter_map(|record| Some((record.key.clone(), serde_json::from_slice(&record.value).ok()?)));
    let secrets = below(state, SECRETS).filter(|record| ledger::may_grant_access("secrets", &record.value));
    let unrecorded = secrets.map(|record| ledger::key_of_object(&record.key)).filter(|key| state.get(key).is_none());
    stored.chain(unrecorded.filter_map(|key| Entry::find(state, &key).map(|entry| (key, entry))))
}

/// An entry stays when its object changes, or is replaced by one that grants nothing.
fn still_applies(entry: &Entry, object: &Value, state: &Snapshot, now: Timestamp) -> bool {
    match entry.kind {
        Kind::Request => object["status"]["certificate"].is_null(),
        Kind::Anonymous => admits_anonymous(object),
        Kind::TokenSecret => {
            let accounts = entry.account_uid.clone().zip(account_of(state, object));
            object["type"] == TOKEN_SECRET_TYPE && accounts.is_none_or(|(then, now)| then == now)
        }
        Kind::Binding => !subjects(object).is_empty(),
        Kind::Kubeconfig | Kind::NodeToken => expiry(entry, object).is_none_or(|at| now <= at),
        Kind::Token | Kind::Certificate => true,
    }
}

fn expiry(entry: &Entry, object: &Value) -> Option<Timestamp> {
    match entry.kind {
        Kind::Kubeconfig => time::parse(&data(object, "expires")?),
        Kind::NodeToken => time::parse(&data(object, "expiration")?),
        _ => entry.expires,
    }
}

fn shown(entry: &Entry, object: &Value, revocations: &Revocations<'_>, reason: Option<String>) -> IssuedCredential {
    let own_description = || data(object, "description").filter(|_| matches!(entry.kind, Kind::Kubeconfig | Kind::NodeToken));
    IssuedCredential {
        kind: text(&json!(entry.kind)).to_owned(),
        id: entry.id.clone(),
        cluster: String::new(),
        created_by: entry.creators.first().cloned().unwrap_or_default(),
        expires_at: expiry(entry, object).map(rfc3339).unwrap_or_default(),
        description: reason.or_else(own_description).unwrap_or_default(),
        outlives_creator: revocations.settings.spec.has_left(&entry.creators),
    }
}
