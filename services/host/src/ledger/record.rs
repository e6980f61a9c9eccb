//! Decides which entries a request adds to the ledger. Pure.

use std::collections::HashSet;

use bytes::Bytes;
use serde_json::{Value, json};
use wheelhouse_access::Answer;
use wheelhouse_access::audit::Receipt;
use wheelhouse_access::authn::token_digest;
use wheelhouse_apiserver::security::ledger::{self, Author};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::secret::account_token::withdrawal_key;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::command::prefix_end;
use wheelhouse_mvcc::{Op, Snapshot, Txn};
use wheelhouse_pki::{CertificateInfo, CertificateRequest, certificates_from_pem};

use super::entry::{Entry, Kind, account_of, admits_anonymous, base64_text, below, decode, object_at, require_unchanged, subjects, text};
use super::revocations::Revocations;

const CLIENT_SIGNER: &str = "kubernetes.io/kube-apiserver-client";
const KUBELET_SIGNER: &str = "kubernetes.io/kube-apiserver-client-kubelet";

/// Four full chains of keys. A binding that many people have extended forgets the earliest.
const MAX_CREATORS: usize = 64;

/// Each new entry checks this many neighbours on each side, and deletes the obsolete ones. That
/// needs no timer, which would wake idle clusters.
const PRUNED_NEIGHBOURS: usize = 8;

/// Entries outlive their credentials, so that a clock that is ahead does not undo a revocation.
const RETENTION_SECONDS: i64 = 7 * 86_400;

/// How long a deleted binding's entry waits for a restore. By default the archive keeps 30 days.
const BINDING_RETENTION_SECONDS: i64 = 31 * 86_400;

/// The same for what gives access by itself. It is rarer, and outlasts an archive that keeps a year.
const ACCESS_RETENTION_SECONDS: i64 = 400 * 86_400;

/// Entries of tokens that the deletion of their service account marks. One is for a creator and an hour.
const MAX_WITHDRAWN: usize = 1000;

const HOUR: i64 = 3600;

/// Adds one request's entries to its transaction.
pub(super) struct Recorder<'a> {
    pub state: &'a Snapshot,
    pub revocations: Revocations<'a>,
    pub now: Timestamp,
    pub txn: &'a mut Txn,
}

impl Recorder<'_> {
    /// For the write of an object. Returns a warning for its author.
    pub fn write(&mut self, author: &Author, key: &[u8], value: &[u8]) -> Answer<Option<String>> {
        let (entry_key, key) = (ledger::key_of_object(key), String::from_utf8_lossy(key));
        let path: Vec<&str> = key.splitn(5, '/').collect();
        let ["", "registry", group, plural, name] = path[..] else { return Ok(None) };
        let (new, old) = (decode(value), object_at(self.state, &key));
        let creators = self.creators_of(author)?;
        let since = self.revocations.stamp();
        let entry =
            |kind, id: &str| Entry { kind, id: id.to_owned(), creators: creators.clone(), object: Some(key.to_string()), since, ..Entry::default() };
        match (group, plural) {
            ("core", "secrets") if old.is_null() || old["data"] != new["data"] => match Kind::of_secret(name, &new) {
                Some((Kind::TokenSecret, id)) => {
                    self.replace_token(&old, &new);
                    if self.token_secret(author, &entry_key, entry(Kind::TokenSecret, id), &new, old.is_null()) {
                        return Ok(Some(format!("the token of Secret {name} was revoked, and stays invalid; give the Secret another name")));
                    }
                }
                Some((kind, id)) => self.attribute(&entry_key, entry(kind, id), old.is_null()),
                None => {}
            },
            ("rbac.authorization.k8s.io", _) => {
                let id = format!("{plural}/{name}");
                let known: HashSet<&Value> = subjects(&old).iter().collect();
                if old.is_null() || subjects(&new).iter().any(|subject| !known.contains(subject)) {
                    self.attribute(&entry_key, entry(Kind::Binding, &id), old.is_null() && !author.is_restore);
                }
                if admits_anonymous(&new) && !admits_anonymous(&old) {
                    let key = Bytes::from([&entry_key[..], &b"/anonymous"[..]].concat());
                    if author.is_restore && self.known(&key).is_some_and(|known| known.revoked) {
                        return Err(Status::plain(format!("{id} gave anonymous users access that was revoked; to grant that again, apply it")).into());
                    }
                    self.attribute(&key, entry(Kind::Anonymous, &id), !author.is_restore);
                }
            }
            ("certificates.k8s.io", _) if [CLIENT_SIGNER, KUBELET_SIGNER].contains(&text(&new["spec"]["signerName"])) => {
                if old.is_null() || (is_approved(&new) && !is_approved(&old)) {
                    self.attribute(&entry_key, Entry { node: node_of(&new), ..entry(Kind::Request, name) }, old.is_null());
                } else if old["status"]["certificate"] != new["status"]["certificate"] {
                    self.certificate(&entry_key, &new);
                }
            }
            _ => {}
        }
        self.prune(&entry_key);
        Ok(None)
    }

    /// For the deletion of a token Secret or a ServiceAccount. That is how users revoke tokens, unless the whole namespace goes.
    pub fn deletion(&mut self, key: &str) {
        let path: Vec<&str> = key.splitn(6, '/').collect();
        let ["", "registry", "core", plural, namespace, name] = path[..] else { return };
        if object_at(self.state, &format!("/registry/core/namespaces/{namespace}"))["metadata"]["deletionTimestamp"].is_string() {
            return;
        }
        if plural == "secrets" {
            let (secret, entry_key) = (object_at(self.state, key), ledger::key_of_object(key.as_bytes()));
            if let Some(entry) = Entry::read(self.state, &entry_key).filter(|entry| entry.revoked && withdrawal_key(&secret).is_some()) {
                Entry { is_withdrawn: true, ..entry }.put(&entry_key, self.state, self.txn);
            }
            return self.replace_token(&secret, &Value::Null);
        }
        let id = format!("{namespace}/{name}");
        let tokens =
            below(self.state, &format!("{}/tokens/", ledger::PREFIX)).filter_map(|record| Some((record, Entry::read(self.state, &record.key)?)));
        for (record, entry) in tokens.filter(|(_, entry)| entry.id == id && !entry.revoked).take(MAX_WITHDRAWN) {
            Entry { revoked: true, ..entry }.put(&record.key, self.state, self.txn);
        }
    }

    /// Marks the old token as withdrawn, and the new one as not: its deletion may just have been undone.
    fn replace_token(&mut self, old: &Value, new: &Value) {
        let [old, new] = [old, new].map(|secret| withdrawal_key(secret).map(Bytes::from));
        if old == new {
            return;
        }
        if let Some(new) = new.filter(|key| self.state.get(key).is_some()) {
            *self.txn = std::mem::take(self.txn).delete(new);
        }
        if let Some(old) = old {
            let expires = Some(Timestamp::from_secs(self.now.as_secs() + ACCESS_RETENTION_SECONDS));
            Entry { revoked: true, expires, ..Entry::default() }.put(&old, self.state, self.txn);
            self.prune(&old);
        }
    }

    /// The entry at `key`, once it has been checked against all of the account's revocations.
    fn known(&self, key: &[u8]) -> Option<Entry> {
        let entry = Entry::read(self.state, key)?;
        Some(Entry { revoked: self.revocations.has_ended(&entry, self.state), since: self.revocations.stamp(), ..entry })
    }

    /// For a TokenRequest. Returns the token's `jti`, whose second half is `random`.
    pub fn token(&mut self, author: &Author, namespace: &str, account: &str, spec: &Value, random: u64) -> Answer<Option<String>> {
        let creators = self.creators_of(author)?;
        if creators.is_empty() {
            return Ok(None);
        }
        let seconds = match spec["expirationSeconds"].as_i64().unwrap_or(HOUR) {
            // Kubernetes extends the lifetime that pods' volumes ask for.
            3607 => 365 * 24 * HOUR,
            asked => asked.clamp(0, 1 << 32),
        };
        // Two minutes cover the request's own duration, and the leeway of a token's expiry.
        let expires = Timestamp::from_secs(((self.now.as_secs() + seconds + 120) / HOUR + 1) * HOUR);
        let entry =
            Entry { id: format!("{namespace}/{account}"), creators, expires: Some(expires), since: self.revocations.stamp(), ..Entry::default() };
        // A member who was removed and added again must not get the revoked entry.
        let mut candidates = (0..u32::MAX).filter_map(|generation| {
            let mut bytes = [0; 16];
            bytes[..8].copy_from_slice(&token_digest(&json!([entry, generation]).to_string())[..8]);
            bytes[8..].copy_from_slice(&random.to_be_bytes());
            let jti = uuid::Builder::from_custom_bytes(bytes).into_uuid().to_string();
            Some((ledger::key_of_jti(&jti)?, jti))
        });
        let (key, jti) = candidates.find(|(key, _)| !ledger::is_revoked(self.state, key)).expect("a store has fewer entries");
        if self.state.get(&key).is_none() {
            entry.put(&key, self.state, self.txn);
            self.prune(&key);
        }
        Ok(Some(jti))
    }

    /// Makes the transaction depend on the author's own entry, so that a request that is in flight
    /// during a revocation creates nothing.
    fn creators_of(&mut self, author: &Author) -> Answer<Vec<String>> {
        let user = &author.user;
        let kubeconfig = ledger::key_of_kubeconfig(&user.name);
        for key in author.entry.iter().chain(&kubeconfig) {
            require_unchanged(key, self.state, self.txn);
            if let Some(entry) = self.known(key) {
                return if entry.revoked { Err(Status::unauthorized().into()) } else { Ok(entry.creators) };
            }
        }
        if let Some(key) = kubeconfig {
            // A kubeconfig that is older than the ledger.
            Entry::find(self.state, &key).ok_or_else(Status::unauthorized)?;
            return Ok(user.groups.iter().filter_map(|group| group.strip_prefix(Receipt::ISSUED_BY_GROUP)).map(str::to_owned).collect());
        }
        let is_machine = user.name.starts_with("system:") || user.name.starts_with("wheelhouse:");
        let named =
            || merged(vec![user.name.clone()], [author.creators.clone(), self.revocations.settings.spec.group_sources(&user.groups)].concat());
        Ok(if is_machine { Vec::new() } else { named() })
    }

    /// A new object replaces the entry of a deleted namesake. A change or a restore adds its author.
    fn attribute(&mut self, key: &Bytes, mut entry: Entry, is_new: bool) {
        let known = self.known(key);
        if entry.creators.is_empty() {
            if is_new && known.is_some() {
                *self.txn = std::mem::take(self.txn).delete(key.clone());
            }
            return;
        }
        if let Some(known) = known.filter(|_| !is_new) {
            entry = Entry { creators: merged(entry.creators, known.creators), missed: None, ..known };
        }
        entry.put(key, self.state, self.txn);
    }

    /// A certificate inherits its request's creators and revocation, and outlives the request.
    fn certificate(&mut self, request_key: &Bytes, request: &Value) -> Option<()> {
        let entry = self.known(request_key)?;
        let info = CertificateInfo::parse(certificates_from_pem(&base64_text(&request["status"]["certificate"])?).first()?).ok()?;
        let key = Some(ledger::key_of_certificate(&info)).filter(|key| self.state.get(key).is_none())?;
        require_unchanged(request_key, self.state, self.txn);
        let entry = Entry { kind: Kind::Certificate, id: info.subject.common_name, object: None, expires: Some(info.validity.not_after), ..entry };
        entry.put(&key, self.state, self.txn);
        self.prune(&key);
        Some(())
    }

    /// Returns whether the token is revoked. A Secret of the same name for the same service account
    /// may be given the very same token again, so it keeps the entry. Restoring a token is not creating it.
    fn token_secret(&mut self, author: &Author, own_key: &Bytes, mut entry: Entry, secret: &Value, is_new: bool) -> bool {
        entry.account_uid = account_of(self.state, secret);
        let returns = author.is_restore && secret["data"]["token"].is_string();
        if returns {
            entry.creators.clear();
        }
        let key = ledger::key_of_token_secret(self.state, own_key.clone(), entry.account_uid.as_deref().unwrap_or_default());
        let gets_new_token = is_new && withdrawal_key(secret).is_none();
        if let Some(known) = self.known(&key).filter(|known| !(known.is_withdrawn && gets_new_token && key == *own_key)) {
            let is_same_token = match (&known.account_uid, &entry.account_uid) {
                (Some(then), now) => now.as_ref().is_none_or(|now| now == then),
                (None, _) => returns || !is_new || known.revoked,
            };
            if is_same_token && known.revoked {
                return true;
            }
            if is_same_token {
                let creators = merged(entry.creators, known.creators);
                Entry { creators, account_uid: known.account_uid.or(entry.account_uid), missed: None, ..known }.put(&key, self.state, self.txn);
                return false;
            }
            // A restore can bring the earlier account back, and its token with it.
            if let Some(account) = &known.account_uid {
                known.put(&ledger::key_of_displaced(own_key, account), self.state, self.txn);
            }
        }
        self.attribute(own_key, entry, true);
        false
    }

    /// Looks at both sides of `key`, because names often ascend. Does nothing unless the
    /// transaction writes that entry.
    fn prune(&mut self, key: &Bytes) {
        let writes_entry = self.txn.success.iter().any(|op| matches!(op, Op::Put(put) if put.key == *key));
        if !writes_entry {
            return;
        }
        let before = self.state.range(ledger::PREFIX.as_bytes(), Some(&key[..])).rev().take(PRUNED_NEIGHBOURS);
        // This skips the entries below `key`, which the transaction may write too.
        let after = self.state.range(&prefix_end(key), Some(&prefix_end(ledger::PREFIX.as_bytes()))).take(PRUNED_NEIGHBOURS);
        for record in before.chain(after) {
            let Ok(entry) = serde_json::from_slice::<Entry>(&record.value) else { continue };
            // Nested, so that two requests that prune the same entry do not conflict.
            let unchanged = Txn::default().if_mod_revision(record.key.clone(), record.mod_revision);
            let is_gone = entry.is_gone(self.state, Timestamp::from_secs(self.now.as_secs() - RETENTION_SECONDS));
            let retention = match entry.kind {
                Kind::TokenSecret if entry.revoked => continue,
                Kind::TokenSecret | Kind::Anonymous => ACCESS_RETENTION_SECONDS,
                Kind::Binding => BINDING_RETENTION_SECONDS,
                _ => 0,
            };
            let missed = is_gone.then(|| entry.missed.unwrap_or(self.now));
            let change = match missed {
                Some(since) if self.now.as_secs() - since.as_secs() >= retention => unchanged.delete(record.key.clone()),
                _ if missed != entry.missed => unchanged.put(record.key.clone(), Entry { missed, ..entry }.encode()),
                _ => continue,
            };
            self.txn.success.push(Op::Txn(Box::new(change)));
        }
    }
}

fn merged(mut latest: Vec<String>, mut earlier: Vec<String>) -> Vec<String> {
    earlier.retain(|name| !latest.contains(name));
    latest.append(&mut earlier);
    latest.truncate(MAX_CREATORS);
    latest
}

fn is_approved(request: &Value) -> bool {
    request["status"]["conditions"].as_array().into_iter().flatten().any(|condition| condition["type"] == "Approved")
}

/// Only the kubelets' signer ensures that a certificate has no other group than the nodes'.
fn node_of(request: &Value) -> Option<String> {
    let pem = base64_text(&request["spec"]["request"]).filter(|_| request["spec"]["signerName"] == KUBELET_SIGNER)?;
    CertificateRequest::parse_pem(&pem).ok()?.subject.common_name.strip_prefix("system:node:").map(str::to_owned)
}
