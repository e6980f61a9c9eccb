//! Finds the entries of some creators, and decides which of them can be revoked. Pure.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_access::Lookups;
use wheelhouse_access::authorizer::node::uses_secret;
use wheelhouse_apiserver::security::{SnapshotLookups, ledger};
use wheelhouse_base::Timestamp;
use wheelhouse_meta::time::rfc3339;
use wheelhouse_mvcc::{Snapshot, Txn};

use super::entry::{Entry, Kind, TOKEN_SECRET_TYPE, account_of, admits_anonymous, below, decode, object_at, subjects, text};

const SECRETS: &str = "/registry/core/secrets/";

/// Entries that one transaction revokes: about 200 kB.
const MAX_REVOKED: usize = 1000;

/// How many of a binding's subjects are shown.
const NAMED_SUBJECTS: usize = 5;

/// The tenant API's request.
#[derive(Deserialize)]
pub(super) struct Query {
    /// `None` selects everybody.
    creators: Option<BTreeSet<String>>,
    revoke: bool,
}

/// In the form of the tenant API's `IssuedCredentials`.
#[derive(Default, Serialize)]
pub(super) struct Found {
    /// After a revocation, these are the objects that the tenant API must delete or edit.
    items: Vec<Value>,
    pub revoked: Vec<Value>,
    kept: Vec<Value>,
    unattributed: Vec<Value>,
}

impl Query {
    pub fn run(&self, state: &Snapshot, now: Timestamp, txn: &mut Txn) -> Found {
        let mut found = Found::default();
        for record in below(state, ledger::PREFIX) {
            let Ok(entry) = serde_json::from_slice::<Entry>(&record.value) else { continue };
            let is_theirs = self.creators.as_ref().is_none_or(|names| entry.creators.iter().any(|name| names.contains(name)));
            if !is_theirs {
                continue;
            }
            let object = entry.object.as_ref().map(|key| object_at(state, key)).unwrap_or_default();
            if entry.is_gone(state, now) || !still_applies(&entry, &object, state) {
                // There is nothing to delete or to show, but a restore could bring it back.
                let may_return = matches!(entry.kind, Kind::TokenSecret | Kind::Anonymous);
                if may_return && self.revoke && !entry.revoked && txn.success.len() < MAX_REVOKED {
                    Entry { revoked: true, ..entry }.put(&record.key, state, txn);
                }
                continue;
            }
            let ends_with_mark = matches!(entry.kind, Kind::Token | Kind::Certificate | Kind::Request);
            if entry.revoked && ends_with_mark {
                continue;
            }
            if let Some(reason) = reason_to_keep(&entry, &object, state).filter(|_| !entry.revoked) {
                found.kept.push(shown(&entry, &reason));
            } else if !self.revoke || entry.revoked {
                found.items.push(shown(&entry, ""));
            } else if txn.success.len() < MAX_REVOKED {
                found.revoked.extend(ends_with_mark.then(|| shown(&entry, "")));
                let account_uid = object["metadata"]["annotations"]["kubernetes.io/service-account.uid"].as_str().map(str::to_owned);
                Entry { revoked: true, account_uid: account_uid.or(entry.account_uid), ..entry }.put(&record.key, state, txn);
            }
        }
        if txn.success.is_empty() {
            found.unattributed = unrecorded_token_secrets(state);
        }
        found
    }
}

/// An entry stays when its object changes, or is replaced by one that grants nothing.
fn still_applies(entry: &Entry, object: &Value, state: &Snapshot) -> bool {
    match entry.kind {
        Kind::Request => object["status"]["certificate"].is_null(),
        Kind::Anonymous => admits_anonymous(object),
        Kind::TokenSecret => {
            let accounts = entry.account_uid.clone().zip(account_of(state, object));
            object["type"] == TOKEN_SECRET_TYPE && accounts.is_none_or(|(then, now)| then == now)
        }
        Kind::Binding => !subjects(object).is_empty(),
        Kind::Kubeconfig | Kind::NodeToken | Kind::Token | Kind::Certificate => true,
    }
}

/// Why revoking it would break a node, a pod or another person's access.
fn reason_to_keep(entry: &Entry, object: &Value, state: &Snapshot) -> Option<String> {
    match entry.kind {
        Kind::Binding => {
            let mut names: Vec<&str> = subjects(object).iter().take(NAMED_SUBJECTS).map(|subject| text(&subject["name"])).collect();
            names.extend((subjects(object).len() > NAMED_SUBJECTS).then_some("and others"));
            Some(format!("gives the role {} to {}", text(&object["roleRef"]["name"]), names.join(", ")))
        }
        Kind::TokenSecret => {
            let (namespace, name) = entry.id.split_once('/')?;
            let mut pods = below(state, &format!("/registry/core/pods/{namespace}/")).map(|record| decode(&record.value));
            let pod = pods.find(|pod| !matches!(text(&pod["status"]["phase"]), "Succeeded" | "Failed") && uses_secret(pod, name))?;
            Some(format!("pod {} uses it; move the pod to a Secret of another name, and revoke again", text(&pod["metadata"]["name"])))
        }
        _ => {
            let node = entry.node.as_ref().filter(|node| state.get(format!("/registry/core/nodes/{node}").as_bytes()).is_some())?;
            Some(format!("node {node} uses it; to end its access, delete the Node and revoke again"))
        }
    }
}

fn shown(entry: &Entry, description: &str) -> Value {
    let (creator, expires) = (entry.creators.first().cloned().unwrap_or_default(), entry.expires.map(rfc3339).unwrap_or_default());
    json!({"kind": entry.kind, "id": entry.id, "createdBy": creator, "expiresAt": expires, "description": description})
}

fn unrecorded_token_secrets(state: &Snapshot) -> Vec<Value> {
    let lookups = SnapshotLookups(state.clone());
    let unrecorded = below(state, SECRETS).filter(|record| state.get(&ledger::key_of_object(&record.key)).is_none());
    let shown = unrecorded.filter_map(|record| {
        let id = std::str::from_utf8(&record.key[SECRETS.len()..]).ok()?;
        let (namespace, name) = id.split_once('/')?;
        let secret = lookups.get_fields("", "secrets", namespace, name, &["type"])?;
        (secret["type"] == TOKEN_SECRET_TYPE).then(|| json!({"kind": Kind::TokenSecret, "id": id}))
    });
    shown.collect()
}
