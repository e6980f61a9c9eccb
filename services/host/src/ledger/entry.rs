//! One entry of the ledger, and whether what it stands for still exists.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_access::authn::credential;
use wheelhouse_apiserver::security::ledger;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::secret::bootstrap_token;
use wheelhouse_kinds::fleet::annotations;
use wheelhouse_mvcc::command::prefix_end;
use wheelhouse_mvcc::{KeyValue, Snapshot, Txn};
use wheelhouse_objects::stored;

pub(super) const TOKEN_SECRET_TYPE: &str = "kubernetes.io/service-account-token";

/// The names are those that tenants see.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Kind {
    #[serde(rename = "kubeconfig")]
    Kubeconfig,
    #[serde(rename = "node token")]
    NodeToken,
    #[serde(rename = "token Secret")]
    TokenSecret,
    /// All that one creator has requested for one service account, and that expire in one hour.
    #[default]
    #[serde(rename = "service account token")]
    Token,
    #[serde(rename = "certificate request")]
    Request,
    #[serde(rename = "certificate")]
    Certificate,
    #[serde(rename = "binding")]
    Binding,
    /// A binding's subjects that need no credential.
    #[serde(rename = "anonymous access")]
    Anonymous,
}

impl Kind {
    /// With the credential's ID. `path` is the Secret's namespace and name.
    pub fn of_secret<'a>(path: &'a str, secret: &Value) -> Option<(Self, &'a str)> {
        let id = |prefix: &str| path.strip_prefix("kube-system/")?.strip_prefix(prefix);
        match text(&secret["type"]) {
            TOKEN_SECRET_TYPE => Some((Self::TokenSecret, path)),
            credential::SECRET_TYPE => Some((Self::Kubeconfig, id(credential::SECRET_PREFIX)?)),
            bootstrap_token::TYPE => Some((Self::NodeToken, id(bootstrap_token::NAME_PREFIX)?)),
            _ => None,
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Entry {
    /// Must stay first: authentication reads only the start of the value.
    pub revoked: bool,
    pub kind: Kind,
    pub id: String,
    /// Every user and key that it stems from, the latest first.
    pub creators: Vec<String>,
    /// The key of its object. A token and a certificate have an expiry instead.
    pub object: Option<String>,
    pub expires: Option<Timestamp>,
    /// The node that a certificate or its request is for.
    pub node: Option<String>,
    /// The service account of a token Secret. Release 0.4.0 set it only with a revocation.
    pub account_uid: Option<String>,
    /// When its object was first found missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missed: Option<Timestamp>,
    /// The token of this revoked Secret is marked as withdrawn, so no restore returns it, and the name is free for another.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_withdrawn: bool,
    /// The stamp of the account's last revocation that came before it, or that it has outlasted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<Timestamp>,
}

impl Entry {
    pub fn read(state: &Snapshot, key: &[u8]) -> Option<Self> {
        serde_json::from_slice(&state.get(key)?.value).ok()
    }

    /// Also answers for a Secret that has no entry, from its name and its annotation.
    pub fn find(state: &Snapshot, key: &[u8]) -> Option<Self> {
        Self::read(state, key).or_else(|| {
            let object = std::str::from_utf8(key).ok()?.strip_prefix(ledger::PREFIX)?;
            let secret = object_at(state, object);
            let (kind, id) = Kind::of_secret(object.strip_prefix("/registry/core/secrets/")?, &secret)?;
            let creators = annotations::CREATED_BY.get(&secret).filter(|_| kind != Kind::TokenSecret).unwrap_or_default();
            Some(Self { kind, id: id.to_owned(), creators, object: Some(object.to_owned()), ..Self::default() })
        })
    }

    /// Stores it, on condition that the key has not changed since `state`.
    pub fn put(&self, key: &Bytes, state: &Snapshot, txn: &mut Txn) {
        require_unchanged(key, state, txn);
        *txn = std::mem::take(txn).put(key.clone(), self.encode());
    }

    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("an entry has string keys")
    }

    /// Whether its object is deleted, or it has expired by `time`.
    pub fn is_gone(&self, state: &Snapshot, time: Timestamp) -> bool {
        self.expires.is_some_and(|at| at < time) || self.object.as_ref().is_some_and(|key| state.get(key.as_bytes()).is_none())
    }
}

pub(super) fn require_unchanged(key: &Bytes, state: &Snapshot, txn: &mut Txn) {
    *txn = std::mem::take(txn).if_mod_revision(key.clone(), state.get(key).map_or(0, |record| record.mod_revision));
}

pub(super) fn below<'a>(state: &'a Snapshot, prefix: &str) -> impl Iterator<Item = &'a Arc<KeyValue>> + use<'a> {
    state.range(prefix.as_bytes(), Some(&prefix_end(prefix.as_bytes())))
}

/// Null if the value is not an object's.
pub(super) fn decode(value: &[u8]) -> Value {
    stored::decode(value, "v1", "Object", 0).unwrap_or_default()
}

/// Null if there is no such object.
pub(super) fn object_at(state: &Snapshot, key: &str) -> Value {
    state.get(key.as_bytes()).map(|record| decode(&record.value)).unwrap_or_default()
}

/// The uid of the service account that a token Secret names, if that exists.
pub(super) fn account_of(state: &Snapshot, secret: &Value) -> Option<String> {
    let (namespace, name) = (&secret["metadata"]["namespace"], &secret["metadata"]["annotations"]["kubernetes.io/service-account.name"]);
    let account = object_at(state, &format!("/registry/core/serviceaccounts/{}/{}", text(namespace), text(name)));
    account["metadata"]["uid"].as_str().map(str::to_owned)
}

/// The text under one key of a Secret.
pub(super) fn data(secret: &Value, key: &str) -> Option<String> {
    base64_text(&secret["data"][key])
}

pub(super) fn base64_text(field: &Value) -> Option<String> {
    String::from_utf8(STANDARD.decode(field.as_str()?).ok()?).ok()
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn subjects(binding: &Value) -> &[Value] {
    binding["subjects"].as_array().map_or(&[], Vec::as_slice)
}

/// Publishing the issuer's keys is not access, and services such as Vault depend on it.
pub(super) fn admits_anonymous(binding: &Value) -> bool {
    binding["roleRef"]["name"] != "system:service-account-issuer-discovery"
        && subjects(binding).iter().any(|subject| matches!(text(&subject["name"]), "system:anonymous" | "system:unauthenticated"))
}
